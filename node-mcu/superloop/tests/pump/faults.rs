//! The whole firmware, with faults of its hardware and with mistakes that compile.

use std::task::Poll;

use symphony_raft::{Alarm, ChangeError, Duration, NodeId, Stall, Timing, ValueError, WorkFailure};
use symphony_superloop::Board;

use crate::{
    firmware::{Firmware, Order, Settings},
    hardware::{NOW, Wiring},
    plant::Plant,
};

crate::in_both_languages!(10:
    the_standby_pumps_for_ten_minutes_beside_a_dead_leader,
    a_renewal_reaches_the_timer_before_the_loop_sleeps,
    the_set_point_survives_a_failover_and_a_stale_entry_does_not,
    a_value_that_no_majority_has_saved_is_not_used,
    a_new_value_in_every_turn_does_not_stop_the_pump,
    a_write_that_cannot_succeed_says_why,
    failed_work_moves_to_a_standby_that_the_leader_cannot_hear,
    the_lamps_stay_on_while_the_sensor_of_the_standby_is_broken,
    a_hand_over_waits_for_the_relay_but_not_for_the_lease,
    a_hand_over_waits_for_a_timer_that_is_never_cleared,
    the_work_leaves_a_program_that_stops_asking_for_it,
    a_transfer_after_each_failure_gets_a_backoff_and_an_alarm,
    a_tick_that_stops_during_an_erasure_closes_no_second_relay,
    a_tick_that_wraps_raises_an_alarm_and_prolongs_no_backoff,
    storage_of_any_speed_lets_the_pump_run_or_raises_an_alarm,
    a_slow_save_is_named_for_ten_minutes,
    only_the_first_save_of_a_new_board_may_be_slow,
    a_send_that_waits_is_named,
    work_that_blocks_is_named_for_ten_minutes,
    failed_saves_raise_an_alarm_and_are_repeated_rarely,
    power_failures_during_saves_retire_no_board,
    erased_keys_and_random_numbers_are_refused,
);

impl<F: Firmware> Plant<F> {
    /// Returns a plant whose controller 1 drives the pump.
    pub(crate) fn pumping(seed: u64) -> Self {
        let mut plant = Self::switched_off(seed);
        plant.start_all(Timing::ETHERNET);
        plant.wait(60);
        assert!(plant.has_pumped(1, 5) && !plant.has_lamp_on());
        plant
    }

    pub(crate) fn start_all(&mut self, timing: Timing) {
        for id in 1..=3 {
            let settings = Settings { timing, ..self.settings(id) };
            self.start(&settings);
            self.wait(0);
        }
    }

    pub(crate) fn restart(&mut self, id: u16) {
        let settings = self.settings(id);
        self.start(&settings);
    }

    /// Lets these seconds and a random moment pass, and checks that two relays were never closed at once.
    #[track_caller]
    pub(crate) fn wait(&mut self, seconds: u64) {
        let moment = Duration::from_micros(self.dice.within(0..=300_000));
        self.pass(Duration::from_secs(seconds) + moment);
        for one in &self.hardware(1).closed {
            for two in &self.hardware(2).closed {
                assert!(one.end <= two.start || two.end <= one.start, "two outputs: {one:?} and {two:?}");
            }
        }
    }

    /// Returns whether a relay was closed for the last seconds, without a break.
    pub(crate) fn has_pumped(&self, id: u16, seconds: u64) -> bool {
        let since = NOW.get() - Duration::from_secs(seconds);
        self.hardware(id).closed.last().is_some_and(|closed| closed.start <= since && NOW.get() < closed.end)
    }

    /// Returns the share of the last seconds in which a relay was closed.
    pub(crate) fn pumping_share(&self, id: u16, seconds: u64) -> f64 {
        let since = NOW.get() - Duration::from_secs(seconds);
        let hardware = self.hardware(id);
        let micros =
            hardware.closed.iter().map(|closed| (closed.end.min(NOW.get()) - closed.start.max(since)).as_micros());
        micros.sum::<u64>() as f64 / (seconds as f64 * 1e6)
    }

    pub(crate) fn has_lamp_on(&self) -> bool {
        self.running.keys().any(|id| self.hardware(*id).is_lamp_on)
    }

    pub(crate) fn has_alarm(&self, id: u16, alarm: Alarm) -> bool {
        self.firmware(id).view().alarms.contains(&alarm)
    }

    pub(crate) fn replace_control(&mut self, id: u16, control: fn(&mut F, &mut Wiring)) {
        let mut board = self.wiring(id);
        let unit = self.running.get_mut(&id).unwrap();
        unit.control = Box::new(move |firmware| control(&mut firmware.borrow_mut(), &mut board));
    }
}

fn the_standby_pumps_for_ten_minutes_beside_a_dead_leader<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.running.remove(&1);
    plant.wait(603);
    assert!(plant.has_pumped(2, 600));
    assert!(plant.has_alarm(2, Alarm::MemberSilent { node: NodeId(1) }));
}

