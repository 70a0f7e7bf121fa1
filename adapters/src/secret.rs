//! Access rights and encodings of files that hold secrets.

use rustix::fs::Mode;

/// Permissions that a secret's file must not have.
const FORBIDDEN: u32 = 0o077;

/// The same for a file of root, which its group may read.
const FORBIDDEN_FOR_ROOT: u32 = 0o037;

/// Returns whether others than the owner can access a secret's file.
///
/// The group may read a file of root, because Docker and Kubernetes mount secrets that way.
#[must_use]
pub const fn is_exposed(mode: u32, owner: u32) -> bool {
    let forbidden = if owner == 0 { FORBIDDEN_FOR_ROOT } else { FORBIDDEN };
    mode & forbidden != 0
}

/// Returns whether a secret's file belongs to root or to `user`, who reads it. Other owners could have written anything
/// into it.
#[must_use]
pub const fn is_trusted(owner: u32, user: u32) -> bool {
    owner == 0 || owner == user
}

/// Makes all files and folders that this process creates from now on accessible to its user only.
pub fn create_private_files() {
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
}

/// Returns the effective user id of this process.
#[must_use]
pub fn current_user() -> u32 {
    rustix::process::geteuid().as_raw()
}

/// Returns the content of a text file as UTF-8, without a byte order mark. Converts UTF-16 and UTF-32, which Windows
/// programs write, and leaves all other bytes as they are.
#[must_use]
pub fn to_utf8(bytes: &[u8]) -> Vec<u8> {
    // Without a mark, the zero bytes of an ASCII character tell the encoding.
    let (width, is_big_endian) = match bytes {
        [0xff, 0xfe, 0, 0, ..] | [1..=0x7f, 0, 0, 0, ..] => (4, false),
        [0, 0, 0xfe, 0xff, ..] | [0, 0, 0, 1..=0x7f, ..] => (4, true),
        [0xff, 0xfe, ..] | [1..=0x7f, 0, _, 0, ..] => (2, false),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, 0, ..] => (2, true),
        _ => return bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes).to_vec(),
    };
    let push = |unit: u32, byte: &u8| unit << 8 | u32::from(*byte);
    let units = bytes
        .chunks(width)
        .map(|unit| if is_big_endian { unit.iter().fold(0, push) } else { unit.iter().rev().fold(0, push) });
    // Allocate once: a reallocation would leave copies of the secret in memory.
    let mut text = String::with_capacity(bytes.len() * 2);
    let is_valid = if width == 4 {
        units.map(char::from_u32).all(|found| found.map(|found| text.push(found)).is_some())
    } else {
        let units = units.filter_map(|unit| u16::try_from(unit).ok());
        char::decode_utf16(units).all(|found| found.map(|found| text.push(found)).is_ok())
    };
    if text.starts_with('\u{feff}') {
        text.remove(0);
    }
    if is_valid { text.into_bytes() } else { bytes.to_vec() }
}

/// Returns whether a character only pads a key or a token: white space, a character without width, or the mark with
/// which old programs end a file.
#[must_use]
pub const fn is_padding(character: char) -> bool {
    character.is_whitespace() || matches!(character, '\u{feff}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{1a}')
}

/// Names the first character that neither a key nor a token can have, and that is easy to overlook. The text shows no
/// other part of the secret.
#[must_use]
pub fn stray_character(secret: &str) -> Option<String> {
    secret.chars().zip(1..).find_map(|(character, place): (char, usize)| {
        let name = match character {
            '\n' | '\r' => "a line break".to_owned(),
            ' ' | '\t' => "a space".to_owned(),
            '"' | '\'' | '\u{2018}'..='\u{201f}' => "a quotation mark".to_owned(),
            char::REPLACEMENT_CHARACTER => "not UTF-8".to_owned(),
            _ if character.is_ascii_graphic() => return None,
            _ => format!("U+{:04X}, which may be invisible", u32::from(character)),
        };
        Some(format!("character {place} is {name}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_unicode_encoding_gives_the_same_text() {
        let text = "send 1 \u{e9}\u{1f511}\r\n";
        for written in [text.to_owned(), format!("\u{feff}{text}")] {
            let encodings: [Vec<u8>; 5] = [
                written.bytes().collect(),
                written.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                written.encode_utf16().flat_map(u16::to_be_bytes).collect(),
                written.chars().map(u32::from).flat_map(u32::to_le_bytes).collect(),
                written.chars().map(u32::from).flat_map(u32::to_be_bytes).collect(),
            ];
            for bytes in encodings {
                assert_eq!(to_utf8(&bytes), text.as_bytes(), "{bytes:?}");
            }
        }
        assert_eq!(to_utf8(b"caf\xe9"), b"caf\xe9");
    }

    #[test]
    fn a_secret_belongs_to_root_or_to_its_reader() {
        for (owner, user, trusted) in
            [(0, 0, true), (0, 1000, true), (1000, 1000, true), (1000, 0, false), (1, 2, false)]
        {
            assert_eq!(is_trusted(owner, user), trusted, "of {owner}, read by {user}");
        }
    }

    #[test]
    fn only_the_owner_has_access_and_the_group_of_roots_files() {
        for (mode, owner, exposed) in [
            (0o100_600, 1000, false),
            (0o100_400, 0, false),
            (0o100_440, 0, false),
            (0o100_640, 0, false),
            (0o100_440, 1000, true),
            (0o100_640, 1000, true),
            (0o100_660, 0, true),
            (0o100_450, 0, true),
            (0o100_444, 0, true),
            (0o100_604, 1000, true),
            (0o100_602, 0, true),
        ] {
            assert_eq!(is_exposed(mode, owner), exposed, "{mode:o} of {owner}");
        }
    }
}
