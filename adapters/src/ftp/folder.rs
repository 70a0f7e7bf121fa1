//! Reads a folder of the server, and accounts for every entry that does not become a file or a subfolder.

use std::collections::HashSet;

use time::UtcDateTime;

use super::{
    FtpError, RemoteFile,
    listing::{self, EntryKind, ListedEntry},
    name,
    session::FtpSession,
    stream::{optional, within},
};

/// Largest listing, in bytes. It has some 80,000 files.
const LISTING_SIZE_MAX: u64 = 8 << 20;
/// Most characters of a line that a message quotes.
const QUOTE_LEN_MAX: usize = 200;

/// Words in a reply of success that admit an incomplete listing: of Pure-FTPd (two), vsftpd and our own server.
const ADMISSIONS: [&str; 4] = ["truncated", "unable to read", "failed to open", "left out"];

/// The content of a folder, without hidden entries.
///
/// In names and paths, `\xNN` stands for a byte that is not printable UTF-8, or a backslash. The client accepts paths
/// in this form.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RemoteFolder {
    /// Absolute path on the server.
    pub path: String,
    /// The files.
    pub files: Vec<RemoteFile>,
    /// Absolute paths of the subfolders.
    pub folders: Vec<String>,
    /// Absolute paths of the other entries, each with the reason why it cannot be fetched.
    pub others: Vec<(String, &'static str)>,
    /// Why entries may be missing, if some may.
    pub gap: Option<String>,
}

/// Decides by its absolute path whether a file is of interest.
pub type FileFilter<'a> = &'a (dyn Fn(&str) -> bool + Sync);

impl FtpSession {
    pub(super) async fn read_folder(
        &mut self,
        path: &str,
        is_wanted: FileFilter<'_>,
    ) -> Result<RemoteFolder, FtpError> {
        let mut folder = RemoteFolder { path: name::absolute(&self.home, path)?, ..RemoteFolder::default() };
        // Some servers return an empty listing for a missing folder, and read an argument as options or as a pattern.
        // CWD avoids both.
        self.enter(&folder.path).await?;
        let mut names = HashSet::new();
        for entry in self.entries(&mut folder.gap).await? {
            if !entry.name.starts_with('.') && names.insert(entry.name.clone()) {
                self.add(&mut folder, entry, is_wanted).await?;
            }
        }
        Ok(folder)
    }

    /// Lists the current folder. If a line cannot be read, NLST supplies the names: it needs no parser.
    async fn entries(&mut self, gap: &mut Option<String>) -> Result<Vec<ListedEntry>, FtpError> {
        let (is_mlsd, lines) = self.long_listing(gap).await?;
        let mut entries = Vec::new();
        let mut unread = None;
        let now = UtcDateTime::now();
        for line in lines.iter().filter(|line| !listing::is_total(line)) {
            match if is_mlsd { listing::mlsd(line) } else { listing::list(line, now) } {
                Some(entry) => entries.push(entry),
                None => unread = unread.or(Some(line)),
            }
        }
        let Some(line) = unread else { return Ok(entries) };
        let paths = optional(self.lines("NLST", gap).await)?.unwrap_or_default();
        // Some servers send more than the name.
        let names = paths.iter().filter_map(|path| path.trim_end_matches('/').rsplit('/').next());
        let known: HashSet<_> = entries.iter().map(|entry| entry.name.as_str()).collect();
        let further: Vec<_> = names.filter(|name| !known.contains(name)).map(ListedEntry::named).collect();
        if further.is_empty() {
            let line: String = line.chars().take(QUOTE_LEN_MAX).collect();
            gap.get_or_insert_with(|| format!("this line cannot be read: {line}"));
        }
        entries.extend(further);
        Ok(entries)
    }

