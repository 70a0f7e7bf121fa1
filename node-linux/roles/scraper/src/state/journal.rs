//! Journal of published items: the outbox of the scraper.
//!
//! An item is written to the journal and synced before it is published, and marked when the broker has confirmed it.
//! After a crash in between, the same bytes are published again with the same message id. So there may be duplicates,
//! but no losses. An item that no queue accepts is a dead letter: its reason is in the journal, and it is published
//! again only after it has changed.
//!
//! The first line names the format of the site's whole folder: `{"format":1}`. Without that line, the format is 1.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufRead as _, BufReader, Write},
    path::Path,
    sync::Arc,
};

use serde::{Deserialize, Serialize};
use symphony_service::format::{self, LaterFormat, unknown::Parsed};

use super::{
    files,
    ledger::{Confirmation, Ledger, Publication, Published, Sighting},
    seen::id_of,
    spool,
    unknown_lines::UnknownLines,
};
use crate::hash::Hash128;

const FILE: &str = "journal.jsonl";

const FORMAT: u64 = 1;

/// An append-only file. It is compacted when it is opened and at the end of a run.
pub(crate) struct Journal {
    file: Arc<File>,
}

impl Journal {
    /// Reads the journal in a site's folder, drops an incomplete last line, and opens it for writing. Blocks.
    ///
    /// # Errors
    /// Errors of the file system, and [`io::ErrorKind::InvalidData`] for a later format.
    pub(crate) fn open(folder: &Path) -> io::Result<(Self, Ledger)> {
        let mut ledger = Ledger::default();
        ledger.unknown_lines = UnknownLines::scan(&folder.join(FILE), |line| apply(&mut ledger, line))?;
        compact(folder, &ledger)?;
        let file = File::options().append(true).open(folder.join(FILE))?;
        if !ledger.pending.is_empty() {
            // The process that has written these items may have died before it synced them.
            file.sync_data()?;
        }
        Ok((Self { file: Arc::new(file) }, ledger))
    }

    /// Writes items that will be published. When this returns, they are on the disk.
    ///
    /// # Errors
    /// Errors of the file system. The items must not be published.
    pub(crate) async fn sending(&mut self, batch: &[Publication]) -> io::Result<()> {
        let mut lines = Vec::new();
        for publication in batch {
            push(&mut lines, &Line::Sending(publication))?;
        }
        files::append(&self.file, lines, true).await
    }

    /// Marks items as confirmed or as dead letters. This is not synced: if a line is lost, its item is published twice.
    pub(crate) async fn sent(&mut self, batch: &[(&Publication, Confirmation)]) -> io::Result<()> {
        let mut lines = Vec::new();
        for (publication, confirmation) in batch {
            let mut published = Published::from_publication(publication);
            published.confirm(confirmation.outcome.clone());
            push(&mut lines, &Line::Sent(Sent::new(confirmation.id, &published)))?;
        }
        files::append(&self.file, lines, false).await
    }
}

/// Refuses a site's folder of a later format. An unreadable journal passes, and fails its site's runs. Blocks.
pub(crate) fn check_format(folder: &Path) -> Result<(), LaterFormat> {
    let first = File::open(folder.join(FILE)).ok().and_then(|file| BufReader::new(file).split(b'\n').next()?.ok());
    check_line(&first.unwrap_or_default())
}

/// Rewrites the journal with one line for each item, and the lines that it does not understand. A [`Journal`] that is
/// open must not be used afterwards. Returns whether that has changed the file. Blocks.
///
/// # Errors
/// Errors of the file system. The journal stays as it was.
pub(crate) fn compact(folder: &Path, ledger: &Ledger) -> io::Result<bool> {
    files::update(&folder.join(FILE), |file| {
        push(file, &Line::Format(FORMAT))?;
        ledger.unknown_lines.write(file)?;
        let forgot = ledger.forgot_at_ms.map(Line::Forgot);
        let sent = ledger.published.iter().map(|(id, published)| Line::Sent(Sent::new(*id, published)));
        let sending = ledger.pending.values().map(Line::Sending);
        forgot.into_iter().chain(sent).chain(sending).try_for_each(|line| push(file, &line))
    })
}

/// Reads the lines about one item from a journal that another task may be writing. Blocks.
pub(crate) fn read_item(folder: &Path, id: Hash128) -> io::Result<Ledger> {
    check_format(folder).map_err(invalid)?;
    let id = id.to_string();
    let mut ledger = Ledger::default();
    spool::scan(&folder.join(FILE), |_, line| {
        if str::from_utf8(line).is_ok_and(|line| line.contains(&id)) {
            apply(&mut ledger, line)?;
        }
        Ok(())
    })?;
    Ok(ledger)
}

/// Items whose last message the broker has confirmed.
pub(crate) struct Confirmed {
    /// In the order of their ids.
    pub(crate) items: Vec<(Hash128, Published)>,
    /// The last id that was read, if more may follow.
    pub(crate) next: Option<Hash128>,
}

