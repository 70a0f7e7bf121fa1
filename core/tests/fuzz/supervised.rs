//! The supervised node, which the program and both drivers run, breaks no safety rule either.

use std::cell::{LazyCell, RefCell};

use super::{Inputs, search};
use crate::common::fuzz::{
    failure,
    inputs::{
        STEP_SIZE, noise,
        reports::{REPORTS, Readers},
    },
    rng::Rng,
    supervised::{play, situations},
};

#[test]
fn one_node_works_at_a_time_and_hand_overs_are_final() {
    search(&|input| drop(play(input)), Vec::new(), cluster_inputs);
}

#[test]
fn the_default_inputs_reach_every_situation_three_times() {
    let missing = RefCell::new(situations::required().repeat(3));
    let target = |input: &[u8]| {
        let mut reached = play(input);
        missing.borrow_mut().retain(|situation| reached.extract_if(.., |other| other == situation).count() == 0);
    };

    for input in cluster_inputs(0) {
        // The test of these inputs reports a broken rule.
        if failure::attempt(&target, &input).is_err() || missing.borrow().is_empty() {
            return;
        }
    }
    panic!("reached too rarely: {:?}", missing.borrow());
}

#[test]
fn no_report_does_harm() {
    let readers = LazyCell::new(Readers::new);
    let target = |input: &[u8]| drop(readers.read(u16::from_le_bytes(input.try_into().unwrap())));
    search(&target, Vec::new(), |_| (0..REPORTS).map(|report| report.to_le_bytes().to_vec()).collect());
}

#[test]
fn the_reports_reach_a_supervisor() {
    let readers = Readers::new();
    let without_report = readers.read(0);
    assert!((1..REPORTS).any(|report| readers.read(report) != without_report));
}

fn cluster_inputs(seed: u64) -> Inputs {
    const INPUTS: usize = 120;
    const STEPS: usize = 10;
    let mut rng = Rng::new(seed, 6);
    (0..INPUTS).map(|_| noise(STEPS * STEP_SIZE, &mut rng)).collect()
}
