//! Reports the failover that has made this node the leader. A planned hand-over causes no notice.

use std::time::Duration;

use symphony_cluster::operate::{Cluster, History};
use symphony_config::LeaderMails;
use symphony_faults::{LeaderHistory, wording::from_mail};
use symphony_model::{
    alert::Recipients,
    records::{Leader, Token},
};
use symphony_notify::wording::new_leader;
use symphony_store::DatabaseError;

use super::as_over_http;
use crate::{WebState, leader::task::LeaderTask, leadership::mail::LeaderMail};

/// Time between two searches in the history of leaders.
const EVERY: Duration = Duration::from_secs(1);
/// Most searches in each term. One is not enough, because a leader that has handed over announces its reason only afterwards.
const LOOKS_MAX: u32 = 10;

/// Runs until dropped. `mails` is the setting that the promotion has.
pub(crate) async fn report(web: WebState, cluster: Cluster, mails: LeaderMails) {
    // Assume a predecessor. Without one there was no failover, and the search below finds nothing to report.
    let has_predecessor = true;
    if LeaderMail::decide(mails, has_predecessor) != LeaderMail::AfterFailover {
        return;
    }

    let mut task = LeaderTask::new(&web, EVERY, "cannot report the failover; trying again");
    let mut term = None;
    let mut looks_left = 0;
    loop {
        let token = task.next().await;
        if term.replace(token.term) != Some(token.term) {
            looks_left = LOOKS_MAX;
        }
        if looks_left == 0 {
            continue;
        }

        let Some(reason) = reason_of_failover(&web, &cluster, token.term).await else {
            looks_left -= 1;
            continue;
        };
        let result = add_notice(&web, &token, &reason).await;
        if result.is_ok() {
            looks_left = 0;
        }
        task.finish(&token, result);
    }
}

async fn reason_of_failover(web: &WebState, cluster: &Cluster, term: u64) -> Option<String> {
    cluster.change_in(term).await?;
    let history = History { changes: cluster.known_history(), missing: Vec::new(), events: Vec::new() };
    let history: LeaderHistory = as_over_http(history)?;
    history.single_failover(term, web.config.mail.fault_after).map(str::to_owned)
}

async fn add_notice(web: &WebState, token: &Token, reason: &str) -> Result<(), DatabaseError> {
    let leader = Leader { token: token.clone(), url: web.leadership.current().leader_url.unwrap_or_default() };
    let notice = from_mail(new_leader(&leader, Some(reason)), None);
    web.database.report(token, &format!("leader-{}", token.term), &notice, &Recipients::default()).await
}
