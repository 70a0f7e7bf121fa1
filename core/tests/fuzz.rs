//! Whatever happens, no node panics or breaks a promise: random events, and the kept inputs of the fuzz targets in
//! `tests/fuzz`.
//!
//! With `FUZZ_SECONDS`, each random test goes on with new inputs for that long.

use std::{
    env, fs,
    path::Path,
    time::{Duration, Instant},
};

use proptest::prelude::*;
use symphony_raft::{DATAGRAM_SIZE_MAX, MEMBERS_MAX, Node};

use crate::common::fuzz::{
    STAGES, Subject, contents, forgeries,
    lengths::{Random, lengths},
    messages, operations, traffic,
};

/// The room of the largest possible node, whose document can fill a datagram.
const PEERS_MAX: usize = MEMBERS_MAX - 1;
const VALUE_MAX: usize = DATAGRAM_SIZE_MAX - Node::<PEERS_MAX>::BUFFER_SIZE_MIN;

#[test]
fn forgeries_of_every_length_are_refused() {
    with_every_length::<PEERS_MAX, VALUE_MAX>(Subject::refuse_forgeries);
}

#[test]
fn sealed_noise_of_every_length_does_no_harm() {
    with_every_length::<PEERS_MAX, VALUE_MAX>(Subject::receive_sealed_noise);
}

#[test]
fn documents_of_every_length_are_taken_if_they_fit() {
    with_every_length::<PEERS_MAX, VALUE_MAX>(Subject::receive_sealed_document);
}

#[test]
fn a_small_node_takes_only_the_documents_that_fit() {
    with_every_length::<6, 16>(Subject::receive_sealed_document);
}

#[test]
fn forged_datagrams_are_refused() {
    with_random_bytes(100, forgeries);
}

#[test]
fn any_authentic_content_does_no_harm() {
    with_random_bytes(60, contents);
}

#[test]
fn any_messages_do_no_harm() {
    with_random_bytes(1200, messages);
}

#[test]
fn extreme_numbers_in_messages_do_no_harm() {
    for stage in 0..STAGES.len() {
        Subject::at(1, 1_000_000, stage).receive_extremes();
    }
}

#[test]
fn any_order_of_events_does_no_harm() {
    with_random_bytes(1200, operations);
}

#[test]
fn authentic_traffic_counts_once_and_breaks_no_promise() {
    with_random_bytes(2400, traffic);
}

#[test]
fn the_kept_inputs_of_the_fuzz_targets_do_no_harm() {
    type Target = fn(&[u8]);
    let targets: [(&str, Target); 5] = [
        ("forgeries", forgeries),
        ("contents", contents),
        ("messages", messages),
        ("operations", operations),
        ("traffic", traffic),
    ];
    for (target, run) in targets {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/fuzz/corpus").join(target);
        let files: Vec<_> = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
        assert!(files.len() > 10, "{target}");
        for file in files {
            println!("{}", file.display());
            run(&fs::read(file).unwrap());
        }
    }
}

#[test]
fn a_node_reaches_every_stage() {
    for (stage, (name, role)) in STAGES.into_iter().enumerate() {
        let subject = Subject::at(1, 0, stage);
        assert_eq!(subject.node.role(), role, "{name}");
        assert_eq!(subject.node.lease(subject.now).is_some(), name == "has a lease");
    }
}

#[test]
fn a_full_node_reaches_every_stage() {
    for (subject, (name, role)) in Subject::<PEERS_MAX, VALUE_MAX>::full_in_every_role().iter().zip(STAGES) {
        assert_eq!(subject.node.role(), role, "{name}");
        assert_eq!(subject.node.lease(subject.now).is_some(), name == "has a lease");
    }
}

fn with_random_bytes(size_max: usize, test: fn(&[u8])) {
    let inputs = prop::collection::vec(any::<u8>(), 0..size_max);
    repeat(|| proptest!(ProptestConfig::with_cases(100), |(bytes in &inputs)| test(&bytes)));
}

/// Runs `test` for every length in every role.
fn with_every_length<const PEERS: usize, const VALUE: usize>(test: fn(&Subject<PEERS, VALUE>, usize, Random<'_>)) {
    let subjects = Subject::full_in_every_role();
    let sweep = |mut state: u64| {
        // Marsaglia's xorshift. One number then describes a failure.
        let mut random = || {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            state as usize
        };
        for length in lengths() {
            subjects.iter().for_each(|subject| test(subject, length, &mut random));
        }
    };
    repeat(|| proptest!(ProptestConfig::with_cases(1), |(seed in (1..u64::MAX).no_shrink())| sweep(seed)));
}

/// Runs `round` once, and again until `FUZZ_SECONDS` have passed.
fn repeat(round: impl Fn()) {
    let seconds = env::var("FUZZ_SECONDS").map_or(Ok(0), |text| text.parse());
    let seconds = seconds.unwrap_or_else(|error| panic!("FUZZ_SECONDS: {error}"));
    let end = Instant::now() + Duration::from_secs(seconds);
    round();
    while Instant::now() < end {
        round();
    }
}
