//! The segments of the search index, which the leader builds after the items are stored.
//!
//! In the order of `stored_at_ms` and `id`, the items are divided into consecutive *segments*, and a *tail* after the last
//! one. A segment lists all items of its range in its [postings]. A search scans the tail.
//!
//! A write moves its item to the end of that order, so it needs to change no segment. The item's old entry stays behind,
//! and only causes a needless candidate. Segments that have lost most of their items are merged.
//!
//! ```text
//! |  segment 4  |  segment 2  |  segment 3  | tail …      stored_at_ms ─▶
//! ```
//!
//! A transaction that writes a text at a time that a segment covers must [drop](drop_from) that segment, and
//! all after it. That is rare. It happens when the database's clock is set back, and when old rows are completed.
//! Release 0.2.7 does not know the rule, so each leader also looks for items from a later term than their segment.
//!
//! An inverted index of the database, such as GIN or FTS5, took 70 µs or more for an item: twice the rest of its write.
//!
//! Items are indexed when they are 10 seconds old, some thousands at a time. The index is in two plain tables, because
//! tantivy keeps files beside the database, which no other node could read.
//!
//! A search uses the index if that narrows it to few items. Otherwise each request scans ten thousand items. Counts are
//! estimated beyond ten thousand. Each order of a list has an index of the database, although that slows every write,
//! because each page would otherwise sort all items.

use std::time::Duration;

use serde::Deserialize;
use symphony_adapters::{sql::DatabaseError, task};
use symphony_model::records::Token;
use tokio::time::Instant;

use crate::changes::history;
use crate::query::session::Session;
use crate::query::value::{self, Values};
use crate::search::postings::{self, Document, SEGMENT_LEN_MAX};
use crate::store::Store;
use crate::write::Write;

/// Most bytes of text and fields in a segment, unless it has only one item.
const SEGMENT_SIZE_MAX: usize = 4 * 1024 * 1024;

const ALL: &str = "
    SELECT number, len, term, last_at_ms, last_id FROM search_segments
    WHERE last_at_ms IS NOT NULL ORDER BY last_at_ms, last_id";

/// The first `$5` items after one place, and up to another.
const RANGE: &str = "
    FROM items WHERE (stored_at_ms, id) > ($1, $2) AND (stored_at_ms, id) <= ($3, $4) ORDER BY stored_at_ms, id LIMIT $5";

const NEXT_NUMBER: &str = "SELECT COALESCE(MAX(number), 0) + 1 FROM search_segments";

const INSERT: &str = "INSERT INTO search_segments (number, len, term, last_at_ms, last_id) VALUES ($1, $2, $3, $4, $5)";

/// Each row of `$1` has the address of a part, and the start and the length of its content in `$2`.
const INSERT_PARTS: &str = "
    INSERT INTO search_parts (address, content)
    SELECT CAST(value ->> 0 AS BIGINT), substr($2, CAST(value ->> 1 AS INTEGER), CAST(value ->> 2 AS INTEGER))
    FROM jsonb_array_elements($1::jsonb)";

const NOTE_END: &str =
    "UPDATE change_ids SET indexed_until_ms = (SELECT COALESCE(MAX(last_at_ms), 0) FROM search_segments)";

const DROP: &str = "
    UPDATE search_segments SET last_at_ms = NULL, last_id = NULL
    WHERE number = ANY (ARRAY(SELECT CAST(value ->> 0 AS BIGINT) FROM jsonb_array_elements($1::jsonb)))";

const DROP_FROM: &str = "UPDATE search_segments SET last_at_ms = NULL, last_id = NULL WHERE last_at_ms >= $1";

const DROPPED: &str = "SELECT number FROM search_segments WHERE last_at_ms IS NULL";

const DELETE: &str = "DELETE FROM search_segments WHERE number = $1 AND last_at_ms IS NULL";

const DELETE_PARTS: &str = "DELETE FROM search_parts WHERE address >= $1 AND address < $2";

/// Keeps the search index up to date.
#[derive(Default)]
pub struct SearchIndexer {
    /// How many segments the latest merge has left.
    merged_len: usize,
    /// The term of that merge.
    merged_term: u64,
}

/// A segment that is not dropped.
#[derive(Deserialize)]
pub(super) struct Segment {
    pub(super) number: i64,
    /// How many items it lists. Some may have moved on, or be erased.
    len: usize,
    term: u64,
    last_at_ms: i64,
    last_id: String,
}

/// A place in the order of the segments.
pub(super) struct Place<'a> {
    pub(super) stored_at_ms: i64,
    pub(super) id: &'a str,
}

/// What a range of items has now.
#[derive(Clone, Copy, Default, Deserialize)]
struct Size {
    len: usize,
    bytes: usize,
    /// The latest term in which one of them was written.
    term: u64,
}

/// What a new segment is made of.
#[derive(Clone, Copy)]
enum Source<'a> {
    /// The first `len` items of the tail, if they were stored before `before_ms`.
    Tail { len: usize, before_ms: i64 },
    /// The items of these consecutive segments, which it replaces.
    Segments(&'a [Segment]),
}

