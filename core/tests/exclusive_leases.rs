//! A reported lease stays exclusive until it ends or the program releases it.

use symphony_raft::{ChangeError, Command, Config, Duration, Event, Member, NodeId, Term, Timing, record::Replay};

use crate::common::{Cluster, HEARTBEAT, SECOND, TIMEOUT_MIN, VALUE_MAX, ms, remove, set, voters};

/// A few round trips.
const AT_ONCE: Duration = ms(10);

const SLOW: Timing = Timing {
    election_timeout_min: Duration::from_secs(2),
    election_timeout_max: Duration::from_secs(3),
    ..Timing::LOCAL
};

/// Returns a cluster in which node 1 holds a lease. All nodes but those in `plain` have exclusive leases.
fn start(members: &[Member], plain: &[u16], timing_of: &[(u16, Timing)]) -> Cluster {
    let mut cluster = Cluster::new(members, 0);
    cluster.timing_of.extend(timing_of.iter().copied());
    for Member { id: NodeId(id), .. } in members {
        cluster.configure = if plain.contains(id) { |config| config } else { Config::with_exclusive_leases };
        cluster.start(*id);
        if *id != 1 {
            cluster.command(*id, Command::Pause);
        }
    }
    cluster.configure = Config::with_exclusive_leases;
    assert_eq!(cluster.next_lease(0).0, 1);
    members.iter().for_each(|member| cluster.command(member.id.0, Command::Resume));
    cluster.run(SECOND * 3);
    cluster.hosts.values_mut().for_each(|host| host.events.clear());
    cluster
}

fn held_lease(cluster: &Cluster, id: u16) -> Option<Duration> {
    cluster.hosts[&id].node.held_lease(cluster.now)
}

fn lease_events(cluster: &Cluster, id: u16) -> Vec<Event> {
    let is_about_lease =
        |event: &Event| matches!(event, Event::LeaseAcquired | Event::ReleaseRequested | Event::LeaseLost);
    cluster.hosts[&id].events.iter().copied().filter(is_about_lease).collect()
}

#[test]
fn every_hand_over_waits_for_the_release_and_follows_it_at_once() {
    let causes: [fn(&mut Cluster); 5] = [
        |cluster| cluster.command(1, Command::Transfer(None)),
        |cluster| cluster.command(1, Command::Pause),
        |cluster| cluster.command(1, Command::SetReluctant(true)),
        |cluster| cluster.change(1, set(Member::voter(2).with_priority(1))),
        |cluster| cluster.change(1, remove(1)),
    ];
    for (index, cause) in causes.into_iter().enumerate() {
        let mut cluster = start(&voters(3), &[], &[]);
        cause(&mut cluster);
        cluster.run(SECOND * 30);
        assert_eq!(lease_events(&cluster, 1), [Event::ReleaseRequested], "cause {index}");
        assert_eq!((cluster.leaders(), cluster.lease_holders()), (vec![1], vec![1]), "cause {index}");
        cluster.command(1, Command::ReleaseLease);
        assert!(cluster.next_lease(1).1 < AT_ONCE, "cause {index}");
        assert_eq!(lease_events(&cluster, 1), [Event::ReleaseRequested, Event::LeaseLost], "cause {index}");
    }
}

#[test]
fn in_a_later_term_the_lease_is_kept_for_the_stop_but_not_for_new_work() {
    // Node 2 tells its later term in a reply.
    for raised in [1, 2] {
        let mut cluster = start(&voters(3), &[], &[]);
        cluster.command(raised, Command::RaiseTerm(Term(9)));
        cluster.run(SECOND * 5);
        assert_eq!(lease_events(&cluster, 1), [Event::ReleaseRequested]);
        assert!(held_lease(&cluster, 1).is_some() && cluster.lease_holders().is_empty());
        cluster.command(1, Command::ReleaseLease);
        assert_eq!((cluster.next_lease(0).0, cluster.node(1).term()), (1, Term(10)));
    }
}

#[test]
fn a_deposed_holder_votes_for_nobody_until_its_lease_ends() {
    let mut cluster = start(&voters(3), &[], &[(1, SLOW), (2, SLOW)]);
    // Node 3 times out long before the lease ends, and needs only the vote of node 1.
    cluster.cut(2, 3);
    cluster.command(1, Command::Pause);
    cluster.command(1, Command::RaiseTerm(Term(9)));
    let end = cluster.now + held_lease(&cluster, 1).unwrap();
    cluster.next_lease(1);
    assert!(cluster.now >= end, "{:?} early", end - cluster.now);
}

