//! Turns the files of feeds into items, on the leader.
//!
//! Each cycle has two steps. [`find_lists`] adds the new files of the feeds to a queue of lists in the database. Then
//! `import` checks the next list of that queue, and stores its items. The other submodules serve `import`.

mod compare;
mod former;
mod import;
mod late;
mod missing;
mod steps;

use std::{
    collections::HashSet,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use symphony_faults::WriteKind;
use symphony_model::{feed::ListState, records::Token};
use symphony_store::{DatabaseError, FetchedFile};

use crate::{WebState, definitions::Feeds, leader::task::LeaderTask};

/// Time between searches for lists. A file that this node stores starts one at once.
const EVERY: Duration = Duration::from_secs(1);

/// Longest time between the time of a stored file and its commit, in milliseconds. A file is visible only after its
/// commit, so each search looks back this far.
const COMMIT_MS: i64 = 120_000;

/// A search that reads more files than this is followed by a pause, in which new files start no search.
///
/// Each search reads the files of the last [`COMMIT_MS`]. Without the pause, 5,000 files that arrive together would be
/// read 2,500 times each.
const FILES_WITHOUT_PAUSE_MAX: usize = 100;

/// That pause. It is shorter than [`EVERY`], so that it skips none of the regular searches.
const PAUSE: Duration = Duration::from_millis(500);

const DAY_MS: i64 = 24 * 3600 * 1000;

/// The search for files in one term, for one set of feeds. The search begins with the oldest file, so a new feed finds
/// the files that came before the feed.
struct Search {
    token: Token,
    feeds: Arc<Feeds>,
    /// The next cycle reads the files that were stored at this time or later.
    since_ms: i64,
    /// The steps of the clock so far. After another one, a new file may have a time before `since_ms`.
    clock_steps: u64,
    /// The files from `since_ms` on that this search has added to the queue already.
    seen: HashSet<FetchedFile>,
    /// The end of the [`PAUSE`] after the last search, if that has read many files.
    paused_until: Option<Instant>,
    /// The day, counted from 1970, on which the dates of the stored lists were last checked.
    dates_checked_on: Option<i64>,
}

/// How far a cycle has come.
enum Cycle {
    /// The search for new files pauses.
    Paused,
    /// All files so far are in the queue of lists.
    Searched,
    ReadList,
}

/// Reads lists while this node leads, until dropped.
pub(crate) async fn run(web: WebState) {
    let mut task = LeaderTask::new(&web, EVERY, "cannot store a price list; trying again");
    let mut search = None::<Search>;
    loop {
        let token = tokio::select! {
            token = task.next() => token,
            () = web.database.file_stored() => {
                task.run_again_now();
                continue;
            }
        };
        let cycle = async {
            let feeds = Arc::clone(&web.definitions.current().await?.feeds);
            let without_list = find_lists(&web, &feeds, &token, &mut search).await?;
            let Some(next) = web.database.next_received_list().await? else { return Ok(without_list) };
            // The storing of this list was interrupted. `import` completes it as it was begun, even if a date in the
            // list has passed since. So the next cycle checks the dates again.
            if let Some(search) = search.as_mut().filter(|_| next.list.state == ListState::Storing) {
                search.dates_checked_on = None;
            }
            let import = Box::pin(import::import(&web, &token, next));
            web.writes.observe(WriteKind::List, &token, import).await.map(|()| Cycle::ReadList)
        };
        let begun = Instant::now();
        let outcome = cycle.await;
        if matches!(outcome, Ok(Cycle::Searched)) {
            // The search that began at `begun` has found no list left to read. `symphony dev` waits for that.
            web.lists_read.send_replace(Some(begun));
        }
        if matches!(outcome, Ok(Cycle::ReadList)) {
            // The reading of a list is a run, so the outbox may have a summary or alerts to send.
            web.alerting.run_ended.notify_one();
            task.run_again_now();
        }
        task.finish(&token, outcome.map(drop));
    }
}

/// Fills the queue of lists: with new files, and with earlier lists that must be read again.
///
/// `search` remembers the progress between cycles. Another term, other feeds or a step of the clock begin a new search.
async fn find_lists(
    WebState { database, config, clock_steps, definitions, alerting, .. }: &WebState,
    feeds: &Arc<Feeds>,
    token: &Token,
    search: &mut Option<Search>,
) -> Result<Cycle, DatabaseError> {
    let clock_steps = clock_steps.load(Ordering::Relaxed);
    search.take_if(|search| search.clock_steps != clock_steps);
    let search = match search {
        Some(search) if search.token == *token && Arc::ptr_eq(&search.feeds, feeds) => search,
        _ => {
            let defined = definitions.current().await?;
            let rules = || defined.stored_rules();
            database.note_fraction_limits(token, rules, |limits| alerting.notices().fraction_limits(limits)).await?;

            // The settings of the feeds may have changed. So the managers get the present links to fetch, a feed that
            // was added again gets its items back, and the lists that were read with other settings, or by another
            // version, are read again.
            database.define_links(token, &feeds.links(&config.api.reach())).await?;
            for feed in feeds.active() {
                database.resume_feed(token, feed).await?;
                database.renew_list_after_upgrade(token, &feed.name).await?;
                database.renew_received_lists(token, feed).await?;
            }
            search.insert(Search {
                token: token.clone(),
                feeds: Arc::clone(feeds),
                since_ms: i64::MIN,
                clock_steps,
                seen: HashSet::new(),
                paused_until: None,
                dates_checked_on: None,
            })
        }
    };
    if feeds.active().next().is_none() {
        return Ok(Cycle::Searched);
    }

    let now_ms = database.now_ms().await?;
    // A list may have dates, such as the end of a sale. Once a day, the lists in which a date has come are read again.
    let today = Some(now_ms / DAY_MS);
    if search.dates_checked_on != today {
        for feed in feeds.active() {
            database.renew_dated_lists(token, &feed.name, now_ms).await?;
        }
        search.dates_checked_on = today;
    }

    if search.paused_until.is_some_and(|until| Instant::now() < until) {
        return Ok(Cycle::Paused);
    }

    // The files come in pages, the oldest first. Each page begins at the time at which the page before has ended,
    // because several files may have that time.
    let committed_until_ms = now_ms - COMMIT_MS;
    let mut from_ms = search.since_ms;
    let mut files_read = 0;
    loop {
        let files = database.fetched_files(from_ms).await?;
        files_read += files.len();
        let last_ms = files.last().map_or(from_ms, |file| file.stored_at_ms);
        for file in files {
            if let Some(feed) =
                feeds.for_path(&file.path).filter(|feed| feeds.is_active(feed) && !search.seen.contains(&file))
            {
                database.add_received_list(token, feed, &file).await?;
                search.seen.insert(file);
            }
        }
        // A page that ends at the time of its beginning is the last one.
        if std::mem::replace(&mut from_ms, last_ms) == last_ms {
            break;
        }
    }
    // A file with a time after `committed_until_ms` may still be uncommitted. So the next cycle reads that period
    // again, and skips the files in `seen`.
    search.since_ms = committed_until_ms;
    search.seen.retain(|file| file.stored_at_ms >= committed_until_ms);
    search.paused_until = (files_read > FILES_WITHOUT_PAUSE_MAX).then(|| Instant::now() + PAUSE);
    Ok(Cycle::Searched)
}

/// Returns the error for a list that has passed its check, and then fails to be read.
fn unreadable() -> DatabaseError {
    DatabaseError::Unavailable("a checked list cannot be read again".into())
}
