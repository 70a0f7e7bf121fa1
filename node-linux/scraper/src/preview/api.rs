//! `POST /v1/previews/site`: reads a site for a manager, with the network, the proxy and the browser that a run will
//! have.
//!
//! A scraper has no API token. The leader's orders, which come through the queue, name a token for this route alone.

use std::{sync::Arc, time::Duration};

use axum::{
    Json, Router,
    extract::{FromRequest as _, Request, State},
    http::StatusCode,
    routing::post,
};
use serde_json::Value;
use symphony_config::Site;
use symphony_model::{
    preview::{SITE_PREVIEW_PATH, SitePreview},
    reach::Reach,
    work::Orders,
};
use symphony_protocols::{
    http::{Bearer, Problem},
    tls::Tls,
};
use symphony_service::format::request::JsonBody;
use tokio::sync::watch;

/// `Retry-After` while no leader has answered. The scraper asks that often.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Who may ask for previews, and what these may reach.
#[derive(Clone)]
pub(crate) struct PreviewPolicy {
    bearer: Bearer,
    reach: Reach,
}

impl PreviewPolicy {
    /// Returns none for the orders of a leader of release 0.2.1, which have no token.
    pub(crate) fn from_orders(orders: &Orders) -> Option<Self> {
        let bearer = Bearer::new(orders.preview_token.as_ref()?).ok()?;
        Some(Self { bearer, reach: orders.reach.clone() })
    }
}

pub(crate) struct PreviewApi {
    pub(crate) policy: watch::Receiver<Option<PreviewPolicy>>,
    pub(crate) tls: Tls,
    /// The setting `scraper.browser`.
    pub(crate) browser: Option<String>,
}

impl PreviewApi {
    pub(crate) fn routes(self) -> Router {
        Router::new().route(SITE_PREVIEW_PATH, post(preview)).with_state(Arc::new(self))
    }
}

async fn preview(State(api): State<Arc<PreviewApi>>, request: Request) -> Result<Json<SitePreview>, Problem> {
    let policy = api.policy.borrow().clone();
    let policy = policy.ok_or_else(|| Problem::unavailable("it has no orders from a leader yet", RETRY_AFTER))?;
    if !policy.bearer.admits(request.headers()) {
        return Err(Problem::new(StatusCode::FORBIDDEN).with_detail("only managers may ask a scraper for a preview"));
    }

    let JsonBody(settings) = JsonBody::<Value>::from_request(request, &()).await?;
    let site = Site::of_settings(&settings).map_err(Problem::unprocessable)?.limited_to(&policy.reach);
    let preview = Box::pin(super::for_pages(&site, &api.tls, api.browser.as_deref())).await;
    preview.map(Json).map_err(|error| Problem::unprocessable(error.to_string()))
}
