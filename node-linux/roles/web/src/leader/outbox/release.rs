//! Ends the wait of alerts that belong together, so that they share a mail.
//!
//! The alert about a new item waits while its site has its first run. The application decides how long the alerts of a
//! managed site wait.

use symphony_model::records::Token;
use symphony_store::DatabaseError;

use crate::WebState;

/// Makes the alerts due whose wait has ended.
pub(super) async fn release_waiting(web: &WebState, token: &Token) -> Result<(), DatabaseError> {
    let deferred = web.database.deferred().await?;
    if !deferred.is_empty() {
        let defined = web.definitions.current().await?;
        let sites = deferred.keys().map(String::as_str).filter(|site| !defined.is_managed(site)).collect();
        web.database.release_after_first_runs(token, sites).await?;
    }
    web.application.release(web, token, &deferred).await
}
