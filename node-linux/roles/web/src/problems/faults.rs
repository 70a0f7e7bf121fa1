//! The lasting faults of the cluster, as entries of the list of problems.

use symphony_faults::{Fault, Subject, stages::DATABASE_ADVICE};
use symphony_routes::access::disclosure::Reader;

use super::entry::{ProblemDetail, ProblemEntry, ProblemKind};
use crate::{WebState, background::database_health};

/// Returns the faults of members, servers and certificates. `database_error` is why this node cannot read the other problems
/// from the database.
pub(super) fn read(web: &WebState, database_error: Option<String>) -> Vec<ProblemEntry> {
    let mut faults = web.faults.borrow().clone();
    // Dead letters have entries of their own, which come from the database.
    faults.retain(|fault| fault.subject != Subject::Letters);

    // A manager reports the fault of the database only after a while. Until then, this node's own error stands in for it.
    if let Some(error) = database_error
        && faults.iter().all(|fault| fault.subject != Subject::Database)
    {
        let since_ms = database_health::down_since_ms(&web.health);
        faults.insert(0, Fault::new("database", Subject::Database, "Database", &error, DATABASE_ADVICE, since_ms));
    }
    faults.into_iter().map(entry).collect()
}

/// Returns the faults that belong to no stage of the pipeline, such as those of members, disks and certificates.
pub(crate) fn faults_beside_stages(web: &WebState) -> Vec<ProblemEntry> {
    let faults = web.faults.borrow();
    faults.iter().filter(|fault| is_beside_stages(fault.subject)).cloned().map(entry).collect()
}

/// Leaves one entry for a failing mail server. The entry of the unsent mails replaces that of the fault, and gets the time at
/// which the fault began.
pub(super) fn merge_mail_server(faults: &mut Vec<ProblemEntry>, stored: &mut [ProblemEntry]) {
    let Some(unsent) = stored.iter_mut().find(|entry| entry.is_of_mail_server()) else { return };
    unsent.since_ms = faults.iter().find(|fault| fault.is_of_mail_server()).and_then(|fault| fault.since_ms);
    faults.retain(|fault| !fault.is_of_mail_server());
}

/// Returns whether the Pipeline page lists such a fault below its stages.
fn is_beside_stages(subject: Subject) -> bool {
    use Subject::*;
    match subject {
        Rollback | Receivers | Disk | Failovers | Member | ManagerReplica | ScraperReplica | Certificate => true,
        // These mark a stage.
        Database | Leader | Queue | Manager | Scraper | Files | Mails | Letters => false,
        // Only the Problems page has these.
        Channel | Setup | Publisher | Other => false,
    }
}

/// Returns the page that the problem links to.
fn page(subject: Subject) -> &'static str {
    use Subject::*;
    match subject {
        Member | Leader | Failovers | Certificate => "/app/cluster",
        Channel => "/app/settings#channels",
        Receivers => "/app/settings",
        Publisher | Rollback => "/app/items",
        Database | Queue | Disk | Manager | Scraper | Files | Mails | Setup | ManagerReplica | ScraperReplica
        | Letters | Other => "/app/pipeline",
    }
}

fn entry(Fault { subject, title, cause, remedy, since_ms, .. }: Fault) -> ProblemEntry {
    let entry = ProblemEntry {
        kind: ProblemKind::Fault,
        title,
        cause,
        remedy,
        page: page(subject).to_owned(),
        count: 1,
        since_ms: Some(since_ms),
        detail: subject.is_replica().then_some(ProblemDetail::LostReplicas),
    };

    // Everybody who may read gets the same entry. The Problems page adds its detail after a login.
    let Some(substitute) = Reader::Visitor.substitute(subject) else { return entry };
    let detail = if subject == Subject::Mails { ProblemDetail::MailServerError } else { ProblemDetail::Error };
    ProblemEntry { cause: substitute.to_owned(), detail: Some(detail(entry.cause)), ..entry }
}
