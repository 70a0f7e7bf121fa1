//! Files of limited size.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

/// Reads a text file of at most `size_max` bytes.
pub(crate) fn read(path: &Path, size_max: u64) -> io::Result<String> {
    let mut text = String::new();
    File::open(path)?.take(size_max + 1).read_to_string(&mut text)?;
    if text.len() as u64 > size_max {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("larger than {size_max} bytes")));
    }
    Ok(text)
}
