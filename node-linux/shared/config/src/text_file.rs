//! Files of limited size.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

/// Reads a text file of at most `size_max` bytes.
pub(crate) fn read(path: &Path, size_max: u64) -> io::Result<String> {
    let text = String::from_utf8(read_bytes(path, size_max)?);
    text.map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "it is not valid UTF-8"))
}

/// Like [`read`], but also takes UTF-16 with a byte order mark, which a Windows shell writes when it redirects output.
pub(crate) fn read_unicode(path: &Path, size_max: u64) -> io::Result<String> {
    symphony_adapters::text::decode(&read_bytes(path, size_max)?).map(String::from).map_err(io::Error::other)
}

fn read_bytes(path: &Path, size_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(size_max + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > size_max {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("larger than {size_max} bytes")));
    }
    Ok(bytes)
}
