//! The bytes of one slot of a state file: magic, sequence number, length, state, checksum, promise. The rest is zero.
//!
//! The promise has a checksum of its own. Slots of releases 0.1 and 0.2 have zeros in its place.
//!
//! The *promise* is a duration: how long the node, after a restart, keeps the promises of its earlier incarnations. See
//! `PersistentState::promise`.

use std::io;

use symphony_raft::Duration;

use super::State;

/// The first bytes of every slot, in every release. The version follows.
const NAME: [u8; 3] = *b"SYM";

/// The version that is written. A later release takes a higher byte.
const VERSION: u8 = b'3';

/// The version of release 0.0: the same slot around a state in format 1.
const VERSION_0_0: u8 = b'2';

/// The size of a slot.
pub(super) const SIZE: usize = 4096;

/// What a slot holds.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Slot {
    /// A state with its sequence number. `is_old` if release 0.0 wrote it.
    Valid { sequence: u64, state: Box<State>, is_old: bool },
    /// Something that only a later release can read.
    Later,
    /// Nothing, or a write that a crash has cut short.
    Empty,
}

pub(super) fn encode(state: &State, sequence: u64) -> io::Result<[u8; SIZE]> {
    let mut buffer = [0; State::SIZE_MAX];
    let encoded = state.clone().with_promise(None).encode(&mut buffer).map_err(io::Error::other)?;
    let mut bytes = Vec::with_capacity(SIZE);
    bytes.extend(NAME);
    bytes.push(VERSION);
    bytes.extend(sequence.to_le_bytes());
    bytes.extend(u16::try_from(encoded.len()).map_err(io::Error::other)?.to_le_bytes());
    bytes.extend_from_slice(encoded);
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    if let Some(promise) = state.promise() {
        bytes.extend(promise.as_micros().to_le_bytes());
        bytes.extend(promise_checksum(promise, sequence));
    }
    bytes.resize(SIZE, 0);
    bytes.try_into().map_err(|_| io::Error::other("the state does not fit its slot"))
}

pub(super) fn decode(bytes: &[u8]) -> Slot {
    let Some(&version) = bytes.strip_prefix(&NAME).and_then(<[u8]>::first) else { return Slot::Empty };
    // A later release may lay its slots out in another way, so their checksum cannot be checked.
    if version > VERSION {
        return Slot::Later;
    }
    let Some((sequence, state, rest)) = checked(bytes) else { return Slot::Empty };
    let state = match version {
        VERSION => State::decode(state),
        VERSION_0_0 => State::decode_format_1(state),
        _ => return Slot::Empty,
    };
    match state.map(|state| state.with_promise(decode_promise(rest, sequence))) {
        Ok(state) => Slot::Valid { sequence, state: Box::new(state), is_old: version == VERSION_0_0 },
        // The write was complete, so the node may have acted on it.
        Err(_) => Slot::Later,
    }
}

fn decode_promise(bytes: &[u8], sequence: u64) -> Option<Duration> {
    let (micros, rest) = bytes.split_first_chunk()?;
    let promise = Duration::from_micros(u64::from_le_bytes(*micros));
    rest.starts_with(&promise_checksum(promise, sequence)).then_some(promise)
}

/// Covers the sequence number too, because a torn write may leave the promise of an earlier state.
fn promise_checksum(promise: Duration, sequence: u64) -> [u8; 4] {
    crc32fast::hash([sequence, promise.as_micros()].map(u64::to_le_bytes).as_flattened()).to_le_bytes()
}

/// Returns the sequence number, the encoded state and the bytes after the checksum, if that is right.
fn checked(bytes: &[u8]) -> Option<(u64, &[u8], &[u8])> {
    let (_magic, rest) = bytes.split_first_chunk::<4>()?;
    let (sequence, rest) = rest.split_first_chunk::<8>()?;
    let (length, rest) = rest.split_first_chunk::<2>()?;
    let (state, rest) = rest.split_at_checked(usize::from(u16::from_le_bytes(*length)))?;
    let (checksum, rest) = rest.split_first_chunk::<4>()?;
    let covered = bytes.get(..4 + 8 + 2 + state.len())?;
    (u32::from_le_bytes(*checksum) == crc32fast::hash(covered)).then_some((u64::from_le_bytes(*sequence), state, rest))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn promise_in(bytes: &[u8]) -> Option<Duration> {
        let Slot::Valid { state, .. } = decode(bytes) else { panic!("the slot has no state") };
        state.promise()
    }

    #[test]
    fn a_promise_is_stored_where_earlier_releases_do_not_read() {
        let promise = Some(Duration::from_secs(30));
        let [with, without] = [promise, None].map(|it| encode(&State::with_value([1; 8]).with_promise(it), 7).unwrap());
        assert_eq!([promise_in(&with), promise_in(&without)], [promise, None]);
        let (_, state, rest) = checked(&without).unwrap();
        assert_eq!((&with[..4], state[0]), (&b"SYM3"[..], 2));
        assert_eq!(with[..SIZE - rest.len()], without[..SIZE - rest.len()]);
        assert!(rest.iter().all(|byte| *byte == 0));
    }

    #[test]
    fn the_promise_of_an_overwritten_state_does_not_count() {
        let state = State::with_value([1; 8]).with_promise(Some(Duration::from_secs(1)));
        let [old, new] = [5, 7].map(|sequence| encode(&state, sequence).unwrap());
        let written = SIZE - checked(&new).unwrap().2.len();
        assert_eq!(promise_in(&[&new[..written], &old[written..]].concat()), None);
    }

    proptest! {
        #[test]
        fn bytes_without_a_checksum_are_no_state(version: u8, bytes in prop::collection::vec(any::<u8>(), 0..SIZE)) {
            let slot = decode(&[&NAME[..], &[version], &bytes].concat());
            prop_assert_eq!(slot, if version > VERSION { Slot::Later } else { Slot::Empty });
        }
    }
}