fn a_renewal_reaches_the_timer_before_the_loop_sleeps<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::switched_off(seed);
    // Without the stop time, a lease is shorter than two heartbeat intervals.
    plant.start_all(Timing { heartbeat_interval: Duration::from_millis(75), ..Timing::LOCAL });
    plant.wait(60);

    for _ in 0..300 {
        plant.pass(Duration::from_millis(1));
        let reserve = plant.hardware(1).closed.last().unwrap().end - NOW.get();
        assert!(reserve > Duration::from_millis(50), "{reserve:?}");
    }
}

fn the_set_point_survives_a_failover_and_a_stale_entry_does_not<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(2).keypad = Some(900);
    plant.hardware(1).keypad = Some(200);
    plant.wait(2);
    assert_eq!(plant.hardware(1).set_point, 200);
    assert!(plant.has_pumped(1, 5), "a save does not open the relay");

    plant.running.remove(&1);
    plant.wait(10);
    assert_eq!(plant.hardware(2).set_point, 200);
}

fn a_value_that_no_majority_has_saved_is_not_used<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(1).keypad = Some(200);
    plant.wait(2);

    plant.hardware(2).is_storage_broken = true;
    plant.hardware(3).is_storage_broken = true;
    plant.hardware(1).keypad = Some(900);
    plant.wait(45);
    assert!(plant.has_pumped(1, 45));
    assert_eq!(plant.hardware(1).set_point, 200);
    assert_eq!(plant.firmware(1).write_status(), Poll::Ready(Err(ValueError::Unconfirmed)));
}

fn a_new_value_in_every_turn_does_not_stop_the_pump<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.replace_control(1, |firmware, board| {
        firmware.control();
        firmware.write_value(&board.now().as_micros().to_le_bytes()[..2]);
    });
    plant.wait(10);
    let earlier = plant.hardware(1).set_point;
    plant.wait(1);
    assert!(plant.has_pumped(1, 11));
    assert_ne!(plant.hardware(1).set_point, earlier);
}

fn a_write_that_cannot_succeed_says_why<F: Firmware>(seed: u64) {
    let plant = Plant::<F>::pumping(seed);
    plant.firmware(1).write_value(&[1; 500]);
    assert_eq!(plant.firmware(1).write_status(), Poll::Ready(Err(ValueError::Refused(ChangeError::ValueTooLong))));
    plant.firmware(2).write_value(&[1]);
    assert_eq!(plant.firmware(2).write_status(), Poll::Ready(Err(ValueError::NotLeader)));
}

fn failed_work_moves_to_a_standby_that_the_leader_cannot_hear<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.cuts.extend([(1, 2), (2, 1)]);
    plant.wait(3);
    plant.hardware(1).is_sensor_broken = true;
    plant.wait(120);
    assert!(plant.has_pumped(2, 110) && plant.hardware(1).is_lamp_on);
}

fn the_lamps_stay_on_while_the_sensor_of_the_standby_is_broken<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(2).is_sensor_broken = true;
    plant.wait(900);
    assert!(plant.hardware(1).is_lamp_on && plant.hardware(2).is_lamp_on);

    plant.hardware(2).is_sensor_broken = false;
    plant.wait(60);
    assert!(!plant.has_lamp_on());
}

fn a_hand_over_waits_for_the_relay_but_not_for_the_lease<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.firmware(1).transfer();
    plant.wait(1);
    let gap = plant.hardware(2).closed.last().unwrap().start - plant.hardware(1).closed.last().unwrap().end;
    assert!(gap < Duration::from_millis(400), "{gap:?}");
}

fn a_hand_over_waits_for_a_timer_that_is_never_cleared<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.running.remove(&1);
    plant.replace_control(2, |firmware, board| {
        if let Order::Run { remaining, .. } = firmware.work() {
            board.run_pump_for(remaining);
        }
    });
    plant.wait(10);
    assert!(plant.has_pumped(2, 5));

    plant.restart(1);
    plant.wait(300);
    assert!(plant.has_pumped(1, 5));
}

fn the_work_leaves_a_program_that_stops_asking_for_it<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.replace_control(1, |_, _| {});
    plant.wait(60);
    assert!(plant.has_pumped(2, 50) && plant.has_alarm(1, Alarm::WorkFailed(WorkFailure::Dropped)));
}

fn a_transfer_after_each_failure_gets_a_backoff_and_an_alarm<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    for id in [1, 2] {
        plant.replace_control(id, |firmware, _| {
            if let Order::Run { .. } = firmware.work() {
                firmware.transfer();
            }
        });
    }
    plant.wait(600);
    let writes = plant.hardware(3).writes;
    assert!(writes < 100, "{writes} saves on the witness");
    assert!(plant.has_alarm(1, Alarm::WorkFailed(WorkFailure::Error)));
}

