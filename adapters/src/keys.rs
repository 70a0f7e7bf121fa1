//! The file of the cluster's keys, which every member has.
//!
//! The file has one line `send ID KEY`, and a line `receive ID KEY` during a key rotation. ID is a number up to 255,
//! and KEY is 64 hexadecimal digits. `#` begins a comment. The newer key has the next id; 0 follows 255.
//! The file may be UTF-8, or UTF-16 with a byte order mark, with any line ends. This is format 1. A later format has a
//! line `format NUMBER`.
//!
//! The file must belong to the member's user or to root, and only its owner may have access. The group may read a file
//! of root, because Docker and Kubernetes mount secrets that way for other users (mode 0440).

mod edit;

use std::{
    fmt,
    fs::File,
    io::{self, Read as _},
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use sha2::{Digest as _, Sha256};
use symphony_raft::{Key, KeyRing};
use thiserror::Error;
use zeroize::Zeroizing;

use crate::secret::{current_user, is_exposed, is_padding, is_trusted, stray_character};
pub use edit::{RotationStep, generate, rotate};

/// Prefix that separates the fingerprint from other hashes of a key.
const FINGERPRINT_LABEL: &[u8] = b"symphony key fingerprint";

/// The format of key files. A file without a line `format NUMBER` has this one.
const FORMAT: u64 = 1;

/// Largest key file, in bytes.
const FILE_SIZE_MAX: u64 = 64 * 1024;

/// Why a file of keys could not be used.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum KeyFileError {
    /// The file does not exist.
    #[error(
        "{path}: there is no such file of the cluster's keys; copy that of another member, or, for a new cluster, run: \
         symphony key gen {path}",
        path = .0.display()
    )]
    Missing(PathBuf),
    /// Other users can read or change the file.
    #[error(
        "{path}: others may read or change the cluster's keys (mode {mode:04o}); run: chmod 600 {path} (a secret mounted \
         by Docker or Kubernetes: set its mode to 0440, owned by root)",
        path = .path.display()
    )]
    Exposed {
        /// The file.
        path: PathBuf,
        /// Its permissions.
        mode: u32,
    },
    /// The content of the file is invalid.
    #[error("{path}:{line}: {reason}", path = .path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// Line, from 1.
        line: usize,
        /// What is wrong.
        reason: String,
    },
    /// A later version has written the file.
    #[error(
        "{path}: the cluster's keys were written by a later version of Symphony (format {format}); run that version",
        path = .path.display()
    )]
    LaterFormat {
        /// The file.
        path: PathBuf,
        /// Its format.
        format: u64,
    },
    /// The file belongs to another user, who can read and change it.
    #[error(
        "{path}: the cluster's keys belong to another user (uid {owner}); run: chown {user} {path}",
        path = .path.display()
    )]
    Foreign {
        /// The file.
        path: PathBuf,
        /// User id of its owner.
        owner: u32,
        /// User id of this process.
        user: u32,
    },
    /// The steps of a key rotation were taken in the wrong order.
    #[error("{path}: {reason}", path = .path.display())]
    OutOfOrder {
        /// The file.
        path: PathBuf,
        /// The reason, and the next step.
        reason: String,
    },
    /// The system reported an error.
    #[error("{path}: {source}", path = .path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
}

impl KeyFileError {
    fn io(path: &Path) -> impl Fn(io::Error) -> Self {
        |source| Self::Io { path: path.to_owned(), source }
    }
}

/// Reads the keys.
pub fn load(path: &Path) -> Result<KeyRing, KeyFileError> {
    Ok(KeyFile::read(path)?.ring())
}

/// The keys in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyFile {
    send: KeyEntry,
    receive: Option<KeyEntry>,
}

/// One key of a file.
#[derive(Clone, PartialEq, Eq)]
struct KeyEntry {
    id: u8,
    secret: Zeroizing<[u8; 32]>,
}

