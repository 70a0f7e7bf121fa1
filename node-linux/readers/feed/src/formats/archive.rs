//! Finds the list in a ZIP or gzip file, and limits its unpacked size.

use std::io::{Cursor, Read};

use bytes::Bytes;
use flate2::read::MultiGzDecoder;
use zip::ZipArchive;

use super::memory_budget::{LimitedReader, MemoryBudget};
use crate::refusal::{Refusal, quoted};

pub(crate) const ZIP: &[u8] = b"PK\x03\x04";
const GZIP: &[u8] = b"\x1f\x8b";

/// Files that make a ZIP file a document of Microsoft Office, OpenDocument or Apple iWork.
const DOCUMENT_PARTS: [&str; 4] = ["[Content_Types].xml", "mimetype", "META-INF/manifest.xml", "Index/Document.iwa"];

/// The bytes of a list, which can be read several times.
pub(crate) struct Source {
    packing: Packing,
    pub(crate) budget: MemoryBudget,
}

enum Packing {
    None(Bytes),
    Gzip(Bytes),
    Zip(Zip, String),
}

/// An open ZIP file.
pub(crate) struct Zip(ZipArchive<Cursor<Bytes>>);

impl Source {
    /// Opens a file. `name` chooses among the files of a ZIP archive.
    pub(crate) fn open(content: Bytes, name: Option<&str>, size_max: u64) -> Result<Self, Refusal> {
        let budget = MemoryBudget::new(content.len(), size_max);
        let packing = if content.starts_with(GZIP) {
            Packing::Gzip(content)
        } else if content.starts_with(ZIP) {
            let zip = Zip::open(content.clone())?;
            if DOCUMENT_PARTS.iter().any(|part| zip.find(part).is_some()) {
                // A workbook is a ZIP file too, but it is the list itself.
                Packing::None(content)
            } else {
                let name = choose(zip.0.file_names().flatten().map(Into::into).collect(), name)?;
                Packing::Zip(zip, name)
            }
        } else {
            Packing::None(content)
        };
        Ok(Self { packing, budget })
    }

    /// Returns the words that follow the name of the format in a report, such as ", in a gzip file".
    pub(crate) fn describe(&self) -> String {
        match &self.packing {
            Packing::None(_) => String::new(),
            Packing::Gzip(_) => ", in a gzip file".to_owned(),
            Packing::Zip(_, name) => format!(", as {} in a ZIP file", quoted([name])),
        }
    }

    /// Returns a reader from the first byte.
    pub(crate) fn reader(&mut self) -> Result<impl Read + '_, Refusal> {
        let inner: Box<dyn Read> = match &mut self.packing {
            Packing::None(content) => Box::new(&content[..]),
            Packing::Gzip(content) => Box::new(MultiGzDecoder::new(&content[..])),
            Packing::Zip(zip, name) => Box::new(zip.part(name, self.budget)?),
        };
        Ok(LimitedReader::new(inner, self.budget.size_max, self.budget.too_large()))
    }

    /// Returns the first bytes.
    pub(crate) fn head(&mut self) -> Result<Vec<u8>, Refusal> {
        let mut head = Vec::new();
        self.reader()?.take(4096).read_to_end(&mut head)?;
        Ok(head)
    }

    /// Returns all bytes, and the memory budget that they leave.
    pub(crate) fn into_bytes(mut self) -> Result<(Bytes, MemoryBudget), Refusal> {
        let mut budget = self.budget;
        let content = match &self.packing {
            Packing::None(content) => content.clone(),
            Packing::Gzip(_) | Packing::Zip(..) => budget.hold(self.reader()?)?.into(),
        };
        Ok((content, budget))
    }
}

impl Zip {
    pub(crate) fn open(content: Bytes) -> Result<Self, Refusal> {
        // `ZipArchive::new` loads the whole directory of the archive, which takes ten times its size in memory. So a
        // trial comes first, through a reader that fails after 1 MiB.
        ZipArchive::new(LimitedReader::to_directory(Cursor::new(&content))).map_err(Refusal::damaged)?;

        // An archive keeps its reader, and the files may be larger than that limit. So open it again without one.
        ZipArchive::new(Cursor::new(content)).map(Self).map_err(Refusal::damaged)
    }

    /// Returns the index of a file in the archive. `xl/workbook.xml` also finds `XL\Workbook.xml`, as some programs
    /// write it.
    pub(crate) fn find(&self, name: &str) -> Option<usize> {
        let plain = |byte: &u8| if *byte == b'\\' { b'/' } else { byte.to_ascii_lowercase() };
        let is_it = |own: &[u8]| own.iter().map(plain).eq(name.as_bytes().iter().map(plain));
        self.0.index_for_name(name).or_else(|| self.0.file_names_raw().position(is_it))
    }

    /// Returns the unpacked size that a file states; 0 if it is missing.
    pub(crate) fn size(&mut self, name: &str) -> u64 {
        self.find(name).and_then(|place| self.0.by_index_raw(place).ok().map(|file| file.size())).unwrap_or_default()
    }

    /// Returns a reader of a file. The reader fails if the file unpacks to more than the size that the archive states.
    pub(crate) fn part<'a>(&'a mut self, name: &str, budget: MemoryBudget) -> Result<impl Read + use<'a>, Refusal> {
        let place = self.find(name).ok_or_else(|| Refusal::damaged(format_args!("it lacks {}", quoted([name]))))?;
        let file = self.0.by_index(place).map_err(Refusal::damaged)?;
        let size = file.size();
        if size > budget.size_max {
            return Err(budget.too_large());
        }
        Ok(LimitedReader::new(file, size, Refusal::damaged("a part is larger than it states")))
    }
}

/// Returns the name of the list in an archive: the `wanted` file, or else the only file of the likeliest kind.
///
/// The kinds are, in order: CSV and Excel files; text files other than a readme or a licence; `.ods`, `.xml` and
/// `.yml`; any text file; any file. So `prices.csv` wins over `notes.txt`, and two CSV files are refused.
fn choose(mut names: Vec<String>, wanted: Option<&str>) -> Result<String, Refusal> {
    let base_name = |name: &str| name.rsplit(['/', '\\']).next().unwrap_or_default().to_lowercase();
    // Drop folders, and hidden files such as `._prices.csv`, which macOS adds.
    names.retain(|name| !base_name(name).is_empty() && !base_name(name).starts_with('.'));
    if let Some(wanted) = wanted {
        let found = names.iter().find(|name| *name == wanted || base_name(name) == wanted.to_lowercase());
        let missing =
            || Refusal(format!("the archive has no file {wanted:?}: set `file` to one of {}", quoted(&names)));
        return found.cloned().ok_or_else(missing);
    }

    let ending_in = |endings: &[&str]| -> Vec<_> {
        names.iter().filter(|name| endings.iter().any(|ending| base_name(name).ends_with(ending))).collect()
    };
    let tables = ending_in(&[".csv", ".tsv", ".xlsx", ".xlsm", ".xls"]);
    let mut texts = ending_in(&[".txt"]);
    texts.retain(|name| !["readme", "liesmich", "licen"].iter().any(|start| base_name(name).starts_with(start)));
    let lists = [tables, texts, ending_in(&[".ods", ".xml", ".yml"]), ending_in(&[".txt"]), ending_in(&[""])];
    match lists.iter().find(|lists| !lists.is_empty()).map(Vec::as_slice) {
        Some([only]) => Ok((*only).clone()),
        Some(several) => {
            Err(Refusal(format!("the archive has several files: set `file` to one of {}", quoted(several))))
        }
        None => Err(Refusal("the archive is empty: upload it again with the list".to_owned())),
    }
}