fn a_tick_that_stops_during_an_erasure_closes_no_second_relay<F: Firmware>(seed: u64) {
    for erasure in [300, 900, 1100, 1500, 4000] {
        let mut plant = Plant::<F>::pumping(seed);
        plant.hardware(1).erasure = Duration::from_millis(erasure);
        plant.hardware(1).keypad = Some(200);
        plant.wait(60);
    }
}

fn a_tick_that_wraps_raises_an_alarm_and_prolongs_no_backoff<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::switched_off(seed);
    plant.hardware(1).tick_offset = u32::MAX - 100_000;
    plant.start_all(Timing::ETHERNET);
    plant.wait(60);
    plant.firmware(1).work_failed();
    plant.wait(60);
    assert!(plant.has_alarm(1, Alarm::ClockWentBack));

    plant.running.remove(&2);
    plant.wait(15);
    assert!(plant.has_pumped(1, 5));
}

fn storage_of_any_speed_lets_the_pump_run_or_raises_an_alarm<F: Firmware>(seed: u64) {
    for timing in [Timing::LOCAL, Timing::ETHERNET] {
        for micros in [100, 400, 700, 1000, 2000, 4000, 5000, 7000, 10_000, 30_000] {
            let mut plant = Plant::<F>::switched_off(seed);
            for id in 1..=3 {
                plant.hardware(id).time_per_byte = Duration::from_micros(micros);
            }
            plant.start_all(timing);
            plant.wait(90);

            let is_pumping = plant.has_pumped(1, 10) || plant.has_pumped(2, 10);
            assert!(is_pumping || plant.has_lamp_on(), "{micros} µs a byte with {timing:?}");
            // A record has about 100 bytes.
            if timing == Timing::ETHERNET && micros <= 5000 {
                assert!(is_pumping && !plant.has_lamp_on(), "{micros} µs a byte");
            }
        }
    }
}

fn a_slow_save_is_named_for_ten_minutes<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(2).time_per_byte = Duration::from_millis(10);
    plant.hardware(1).keypad = Some(200);
    plant.wait(590);
    assert!(plant.has_alarm(2, Alarm::LoopStalled(Stall::Save)));
    plant.wait(30);
    assert!(!plant.has_lamp_on());
}

fn only_the_first_save_of_a_new_board_may_be_slow<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::switched_off(seed);
    (1..=3).for_each(|id| plant.hardware(id).time_per_page = Duration::from_millis(1300));
    plant.start_all(Timing::ETHERNET);
    plant.wait(60);
    assert_eq!(plant.hardware(1).erasures, 1);
    assert!(plant.has_pumped(1, 5) && !plant.has_lamp_on());

    plant.hardware(3).time_per_byte = Duration::from_millis(20);
    plant.restart(3);
    plant.wait(10);
    assert!(plant.has_alarm(3, Alarm::LoopStalled(Stall::Save)));
}

fn a_send_that_waits_is_named<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(1).time_per_send = Duration::from_millis(1800);
    plant.wait(30);
    assert!(plant.has_alarm(1, Alarm::LoopStalled(Stall::Send)) && plant.hardware(1).is_lamp_on);
}

fn work_that_blocks_is_named_for_ten_minutes<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(1).busy_until = NOW.get() + Duration::from_secs(10);
    plant.wait(600);
    assert_eq!(plant.firmware(1).view().alarms, [Alarm::LoopStalled(Stall::Other)]);
    plant.wait(20);
    assert!(!plant.has_lamp_on());
}

fn failed_saves_raise_an_alarm_and_are_repeated_rarely<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    plant.hardware(2).is_storage_broken = true;
    plant.restart(3);
    plant.wait(600);
    assert!(plant.has_alarm(1, Alarm::CannotSave { node: NodeId(2) }));
    assert!(plant.hardware(2).writes < 40);

    plant.hardware(2).is_storage_broken = false;
    plant.wait(90);
    assert!(!plant.has_lamp_on());
}

fn power_failures_during_saves_retire_no_board<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::pumping(seed);
    for _ in 0..60 {
        let id = plant.dice.within(1..=3) as u16;
        plant.hardware(id).bytes_until_power_fails = Some(plant.dice.within(1..=250) as usize);
        plant.restart(id);
        plant.wait(3);
        plant.hardware(id).bytes_until_power_fails = None;
        plant.restart(id);
        plant.wait(3);
    }
    plant.wait(900);
    assert!(!plant.has_lamp_on());
}

fn erased_keys_and_random_numbers_are_refused<F: Firmware>(seed: u64) {
    let mut plant = Plant::<F>::switched_off(seed);
    let right = plant.settings(1);
    for blank in [0, u64::MAX] {
        assert!(F::start(&Settings { key: blank as u8, ..right.clone() }, plant.wiring(1)).is_none());
        assert!(F::start(&Settings { salt: blank, ..right.clone() }, plant.wiring(1)).is_none());
        assert!(F::start(&Settings { seed: blank, ..right.clone() }, plant.wiring(1)).is_none());
    }
    assert!(F::start(&right, plant.wiring(1)).is_some());
}
