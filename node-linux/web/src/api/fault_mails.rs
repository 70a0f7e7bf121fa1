//! `POST /v1/fault-mails`: lets one of several managers send each mail about a fault.
//!
//! The claims are in memory, because the database may be the fault. All managers ask the same node while it answers.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use axum::{Json, extract::State};
use symphony_pipeline::faults::{CLAIMS_PATH, MailClaim, MailGrant};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use tokio::time::Instant;

use crate::WebState;

/// Time for which a claim holds. Managers see a fault at most some minutes apart.
const CLAIM_TIME: Duration = Duration::from_secs(600);

/// The latest claim for each fault. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct MailClaims(Arc<Mutex<HashMap<String, Claim>>>);

struct Claim {
    manager: String,
    is_of_end: bool,
    at: Instant,
}

pub(super) fn routes() -> Routes<WebState> {
    let summary = "Claim the mail about faults, so that no other manager sends it";
    let operation = Operation::change::<MailGrant>(HttpMethod::Post, CLAIMS_PATH, summary).takes::<MailClaim>();
    Routes::new().route(operation, claim)
}

async fn claim(State(web): State<WebState>, JsonBody(claim): JsonBody<MailClaim>) -> Json<MailGrant> {
    Json(web.mail_claims.grant(claim, Instant::now()))
}

impl MailClaims {
    fn grant(&self, MailClaim { manager, lasting, ended }: MailClaim, now: Instant) -> MailGrant {
        let mut claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        claims.retain(|_, claim| now - claim.at < CLAIM_TIME);

        let mut taken = Vec::new();
        let wanted = lasting.into_iter().map(|id| (id, false)).chain(ended.into_iter().map(|id| (id, true)));
        for (id, is_of_end) in wanted {
            // The same manager asks again when its mail has failed.
            if claims.get(&id).is_some_and(|claim| claim.is_of_end == is_of_end && claim.manager != manager) {
                taken.push(id);
            } else {
                claims.insert(id, Claim { manager: manager.clone(), is_of_end, at: now });
            }
        }
        MailGrant { taken }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_manager_gets_each_mail_about_a_fault() {
        let claims = MailClaims::default();
        let start = Instant::now();
        let gets = |manager: &str, is_of_end: bool, at: Instant| {
            let ids = |is_wanted: bool| Vec::from_iter(is_wanted.then(|| "queue".to_owned()));
            let claim = MailClaim { manager: manager.into(), lasting: ids(!is_of_end), ended: ids(is_of_end) };
            claims.grant(claim, at).taken.is_empty()
        };

        assert!(gets("a", false, start) && !gets("b", false, start), "the first mail");
        assert!(gets("a", false, start), "its retry");
        assert!(gets("b", false, start + CLAIM_TIME), "a reminder");
        assert!(gets("a", true, start + CLAIM_TIME) && !gets("b", true, start + CLAIM_TIME), "the end");
        assert!(gets("b", false, start + CLAIM_TIME), "the next fault");
    }
}
