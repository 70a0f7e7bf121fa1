//! `dev --once`: waits for a full pass of the pipeline, and prints its figures.

use std::time::{Duration, Instant};

use serde::Serialize;
use symphony_adapters::{driver::Status, unix_time::now_ms};
use symphony_model::records::Counts;
use symphony_notify::many;
use symphony_scraper::Severity;
use symphony_service::memory;

use super::{
    Pipeline,
    list_progress::{self, ListProgress},
    report,
};
use crate::{
    dev::{LaunchError, options::DevOptions},
    output,
};

/// Longest time after the scrape in which nothing arrives.
const STALL_MAX: Duration = Duration::from_secs(300);

/// Most files whose time of storing is checked.
const FILES_CHECKED_MAX: u32 = 50;

/// Time between checks.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Time between listings of the FTP server. A file is fetched when two listings show it unchanged.
pub(super) const LISTING_INTERVAL: Duration = Duration::from_millis(100);

/// Figures of a full pass.
#[derive(Debug, Serialize)]
struct Pass {
    /// Whether every page was read, and every price list stored.
    complete: bool,
    leader: u16,
    term: u64,
    items_scraped: u64,
    items_stored: u64,
    files_delivered: u64,
    mails: u64,
    elapsed_ms: u128,
    peak_rss_mb: u64,
}

/// Returns when the site is scraped, every item and price list stored, the file delivered and the mails written; never
/// without `--once`.
pub(super) async fn pass(pipeline: &Pipeline, started: Instant, options: &DevOptions) -> Result<(), LaunchError> {
    if !options.once {
        return std::future::pending().await;
    }
    let started_at_ms = now_ms().saturating_sub_unsigned(started.elapsed().as_millis().try_into().unwrap_or(u64::MAX));
    pipeline.scraped.cancelled().await;
    for warning in report::findings(pipeline, |severity| severity == Severity::Warning) {
        output::complain(format_args!("warning: {warning}"));
    }
    let mut faults = report::findings(pipeline, |severity| severity != Severity::Warning);
    if !faults.is_empty() && pipeline.progress.borrow().totals.items_seen == 0 {
        return Err(LaunchError::Partial(faults.join("; ")));
    }
    let mut list_progress = ListProgress::default();
    let mut last = (Vec::new(), Instant::now());
    let (leader, counts) = loop {
        let leader = pipeline.nodes.leader();
        let (mut missing, counts) = match poll(pipeline, &mut list_progress, started_at_ms).await {
            Ok((missing, counts)) => (missing, Some(counts)),
            Err(error) => (vec![format!("the answer of queue or database ({error})")], None),
        };
        missing.extend(leader.is_none().then(|| "a leader".to_owned()));
        if missing.is_empty()
            && let (Some(leader), Some(counts)) = (leader, counts)
        {
            break (leader, counts);
        }
        if missing != last.0 {
            last = (missing, Instant::now());
        } else if last.1.elapsed() > STALL_MAX {
            return Err(LaunchError::Incomplete { seconds: STALL_MAX.as_secs(), missing: missing.join(", ") });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    faults.extend(list_progress::faults(pipeline).await?);
    // The figures are the result of the command, so they go to standard output.
    report::print_line(text(&figures(pipeline, &leader, &counts, &faults, started), options.json))?;
    if faults.is_empty() { Ok(()) } else { Err(LaunchError::Partial(faults.join("; "))) }
}

/// Returns what has not arrived yet, for people, and the counts. Those include what earlier passes have stored.
async fn poll(
    pipeline: &Pipeline,
    list_progress: &mut ListProgress,
    started_at_ms: i64,
) -> Result<(Vec<String>, Counts), LaunchError> {
    let totals = pipeline.progress.borrow().totals;
    // The stages are read in the order of the pipeline. Work that moves on between two reads is then seen in the later
    // stage, and is not missed.
    let lists = list_progress.missing(pipeline).await?;
    let unsettled = pipeline.broker.unsettled().await?;
    let uploaded = totals.files_uploaded.min(FILES_CHECKED_MAX.into());
    let latest = pipeline.database.files(None, None, Some(FILES_CHECKED_MAX)).await?.rows;
    let delivered = latest.iter().filter(|(file, _)| file.stored_at_ms >= started_at_ms).count() as u64;
    let summaries = pipeline.database.due_summaries().await?.len();
    let held = usize::from(!pipeline.database.deferred().await?.is_empty());
    let unwritten = summaries + held + pipeline.database.due_recipients().await?.len();
    let counts = pipeline.database.counts().await?;
    let scraped = totals.items_seen.saturating_sub(totals.items_refused);
    let missing = [
        ("items", unsettled.max(scraped.saturating_sub(counts.items))),
        ("files", uploaded.saturating_sub(delivered).max(totals.files_uploaded.saturating_sub(counts.files))),
        ("mails", counts.mails_waiting + unwritten as u64),
    ];
    let missing = missing.into_iter().filter(|(_, count)| *count > 0).map(|(what, count)| format!("{count} {what}"));
    Ok((missing.chain(lists).collect(), counts))
}

fn figures(pipeline: &Pipeline, leader: &Status, counts: &Counts, faults: &[String], started: Instant) -> Pass {
    let totals = pipeline.progress.borrow().totals;
    Pass {
        complete: totals.errors == 0 && faults.is_empty(),
        leader: leader.id.0,
        term: leader.term,
        items_scraped: totals.items_seen,
        items_stored: counts.items,
        files_delivered: counts.files,
        mails: counts.mails_sent,
        elapsed_ms: started.elapsed().as_millis(),
        peak_rss_mb: memory::peak_resident_bytes().unwrap_or(0) >> 20,
    }
}

fn text(pass: &Pass, json: bool) -> String {
    match serde_json::to_string(pass) {
        Ok(text) if json => text,
        _ => format!(
            "\none {} pass in {:.1} s: {} items scraped, {} stored, {} delivered, {}; leader {}, term {}, \
             {} MB at most",
            if pass.complete { "full" } else { "partial" },
            f64::from(u32::try_from(pass.elapsed_ms).unwrap_or(u32::MAX)) / 1000.0,
            pass.items_scraped,
            pass.items_stored,
            many(pass.files_delivered, "file"),
            many(pass.mails, "mail"),
            pass.leader,
            pass.term,
            pass.peak_rss_mb,
        ),
    }
}
