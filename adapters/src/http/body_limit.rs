//! The limit of a request's body. Its refusal names the limit, which axum's own does not.

use std::fmt;

use axum::{
    body::HttpBody as _,
    extract::{DefaultBodyLimit, Request, State},
    http::{Extensions, StatusCode},
    middleware::{FromFnLayer, Next, from_fn_with_state},
    response::{IntoResponse as _, Response},
};
use bytesize::ByteSize;
use futures_util::future::BoxFuture;

use super::problem::{Problem, has_other_type};

/// Most bytes of a body. A request has the limit of its route as an extension.
#[derive(Clone, Copy, Debug)]
pub struct BodyLimit(pub usize);

type Middleware = fn(State<BodyLimit>, Request, Next) -> BoxFuture<'static, Response>;

impl BodyLimit {
    /// The limit of a route without one of its own. It is axum's default.
    pub const USUAL: Self = Self(2 << 20);

    /// Returns the limit of a request's route.
    #[must_use]
    pub fn from_extensions(extensions: &Extensions) -> Self {
        extensions.get().copied().unwrap_or(Self::USUAL)
    }

    /// Returns a layer that sets this limit for axum's extractors. Of several such layers, the innermost counts.
    pub fn layer(self) -> FromFnLayer<Middleware, Self, (State<Self>, Request)> {
        let middleware: Middleware = |State(limit), request, next| Box::pin(limit.enforce(request, next));
        from_fn_with_state(self, middleware)
    }

    /// Returns 413.
    #[must_use]
    pub fn refusal(self) -> Problem {
        let detail = format!("the body is larger than the limit of {self}: send less in one request");
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE).with_detail(detail)
    }

    /// Refuses a request that announces a larger body than any route takes, before any of it is read.
    pub(super) async fn check_length(State(limit): State<Self>, request: Request, next: Next) -> Response {
        if usize::try_from(request.body().size_hint().lower()).is_ok_and(|size| size <= limit.0) {
            return next.run(request).await;
        }
        let detail = format!("the body is larger than {limit}, the limit of any request. Most routes have a lower one");
        limit.refusal().with_detail(detail).into_response()
    }

    async fn enforce(self, mut request: Request, next: Next) -> Response {
        DefaultBodyLimit::max(self.0).apply(&mut request);
        request.extensions_mut().insert(self);
        let response = next.run(request).await;

        // axum's extractors refuse in plain text. A problem names its limit already, which may be another one.
        let is_unnamed = response.status() == StatusCode::PAYLOAD_TOO_LARGE && !has_other_type(&response);
        if is_unnamed { self.refusal().into_response() } else { response }
    }
}

impl fmt::Display for BodyLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} bytes)", ByteSize(self.0 as u64), self.0)
    }
}