/// Reads the first `limit` items that are `wanted`, from a journal that another task may be writing. Blocks.
pub(crate) fn read_confirmed(folder: &Path, wanted: &dyn Fn(Hash128) -> bool, limit: usize) -> io::Result<Confirmed> {
    check_format(folder).map_err(invalid)?;
    let mut lines = BTreeMap::new();
    spool::scan(&folder.join(FILE), |_, line| {
        let id = line.strip_prefix(b"{\"sent\":").and_then(id_of).filter(|id| wanted(*id));
        let has_capacity =
            |id: &Hash128| lines.len() < limit || lines.last_key_value().is_some_and(|(last, _)| id <= last);
        if let Some(id) = id.filter(has_capacity) {
            lines.insert(id, line.to_vec());
        }
        if lines.len() > limit {
            lines.pop_last();
        }
        Ok(())
    })?;
    let next = lines.last_key_value().map(|(id, _)| *id).filter(|_| lines.len() == limit);
    let mut ledger = Ledger::default();
    lines.values().try_for_each(|line| apply(&mut ledger, line).map(drop))?;
    Ok(Confirmed { items: ledger.published.into_iter().filter(|(_, it)| it.refused.is_none()).collect(), next })
}

/// Returns the size of the journal in bytes, which is 0 if it cannot be read. Blocks.
pub(crate) fn size(folder: &Path) -> u64 {
    folder.join(FILE).metadata().map_or(0, |metadata| metadata.len())
}

/// Returns a text that changes with the journal. Blocks.
pub(crate) fn version(folder: &Path) -> String {
    let metadata = folder.join(FILE).metadata().ok();
    Hash128::digest(&metadata.map(|metadata| (metadata.len(), metadata.modified().ok()))).to_string()
}

/// A line of the journal.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line<P> {
    Format(u64),
    Sending(P),
    Sent(Sent),
    /// Time at which items were forgotten.
    Forgot(i64),
}

/// A line that marks an item as published or as a dead letter.
#[derive(Serialize, Deserialize)]
struct Sent {
    id: Hash128,
    content: Hash128,
    message_id: Hash128,
    #[serde(default)]
    scraped_at_ms: i64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    queued_at_ms: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    refused: Option<Box<str>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seen_at_ms: Option<i64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    gone: bool,
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "trail")]
    sighting: Option<Sighting>,
}

impl Sent {
    fn new(id: Hash128, published: &Published) -> Self {
        let Published { content, message_id, scraped_at_ms, queued_at_ms, refused, seen_at_ms, gone, sighting } =
            published.clone();
        Self {
            id,
            content,
            message_id,
            scraped_at_ms,
            queued_at_ms,
            refused,
            seen_at_ms: Some(seen_at_ms),
            gone,
            sighting,
        }
    }
}

/// Adds what is understood of a line to the ledger. Returns whether that was all of it.
fn apply(ledger: &mut Ledger, line: &[u8]) -> io::Result<bool> {
    let Ok(Parsed { value, unknown }) = serde_json::from_slice::<Parsed<Line<Publication>>>(line) else {
        return check_line(line).map(|()| false).map_err(invalid);
    };
    let id = match value {
        Line::Format(found) => return format::check(found, FORMAT).map(|()| true).map_err(invalid),
        Line::Forgot(at_ms) => {
            ledger.forgot_at_ms = Some(at_ms);
            return Ok(true);
        }
        Line::Sending(publication) => {
            let id = publication.id();
            ledger.pending.insert(id, publication);
            id
        }
        Line::Sent(Sent {
            id,
            content,
            message_id,
            scraped_at_ms,
            queued_at_ms,
            refused,
            seen_at_ms,
            gone,
            sighting,
        }) => {
            let seen_at_ms = seen_at_ms.unwrap_or(scraped_at_ms);
            let published =
                Published { content, message_id, scraped_at_ms, queued_at_ms, refused, seen_at_ms, gone, sighting };
            ledger.insert(id, published);
            id
        }
    };

    if !unknown.is_empty() {
        ledger.pinned.insert(id);
    }
    Ok(unknown.is_empty())
}

/// Refuses a line that names a later format.
fn check_line(line: &[u8]) -> Result<(), LaterFormat> {
    format::check_json(&serde_json::from_slice(line).unwrap_or_default(), FORMAT)
}

fn invalid(later: LaterFormat) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("the journal {later}; run that version"))
}

