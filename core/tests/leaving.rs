//! Leaders that are removed, or lose the right to lead.

use symphony_raft::{Change, ChangeError, Command, Config, Event, Member};

use crate::common::{Cluster, HEARTBEAT, SECOND, ms, remove, set, value, voters};

/// The changes after which a node may not lead.
const DEMOTIONS: [fn(u16) -> Change<'static>; 3] =
    [remove, |id| set(Member::witness(id)), |id| set(Member::observer(id))];

/// Returns three voters with exclusive leases, and their leader. Its followers have got `commands`.
fn cluster_with_followers(commands: [Command; 2]) -> (Cluster, u16) {
    let mut cluster = Cluster::new(&voters(3), 0);
    cluster.configure = Config::with_exclusive_leases;
    (1..=3).for_each(|id| cluster.start(id));
    let (leader, _) = cluster.next_lease(0);
    cluster.command(leader % 3 + 1, commands[0]);
    cluster.command((leader + 1) % 3 + 1, commands[1]);
    cluster.run(SECOND);
    (cluster, leader)
}

/// Commits a change, and releases the lease when the leader asks for that.
#[track_caller]
fn leave(cluster: &mut Cluster, leader: u16, change: Change<'_>) {
    cluster.change(leader, change);
    cluster.run_until(|cluster| cluster.hosts[&leader].events.contains(&Event::ReleaseRequested));
    cluster.run(SECOND);
    assert_eq!(cluster.leaders(), [leader], "its program still stops");
    cluster.command(leader, Command::ReleaseLease);
}

#[test]
fn it_hands_over_at_once_although_all_others_are_reluctant() {
    for demote in DEMOTIONS {
        let (mut cluster, leader) = cluster_with_followers([Command::SetReluctant(true); 2]);
        leave(&mut cluster, leader, demote(leader));
        assert!(cluster.next_lease(leader).1 < ms(HEARTBEAT));
    }
}

#[test]
fn it_prefers_a_willing_voter_to_a_reluctant_one_of_higher_priority() {
    let (mut cluster, leader) = cluster_with_followers([Command::SetReluctant(true), Command::Resume]);
    cluster.change(leader, set(Member::voter(leader % 3 + 1).with_priority(9)));
    leave(&mut cluster, leader, remove(leader));
    assert_eq!(cluster.next_lease(leader).0, (leader + 1) % 3 + 1);
}

#[test]
fn a_reluctant_voter_succeeds_it_if_the_other_is_paused() {
    let (pause, reluctant) = (Command::Pause, Command::SetReluctant(true));
    for commands in [[pause, reluctant], [reluctant, pause]] {
        let (mut cluster, leader) = cluster_with_followers(commands);
        leave(&mut cluster, leader, remove(leader));
        let expected = (leader + u16::from(commands[0] == pause)) % 3 + 1;
        assert_eq!(cluster.next_lease(leader).0, expected);
    }
}

#[test]
fn it_steps_down_if_all_others_are_paused() {
    let (mut cluster, leader) = cluster_with_followers([Command::Pause; 2]);
    leave(&mut cluster, leader, remove(leader));
    cluster.run_until(|cluster| cluster.leaders().is_empty());
}

#[test]
fn its_last_note_may_be_longer() {
    for demote in DEMOTIONS {
        let (mut cluster, leader) = cluster_with_followers([Command::Resume; 2]);
        cluster.change(leader, value(b"row=900"));
        cluster.change(leader, demote(leader));
        cluster.change(leader, value(b"row=1000"));
        cluster.command(leader, Command::ReleaseLease);

        let (successor, _) = cluster.next_lease(leader);
        assert_eq!(cluster.node(successor).document().value(), b"row=1000");
    }
}

#[test]
fn it_learns_the_room_of_a_member_that_has_restarted() {
    let (mut cluster, leader) = cluster_with_followers([Command::Resume; 2]);
    cluster.change(leader, value(b"note"));
    cluster.start(leader % 3 + 1);
    cluster.run(SECOND);
    assert_eq!(cluster.propose(leader, Change { value: Some(b"longer"), ..remove(leader) }).err(), None);
}

#[test]
fn it_waits_for_a_slow_voter_only_if_the_document_has_grown() {
    for (written, must_wait) in [(value(b""), false), (value(b"longer"), true)] {
        let (mut cluster, leader) = cluster_with_followers([Command::Resume; 2]);
        let slow = cluster.hosts.get_mut(&(leader % 3 + 1)).unwrap();
        slow.save_time = ms(100);
        let refusal = ChangeError::InProgress { waiting_for: Some(slow.node.id()) };

        cluster.change(leader, written);
        assert_eq!(cluster.propose(leader, remove(leader)).err(), must_wait.then_some(refusal));
    }
}
