//! Damage of the database, and what the pipeline has given up.

use std::time::Duration;

use symphony_faults::{Fault, Subject};
use symphony_notify::many;
use symphony_store::DatabaseError;
use tokio::time::timeout;

use super::entry::{ProblemEntry, ProblemKind};
use crate::WebState;

const QUEUE_TIMEOUT: Duration = Duration::from_millis(300);

pub(super) fn damage(web: &WebState) -> Option<ProblemEntry> {
    Some(ProblemEntry {
        kind: ProblemKind::Damage,
        title: "Database".to_owned(),
        cause: web.database.damage()?,
        remedy: "Stop Symphony, and restore a backup.".to_owned(),
        page: "/app/problems#damage".to_owned(),
        count: 1,
        since_ms: None,
        detail: None,
    })
}

/// Returns an entry each for the dead mails, the dead letters of one cause, and the dead files.
pub(super) async fn dead(web: &WebState) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let stored = web.database.dead_counts().await?;
    let in_queue = async { timeout(QUEUE_TIMEOUT, web.own_queue.as_ref()?.depth()).await.ok()?.ok() };
    let letters = stored.letters + in_queue.await.map_or(0, |depth| depth.dead);

    let entry = |name: &str, count: u64, cause: String| ProblemEntry {
        kind: ProblemKind::Dead,
        title: format!("Dead {name}"),
        cause,
        remedy: "Read the reasons under Problems, and press Retry when they are settled.".to_owned(),
        page: format!("/app/problems#{name}"),
        count,
        since_ms: None,
        detail: None,
    };
    let letters_entry = |Share { count, since_ms }| {
        let cause = format!("{} could not be stored.", many(count, "message"));
        ProblemEntry { since_ms, ..entry("letters", count, cause) }
    };

    let mut entries =
        vec![entry("mails", stored.mails, format!("{} could not be sent.", many(stored.mails, "notice")))];
    entries.extend(share_by_cause(letters, &web.faults.borrow()).into_iter().map(letters_entry));
    entries.push(entry(
        "files",
        stored.files,
        format!("{} could not be fetched or stored.", many(stored.files, "file")),
    ));
    entries.retain(|entry| entry.count > 0);
    Ok(entries)
}

/// The dead letters of one cause.
#[derive(Debug, PartialEq, Eq)]
struct Share {
    count: u64,
    since_ms: Option<i64>,
}

/// Divides the dead letters among the causes that the managers have found.
///
/// `total` is some seconds newer than the managers' counts, so the latest cause gets the difference. With counts of 3 and 4
/// and a total of 9, the shares are 3 and 6.
fn share_by_cause(total: u64, faults: &[Fault]) -> Vec<Share> {
    let mut left = total;
    let mut shares = Vec::new();
    for fault in faults.iter().filter(|fault| fault.subject == Subject::Letters) {
        let count = fault.count.min(left);
        left -= count;
        shares.push(Share { count, since_ms: Some(fault.since_ms) });
    }

    match shares.last_mut() {
        Some(latest) => latest.count += left,
        None => shares.push(Share { count: left, since_ms: None }),
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shares_of_the_causes_add_up_to_the_dead_letters() {
        let cause = |count| Fault { count, ..Fault::new("", Subject::Letters, "", "", "", 0) };
        let counts = |total, faults: &[Fault]| -> Vec<u64> {
            share_by_cause(total, faults).iter().map(|share| share.count).collect()
        };
        assert_eq!(counts(7, &[]), [7]);
        assert_eq!(counts(7, &[cause(2), cause(4)]), [2, 5]);
        assert_eq!(counts(1, &[cause(2), cause(4)]), [1, 0]);
    }
}
