//! Fetches a URL, with validators, a limited body, backoff, and respect for Retry-After.

mod body;
mod connections;
mod cookies;
mod link_header;
mod proxy;
pub(crate) mod script_request;
mod tls_failure;

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, SystemTime},
};

use reqwest::{
    Client, RequestBuilder, Response, StatusCode,
    header::{
        ACCEPT, ACCEPT_ENCODING, CONTENT_TYPE, COOKIE, DATE, HeaderMap, HeaderName, IF_MODIFIED_SINCE, IF_NONE_MATCH,
        LOCATION, RETRY_AFTER,
    },
};
use symphony_adapters::{backoff::Backoff, causes::root_cause, tls::Tls, unix_time::now_ms};
use symphony_config as config;
use symphony_config::Site;
use symphony_model::secret::Redacted;
use url::Url;

pub(crate) use self::cookies::Cookies;
use self::{
    body::Ending,
    connections::{ClientSettings, Connections},
    proxy::Proxies,
};
use super::{
    compression,
    destinations::{Destinations, NotPublic},
    host_cache::HostCache,
    rate_limit::{Paused, RateLimiter},
    robots::SiteRobots,
    sitemap,
};
use crate::{
    ScrapeError,
    extract::content::Obstacle,
    hash::Hash128,
    memory::{MEDIUM_BODY_SIZE_MAX, PAGE_SIZE_MAX},
    page::{FetchedPage, Validators},
    plan::SitePlan,
    urls::{may_get_secrets, normalize},
};

/// Name of this crawler in robots.txt.
pub(crate) const AGENT: &str = "symphony";

/// Largest robots.txt, in bytes. At least 500 KiB must be read (RFC 9309, 2.5).
pub(crate) const ROBOTS_SIZE_MAX: usize = 512 * 1024;

/// Largest price list, in bytes. The leader accepts no larger file.
pub(crate) const LIST_SIZE_MAX: usize = 64 * 1024 * 1024;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const BACKOFF_FIRST: Duration = Duration::from_millis(500);
const BACKOFF_LONGEST: Duration = Duration::from_secs(30);

/// Default time between requests to a public host whose pages are found automatically.
const POLITE_DELAY: Duration = Duration::from_secs(1);

/// Largest picture, in bytes. As a `data:` URL, it must fit into a request to the leader.
const PICTURE_SIZE_MAX: usize = 3 << 20;

const ACCEPT_HTML: &str = "text/html,application/xhtml+xml;q=0.9,*/*;q=0.1";
const ACCEPT_ANY: &str = "*/*";
const ACCEPT_JSON: &str = "application/json,text/html;q=0.9,*/*;q=0.1";

/// What a request is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Resource {
    Page,
    Robots,
    /// It stays compressed, because it is read as a stream.
    Sitemap,
    /// A supplier's price list.
    List,
    /// The picture of a product.
    Picture,
}

impl Resource {
    fn size_max(self) -> usize {
        match self {
            Self::Page => PAGE_SIZE_MAX,
            Self::Robots => ROBOTS_SIZE_MAX,
            Self::Sitemap => sitemap::SIZE_MAX,
            Self::List => LIST_SIZE_MAX,
            Self::Picture => PICTURE_SIZE_MAX,
        }
    }
}

/// Outcome of a request, after all attempts.
#[derive(Debug)]
pub(crate) enum FetchOutcome {
    /// 2xx.
    Page(FetchedPage),
    /// 304.
    NotModified,
    /// 3xx with a valid Location.
    Redirect(Redirect),
    /// 4xx: another attempt would not help.
    Refused(StatusCode),
    /// The site or the network failed.
    Failed(String),
    /// No request was sent.
    Paused(Paused),
}

/// A redirect.
#[derive(Debug)]
pub(crate) struct Redirect {
    pub(crate) to: Url,
    pub(crate) permanent: bool,
    /// Whether the redirect has changed a cookie, so that a page may answer differently now.
    pub(crate) sets_cookie: bool,
}