/// The stage of a key rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// There is one key.
    Settled,
    /// The newer key is used only for receiving.
    Added,
    /// The newer key is used for sending.
    Switched,
}

impl KeyFile {
    /// Reads the keys for a running member. The file must belong to root or to the user of this process.
    pub fn read_own(path: &Path) -> Result<Self, KeyFileError> {
        let (file, owner) = Self::read_with_owner(path)?;
        let user = current_user();
        if is_trusted(owner, user) {
            Ok(file)
        } else {
            Err(KeyFileError::Foreign { path: path.to_owned(), owner, user })
        }
    }

    /// Reads a key file.
    pub fn read(path: &Path) -> Result<Self, KeyFileError> {
        Self::read_with_owner(path).map(|(file, _)| file)
    }

    fn read_with_owner(path: &Path) -> Result<(Self, u32), KeyFileError> {
        let io = KeyFileError::io(path);
        let file = match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Err(KeyFileError::Missing(path.to_owned()));
            }
            opened => opened.map_err(&io)?,
        };
        // Check the open file, because its path may be replaced at any moment.
        let metadata = file.metadata().map_err(&io)?;
        if is_exposed(metadata.mode(), metadata.uid()) {
            return Err(KeyFileError::Exposed { path: path.to_owned(), mode: metadata.mode() & 0o7777 });
        }
        // Allocate once: a reallocation would leave copies of the keys in memory.
        let size = usize::try_from(metadata.len().min(FILE_SIZE_MAX)).unwrap_or_default();
        let mut bytes = Zeroizing::new(Vec::with_capacity(size.saturating_add(1)));
        file.take(FILE_SIZE_MAX).read_to_end(&mut bytes).map_err(&io)?;
        // A comment may have any encoding, so only the parser refuses invalid bytes.
        let text = Zeroizing::new(encoding_rs::UTF_8.decode(&bytes).0.into_owned());
        if let Some(format) = lines(&text).filter_map(format_in).find(|format| *format > FORMAT) {
            return Err(KeyFileError::LaterFormat { path: path.to_owned(), format });
        }
        let malformed = |(line, reason)| KeyFileError::Malformed { path: path.to_owned(), line, reason };
        Ok((Self::parse(&text).map_err(malformed)?, metadata.uid()))
    }

    fn parse(text: &str) -> Result<Self, (usize, String)> {
        let mut send: Option<KeyEntry> = None;
        let mut receive: Option<KeyEntry> = None;
        let mut last = 1;
        for (number, line) in lines(text).enumerate().filter(|(_, line)| format_in(line) != Some(FORMAT)) {
            let line = line.split('#').next().unwrap_or_default();
            let mut words = line.split(is_padding).filter(|word| !word.is_empty());
            let explain = |reason: String| {
                let mut words = line.split(is_padding).filter(|word| !word.is_empty()).zip(1..);
                let cause = words.find_map(|(word, place): (_, usize)| Some((place, stray_character(word)?)));
                let cause = cause.map(|(place, cause)| format!("; in word {place}, {cause}"));
                (number + 1, reason + &cause.unwrap_or_default())
            };
            let Some(word) = words.next() else { continue };
            last = number + 1;
            let (slot, other) = match word {
                "send" => (&mut send, &receive),
                "receive" => (&mut receive, &send),
                _ => return Err(explain("expected `send` or `receive`".into())),
            };
            if slot.is_some() {
                return Err((last, format!("a second key to {word} with")));
            }
            let entry = KeyEntry::parse(words.next(), words.next()).map_err(explain)?;
            if words.next().is_some() {
                return Err((last, "expected nothing after the key".into()));
            }
            if let Some(other) = other {
                entry.check_against(other).map_err(|reason| (last, reason))?;
            }
            *slot = Some(entry);
        }
        Ok(Self { send: send.ok_or((last, "no key to send with".to_owned()))?, receive })
    }

    /// Returns the keys for a node.
    pub fn ring(&self) -> KeyRing {
        let ring = KeyRing::new(self.send.key());
        match &self.receive {
            Some(entry) => ring.also_accepting(entry.key()),
            None => ring,
        }
    }

    /// Returns whether the two files have a key in common.
    pub fn shares_a_key_with(&self, other: &Self) -> bool {
        let keys = |file: &Self| [Some(file.send.clone()), file.receive.clone()].into_iter().flatten();
        keys(self).any(|key| keys(other).any(|theirs| theirs == key))
    }

    /// Returns the word `send` or `receive`, the number and the secret of each key.
    pub fn secrets(&self) -> impl Iterator<Item = (&'static str, u8, &[u8; 32])> {
        let entries = [("send", Some(&self.send)), ("receive", self.receive.as_ref())];
        entries.into_iter().filter_map(|(word, entry)| entry.map(|entry| (word, entry.id, &*entry.secret)))
    }

    /// Returns how far a rotation has come.
    pub fn stage(&self) -> Stage {
        match &self.receive {
            None => Stage::Settled,
            Some(receive) if receive.is_newer_than(&self.send) => Stage::Added,
            Some(_) => Stage::Switched,
        }
    }
}

