//! Applies renames and removals of sites to their items, and warns when configuration files disagree.

use std::time::Duration;

use symphony_model::definition::Source;
use tokio::time::Instant;

use crate::{
    WebState,
    leader::{retention::in_steps, task::LeaderTask},
};

/// Time between searches for renamed and removed sites.
const EVERY: Duration = Duration::from_secs(1);

/// Time for which files may differ without a warning, as they do while processes restart one after the other.
const WARN_AFTER: Duration = Duration::from_secs(5);

/// Carries out renames and removals, forgets the files of former members, and warns of files that disagree, while this
/// node leads, until dropped.
pub(crate) async fn run(web: WebState) {
    let mut task = LeaderTask::new(&web, EVERY, "cannot carry out a change of a site; trying again");
    let mut known = Vec::new();
    let mut warn_at = None;
    loop {
        let token = task.next().await;
        let cycle = async {
            let defined = web.definitions.current().await?;
            let is_former =
                |id: &&String| Source::node(id).is_some_and(|n| n != token.holder && !web.leadership.is_member(n));
            for id in defined.nodes.keys().filter(is_former).collect::<Vec<_>>() {
                web.database.forget_source(&token, id).await?;
            }
            web.scheduler.find_silent_sources(&token).await?;
            let found = web.disagreements(&defined);
            drop(defined);
            if found != known {
                known = found;
                warn_at = Some(Instant::now() + WARN_AFTER);
            } else if warn_at.take_if(|at| *at <= Instant::now()).is_some() {
                known.iter().for_each(|disagreement| tracing::warn!("configuration files disagree: {disagreement}"));
            }
            in_steps(|| web.database.settle_definitions(&token)).await
        };
        let result = Box::pin(cycle).await;
        task.finish(&token, result);
    }
}