/// An outcome and its cost.
pub(crate) struct Reply {
    /// Whether the request has failed with 429 or a challenge.
    pub(crate) is_blocked: bool,
    pub(crate) outcome: FetchOutcome,
    /// Attempts after the first.
    pub(crate) retries: u32,
    pub(crate) bytes: u64,
    /// When the last attempt began. The response shows the site as it was then or later, however long this process
    /// pauses.
    pub(crate) requested_at_ms: i64,
}

/// Fetches from one site.
#[derive(Clone)]
pub(crate) struct Fetcher {
    connections: Arc<Connections>,
    pub(super) robots: Arc<SiteRobots>,
    proxies: Arc<Proxies>,
    destinations: Arc<Destinations>,
    pub(crate) pace: Arc<RateLimiter>,
    /// The number of requests that this fetcher and its clones have begun.
    pub(crate) requests: Arc<AtomicU64>,
    /// The configured time between requests.
    delay: Duration,
    pub(crate) cookies: Arc<Cookies>,
    retries: u32,
    accept: &'static str,
    /// The configured headers, for the sites of `start`.
    headers: HeaderMap,
    user_agent: Option<String>,
    start: Vec<Url>,
}

impl Fetcher {
    /// Returns a fetcher that trusts the system's certificate authorities and those of `tls`.
    ///
    /// # Errors
    /// [`ScrapeError::Configuration`].
    pub(crate) fn new(site: &Site, plan: &SitePlan, tls: &Tls, pace: Arc<RateLimiter>) -> Result<Self, ScrapeError> {
        Self::sharing(&Arc::default(), site, plan, tls, pace)
    }

    /// Works like [`Fetcher::new`], and shares connections and robots.txt with other runs.
    pub(crate) fn sharing(
        hosts: &Arc<HostCache>,
        site: &Site,
        plan: &SitePlan,
        tls: &Tls,
        pace: Arc<RateLimiter>,
    ) -> Result<Self, ScrapeError> {
        let wrong = |reason: String| ScrapeError::Configuration { site: site.name.clone(), reason };
        let headers = site.headers.iter().map(|(name, value)| {
            config::header(name, value.expose()).map_err(|reason| wrong(format!("headers.{name}: {reason}")))
        });
        let destinations = Arc::new(if site.is_public_only {
            Destinations::public_or_listed(&plan.start, &site.private_hosts)
        } else {
            Destinations::new(&plan.start, site.private_network)
        });

        if site.is_public_only && site.proxy.is_some() {
            return Err(wrong("proxy: a site from the API may have one only with api.private_network".to_owned()));
        }
        let is_polite = config::is_public_without_fields(site);
        let delay = site.delay.unwrap_or(if is_polite { POLITE_DELAY } else { Duration::ZERO });
        pace.raise_delay(delay);
        let no_client = |error: reqwest::Error| wrong(format!("no HTTP client: {}", error.without_url()));
        let proxies = Proxies::from_site(site);
        let key = request_settings(site, &destinations);
        let settings = ClientSettings {
            tls: tls.clone(),
            destinations: Arc::clone(&destinations),
            proxies: proxies.usable().map_err(no_client)?,
            user_agent: site.user_agent.clone(),
        };
        Ok(Self {
            connections: Arc::new(Connections::new(Arc::clone(hosts), key, settings).map_err(no_client)?),
            robots: Arc::new(SiteRobots::new(Arc::clone(hosts), key)),
            proxies: Arc::new(proxies),
            destinations,
            pace,
            requests: Arc::default(),
            delay,
            cookies: Arc::default(),
            retries: site.retries,
            accept: if plan.reads_json_responses() { ACCEPT_JSON } else { ACCEPT_HTML },
            headers: headers.collect::<Result<_, _>>()?,
            user_agent: site.user_agent.clone(),
            start: plan.start.clone(),
        })
    }

