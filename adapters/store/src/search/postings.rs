//! The content of one segment of the search index: which of its items have which keys.
//!
//! A *key* is a hash of three consecutive bytes of an item's text, or of the name of a field. A *posting* says that the
//! item at some position of the segment has a key. An item that matches a search has all keys of that search: `kettle`
//! has those of `ket`, `ett`, `ttl` and `tle`. Other items may have them too, so the index only names *candidates*.
//!
//! A segment is stored in *parts*, so that a search reads a few kilobytes of it. Each part has an *address*:
//!
//! | address, after `2048 × segment` | content, in postcard |
//! |---|---|
//! | 0 to 1023 | the postings whose keys begin with these ten bits: the distances between their sorted numbers |
//! | 1024 to 1151 | the ids of 32 items |
//!
//! The number of a posting has the other ten bits of the key, and then twelve bits for the position. A change of this
//! format, or of the hashes, needs a migration that empties the index.

use std::{collections::HashMap, ops::Range};

use serde::{Deserialize, Serialize};
use symphony_adapters::sql::DatabaseError;
use symphony_model::text::fnv;

const POSITION_BITS: u32 = 12;
const PART_BITS: u32 = 10;
const REST_BITS: u32 = 10;
const KEY_BITS: u32 = PART_BITS + REST_BITS;

/// Most items in a segment.
pub(super) const SEGMENT_LEN_MAX: usize = 1 << POSITION_BITS;

const POSTING_PARTS: u16 = 1 << PART_BITS;
const IDS_PER_PART: u16 = 32;
const ADDRESSES_PER_SEGMENT: i64 = 2048;

/// Stands for three bytes of text, or for the name of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key(u32);

/// What the index takes from an item.
#[derive(Deserialize)]
pub(super) struct Document {
    pub(super) id: String,
    pub(super) stored_at_ms: i64,
    search_text: String,
    /// The names of the fields, one on each line.
    names: Option<String>,
}

/// An item that has all keys of a search.
#[derive(Clone, Copy)]
pub(super) struct Candidate {
    segment: i64,
    position: u16,
}

/// The contents of some parts, by their addresses.
pub(super) type Parts = HashMap<i64, Vec<u8>>;

impl Key {
    /// Returns the keys of a text. It has none if it is shorter than three bytes.
    pub(super) fn from_text(text: &str) -> impl Iterator<Item = Self> {
        // Each value has its own line, and no search looks for the end of one value together with the next.
        let trigrams = text.as_bytes().array_windows().filter(|[_, middle, _]| *middle != b'\n');
        trigrams.map(|&[first, middle, last]| Self::new(u32::from_le_bytes([first, middle, last, 0])))
    }

    /// Returns a key for each line of some names of fields.
    pub(super) fn from_names(names: &str) -> impl Iterator<Item = Self> {
        names.split('\n').map(|name| Self::new(fnv(name.as_bytes()) as u32))
    }

    /// Returns the address of the part that has the postings of this key.
    pub(super) fn address(self, segment: i64) -> i64 {
        addresses(segment).start + i64::from(self.part())
    }

    /// Spreads the keys evenly over the parts, by Fibonacci hashing.
    fn new(value: u32) -> Self {
        Self(value.wrapping_mul(0x9e37_79b1) >> (u32::BITS - KEY_BITS))
    }

    fn part(self) -> u32 {
        self.0 >> REST_BITS
    }

    /// Returns the number of the posting for position 0.
    fn first_posting(self) -> u32 {
        (self.0 % (1 << REST_BITS)) << POSITION_BITS
    }

    /// Returns the positions of the items that have this key, in rising order.
    fn positions(self, segment: i64, parts: &Parts) -> Result<Vec<u16>, DatabaseError> {
        let Some(content) = parts.get(&self.address(segment)) else { return Ok(Vec::new()) };
        let distances: Vec<u32> = decode(content)?;
        let postings = distances.into_iter().scan(0_u32, |posting, distance| {
            *posting = posting.saturating_add(distance);
            Some(*posting)
        });
        let positions = postings.filter_map(|posting| posting.checked_sub(self.first_posting()));
        Ok(positions.take_while(|position| position >> POSITION_BITS == 0).map(|position| position as u16).collect())
    }
}

impl Candidate {
    /// Returns the address of the part that has the item's id.
    pub(super) fn address(self) -> i64 {
        addresses(self.segment).start + i64::from(POSTING_PARTS + self.position / IDS_PER_PART)
    }

    /// Returns the item's id from the part at its [address](Self::address).
    pub(super) fn id(self, parts: &Parts) -> Result<&str, DatabaseError> {
        let ids: Vec<&str> = decode(parts.get(&self.address()).ok_or_else(damaged)?)?;
        ids.get(usize::from(self.position % IDS_PER_PART)).copied().ok_or_else(damaged)
    }
}

/// Returns the addresses of all parts of a segment.
pub(super) fn addresses(segment: i64) -> Range<i64> {
    segment * ADDRESSES_PER_SEGMENT..(segment + 1) * ADDRESSES_PER_SEGMENT
}

