//! Tests with other programs: servers, an emulator, a shell. A test is ignored where its programs are not installed.

mod authority;
mod board;
mod chaos;
mod dead_disk;
mod dead_letters;
mod definitions;
mod embedded_queue;
#[cfg(target_os = "linux")]
mod exec;
mod faults;
mod feeds;
mod files;
mod fleet;
mod floating;
mod frozen;
mod ftp_clients;
mod journal;
mod links;
mod lives;
mod lost_states;
mod mail;
mod manual;
mod members;
mod order;
mod other_ftp;
mod other_mail;
mod other_postgres;
mod other_rabbitmq;
mod outbox;
mod pages;
mod pipeline;
mod postgres;
mod previews;
mod rabbitmq;
mod readiness;
mod readings;
mod releases;
mod restore;
mod retention;
mod round_trip;
mod secrets;
mod serve;
mod sqlite;
mod tls;
mod transfers;
mod wireshark;

use std::{env, process::ExitCode, thread};

use libtest_mimic::Arguments;
use symphony_tests::{servers::shared::Shared, symphony::Stand};

/// Built from the same sources as these tests.
const PROGRAM: &str = env!("CARGO_BIN_EXE_symphony-under-test");

/// These tests mostly wait for timers and servers, so several share a core.
const TESTS_PER_CORE: usize = 4;

/// Parts of the names of tests that take over a minute. They start early, so that they do not end long after all others.
const LONGEST: [&str; 2] = ["what_is_rare_is_found_at_once", "the_loss_of_one_node_of_three"];

fn main() -> ExitCode {
    // When started through a link named `symphony`, this test program acts as that program.
    if Stand::is_for_program() {
        return symphony::main();
    }
    let modules = [
        authority::trials(),
        chaos::trials(),
        dead_disk::trials(),
        dead_letters::trials(),
        definitions::trials(),
        embedded_queue::trials(),
        #[cfg(target_os = "linux")]
        exec::trials(),
        faults::trials(),
        feeds::trials(),
        files::trials(),
        fleet::trials(),
        floating::trials(),
        frozen::trials(),
        ftp_clients::trials(),
        journal::trials(),
        links::trials(),
        lives::trials(),
        lost_states::trials(),
        mail::trials(),
        manual::trials(),
        members::trials(),
        order::trials(),
        other_ftp::trials(),
        other_mail::trials(),
        other_postgres::trials(),
        other_rabbitmq::trials(),
        outbox::trials(),
        pages::trials(),
        pipeline::trials(),
        postgres::trials(),
        previews::trials(),
        rabbitmq::trials(),
        readiness::trials(),
        readings::trials(),
        releases::trials(),
        restore::trials(),
        retention::trials(),
        round_trip::trials(),
        secrets::trials(),
        serve::trials(),
        sqlite::trials(),
        tls::trials(),
        transfers::trials(),
        wireshark::trials(),
    ];
    // The modules take turns, so that tests that wait run beside tests that compute.
    let mut trials: Vec<_> = modules.into_iter().flat_map(|trials| trials.into_iter().enumerate()).collect();
    trials.sort_by_key(|(turn, trial)| (!LONGEST.iter().any(|part| trial.name().contains(part)), *turn));
    // The board's tests come first. They wait for the firmware, which compiles slowly beside other tests.
    let trials = board::trials().into_iter().chain(trials.into_iter().map(|(_, trial)| trial));
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert_with(tests_at_once);
    let _shared = Shared::hold();
    libtest_mimic::run(&arguments, trials.collect()).exit_code()
}

fn tests_at_once() -> usize {
    let chosen = env::var("RUST_TEST_THREADS").ok().and_then(|number| number.parse().ok());
    chosen.unwrap_or_else(|| TESTS_PER_CORE * thread::available_parallelism().map_or(1, usize::from))
}
