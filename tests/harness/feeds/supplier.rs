//! A web server with a supplier's price list.

#![allow(clippy::missing_panics_doc, clippy::unwrap_used, reason = "a failed step fails the test")]

use std::sync::{Arc, Mutex, MutexGuard};

use axum::{
    Router,
    http::{HeaderMap, StatusCode, Uri},
    response::{IntoResponse as _, Redirect, Response},
};
use sha2::{Digest as _, Sha256};
use tokio_util::task::AbortOnDropHandle;

use crate::servers::serve_router;

/// The header `Authorization` of the user `shop-42` with the password `hush`.
pub const ACCOUNT: &str = "Basic c2hvcC00MjpodXNo";

/// Serves its list at every path. `/moved` redirects to itself under the name `localhost`, and `/loop` without end.
pub struct Supplier {
    /// Its base URL.
    pub url: String,
    state: Arc<Mutex<Offer>>,
    _server: AbortOnDropHandle<()>,
}

/// What a supplier serves, and has served.
#[derive(Default)]
pub struct Offer {
    /// The list. Without one, the answer is 404.
    pub list: Option<String>,
    /// Whether a request needs [`ACCOUNT`].
    pub needs_account: bool,
    /// Whether answers lack an `ETag`.
    pub has_no_tag: bool,
    /// The headers of each request, and the status of its answer.
    pub requests: Vec<(HeaderMap, u16)>,
}

impl Supplier {
    /// Starts the server.
    pub async fn start(list: &str) -> Self {
        let state = Arc::new(Mutex::new(Offer { list: Some(list.to_owned()), ..Offer::default() }));
        let shared = Arc::clone(&state);
        let handle = async move |uri: Uri, headers: HeaderMap| {
            let mut offer = shared.lock().unwrap();
            let response = offer.answer(uri.path(), &headers);
            offer.requests.push((headers, response.status().as_u16()));
            response
        };
        let (url, server) = serve_router(Router::new().fallback(handle)).await;
        Self { url: url.trim_end_matches('/').to_owned(), state, _server: server }
    }

    /// Returns what it serves.
    pub fn lock(&self) -> MutexGuard<'_, Offer> {
        self.state.lock().unwrap()
    }

    /// Returns the number of answers with a status.
    #[must_use]
    pub fn answers(&self, status: u16) -> usize {
        self.lock().requests.iter().filter(|(_, sent)| *sent == status).count()
    }
}

impl Offer {
    fn answer(&self, path: &str, headers: &HeaderMap) -> Response {
        let header = |name| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let Some(list) = self.list.clone().filter(|_| path != "/robots.txt") else {
            return StatusCode::NOT_FOUND.into_response();
        };
        match path {
            "/loop" => Redirect::temporary("/loop").into_response(),
            "/moved" => {
                let host = header("host").replace("127.0.0.1", "localhost");
                Redirect::temporary(&format!("http://{host}/list.csv")).into_response()
            }
            _ if self.needs_account && header("authorization") != ACCOUNT => StatusCode::UNAUTHORIZED.into_response(),
            _ if self.has_no_tag => list.into_response(),
            _ => {
                let tag = format!("\"{}\"", hex::encode(Sha256::digest(&list)));
                if header("if-none-match") == tag {
                    StatusCode::NOT_MODIFIED.into_response()
                } else {
                    ([("etag", tag)], list).into_response()
                }
            }
        }
    }
}
