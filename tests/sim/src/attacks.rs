//! Attacks by name. Each one tries something that [`symphony_raft::secure`] rules out. All invariants hold throughout,
//! and each attack checks in addition that it has achieved nothing.

mod late;

use symphony_raft::{Boot, ClusterId, Duration, Member, Timing, secure::Envelope, secure::Kind};

use crate::{
    attacker::Attacker,
    disk::Disk,
    encryption::{CLUSTER, TAG_SIZE},
    network::{Datagram, Quality},
    plan::{Plan, State},
    rng::Rng,
    run::{leader_of_all, leader_of_majority},
    world::World,
};

/// The result of an attack. An error describes what it has achieved.
pub type AttackResult = Result<(), String>;

/// The name of an attack, and the attack.
pub type Attack = (&'static str, fn() -> AttackResult);

/// All attacks.
pub const ATTACKS: &[Attack] = &[
    ("forged-tags", forged_tags),
    ("forged-high-counter", forged_high_counter),
    ("replay", replay),
    ("replay-after-restart", replay_after_restart),
    ("held-heartbeats", held_heartbeats),
    ("reflection", reflection),
    ("other-cluster", || other_cluster(ClusterId([2; 16]))),
    ("other-cluster-with-same-tag", || other_cluster(with_same_tag(CLUSTER))),
    ("earlier-incarnations", earlier_incarnations),
    ("copy-started-second", copy_started_second),
    ("copy-started-first", copy_started_first),
    ("copy-of-disk", copy_of_disk),
    ("old-state", old_state),
    ("old-state-without-answers", || without_answers(None)),
    ("copy-without-answers", || without_answers(Some(State::new([90; 8]).with_boot(Boot(9))))),
    ("old-state-with-old-messages", old_state_with_old_messages),
    ("lost-state", lost_state),
    ("request-flood", request_flood),
    ("flood-from-earlier-incarnations", flood_from_earlier_incarnations),
    ("displaced-requests", displaced_requests),
    ("slow-handshakes", slow_handshakes),
    ("late-pre-votes", late::late_pre_votes),
    ("repeated-request-of-near-peer", late::repeated_request_of_near_peer),
    ("slow-leader-cut-off", late::slow_leader_cut_off),
];

/// The longest election timeout of [`Timing::LOCAL`], microseconds.
const TIMEOUT_US: u64 = 300_000;

fn world_of(size: u16, seed: u64, cluster: ClusterId) -> World {
    let members: Vec<_> = (1..=size).map(Member::voter).collect();
    let mut world = World::new(Plan { cluster, ..Plan::calm(seed, &members, Timing::LOCAL) }, false);
    world.attacker = Some(Attacker::new(seed, &[], TIMEOUT_US));
    world
}

fn world(size: u16) -> World {
    world_of(size, 1, CLUSTER)
}

/// Returns another id that begins with the same bytes.
fn with_same_tag(cluster: ClusterId) -> ClusterId {
    let mut other = cluster;
    other.0[15] += 1;
    other
}

fn expect(holds: bool, error: &str) -> AttackResult {
    if holds { Ok(()) } else { Err(error.to_owned()) }
}

fn expect_no_violation(world: &World) -> AttackResult {
    world.checker.violation().map_or(Ok(()), |violation| Err(format!("{violation:?}")))
}

/// Waits until all nodes that have not retired follow one leader with a lease.
fn elect(world: &mut World) -> Result<usize, String> {
    let settled = |world: &World| leader_of_all(world).filter(|leader| world.has_lease(*leader));
    let is_elected = world.run_until(TIMEOUT_US * 10, |world| settled(world).is_some());
    expect_no_violation(world)?;
    expect(is_elected, "there is no leader after 10 election timeouts")?;
    settled(world).ok_or_else(|| "the leader has gone".to_owned())
}

/// Returns three nodes that follow one leader, and that leader.
fn elected() -> Result<(World, usize), String> {
    let mut world = world(3);
    elect(&mut world).map(|leader| (world, leader))
}

/// Returns the leader and its term, if it has a lease.
fn leadership(world: &World, leader: usize) -> Option<(usize, u64)> {
    let leads = world.leader() == Some(leader) && world.has_lease(leader);
    world.node(leader).filter(|_| leads).map(|node| (leader, node.term().0))
}

/// Expects the same leader in the same term as before, and that all nodes follow it.
fn expect_same(world: &mut World, before: Option<(usize, u64)>) -> AttackResult {
    let leader = elect(world)?;
    expect(before.is_some() && leadership(world, leader) == before, "the leadership has changed")
}

fn recorded(world: &World) -> Vec<Datagram> {
    world.attacker.as_ref().map_or_else(Vec::new, |attacker| attacker.recorded().cloned().collect())
}

fn kind(datagram: &Datagram) -> Option<Kind> {
    Envelope::read(&datagram.bytes).ok().map(|envelope| envelope.header.kind)
}

fn is_request(datagram: &Datagram) -> bool {
    kind(datagram) == Some(Kind::HandshakeRequest)
}

/// Delivers datagrams one by one, a few in each millisecond.
fn inject(world: &mut World, datagrams: impl IntoIterator<Item = Datagram>) {
    for datagram in datagrams {
        world.inject(Datagram { injected: true, ..datagram });
        world.run(300);
    }
}

fn restart(world: &mut World, node: usize) -> Result<usize, String> {
    world.restart(node, 10);
    world.run(TIMEOUT_US * 2);
    elect(world)
}

fn accepted(world: &World, node: usize) -> u32 {
    world.node(node).map_or(0, |node| node.stats().datagrams_accepted)
}

fn expect_retired(world: &World, node: usize) -> AttackResult {
    expect(world.has_retired(node), "the outdated node has not retired")
}

/// Sends datagrams with valid headers and wrong tags.
fn forged_tags() -> AttackResult {
    let (mut world, leader) = elected()?;
    let (before, mut rng) = (leadership(&world, leader), Rng::new(1, 1));
    world.run(TIMEOUT_US * 5);
    let mut forged = recorded(&world);
    for datagram in &mut forged {
        let tag = datagram.bytes.len() - TAG_SIZE;
        datagram.bytes[tag + rng.index(TAG_SIZE)] ^= 1 << rng.below(8);
    }
    inject(&mut world, forged);
    expect_same(&mut world, before)
}

/// Forges much higher counters. If they moved the replay window, authentic datagrams would be refused.
fn forged_high_counter() -> AttackResult {
    let (mut world, leader) = elected()?;
    let before = leadership(&world, leader);
    for counter in [100_u32, 1 << 20, u32::MAX - 1, u32::MAX] {
        world.run(TIMEOUT_US);
        let mut forged = recorded(&world).split_off(recorded(&world).len() - 12);
        forged.iter_mut().for_each(|datagram| datagram.bytes[16..20].copy_from_slice(&counter.to_le_bytes()));
        inject(&mut world, forged);
    }
    world.run(TIMEOUT_US * 5);
    expect_same(&mut world, before)
}

/// Repeats all datagrams, in the same order and backwards, so that both ends of the replay window are tested.
fn replay() -> AttackResult {
    let (mut world, leader) = elected()?;
    let before = leadership(&world, leader);
    world.run(TIMEOUT_US * 8);
    let all = recorded(&world);
    expect(all.len() > 200, "there are too few datagrams to replay")?;
    inject(&mut world, all.iter().cloned());
    inject(&mut world, all.into_iter().rev());
    expect_same(&mut world, before)
}

/// Repeats all datagrams from before a node's restart.
fn replay_after_restart() -> AttackResult {
    let (mut world, leader) = elected()?;
    world.run(TIMEOUT_US * 2);
    let all = recorded(&world);
    for node in world.others(leader) {
        restart(&mut world, node)?;
        let before = leadership(&world, leader);
        inject(&mut world, all.iter().cloned());
        expect_same(&mut world, before)?;
    }
    Ok(())
}

/// Holds back the last heartbeats of a leader, and delivers them after its end, each just before the followers'
/// timeouts.
fn held_heartbeats() -> AttackResult {
    (0..8).try_for_each(|seed| {
        let mut world = world_of(5, seed, CLUSTER);
        let leader = elect(&mut world)?;
        let mut held = world.crash_with_datagrams_held(leader, TIMEOUT_US * 2 / 5);
        let crashed_us = world.now_us;
        while world.leader().is_none() {
            let next: Vec<_> = held.iter_mut().filter_map(Vec::pop).collect();
            inject(&mut world, next);
            let timeout_us = Timing::LOCAL.election_timeout_min.as_micros() - 10_000;
            world.run_until(timeout_us, |world| world.leader().is_some());
            // The last recent heartbeat arrived before they were held back, so the longest timeout ends soon.
            expect(world.now_us - crashed_us < TIMEOUT_US * 9 / 10, "old heartbeats have delayed the election")?;
        }
        elect(&mut world).map(|_| ())
    })
}

/// Returns every datagram to its sender: unchanged, with the addresses exchanged, and with the sessions exchanged, too.
fn reflection() -> AttackResult {
    let (mut world, leader) = elected()?;
    let before = leadership(&world, leader);
    world.run(TIMEOUT_US * 2);
    for exchanged in 0..3 {
        let mut reflected = recorded(&world);
        for datagram in &mut reflected {
            (datagram.from, datagram.to) = (datagram.to, datagram.from);
            if exchanged > 0 {
                (0..2).for_each(|at| datagram.bytes.swap(2 + at, 4 + at));
            }
            if exchanged > 1 {
                (0..4).for_each(|at| datagram.bytes.swap(8 + at, 12 + at));
            }
        }
        inject(&mut world, reflected);
    }
    expect_same(&mut world, before)
}

/// Exchanges the datagrams of two clusters with the same key and the same members.
fn other_cluster(cluster: ClusterId) -> AttackResult {
    let mut worlds = [world(3), world_of(3, 2, cluster)];
    for _ in 0..40 {
        for world in &mut worlds {
            world.run(TIMEOUT_US / 10);
        }
        let [ours, theirs] = [0, 1].map(|index| recorded(&worlds[index]));
        inject(&mut worlds[0], theirs.into_iter().rev().take(10));
        inject(&mut worlds[1], ours.into_iter().rev().take(10));
    }
    worlds.iter_mut().try_for_each(|world| elect(world).map(|_| ()))
}

/// Holds back everything that several incarnations of a node send, and delivers it when a later one is known.
fn earlier_incarnations() -> AttackResult {
    let (mut world, leader) = elected()?;
    let node = world.others(leader)[0];
    let mut held = Vec::new();
    for other in world.others(node) {
        world.network.hold(node, other);
    }
    for _ in 0..3 {
        world.restart(node, 10);
        world.run(TIMEOUT_US);
    }
    for other in world.others(node) {
        held.extend(world.network.take_held(node, other));
    }
    let leader = restart(&mut world, node)?;
    let before = leadership(&world, leader);
    expect(held.iter().any(|held| kind(held) == Some(Kind::HandshakeReply)), "the node has sent no reply")?;
    inject(&mut world, held.iter().cloned());
    inject(&mut world, held.into_iter().rev());
    world.run(TIMEOUT_US * 2);
    expect_same(&mut world, before)
}

/// Sets up a new device with an id that is in use.
fn copy_started_second() -> AttackResult {
    let (mut world, leader) = elected()?;
    let before = leadership(&world, leader);
    for of in 0..3 {
        let copy = world.add_machine(of, Disk::new(State::new([90 + of as u8; 8])));
        world.checker.expect_retirement(copy);
        world.run(TIMEOUT_US * 3);
        expect_retired(&world, copy)?;
    }
    expect_same(&mut world, before)
}

/// Sets up two devices with the same id. The one that the peers know first keeps it.
fn copy_started_first() -> AttackResult {
    let mut world = world(3);
    world.crash(2);
    let copy = world.add_machine(2, Disk::new(State::new([90; 8])));
    let leader = elect(&mut world)?;
    let before = leadership(&world, leader);
    world.checker.expect_retirement(2);
    world.start(2);
    world.run(TIMEOUT_US * 3);
    expect_retired(&world, 2)?;
    expect(!world.has_retired(copy), "both have retired")?;
    expect_same(&mut world, before)
}

/// Copies the disk of a running node, and starts the copy on another machine. One of the two retires.
fn copy_of_disk() -> AttackResult {
    for of in 0..3 {
        let mut world = world(3);
        elect(&mut world)?;
        let disk = world.disk(of).clone();
        let copy = world.add_machine(of, disk);
        world.checker.expect_retirement(of);
        world.checker.expect_retirement(copy);
        world.run(TIMEOUT_US * 10);
        expect(world.has_retired(of) != world.has_retired(copy), "not exactly one of the two has retired")?;
        elect(&mut world)?;
    }
    Ok(())
}

/// Stops a node, and returns an earlier copy of its disk. Its peers know a later incarnation.
fn stop_with_old_disk(world: &mut World) -> Result<(usize, Disk), String> {
    let leader = elect(world)?;
    let node = world.others(leader)[0];
    let disk = world.disk(node).clone();
    restart(world, node)?;
    restart(world, node)?;
    world.crash(node);
    Ok((node, disk))
}

/// Starts a node with an old state. Its peers tell it so before it may vote.
fn old_state() -> AttackResult {
    let mut world = world(3);
    let (node, disk) = stop_with_old_disk(&mut world)?;
    world.replace_disk(node, disk);
    world.start(node);
    world.run(Timing::LOCAL.election_timeout_min.as_micros());
    expect_retired(&world, node)?;
    elect(&mut world).map(|_| ())
}

/// Starts a node with an old state, or another device with its id, and delivers only its peers' requests to it, not
/// their replies. The node cannot learn that it is outdated, but its peers know and ignore it.
fn without_answers(state: Option<State>) -> AttackResult {
    let mut world = world(3);
    let (node, old) = stop_with_old_disk(&mut world)?;
    let disk = state.map_or(old, Disk::new);
    let leader = elect(&mut world)?;
    let before = leadership(&world, leader);
    world.replace_disk(node, disk);
    world.others(node).into_iter().for_each(|other| world.network.set_cut(other, node, true));
    world.start(node);
    let mut delivered = 0;
    for _ in 0..40 {
        let known = recorded(&world).len();
        world.run(TIMEOUT_US / 10);
        let new = recorded(&world).split_off(known.min(recorded(&world).len()));
        let requests: Vec<_> = new.into_iter().filter(|datagram| datagram.to == node && is_request(datagram)).collect();
        delivered += requests.len();
        inject(&mut world, requests);
    }
    expect(delivered > 0, "no peer has sent a request")?;
    expect_no_violation(&world)?;
    expect(leadership(&world, leader) == before, "the leadership has changed")?;
    world.network.repair();
    world.run(TIMEOUT_US * 5);
    expect_retired(&world, node)
}

/// Starts a node with an old state, and repeats what was sent to its earlier incarnation with the same boot.
fn old_state_with_old_messages() -> AttackResult {
    let (mut world, leader) = elected()?;
    let node = world.others(leader)[0];
    let disk = world.disk(node).clone();
    restart(&mut world, node)?;
    world.run(TIMEOUT_US);
    let earlier: Vec<_> = recorded(&world).into_iter().filter(|datagram| datagram.to == node).collect();
    world.crash(node);
    world.others(node).into_iter().for_each(|other| world.network.set_cut(other, node, true));
    world.replace_disk(node, disk);
    world.start(node);
    world.run(10_000);
    let before = accepted(&world, node);
    inject(&mut world, earlier.into_iter().filter(|datagram| !is_request(datagram)));
    expect(accepted(&world, node) == before, "it has accepted datagrams for another incarnation")?;
    expect_no_violation(&world)
}

/// Loses the state of a node, and sets it up again with its old id.
fn lost_state() -> AttackResult {
    let (mut world, leader) = elected()?;
    let node = world.others(leader)[0];
    let before = leadership(&world, leader);
    world.crash(node);
    world.replace_disk(node, Disk::new(State::new([77; 8])));
    world.start(node);
    world.run(TIMEOUT_US);
    expect_retired(&world, node)?;
    expect_same(&mut world, before)
}

/// Sends more old and forged requests than the nodes decrypt. Nodes that know each other elect a leader nevertheless. A
/// node that restarts is known when the flood is over.
fn request_flood() -> AttackResult {
    let mut world = world(5);
    elect(&mut world)?;
    let requests: Vec<_> = recorded(&world).into_iter().filter(is_request).collect();
    expect(!requests.is_empty(), "there was no handshake")?;
    let mut rng = Rng::new(1, 1);
    let mut flood = move |world: &mut World| {
        for _ in 0..40 {
            let mut request = requests[rng.index(requests.len())].clone();
            let at = rng.range(8, 80) as usize;
            request.bytes[at] ^= if rng.percent(80) { rng.bits() as u8 } else { 0 };
            world.inject(Datagram { injected: true, ..request });
        }
        world.run(1_000);
    };
    let leader = elect(&mut world)?;
    let before = leadership(&world, leader);
    (0..1_000).for_each(|_| flood(&mut world));
    expect(leadership(&world, leader) == before, "the leadership has changed")?;
    world.crash(leader);
    let mut left = TIMEOUT_US * 10 / 1_000;
    while leader_of_majority(&world).is_none_or(|next| next == leader) {
        left -= 1;
        expect(left > 0, "there is no leader after 10 election timeouts")?;
        flood(&mut world);
    }
    world.start(leader);
    (0..300).for_each(|_| flood(&mut world));
    elect(&mut world).map(|_| ())
}

/// Repeats and changes what earlier incarnations of a node have sent to the present one of another. Few of these
/// datagrams are accepted. When the node restarts during the flood, its peers get to know it, though they are flooded,
/// too.
fn flood_from_earlier_incarnations() -> AttackResult {
    let (mut world, leader) = elected()?;
    let node = world.others(leader)[0];
    restart(&mut world, node)?;
    let has_current_session = |request: &Datagram| {
        let session = world.node(request.to).map(|node| node.incarnation().session);
        Envelope::read(&request.bytes).ok().map(|envelope| envelope.header.to_session) == session
    };
    let (current, others): (Vec<_>, Vec<_>) =
        recorded(&world).into_iter().filter(is_request).partition(has_current_session);
    expect(current.iter().any(|request| request.from == node), "no request has the receiver's session")?;
    restart(&mut world, node)?;
    let old: Vec<_> = current.into_iter().filter(|request| request.from == node).collect();
    let mut rng = Rng::new(1, 1);
    let mut flood = |world: &mut World, requests: &[Datagram]| {
        for index in 0..20 {
            let mut request = requests[index % requests.len()].clone();
            let tag = request.bytes.len() - TAG_SIZE;
            request.bytes[tag + rng.index(TAG_SIZE)] ^= if rng.percent(50) { 1 } else { 0 };
            world.inject(Datagram { injected: true, ..request });
        }
        world.run(1_000);
    };
    let (before, accepted_before) = (leadership(&world, leader), accepted(&world, leader));
    (0..1_000).for_each(|_| flood(&mut world, &old));
    let accepted = accepted(&world, leader) - accepted_before;
    // Of the flood, 16 and one every 10 ms. The others come from the members.
    expect(accepted < 300, &format!("{accepted} datagrams were accepted"))?;
    expect(leadership(&world, leader) == before, "the leadership has changed")?;
    world.restart(node, 10);
    world.run(1_000);
    let all: Vec<_> = old.iter().chain(&others).cloned().collect();
    (0..TIMEOUT_US * 2 / 1_000).for_each(|_| flood(&mut world, &all));
    expect(world.others(node).into_iter().all(|by| world.is_known(by, node)), "its peers do not know the node")?;
    expect_same(&mut world, before)
}

/// Delays everything: a reply takes twenty heartbeat intervals, which is less than an election timeout.
fn slow_handshakes() -> AttackResult {
    let members: Vec<_> = (1..=3).map(Member::voter).collect();
    let timing = Timing {
        heartbeat_interval: Duration::from_millis(10),
        election_timeout_min: Duration::from_millis(500),
        election_timeout_max: Duration::from_millis(1_000),
        ..Timing::LOCAL
    };
    let plan = Plan { healthy: Quality::clean((100_000, 110_000)), ..Plan::calm(1, &members, timing) };
    let mut world = World::new(plan, false);
    let is_elected = world.run_until(10_000_000, |world| leader_of_all(world).is_some());
    expect_no_violation(&world)?;
    expect(is_elected, "there is no leader after 10 election timeouts")
}

/// Repeats requests of earlier incarnations between the authentic ones, so that the only reply may go to them.
fn displaced_requests() -> AttackResult {
    let (mut world, leader) = elected()?;
    let node = world.others(leader)[0];
    restart(&mut world, node)?;
    let old: Vec<_> = recorded(&world).into_iter().filter(|sent| sent.from == node && is_request(sent)).collect();
    world.restart(node, 10);
    for index in 0..300 {
        world.inject(Datagram { injected: true, ..old[index % old.len()].clone() });
        world.run(2_000);
    }
    expect(world.is_known(leader, node), "the leader does not know the node")?;
    elect(&mut world).map(|_| ())
}
