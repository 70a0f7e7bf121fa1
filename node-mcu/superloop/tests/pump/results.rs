//! The firmware's own loop, with faults that only their result gives away.

use symphony_raft::{Alarm, Duration, NodeId, Stall, WorkFailure};
use symphony_superloop::Board;

use crate::{
    drivers::Quality,
    firmware::{Firmware, Order},
    hardware::{NOW, Wiring},
    plant::Plant,
};

crate::in_both_languages!(2:
    a_step_of_any_length_lets_the_pump_run_or_is_named,
    a_standby_whose_loop_is_too_slow_for_a_leader_says_so,
    a_standby_whose_tick_stands_is_named,
    a_lossy_witness_is_named_for_ten_minutes,
    a_lossy_link_between_the_followers_is_named,
    a_member_that_misses_the_value_is_named,
    a_member_that_misses_every_other_value_is_named,
    frequent_values_and_a_member_that_catches_up_name_nobody,
    a_member_that_answers_too_late_for_the_timer_is_named,
    a_little_loss_beside_short_steps_raises_no_alarm,
    one_failed_self_test_of_the_leader_is_failed_work,
    one_failed_self_test_of_the_standby_shows_for_a_while,
    a_restart_loop_costs_few_saves_and_delays_no_value_or_vote,
    a_witness_that_spares_its_flash_still_elects,
);

const LOSSY: Quality = Quality { loss_per_mille: 300, delay: std::time::Duration::ZERO, loses_long: false };

fn a_step_of_any_length_lets_the_pump_run_or_is_named<F: Firmware>(seed: u64) {
    for millis in [100, 200, 300, 330, 375, 450, 500, 700, 1000, 3000] {
        let mut plant = Plant::<F>::pumping(seed);
        plant.hardware(1).time_per_step = Duration::from_millis(millis);
        plant.wait(60);

        let is_named = plant.has_alarm(1, Alarm::LoopStalled(Stall::Other));
        assert!(if millis <= 300 { plant.has_pumped(1, 50) && !plant.has_lamp_on() } else { is_named }, "{millis} ms");
    }
}

fn a_standby_whose_loop_is_too_slow_for_a_leader_says_so<F: Firmware>(seed: u64) {
    for (id, millis, is_named) in [(2, 200, false), (2, 350, true), (3, 350, false)] {
        let mut plant = Plant::<F>::pumping(seed);
        plant.hardware(id).time_per_test = Duration::from_millis(millis);
        plant.wait(60);
        assert_eq!(plant.has_alarm(id, Alarm::LoopStalled(Stall::Other)), is_named);
    }
}

fn a_standby_whose_tick_stands_is_named<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(2).tick_stopped_at = Some(NOW.get());
    plant.wait(45);
    assert!(plant.has_alarm(1, Alarm::ClockDiffers { node: NodeId(2) }));
}

fn a_lossy_witness_is_named_for_ten_minutes<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.qualities.extend([((1, 3), LOSSY), ((3, 1), LOSSY)]);
    plant.wait(80);

    plant.qualities.clear();
    plant.wait(560);
    assert!(plant.has_alarm(1, Alarm::MemberUnreliable { node: NodeId(3) }));
    plant.wait(60);
    assert!(!plant.has_lamp_on());
}

fn a_lossy_link_between_the_followers_is_named<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.qualities.extend([((2, 3), LOSSY), ((3, 2), LOSSY)]);
    plant.wait(180);
    assert!(plant.has_alarm(1, Alarm::Unreachable { node: NodeId(2), peer: NodeId(3) }));
}

fn a_member_that_misses_the_value_is_named<F: Firmware>(seed: u64) {
    for id in [2, 3] {
        let mut plant = Plant::<F>::pumping(seed);
        plant.replace_control(1, pump_with_any_value);
        plant.qualities.insert((1, id), Quality { loses_long: true, ..Quality::default() });
        plant.firmware(1).write_value(&[1, 0]);
        plant.wait(60);
        assert_eq!(plant.firmware(1).view().alarms, [], "a short value arrives");

        plant.firmware(1).write_value(&[1; 64]);
        plant.wait(20);
        assert_eq!(plant.firmware(1).view().alarms, [Alarm::MemberUnreliable { node: NodeId(id) }]);

        plant.qualities.clear();
        plant.wait(610);
        assert_eq!(plant.firmware(1).view().alarms, []);
    }
}

