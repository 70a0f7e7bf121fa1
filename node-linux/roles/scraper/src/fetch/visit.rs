//! Gets the content of one page for the crawl: from the cache, or by fetching, rendering and extracting it.

mod money;

use std::{
    collections::BTreeSet,
    ops::ControlFlow::{self, Break, Continue},
    sync::Arc,
};

use symphony_adapters::{task, unix_time::now_ms};
use symphony_model::secret::Redacted;
use url::Url;

use self::money::FallCheck;
use super::{
    browser::{Browser, RenderError, Rendered, TabPermit},
    client::{FetchOutcome, Fetcher, Redirect, Resource},
    freshness::{Freshness, sitemap_time_ms},
    frontier::{Target, Via},
    rate_limit::Paused,
    steep_falls::SteepFalls,
};
use crate::{
    extract::{
        ExtractError, Request,
        content::{Obstacle, PageContent},
        extract,
    },
    memory::{self, MemoryBudget, PAGE_SIZE_MAX},
    page::{FetchedPage, Validators},
    plan::SitePlan,
    state::{
        cache_check::CacheCheck,
        page_cache::{CachedPage, PageCache, PageDigest},
    },
};

/// The settings, connections and caches that all visits of a run share.
pub(crate) struct VisitContext {
    pub(crate) plan: Arc<SitePlan>,
    pub(crate) fetcher: Arc<Fetcher>,
    pub(crate) cache: Option<Arc<PageCache>>,
    pub(crate) cache_check: CacheCheck,
    /// Whether pages are compared with the cache of another version of the reader.
    pub(crate) has_former_cache: bool,
    /// Whether a page is written to the cache only if that spares a later request. This is set for routine runs.
    pub(crate) avoids_cache_writes: bool,
    pub(crate) steep_falls: Option<SteepFalls>,
    /// None unless the site has `browser = true`.
    pub(crate) browser: Option<Browser>,
    pub(crate) freshness: Freshness,
    pub(crate) budget: Arc<MemoryBudget>,
}

/// A page to visit, and how to read it.
#[derive(Clone)]
pub(crate) struct VisitRequest {
    pub(crate) target: Target,
    /// The URL that identifies the page.
    pub(crate) page_url: Url,
    /// Whether the search for items also wants the links of an item page.
    pub(crate) explore: bool,
    /// Whether a cached page may replace the response.
    pub(crate) uses_cache: bool,
}

/// A completed visit.
pub(crate) struct Visit {
    pub(crate) target: Target,
    pub(crate) outcome: VisitOutcome,
    /// Attempts after the first.
    pub(crate) retries: u32,
    pub(crate) bytes: u64,
}

/// Outcome of a visit.
pub(crate) enum VisitOutcome {
    /// The content of a full response.
    Fetched(PageContent),
    /// The content from the cache.
    Unchanged(PageContent),
    Redirect(Redirect),
    /// The status 404 or 410.
    Missing(u16),
    /// The response is no page that the site can read. This has its media type.
    NoPage(String),
    /// The site refuses this scraper.
    Blocked(String),
    Failed(String),
    Paused(Paused),
}

/// The result of one request. `Break` has the outcome of the visit, and `Continue` has content that a second request must
/// confirm.
type VisitStep = ControlFlow<VisitOutcome, PageContent>;

/// What is known of a page before it is requested.
enum Known {
    Nothing,
    /// A cached page that may replace the response.
    Cached(CachedPage),
    /// A cached page that is due for a request without validators.
    Expired(CachedPage),
    /// A cached page that must not replace the response. The comparison with it only shows whether the site's
    /// validators and sitemap can be trusted.
    Untrusted(CachedPage),
    /// The first response of this visit, in which a price has fallen by more than half.
    FirstResponse(PageContent),
}

/// What the requests of a visit have cost so far.
#[derive(Default)]
struct Cost {
    retries: u32,
    bytes: u64,
}

