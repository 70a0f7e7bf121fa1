//! Accepts a write only if this node leads, and only in the term that the request names.
//!
//! This check only saves work, and tells the client who leads. A node may have lost an election without knowing it, so the
//! fence in the database has the last word.

use axum::{
    RequestExt,
    extract::{FromRequest, Request},
    http::HeaderMap,
    response::{IntoResponse, Response},
};
use futures_util::StreamExt;
use symphony_adapters::http::Problem;
use symphony_model::{api::TERM_HEADER, records::Token};
use symphony_service::{format, openapi::Operation};

use crate::{WebState, leadership::Leadership};

/// An extractor for a request that writes: the fence token for its writes, and its body. The body is parsed only if the request
/// is authorized, and has a known format.
pub(crate) struct Authorized<T>(pub(crate) Token, pub(crate) T);

impl<T: FromRequest<WebState>> FromRequest<WebState> for Authorized<T> {
    type Rejection = Response;

    async fn from_request(request: Request, web: &WebState) -> Result<Self, Response> {
        let fence = authorize(&web.leadership.current(), request.headers());
        Self::read(fence, request, web).await
    }
}

impl<T: FromRequest<WebState>> Authorized<T> {
    /// Reads the body if there is a `fence`. Otherwise returns the refusal.
    pub(crate) async fn read(
        fence: Result<Token, Problem>,
        request: Request,
        web: &WebState,
    ) -> Result<Self, Response> {
        let checked = fence.and_then(|fence| format::request::check(request.headers()).map(|()| fence));
        match checked {
            Ok(fence) => {
                let body = T::from_request(request, web).await.map_err(IntoResponse::into_response)?;
                Ok(Self(fence, body))
            }
            Err(problem) => {
                discard_body(request).await;
                Err(problem.into_response())
            }
        }
    }
}

/// Returns the fence token for the writes if this node leads in the term of the request.
pub(crate) fn authorize(leadership: &Leadership, headers: &HeaderMap) -> Result<Token, Problem> {
    let fence = leading(leadership)?;

    let Some(term) = headers.get(TERM_HEADER) else {
        return Err(Problem::bad_request(format!("header {TERM_HEADER} is missing")));
    };
    let Some(term) = term.to_str().ok().and_then(|term| term.parse::<u64>().ok()) else {
        return Err(Problem::bad_request(format!("header {TERM_HEADER} is not a term")));
    };

    if term != fence.term {
        return Err(misdirected(leadership, &format!("the request is for term {term}")));
    }
    Ok(fence)
}

/// Returns the fence token for the writes if this node leads, in whichever term. A node that has won an election
/// counts as the leader only after it has raised the fence.
pub fn leading(leadership: &Leadership) -> Result<Token, Problem> {
    leadership.promoted.clone().ok_or_else(|| misdirected(leadership, "this node does not lead"))
}

/// Adds the header and the error of [`Authorized`] to the OpenAPI description of an operation.
pub(crate) fn needs_term(write: Operation) -> Operation {
    write
        .parameter::<u64>("header", TERM_HEADER, "Term of the leader, from `GET /leader`.")
        .fails(421, "This node does not lead in that term. The response names the leader that it knows.")
}

/// Counts a response with status 421.
pub(crate) fn count_misdirected(node: u16) {
    metrics::counter!("symphony_misdirected_requests_total", "node" => node.to_string()).increment(1);
}

/// Returns the refusal with status 421, which names the leader that this node knows.
fn misdirected(leadership: &Leadership, detail: &str) -> Problem {
    count_misdirected(leadership.me);
    Problem::not_leader(leadership.term, leadership.info().as_ref()).with_detail(detail)
}

/// Reads the rest of a body, up to the route's limit. If the connection were closed first, the client could miss the
/// response.
pub(super) async fn discard_body(request: Request) {
    let mut body = request.into_limited_body().into_data_stream();
    while let Some(Ok(_)) = body.next().await {}
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leadership(promoted: bool) -> Leadership {
        Leadership {
            term: 5,
            leader: Some(1),
            me: 1,
            promoted: promoted.then_some(Token { term: 5, holder: 1 }),
            leader_url: Some("http://one".into()),
        }
    }

    fn headers(term: &str) -> HeaderMap {
        HeaderMap::from_iter([(TERM_HEADER.parse().unwrap(), term.parse().unwrap())])
    }

    #[test]
    fn only_a_request_for_the_promoted_term_may_write() {
        assert_eq!(authorize(&leadership(true), &headers("5")), Ok(Token { term: 5, holder: 1 }));
        for term in ["4", "6"] {
            let problem = authorize(&leadership(true), &headers(term)).unwrap_err();
            assert_eq!((problem.status, problem.term()), (421, Some(5)), "for term {term}");
        }
    }

    #[test]
    fn a_node_that_is_not_promoted_names_the_leader_it_knows() {
        let problem = authorize(&leadership(false), &headers("5")).unwrap_err();
        assert_eq!(problem.status, 421);
        assert_eq!(problem.leader().unwrap().url.as_deref(), Some("http://one"));
    }

    #[test]
    fn a_request_without_a_usable_term_is_bad() {
        assert_eq!(authorize(&leadership(true), &HeaderMap::new()).unwrap_err().status, 400);
        assert_eq!(authorize(&leadership(true), &headers("five")).unwrap_err().status, 400);
    }
}