    /// Returns a fetcher for something that is not worth a second attempt.
    pub(crate) fn without_retries(&self) -> Self {
        Self { retries: 0, ..self.clone() }
    }

    /// Returns a fetcher that sends and keeps other cookies.
    pub(crate) fn with_cookies(&self, cookies: Arc<Cookies>) -> Self {
        Self { cookies, ..self.clone() }
    }

    /// Makes the next run fetch each robots.txt again that this one has used.
    pub(crate) fn forget_robots(&self) {
        self.robots.forget();
    }

    /// Sends the request until it succeeds or the attempts are used up.
    pub(crate) async fn get(&self, url: &Url, validators: &Validators, resource: Resource) -> Reply {
        let Attempts { result, retries, requested_at_ms } =
            self.with_retries(url, self.retries, || self.attempt(url, validators, resource)).await;
        let is_blocked = matches!(&result, Err(GaveUp::Failed(failure)) if failure.is_blocked);
        let outcome = result.unwrap_or_else(|gave_up| match gave_up {
            GaveUp::Failed(failure) => FetchOutcome::Failed(failure.reason),
            GaveUp::Paused(paused) => FetchOutcome::Paused(paused),
        });
        let bytes = if let FetchOutcome::Page(page) = &outcome { page.body.len() as u64 } else { 0 };
        Reply { is_blocked, outcome, retries, bytes, requested_at_ms }
    }

