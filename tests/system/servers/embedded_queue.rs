//! Runs the broker contract against the embedded broker.

use libtest_mimic::Trial;
use symphony_tests::{runtime::block_on, servers::trial};

use crate::contracts::queue::PROMISES;

pub(crate) fn trials() -> Vec<Trial> {
    let trials = PROMISES.iter().map(|(name, promise)| {
        trial(&format!("embedded: {name}"), &[], move || {
            let folder = tempfile::tempdir().unwrap();
            let url = format!("sqlite:{}", folder.path().join("queue.db").display());
            block_on(promise(url, "items".into()));
        })
    });
    trials.collect()
}