impl SearchIndexer {
    /// Indexes the items that were stored `rest` ago or earlier, as far as they fill segments. Writes only if there is work.
    ///
    /// After each transaction, it pauses for as long as that took, to let other writes in.
    pub async fn run(&mut self, store: &Store, token: &Token, rest: Duration) -> Result<(), DatabaseError> {
        // Completing the rows of an earlier release changes their texts, which would drop the segments again.
        if store.has_items_behind().await? {
            return Ok(());
        }

        // A fixed time ends the loop although items keep coming.
        let before_ms = store.now_ms().await?.saturating_sub(value::after(0, rest)).saturating_add(1);
        let segments = loop {
            let mut session = store.session().await?;
            let segments = read(&mut session).await?;
            let Some(len) = next_len(&mut session, &segments, before_ms).await? else { break segments };
            drop(session);
            build(store, token, Source::Tail { len, before_ms }).await?;
        };

        // A merge looks at all items. Waiting for half as many new segments makes that a constant cost for each write.
        self.merged_len = self.merged_len.min(segments.len());
        if segments.len() > self.merged_len + self.merged_len / 2 || token.term != self.merged_term {
            merge(store, token, &segments).await?;
            self.merged_len = read(&mut store.session().await?).await?.len();
            self.merged_term = token.term;
        }
        delete_dropped(store, token).await
    }
}

impl<'a> Place<'a> {
    /// Returns the place after which the items follow that these segments do not cover.
    pub(super) fn after(segments: &'a [Segment]) -> Self {
        match segments.last() {
            Some(last) => Self { stored_at_ms: last.last_at_ms, id: &last.last_id },
            None => Self::before(i64::MIN),
        }
    }

    /// Returns the place before all items of this time. No id is empty.
    fn before(stored_at_ms: i64) -> Self {
        Self { stored_at_ms, id: "" }
    }
}

impl Size {
    fn fits(self) -> bool {
        self.len <= SEGMENT_LEN_MAX && self.bytes <= SEGMENT_SIZE_MAX
    }
}

/// Returns the segments in the order of their ranges.
pub(super) async fn read(session: &mut Session) -> Result<Vec<Segment>, DatabaseError> {
    session.run(ALL, &[]).await?.all()
}

/// Moves the items that were stored at `at_ms` or later into the tail. The transaction must hold the lock of the changes.
pub(crate) async fn drop_from(write: &mut Write, at_ms: i64) -> Result<(), DatabaseError> {
    if at_ms <= write.indexed_until_ms {
        write.session.run(DROP_FROM, &[&at_ms]).await?;
        write.session.run(NOTE_END, &[]).await?;
    }
    Ok(())
}

/// Removes all that the index has of deleted items, and of the former texts of others.
pub(crate) async fn purge(store: &Store, token: &Token) -> Result<(), DatabaseError> {
    let segments = read(&mut store.session().await?).await?;
    let sizes = present_sizes(store, &segments).await?;
    for (segment, _) in segments.iter().zip(sizes).filter(|(segment, size)| size.len < segment.len) {
        build(store, token, Source::Segments(std::slice::from_ref(segment))).await?;
    }
    delete_dropped(store, token).await
}

/// Returns how many items of the tail make the next segment; none if the tail does not fill one.
async fn next_len(session: &mut Session, segments: &[Segment], before_ms: i64) -> Result<Option<usize>, DatabaseError> {
    let after = Place::after(segments);
    let until = Place::before(before_ms);
    let size = measure(session, &after, &until, SEGMENT_LEN_MAX).await?;
    if size.fits() {
        return Ok(Some(size.len).filter(|len| *len == SEGMENT_LEN_MAX));
    }

    // A binary search for the most items that fit. A single item of any size makes a segment.
    let mut fitting = 1;
    let mut too_many = size.len;
    while fitting + 1 < too_many {
        let len = fitting.midpoint(too_many);
        if measure(session, &after, &until, len).await?.fits() { fitting = len } else { too_many = len }
    }
    Ok(Some(fitting))
}

/// Drops the segments that have lost all their items, and joins neighbours whose items fit into one. If a segment lacks an
/// item of its range, it only drops that one and those after it.
async fn merge(store: &Store, token: &Token, segments: &[Segment]) -> Result<(), DatabaseError> {
    let sizes = present_sizes(store, segments).await?;
    let lacks_item = |(segment, size): &(&Segment, &Size)| size.term > segment.term || size.len > segment.len;
    if let Some((segment, _)) = segments.iter().zip(&sizes).find(lacks_item) {
        let mut write = store.write(token).await?;
        history::lock(&mut write).await?;
        drop_from(&mut write, segment.last_at_ms).await?;
        return write.commit().await;
    }

    let mut sizes = sizes.into_iter().peekable();
    let mut rest = segments;
    while let Some(mut total) = sizes.next() {
        // An empty segment joins only empty ones. A full neighbour would be built again for nothing.
        let is_empty = total.len == 0;
        let sum = |one: Size, other: &Size| Size { len: one.len + other.len, bytes: one.bytes + other.bytes, ..one };
        let mut count = 1;
        while let Some(size) = sizes.next_if(|size| (size.len == 0) == is_empty && sum(total, size).fits()) {
            total = sum(total, &size);
            count += 1;
        }

        let group = rest.split_off(..count).unwrap_or_default();
        if is_empty || count > 1 {
            build(store, token, Source::Segments(group)).await?;
        }
    }
    Ok(())
}

