//! Reads a site or a saved page as a run would, without state and without publishing.

pub(crate) mod api;

use std::{
    collections::HashSet,
    convert::Infallible,
    sync::{Arc, atomic::Ordering, mpsc},
    time::Duration,
};

use symphony_adapters::{tls::Tls, unix_time::now_ms};
use symphony_config::Site;
use symphony_model::{
    item::Item,
    preview::{PreviewProgress, ShownAmount, SitePreview},
};
use symphony_service::preview_events::ProgressSender;
use tokio::{
    sync::{Semaphore, watch},
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use url::Url;

use crate::{
    Progress, ScrapeError,
    extract::{
        Request,
        content::{Obstacle, Placement},
        extract,
    },
    fetch::{
        browser::Browser,
        client::Fetcher,
        crawl::{Crawl, CrawlLimits, NoItem},
        freshness::Freshness,
        picture,
        visit::{Visit, VisitContext, VisitOutcome},
    },
    hash::{PageId, ValuesHash},
    memory::{MemoryBudget, PAGE_SIZE_MAX},
    page::FetchedPage,
    page_reader::PageReader,
    plan::SitePlan,
    progress::{
        Meter,
        findings::{Finding, Severity},
    },
    state::{
        cache_check::CacheCheck,
        identity::{Identities, PageStates},
        page_items::PageItems,
        routes::RouteHistory,
    },
};
pub use crate::{extract::as_text, urls::may_get_secrets};

/// Largest saved page, in bytes.
pub const SAVED_SIZE_MAX: usize = PAGE_SIZE_MAX;

/// Pages of a shop that a preview in the browser visits.
const SHOP_PAGES: usize = 4;
/// Most items that a preview in the browser shows.
const ITEMS_SHOWN_MAX: usize = 20;

/// Longest time for the pages of a preview in the browser that reports no progress.
const PAGES_TIME_MAX: Duration = Duration::from_secs(18);
/// Longest time for the picture of a preview.
const PICTURE_TIME_MAX: Duration = Duration::from_secs(4);

/// Longest time for the pages of a preview that reports its progress. A page may take 5 minutes in the browser, after
/// the pauses of `Crawl-delay`.
const LONG_PREVIEW_TIME_MAX: Duration = Duration::from_secs(900);

/// Time between two reports.
const PROGRESS_EVERY: Duration = Duration::from_millis(250);

/// Previews at once. This bounds their memory. The brief ones must not wait for the long ones.
static BRIEF_PREVIEWS: Semaphore = Semaphore::const_new(4);
static LONG_PREVIEWS: Semaphore = Semaphore::const_new(4);

/// What a site yields.
pub struct Preview {
    /// The items, in the order in which they were found.
    pub items: Vec<Item>,
    /// The sitemap that a run would read next.
    pub sitemap: Option<Url>,
    /// The links that a run would follow next, after the sitemaps.
    pub links: Vec<Url>,
    /// Selectors and patterns that have found nothing, as sentences.
    pub idle: Vec<String>,
    /// What a run would tell its user.
    pub findings: Vec<Finding>,
    /// Why there is no item, if there is none.
    pub failure: Option<String>,
    /// Whether the URL has answered with a file, or with a page that has neither items nor links.
    pub may_be_list: bool,
    /// For each page that was read automatically, lines with its candidates and the rules that chose among them.
    pub explanations: Vec<Vec<String>>,
    is_file: bool,
    is_unreachable: bool,
    is_blocked: bool,
    named_variant: Option<String>,
    obstacle: Option<Obstacle>,
    amounts: Vec<ShownAmount>,
}

/// Visits the first pages of a site. A `saved` page stands for the first start page, and nothing is requested then.
///
/// `browser` is the setting `scraper.browser`.
pub async fn run(
    site: &Site,
    reader: &'static dyn PageReader,
    tls: &Tls,
    browser: Option<&str>,
    pages_max: usize,
    saved: Option<Vec<u8>>,
) -> Result<Preview, ScrapeError> {
    let (sender, explanations) = mpsc::channel();
    let plan = SitePlan { explanations: Some(sender), ..SitePlan::compile(site, reader)? };
    let preview =
        crawl_site(site, plan, tls, browser, PreviewLimits { pages_max, patience: Patience::Endless }, saved).await?;
    Ok(Preview { explanations: explanations.try_iter().collect(), ..preview })
}

/// Visits the first pages of a site for somebody who waits in the browser, and also fetches a picture. A preview
/// that reports its `progress` may take as long as a check.
pub async fn for_pages(
    site: &Site,
    reader: &'static dyn PageReader,
    tls: &Tls,
    browser: Option<&str>,
    progress: Option<&ProgressSender>,
) -> Result<SitePreview, ScrapeError> {
    let previews = if progress.is_some() { &LONG_PREVIEWS } else { &BRIEF_PREVIEWS };
    let _permit = previews.acquire().await;
    let mut site = site.clone();
    site.retries = 0;
    let plan = SitePlan { lists_amounts: site.products_only, ..SitePlan::compile(&site, reader)? };
    let fetcher = Fetcher::new(&site, &plan, tls, Arc::default())?;
    let pages_max = if site.products_only { 1 } else { SHOP_PAGES };
    let limits = PreviewLimits { pages_max, patience: progress.map_or(Patience::Brief, Patience::Long) };
    let Preview {
        mut items,
        findings,
        failure,
        is_file,
        is_unreachable,
        is_blocked,
        named_variant,
        obstacle,
        amounts,
        ..
    } = crawl_site(&site, plan, tls, browser, limits, None).await?;
    // The user chooses among all variants of the one page. The application limits their number.
    let offers_variants = progress.is_some() && site.products_only && site.fields.is_none();
    if !offers_variants {
        items.truncate(ITEMS_SHOWN_MAX);
    }
    let picture = async { picture::fetch(&fetcher, items.first()?.fields.get("image")?.as_str()?).await };
    Ok(SitePreview {
        picture: timeout(PICTURE_TIME_MAX, Box::pin(picture)).await.ok().flatten(),
        items,
        amounts,
        warnings: findings.iter().map(|finding| finding.sentence.clone()).collect(),
        failure,
        is_unreachable,
        is_file,
        needs_browser: obstacle == Some(Obstacle::Script),
        is_blocked,
        named_variant,
    })
}

/// When a preview ends.
struct PreviewLimits<'a> {
    pages_max: usize,
    patience: Patience<'a>,
}

