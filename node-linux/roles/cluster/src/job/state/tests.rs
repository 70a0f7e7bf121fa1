//! Tests of the rules for reluctance, with time as an argument.

use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn with_check(scope: CheckScope) -> State {
    let settings = config::Node { check: Some("true".to_owned()), check_scope: scope, ..config::Node::default() };
    with_program(settings)
}

fn with_program(settings: config::Node) -> State {
    let mut state = State::new(Arc::new(settings));
    state.add_program(Instant::now());
    state
}

impl State {
    fn is_reluctant(&self, now: Instant) -> bool {
        self.reluctance(now).is_some()
    }
}

fn count(state: &mut State, now: Instant, results: &[bool]) {
    for passes in results {
        state.count_check(now, state.current_run(), if *passes { Ok(()) } else { Err("no".to_owned()) });
    }
}

fn start(state: &mut State, now: Instant) {
    state.launch(now, 1);
    state.start(now);
}

#[test]
fn only_results_in_a_row_change_the_health() {
    let mut state = with_check(CheckScope::Node);
    let now = Instant::now();
    assert!(state.is_reluctant(now));
    for (results, is_reluctant) in [
        (&[true][..], false),
        (&[false, false, true, false, false], false),
        (&[false], true),
        (&[true, false, true], true),
        (&[true], false),
    ] {
        count(&mut state, now, results);
        assert_eq!(state.is_reluctant(now), is_reluctant, "{results:?}");
    }
}

#[test]
fn the_grace_ends_with_its_time_or_with_the_first_pass() {
    for (later, results) in [(31, &[false; 3][..]), (2, &[true, false, false, false])] {
        let mut state = with_check(CheckScope::Program);
        let now = Instant::now();
        assert!(!state.is_reluctant(now));
        start(&mut state, now);
        count(&mut state, now + SECOND, &[false; 10]);
        assert_eq!(state.failure_of_run(), None);
        count(&mut state, now + later * SECOND, results);
        assert!(state.failure_of_run().is_some());
    }
}

#[test]
fn without_a_program_the_grace_begins_with_each_leadership() {
    let settings = config::Node { check: Some("true".to_owned()), ..config::Node::default() };
    let mut state = State::new(Arc::new(settings));
    let mut now = Instant::now();
    for term in [1, 2] {
        count(&mut state, now, &[true, true]);
        state.lead(now, Some(term));
        count(&mut state, now + SECOND, &[false; 10]);
        assert_eq!(state.reluctance(now), None);
        now += 31 * SECOND;
        count(&mut state, now, &[false; 3]);
        assert_eq!(state.reluctance(now), Some(CHECK_FAILED));
        state.lead(now, None);
    }
}

#[test]
fn a_repair_starts_a_program_that_has_finished_or_is_about_to() {
    for is_early in [false, true] {
        let mut state = with_program(config::Node::default());
        let now = Instant::now();
        start(&mut state, now);
        state.begin_stop(now, "its first process has ended");
        state.call(now, is_early);
        state.end(now, RunEnd::Finished);
        assert_eq!(state.finished_term(), (!is_early).then_some(1));
        state.call(now, true);
        assert_eq!(state.finished_term(), None);
    }
}

#[test]
fn a_slow_or_repeated_failure_makes_a_node_reluctant_for_longer() {
    let mut state = with_program(config::Node::default());
    let mut now = Instant::now();
    for (runs_for, reluctant_for) in [(1, 60), (1, 120), (300, 3000), (1, 3600)] {
        start(&mut state, now);
        now += runs_for * SECOND;
        state.end(now, RunEnd::Failed("exit status: 1".to_owned()));
        now += reluctant_for * SECOND;
        assert!(state.is_reluctant(now - SECOND) && !state.is_reluctant(now), "{reluctant_for}");
    }
}

#[test]
fn a_call_suspends_the_reluctance_and_a_repair_ends_it() {
    for is_repaired in [false, true] {
        let mut state = with_program(config::Node::default());
        let now = Instant::now();
        start(&mut state, now);
        state.end(now, RunEnd::Failed("exit status: 1".to_owned()));
        state.call(now + SECOND, is_repaired);
        assert!(!state.is_reluctant(now));
        assert_eq!(state.is_reluctant(now + SECOND), !is_repaired);
    }
}
