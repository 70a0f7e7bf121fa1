//! A visit to a page.

use std::{sync::Arc, time::Duration};

use symphony_adapters::{task, unix_time::now_ms};
use symphony_extract::html::Deadline;
use tokio::sync::Mutex;
use url::Url;

use super::{
    extract::{PageContent, extract},
    fetch::{FetchOutcome, FetchedPage, Fetcher, PAGE_SIZE_MAX, Validators},
    pages::Pages,
    plan::SitePlan,
};

/// Longest time to read a page. Some pages take time proportional to the square of their length.
const READ_TIME_MAX: Duration = Duration::from_secs(20);

/// Shared by all visits of a run.
pub(super) struct Tools {
    pub(super) plan: SitePlan,
    pub(super) fetcher: Fetcher,
    pub(super) pages: Pages,
    /// Held while a page is read.
    pub(super) reading: Mutex<()>,
}

/// A page to visit.
#[derive(Clone, Debug)]
pub(super) struct Stop {
    pub(super) url: Url,
    /// Number of redirects that led here.
    pub(super) hops: u8,
    /// Whether it is a start page, or a start page redirects to it.
    pub(super) start: bool,
}

/// A completed visit.
pub(super) struct Visit {
    pub(super) stop: Stop,
    pub(super) outcome: VisitOutcome,
    /// Attempts after the first.
    pub(super) retries: u32,
    pub(super) bytes: u64,
}

/// Outcome of a visit.
pub(super) enum VisitOutcome {
    Fetched(PageContent),
    /// 304, with the content from the cache.
    Unchanged(PageContent),
    Redirect(Url),
    /// 404, 410.
    Missing(u16),
    /// Not HTML, with its media type.
    NoPage(String),
    Failed(String),
}

/// Fetches a page unless it is unchanged, and extracts its content.
pub(super) async fn visit(tools: Arc<Tools>, stop: Stop) -> Visit {
    let remembered = tools.pages.recall(&stop.url).await;
    let validators = remembered.as_ref().map(|page| page.validators.clone()).unwrap_or_default();
    let reply = tools.fetcher.get(&stop.url, &validators, PAGE_SIZE_MAX).await;
    let outcome = match (reply.answer, remembered) {
        (FetchOutcome::NotModified, Some(page)) => {
            let mut content = page.content;
            let now_ms = now_ms();
            for item in &mut content.items {
                item.scraped_at_ms = now_ms;
            }
            VisitOutcome::Unchanged(content)
        }
        (FetchOutcome::NotModified, None) => VisitOutcome::Failed("304 without having been asked".to_owned()),
        (FetchOutcome::Page(page), _) if !page.is_html() => VisitOutcome::NoPage(page.content_type.unwrap_or_default()),
        (FetchOutcome::Page(page), _) if page.cut => VisitOutcome::Failed(format!("longer than {PAGE_SIZE_MAX} bytes")),
        (FetchOutcome::Page(page), _) => read(&tools, &stop.url, page).await,
        (FetchOutcome::Redirect(to), _) => VisitOutcome::Redirect(to),
        (FetchOutcome::Refused(status), _) if matches!(status.as_u16(), 404 | 410) => {
            VisitOutcome::Missing(status.as_u16())
        }
        (FetchOutcome::Refused(status), _) => VisitOutcome::Failed(status.to_string()),
        (FetchOutcome::Failed(reason), _) => VisitOutcome::Failed(reason),
    };
    Visit { stop, outcome, retries: reply.retries, bytes: reply.bytes }
}

/// Parses a page on a thread for blocking work. One page of a site at a time, which limits memory.
async fn read(tools: &Arc<Tools>, url: &Url, page: FetchedPage) -> VisitOutcome {
    let _turn = tools.reading.lock().await;
    let validators: Validators = page.validators.clone();
    let (shared, at) = (Arc::clone(tools), url.clone());
    let reading = move || extract(&shared.plan, &at, &page.text(), now_ms(), Deadline::after(READ_TIME_MAX));
    match task::blocking(reading).await {
        Ok(Err(unreadable)) => VisitOutcome::Failed(unreadable.to_string()),
        Ok(Ok(content)) => {
            if let Err(error) = tools.pages.remember(url, validators, &content).await {
                tracing::warn!(%url, %error, "the page is not remembered and will be fetched again");
            }
            VisitOutcome::Fetched(content)
        }
        Err(error) => VisitOutcome::Failed(format!("reading the page broke off: {error}")),
    }
}
