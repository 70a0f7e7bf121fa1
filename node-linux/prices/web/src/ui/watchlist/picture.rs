//! The stored picture of a tracked product.

use axum::{
    extract::{Path, State},
    http::{StatusCode, header},
    response::{IntoResponse as _, Response},
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use maud::{Markup, html};
use symphony_prices_model::watchlist::ProductView;
use symphony_prices_store::Prices as _;
use symphony_web::WebState;

use crate::wording::health::product_page;

/// A picture is a shop's file. An SVG that is opened by itself must run no script, and load nothing.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; sandbox";

/// Returns the picture, or else the first letter of the title.
pub(super) fn thumbnail(product: &ProductView) -> Markup {
    html! {
        @if let Some(version) = product.picture {
            img.thumbnail src={ (product_page(&product.name)) "/picture?" (version) } alt="" loading="lazy";
        } @else {
            span.thumbnail aria-hidden="true" data-letter=[product.title.chars().find(|char| char.is_alphanumeric())] {}
        }
    }
}

/// `GET /app/products/{name}/picture`.
pub(crate) async fn content(State(web): State<WebState>, Path(name): Path<String>) -> Response {
    match web.database.prices().product_picture(&name).await {
        Ok(picture) => picture.as_deref().and_then(decode).unwrap_or_else(|| StatusCode::NOT_FOUND.into_response()),
        Err(_) => StatusCode::SERVICE_UNAVAILABLE.into_response(),
    }
}

fn decode(data_url: &str) -> Option<Response> {
    let (format, data) = data_url.strip_prefix("data:image/")?.split_once(";base64,")?;
    let headers = [
        (header::CONTENT_TYPE, &*format!("image/{format}")),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CACHE_CONTROL, "private, max-age=2592000"),
    ];
    Some((headers, BASE64_STANDARD.decode(data).ok()?).into_response())
}