/// How long the caller waits.
enum Patience<'a> {
    Brief,
    Long(&'a ProgressSender),
    Endless,
}

async fn crawl_site(
    site: &Site,
    plan: SitePlan,
    tls: &Tls,
    browser: Option<&str>,
    limits: PreviewLimits<'_>,
    saved: Option<Vec<u8>>,
) -> Result<Preview, ScrapeError> {
    let plan = Arc::new(plan);
    let context = stateless_context(site, &plan, tls, browser)?;
    let fetcher = Arc::clone(&context.fetcher);
    let history = RouteHistory::default();
    let shutdown = CancellationToken::new();
    let meter = Meter::new(&site.name, &site.name, Arc::new(watch::Sender::new(Progress::default())));
    let mut crawl = Crawl::new(Arc::new(context), &history, CrawlLimits::from_site(site), &meter, &shutdown);
    crawl.stop_after(limits.pages_max);
    let mut found_pages = Vec::new();
    let visit = async {
        match saved {
            Some(body) => found_pages.extend(read_saved(&plan, &mut crawl, body)),
            None => {
                while let Some(page_items) = crawl.next().await {
                    found_pages.push(page_items);
                }
            }
        }
    };
    let visit = Box::pin(visit);
    let lateness = match limits.patience {
        Patience::Brief => timeout(PAGES_TIME_MAX, visit).await.err().map(|_| "the shop does not answer in time"),
        Patience::Long(progress) => tokio::select! {
            () = visit => None,
            _ = timeout(LONG_PREVIEW_TIME_MAX, report_progress(&fetcher, progress)) => {
                Some("its requests and the pauses between them take too long for a preview")
            }
        },
        Patience::Endless => {
            visit.await;
            None
        }
    };
    Ok(summarize(crawl, found_pages, lateness))
}

async fn report_progress(fetcher: &Fetcher, progress: &ProgressSender) -> Infallible {
    loop {
        let requests = fetcher.requests.load(Ordering::Relaxed);
        let wait_ms = fetcher.pace.delay_left().as_millis() as u64;
        progress.send_replace(PreviewProgress { requests, wait_ms });
        sleep(PROGRESS_EVERY).await;
    }
}

/// Returns what visits need, without a cache and without stored items.
fn stateless_context(
    site: &Site,
    plan: &Arc<SitePlan>,
    tls: &Tls,
    browser: Option<&str>,
) -> Result<VisitContext, ScrapeError> {
    let fetcher = Arc::new(Fetcher::new(site, plan, tls, Arc::default())?);
    let browser = site.browser.then(|| Browser::new(browser, &fetcher, site.concurrency));
    Ok(VisitContext {
        avoids_cache_writes: false,
        has_former_cache: false,
        plan: Arc::clone(plan),
        fetcher,
        cache: None,
        cache_check: CacheCheck::default(),
        steep_falls: None,
        browser,
        freshness: Freshness::default(),
        budget: Arc::new(MemoryBudget::new(Arc::new(Semaphore::new(1)))),
    })
}

