//! Decides which stored files need a login or a token, even on a server that everybody may read.
//!
//! A supplier's answer can repeat a secret of its request, as in the link to its next page. So such a file is *guarded*:
//! its content, its rows and the reasons that quote them are only for the owner. Its name and its items stay open.

use axum::http::HeaderMap;
use symphony_routes::access::has_proof;
use symphony_store::DatabaseError;

use crate::WebState;

/// Returns whether the sender of a request may see what a file holds. One guarded path guards a content under all paths.
pub(crate) async fn may_read(web: &WebState, headers: &HeaderMap, sha256: &str) -> Result<bool, DatabaseError> {
    if has_proof(&web.bearer, headers) {
        return Ok(true);
    }
    let defined = web.definitions.current().await?;
    let paths = web.database.paths_of_file(sha256).await?;
    Ok(!paths.iter().any(|path| defined.feeds.is_guarded(path)))
}
