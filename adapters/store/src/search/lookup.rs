//! Finds all items that have the words and the field of a filter, if they are few.
//!
//! The [segments] name candidates. Each candidate, and each item of the tail, is then compared with the filter. So the
//! result does not depend on how far the index has got. All steps must see one snapshot of the database.

use std::collections::BTreeSet;

use symphony_adapters::sql::DatabaseError;

use crate::query::session::Session;
use crate::query::value::{self, Values};
use crate::search::filter::Filter;
use crate::search::postings::{self, Candidate, Key, Parts};
use crate::search::segments::{self, Place, Segment};

/// Most matches that a lookup returns. They are spread over the table, while the items of a window are next to each other.
const MATCHES_MAX: usize = 2_000;

/// Most candidates that a lookup compares with the filter, which takes about half a second. A field that all items have
/// makes them all candidates, if the filter's other conditions have no keys.
const CANDIDATES_MAX: usize = 100_000;

/// Most keys that are looked up. Each costs one row of each segment.
const KEYS_MAX: usize = 24;

/// Segments that one query reads.
const SEGMENTS_PER_QUERY: usize = 16;

const PARTS: &str = "
    SELECT address, content FROM search_parts
    WHERE address = ANY (ARRAY(SELECT CAST(value ->> 0 AS BIGINT) FROM jsonb_array_elements($1::jsonb)))";

/// Condition: the item has one of the [`value::keys`] `$1`.
pub(super) const HAS_ID: &str = "id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// A search in the index that has begun.
pub(super) struct Lookup<'a> {
    filter: &'a Filter,
    keys: Vec<Key>,
    segments: Vec<Segment>,
    /// How many of the segments have named their candidates.
    read_len: usize,
    /// The candidates that are not compared yet.
    candidates: Vec<Candidate>,
}

impl<'a> Lookup<'a> {
    /// Returns none if the index covers no condition of the filter.
    pub(super) fn new(filter: &'a Filter) -> Option<Self> {
        let keys = keys(filter);
        (!keys.is_empty()).then(|| Self { filter, keys, segments: Vec::new(), read_len: 0, candidates: Vec::new() })
    }

    /// Reads the first candidates. Returns whether they are so many that a scan may be faster than [`Lookup::finish`].
    pub(super) async fn begin(&mut self, session: &mut Session) -> Result<bool, DatabaseError> {
        self.segments = segments::read(session).await?;
        self.read_candidates(session).await?;
        Ok(self.candidates.len() > MATCHES_MAX)
    }

    /// Returns the ids of all matches, of any site; none if they or their candidates are too many.
    pub(super) async fn finish(mut self, session: &mut Session) -> Result<Option<BTreeSet<String>>, DatabaseError> {
        let mut matches = BTreeSet::from_iter(self.matches_in_tail(session).await?);
        let mut compared_len = 0;
        while matches.len() <= MATCHES_MAX && compared_len <= CANDIDATES_MAX {
            self.read_candidates(session).await?;
            if self.candidates.is_empty() {
                return Ok(Some(matches));
            }
            let some = self.candidates.split_off(self.candidates.len().saturating_sub(MATCHES_MAX + 1));
            compared_len += some.len();
            matches.extend(self.matches_among(session, &some).await?);
        }
        Ok(None)
    }

    /// Reads segments until there are more than [`MATCHES_MAX`] candidates, or no segment is left.
    async fn read_candidates(&mut self, session: &mut Session) -> Result<(), DatabaseError> {
        for some in self.segments.split_at(self.read_len).1.chunks(SEGMENTS_PER_QUERY) {
            if self.candidates.len() > MATCHES_MAX {
                break;
            }
            let addresses = some.iter().flat_map(|segment| self.keys.iter().map(|key| key.address(segment.number)));
            let parts = read_parts(session, addresses.collect()).await?;
            for segment in some {
                self.candidates.extend(postings::candidates(segment.number, &self.keys, &parts)?);
            }
            self.read_len += some.len();
        }
        Ok(())
    }

    async fn matches_among(
        &self,
        session: &mut Session,
        candidates: &[Candidate],
    ) -> Result<Vec<String>, DatabaseError> {
        let parts = read_parts(session, candidates.iter().map(|candidate| candidate.address()).collect()).await?;
        let ids = candidates.iter().map(|candidate| candidate.id(&parts)).collect::<Result<Vec<_>, _>>()?;

        let mut values = Values::new(&[&value::keys(ids.into_iter())?])?;
        let conditions = self.filter.conditions(&mut values, session.dialect)?.join(" AND ");
        session.run_composed(format!("SELECT id FROM items WHERE {HAS_ID} AND {conditions}"), values).await?.column()
    }

    async fn matches_in_tail(&self, session: &mut Session) -> Result<Vec<String>, DatabaseError> {
        let after = Place::after(&self.segments);
        let mut values = Values::new(&[&after.stored_at_ms, &after.id])?;
        let conditions = self.filter.conditions(&mut values, session.dialect)?.join(" AND ");
        let select = format!(
            "SELECT id FROM items WHERE (stored_at_ms, id) > ($1, $2) AND {conditions}
            ORDER BY stored_at_ms, id LIMIT {MATCHES_MAX} + 1"
        );
        session.run_composed(select, values).await?.column()
    }
}

/// Returns up to [`KEYS_MAX`] keys that each match has. Every condition gives some, because any of them may be the rare one.
fn keys(filter: &Filter) -> Vec<Key> {
    // The value has a line of its own in the item's text. With the two line breaks, even one letter has a key.
    // The databases read -0.0 as 0.0, so that value may not begin its line.
    let value = filter.value_in_text().map(|value| format!("{}{value}\n", if value == "0.0" { "" } else { "\n" }));
    let mut by_condition: Vec<Vec<Key>> =
        filter.words.iter().chain(&value).map(|text| Key::from_text(text).collect()).collect();
    by_condition.extend(filter.field.iter().map(|name| Key::from_names(name).collect()));

    // Each round takes one key of each condition, from its end: identifiers differ there more than at their start.
    let mut keys = BTreeSet::new();
    while keys.len() < KEYS_MAX && by_condition.iter().any(|keys| !keys.is_empty()) {
        keys.extend(by_condition.iter_mut().filter_map(Vec::pop).take(KEYS_MAX - keys.len()));
    }
    keys.into_iter().collect()
}

async fn read_parts(session: &mut Session, addresses: BTreeSet<i64>) -> Result<Parts, DatabaseError> {
    let parts = session.run(PARTS, &[&value::keys(addresses.iter())?]).await?;
    Ok(parts.numbered_bytes()?.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(words: &[&str]) -> Filter {
        Filter { words: words.iter().map(|word| (*word).to_owned()).collect(), ..Filter::default() }
    }

    #[test]
    fn a_short_word_has_no_key_and_a_long_one_leaves_room_for_the_others() {
        assert!(Lookup::new(&filter(&["ab", "1"])).is_none());

        let keys = keys(&filter(&["abcdefghijklmnopqrstuvwxyz0123456789", "rare"]));
        assert_eq!(keys.len(), KEYS_MAX);
        assert!(Key::from_text("rare").all(|key| keys.contains(&key)));
    }
}
