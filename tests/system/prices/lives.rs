//! The [lives](../../quick/lives.rs) on real processes and servers. `CLUSTER_LIVES=0..8` names the seeds.

mod cluster;
#[path = "../../quick/lives/oracle.rs"]
mod oracle;
#[path = "../../quick/lives/script.rs"]
mod script;
mod shop;

use libtest_mimic::Trial;
use symphony_tests::{cluster::programs, runtime::block_on, servers::trial};

use self::script::{Script, seeds};

const STEPS_ON_CLUSTER: usize = 16;

pub(crate) fn trials() -> Vec<Trial> {
    let servers = programs(&[]);
    let mut trials = vec![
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

fn on_cluster(seed: u64) {
    let script = Script::new(seed, STEPS_ON_CLUSTER);
    oracle::compare(&script, block_on(cluster::live(&script)));
}
