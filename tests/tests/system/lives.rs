//! Seeded stories in which nobody presses "Check now": products come one by one, a rule and a whole shop overlap them,
//! and faults hit a check between its prices and its result.
//!
//! - `script`: what happens. `oracle`: what must come of it, by no code of the program.
//! - `functions`: lives a script on the decisions of `model`. `cluster`, `shop`: on real processes and servers.
//!
//! `LIVES=0..2000` and `CLUSTER_LIVES=0..8` name the seeds.

mod cluster;
mod functions;
mod oracle;
mod script;
mod shop;

use std::{env, ops::Range};

use libtest_mimic::Trial;
use symphony_tests::{cluster::programs, contract::block_on, servers::trial};

use self::script::Script;

const STEPS_ON_FUNCTIONS: usize = 30;
const STEPS_ON_CLUSTER: usize = 16;

pub(crate) fn trials() -> Vec<Trial> {
    let servers = programs(&[]);
    let mut trials = vec![
        trial("lives::on_the_functions", &[], on_functions),
        trial("lives::a_check_whose_result_the_queue_has_not_taken_is_repeated", &servers, || {
            block_on(cluster::untaken_result());
        }),
        trial("lives::products_that_were_added_apart_are_one_round_and_their_sale_one_mail", &servers, || {
            block_on(cluster::one_round());
        }),
    ];

    // Each of these takes a minute or two, so they run only on request.
    if let Some(seeds) = seeds("CLUSTER_LIVES") {
        trials.push(trial("lives::a_check_whose_result_never_arrives_is_repeated", &servers, || {
            block_on(cluster::vanished_result());
        }));
        trials.extend(
            seeds.map(|seed| trial(&format!("lives::on_a_cluster_{seed}"), &servers, move || on_cluster(seed))),
        );
    }
    trials
}

fn on_functions() {
    for seed in seeds("LIVES").unwrap_or(0..20) {
        let script = Script::new(seed, STEPS_ON_FUNCTIONS);
        oracle::compare(&script, functions::live(&script));
    }
}

fn on_cluster(seed: u64) {
    let script = Script::new(seed, STEPS_ON_CLUSTER);
    oracle::compare(&script, block_on(cluster::live(&script)));
}

fn seeds(variable: &str) -> Option<Range<u64>> {
    let text = env::var(variable).ok()?;
    let (first, end) = text.split_once("..").expect("seeds are a range such as 7..8");
    Some(first.parse().unwrap()..end.parse().unwrap())
}
