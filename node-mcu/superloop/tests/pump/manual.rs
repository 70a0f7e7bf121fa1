//! The documentation shows the loops that these tests run, and its steps and figures hold.

use symphony_raft::{Alarm, Duration, Member};
use symphony_superloop::Board;

use crate::{
    firmware::{Firmware, Settings},
    hardware::Wiring,
    in_rust::InRust,
    plant::Plant,
};

crate::in_both_languages!(2: a_board_is_replaced_as_described);

/// Its name in the manual, the seconds between two occurrences, and what happens then.
type Fault = (&'static str, u64, fn(&mut Plant<InRust>));

const FAULTS: [Fault; 8] = [
    ("a new set-point every minute", 60, enter_set_point),
    ("a new set-point every second", 1, enter_set_point),
    ("the witness restarts every second", 1, |plant| plant.restart(3)),
    ("the leader resets every 15 minutes", 900, |plant| plant.restart(leader(plant))),
    ("each leader resets within a second", 1, |plant| plant.restart(leader(plant))),
    ("the leader's self-test fails once a minute", 60, |plant| plant.firmware(leader(plant)).set_self_test(false)),
    ("the work fails on both controllers", 1, |plant| plant.firmware(leader(plant)).work_failed()),
    ("a step takes 1.5 s on both controllers", 60, |plant| {
        (1..=2).for_each(|id| plant.hardware(id).time_per_step = Duration::from_millis(1500));
    }),
];

#[test]
fn the_manual_shows_the_loop_of_the_front_page_in_40_lines() {
    let block = |text: &'static str, start: &str| text.split_once(start).unwrap().1.split_once("```").unwrap().0;
    let shown = block(include_str!("../../../../docs/own-firmware.md"), "```rust\n");
    assert!(shown.lines().count() <= 40);

    let compiled = block(include_str!("../../../../core/src/lib.rs"), "```no_run\n").lines();
    let visible: Vec<_> = compiled.filter(|line| !line.starts_with("//! #")).collect();
    assert_eq!(visible.join("\n"), quote(shown, "//! ") + "//! ");
}

#[test]
fn the_header_shows_this_loop() {
    let source = include_str!("../../../ffi/examples/pump/pump.c");
    let functions = &source[source.find("enum {").unwrap()..];
    assert!(include_str!("../../../ffi/symphony.h").contains(&quote(functions, "//     ")));
}

#[test]
fn lifetimes() {
    let table = FAULTS.map(measure).concat();
    println!("{table}");
    assert!(include_str!("../../../../docs/firmware.md").contains(&table), "docs/firmware.md has another table");
}

/// Finds the longest turn that does no harm in any seed, in steps of 10 ms.
#[test]
fn longest_turn() {
    let is_harmless = |millis: &u64| (0..72).all(|seed| survives_turns(seed, millis * 1000));
    let longest = (90..).step_by(10).take_while(is_harmless).last().unwrap();
    println!("turns of up to {longest} ms stop no output, and raise no alarm");

    let checklist = include_str!("../../../../docs/own-firmware.md");
    let allowed = checklist.split_once("a turn may take ").unwrap().1.split_once(" ms").unwrap().0;
    assert!(allowed.parse::<u64>().unwrap() <= longest);
}

/// Returns whether the pump runs without a break, beside new set-points: first without an alarm, and then without one
/// of the boards. The turns of all boards take up to `micros`.
fn survives_turns(seed: u64, micros: u64) -> bool {
    let mut plant = Plant::<InRust>::pumping(seed);

    // The turns are equal, differ a little, or differ much. A board spends them in its step, its self-test, or asleep.
    let shortest = micros * [100, 95, 80, 50][seed as usize % 4] / 100;
    let activity = seed / 4 % 3;
    let tenths_per_value = [10, 400][seed as usize / 12 % 2];
    let run = |plant: &mut Plant<InRust>, seconds: u64| {
        for tenth in 1..=seconds * 10 {
            for id in 1..=3 {
                let time = Duration::from_micros(plant.dice.within(shortest..=micros));
                match activity {
                    0 if id != 3 => plant.hardware(id).time_per_step = time,
                    0 | 1 => plant.hardware(id).time_per_test = time,
                    _ => plant.hardware(id).fixed_sleep = Some(time),
                }
            }
            if tenth % tenths_per_value == 0 {
                enter_set_point(plant);
            }
            plant.pass(Duration::from_millis(100));
        }
    };

    run(&mut plant, 600);
    let mut alarms = (1..=3).flat_map(|id| plant.firmware(id).view().alarms);
    if !plant.has_pumped(1, 600) || alarms.any(|alarm| !matches!(alarm, Alarm::FlashWears { .. })) {
        return false;
    }

    let dead = seed as u16 / 24 + 1;
    plant.running.remove(&dead);
    run(&mut plant, 330);
    plant.has_pumped(if dead == 1 { 2 } else { 1 }, 300)
}

fn a_board_is_replaced_as_described<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    let members = [Member::voter(1).with_priority(1), Member::voter(2), Member::witness(4)];
    let start_with_new_list = |plant: &mut Plant<F>, id| {
        let settings = Settings { members: members.to_vec(), join: true, ..plant.settings(id) };
        plant.start(&settings);
        plant.wait(10);
    };

    plant.running.remove(&3);
    start_with_new_list(&mut plant, 4);
    (1..=2).for_each(|id| plant.firmware(id).replace_member(3, Member::witness(4)));
    plant.wait(10);
    (1..=2).for_each(|id| start_with_new_list(&mut plant, id));
    plant.wait(90);
    assert!(!plant.has_lamp_on());

    plant.running.remove(&1);
    plant.wait(10);
    assert!(plant.has_pumped(2, 5));
}

/// Returns the table's row for a fault, from the saves in its second hour.
fn measure((name, seconds, happen): Fault) -> String {
    let mut plant = Plant::pumping(1);
    enter_set_point(&mut plant);
    plant.wait(1);

    for _hour in 0..2 {
        for id in 1..=3 {
            plant.hardware(id).writes = 0;
        }
        for _ in 0..3600 / seconds {
            happen(&mut plant);
            plant.pass(Duration::from_secs(seconds));
        }
    }

    let erasures_per_hour = |id| {
        let hardware = plant.hardware(id);
        hardware.writes as f64 * hardware.pages_per_write
    };
    let healthy = (1..=3).filter(|id| plant.hardware(*id).starts == 1);
    let days = f64::from(2 * Wiring::ERASURES) / healthy.map(erasures_per_hour).fold(0.0, f64::max) / 24.0;
    assert!(days > if plant.has_lamp_on() { 10.0 } else { 365.0 }, "{name}: {days} days");

    let life = if days < 365.0 { format!("{days:.0} days") } else { format!("{:.1} years", days / 365.0) };
    format!("| {name} | {life} | {} |\n", if plant.has_lamp_on() { "yes" } else { "no" })
}

fn leader(plant: &Plant<InRust>) -> u16 {
    (1..=2).max_by_key(|id| plant.hardware(*id).closed.last().map(|closed| closed.end)).unwrap()
}

fn enter_set_point(plant: &mut Plant<InRust>) {
    let set_point = plant.dice.next() as u16;
    plant.hardware(leader(plant)).keypad = Some(set_point);
}

fn quote(code: &str, prefix: &str) -> String {
    code.lines().map(|line| format!("{prefix}{line}").trim_end().to_owned() + "\n").collect()
}