    /// Returns whether MLSD has worked, and the lines of MLSD or LIST.
    async fn long_listing(&mut self, gap: &mut Option<String>) -> Result<(bool, Vec<String>), FtpError> {
        if !self.has_mlsd {
            return Ok((false, self.lines("LIST", gap).await?));
        }
        match self.lines("MLSD", gap).await {
            Err(FtpError::Refused { step, code: code @ 500.., message }) => {
                let lines = self.lines("LIST", gap).await?;
                // For a folder that it cannot read, ProFTPD refuses MLSD and sends an empty LIST.
                if lines.is_empty() && message.contains("Permission denied") {
                    return Err(FtpError::Refused { step, code, message });
                }
                Ok((false, lines))
            }
            lines => Ok((true, lines?)),
        }
    }

    async fn lines(&mut self, command: &'static str, gap: &mut Option<String>) -> Result<Vec<String>, FtpError> {
        let (content, message) = self.listing(command, LISTING_SIZE_MAX).await?;
        if ADMISSIONS.iter().any(|words| message.to_ascii_lowercase().contains(words)) {
            *gap = Some(format!("the server says {message:?}"));
        }
        let lines = content.split(|byte| *byte == b'\n').map(|line| line.strip_suffix(b"\r").unwrap_or(line));
        Ok(lines.filter(|line| !line.is_empty()).map(name::escape).collect())
    }

    /// Adds an entry to its list. Asks the server for what the listing does not tell.
    async fn add(
        &mut self,
        folder: &mut RemoteFolder,
        entry: ListedEntry,
        is_wanted: FileFilter<'_>,
    ) -> Result<(), FtpError> {
        let path = name::join(&folder.path, &entry.name);
        // The first arm that matches decides. A name that FTP cannot express must not reach a command. Folders are recognized
        // before the filter, which is only for files. Unwanted files are dropped before they cost a SIZE or an MDTM.
        match entry.kind {
            _ if name::escaped_fault(&entry.name).is_some() => {
                folder.others.push((path, "FTP cannot express its name"));
            }
            EntryKind::Special => folder.others.push((path, "it is a link or a special file")),
            EntryKind::Folder => folder.folders.push(path),
            // CWD shows whether the entry is a folder. SIZE would not, because some servers answer it for folders.
            EntryKind::Unknown if optional(within(self.timeout, "CWD", self.stream.cwd(&path)).await)?.is_some() => {
                folder.folders.push(path);
            }
            EntryKind::File | EntryKind::Unknown if !is_wanted(&path) => {}
            // In a command, the byte 0xFF is sent twice (RFC 854). vsftpd and Pure-FTPd do not undo that, so they do not
            // find the file.
            _ if entry.name.contains(r"\xFF") && optional(self.size(&path).await)?.is_none() => {
                folder.others.push((path, "the server does not accept the byte 0xFF in its name"));
            }
            EntryKind::File | EntryKind::Unknown => {
                let size = if entry.size.is_some() { entry.size } else { optional(self.size(&path).await)? };
                match size.zip(self.modified_at_ms(&path, &entry).await?) {
                    Some((size, modified_at_ms)) => {
                        folder.files.push(RemoteFile { name: entry.name, path, size, modified_at_ms });
                    }
                    None => folder.others.push((path, "the server does not tell its size and time")),
                }
            }
        }
        Ok(())
    }

    /// Returns the time of MLSD, or asks with MDTM. LIST has minutes at best, which would hide changes.
    async fn modified_at_ms(&mut self, path: &str, entry: &ListedEntry) -> Result<Option<i64>, FtpError> {
        if entry.modified_at_ms.is_some() && (entry.is_exact || !self.has_mdtm) {
            return Ok(entry.modified_at_ms);
        }
        match self.mdtm(path).await? {
            // The server has refused MDTM: either the file is gone, or the command is not allowed. If SIZE works, the file is
            // still there, and the time of the listing has to do.
            None if optional(self.size(path).await)?.is_some() => Ok(entry.modified_at_ms),
            modified_at_ms => Ok(modified_at_ms),
        }
    }
}
