//! Finds the list in a ZIP or gzip file, and limits its unpacked size.

use std::io::{self, Cursor, Read};

use bytes::Bytes;
use flate2::read::MultiGzDecoder;
use zip::ZipArchive;

use crate::refusal::{Refusal, quoted};

pub(crate) const ZIP: &[u8] = b"PK\x03\x04";
const GZIP: &[u8] = b"\x1f\x8b";

/// Largest part of a workbook other than a sheet, in bytes. These parts, such as the shared texts, are held in memory.
const WORKBOOK_PART_SIZE_MAX: u64 = 128 << 20;

/// Largest workbook inside an archive, in bytes. It is held in memory, too.
const PACKED_WORKBOOK_SIZE_MAX: u64 = 64 << 20;

type Zip = ZipArchive<Cursor<Bytes>>;

/// The bytes of a list, which can be read several times.
pub(crate) struct Source {
    packing: Packing,
    size_max: u64,
}

enum Packing {
    None(Bytes),
    Gzip(Bytes),
    Zip(Zip, String),
}

impl Source {
    /// Opens a file. `name` chooses among the files of a ZIP archive.
    pub(crate) fn open(content: Bytes, name: Option<&str>, size_max: u64) -> Result<Self, Refusal> {
        let packing = if content.starts_with(GZIP) {
            Packing::Gzip(content)
        } else if content.starts_with(ZIP) {
            let zip = zip(&content)?;
            let names = names(&zip);
            if names.iter().any(|name| name == "[Content_Types].xml" || name == "mimetype") {
                Packing::None(content)
            } else {
                Packing::Zip(zip, choose(names, name)?)
            }
        } else {
            Packing::None(content)
        };
        Ok(Self { packing, size_max })
    }

    /// Returns the packing in words, to follow the format.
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
            Packing::Zip(zip, name) => {
                let file = zip.by_name(name).map_err(Refusal::damaged)?;
                if file.size() > self.size_max {
                    return Err(too_large(self.size_max));
                }
                Box::new(file)
            }
        };
        Ok(Limited { inner, left: self.size_max, size_max: self.size_max })
    }

    /// Returns the first bytes.
    pub(crate) fn head(&mut self) -> Result<Vec<u8>, Refusal> {
        let mut head = Vec::new();
        self.reader()?.take(4096).read_to_end(&mut head)?;
        Ok(head)
    }

    /// Returns all bytes of a workbook, if its parts are small enough.
    pub(crate) fn into_workbook(mut self) -> Result<Bytes, Refusal> {
        let content = match &self.packing {
            Packing::None(content) => content.clone(),
            Packing::Gzip(_) | Packing::Zip(..) => {
                let mut content = Vec::new();
                Limited::new(self.reader()?, PACKED_WORKBOOK_SIZE_MAX).read_to_end(&mut content)?;
                content.into()
            }
        };
        if content.starts_with(ZIP) {
            check_parts(&mut zip(&content)?, self.size_max)?;
        }
        Ok(content)
    }
}

fn zip(content: &Bytes) -> Result<Zip, Refusal> {
    ZipArchive::new(Cursor::new(content.clone())).map_err(Refusal::damaged)
}

fn names(zip: &Zip) -> Vec<String> {
    zip.file_names().flatten().map(Into::into).collect()
}

/// Returns the name of the list in an archive.
fn choose(mut names: Vec<String>, wanted: Option<&str>) -> Result<String, Refusal> {
    let last = |name: &str| name.rsplit(['/', '\\']).next().unwrap_or_default().to_lowercase();
    // macOS adds hidden files.
    names.retain(|name| !last(name).is_empty() && !last(name).starts_with('.'));
    if let Some(wanted) = wanted {
        let found = names.iter().find(|name| *name == wanted || last(name) == wanted.to_lowercase());
        let missing =
            || Refusal(format!("the archive has no file {wanted:?}: set `file` to one of {}", quoted(&names)));
        return found.cloned().ok_or_else(missing);
    }
    let with = |endings: &[&str]| -> Vec<_> {
        names.iter().filter(|name| endings.iter().any(|ending| last(name).ends_with(ending))).collect()
    };
    let lists = [with(&[".csv", ".tsv", ".xlsx", ".xlsm", ".xls"]), with(&[".txt"]), with(&[""])];
    match lists.iter().find(|lists| !lists.is_empty()).map(Vec::as_slice) {
        Some([only]) => Ok((*only).clone()),
        Some(several) => {
            Err(Refusal(format!("the archive has several files: set `file` to one of {}", quoted(several))))
        }
        None => Err(Refusal("the archive is empty: upload it again with the list".to_owned())),
    }
}

/// Refuses a workbook whose parts are too large: first by the sizes that it states, and then by the true ones.
fn check_parts(zip: &mut Zip, size_max: u64) -> Result<(), Refusal> {
    for is_trusted in [true, false] {
        let (mut all, mut in_memory) = (0_u64, 0_u64);
        for name in names(zip).into_iter().filter(|name| !name.contains("/media/")) {
            let part = zip.by_name(&name).map_err(Refusal::damaged)?;
            let size =
                if is_trusted { part.size() } else { io::copy(&mut Limited::new(part, size_max), &mut io::sink())? };
            all = all.saturating_add(size);
            in_memory = in_memory.saturating_add(if name.contains("worksheets/") { 0 } else { size });
            if let Some((_, max)) =
                [(all, size_max), (in_memory, WORKBOOK_PART_SIZE_MAX)].iter().find(|(sum, max)| sum > max)
            {
                return Err(too_large(*max));
            }
        }
    }
    Ok(())
}

fn too_large(size_max: u64) -> Refusal {
    Refusal(format!(
        "unpacked, the list is larger than the limit of {} MiB: split it into several feeds",
        size_max >> 20
    ))
}

/// A reader that fails beyond a size.
struct Limited<R> {
    inner: R,
    left: u64,
    size_max: u64,
}

impl<R> Limited<R> {
    fn new(inner: R, size_max: u64) -> Self {
        Self { inner, left: size_max, size_max }
    }
}

impl<R: Read> Read for Limited<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.inner.read(buffer)?;
        self.left = self.left.checked_sub(len as u64).ok_or_else(|| too_large(self.size_max))?;
        Ok(len)
    }
}