/// Returns the parts of a segment with up to [`SEGMENT_LEN_MAX`] items, in the order of their addresses.
pub(super) fn build(segment: i64, documents: &[Document]) -> Result<Vec<(i64, Vec<u8>)>, DatabaseError> {
    let mut by_part = vec![Vec::new(); POSTING_PARTS.into()];
    // The position of the latest item with each key. It spares the repetitions within a long text.
    let mut latest = vec![u16::MAX; 1 << KEY_BITS];
    for (position, Document { search_text, names, .. }) in (0..).zip(documents) {
        // The line breaks give the first and the last value the same keys as the others.
        let lines = format!("\n{search_text}\n");
        for key in Key::from_text(&lines).chain(names.iter().flat_map(|names| Key::from_names(names))) {
            if let Some(latest) = latest.get_mut(key.0 as usize).filter(|latest| **latest != position)
                && let Some(postings) = by_part.get_mut(key.part() as usize)
            {
                *latest = position;
                postings.push(key.first_posting() + u32::from(position));
            }
        }
    }

    let mut addresses = addresses(segment);
    let mut parts = Vec::new();
    for (mut postings, address) in by_part.into_iter().zip(&mut addresses).filter(|(it, _)| !it.is_empty()) {
        postings.sort_unstable();
        let mut previous = 0;
        for posting in &mut postings {
            *posting -= std::mem::replace(&mut previous, *posting);
        }
        parts.push((address, encode(&postings)?));
    }
    for (documents, address) in documents.chunks(IDS_PER_PART.into()).zip(addresses) {
        let ids: Vec<_> = documents.iter().map(|document| &document.id).collect();
        parts.push((address, encode(&ids)?));
    }
    Ok(parts)
}

/// Returns the items of a segment that have all keys. `parts` must have those at the keys' addresses that exist.
pub(super) fn candidates(segment: i64, keys: &[Key], parts: &Parts) -> Result<Vec<Candidate>, DatabaseError> {
    // The shortest parts come first, because they most often end the search.
    let mut keys = keys.to_vec();
    keys.sort_by_key(|key| parts.get(&key.address(segment)).map(Vec::len));
    let Some((first, others)) = keys.split_first() else { return Ok(Vec::new()) };

    let mut positions = first.positions(segment, parts)?;
    for key in others {
        if positions.is_empty() {
            break;
        }
        let with_key = key.positions(segment, parts)?;
        positions.retain(|position| with_key.binary_search(position).is_ok());
    }
    Ok(positions.into_iter().map(|position| Candidate { segment, position }).collect())
}

fn encode(content: &impl Serialize) -> Result<Vec<u8>, DatabaseError> {
    let mut bytes = Vec::new();
    postcard::to_extend(content, &mut bytes).map_err(|error| DatabaseError::Invalid(error.to_string()))?;
    Ok(bytes)
}

fn decode<'a, T: Deserialize<'a>>(content: &'a [u8]) -> Result<T, DatabaseError> {
    postcard::from_bytes(content).map_err(|_| damaged())
}

fn damaged() -> DatabaseError {
    DatabaseError::Unavailable("a row of the table search_parts is missing or damaged".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(id: usize, text: &str, names: &str) -> Document {
        Document { id: id.to_string(), stored_at_ms: 0, search_text: text.into(), names: Some(names.into()) }
    }

    fn found(parts: &Parts, keys: impl Iterator<Item = Key>) -> Vec<&str> {
        let candidates = candidates(7, &keys.collect::<Vec<_>>(), parts).unwrap();
        candidates.into_iter().map(|candidate| candidate.id(parts).unwrap()).collect()
    }

    #[test]
    fn each_item_of_a_full_segment_is_a_candidate_for_its_own_text() {
        let text = |number: usize| format!("lämp {}", number * 7919);
        let documents: Vec<_> = (0..SEGMENT_LEN_MAX).map(|number| document(number, &text(number), "a")).collect();
        let parts: Parts = build(7, &documents).unwrap().into_iter().collect();
        assert!(parts.keys().all(|address| addresses(7).contains(address)));

        for number in (0..SEGMENT_LEN_MAX).step_by(13).chain([SEGMENT_LEN_MAX - 1]) {
            let line = format!("\n{}\n", text(number));
            assert_eq!(found(&parts, Key::from_text(&line)), [number.to_string()]);
        }
        assert_eq!(found(&parts, Key::from_text("äm")).len(), SEGMENT_LEN_MAX);
    }

    #[test]
    fn a_candidate_has_all_keys() {
        let documents = [document(0, "red\nkettle", "colour\nsize"), document(1, "x\nkettles", "size")];
        let parts: Parts = build(7, &documents).unwrap().into_iter().collect();

        assert_eq!(found(&parts, Key::from_text("kettle")), ["0", "1"]);
        assert_eq!(found(&parts, Key::from_text("\nkettle\n")), ["0"]);
        assert_eq!(found(&parts, Key::from_text("\nx\n")), ["1"]);
        assert_eq!(found(&parts, Key::from_text("kettle").chain(Key::from_names("colour"))), ["0"]);
        assert_eq!(found(&parts, Key::from_text("teapot")), [""; 0]);
    }

    /// Stored segments have these.
    #[test]
    fn the_keys_and_the_parts_keep_their_format() {
        let parts = build(1, &[document(5, "a", "b")]).unwrap();
        assert_eq!(parts, [(2380, vec![1, 128, 160, 8]), (3024, vec![1, 128, 160, 195, 1]), (3072, vec![1, 1, 53])]);
    }
}