/// Fetches a page unless it is unchanged, and extracts its content. After a steep fall of a price, the page is fetched
/// once more, and the second response counts.
pub(crate) async fn visit(context: Arc<VisitContext>, request: VisitRequest) -> Visit {
    let target = request.target.clone();
    let mut known = match load_cached(&context, &request).await.unwrap_or(Known::Nothing) {
        // The sitemap says that the page has not changed, so no request is needed.
        Known::Cached(page) if context.freshness.spares_request(&target, &page) => {
            return Visit { target, outcome: unchanged(page.content, now_ms()), retries: 0, bytes: 0 };
        }
        other => other,
    };

    let mut cost = Cost::default();
    // This makes at most two requests, because `check_falls` asks for no further response after a `FirstResponse`.
    loop {
        match fetch_and_extract(&context, request.clone(), known, &mut cost).await {
            Break(outcome) => return Visit { target, outcome, retries: cost.retries, bytes: cost.bytes },
            Continue(content) => known = Known::FirstResponse(content),
        }
    }
}

/// Requests a page once, and extracts its content.
async fn fetch_and_extract(
    context: &Arc<VisitContext>,
    request: VisitRequest,
    known: Known,
    cost: &mut Cost,
) -> VisitStep {
    let target = request.target.clone();
    let validators = match &known {
        Known::Cached(page) => page.validators.clone(),
        _ => Validators::default(),
    };

    // The tab is reserved before the request, so that no body waits in memory.
    let tab = match &context.browser {
        Some(browser) => Some(browser.reserve_tab().await),
        None => None,
    };

    // A visit has cookies of its own if it must not change those of the run, such as the choice of a currency.
    let with_own_cookies = target.cookies.clone().map(|cookies| context.fetcher.with_cookies(cookies));
    let fetcher = with_own_cookies.as_ref().unwrap_or(&context.fetcher);
    let reply = fetcher.get(&target.url, &validators, Resource::Page).await;
    cost.retries += reply.retries;
    cost.bytes += reply.bytes;
    let requested_at_ms = reply.requested_at_ms;

    let outcome = match (reply.outcome, known) {
        // No sitemap gives a time for this page, so the cache has nothing to note.
        (FetchOutcome::NotModified, Known::Cached(page)) if sitemap_time_ms(&target).is_none() => {
            unchanged(page.content, requested_at_ms)
        }
        // The 304 confirms the sitemap's time. The cache notes that, so that the sitemap can spare the next request.
        (FetchOutcome::NotModified, Known::Cached(page)) => {
            let confirmed_at_ms = Some(requested_at_ms);
            let page = CachedPage { modified_at_ms: sitemap_time_ms(&target), confirmed_at_ms, ..page };
            let context = Arc::clone(context);
            let write = move || {
                let content = write_to_cache(&context, &request.target, page);
                Break(unchanged(content, requested_at_ms))
            };
            return in_background(write).await;
        }
        (FetchOutcome::NotModified, _) => VisitOutcome::Failed("304 without having been asked".to_owned()),
        // A large download, such as a video, is no page, and therefore no failure.
        (FetchOutcome::Page(page), _) if page.cut && !page.is_html() && !context.plan.reads_json_responses() => {
            VisitOutcome::NoPage(page.content_type.unwrap_or_default())
        }
        (FetchOutcome::Page(page), _) if page.cut => VisitOutcome::Failed(format!("longer than {PAGE_SIZE_MAX} bytes")),
        (FetchOutcome::Page(page), known) => {
            let rendered = match tab.filter(|_| page.is_html()) {
                Some(tab) => Box::pin(render(tab, &target.url, page)).await?,
                None => Rendered { page, warnings: BTreeSet::new(), lacks_own_response: false, bytes: 0 },
            };
            cost.bytes += rendered.bytes;

            let context = Arc::clone(context);
            let permit = memory::page_parse_permit(&rendered.page.body).await;
            return in_background(move || {
                let _permit = permit;
                extract_and_cache(&context, &request, rendered, known, requested_at_ms)
            })
            .await;
        }
        (FetchOutcome::Redirect(redirect), _) => VisitOutcome::Redirect(redirect),
        (FetchOutcome::Refused(status), _) => match status.as_u16() {
            missing @ (404 | 410) => VisitOutcome::Missing(missing),
            401 | 403 => VisitOutcome::Blocked(format!("{status}: the site blocks this scraper, or wants a login")),
            _ => VisitOutcome::Failed(status.to_string()),
        },
        (FetchOutcome::Failed(reason), _) if reply.is_blocked => VisitOutcome::Blocked(reason),
        (FetchOutcome::Failed(reason), _) => VisitOutcome::Failed(reason),
        (FetchOutcome::Paused(paused), _) => VisitOutcome::Paused(paused),
    };
    Break(outcome)
}

