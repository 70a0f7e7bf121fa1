//! The tutorial "Two controllers and a witness". The page must have the code and the output of these tests.

mod firmware;
mod station;

use std::{collections::BTreeMap, fmt::Write};

use embassy_time::Duration;
use symphony_raft::{Alarm, Member, MemberKind, NodeId, WorkFailure};

use self::station::Station;
use crate::{for_seeds, world::TIMEOUT};

const PAGE: &str = include_str!("../../../docs/two-controllers.md");

const MEMBERS: [Member; 3] = [Member::voter(1), Member::voter(2), Member::witness(3)];
const CONTROLLERS: [u16; 2] = [1, 2];
const WITNESS: u16 = 3;
const SPARE: u16 = 4;
const SET_POINT: u16 = 450;

/// The longest stop in a hand-over: the firmware's margin for the relay, and an election.
const HANDOVER: Duration = Duration::from_millis(20);

#[test]
fn tutorial() {
    let parts = tell(1);
    println!("{}", parts.join("\n"));
    for part in parts {
        assert!(PAGE.contains(&format!("```text\n{part}```")), "the page has other output than:\n{part}");
    }
}

#[test]
fn every_seed_gives_the_same_story() {
    for_seeds(5, |seed| drop(tell(seed)));
}

#[test]
fn the_page_quotes_the_firmware() {
    let blocks: Vec<_> = PAGE.split("```rust\n").skip(1).map(|rest| rest.split("```").next().unwrap()).collect();
    assert!(!blocks.is_empty());
    for block in blocks {
        assert!(include_str!("pump/firmware.rs").contains(block), "{block}");
    }
}

#[test]
fn the_alarm_lasts_while_the_sensor_is_broken() {
    let mut station = Station::new(1, &MEMBERS);
    station.run_for_seconds(10);
    let failing = station.driving().unwrap();

    station.boards[&failing].is_sensor_broken.set(true);
    station.run_for_seconds(1800);
    assert!(alarms(&station).contains(&(failing, Alarm::WorkFailed(WorkFailure::SelfTest))));
}

#[test]
fn a_new_leader_ignores_what_was_entered_while_it_stood_by() {
    let mut station = Station::new(1, &MEMBERS);
    enter_set_point(&mut station);
    let leader = station.driving().unwrap();

    station.boards[&other(leader)].keypad.set(Some(2 * SET_POINT));
    station.switch_off(leader);
    station.run_for_seconds(10);
    expect_driving(&station, other(leader));
}

/// Plays the tutorial, and returns the output of each part.
fn tell(seed: u64) -> [String; 8] {
    let alone = two_boards_alone(seed);
    let mut station = Station::new(seed, &MEMBERS);
    let parts =
        [enter_set_point, break_sensor, weaken_standby, cut_power, replace_witness, update_boards, break_all_sensors];
    let [started, failed, weakened, cut, replaced, updated, worn] = parts.map(|part| part(&mut station));
    [alone, started, failed, weakened, cut, replaced, updated, worn]
}

fn two_boards_alone(seed: u64) -> String {
    let mut station = Station::new(seed, &CONTROLLERS.map(Member::voter));
    station.run_for_seconds(10);
    let standby = other(station.driving().unwrap());

    station.switch_off(standby);
    station.run_for_seconds(60);
    assert_eq!(station.driving(), None);
    format!("without a witness, the standby, board {standby}, loses its power\n{}", report(&station))
}

fn enter_set_point(station: &mut Station) -> String {
    station.run_for_seconds(10);
    let before = report(station);

    station.boards[&station.driving().unwrap()].keypad.set(Some(SET_POINT));
    station.run_for_seconds(1);
    format!("{before}somebody enters {SET_POINT} kPa\n{}", report(station))
}

fn break_sensor(station: &mut Station) -> String {
    let failing = station.driving().unwrap();
    station.boards[&failing].is_sensor_broken.set(true);
    station.run_for_seconds(10);
    expect_driving(station, other(failing));
    let output = format!("the sensor of board {failing} breaks\n{}{}", stop(station, HANDOVER), report(station));

    station.boards[&failing].is_sensor_broken.set(false);
    station.run_for_seconds(600);
    output
}

