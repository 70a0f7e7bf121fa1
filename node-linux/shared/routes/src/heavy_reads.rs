//! Answers the requests that read large items or changes one at a time.

use axum::{body::Body, extract::Request, http::Method, middleware::Next, response::Response};
use symphony_store::with_heavy_permit;

/// A middleware. It covers only GET, because a request may be cancelled and begun again. A handler that reads items
/// for another method calls [`with_heavy_permit`] itself.
pub(crate) async fn one_at_a_time(request: Request, next: Next) -> Response {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return next.run(request).await;
    }
    let (head, body) = request.into_parts();
    let mut body = Some(body);
    with_heavy_permit(move || {
        next.clone().run(Request::from_parts(head.clone(), body.take().unwrap_or_else(Body::empty)))
    })
    .await
}
