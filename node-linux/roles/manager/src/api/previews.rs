//! Previews of sites and lists, and test alerts. Managers serve them, because web nodes may not reach the internet.

use std::{sync::Arc, time::Duration};

use axum::{Json, Router, extract::State, http::StatusCode, response::Response};
use futures_util::future::BoxFuture;
use serde::Deserialize;
use serde_json::{Map, Value};
use symphony_adapters::{
    http::{BodyLimit, Problem},
    task,
    tls::Tls,
    unix_time::now_ms,
};
use symphony_client::WebClient;
use symphony_config::{AlertSettings, Config, Mistake, Site, definition::checked, list_link};
use symphony_model::{
    alert::Recipients,
    definition::{Kind, SettingsRequest},
    feed::{
        FeedSettings,
        link::{LinkFile, LinkValidators, preview_path},
    },
    preview::SitePreview,
    records::FileState,
};
use symphony_notify::{
    Notices, Phrasing,
    preferences::{General, MailServer},
    sample,
};
use symphony_routes::{
    previews::{self, SETTINGS_SIZE_MAX, SampleRequest, SentSample, Upload},
    problem::read_failed,
};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    preview_events::{self, ProgressSender},
};
use symphony_store::Store;
use tokio::{sync::Semaphore, time::timeout};

use super::{scraper_previews::ScraperPreviews, unavailable::unavailable};
use crate::{
    destinations::Destinations,
    ftp_poll::upload::{UploadOutcome, upload, with_sha256},
    known_leader::KnownLeader,
    links::Download,
};

/// Lists that are in memory at once.
static LINKS: Semaphore = Semaphore::const_new(1);

/// Longest time for a link and for a sample. The request itself ends after a minute.
const LINK_TIMEOUT: Duration = Duration::from_secs(40);
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(20);

/// Reads the first pages of a site. The text is `scraper.browser`. A preview that reports its progress may take long.
pub type Preview = for<'a> fn(
    &'a Site,
    &'a Tls,
    Option<&'a str>,
    Option<&'a ProgressSender>,
) -> BoxFuture<'a, Result<SitePreview, String>>;

/// What the program lends a manager. With the scraper's client, the same rules hold for all requests to other people's servers.
#[derive(Clone, Copy)]
pub struct Fetchers {
    /// Fetches the list of a feed with a `url`.
    pub download: Download,
    /// Reads a site before it is saved, if no scraper does.
    pub preview: Preview,
    /// Returns the application's words for a test alert.
    pub phrasing: fn() -> Arc<dyn Phrasing>,
    /// Whether the scraper runs in this process, so that `preview` sees the same.
    pub is_beside_scraper: bool,
}

pub(crate) struct Previews {
    pub(crate) fetchers: Fetchers,
    pub(crate) scrapers: ScraperPreviews,
    pub(crate) config: Config,
    pub(crate) tls: Tls,
    pub(crate) destinations: Destinations,
    pub(crate) database: Store,
    pub(crate) client: WebClient,
    pub(crate) known_leader: KnownLeader,
}

impl Previews {
    pub(crate) fn router(self) -> Router {
        Routes::new()
            .route(previews::site_operation(), site)
            .route(previews::site_events_operation(), site_events)
            .route(previews::link_operation(), link)
            .route(previews::sample_operation(), send)
            .into_router()
            .layer(BodyLimit(SETTINGS_SIZE_MAX).layer())
            .with_state(Arc::new(self))
    }

    /// Checks settings as if they were saved. `[secret]` stands for a secret of the definition with their name.
    async fn checked(&self, kind: Kind, SettingsRequest(mut keys): SettingsRequest) -> Result<Value, Problem> {
        let name = keys.entry("name").or_insert_with(|| "preview".into()).as_str().unwrap_or_default().to_owned();
        let before = self.stored(kind, &name).await?.unwrap_or_default();
        let config = self.config.clone();
        let settings = task::blocking(move || checked(kind, keys, &before, &config)).await;
        Ok(settings.map_err(|error| Problem::unprocessable(error.to_string()))??)
    }

    async fn read_site(&self, settings: &Value, progress: Option<&ProgressSender>) -> Result<SitePreview, Problem> {
        let Self { fetchers, scrapers, config, tls, .. } = self;
        let own = async {
            let site = Site::of_settings(settings).map_err(Problem::unprocessable)?.limited_to(&config.api.reach());
            let browser = config.scraper.browser.as_deref();
            (fetchers.preview)(&site, tls, browser, progress).await.map_err(Problem::unprocessable)
        };
        scrapers.read(settings, progress, own).await
    }

    async fn stored(&self, kind: Kind, name: &str) -> Result<Option<Value>, Problem> {
        let catalog = self.database.catalog(kind, &[name]).await.map_err(|error| read_failed(&error))?;
        Ok(catalog.get(kind, name).map(|definition| definition.settings.clone()))
    }
}

