//! The route to a member that is not in a board's settings.

use std::net::Ipv4Addr;

use embassy_net::udp::{PacketMetadata, UdpSocket};
use embassy_time::Timer;
use symphony_raft::{
    Member,
    secure::{Envelope, Kind},
};

use crate::{
    driver::ethernet,
    for_seeds,
    network::{IPV4, Port},
    own_stack::leak,
    world::{TIMEOUT, World},
};

const BOARD: u16 = 1;
const WITNESS: u16 = 2;
const DEAD: u16 = 3;
const STRANGER: u16 = 4;

/// The headers of Ethernet, IPv4 and UDP.
const HEADERS_SIZE: usize = 14 + 20 + 8;

#[test]
fn a_recorded_handshake_does_not_move_it() {
    for_seeds(3, |seed| {
        let mut world = board_that_needs_the_witness(seed);
        let request = record_request(&mut world);
        world.switch_on(WITNESS);
        world.idle(10);
        assert_eq!(world.leader(), Some(BOARD));

        let board = world.boards[&BOARD].address;
        let (stack, _) = ethernet(&mut world, STRANGER);
        world.spawn(STRANGER, async move {
            let mut socket = UdpSocket::new(stack, &mut [], &mut [], leak([PacketMetadata::EMPTY]), leak([0; 128]));
            socket.bind(7400).unwrap();
            loop {
                socket.send_to(&request, (board, 7400)).await.unwrap();
                Timer::after_millis(20).await;
            }
        });
        assert!(!world.run_until(30 * TIMEOUT, |world| world.leader() != Some(BOARD)));
    });
}

#[test]
fn it_follows_a_member_that_restarts_at_another_address() {
    for_seeds(3, |seed| {
        let mut world = board_that_needs_the_witness(seed);
        world.boards.get_mut(&WITNESS).unwrap().address = Ipv4Addr::new(10, 0, 0, 77);
        world.members.push(Member::witness(WITNESS));
        assert_eq!(world.enter(WITNESS, &(world.settings(WITNESS) + "save")), "ok");
        world.switch_on(WITNESS);

        world.idle(10);
        assert_eq!(world.leader(), Some(BOARD));
    });
}

/// Returns a cluster whose leader has learned the address of the witness, and has no other member left.
fn board_that_needs_the_witness(seed: u64) -> World {
    let members = [Member::voter(BOARD), Member::witness(WITNESS), Member::voter(DEAD), Member::voter(STRANGER)];
    let mut world = World::new(seed, &members, &[]);
    world.members.pop();
    [BOARD, WITNESS, DEAD].into_iter().for_each(|id| world.set_up(id));
    world.idle(10);

    world.switch_off(DEAD);
    world.members.retain(|member| member.id.0 != WITNESS);
    assert_eq!(world.enter(BOARD, &(world.settings(BOARD) + "join = yes\nsave")), "ok");
    world.idle(30);
    assert_eq!(world.leader(), Some(BOARD));
    world
}

/// Restarts the witness, and returns its handshake request to the board.
fn record_request(world: &mut World) -> Vec<u8> {
    // A port with the board's hardware address gets a copy of its frames.
    let tap = world.boards[&STRANGER].address;
    let hardware = world.network.borrow().sockets[&world.boards[&BOARD].address].hardware;
    Port::new(&world.network, tap, hardware);
    world.switch_on(WITNESS);
    world.run(TIMEOUT);

    let network = world.network.borrow();
    let datagrams = network.sockets[&tap].frames.iter().filter(|frame| frame[12..14] == IPV4);
    let is_request = |datagram: &&[u8]| Envelope::read(datagram).unwrap().header.kind == Kind::HandshakeRequest;
    datagrams.map(|frame| &frame[HEADERS_SIZE..]).find(is_request).unwrap().to_vec()
}