/// Runs the scripts of a page. The scripts of a challenge for robots never run, because they would answer the challenge.
async fn render(tab: TabPermit<'_>, url: &Url, page: FetchedPage) -> ControlFlow<VisitOutcome, Rendered> {
    let Some(page) = page.unless_challenge(url).await else {
        return Break(VisitOutcome::Blocked(Obstacle::Block.explain().to_owned()));
    };

    // The link to the next page comes from a header, which the rendered page lacks.
    let next_link = page.next_link.clone();
    match tab.render(url, page).await {
        Ok(rendered) => Continue(Rendered { page: FetchedPage { next_link, ..rendered.page }, ..rendered }),
        Err(RenderError::Leaves(to)) => {
            Break(VisitOutcome::Redirect(Redirect { to, permanent: false, sets_cookie: false }))
        }
        Err(error) => Break(VisitOutcome::Failed(error.to_string())),
    }
}

/// Reads a page from the cache, and decides how far it is trusted.
async fn load_cached(context: &Arc<VisitContext>, request: &VisitRequest) -> Option<Known> {
    let page_id = request.target.page_id;
    let line = context.cache.as_ref()?.find(page_id)?;
    let VisitRequest { target, explore, uses_cache, .. } = request.clone();
    let context = Arc::clone(context);
    let read = move || {
        let page: CachedPage = context.cache.as_ref()?.load(page_id, line)?;
        let has_needed_links = page.content.explored || !explore;
        // A cached page cannot replace the response in a second crawl, or if it lacks the links that the search needs.
        // The cached page must also agree with the ledger, because only a new response may publish a change.
        let may_replace_response = uses_cache && has_needed_links && context.cache_check.allows(page_id, &page.content);
        // A page that the user has named expires sooner than one that the crawl has found: see `freshness`.
        let is_named_by_user = target.via == Via::Start || context.plan.products_only;

        Some(if !may_replace_response {
            Known::Untrusted(page)
        } else if context.freshness.has_expired(&target, &page, is_named_by_user) {
            Known::Expired(page)
        } else {
            Known::Cached(page)
        })
    };
    task::blocking(read).await.ok()?
}