fn push(output: &mut dyn Write, line: &Line<&Publication>) -> io::Result<()> {
    let mut bytes = serde_json::to_vec(line)?;
    bytes.push(b'\n');
    output.write_all(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::ledger::{
        ItemDiff,
        tests::{diff, id, item, publication},
    };

    fn confirmed(publication: &Publication) -> [(&Publication, Confirmation); 1] {
        [(publication, Confirmation { id: publication.id(), outcome: Ok(1) })]
    }

    #[test]
    fn a_clock_that_was_set_back_makes_no_change_older_than_the_one_before() {
        let folder = tempfile::tempdir().unwrap();
        let mut times = Vec::new();
        for (title, clock) in [("10", 1000), ("12", 400), ("14", 401), ("16", 5000)] {
            let (_, mut ledger) = Journal::open(folder.path()).unwrap();
            times.push(publication(&mut ledger, item("a", title, clock)).item.scraped_at_ms);
            compact(folder.path(), &ledger).unwrap();
        }
        assert_eq!(times, [1000, 1001, 1002, 5000]);
    }

    #[tokio::test]
    async fn what_was_about_to_be_sent_survives_and_a_torn_line_does_no_harm() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        let path = folder.join(FILE);
        let (mut journal, mut ledger) = Journal::open(folder).unwrap();
        let [first, second] = ["a", "b"].map(|key| publication(&mut ledger, item(key, "1", 0)));
        journal.sending(&[first.clone(), second.clone()]).await.unwrap();
        journal.sent(&confirmed(&first)).await.unwrap();
        let mut bytes = std::fs::read(&path).unwrap();
        bytes.extend_from_slice(b"{\"sent\":{\"id\":\"b\",\"con");
        std::fs::write(&path, bytes).unwrap();

        for _ in 0..2 {
            let (_, mut ledger) = Journal::open(folder).unwrap();
            assert_eq!(diff(&mut ledger, first.item.clone()), ItemDiff::Unchanged);
            assert_eq!(ledger.pending.values().cloned().collect::<Vec<_>>(), vec![second.clone()]);
        }

        let (mut journal, mut ledger) = Journal::open(folder).unwrap();
        journal.sent(&confirmed(&second)).await.unwrap();
        journal.sending(&[publication(&mut ledger, item("a", "2", 0))]).await.unwrap();
        let (_, ledger) = Journal::open(folder).unwrap();
        assert_eq!((ledger.published.len(), ledger.pending.len()), (2, 1));
        assert_eq!(ledger.pending[&id("a")].item.title, "2");
    }

    #[tokio::test]
    async fn pages_have_the_last_confirmed_message_of_each_item_once() {
        let folder = tempfile::tempdir().unwrap();
        let (mut journal, mut ledger) = Journal::open(folder.path()).unwrap();
        let mut expected = BTreeMap::new();
        for (key, title) in (0..14).map(|number| ((number % 7).to_string(), number.to_string())) {
            let publication = publication(&mut ledger, item(&key, &title, 0));
            journal.sent(&confirmed(&publication)).await.unwrap();
            expected.insert(publication.id(), publication.message_id);
        }
        let [waiting, large] = ["waiting", "large"].map(|key| publication(&mut ledger, item(key, "1", 0)));
        journal.sending(&[waiting]).await.unwrap();
        journal.sent(&[(&large, Confirmation { id: large.id(), outcome: Err("too long".into()) })]).await.unwrap();
        let page = |after| read_confirmed(folder.path(), &|id| Some(id) > after, 3).unwrap();
        let pages = std::iter::successors(Some(page(None)), |before| Some(page(Some(before.next?))));
        let read: Vec<_> = pages.flat_map(|page| page.items).map(|(id, it)| (id, it.message_id)).collect();
        assert_eq!(read, Vec::from_iter(expected));
    }

    #[tokio::test]
    #[cfg_attr(target_os = "macos", ignore = "needs /dev/full")]
    async fn what_a_full_disk_did_not_take_is_not_written_down() {
        let mut journal = Journal { file: Arc::new(File::options().append(true).open("/dev/full").unwrap()) };
        let publication = publication(&mut Ledger::default(), item("a", "1", 0));
        let errors = [
            journal.sending(std::slice::from_ref(&publication)).await.unwrap_err(),
            journal.sent(&confirmed(&publication)).await.unwrap_err(),
        ];
        assert!(errors.iter().all(|error| error.kind() == io::ErrorKind::StorageFull), "{errors:?}");
    }

    #[test]
    fn a_kept_line_does_not_bring_an_old_state_back() {
        let folder = tempfile::tempdir().unwrap();
        let mut line = serde_json::json!({"sending": publication(&mut Ledger::default(), item("a", "1", 0))});
        line["sending"]["item"]["colour"] = "red".into();
        std::fs::write(folder.path().join(FILE), format!("{line}\n")).unwrap();
        let (_, mut ledger) = Journal::open(folder.path()).unwrap();
        assert_eq!(ledger.pending.len(), 1);
        publication(&mut ledger, item("a", "2", 0));
        ledger.forget(true, i64::MAX);
        compact(folder.path(), &ledger).unwrap();
        assert!(Journal::open(folder.path()).unwrap().1.pending.is_empty());
    }

    #[test]
    fn a_forgotten_item_gets_another_message_id_after_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let (_, mut ledger) = Journal::open(folder.path()).unwrap();
        let first = publication(&mut ledger, item("a", "1", 0));
        ledger.forget(true, i64::MAX);
        compact(folder.path(), &ledger).unwrap();
        let (_, mut ledger) = Journal::open(folder.path()).unwrap();
        let again = publication(&mut ledger, first.item.clone());
        assert_ne!(again.message_id, first.message_id, "the inbox would take it for a repetition");
    }
}
