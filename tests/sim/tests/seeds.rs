//! Runs a sample of seeds, and those that once failed, in the debug build with overflow checks. Also checks
//! determinism.

use symphony_sim::{
    arguments::parse_sizes,
    batch::batch,
    cli::replay_command,
    network::{Datagram, Network, Quality},
    plan::Plan,
    rng::Rng,
    run::run,
    world::World,
};

#[test]
fn twenty_seeds_violate_no_invariant() {
    for outcome in batch(0, 20, (1, 7), 2, true) {
        assert_eq!(outcome.violation, None, "{}", replay_command(outcome.seed, (1, 7)));
    }
}

#[test]
fn changing_members_violate_no_invariant() {
    let run = |seed| symphony_sim::changes::run(seed, false).unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
    assert!((0..10).map(|seed| run(seed).commits).sum::<usize>() > 200);
}

#[test]
fn lost_memory_violates_no_invariant() {
    for seed in 0..24 {
        assert_eq!(symphony_sim::changes::memory::run(seed, false).err(), None, "--memory --seed {seed} --trace");
    }
}

#[test]
fn seeds_that_once_failed_do_not_fail_again() {
    for line in include_str!("seeds.txt").lines().filter(|line| !line.starts_with('#')) {
        let mut words = line.split_whitespace();
        let seed = words.next().and_then(|word| word.parse().ok()).expect("a seed");
        let sizes = words.next().and_then(|word| parse_sizes(word).ok()).expect("sizes");
        assert_eq!(run(seed, sizes, false).violation, None, "{line}\n{}", replay_command(seed, sizes));
    }
}

#[test]
fn seeds_with_changes_that_once_failed_do_not_fail_again() {
    let no_voter_had_room = [3787, 100_722, 100_873, 101_147];
    let alarm_lapsed = 101_452;
    let lease_was_late = 32_622;
    for seed in no_voter_had_room.into_iter().chain([alarm_lapsed, lease_was_late]) {
        assert_eq!(symphony_sim::changes::run(seed, false).err(), None, "seed {seed}");
    }
}

#[test]
fn the_same_seed_gives_the_same_run() {
    for seed in 1_000..1_003 {
        let (first, second) = (run(seed, (1, 7), false), run(seed, (1, 7), true));
        assert_eq!((first.hash, first.datagrams), (second.hash, second.datagrams), "seed {seed}");
        assert!(second.lines.len() > 10);
    }
    assert_ne!(run(1, (3, 3), false).hash, run(2, (3, 3), false).hash);
}

/// Sends a hundred datagrams 10 ms apart over a link, and returns their numbers in the order of arrival.
fn arrivals(quality: Quality) -> Vec<u8> {
    let (mut network, mut rng, mut arrivals) = (Network::new(2, quality), Rng::new(1, 1), Vec::new());
    for number in 0..100_u8 {
        let datagram = Datagram { from: 0, to: 1, injected: false, bytes: vec![number] };
        network.send(&mut rng, u64::from(number) * 10_000, datagram, &mut arrivals);
    }
    network.release(&mut rng, 1_000_000, &mut arrivals);
    arrivals.sort_by_key(|(at_us, _)| *at_us);
    arrivals.into_iter().map(|(_, datagram)| datagram.bytes[0]).collect()
}

#[test]
fn links_have_the_configured_quality() {
    let clean = Quality::clean((800, 1_200));
    let sent: Vec<u8> = (0..100).collect();
    assert_eq!(arrivals(clean), sent, "a clean link delivers everything in order");
    assert!(arrivals(Quality { drop_percent: 100, ..clean }).is_empty());
    let some = arrivals(Quality { drop_percent: 40, ..clean });
    assert!((40..80).contains(&some.len()) && some.is_sorted(), "{some:?}");
    let twice: Vec<u8> = sent.iter().flat_map(|number| [*number, *number]).collect();
    assert_eq!(arrivals(Quality { duplicate_percent: 100, ..clean }), twice);
    let mut mixed = arrivals(Quality { reorder_percent: 30, ..clean });
    assert!(!mixed.is_sorted(), "{mixed:?}");
    mixed.sort_unstable();
    assert_eq!(mixed, sent, "datagrams that are overtaken arrive once");
    let damaged = arrivals(Quality { corrupt_percent: 50, ..clean });
    let changed = damaged.iter().zip(&sent).filter(|(arrived, sent)| arrived != sent).count();
    assert!((20..80).contains(&changed) && damaged.len() == sent.len(), "{damaged:?}");
}

#[test]
fn a_distance_adds_to_the_delay_in_each_direction() {
    let (mut network, mut rng) = (Network::new(3, Quality::clean((100, 100))), Rng::new(1, 1));
    network.set_distance(2, (30, 500));
    for (from, to, expected) in [(0, 1, 100), (2, 1, 130), (0, 2, 600)] {
        let mut arrivals = Vec::new();
        let datagram = Datagram { from, to, injected: false, bytes: vec![1] };
        assert!(network.send(&mut rng, 0, datagram, &mut arrivals));
        assert_eq!(arrivals[0].0, expected, "from {from} to {to}");
    }
}

#[test]
fn there_is_no_leader_if_every_datagram_is_lost() {
    let mut plan = Plan::calm(1, &[1, 2, 3].map(symphony_raft::Member::voter), symphony_raft::Timing::LOCAL);
    plan.healthy = Quality { drop_percent: 100, ..plan.healthy };
    let mut world = World::new(plan, false);
    world.run(5_000_000);
    assert!(world.datagrams > 0 && world.checker.leaders().is_empty());
}