/// Extracts the content of a page, and caches it. Blocks.
fn extract_and_cache(
    context: &VisitContext,
    request: &VisitRequest,
    rendered: Rendered,
    known: Known,
    at_ms: i64,
) -> VisitStep {
    let VisitRequest { target, page_url, explore, .. } = request;
    let Rendered { page, mut warnings, lacks_own_response, .. } = rendered;

    let extraction =
        Request { plan: &context.plan, url: &target.url, page_url, explore: *explore, scraped_at_ms: at_ms };
    let mut content = match extract(&extraction, &page) {
        Ok(content) => content,
        Err(ExtractError::NoPage(content_type)) => return Break(VisitOutcome::NoPage(content_type)),
        Err(error) => return Break(VisitOutcome::Failed(error.to_string())),
    };

    content.doubts.append(&mut warnings);
    if lacks_own_response {
        // A script has got no response from the shop, so it may have left a wrong price in place.
        for found in &mut content.items {
            money::add_doubt(&mut found.item);
        }
    }
    // The advice to use a browser does not help a site that has one.
    content.obstacle = content.obstacle.filter(|obstacle| *obstacle != Obstacle::Script || context.browser.is_none());

    // A difference from the cached page may show that the site's sitemap or validators are stale.
    match &known {
        // This request had validators, and the site has sent the page all the same. So they have hidden no change.
        Known::Cached(before) => context.freshness.audit(target, before, &content, None),
        // This request had none. If other content comes with the old validators, a 304 would have hidden it.
        Known::Expired(before) | Known::Untrusted(before) => {
            context.freshness.audit(target, before, &content, Some(&page.validators));
        }
        Known::Nothing | Known::FirstResponse(_) => {}
    }

    match money::check_falls(context, &known, &mut content) {
        FallCheck::Passed => {}
        FallCheck::NeedsSecondResponse => return Continue(content),
        // Only the second response shows the fall of some items, so `check_falls` has taken those items out. The
        // content is incomplete, and is not cached.
        FallCheck::Withheld => {
            if let Some(cache) = &context.cache {
                cache.forget(target.page_id);
            }
            return Break(VisitOutcome::Fetched(content));
        }
    }

    let page = CachedPage {
        validators: page.validators,
        // A page without items may be a notice of maintenance, for which the sitemap's time says nothing.
        modified_at_ms: sitemap_time_ms(target).filter(|_| content.has_items()),
        fetched_at_ms: at_ms,
        confirmed_at_ms: None,
        // When a user last asked for a run, as by "Check now". If a user asks again, the time differs, and the page
        // expires.
        wanted_at_ms: context.freshness.wanted_at_ms(),
        // Hashes of the body and of its items. By them, a later version of the reader tells whether the page has
        // changed, or only its reading.
        evidence: PageDigest::new(&page.body, &content, context.has_former_cache),
        content,
    };
    if context.avoids_cache_writes && is_cached_already(context, target, known, &page) {
        return Break(VisitOutcome::Fetched(page.content));
    }
    Break(VisitOutcome::Fetched(write_to_cache(context, target, page)))
}

/// Returns whether writing a page to the cache would spare no more requests than the entry that the cache has.
fn is_cached_already(context: &VisitContext, target: &Target, known: Known, page: &CachedPage) -> bool {
    match known {
        // Writing an equal page would only renew `fetched_at_ms`, from which the periods of `freshness` count. A
        // routine run needs no new time: the page expires only if a new period has begun since the previous run, whose
        // start it knows.
        Known::Expired(before) => before.equals_later(page),
        // Without validators and a sitemap, a cached page spares no request. The cache then keeps only the page's
        // `evidence`, which is written again if the items differ or the entry is a day old.
        Known::Nothing if page.validators.is_empty() && sitemap_time_ms(target).is_none() => {
            context.cache.as_ref().is_some_and(|cache| cache.has_recent_equal(target.page_id, page))
        }
        Known::Nothing | Known::Cached(_) | Known::Untrusted(_) | Known::FirstResponse(_) => false,
    }
}

/// Writes a page to the cache, and returns its content. Blocks.
fn write_to_cache(context: &VisitContext, target: &Target, page: CachedPage) -> PageContent {
    if let Some(Err(error)) = context.cache.as_ref().map(|cache| cache.store(target.page_id, &page)) {
        tracing::warn!(url = %Redacted(&target.url), %error, "the page is not remembered and will be fetched again");
    }
    page.content
}

/// Runs `work` on a thread for blocking work.
async fn in_background(work: impl FnOnce() -> VisitStep + Send + 'static) -> VisitStep {
    let broke_off = |error| Break(VisitOutcome::Failed(format!("reading the page broke off: {error}")));
    task::blocking(work).await.unwrap_or_else(broke_off)
}

/// Returns the outcome for cached content, whose items count as seen at `at_ms`.
fn unchanged(mut content: PageContent, at_ms: i64) -> VisitOutcome {
    content.set_time(at_ms);
    VisitOutcome::Unchanged(content)
}