async fn present_sizes(store: &Store, segments: &[Segment]) -> Result<Vec<Size>, DatabaseError> {
    let mut sizes = Vec::new();
    let mut after = Place::after(&[]);
    for segment in segments.chunks(1) {
        let until = Place::after(segment);
        sizes.push(measure(&mut store.session().await?, &after, &until, SEGMENT_LEN_MAX + 1).await?);
        after = until;
    }
    Ok(sizes)
}

async fn measure(
    session: &mut Session,
    after: &Place<'_>,
    until: &Place<'_>,
    len: usize,
) -> Result<Size, DatabaseError> {
    let select = format!(
        "SELECT COUNT(*) AS len, CAST(COALESCE(SUM(bytes), 0) AS BIGINT) AS bytes, COALESCE(MAX(term), 0) AS term
        FROM (SELECT octet_length(search_text) + {} AS bytes, term {RANGE}) AS sizes",
        session.dialect.fields_size
    );
    Ok(session.run_composed(select, range(after, until, len)?).await?.first()?.unwrap_or_default())
}

fn range(after: &Place<'_>, until: &Place<'_>, len: usize) -> Result<Values, DatabaseError> {
    Values::new(&[&after.stored_at_ms, &after.id, &until.stored_at_ms, &until.id, &len])
}

/// Builds a segment in one transaction, unless its source has no items any more.
async fn build(store: &Store, token: &Token, source: Source<'_>) -> Result<(), DatabaseError> {
    let mut write = store.write(token).await?;
    // With the lock, no item can enter the range between the reading and the commit.
    history::lock(&mut write).await?;
    let begun = Instant::now();
    let segments = read(&mut write.session).await?;

    let range = match source {
        Source::Tail { len, before_ms } => range(&Place::after(&segments), &Place::before(before_ms), len)?,
        Source::Segments(replaced) => {
            let Some(earlier) = segments_before(&segments, replaced) else { return write.commit().await };
            write.session.run(DROP, &[&value::keys(replaced.iter().map(|segment| segment.number))?]).await?;
            range(&Place::after(earlier), &Place::after(replaced), SEGMENT_LEN_MAX)?
        }
    };
    let select =
        format!("SELECT id, stored_at_ms, search_text, {} AS names {RANGE}", write.session.dialect.field_names);
    let documents = write.session.run_composed(select, range).await?.all()?;
    insert(&mut write, documents).await?;

    write.session.run(NOTE_END, &[]).await?;
    write.commit_and_pause(begun).await
}

/// Returns the segments before a group; none if one of the group was dropped or replaced meanwhile.
fn segments_before<'a>(segments: &'a [Segment], group: &[Segment]) -> Option<&'a [Segment]> {
    let key = |segment: &Segment| (segment.number, segment.last_at_ms, segment.last_id.clone());
    let start = segments.iter().position(|segment| Some(segment.number) == group.first().map(|first| first.number))?;
    let (earlier, rest) = segments.split_at(start);
    rest.iter().take(group.len()).map(key).eq(group.iter().map(key)).then_some(earlier)
}

async fn insert(write: &mut Write, documents: Vec<Document>) -> Result<(), DatabaseError> {
    let Some(last) = documents.last() else { return Ok(()) };
    let number: i64 = write.session.run(NEXT_NUMBER, &[]).await?.value()?.unwrap_or_default();
    write.session.run(INSERT, &[&number, &documents.len(), &write.term, &last.stored_at_ms, &last.id]).await?;

    let parts = write.wait_for(task::blocking(move || postings::build(number, &documents))).await?;
    let parts = parts.map_err(|error| DatabaseError::Unavailable(format!("the index cannot be built: {error}")))??;
    let mut contents = Vec::new();
    let mut rows = Vec::new();
    for (address, content) in parts {
        // SQL counts from 1.
        rows.push((address, contents.len() + 1, content.len()));
        contents.extend(content);
    }
    write.session.run(INSERT_PARTS, &[&value::rows(&rows)?, &contents.as_slice()]).await.map(drop)
}

async fn delete_dropped(store: &Store, token: &Token) -> Result<(), DatabaseError> {
    for number in store.read(DROPPED, &[]).await?.column::<i64>()? {
        let mut write = store.write(token).await?;
        let begun = Instant::now();
        // An erasure may have deleted the segment meanwhile, and a new one may have its number.
        if write.session.run(DELETE, &[&number]).await?.changed() > 0 {
            let addresses = postings::addresses(number);
            write.session.run(DELETE_PARTS, &[&addresses.start, &addresses.end]).await?;
        }
        write.commit_and_pause(begun).await?;
    }
    Ok(())
}
