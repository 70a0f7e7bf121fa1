//! Runs two supervised nodes in the emulator, until each has worked, written the value and failed. Prints the memory of
//! a node, and the peak stack of its start and of a turn, as a JSON object.

#![no_std]
#![no_main]

use core::mem::MaybeUninit;

use semihosting::{println, process};
use symphony_footprint::processor::entry;
use symphony_footprint::{RamSlots, Supervised, stack};
use symphony_raft::{
    ClusterId, Config, Duration, Instant, Key, KeyRing, Member, NodeId, Output, Timing, slots,
    supervised::{Setup, Work},
};

#[panic_handler]
fn panic(info: &core::panic::PanicInfo<'_>) -> ! {
    println!("{}", info);
    process::exit(1)
}

/// Runs after a reset.
#[entry]
fn main() -> ! {
    let mut first = MaybeUninit::uninit();
    let mut second = MaybeUninit::uninit();
    let mut first_slots = RamSlots::ERASED;
    let mut second_slots = RamSlots::ERASED;
    let (start_stack, first) = stack::measure(|| start(1, &mut first, &mut first_slots));
    let second = start(2, &mut second, &mut second_slots);
    let (Some(first), Some(second)) = (first, second) else { process::exit(1) };

    let (stack, ()) = stack::measure(|| {
        for now in (0..5000).step_by(10).map(Instant::from_millis) {
            turn(first, &mut first_slots, second, now);
            turn(second, &mut second_slots, first, now);
        }
    });
    if first.value().is_empty() || first.alarms().next().is_none() || second.alarms().next().is_none() {
        process::exit(1);
    }

    println!("{{\"memory\": {}, \"start_stack\": {}, \"stack\": {}}}", size_of::<Supervised>(), start_stack, stack);
    process::exit(0)
}

/// Starts a node in its final place. The configuration, the state and all copies of the node count as stack.
#[inline(never)]
fn start<'a>(id: u8, place: &'a mut MaybeUninit<Supervised>, memory: &mut RamSlots) -> Option<&'a mut Supervised> {
    let members = [Member::voter(1), Member::voter(2)];
    let keys = KeyRing::new(Key::new(1, [7; 32]));
    let config = Config::new(ClusterId([9; 16]), NodeId(id.into()), &members, Timing::LOCAL, keys, id.into()).ok()?;
    let state = slots::load(memory, [id; 8], &mut [0; Supervised::BUFFER_SIZE]).ok()?;
    let setup = Setup::new(config, state, Duration::from_millis(20)).ok()?;
    Some(place.write(Supervised::new(setup, Instant::MIN)))
}

#[inline(never)]
fn turn(node: &mut Supervised, memory: &mut RamSlots, peer: &mut Supervised, now: Instant) {
    let own = node.node().id().0.to_le_bytes();
    match node.work(now) {
        Work::Run(_) if node.value() == own => node.work_failed(now),
        Work::Run(_) => drop(node.write_value(now, &own)),
        Work::Skip => {}
        Work::Stop => node.work_stopped(now),
    }

    let mut buffer = [0; Supervised::BUFFER_SIZE];
    loop {
        match node.poll(now, &mut buffer) {
            Output::Save(state) => match slots::save(memory, &state, &mut buffer) {
                Ok(()) => node.handle_saved(now, &state),
                Err(_) => node.handle_save_failed(now),
            },
            Output::Send { datagram, .. } => drop(peer.receive(now, datagram)),
            Output::Event(_) => {}
            Output::Wait(_) => return,
        }
    }
}
