//! Chooses the encoding of a text file: by the setting, else by its byte order mark, else by chardetng.

use std::io::Read;

use encoding_rs::{Encoding, UTF_8};
use symphony_extract::encoding::{from_markup, guess};

use super::{archive::Source, charset::Charset, memory_budget::MemoryBudget};
use crate::refusal::Refusal;

/// Bytes in a row without ASCII that confirm a guess of East Asian text. Signs such as that in `5µm` can pass for it, too.
const EAST_ASIAN_RUN_SIZE: usize = 4;

/// A text file with its encoding.
pub(crate) struct Text {
    source: Source,
    charset: Charset,
}

impl Text {
    /// Opens a file. `kept` is the feed's [encoding from an earlier release](symphony_model::lists::KeptEncoding).
    pub(crate) fn open(mut source: Source, setting: Option<Charset>, kept: Option<Charset>) -> Result<Self, Refusal> {
        let charset = match setting {
            Some(setting) => setting,
            None => choose(&mut source, kept)?,
        };
        Ok(Self { source, charset })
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

fn choose(source: &mut Source, kept: Option<Charset>) -> Result<Charset, Refusal> {
    let head = source.head()?;
    if let Some((marked, _)) = Encoding::for_bom(&head) {
        return Ok(Charset::Web(marked));
    }

    let guessed = guess(source.reader()?, None)?;
    // XML and HTML name their code page. An editor that saves such a file as UTF-8 leaves the old name in it.
    let is_markup = guessed != UTF_8 && head.trim_ascii_start().starts_with(b"<");
    let declared = is_markup.then(|| from_markup(&head, None)).flatten().filter(|declared| *declared != UTF_8);
    let kept = kept.filter(|kept| still_fits(*kept, guessed, &head));
    Ok(declared.map(Charset::Web).or(kept).unwrap_or(Charset::Web(guessed)))
}

/// Returns whether a feed's kept encoding counts for a file. Its supplier may have changed to UTF-8.
fn still_fits(kept: Charset, guessed: &'static Encoding, head: &[u8]) -> bool {
    let has_run = head.windows(EAST_ASIAN_RUN_SIZE).any(|run| !run.iter().any(u8::is_ascii));
    let is_east_asian = has_run && !guessed.is_single_byte();
    match kept {
        // This is UTF-16, in which digits and separators have a zero byte.
        Charset::Web(kept) if !kept.is_ascii_compatible() => head.contains(&0),
        // Earlier releases have mistaken long East Asian files for such a code page.
        Charset::Web(kept) if kept.name().starts_with("windows") && is_east_asian => false,
        Charset::Web(_) | Charset::Dos => guessed != UTF_8,
    }
}
