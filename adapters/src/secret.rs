//! Secrets: new ones, the access rights of their files, and the characters that do not belong in them.

use std::io;

use rustix::fs::Mode;
use zeroize::Zeroizing;

/// The usual number of random bytes in a token or a code.
pub const TOKEN_SIZE: usize = 16;

/// Permissions that a secret's file must not have.
const FORBIDDEN: u32 = 0o077;

/// The same for a file of root, which its group may read.
const FORBIDDEN_FOR_ROOT: u32 = 0o037;

/// Returns `size` random bytes as hexadecimal digits, which need no quoting in URLs and shells.
pub fn random_secret(size: usize) -> io::Result<String> {
    let mut bytes = Zeroizing::new(vec![0; size]);
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(hex::encode(&*bytes))
}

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
            char::REPLACEMENT_CHARACTER | '\0' => "not UTF-8; save the file as UTF-8".to_owned(),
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
