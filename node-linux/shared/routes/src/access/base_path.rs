//! Lets a reverse proxy put the server below a path, such as `/prices`.
//!
//! Handlers write their links from the root. This layer puts the path before them: that of the header
//! `X-Forwarded-Prefix`, or else the configured one.

use axum::{
    Router,
    body::{Body, to_bytes},
    extract::{Request, State},
    http::{HeaderValue, StatusCode, header},
    middleware::{self, Next},
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use symphony_config::is_base_path;

/// The attributes of our pages that hold a link. Text cannot look like one, because its quotes are escaped.
const ATTRIBUTES: [&str; 4] = ["href", "src", "action", "data-events"];

/// The header that marks a response whose links have the path already, so that they do not get it twice.
const MARK: &str = "symphony-rebased";

/// Largest page, in bytes.
const PAGE_SIZE_MAX: usize = 32 << 20;

/// Adds the layer. The routes also answer below the `configured` path, for proxies that do not remove it.
pub(super) fn serve_below(mut router: Router, configured: Option<String>) -> Router {
    if let Some(path) = &configured {
        let home = get(|| async { Redirect::temporary("/app/") });
        router = router.clone().nest(path, router).route(&format!("{path}/"), home);
    }
    router.layer(middleware::from_fn_with_state(configured, rewrite))
}

async fn rewrite(State(configured): State<Option<String>>, request: Request, next: Next) -> Response {
    let forwarded = request.headers().get("x-forwarded-prefix").and_then(|path| path.to_str().ok());
    let forwarded = forwarded.map(|path| path.trim_end_matches('/')).filter(|path| is_base_path(path));
    let base = forwarded.map(str::to_owned).or(configured);
    let mut response = next.run(request).await;
    let Some(base) = base else { return response };
    // A manager passes on what a web node has rewritten already.
    if response.headers().contains_key(MARK) {
        return response;
    }
    let headers = response.headers_mut();
    headers.insert(MARK, HeaderValue::from_static("1"));
    for (name, before) in [(header::LOCATION, ""), (header::LINK, "<"), (header::SET_COOKIE, "Path=")] {
        let value = headers.get(&name).and_then(|value| value.to_str().ok()?.split_once(before));
        let value = value.filter(|(_, rest)| rest.starts_with('/'));
        if let Some(Ok(value)) =
            value.map(|(start, rest)| HeaderValue::try_from(format!("{start}{before}{base}{rest}")))
        {
            headers.insert(name, value);
        }
    }
    // A stored file may be HTML too, and must stay unchanged. Its `Content-Disposition` tells it from a page.
    let is_page = headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/html"));
    if !is_page || headers.contains_key(header::CONTENT_DISPOSITION) {
        return response;
    }
    let (mut head, body) = response.into_parts();
    let Ok(page) = to_bytes(body, PAGE_SIZE_MAX).await else { return StatusCode::BAD_GATEWAY.into_response() };
    head.headers.remove(header::CONTENT_LENGTH);
    let rewrite = |page: String, name| page.replace(&format!(" {name}=\"/"), &format!(" {name}=\"{base}/"));
    Response::from_parts(
        head,
        Body::from(ATTRIBUTES.into_iter().fold(String::from_utf8_lossy(&page).into_owned(), rewrite)),
    )
}
