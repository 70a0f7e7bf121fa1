//! `POST /v1/previews/site` and `…/events`: read a site for a manager, with the network, the proxy and the browser that
//! a run will have.
//!
//! A scraper needs no API token. The leader's orders, which come through the queue, name a token for scrapers alone.

use std::{sync::Arc, time::Duration};

use axum::{
    Json, Router,
    extract::{FromRequest as _, Request, State},
    http::{HeaderMap, StatusCode},
    response::Response,
    routing::post,
};
use serde_json::Value;
use symphony_adapters::{
    http::{Bearer, Problem},
    tls::Tls,
};
use symphony_config::Site;
use symphony_model::{
    preview::{PREVIEW_EVENTS_PATH, SITE_PREVIEW_PATH, SitePreview},
    reach::Reach,
    work::Orders,
};
use symphony_service::{
    format::request::JsonBody,
    preview_events::{self, ProgressSender},
};
use tokio::sync::watch;

use crate::page_reader::PageReader;

/// `Retry-After` while no leader has answered. The scraper asks that often.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Who may ask for previews, and what these may reach.
#[derive(Clone)]
pub(crate) struct PreviewPolicy {
    bearer: Bearer,
    reach: Reach,
}

impl PreviewPolicy {
    /// Returns none if the orders have no valid token.
    pub(crate) fn from_orders(orders: &Orders) -> Option<Self> {
        let bearer = Bearer::new(orders.preview_token.as_ref()?).ok()?;
        Some(Self { bearer, reach: orders.reach.clone() })
    }

    /// Returns whether a request has the token of managers.
    pub(crate) fn admits(&self, headers: &HeaderMap) -> bool {
        self.bearer.admits(headers)
    }
}

pub(crate) struct PreviewApi {
    pub(crate) reader: &'static dyn PageReader,
    pub(crate) policy: watch::Receiver<Option<PreviewPolicy>>,
    pub(crate) tls: Tls,
    /// The setting `scraper.browser`.
    pub(crate) browser: Option<String>,
}

impl PreviewApi {
    pub(crate) fn routes(self) -> Router {
        Router::new()
            .route(SITE_PREVIEW_PATH, post(preview))
            .route(PREVIEW_EVENTS_PATH, post(events))
            .with_state(Arc::new(self))
    }

    /// Returns the site that a manager asks for.
    async fn admit(&self, request: Request) -> Result<Site, Problem> {
        let policy = self.policy.borrow().clone();
        let policy = policy.ok_or_else(|| Problem::unavailable("it has no orders from a leader yet", RETRY_AFTER))?;
        if !policy.admits(request.headers()) {
            return Err(
                Problem::new(StatusCode::FORBIDDEN).with_detail("only managers may ask a scraper for a preview")
            );
        }

        let JsonBody(settings) = JsonBody::<Value>::from_request(request, &()).await?;
        Ok(Site::of_settings(&settings).map_err(Problem::unprocessable)?.limited_to(&policy.reach))
    }

    async fn read(&self, site: &Site, progress: Option<&ProgressSender>) -> Result<SitePreview, Problem> {
        let preview = Box::pin(super::for_pages(site, self.reader, &self.tls, self.browser.as_deref(), progress)).await;
        preview.map_err(|error| Problem::unprocessable(error.to_string()))
    }
}

async fn preview(State(api): State<Arc<PreviewApi>>, request: Request) -> Result<Json<SitePreview>, Problem> {
    let site = api.admit(request).await?;
    api.read(&site, None).await.map(Json)
}

async fn events(State(api): State<Arc<PreviewApi>>, request: Request) -> Result<Response, Problem> {
    let site = api.admit(request).await?;
    Ok(preview_events::respond(|progress| async move { api.read(&site, Some(&progress)).await }))
}
