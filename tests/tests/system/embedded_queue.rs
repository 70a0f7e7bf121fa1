//! Runs the broker contract against the embedded broker.

use libtest_mimic::Trial;
use symphony_tests::{
    contract::{block_on, broker::PROMISES},
    servers::trial,
};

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
