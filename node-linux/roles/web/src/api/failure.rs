//! HTTP responses for errors of the database.

use axum::http::StatusCode;
use symphony_adapters::http::Problem;
use symphony_model::{api::LeaderInfo, records::Token};
use symphony_routes::problem::unavailable;
use symphony_store::DatabaseError;

use super::authority;
use crate::WebState;

/// Returns the response to a failed write. If another leader holds the fence, the promotion of this node ends.
pub fn write_failed(web: &WebState, fence: &Token, error: &DatabaseError) -> Problem {
    match error {
        DatabaseError::Fenced(at) => {
            web.leadership.fenced(fence);
            let later = at.as_ref().map(|leader| LeaderInfo {
                term: leader.token.term,
                node: leader.token.holder,
                url: Some(leader.url.clone()),
            });
            let term = later.as_ref().map_or(fence.term, |leader| leader.term);
            authority::count_misdirected(fence.holder);
            Problem::not_leader(term, later.as_ref()).with_detail("the database knows a later leader")
        }
        DatabaseError::Invalid(detail) => Problem::content(StatusCode::UNPROCESSABLE_ENTITY, detail),
        error => unavailable(error),
    }
}

/// Works like [`write_failed`] for messages. It names the cause of a 503, because their sender reports that as a fault.
pub(crate) fn upload_failed(web: &WebState, fence: &Token, error: &DatabaseError) -> Problem {
    let problem = write_failed(web, fence, error);
    if matches!(error, DatabaseError::Unavailable(_)) { problem.with_detail(error.to_string()) } else { problem }
}