    /// Makes attempts at the site's pace, with a backoff between them.
    async fn with_retries<T, F>(&self, url: &Url, retries_max: u32, attempt: impl Fn() -> F) -> Attempts<T>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        let mut retries = 0;
        let mut requested_at_ms = 0;
        let result = loop {
            if let Err(paused) = self.pace.wait().await {
                break Err(GaveUp::Paused(paused));
            }
            requested_at_ms = now_ms();
            self.requests.fetch_add(1, Ordering::Relaxed);
            let may_be_stale = self.connections.are_inherited();
            let failure = match attempt().await {
                Ok(value) => break Ok(value),
                // A connection that has died between two runs says nothing about the site, and costs no retry.
                Err(failure) if may_be_stale && failure.is_unanswered && self.connections.renew().is_ok() => continue,
                Err(failure) => failure,
            };
            if let Some(rest) = failure.retry_after {
                self.pace.pause(rest);
            }
            if let Err(paused) = self.pace.check() {
                break Err(GaveUp::Paused(paused));
            }
            if retries >= retries_max || failure.permanent {
                break Err(GaveUp::Failed(failure));
            }
            retries += 1;
            tracing::debug!(url = %Redacted(url), reason = failure.reason, retries, "trying again");
            if failure.retry_after.is_none() {
                tokio::time::sleep(backoff.next_wait()).await;
            }
        };
        Attempts { result, retries, requested_at_ms }
    }

    async fn attempt(&self, url: &Url, validators: &Validators, resource: Resource) -> Result<FetchOutcome, Failure> {
        let client = self.client_for(url).await?;
        let response =
            Box::pin(self.send(client, url, validators, resource)).await.map_err(Failure::from_send_error)?;
        let sets_cookie = self.cookies.store(url, response.headers());
        let status = response.status();
        if status == StatusCode::NOT_MODIFIED && !validators.is_empty() {
            return Ok(FetchOutcome::NotModified);
        }

        if status.is_redirection() {
            let to = location(response.headers()).and_then(|location| normalize(url, &location));
            let to = to.ok_or_else(|| Failure::permanent(format!("{status} without a usable Location")))?;
            let permanent = matches!(status, StatusCode::MOVED_PERMANENTLY | StatusCode::PERMANENT_REDIRECT);
            return Ok(FetchOutcome::Redirect(Redirect { to, permanent, sets_cookie }));
        }

        // WordPress sends whole sitemaps with the status 404.
        let is_xml = || header(response.headers(), CONTENT_TYPE).is_some_and(|it| it.contains("/xml"));
        let may_be_sitemap = resource == Resource::Sitemap && status == StatusCode::NOT_FOUND && is_xml();
        if !status.is_success() && !may_be_sitemap {
            let mut failure = Failure::unless_final(&response).err();
            if resource == Resource::Page && is_challenge(url, response).await {
                let reason = format!("{status}: {}", Obstacle::Block.explain());
                failure =
                    Some(Failure { reason, is_blocked: true, ..failure.unwrap_or_else(|| Failure::permanent("")) });
            }
            return failure.map_or(Ok(FetchOutcome::Refused(status)), Err);
        }

        // The rows that a truncated list lacks would count as gone.
        let ending = if resource == Resource::List { Ending::Announced } else { Ending::Any };
        let list_headers = if resource == Resource::List { header_texts(response.headers()) } else { Vec::new() };
        let mut page = FetchedPage::receive(response, resource.size_max(), ending).await?;
        page.list_headers = list_headers;
        if resource != Resource::Sitemap {
            page = page.unpack(resource.size_max()).await?;
        }
        Ok(FetchOutcome::Page(page))
    }

    async fn send(
        &self,
        client: &Client,
        url: &Url,
        validators: &Validators,
        resource: Resource,
    ) -> reqwest::Result<Response> {
        let response = self.request(client, url, validators, resource).send().await?;
        // A price list of several pages can grow while its first page stays the same. So a 304 that names a next page does
        // not prove that the list is unchanged, and the request is repeated without validators.
        let is_unchanged_list = resource == Resource::List && response.status() == StatusCode::NOT_MODIFIED;
        if is_unchanged_list && link_header::next(response.headers()).is_some() {
            return self.request(client, url, &Validators::default(), resource).send().await;
        }
        Ok(response)
    }

    /// Returns the client that may request `url`. Refuses a private address, and a proxy that cannot be used.
    async fn client_for(&self, url: &Url) -> Result<&Client, Failure> {
        self.destinations.check(url).map_err(Failure::permanent)?;
        let needs_proxy = self.proxies.applies_to(url).map_err(Failure::permanent)?;
        let Some(proxied) = self.connections.clients().proxied.as_ref().filter(|_| needs_proxy) else {
            return Ok(&self.connections.clients().direct);
        };
        self.destinations.check_name(url).await.map_err(Failure::permanent)?;
        Ok(proxied)
    }

    fn request(&self, client: &Client, url: &Url, validators: &Validators, resource: Resource) -> RequestBuilder {
        let accept = if matches!(resource, Resource::List | Resource::Picture) { ACCEPT_ANY } else { self.accept };
        let mut request = client.get(url.clone()).header(ACCEPT, accept);
        if let Some(etag) = &validators.etag {
            request = request.header(IF_NONE_MATCH, etag);
        }
        if let Some(date) = &validators.last_modified {
            request = request.header(IF_MODIFIED_SINCE, date);
        }
        self.with_own_headers(request, url)
    }

    /// Returns the configured headers, if they may be sent to `url`.
    fn configured_headers(&self, url: &Url) -> Option<&HeaderMap> {
        self.start.iter().any(|start| may_get_secrets(start, url)).then_some(&self.headers)
    }

    /// Adds the configured headers and the cookies.
    fn with_own_headers(&self, request: RequestBuilder, url: &Url) -> RequestBuilder {
        let mut headers = self.configured_headers(url).cloned().unwrap_or_default();
        if let Some(cookies) = self.cookies.header(url, headers.get(COOKIE)) {
            headers.insert(COOKIE, cookies);
        }
        request.header(ACCEPT_ENCODING, compression::CODINGS).headers(headers)
    }
}

