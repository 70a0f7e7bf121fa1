//! Fetches robots.txt (RFC 9309, 2.3). If the rules cannot be fetched, the site is not visited.

pub(crate) mod gate;
pub(crate) mod rules;

use url::Url;

use super::{
    client::{AGENT, FetchOutcome, Fetcher, ROBOTS_SIZE_MAX, Resource},
    robots::rules::Rules,
};
use crate::{
    page::{FetchedPage, Validators},
    progress::statistics::Statistics,
    urls::normalize,
};

/// Redirects that are followed. The RFC asks for at least five (2.3.1.2).
const REDIRECTS_MAX: usize = 5;

/// Returns the rules for the origin of `url`. A 4xx status means that there are none. Returns the reason if they cannot
/// be fetched: then nothing may be fetched from the origin in this run.
pub(crate) async fn fetch(fetcher: &Fetcher, url: &Url, statistics: &mut Statistics) -> Result<Rules, String> {
    let mut at = normalize(url, "/robots.txt").ok_or("the host's name is too long")?;
    for _ in 0..=REDIRECTS_MAX {
        let reply = fetcher.get(&at, &Validators::default(), Resource::Robots).await;
        statistics.retries += u64::from(reply.retries);
        statistics.bytes += reply.bytes;
        match reply.outcome {
            FetchOutcome::Page(page) => return Ok(read(&at, &page)),
            FetchOutcome::Refused(_) => return Ok(Rules::default()),
            FetchOutcome::Redirect(redirect) => at = redirect.to,
            FetchOutcome::NotModified => return Err("304 to an unconditional request".to_owned()),
            FetchOutcome::Failed(reason) => return Err(reason),
            FetchOutcome::Paused(paused) => return Err(paused.to_string()),
        }
    }
    Err("too many redirects".to_owned())
}

fn read(url: &Url, page: &FetchedPage) -> Rules {
    if !page.cut {
        return Rules::parse(&page.body, AGENT);
    }
    tracing::warn!(%url, SIZE_MAX = ROBOTS_SIZE_MAX, "robots.txt is too long: only its beginning is read");
    // Drop the last, incomplete line: half of an Allow line could allow more than the whole.
    let end = page.body.iter().rposition(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or_default();
    Rules::parse(page.body.get(..end).unwrap_or_default(), AGENT)
}
