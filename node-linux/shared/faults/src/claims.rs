//! Lets one of several managers send each notice about a fault.
//!
//! A web node keeps the claims in memory, because the database may be the fault. All managers ask the same node while it
//! answers.
//!
//! A manager *claims* a notice before it sends it, and again when the notice has left. For example, managers A and B
//! both see that the queue is down:
//!
//! 1. A claims the notice first, and may send it.
//! 2. B's claim is *pending*, so B waits. If A dies, its claim expires after the timeout of a mail plus 5 s, and B
//!    sends.
//! 3. A says that the notice has left. For the next 10 minutes, B is told that it is *sent*, and sends none.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use symphony_adapters::smtp::MailSettings;
use tokio::time::Instant;

use super::{Fault, MailClaim, MailGrant};

/// Time for which a mail that has left is remembered. Managers see a fault at most some minutes apart.
const SENT_CLAIM_LIFETIME: Duration = Duration::from_secs(600);
/// Time for an attempt to send. After that, another manager may try, or the same one after its restart.
const PENDING_CLAIM_LIFETIME: Duration = MailSettings::TIMEOUT.saturating_add(Duration::from_secs(5));

/// The latest claim for each fault. Clones share them.
#[derive(Clone, Default)]
pub struct MailClaims(Arc<Mutex<HashMap<String, Claim>>>);

struct Claim {
    manager: String,
    is_of_end: bool,
    is_sent: bool,
    at: Instant,
}

impl MailClaims {
    /// Answers a claim. `faults` are those that any manager sees now.
    pub fn grant(
        &self,
        MailClaim { manager, lasting, ended, is_sent }: MailClaim,
        faults: &[Fault],
        now: Instant,
    ) -> MailGrant {
        let mut claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        claims.retain(|_, claim| {
            now - claim.at < if claim.is_sent { SENT_CLAIM_LIFETIME } else { PENDING_CLAIM_LIFETIME }
        });

        let mut grant = MailGrant::default();
        let wanted = lasting.into_iter().map(|id| (id, false)).chain(ended.iter().cloned().map(|id| (id, true)));
        for (id, is_of_end) in wanted {
            // The end must wait while any manager sees the fault. A manager that has restarted reads all reported faults
            // from the database, also those that only another manager can see, and would take them for ended.
            if is_of_end && !is_sent && faults.iter().any(|fault| fault.id == id) {
                grant.pending.push(id);
                continue;
            }
            match claims.get(&id).filter(|claim| claim.is_of_end == is_of_end && claim.manager != manager) {
                Some(other) if other.is_sent => grant.sent.push(id),
                Some(_) if !is_sent => grant.pending.push(id),
                _ => drop(claims.insert(id, Claim { manager: manager.clone(), is_of_end, is_sent, at: now })),
            }
        }

        // The faults of one notice end together. If two managers each held the claims for some of these ends, both would
        // wait for ever. So a manager that must wait for one end gives up its claims for the others.
        if !is_sent && ended.iter().any(|id| grant.pending.contains(id)) {
            claims.retain(|_, claim| claim.is_sent || !claim.is_of_end || claim.manager != manager);
        }
        grant
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Subject;

    /// Returns the answer to a claim of the mail about the queue: at its `end`, or while it lasts.
    fn ask(claims: &MailClaims, manager: &str, event: &str, is_sent: bool, at: Instant) -> &'static str {
        let ids = |is_wanted: bool| Vec::from_iter(is_wanted.then(|| "queue".to_owned()));
        let claim =
            MailClaim { manager: manager.into(), lasting: ids(event != "end"), ended: ids(event == "end"), is_sent };
        match claims.grant(claim, &[], at) {
            grant if !grant.sent.is_empty() => "sent",
            grant if !grant.pending.is_empty() => "pending",
            _ => "granted",
        }
    }

    #[test]
    fn one_manager_sends_each_mail_about_a_fault() {
        let claims = MailClaims::default();
        let now = Instant::now();
        for event in ["start", "end", "start"] {
            assert_eq!(ask(&claims, "a", event, false, now), "granted");
            assert_eq!(ask(&claims, "b", event, false, now), "pending");
            ask(&claims, "a", event, true, now);
            assert_eq!(ask(&claims, "b", event, false, now), "sent");
        }
        assert_eq!(ask(&claims, "b", "reminder", false, now + SENT_CLAIM_LIFETIME), "granted");
    }

    #[test]
    fn a_mail_that_has_not_left_goes_to_the_next_manager() {
        let claims = MailClaims::default();
        let now = Instant::now();
        ask(&claims, "a", "start", false, now);
        assert_eq!(ask(&claims, "a", "start", false, now), "granted", "its own retry");
        assert_eq!(ask(&claims, "b", "start", false, now + PENDING_CLAIM_LIFETIME), "granted");
    }

    #[test]
    fn a_manager_that_must_wait_with_one_end_leaves_all_ends_to_the_other() {
        let claims = MailClaims::default();
        let ends = |manager: &str| {
            let ended = vec!["database".into(), "queue".into()];
            MailClaim { manager: manager.into(), lasting: Vec::new(), ended, is_sent: false }
        };
        let seen_by_b = [Fault::new("queue", Subject::Queue, "Queue", "", "", 0)];
        assert_eq!(claims.grant(ends("a"), &seen_by_b, Instant::now()).pending, ["queue"]);
        assert_eq!(claims.grant(ends("b"), &[], Instant::now()).pending, [""; 0]);
    }

    #[test]
    fn the_end_of_a_fault_is_not_mailed_while_another_manager_sees_it() {
        let claims = MailClaims::default();
        let end =
            || MailClaim { manager: "b".into(), lasting: Vec::new(), ended: vec!["queue".into()], is_sent: false };
        let seen = [Fault::new("queue", Subject::Queue, "Queue", "", "", 0)];
        assert_eq!(claims.grant(end(), &seen, Instant::now()).pending, ["queue"]);
        assert_eq!(claims.grant(end(), &[], Instant::now()).pending, [""; 0]);
    }
}