async fn site(
    State(previews): State<Arc<Previews>>,
    JsonBody(keys): JsonBody<SettingsRequest>,
) -> Result<Json<SitePreview>, Problem> {
    let settings = previews.checked(Kind::Site, keys).await?;
    previews.read_site(&settings, None).await.map(Json)
}

async fn site_events(
    State(previews): State<Arc<Previews>>,
    JsonBody(keys): JsonBody<SettingsRequest>,
) -> Result<Response, Problem> {
    let settings = previews.checked(Kind::Site, keys).await?;
    Ok(preview_events::respond(|progress| async move { previews.read_site(&settings, Some(&progress)).await }))
}

async fn link(
    State(previews): State<Arc<Previews>>,
    JsonBody(keys): JsonBody<SettingsRequest>,
) -> Result<Json<Upload>, Problem> {
    let Previews { fetchers, config, tls, database, client, known_leader, .. } = &*previews;
    let feed = FeedSettings::deserialize(previews.checked(Kind::Feed, keys).await?).ok();
    let link = feed.as_ref().and_then(list_link).ok_or_else(|| Mistake::new("url", "give the address"))?;
    let link = link.limited_to(&config.api.reach());
    let failed = |reason: &str| Problem::from(Mistake::new("url", format!("the list cannot be fetched: {reason}")));
    let _permit = LINKS.acquire().await;
    let fetched = timeout(LINK_TIMEOUT, (fetchers.download)(&link, &LinkValidators::default(), tls)).await;
    let fetched = fetched.map_err(|_| failed(&format!("it takes more than {} s", LINK_TIMEOUT.as_secs())))?;
    let fetched = fetched.map_err(|failure| failed(&failure.reason))?;
    let LinkFile { content, pages, .. } = fetched.ok_or_else(|| failed("the answer is empty"))?;
    let (content, sha256) = with_sha256(content).await.map_err(|error| unavailable(error.to_string()))?;
    let path = preview_path(&link.url);
    let file = FileState { path, size: content.len() as u64, modified_at_ms: now_ms() };
    match upload(client, known_leader, &file, &sha256, content).await.map_err(|error| unavailable(error.to_string()))? {
        // This file is not on the FTP server, so its entry in the ledger is marked as gone at once. A failure of that
        // does not spoil the preview.
        UploadOutcome::Stored(token) => drop(database.mark_gone(&token, std::slice::from_ref(&file)).await),
        UploadOutcome::Refused(reason) => return Err(failed(&reason)),
    }
    Ok(Json(Upload { sha256, path: file.path, pages: Some(pages) }))
}

async fn send(
    State(previews): State<Arc<Previews>>,
    JsonBody(keys): JsonBody<Map<String, Value>>,
) -> Result<Json<SentSample>, Problem> {
    let Previews { config, tls, destinations, database, .. } = &*previews;
    // By itself, serde would take a list for the struct too.
    let request = SampleRequest::deserialize(keys).map_err(|error| Problem::unprocessable(error.to_string()))?;
    let usual = database.usual_channels().await.map_err(|error| read_failed(&error))?;
    let channels = match (request.rule, request.channel) {
        (Some(name), _) => {
            let stored = previews.stored(Kind::Rule, &name).await?.and_then(|it| AlertSettings::deserialize(it).ok());
            let rule = stored.ok_or_else(|| Problem::not_found(format!("there is no rule {name:?}")))?.rule(0);
            Recipients { rule: name, ..rule.recipients }.split(usual.iter().filter(|it| it.alerts), Duration::ZERO)
        }
        (None, Some(name)) => {
            let url = usual.into_iter().find(|it| it.name == name).map(|it| it.url);
            let url = url.ok_or_else(|| Problem::not_found(format!("there is no channel {name:?}")))?;
            Recipients { notify: vec![url], ..Recipients::default() }.split([].into_iter(), Duration::ZERO)
        }
        (None, None) => vec![Recipients { rule: "test".to_owned(), ..Recipients::default() }],
    };
    let stored = tokio::try_join!(database.preference(MailServer::NAME), database.preference(General::NAME));
    let (server, general): (Option<MailServer>, Option<General>) = stored.map_err(|error| read_failed(&error))?;
    let mailer = match destinations.mailer(server.as_ref()) {
        Some(Ok(mailer)) => Ok(mailer.with_timeout(SAMPLE_TIMEOUT)),
        Some(Err(error)) => Err(error.to_string()),
        None => Err("there is no mail server; name one on the page Settings".to_owned()),
    };
    let mail = mailer.as_ref().map_err(String::as_str);
    let pages = config.web.public_url.clone().or(general.and_then(|general| general.public_url));
    match sample::send(
        mail,
        tls,
        &Notices::new(&pages.unwrap_or_default(), (previews.fetchers.phrasing)()),
        &channels,
        None,
    )
    .await
    {
        Ok(outcome) => Ok(Json(SentSample { outcome })),
        Err(reason) => Err(Problem::new(StatusCode::FAILED_DEPENDENCY).with_detail(reason)),
    }
}
