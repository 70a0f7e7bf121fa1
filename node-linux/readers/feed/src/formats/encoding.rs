//! Finds the encoding of a text file.

use std::io::{BufRead as _, BufReader, Read};

use encoding_rs::{Encoding, MACINTOSH, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

use super::{archive::Source, charset::Charset, memory_budget::MemoryBudget};
use crate::refusal::Refusal;

/// Most bytes of cells with other characters than ASCII that are examined.
pub(super) const SAMPLE_SIZE_MAX: usize = 256 * 1024;

/// The usual characters of lists in English, German, French and Spanish. A few of them could as well be Czech or Polish
/// letters in another code page, and a detector cannot tell from a short list.
const WESTERN: &str = "äöüßÄÖÜéèêëàâçîïôûùœÉÈÊÀÇŒñÑáíóúÁÍÓÚ€£°ºªµ®™©–—…’‘“”„«»×²§½¼¾Ø¿¡\u{a0}";

/// A text file with its encoding.
pub(crate) struct Text {
    source: Source,
    charset: Charset,
}

impl Text {
    pub(crate) fn open(mut source: Source, setting: Option<Charset>) -> Result<Self, Refusal> {
        Ok(Self { charset: detect(&mut source, setting)?, source })
    }

    /// Returns a reader of UTF-8 from the start.
    pub(crate) fn reader(&mut self) -> Result<impl Read + '_, Refusal> {
        Ok(self.charset.reader(self.source.reader()?))
    }

    /// Returns the first characters.
    pub(crate) fn head(&mut self) -> Result<String, Refusal> {
        Ok(self.charset.decode(&self.source.head()?))
    }

    pub(crate) fn budget(&self) -> MemoryBudget {
        self.source.budget
    }

    /// Returns the encoding and the packing in words.
    pub(crate) fn describe(&self) -> String {
        format!("{}{}", self.charset.name(), self.source.describe())
    }
}

/// Returns the encoding by the byte order mark, the setting, or the bytes.
fn detect(source: &mut Source, setting: Option<Charset>) -> Result<Charset, Refusal> {
    let head = source.head()?;
    let zeros = |start| head.iter().skip(start).step_by(2).filter(|byte| **byte == 0).count();
    let marked = Encoding::for_bom(&head).map(|(encoding, _)| Charset::Web(encoding));
    if let Some(encoding) = marked.or(setting) {
        return Ok(encoding);
    }
    // In UTF-16, every other byte of digits and Latin letters is zero.
    match (zeros(0), zeros(1)) {
        (even, odd) if odd > head.len() / 8 && odd > 4 * even => return Ok(Charset::Web(UTF_16LE)),
        (even, odd) if even > head.len() / 8 && even > 4 * odd => return Ok(Charset::Web(UTF_16BE)),
        _ => {}
    }

    let sample = sample(source)?;
    if str::from_utf8(&sample).is_ok() {
        return Ok(Charset::Web(UTF_8));
    }
    // An editor that saves a file as UTF-8 leaves its old declaration of the encoding. So the declaration counts only if
    // the bytes are not valid UTF-8.
    if let Some(encoding) = declared(&head) {
        return Ok(Charset::Web(encoding));
    }

    // Excel also offers "CSV (MS-DOS)" and "CSV (Macintosh)". The latter has no line feeds.
    let mut older = [Charset::Dos, Charset::Web(MACINTOSH)];
    if !head.contains(&b'\n') {
        older.reverse();
    }
    Ok(guess(&sample, older))
}

/// Returns the likely encoding of some cells. The `older` ones are tried if the Western one of Windows garbles words.
pub(super) fn guess(sample: &[u8], older: [Charset; 2]) -> Charset {
    let windows = Charset::Web(WINDOWS_1252).decode(sample);
    let fits = |charset: &Charset| Some(charset.decode(sample)).is_some_and(|it| is_western(&it) && !is_garbled(&it));
    match is_garbled(&windows).then(|| older.into_iter().find(fits)).flatten() {
        Some(charset) => charset,
        None if is_western(&windows) => Charset::Web(WINDOWS_1252),
        None => Charset::Web(symphony_extract::encoding::guess(sample, None)),
    }
}

/// Returns the code page that XML or HTML declares.
fn declared(head: &[u8]) -> Option<&'static Encoding> {
    let head = String::from_utf8_lossy(head).to_ascii_lowercase();
    let (_, rest) =
        head.trim_start().strip_prefix('<').and_then(|it| it.split_once("encoding=").or(it.split_once("charset=")))?;
    let label = rest.trim_start_matches(['"', '\'']).split(['"', '\'', ' ', '>', ';']).next()?;
    Encoding::for_label_no_replacement(label.as_bytes()).filter(|encoding| encoding.output_encoding() != UTF_8)
}

/// Returns whether a text has only the usual characters of Western lists.
pub(super) fn is_western(text: &str) -> bool {
    text.chars().all(|char| char.is_ascii() || WESTERN.contains(char))
}

/// Returns whether a word has a character that only a wrong code page puts there.
fn is_garbled(text: &str) -> bool {
    let chars: Vec<_> = text.chars().collect();
    chars.array_windows().any(|[before, char, after]| {
        let is_sign =
            char.is_control() || "‚„¤¢†‡ˆ".contains(*char) || ("”¡§".contains(*char) && after.is_alphabetic());
        let is_capital = "ŠŽŸÄÇÑÜ".contains(*char) && (before.is_lowercase() || after.is_lowercase());
        !char.is_ascii() && before.is_alphabetic() && (is_sign || is_capital)
    })
}

/// Returns the first cells that are not ASCII, wherever they are in the file.
fn sample(source: &mut Source) -> Result<Vec<u8>, Refusal> {
    let mut reader = BufReader::new(source.reader()?);
    let mut sample = Vec::new();
    let mut part = Vec::new();
    while sample.len() < SAMPLE_SIZE_MAX && reader.by_ref().take(64 * 1024).read_to_end(&mut part)? > 0 {
        // Finishes a character that the part has cut.
        while let Some(&byte @ 0x80..0xc0) = reader.fill_buf()?.first().filter(|_| part.len() < 64 * 1024 + 3) {
            part.push(byte);
            reader.consume(1);
        }
        if !part.is_ascii() {
            let cells = part.split(|byte| b";,\t\r\n".contains(byte)).filter(|cell| !cell.is_ascii());
            sample.extend(cells.flat_map(|cell| cell.iter().chain(b"\n")));
        }
        part.clear();
    }
    Ok(sample)
}
