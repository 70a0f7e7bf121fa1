//! Paths of clients.

use std::fmt;

/// Longest name, in bytes, as on all common file systems.
const NAME_LEN_MAX: usize = 255;
/// Most names in a path. Each costs a system call.
const DEPTH_MAX: usize = 32;

/// Folder of incomplete uploads, which clients cannot see.
pub(super) const UPLOADS: &str = ".uploads";

/// An absolute path without `.` and `..`. Its root is the folder that clients may use.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct FtpPath {
    /// Bytes, because names need not be UTF-8 (RFC 2640, section 3.1).
    names: Vec<Vec<u8>>,
}

/// The path has a name that is not allowed, or too many names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct InvalidPath;

impl FtpPath {
    /// Resolves a path relative to this one. `..` never leads above the root.
    pub(super) fn join(&self, argument: &[u8]) -> Result<Self, InvalidPath> {
        let mut names = if argument.starts_with(b"/") { Vec::new() } else { self.names.clone() };
        for name in argument.split(|byte| *byte == b'/') {
            match name {
                b"" | b"." => {}
                b".." => drop(names.pop()),
                _ if is_valid(name) && names.len() < DEPTH_MAX => names.push(name.to_owned()),
                _ => return Err(InvalidPath),
            }
        }
        Ok(Self { names })
    }

    /// Returns all names, the outermost first.
    pub(super) fn names(&self) -> &[Vec<u8>] {
        &self.names
    }

    /// Returns the names of the parent folders, and the last name. Returns none for the root.
    pub(super) fn split(&self) -> Option<(&[Vec<u8>], &[u8])> {
        self.names.split_last().map(|(name, folders)| (folders, name.as_slice()))
    }

    /// Returns the path as clients send it.
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        [b"/".to_vec(), self.names.join(&b'/')].concat()
    }
}

impl fmt::Display for FtpPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.to_bytes()))
    }
}

/// Returns whether clients may see and use a name. A line break could forge a line of a listing.
pub(super) fn is_valid(name: &[u8]) -> bool {
    let has_control = String::from_utf8_lossy(name).contains(char::is_control);
    name.len() <= NAME_LEN_MAX && name != UPLOADS.as_bytes() && !has_control
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(folder: &str, argument: &str) -> String {
        FtpPath::default().join(folder.as_bytes()).unwrap().join(argument.as_bytes()).unwrap().to_string()
    }

    #[test]
    fn paths_are_resolved_and_stay_below_the_root() {
        assert_eq!(joined("/a/b", "c"), "/a/b/c");
        assert_eq!(joined("/a/b", "/c//d/"), "/c/d");
        assert_eq!(joined("/a/b", ".././c"), "/a/c");
        assert_eq!(joined("/a", "../../../etc/passwd"), "/etc/passwd");
        assert_eq!(joined("/a", ".."), "/");
        assert_eq!(joined("/a", ""), "/a");
    }

    #[test]
    fn invalid_names_and_long_paths_are_refused() {
        let root = FtpPath::default();
        assert_eq!(root.join(b"a\nb"), Err(InvalidPath));
        assert_eq!(root.join(b"a\0"), Err(InvalidPath));
        assert_eq!(root.join(b"/.uploads/1"), Err(InvalidPath));
        assert_eq!(root.join(&b"x".repeat(256)), Err(InvalidPath));
        assert_eq!(root.join(&b"x/".repeat(DEPTH_MAX + 1)), Err(InvalidPath));
    }
}