/// Describes which keys are used for sending and receiving, without secrets.
impl fmt::Display for KeyFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sends with {}", self.send)?;
        self.receive.as_ref().map_or(Ok(()), |receive| write!(f, ", also receives with {receive}"))
    }
}

impl KeyEntry {
    fn parse(id: Option<&str>, secret: Option<&str>) -> Result<Self, String> {
        const DIGITS: &str = "expected 64 hexadecimal digits";
        let id = id.and_then(|id| id.parse().ok()).ok_or("expected the key's number, up to 255")?;
        let mut bytes = Zeroizing::new([0; 32]);
        let secret = secret.ok_or(DIGITS)?;
        hex::decode_to_slice(secret, &mut *bytes).map_err(|_| {
            match secret.chars().position(|digit| !digit.is_ascii_hexdigit()) {
                Some(place) => format!("{DIGITS}, but character {} is none", place + 1),
                None => format!("{DIGITS}, found {}", secret.len()),
            }
        })?;
        if bytes.iter().all(|byte| Some(byte) == bytes.first()) {
            return Err("a key of equal bytes is no secret".into());
        }
        Ok(Self { id, secret: bytes })
    }

    fn check_against(&self, other: &Self) -> Result<(), String> {
        if self.id == other.id {
            Err(format!("both keys have the id {}", self.id))
        } else if self.secret == other.secret {
            Err("both keys are the same".into())
        } else if self.is_newer_than(other) == other.is_newer_than(self) {
            Err(format!("the ids {} and {} do not tell which key is newer", self.id, other.id))
        } else {
            Ok(())
        }
    }

    /// Returns whether this key is the newer one. Ids wrap around: 0 is newer than 255.
    fn is_newer_than(&self, other: &Self) -> bool {
        let ahead = self.id.wrapping_sub(other.id);
        ahead != 0 && ahead < 128
    }

    fn key(&self) -> Key {
        Key::new(self.id, *self.secret)
    }

    /// Returns a hash that identifies the key without revealing it.
    fn fingerprint(&self) -> String {
        let hash = Sha256::new().chain_update(FINGERPRINT_LABEL).chain_update(*self.secret).finalize();
        hash.iter().take(4).map(|byte| format!("{byte:02x}")).collect()
    }
}

impl fmt::Display for KeyEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "key {} ({})", self.id, self.fingerprint())
    }
}

impl fmt::Debug for KeyEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// Splits a text at the line ends of any system.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('\r'))
}

