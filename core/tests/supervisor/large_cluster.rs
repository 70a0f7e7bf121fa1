//! The probes of the largest cluster.

use symphony_raft::{
    Alarm, Command, Config, DATAGRAM_SIZE_MAX, Duration, Instant, Member, Node, NodeId, Output, PersistentState,
    Timing, supervisor::Supervisor,
};

use crate::common::{CLUSTER, START, keys};

const MEMBERS: u16 = 64;
const HEARTBEAT: Duration = Duration::from_secs(1);
const HEARTBEATS_PER_TIMEOUT: u32 = 4;

struct Cluster {
    now: Instant,
    /// The index is the id less one.
    nodes: Vec<(Node<63>, Supervisor<63, 0>)>,
    cut: Option<(NodeId, NodeId)>,
    /// The datagrams from one follower to another.
    between_followers: u32,
}

#[test]
fn each_of_64_members_probes_one_other_in_a_timeout_and_a_broken_link_shows_within_five_grace_times() {
    let mut cluster = Cluster::new();
    cluster.run(5);
    assert_eq!(cluster.nodes[0].0.leader(), Some(NodeId(1)));

    cluster.cut = Some((NodeId(64), NodeId(63)));
    cluster.between_followers = 0;
    cluster.run(100);

    let (leader, supervisor) = &cluster.nodes[0];
    assert!(supervisor.alarms(leader).eq([Alarm::Unreachable { node: NodeId(63), peer: NodeId(64) }]));
    // A probe is a request and a reply.
    assert!(cluster.between_followers <= 100 * 63 * 2, "{}", cluster.between_followers);
}

impl Cluster {
    fn new() -> Self {
        let members: Vec<_> = (1..=MEMBERS).map(Member::voter).collect();
        let timing = Timing {
            heartbeat_interval: HEARTBEAT,
            election_timeout_min: HEARTBEAT * 3,
            election_timeout_max: HEARTBEAT * HEARTBEATS_PER_TIMEOUT,
            ..Timing::LOCAL
        };
        let start = |member: &Member| {
            let seed = u64::from(member.id.0);
            let config = Config::new(CLUSTER, member.id, &members, timing, keys(), seed).unwrap();
            let mut node = Node::new(config, PersistentState::new(seed.to_le_bytes()), START);
            if member.id != NodeId(1) {
                node.handle_command(START, Command::Pause).unwrap();
            }
            let supervisor = Supervisor::new(&node);
            (node, supervisor)
        };
        Self { now: START, nodes: members.iter().map(start).collect(), cut: None, between_followers: 0 }
    }

    fn run(&mut self, timeouts: u32) {
        for _ in 0..timeouts {
            for _ in 0..HEARTBEATS_PER_TIMEOUT {
                self.now += HEARTBEAT;
                (0..self.nodes.len()).for_each(|index| self.poll(index));
            }
            for (node, supervisor) in &mut self.nodes {
                supervisor.update(node, self.now);
            }
        }
    }

    fn poll(&mut self, index: usize) {
        let mut buffer = [0; DATAGRAM_SIZE_MAX];
        loop {
            let node = &mut self.nodes[index].0;
            let from = node.id();
            match node.poll(self.now, &mut buffer) {
                Output::Save(state) => node.handle_saved(self.now, &state),
                Output::Send { to, datagram } => self.deliver(from, to, datagram),
                Output::Event(_) => {}
                Output::Wait(_) => return,
            }
        }
    }

    fn deliver(&mut self, from: NodeId, to: NodeId, datagram: &mut [u8]) {
        self.between_followers += u32::from(from != NodeId(1) && to != NodeId(1));
        let (node, supervisor) = &mut self.nodes[usize::from(to.0) - 1];
        if self.cut != Some((from, to))
            && let Ok(receipt) = node.receive(self.now, datagram)
        {
            supervisor.heard(self.now, receipt, false);
        }
    }
}
