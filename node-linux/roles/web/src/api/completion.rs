//! Lets a change run to its end after its client has gone.
//!
//! The server drops the handler of a request whose connection closes, and a browser closes it at a second click. A change
//! that takes several transactions would then stop between them, and release its locks while a commit is under way.

use axum::{
    extract::Request,
    http::StatusCode,
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use symphony_adapters::{http::server::REQUEST_TIMEOUT, task};
use tokio::time::timeout;
use tracing::Instrument as _;

/// A middleware that runs each change in a task of its own, for the usual time of a request at most.
///
/// A body that the client has not sent to its end still fails to be read.
pub(super) async fn finish_changes(request: Request, next: Next) -> Response {
    if request.method().is_safe() {
        return next.run(request).await;
    }
    match task::spawn(timeout(REQUEST_TIMEOUT, next.run(request)).in_current_span()).await {
        Ok(Ok(response)) => response,
        Ok(Err(_elapsed)) => StatusCode::SERVICE_UNAVAILABLE.into_response(),
        Err(_panic) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