#[test]
fn a_lease_is_reported_again_if_the_successor_dies_while_the_program_stops() {
    let mut cluster = start(&voters(3), &[], &[]);
    cluster.command(1, Command::Transfer(Some(NodeId(2))));
    cluster.stop(2);
    cluster.run(SECOND);
    let term = cluster.node(1).term();
    cluster.command(1, Command::ReleaseLease);
    cluster.run(ms(1));
    assert_eq!(lease_events(&cluster, 1), [Event::ReleaseRequested, Event::LeaseLost, Event::LeaseAcquired]);
    assert_eq!(cluster.node(1).term(), term);
}

#[test]
fn after_a_crash_the_successor_has_its_lease_without_a_further_wait() {
    let mut cluster = start(&[Member::voter(1), Member::voter(2), Member::witness(3)], &[3], &[]);
    cluster.stop(1);
    let time = cluster.next_lease(1).1;
    assert!(time < ms(TIMEOUT_MIN) + AT_ONCE, "{time:?}");
}

#[test]
fn a_successor_outwaits_the_lease_of_a_leader_without_the_option_even_if_that_is_longer() {
    for timing_of in [&[][..], &[(1, SLOW), (3, SLOW)]] {
        let mut cluster = start(&voters(3), &[1], timing_of);
        let now = cluster.now;
        let lease = cluster.node(1).lease(now).unwrap();
        cluster.command(1, Command::Transfer(Some(NodeId(2))));
        cluster.run(ms(10));
        assert!(cluster.node(2).lease_delay(now).is_some());
        assert_eq!(cluster.next_lease(1).0, 2);
        assert!(cluster.now >= now + lease);
    }
}

#[test]
fn the_wait_lasts_while_any_voter_lacks_the_option_and_ends_with_its_restart() {
    let mut cluster = start(&voters(3), &[3], &[]);
    let hand_over = |cluster: &mut Cluster, from, to| {
        cluster.command(from, Command::Transfer(Some(NodeId(to))));
        cluster.command(from, Command::ReleaseLease);
        cluster.next_lease(from).1
    };
    assert!(hand_over(&mut cluster, 1, 2) > ms(TIMEOUT_MIN));
    cluster.start(3);
    cluster.run(SECOND);
    assert!(hand_over(&mut cluster, 2, 1) < AT_ONCE);
    cluster.configure = |config| config;
    cluster.start(3);
    cluster.run(SECOND);
    assert!(hand_over(&mut cluster, 1, 2) > ms(TIMEOUT_MIN));
}

/// The two new voters could elect each other long before the lease of the former single voter ends.
#[test]
fn the_voters_change_again_only_when_they_back_the_whole_lease() {
    let mut cluster = start(&voters(1), &[], &[(1, SLOW)]);
    for id in [2, 3] {
        cluster.join(id, Member::voter(1));
        cluster.change(1, set(Member::voter(id)));
    }
    cluster.run_until(|cluster| cluster.voters_of(1).len() == 2);
    cluster.run(ms(HEARTBEAT));
    assert_eq!(cluster.propose(1, remove(cluster.voters_of(1)[1])), Err(ChangeError::InProgress { waiting_for: None }));
    cluster.run_until(|cluster| (1..=3).all(|id| cluster.voters_of(id).len() == 3));
    cluster.cut_off(1);
    cluster.next_lease(1);
    assert_eq!(held_lease(&cluster, 1), None);
}

#[test]
fn a_clock_that_goes_back_ends_the_held_lease() {
    let mut cluster = start(&voters(3), &[], &[]);
    cluster.behind.insert(1, SECOND);
    cluster.run(ms(1));
    assert_eq!(lease_events(&cluster, 1), [Event::LeaseLost]);
}

#[test]
fn a_replay_repeats_the_hand_over() {
    let mut cluster = start(&voters(3), &[3], &[]);
    cluster.hosts.values_mut().for_each(|host| drop(host.node.begin_recording()));
    cluster.start(3);
    cluster.command(1, Command::Transfer(Some(NodeId(2))));
    cluster.run(SECOND);
    cluster.command(1, Command::ReleaseLease);
    cluster.run(SECOND);
    for host in [1, 2].map(|id| &cluster.hosts[&id]) {
        let steps = Replay::<6, VALUE_MAX>::new(host.node.recording()).unwrap();
        assert_eq!(steps.filter_map(|step| step.unwrap().event).collect::<Vec<_>>(), host.events);
        assert!(host.events.len() > 1);
    }
}
