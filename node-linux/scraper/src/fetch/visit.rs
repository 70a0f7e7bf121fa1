//! A visit to a page.

use std::{
    collections::BTreeSet,
    ops::ControlFlow::{self, Break, Continue},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use symphony_protocols::{task, unix_time::now_ms};
use url::Url;

use super::{
    browser::{Browser, RenderError, Rendered, Turn},
    client::{FetchOutcome, Fetcher, Redirect, Wanted},
    frontier::{Stop, Way},
    pace::Paused,
    price_drops::Falls,
};
use crate::{
    extract::{
        ExtractError, Request,
        content::{Obstacle, PageContent},
        extract,
    },
    hash::Values,
    memory::{self, PAGE_SIZE_MAX, Room},
    page::{FetchedPage, Validators},
    plan::SitePlan,
    state::{
        cache_check::Agreement,
        page_cache::{Evidence, Pages, Remembered},
    },
};

/// Shortest and longest time for which an unchanged `lastmod` replaces a request, in minutes. Each page has a time of
/// its own in between, so that some pages soon show whether the sitemap can be trusted.
const TRUST_MINUTES_MIN: u32 = 10;
const TRUST_MINUTES_MAX: u32 = 24 * 60;

/// Shared by all visits of a run.
pub(crate) struct Tools {
    pub(crate) plan: Arc<SitePlan>,
    pub(crate) fetcher: Arc<Fetcher>,
    pub(crate) pages: Option<Arc<Pages>>,
    pub(crate) agreement: Agreement,
    pub(crate) falls: Option<Falls>,
    /// None unless the site needs it.
    pub(crate) browser: Option<Browser>,
    /// Whether a page has changed although the sitemap said that it had not.
    pub(crate) sitemap_is_stale: AtomicBool,
    pub(crate) room: Arc<Room>,
}

/// A page to visit, and how to read it.
#[derive(Clone)]
pub(crate) struct Errand {
    pub(crate) stop: Stop,
    /// The URL that identifies the page.
    pub(crate) address: Url,
    /// Whether all links are wanted that may lead to products.
    pub(crate) explore: bool,
    /// Whether a cached page may replace the answer.
    pub(crate) uses_cache: bool,
}

/// A completed visit.
pub(crate) struct Visit {
    pub(crate) stop: Stop,
    pub(crate) outcome: VisitOutcome,
    /// Attempts after the first.
    pub(crate) retries: u32,
    pub(crate) bytes: u64,
}

/// Outcome of a visit.
pub(crate) enum VisitOutcome {
    Fetched(PageContent),
    /// The content from the cache.
    Unchanged(PageContent),
    Redirect(Redirect),
    /// 404, 410.
    Missing(u16),
    /// Not HTML, with its media type.
    NoPage(String),
    Failed(String),
    Paused(Paused),
}

/// The outcome of a visit, or content whose price drop a second request must confirm.
type Look = ControlFlow<VisitOutcome, PageContent>;

/// What is known of a page before it is requested.
enum Known {
    Nothing,
    Cached(Remembered),
    /// A cached page that must not replace the answer. It only shows whether the sitemap tells the truth.
    Doubted(Remembered),
    /// An answer of this visit, in which a price has fallen by more than half.
    Fallen(PageContent),
}

/// The requests of a visit.
#[derive(Default)]
struct Cost {
    retries: u32,
    bytes: u64,
}

/// Fetches a page unless it is unchanged, and extracts its content. After a steep fall of a price, the page is fetched
/// once more, and the second answer counts.
pub(crate) async fn visit(tools: Arc<Tools>, errand: Errand) -> Visit {
    let stop = errand.stop.clone();
    let mut known = match recall(&tools, &errand).await.unwrap_or(Known::Nothing) {
        Known::Cached(page) if is_vouched_for(&stop, &page) && is_trusted(&tools, &stop, &page) => {
            return Visit { stop, outcome: unchanged(page.content, now_ms()), retries: 0, bytes: 0 };
        }
        other => other,
    };
    let mut cost = Cost::default();
    loop {
        match look(&tools, errand.clone(), known, &mut cost).await {
            Break(outcome) => return Visit { stop, outcome, retries: cost.retries, bytes: cost.bytes },
            Continue(content) => known = Known::Fallen(content),
        }
    }
}

/// Requests a page and reads it. Continues with a first answer that needs a second.
async fn look(tools: &Arc<Tools>, errand: Errand, known: Known, cost: &mut Cost) -> Look {
    let stop = errand.stop.clone();
    let validators = match &known {
        Known::Cached(page) => page.validators.clone(),
        _ => Validators::default(),
    };
    let tab = match &tools.browser {
        Some(browser) => Some(browser.turn().await),
        None => None,
    };
    let reply = tools.fetcher.get(&stop.url, &validators, Wanted::Page).await;
    cost.retries += reply.retries;
    cost.bytes += reply.bytes;
    let asked_at_ms = reply.asked_at_ms;
    Break(match (reply.answer, known) {
        (FetchOutcome::NotModified, Known::Cached(page)) if modified_at_ms(&stop).is_none() => {
            unchanged(page.content, asked_at_ms)
        }
        (FetchOutcome::NotModified, Known::Cached(page)) => {
            let page = Remembered { modified_at_ms: modified_at_ms(&stop), fetched_at_ms: asked_at_ms, ..page };
            let tools = Arc::clone(tools);
            return in_background(move || Break(unchanged(remember(&tools, &errand.stop, page), asked_at_ms))).await;
        }
        (FetchOutcome::NotModified, _) => VisitOutcome::Failed("304 without having been asked".to_owned()),
        (FetchOutcome::Page(page), _) if page.cut && !page.is_html() && !tools.plan.reads_json_answers() => {
            VisitOutcome::NoPage(page.content_type.unwrap_or_default())
        }
        (FetchOutcome::Page(page), _) if page.cut => VisitOutcome::Failed(format!("longer than {PAGE_SIZE_MAX} bytes")),
        (FetchOutcome::Page(page), known) => {
            let rendered = match tab.filter(|_| page.is_html()) {
                Some(tab) => Box::pin(render(tab, &stop.url, page)).await?,
                None => Rendered { page, warnings: BTreeSet::new(), bytes: 0 },
            };
            cost.bytes += rendered.bytes;
            let tools = Arc::clone(tools);
            let turn = memory::for_reading_page(&rendered.page.body).await;
            return in_background(move || {
                let _permit = turn;
                read(&tools, &errand, rendered, known, asked_at_ms)
            })
            .await;
        }
        (FetchOutcome::Redirect(redirect), _) => VisitOutcome::Redirect(redirect),
        (FetchOutcome::Refused(status), _) => match status.as_u16() {
            missing @ (404 | 410) => VisitOutcome::Missing(missing),
            401 | 403 => VisitOutcome::Failed(format!("{status}: the site blocks this scraper, or wants a login")),
            _ => VisitOutcome::Failed(status.to_string()),
        },
        (FetchOutcome::Failed(reason), _) => VisitOutcome::Failed(reason),
        (FetchOutcome::Paused(paused), _) => VisitOutcome::Paused(paused),
    })
}

/// Runs the scripts of a page. Those of a challenge never run, because they would answer it.
async fn render(tab: Turn<'_>, url: &Url, page: FetchedPage) -> ControlFlow<VisitOutcome, Rendered> {
    let Some(page) = page.unless_challenge(url).await else {
        return Break(VisitOutcome::Failed(Obstacle::Block.explain().to_owned()));
    };
    match tab.render(url, page).await {
        Ok(rendered) => Continue(rendered),
        Err(RenderError::Leaves(to)) => {
            Break(VisitOutcome::Redirect(Redirect { to, permanent: false, sets_cookie: false }))
        }
        Err(error) => Break(VisitOutcome::Failed(error.to_string())),
    }
}

async fn recall(tools: &Arc<Tools>, errand: &Errand) -> Option<Known> {
    let &Errand { stop: Stop { place, .. }, explore, uses_cache, .. } = errand;
    let line = tools.pages.as_ref()?.find(place)?;
    let tools = Arc::clone(tools);
    let read = move || {
        let page: Remembered = tools.pages.as_ref()?.recall(place, line)?;
        let has_links = page.content.explored || !explore;
        let is_usable = uses_cache && has_links && tools.agreement.holds_for(place, &page.content);
        Some(if is_usable { Known::Cached(page) } else { Known::Doubted(page) })
    };
    task::blocking(read).await.ok()?
}

/// Extracts the content of a page, and caches it. Blocks.
fn read(tools: &Tools, errand: &Errand, rendered: Rendered, known: Known, at_ms: i64) -> Look {
    let Errand { stop, address, explore, .. } = errand;
    let Rendered { page, mut warnings, .. } = rendered;
    let request = Request { plan: &tools.plan, url: &stop.url, address, explore: *explore, scraped_at_ms: at_ms };
    let mut content = match extract(&request, &page) {
        Ok(content) => content,
        Err(ExtractError::NoPage(content_type)) => return Break(VisitOutcome::NoPage(content_type)),
        Err(error) => return Break(VisitOutcome::Failed(error.to_string())),
    };
    content.doubts.append(&mut warnings);
    content.obstacle = content.obstacle.filter(|obstacle| *obstacle != Obstacle::Script || tools.browser.is_none());
    let values = |content: &PageContent| content.items.iter().map(|found| Values::of(&found.item)).collect::<Vec<_>>();
    if let Known::Cached(before) | Known::Doubted(before) = &known
        && is_vouched_for(stop, before)
        && values(&before.content) != values(&content)
    {
        tools.sitemap_is_stale.store(true, Ordering::Relaxed);
    }
    match (&tools.falls, known) {
        (Some(falls), Known::Nothing | Known::Cached(_) | Known::Doubted(_)) if falls.any(&content) => {
            return Continue(content);
        }
        (Some(falls), Known::Fallen(first)) if falls.withhold(&first, &mut content) => {
            tools.pages.iter().for_each(|pages| pages.forget(stop.place));
            return Break(VisitOutcome::Fetched(content));
        }
        _ => {}
    }
    // A page without items may be a notice of maintenance, for which the sitemap's time says nothing.
    let modified_at_ms = modified_at_ms(stop).filter(|_| content.has_items());
    let evidence = Evidence::new(&page.body, &content);
    let page = Remembered { validators: page.validators, modified_at_ms, fetched_at_ms: at_ms, content, evidence };
    Break(VisitOutcome::Fetched(remember(tools, stop, page)))
}

fn remember(tools: &Tools, stop: &Stop, page: Remembered) -> PageContent {
    if let Some(Err(error)) = tools.pages.as_ref().map(|pages| pages.remember(stop.place, &page)) {
        tracing::warn!(url = %stop.url, %error, "the page is not remembered and will be fetched again");
    }
    page.content
}

async fn in_background(work: impl FnOnce() -> Look + Send + 'static) -> Look {
    let broke_off = |error| Break(VisitOutcome::Failed(format!("reading the page broke off: {error}")));
    task::blocking(work).await.unwrap_or_else(broke_off)
}

fn unchanged(mut content: PageContent, at_ms: i64) -> VisitOutcome {
    for found in &mut content.items {
        found.item.scraped_at_ms = at_ms;
    }
    VisitOutcome::Unchanged(content)
}

fn modified_at_ms(stop: &Stop) -> Option<i64> {
    if let Way::Sitemap(at_ms) = stop.way { at_ms } else { None }
}

/// Returns whether the sitemap says that the page has not changed since it was fetched.
fn is_vouched_for(stop: &Stop, page: &Remembered) -> bool {
    modified_at_ms(stop).is_some_and(|at_ms| page.modified_at_ms == Some(at_ms) && at_ms <= page.fetched_at_ms)
}

fn is_trusted(tools: &Tools, stop: &Stop, page: &Remembered) -> bool {
    let minutes = TRUST_MINUTES_MIN + stop.place.lot(TRUST_MINUTES_MAX - TRUST_MINUTES_MIN);
    let age_max_ms = i64::from(minutes) * 60_000;
    let age_ms = now_ms().saturating_sub(page.fetched_at_ms);
    (0..age_max_ms).contains(&age_ms) && !tools.sitemap_is_stale.load(Ordering::Relaxed)
}
