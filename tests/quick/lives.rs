//! Seeded stories in which nobody presses "Check now": products come one by one, a rule and a whole shop overlap them,
//! and faults hit a check between its prices and its result.
//!
//! - `script`: what happens. `oracle`: what must come of it, by no code of the program.
//! - `functions`: lives a script on the decisions of `model`. The test `system` lives it on a cluster.
//!
//! `LIVES=0..2000` names the seeds.

mod functions;
mod oracle;
#[allow(dead_code, reason = "the cluster needs more of a script")]
mod script;

use self::script::{Script, seeds};

const STEPS: usize = 30;

#[test]
fn on_the_functions() {
    for seed in seeds("LIVES").unwrap_or(0..20) {
        let script = Script::new(seed, STEPS);
        oracle::compare(&script, functions::live(&script));
    }
}
