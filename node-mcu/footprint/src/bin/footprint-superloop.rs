//! Runs two supervised nodes in the emulator, until each has worked, written the value and failed. Prints the memory of
//! a node, and the peak stack of its start and of a turn, as a JSON object.

#![no_std]
#![no_main]

use core::mem::MaybeUninit;

use semihosting::{println, process};
use symphony_footprint::processor::entry;
use symphony_footprint::{RamFlash, Supervised, stack};
use symphony_raft::{
    ClusterId, Config, Duration, Instant, Key, KeyRing, Member, NodeId, Output, Timing,
    flash::{ReadNorFlash, Store},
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
    let mut first_flash = RamFlash::ERASED;
    let mut second_flash = RamFlash::ERASED;
    let pages = 0..first_flash.capacity() as u32;
    let mut first_store = Store::new(&first_flash, pages.clone(), 10_000);
    let mut second_store = Store::new(&second_flash, pages, 10_000);
    let (start_stack, first) = stack::measure(|| start(1, &mut first, &mut first_store, &mut first_flash));
    let second = start(2, &mut second, &mut second_store, &mut second_flash);
    let (Some(first), Some(second)) = (first, second) else { process::exit(1) };

    let (stack, ()) = stack::measure(|| {
        for now in (0..5000).step_by(10).map(Instant::from_millis) {
            turn(first, &mut first_store, &mut first_flash, second, now);
            turn(second, &mut second_store, &mut second_flash, first, now);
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
fn start<'a>(
    id: u8,
    place: &'a mut MaybeUninit<Supervised>,
    store: &mut Store,
    flash: &mut RamFlash,
) -> Option<&'a mut Supervised> {
    let members = [Member::voter(1), Member::voter(2)];
    let keys = KeyRing::new(Key::new(1, [7; 32]));
    let config = Config::new(ClusterId([9; 16]), NodeId(id.into()), &members, Timing::LOCAL, keys, id.into()).ok()?;
    let state = store.load(flash, [id; 8], &mut [0; Supervised::BUFFER_SIZE]).ok()?;
    let setup = Setup::new(config, state, Duration::from_millis(20)).ok()?;
    Some(place.write(Supervised::new(setup, Instant::MIN)))
}

#[inline(never)]
fn turn(node: &mut Supervised, store: &mut Store, flash: &mut RamFlash, peer: &mut Supervised, now: Instant) {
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
            Output::Save(state) => match store.save(flash, &state, &mut buffer) {
                Ok(endurance) => node.handle_stored(now, &state, endurance),
                Err(_) => node.handle_save_failed(now),
            },
            Output::Send { datagram, .. } => drop(peer.receive(now, datagram)),
            Output::Event(_) => {}
            Output::Wait(_) => return,
        }
    }
}
