//! Lines of a state file that this program does not understand. A rewrite of the file keeps them.
//!
//! Such lines in a site's `journal.jsonl` cause a warning until the user removes them. Only a torn last line is
//! dropped.

use std::{
    fs,
    io::{self, Write},
    path::Path,
};

use serde::de::IgnoredAny;

use super::spool;

/// Lines that are damaged, or that a later version has written, in their order.
#[derive(Debug, Default)]
pub(crate) struct UnknownLines(Vec<Box<[u8]>>);

impl UnknownLines {
    /// Offers each line of a file to `read`, which returns whether the line can be forgotten. Returns the other lines,
    /// except a torn last one. Blocks.
    pub(crate) fn scan(path: &Path, mut read: impl FnMut(&[u8]) -> io::Result<bool>) -> io::Result<Self> {
        let mut lines = Vec::new();
        let mut damaged = 0;
        spool::scan(path, |span, line| {
            if read(line)? {
                return Ok(());
            }
            let is_damaged = serde_json::from_slice::<IgnoredAny>(line).is_err();
            if is_damaged && span.offset + span.length as u64 == fs::metadata(path)?.len() {
                tracing::warn!(path = %path.display(), "the last line is torn, and is left out");
            } else {
                damaged += usize::from(is_damaged);
                lines.push(line.into());
            }
            Ok(())
        })?;

        if !lines.is_empty() {
            tracing::warn!(
                path = %path.display(),
                damaged,
                unknown = lines.len() - damaged,
                "lines are damaged, or hold what this version does not know; they stay until you remove them"
            );
        }
        Ok(Self(lines))
    }

    /// Writes the lines as they were. They must precede this program's lines, because the latest line counts.
    pub(crate) fn write(&self, output: &mut dyn Write) -> io::Result<()> {
        self.0.iter().try_for_each(|line| output.write_all(line).and_then(|()| output.write_all(b"\n")))
    }
}