fn weaken_standby(station: &mut Station) -> String {
    let leader = station.driving().unwrap();
    let standby = other(leader);
    let from = *station.address(standby).ip();
    let to = *station.address(WITNESS).ip();
    let set_faults = |station: &Station, is_broken| {
        station.boards[&standby].is_sensor_broken.set(is_broken);
        station.world.network.borrow_mut().set_cut(from, to, is_broken);
    };

    set_faults(station, true);
    station.run_for_seconds(80);
    let unreachable = Alarm::Unreachable { node: NodeId(standby), peer: NodeId(WITNESS) };
    assert!(alarms(station).contains(&(leader, unreachable)));
    assert!(alarms(station).contains(&(leader, Alarm::CannotWork { node: NodeId(standby) })));
    let output = format!("the standby loses its sensor, and its route to the witness\n{}", report(station));

    set_faults(station, false);
    station.run_for_seconds(40);
    assert_eq!(alarms(station), []);
    output
}

fn cut_power(station: &mut Station) -> String {
    let dead = station.driving().unwrap();
    station.switch_off(dead);
    station.run_for_seconds(60);
    expect_driving(station, other(dead));
    assert_eq!(alarms(station), [(other(dead), Alarm::MemberSilent { node: NodeId(dead) })]);
    let output = format!("board {dead} loses its power\n{}{}", stop(station, 2 * TIMEOUT), report(station));

    station.switch_on(dead);
    station.run_for_seconds(10);
    output
}

fn replace_witness(station: &mut Station) -> String {
    station.switch_off(WITNESS);
    station.run_for_seconds(60);
    let before = report(station);

    station.members = vec![Member::voter(1), Member::voter(2), Member::witness(SPARE)];
    station.join = true;
    station.switch_on(SPARE);
    let address = station.address(SPARE);
    for id in CONTROLLERS {
        station.call(id, async move |handle| firmware::replace_witness(handle, WITNESS, SPARE, address).await);
    }
    station.run_for_seconds(10);

    let listed = station.listed(SPARE);
    assert_eq!(listed, BTreeMap::from([(1, MemberKind::Voter), (2, MemberKind::Voter), (SPARE, MemberKind::Witness)]));
    assert_eq!(alarms(station), []);
    let stop = stop(station, Duration::MIN);
    format!("the witness breaks\n{before}board {SPARE} replaces it: {listed:?}\n{stop}{}", report(station))
}

fn update_boards(station: &mut Station) -> String {
    let mut output = String::new();
    for id in [SPARE, 1, 2] {
        station.call(id, firmware::become_follower);
        station.switch_off(id);
        station.run_for_seconds(20);

        station.switch_on(id);
        station.call(id, firmware::become_follower);
        writeln!(output, "board {id} was off for 20 s, and follows again").unwrap();
    }

    expect_driving(station, 1);
    assert_eq!(alarms(station), []);
    output + &stop(station, HANDOVER) + &report(station)
}

fn break_all_sensors(station: &mut Station) -> String {
    CONTROLLERS.iter().for_each(|id| station.boards[id].is_sensor_broken.set(true));
    // The backoff reaches its limit.
    station.run_for_seconds(300);

    let term = |station: &Station| station.handles[&SPARE].with_status(|status| status.node.term().0);
    let erasures = |station: &Station| station.boards[&SPARE].flash.cells().erasures;
    let term_before = term(station);
    let erasures_before = erasures(station);
    station.run_for_seconds(3600);

    let elections = term(station) - term_before;
    let erasures = erasures(station) - erasures_before;
    assert_eq!(elections, 0);
    format!(
        "both sensors are broken for an hour: {elections} elections, {erasures} erasures of a page\n{}",
        report(station)
    )
}

#[track_caller]
fn expect_driving(station: &Station, id: u16) {
    assert_eq!(station.driving(), Some(id));
    assert_eq!(station.boards[&id].set_point.get(), SET_POINT);
}

/// Describes the longest stop of the pump since the last call, which must not be above `limit`.
#[track_caller]
fn stop(station: &Station, limit: Duration) -> String {
    let stop = station.longest_stop();
    assert!(stop <= limit, "{} ms", stop.as_millis());
    format!("  the longest stop of the pump: {:.2} s\n", stop.as_micros() as f64 / 1e6)
}

/// Describes the pump and the alarms.
fn report(station: &Station) -> String {
    let mut text = match station.driving() {
        Some(id) => format!("  board {id} drives the pump at {} kPa\n", station.boards[&id].set_point.get()),
        None => "  nobody drives the pump\n".to_owned(),
    };
    for (id, alarm) in alarms(station) {
        writeln!(text, "  alarm on board {id}: {alarm}").unwrap();
    }
    text
}

fn alarms(station: &Station) -> Vec<(u16, Alarm)> {
    let mut all = Vec::new();
    for (id, handle) in &station.handles {
        handle.with_status(|status| all.extend(status.alarms().map(|alarm| (*id, alarm))));
    }
    all
}

const fn other(controller: u16) -> u16 {
    3 - controller
}