/// Describes a crawl that has ended, or that was cancelled for the reason `lateness`.
fn summarize(mut crawl: Crawl<'_>, found_pages: Vec<PageItems>, lateness: Option<&str>) -> Preview {
    let named = found_pages.iter().flat_map(|page| &page.items).find(|found| found.is_named);
    let named_variant = named.map(|found| found.item.id.clone());
    let items = distinct(found_pages, &mut crawl);
    let unreachable = lateness.map(str::to_owned).or_else(|| crawl.failure());
    let is_unreachable = unreachable.is_some();
    let failure = items.is_empty().then(|| unreachable.unwrap_or_else(|| crawl.no_items()));

    let is_blocked =
        items.is_empty() && matches!(crawl.why_no_item(), NoItem::Refused | NoItem::Paused | NoItem::Challenge);
    let obstacle = crawl.obstacle();
    let amounts = crawl.take_amounts();
    let is_file = crawl.starts_at_file;
    let links: Vec<_> =
        crawl.frontier.waiting().map(|target| &target.url).chain(crawl.deferred_links()).cloned().collect();
    let sitemap = crawl.next_sitemap().cloned();
    let idle = if items.is_empty() { Vec::new() } else { crawl.unmatched_settings() };
    let may_be_list = is_file || (items.is_empty() && links.is_empty() && !is_unreachable);
    let mut findings = crawl.findings.into_list();
    // If the site is unreachable, `failure` says so, and the warnings would only repeat it.
    findings.retain(|finding| !is_unreachable || finding.severity != Severity::Warning);
    Preview {
        items,
        sitemap,
        links,
        idle,
        findings,
        failure,
        may_be_list,
        explanations: Vec::new(),
        is_file,
        is_unreachable,
        is_blocked,
        named_variant,
        obstacle,
        amounts,
    }
}

fn read_saved(plan: &SitePlan, crawl: &mut Crawl<'_>, body: Vec<u8>) -> Option<PageItems> {
    let target = crawl.frontier.pop()?;
    let page_url = crawl.frontier.page_url(plan, &target.url);
    let request =
        Request { plan, url: &target.url, page_url: &page_url, explore: plan.explores(), scraped_at_ms: now_ms() };
    let page = FetchedPage::new(body, None);
    let outcome = match extract(&request, &page) {
        Ok(content) => match &content.refresh {
            Some(to) => VisitOutcome::Failed(format!("it only redirects to {to}")),
            None => VisitOutcome::Fetched(content),
        },
        Err(error) => VisitOutcome::Failed(error.to_string()),
    };
    crawl.record_visit(Visit { target, outcome, retries: 0, bytes: 0 })
}

/// Returns each item once. An item's own page wins over a list that mentions it.
fn distinct(found_pages: Vec<PageItems>, crawl: &mut Crawl<'_>) -> Vec<Item> {
    let all = found_pages.into_iter().flat_map(|page_items| page_items.items);
    let (mut mentioned, mut own): (Vec<_>, Vec<_>) = all.partition(|found| found.placement == Placement::Mentioned);
    let pages: HashSet<_> = own.iter().map(|found| found.item.url.clone()).collect();
    mentioned.retain(|found| !pages.contains(&found.item.url));
    let mut identities = Identities::default();
    let pages = PageStates::default();
    // Translations come last, so that the page in the preferred language is noted first, and stays.
    own.sort_by_key(|found| found.is_translation);
    own.retain(|found| {
        let is_translated = identities.is_translated(found, &pages, &HashSet::new());
        identities.note(found, PageId::from_text(&found.item.url));
        !is_translated
    });

    own.append(&mut mentioned);
    let mut ids = HashSet::new();
    let mut contents = HashSet::new();
    own.retain(|found| {
        let is_repeated = !contents.insert((found.canonical.unwrap_or(found.id), ValuesHash::from_item(&found.item)));
        let has_other_values = !is_repeated && !ids.insert(found.id);
        if has_other_values && found.placement != Placement::Mentioned {
            crawl.findings.conflict(&found.item);
        }
        !is_repeated && !has_other_values
    });
    own.into_iter().map(|found| found.item).collect()
}
