//! The style sheet, the script, the icons and the manifest. They are compiled into the program.

use std::sync::{Arc, LazyLock};

use axum::{Router, body::Bytes, extract::State, http::header, response::IntoResponse, routing::get};
use sha2::{Digest, Sha256};

use crate::WebState;

const STYLE: &str = concat!(
    include_str!("../../../assets/style.css"),
    include_str!("../../../assets/console.css"),
    include_str!("../../../assets/items.css"),
    include_str!("../../../assets/forms.css")
);

const SCRIPT: &str = include_str!("../../../assets/live.js");

pub(crate) static SCRIPT_URL: LazyLock<String> = LazyLock::new(|| versioned("/app/live.js", SCRIPT));

const ICON: &str = include_str!("../../../assets/icon.svg");

/// For a phone's home screen.
const LARGE_ICON: &[u8] = include_bytes!("../../../assets/icon.png");

/// Puts Symphony into a phone's share menu. Its URLs are relative, so they also hold below a proxy's path.
const MANIFEST: &str = include_str!("../../../assets/manifest.json");

/// The rules of the pipeline's pages, followed by those of the application. Cheap to clone.
#[derive(Clone)]
pub(crate) struct StyleSheet {
    text: Bytes,
    pub(super) url: Arc<str>,
}

impl StyleSheet {
    pub(crate) fn new(of_application: &str) -> Self {
        let text = [STYLE, of_application].concat();
        Self { url: versioned("/app/style.css", &text).into(), text: text.into() }
    }
}

pub(crate) fn routes() -> Router<WebState> {
    Router::new()
        .route(
            "/app/style.css",
            get(|State(web): State<WebState>| async { asset("text/css; charset=utf-8", web.style.text) }),
        )
        .route("/app/live.js", get(|| async { asset("text/javascript; charset=utf-8", SCRIPT) }))
        .route("/app/icon.svg", get(|| async { asset("image/svg+xml", ICON) }))
        .route("/app/icon.png", get(|| async { asset("image/png", LARGE_ICON) }))
        .route("/app/manifest.json", get(|| async { asset("application/manifest+json", MANIFEST) }))
}

/// Returns the URL of an asset. It contains a hash, so that browsers fetch a new version at once.
fn versioned(path: &str, content: &str) -> String {
    let hash = hex::encode(Sha256::digest(content));
    format!("{path}?{}", hash.get(..12).unwrap_or(&hash))
}

fn asset(media_type: &'static str, content: impl IntoResponse) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, "max-age=86400")], content)
}
