//! The supervised node with all its calls, and its store.

#![no_std]
#![no_main]

use symphony_footprint::processor::entry;
use symphony_footprint::{PEERS_MAX, RamFlash, Supervised, VALUE_MAX, link};
use symphony_raft::{Config, flash::Store, supervised::Setup};

symphony_footprint::halt_on_panic!();

const SIZE: usize = Supervised::BUFFER_SIZE;

/// Runs after a reset.
#[entry]
fn main() -> ! {
    link![
        Config::<PEERS_MAX>::new,
        Setup::<PEERS_MAX, VALUE_MAX>::new,
        Supervised::new,
        Supervised::poll::<SIZE>,
        Supervised::receive,
        Supervised::handle_stored,
        Supervised::handle_save_failed,
        Supervised::handle_command,
        Supervised::work,
        Supervised::work_stopped,
        Supervised::work_failed,
        Supervised::set_self_test,
        Supervised::feed_watchdog,
        Supervised::value,
        Supervised::write_value,
        Supervised::write_status,
        Supervised::change_members,
        Supervised::members_status,
        Supervised::set_keys,
        read_alarms,
        Store::load::<RamFlash, PEERS_MAX, VALUE_MAX, SIZE>,
        Store::save::<RamFlash, PEERS_MAX, VALUE_MAX, SIZE>,
    ];
    loop {
        core::hint::spin_loop();
    }
}

fn read_alarms(node: &Supervised) {
    for alarm in node.alarms() {
        core::hint::black_box(alarm);
    }
}