/// Returns the number in a line `format NUMBER`.
fn format_in(line: &str) -> Option<u64> {
    line.split('#').next()?.trim().strip_prefix("format")?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: &str = "0101010101010101010101010101010101010101010101010101010101010102";
    const TWO: &str = "0202020202020202020202020202020202020202020202020202020202020203";

    #[test]
    fn every_mistake_is_found_in_its_line() {
        for (text, line, reason) in [
            (String::new(), 1, "no key to send with"),
            (format!("\n# nothing\nreceive 1 {ONE}\n"), 3, "no key to send with"),
            (format!("send 1 {ONE}\nsend 2 {TWO}\n"), 2, "a second key to send with"),
            (format!("send 1 {ONE}\nreceive 2 {TWO}\nreceive 3 {TWO}\n"), 3, "a second key to receive with"),
            (format!("send 1 {ONE}\n\nreceive 1 {TWO}\n"), 3, "both keys have the id 1"),
            (format!("receive 1 {TWO}\nsend 1 {ONE}\n"), 2, "both keys have the id 1"),
            (format!("send 1 {ONE}\nreceive 2 {ONE}\n"), 2, "both keys are the same"),
            (format!("send 1 {ONE}\nreceive 129 {TWO}\n"), 2, "the ids 129 and 1 do not tell which key is newer"),
            (format!("sent 1 {ONE}\n"), 1, "expected `send` or `receive`"),
            (format!("send {ONE}\n"), 1, "expected the key's number, up to 255"),
            (format!("send 256 {ONE}\n"), 1, "expected the key's number, up to 255"),
            ("send 1\n".into(), 1, "expected 64 hexadecimal digits"),
            (format!("send 1 {}\n", &ONE[2..]), 1, "expected 64 hexadecimal digits"),
            (format!("send 1 {}x\n", &ONE[1..]), 1, "expected 64 hexadecimal digits"),
            (format!("\"send 1 {ONE}\"\n"), 1, "expected `send` or `receive`; in word 1, character 1 is a quotation"),
            (format!("send 1 {ONE} {TWO}\n"), 1, "expected nothing after the key"),
            (format!("send 1 {}\n", "07".repeat(32)), 1, "a key of equal bytes is no secret"),
        ] {
            let found = KeyFile::parse(&text).unwrap_err();
            assert!(found.1.starts_with(reason) && found.0 == line, "{text:?}: {found:?}");
            assert!(!found.1.contains(&ONE[1..9]), "no part of a key is shown: {}", found.1);
        }
    }

    #[test]
    fn a_file_in_another_encoding_is_refused_with_advice() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for text in [format!("send 1 {ONE}\n"), format!("# keys\r\nsend 1 {ONE}\r\n")] {
            for order in [u16::to_le_bytes, u16::to_be_bytes] {
                std::fs::write(&file, text.encode_utf16().flat_map(order).collect::<Vec<_>>()).unwrap();
                let refused = KeyFile::read(file.path()).unwrap_err().to_string();
                assert!(refused.ends_with("save the file as UTF-8"), "{refused}");
            }
        }
    }

    #[test]
    fn comments_and_order_do_not_matter() {
        let file = KeyFile::parse(&format!("# keys\nreceive 2 {TWO} # the next\n\n  send 1 {ONE}\r\n")).unwrap();
        assert_eq!((file.send.id, file.receive.as_ref().map(|key| key.id)), (1, Some(2)));
        assert_eq!(file.stage(), Stage::Added);
        let around = KeyFile::parse(&format!("send 0 {ONE}\nreceive 255 {TWO}")).unwrap();
        assert_eq!(around.stage(), Stage::Switched, "0 comes after 255");
    }

    #[test]
    fn neither_a_fingerprint_nor_a_debug_text_is_the_key() {
        let file = KeyFile::parse(&format!("send 1 {ONE}\nreceive 2 {TWO}")).unwrap();
        let shown = format!("{file} {file:?}");
        assert!(!shown.contains(&ONE[..8]) && !shown.contains(&TWO[..8]), "{shown}");
        // Computed independently: printf 'symphony key fingerprint' + key | sha256sum.
        assert_eq!(file.send.fingerprint(), "db13c787");
        assert_ne!(file.send.fingerprint(), file.receive.unwrap().fingerprint());
    }
}