/// Returns a hash of a site's hosts, and of the settings that change where its requests go or how they look.
fn request_settings(site: &Site, destinations: &Destinations) -> Hash128 {
    let proxy = site.proxy.as_ref().map(config::Secret::expose);
    let headers: Vec<_> = site.headers.iter().map(|(name, value)| (name, value.expose())).collect();
    Hash128::digest(&(site.hosts(), destinations, proxy, site.is_in_process, &site.user_agent, headers))
}

/// The end of all attempts, and when the last began.
struct Attempts<T> {
    result: Result<T, GaveUp>,
    retries: u32,
    requested_at_ms: i64,
}

enum GaveUp {
    Failed(Failure),
    Paused(Paused),
}

/// A failed attempt.
struct Failure {
    reason: String,
    retry_after: Option<Duration>,
    /// Whether a connection was open, and has brought no response.
    is_unanswered: bool,
    /// Whether another attempt would also fail.
    permanent: bool,
    is_blocked: bool,
}

impl Failure {
    fn permanent(reason: impl ToString) -> Self {
        Self { reason: reason.to_string(), retry_after: None, permanent: true, is_blocked: false, is_unanswered: false }
    }

    /// Fails if the status says that the site may answer another time.
    fn unless_final(response: &Response) -> Result<(), Self> {
        let status = response.status();
        if status.is_server_error() || matches!(status, StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS) {
            return Err(Self {
                reason: status.to_string(),
                retry_after: retry_after(response.headers()),
                is_unanswered: false,
                permanent: false,
                is_blocked: status == StatusCode::TOO_MANY_REQUESTS,
            });
        }
        Ok(())
    }

    fn from_error(error: reqwest::Error) -> Self {
        let permanent = root_cause(&error).is::<NotPublic>();
        Self { reason: cause(error), retry_after: None, permanent, is_blocked: false, is_unanswered: false }
    }

    /// Describes a request without a response, which may be sent again.
    fn from_send_error(error: reqwest::Error) -> Self {
        Self { is_unanswered: !error.is_connect(), ..Self::from_error(error) }
    }
}

/// Returns why a request has failed, without its URL.
pub(crate) fn cause(error: reqwest::Error) -> String {
    tls_failure::explain(&error).unwrap_or_else(|| root_cause(&error.without_url()).to_string())
}

/// Returns whether a refusal is a page that asks whether the visitor is a person.
async fn is_challenge(url: &Url, response: Response) -> bool {
    if !matches!(response.status().as_u16(), 401 | 403 | 405 | 429 | 503) {
        return false;
    }
    let page = async {
        FetchedPage::receive(response, MEDIUM_BODY_SIZE_MAX, Ending::Any).await?.unpack(MEDIUM_BODY_SIZE_MAX).await
    };
    match page.await {
        Ok(page) => page.unless_challenge(url).await.is_none(),
        Err(_) => false,
    }
}

fn header(headers: &HeaderMap, name: HeaderName) -> Option<String> {
    headers.get(name)?.to_str().ok().map(str::to_owned)
}

fn header_texts(headers: &HeaderMap) -> Vec<(String, String)> {
    headers.iter().filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned()))).collect()
}

/// Returns the header Location. Bytes outside ASCII are percent-encoded, as browsers do.
fn location(headers: &HeaderMap) -> Option<String> {
    Some(percent_encoding::percent_encode(headers.get(LOCATION)?.as_bytes(), percent_encoding::CONTROLS).to_string())
}

/// Returns the delay of a Retry-After header: seconds or a date (RFC 9110, 10.2.3).
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let value = header(headers, RETRY_AFTER)?;
    if let Ok(seconds) = value.trim().parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = httpdate::parse_http_date(value.trim()).ok()?;
    // The clocks of the server and of this machine may differ.
    let sent_at = header(headers, DATE).and_then(|sent| httpdate::parse_http_date(&sent).ok());
    Some(date.duration_since(sent_at.unwrap_or_else(SystemTime::now)).unwrap_or_default())
}
