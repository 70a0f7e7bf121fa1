//! Members with less room than their peers.

use symphony_raft::{
    Alarm, Change, ChangeError, DATAGRAM_SIZE_MAX, Event, Member, Node, NodeId, Output, PersistentState, Role, Timing,
};

use crate::common::{Cluster, SECOND, config, ms, remove, set, value, voters};

/// A cluster whose node 1 has room for `PEERS_MAX` peers and a value of 4 bytes. It begins as a witness.
struct Mixed<const PEERS_MAX: usize> {
    cluster: Cluster,
    small: Node<PEERS_MAX, 4>,
    is_connected: bool,
}

impl<const PEERS_MAX: usize> Mixed<PEERS_MAX> {
    fn new(count: u16) -> Self {
        let mut members = voters(count);
        members[0] = Member::witness(1);
        let mut cluster = Cluster::new(&members, 0);
        cluster.stop(1);
        let small = Node::new(config(1, &members, Timing::LOCAL, 7), PersistentState::with_value([1; 8]), cluster.now);
        let mut mixed = Self { cluster, small, is_connected: true };
        mixed.run_until(|mixed| mixed.cluster.lease_holders().len() == 1);
        mixed
    }

    #[track_caller]
    fn run_until(&mut self, done: impl Fn(&Self) -> bool) {
        let end = self.cluster.now + SECOND * 20;
        while !done(self) {
            assert!(self.cluster.now < end, "not within twenty seconds");
            self.cluster.run(ms(1));
            let (now, mut buffer) = (self.cluster.now, [0; DATAGRAM_SIZE_MAX]);
            for (_, mut datagram) in self.cluster.undelivered.drain(..).filter(|(to, _)| *to == 1 && self.is_connected)
            {
                let _ = self.small.handle_datagram(now, &mut datagram);
            }
            loop {
                match self.small.poll(now, &mut buffer) {
                    Output::Save(state) => self.small.handle_saved(now, &state),
                    Output::Send { to, datagram } => {
                        if let Some(host) = self.cluster.hosts.get_mut(&to.0).filter(|_| self.is_connected) {
                            let _ = host.node.handle_datagram(now, datagram);
                        }
                    }
                    Output::Event(_) => {}
                    Output::Wait(_) => break,
                }
            }
        }
    }

    fn run(&mut self, millis: u64) {
        let end = self.cluster.now + ms(millis);
        self.run_until(|mixed| mixed.cluster.now >= end);
    }

    /// Proposes a change until the leader accepts it. Returns whether it is committed a second later.
    #[track_caller]
    fn change(&mut self, change: Change<'_>) -> bool {
        let leader = self.cluster.leaders()[0];
        let accepted = (0..1000).find_map(|_| {
            self.run(1);
            self.cluster.propose(leader, change).ok()
        });
        let version = accepted.unwrap();
        self.run(1000);
        self.cluster.hosts[&leader].events.contains(&Event::Committed { version })
    }
}

#[test]
fn a_document_that_is_too_large_for_a_voter_raises_an_alarm_and_can_be_undone() {
    for (too_large, undoing) in [(value(b"too long"), value(b"fits")), (set(Member::voter(3)), remove(3))] {
        let mut mixed = Mixed::<1>::new(2);
        assert!(!mixed.change(too_large));
        assert!(mixed.small.alarms().eq([Alarm::DocumentTooLarge { peer: NodeId(2) }]));
        assert!(mixed.change(undoing));
        assert_eq!(mixed.small.alarms().count(), 0);
    }
}

#[test]
fn the_voters_do_not_change_while_a_document_is_stuck() {
    let mut mixed = Mixed::<1>::new(2);
    assert!(!mixed.change(value(b"too long")));
    assert_eq!(mixed.cluster.propose(2, remove(1)), Err(ChangeError::InProgress { waiting_for: Some(NodeId(1)) }));
}

#[test]
fn a_node_without_a_spare_place_learns_of_a_new_member_and_elects_it() {
    let mut mixed = Mixed::<2>::new(3);
    mixed.is_connected = false;
    let cluster = &mut mixed.cluster;
    let leader = cluster.leaders()[0];
    cluster.join(4, Member::voter(leader));
    cluster.change(leader, set(Member::voter(4)));
    cluster.run_until(|cluster| cluster.voters_of(4).len() == 3);
    cluster.change(leader, remove(5 - leader));
    cluster.run(SECOND);
    (2..=3).for_each(|id| cluster.stop(id));
    cluster.run(SECOND);
    cluster.undelivered.clear();
    mixed.is_connected = true;
    mixed.run_until(|mixed| mixed.cluster.hosts[&4].node.role() == Role::Leader);
}

#[test]
fn a_leader_leaves_with_a_longer_value_that_just_fits() {
    let mut mixed = Mixed::<1>::new(2);
    assert!(mixed.change(set(Member::voter(1))));
    assert!(mixed.change(Change { value: Some(b"fits"), ..remove(2) }));
    assert_eq!((mixed.small.role(), mixed.small.document().value()), (Role::Leader, b"fits".as_slice()));
}

#[test]
fn a_leader_does_not_leave_with_a_value_that_is_too_long() {
    let mut mixed = Mixed::<1>::new(2);
    assert!(mixed.change(set(Member::voter(1))));
    for leaving in [remove(2), set(Member::witness(2)), set(Member::observer(2))] {
        let change = Change { value: Some(b"fits?"), ..leaving };
        assert_eq!(mixed.cluster.propose(2, change), Err(ChangeError::GrowsWhileLeaving));
    }
}

#[test]
fn a_leader_leaves_only_when_the_remaining_majority_has_room() {
    let mut mixed = Mixed::<2>::new(3);
    let leader = mixed.cluster.leaders()[0];
    assert!(mixed.change(value(b"too long")));
    assert_eq!(mixed.cluster.propose(leader, remove(leader)), Err(ChangeError::MayLackRoom(NodeId(1))));

    assert!(mixed.change(value(b"fits")));
    assert!(mixed.change(remove(leader)));
    assert_eq!(mixed.cluster.lease_holders(), [5 - leader]);
}

#[test]
fn the_alarm_lasts_while_nobody_leads() {
    let mut mixed = Mixed::<1>::new(2);
    assert!(!mixed.change(value(b"too long")));
    mixed.is_connected = false;
    mixed.run(10_000);
    assert!(mixed.small.alarms().eq([Alarm::DocumentTooLarge { peer: NodeId(2) }]));
}

#[test]
fn the_alarm_lasts_under_the_next_leader() {
    let mut mixed = Mixed::<2>::new(3);
    let leader = mixed.cluster.leaders()[0];
    assert!(mixed.change(value(b"too long")));
    mixed.cluster.stop(leader);
    mixed.run(10_000);
    assert_eq!(mixed.small.leader(), Some(NodeId(5 - leader)));
    assert!(mixed.small.alarms().eq([Alarm::DocumentTooLarge { peer: NodeId(leader) }]));
}

#[test]
fn the_alarm_ends_if_the_document_is_lost_with_its_leader() {
    let mut mixed = Mixed::<2>::new(3);
    let leader = mixed.cluster.leaders()[0];
    assert!(mixed.change(value(b"fits")));
    mixed.cluster.cut(2, 3);
    assert!(!mixed.change(value(b"too long")));
    assert_eq!(mixed.small.alarms().count(), 1);

    mixed.cluster.stop(leader);
    mixed.run_until(|mixed| mixed.small.alarms().count() == 0);
}
