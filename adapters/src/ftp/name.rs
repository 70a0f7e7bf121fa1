//! Validation of file names and paths, and their form as text.

use std::fmt::Write as _;

use super::FtpError;

/// Longest file name, in bytes, as on all common file systems.
const NAME_LEN_MAX: usize = 255;

/// Returns why `name` is not allowed as the name of a file or folder, if it is not.
pub(super) fn fault(name: &str) -> Option<&'static str> {
    match name {
        "" => Some("it is empty"),
        "." | ".." => Some("it names the folder itself or its parent"),
        _ if name.len() > NAME_LEN_MAX => Some("it is longer than 255 bytes"),
        _ if name.contains(['/', '\\']) => Some("it has a path separator"),
        _ if name.chars().any(char::is_control) => Some("it has a control character"),
        _ if name.contains(char::REPLACEMENT_CHARACTER) => Some("it is not UTF-8"),
        _ => None,
    }
}

/// Returns why a result of [`escape`] is not allowed as a name, if it is not.
pub(super) fn escaped_fault(name: &str) -> Option<&'static str> {
    let bytes = unescape(name);
    match bytes.as_slice() {
        b"" | b"." | b".." => fault(name).or(Some("it names the folder itself or its parent")),
        _ if escape(&bytes) != name => fault(name),
        _ if bytes.iter().any(|byte| matches!(byte, b'/' | b'\r' | b'\n' | 0)) => {
            Some("it has a slash or a line break")
        }
        // A server on Windows would leave the folder.
        _ if bytes.split(|byte| *byte == b'\\').any(|part| part == b"..") => Some("it names a parent folder"),
        _ => None,
    }
}

/// Returns the bytes of a name as text, without loss. Invalid UTF-8, control characters, U+FFFD and backslashes
/// become `\xNN` for each byte. The server's character set is unknown, so it is not guessed.
pub(super) fn escape(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    let push_escaped = |text: &mut String, bytes: &[u8]| {
        for byte in bytes {
            // Writing to a string never fails.
            let _ = write!(text, "\\x{byte:02X}");
        }
    };
    for chunk in bytes.utf8_chunks() {
        for char in chunk.valid().chars() {
            if char.is_control() || matches!(char, '\\' | char::REPLACEMENT_CHARACTER) {
                push_escaped(&mut text, char.encode_utf8(&mut [0; 4]).as_bytes());
            } else {
                text.push(char);
            }
        }
        push_escaped(&mut text, chunk.invalid());
    }
    text
}

/// Reverses [`escape`].
pub(super) fn unescape(text: &str) -> Vec<u8> {
    let mut parts = text.split("\\x");
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        match part.split_at_checked(2).and_then(|(digits, rest)| Some((u8::from_str_radix(digits, 16).ok()?, rest))) {
            Some((byte, rest)) => bytes.extend([byte].into_iter().chain(rest.bytes())),
            None => bytes.extend(b"\\x".iter().copied().chain(part.bytes())),
        }
    }
    bytes
}

/// Returns the path that a file has while it is deleted. It ends in `.part`, so that nobody fetches it.
pub(super) fn aside(path: &str) -> String {
    const ENDING: &str = ".symphony.part";
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    let mut name = unescape(name);
    while name.len() + ENDING.len() > NAME_LEN_MAX {
        // Remove a whole character.
        while name.pop().is_some_and(|byte| byte & 0xC0 == 0x80) {}
    }
    format!("{folder}/{}{ENDING}", escape(&name))
}

/// Returns whether listings leave a file out: hidden files and incomplete uploads.
pub(super) fn is_hidden(name: &str) -> bool {
    name.starts_with('.') || name.ends_with(".part")
}

/// Returns the name of an incomplete upload.
///
/// # Errors
/// [`FtpError::Name`] for a name that listings would leave out.
pub(super) fn part(name: &str) -> Result<String, FtpError> {
    let refused = |reason| FtpError::Name { name: name.to_owned(), reason };
    if let Some(reason) = fault(name) {
        return Err(refused(reason));
    }
    if is_hidden(name) {
        return Err(refused("listings leave out hidden files and *.part"));
    }
    let part = format!(".{name}.part");
    if part.len() > NAME_LEN_MAX { Err(refused("it is longer than 249 bytes")) } else { Ok(part) }
}

/// Returns the path of a file in an absolute folder.
pub(super) fn join(folder: &str, name: &str) -> String {
    format!("{}/{name}", folder.trim_end_matches('/'))
}

/// Returns the absolute path of a configured folder. A relative one is below `home`.
///
/// # Errors
/// [`FtpError::Name`] for a folder with `..` or control characters.
pub(super) fn absolute(home: &str, folder: &str) -> Result<String, FtpError> {
    let whole = if folder.starts_with('/') { folder.to_owned() } else { join(home, folder) };
    let mut path = String::with_capacity(whole.len());
    for part in whole.split('/').filter(|part| !part.is_empty() && *part != ".") {
        if let Some(reason) = escaped_fault(part) {
            return Err(FtpError::Name { name: folder.to_owned(), reason });
        }
        path.push('/');
        path.push_str(part);
    }
    if path.is_empty() {
        path.push('/');
    }
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsafe_names_are_refused() {
        for name in ["", ".", "..", "a/b", "/etc/passwd", "a\\b", "a\nb", "a\0b", "a\u{7f}b", "\u{fffd}"] {
            assert!(fault(name).is_some(), "{name:?}");
        }
        assert!(fault(&"x".repeat(256)).is_some());
    }

    #[test]
    fn ordinary_names_are_allowed() {
        for name in ["items.csv", "späte Lieferung (2).json", "a..b", "-rf", &"x".repeat(255)] {
            assert_eq!(fault(name), None, "{name:?}");
        }
    }

    #[test]
    fn listings_leave_out_incomplete_uploads() {
        let part = part("items.csv").unwrap();
        assert_eq!(part, ".items.csv.part");
        assert!(is_hidden(&part));
    }

    #[test]
    fn names_that_listings_leave_out_are_not_uploaded() {
        for name in [".hidden", "a.part", "../a", &"x".repeat(250)] {
            assert!(part(name).is_err(), "{name:?}");
        }
    }

    #[test]
    fn an_escape_cannot_hide_what_is_not_allowed() {
        for name in [r"\x2E\x2E", r"a\x2Fb", r"a\x0D\x0ADELE b", r"\x00", r"a\b", r"..\x5Ca", "a\tb"] {
            assert!(absolute("/", name).is_err(), "{name}");
        }
        assert_eq!(absolute("/", &escape(b"M\xfcller")).unwrap(), r"/M\xFCller");
    }

    proptest::proptest! {
        #[test]
        fn any_bytes_come_back_from_their_text(bytes: Vec<u8>, text in r"[\\xF5C]{0,9}") {
            for bytes in [bytes, text.into_bytes()] {
                proptest::prop_assert_eq!(unescape(&escape(&bytes)), bytes);
            }
        }
    }

    #[test]
    fn folders_become_absolute() {
        let cases = [("/", "/"), ("", "/home"), ("out", "/home/out"), ("/out/", "/out"), ("/a//b/./c", "/a/b/c")];
        for (folder, path) in cases {
            assert_eq!(absolute("/home", folder).unwrap(), path, "{folder:?}");
        }
    }

    #[test]
    fn folders_cannot_leave_the_home() {
        assert!(absolute("/home", "../etc").is_err());
        assert!(absolute("/home", "/a/../b").is_err());
        assert!(absolute("/home", "a\r\nDELE b").is_err());
    }
}