fn a_member_that_misses_every_other_value_is_named<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.replace_control(1, pump_with_any_value);
    plant.qualities.insert((1, 2), Quality { loses_long: true, ..Quality::default() });
    for size in [64, 2].repeat(100) {
        plant.firmware(1).write_value(&vec![1; size]);
        plant.pass(Duration::from_millis(1100));
    }
    assert!(plant.has_alarm(1, Alarm::MemberUnreliable { node: NodeId(2) }));
}

fn frequent_values_and_a_member_that_catches_up_name_nobody<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    // A save of the standby takes half a second.
    plant.hardware(2).time_per_byte = Duration::from_millis(4);
    for second in 0..300 {
        match second {
            100 => drop(plant.running.remove(&2)),
            200 => plant.restart(2),
            _ => plant.hardware(1).keypad = Some(second),
        }
        plant.pass(Duration::from_secs(1));
        assert!(!plant.has_alarm(1, Alarm::MemberUnreliable { node: NodeId(2) }), "second {second}");
    }
}

fn a_member_that_answers_too_late_for_the_timer_is_named<F: Firmware>(seed: u64) {
    for step in (50..=300).step_by(25) {
        for witness_turn in (200..=700).step_by(50) {
            let mut plant = Plant::<F>::pumping(seed);
            (1..=2).for_each(|id| plant.hardware(id).time_per_step = Duration::from_millis(step));
            plant.hardware(3).time_per_test = Duration::from_millis(witness_turn);
            plant.wait(240);
            if plant.has_alarm(1, Alarm::MemberUnreliable { node: NodeId(3) }) {
                continue;
            }

            plant.running.remove(&1);
            plant.wait(75);
            let share = plant.pumping_share(2, 60);
            assert!(share > 0.98, "{share} with steps of {step} ms and a witness of {witness_turn} ms");
        }
    }
}

fn a_little_loss_beside_short_steps_raises_no_alarm<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(1).time_per_step = Duration::from_millis(45);
    for link in [(1, 2), (2, 1), (1, 3), (3, 1), (2, 3), (3, 2)] {
        plant.qualities.insert(link, Quality { loss_per_mille: 50, ..Quality::default() });
    }
    for minute in 0..240 {
        plant.wait(60);
        assert!(!plant.has_lamp_on(), "minute {minute}");
    }
}

fn one_failed_self_test_of_the_leader_is_failed_work<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.firmware(1).set_self_test(false);
    plant.wait(60);
    assert!(plant.has_pumped(2, 55));
    plant.wait(500);
    assert!(plant.has_alarm(1, Alarm::WorkFailed(WorkFailure::SelfTest)));
}

fn one_failed_self_test_of_the_standby_shows_for_a_while<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.firmware(2).set_self_test(false);
    plant.wait(35);
    assert!(plant.has_alarm(2, Alarm::WorkFailed(WorkFailure::SelfTest)));
    plant.wait(10);
    assert!(!plant.has_lamp_on());
}

fn a_restart_loop_costs_few_saves_and_delays_no_value_or_vote<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    for _ in 0..200 {
        plant.restart(3);
        plant.wait(1);
    }
    assert!(plant.hardware(1).writes < 50);
    assert_eq!(plant.firmware(1).view().alarms, [Alarm::KeepsRestarting { node: NodeId(3) }]);

    plant.hardware(1).keypad = Some(200);
    plant.wait(1);
    assert_eq!(plant.hardware(1).set_point, 200);
    plant.running.remove(&1);
    plant.wait(5);
    assert!(plant.has_pumped(2, 2));
}

fn a_witness_that_spares_its_flash_still_elects<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(1).keypad = Some(200);
    for id in [1, 2].repeat(200) {
        plant.wait(2);
        plant.restart(id);
    }
    assert!(plant.hardware(3).writes < 560, "{}", plant.hardware(3).writes);

    plant.running.remove(&1);
    plant.wait(30);
    assert!(plant.has_pumped(2, 10));
}

/// The pump in C fails at a value that is longer than its set-point.
fn pump_with_any_value<F: Firmware>(firmware: &mut F, board: &mut Wiring) {
    if let Order::Run { remaining, .. } = firmware.work() {
        board.run_pump_for(remaining);
    }
}
