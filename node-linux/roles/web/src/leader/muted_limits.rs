//! Searches the present items for the limits of rules that cannot do their work.
//!
//! For example, a rule has the limit `temperature above 30`, and an item has a text in that field, or no item has the
//! field. The limit is then *muted*. The search reads the items and not only their changes, so it also finds a cause that
//! is older than the rule.

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use symphony_model::{
    alert::{LimitSearch, MutedSearch, Rule},
    change::{Change, ChangeQuery},
    listing::ItemSelection,
    number::NumberColumns,
    records::Token,
};
use symphony_store::{DatabaseError, Store, with_heavy_permit};
use tokio::time::{Instant, sleep};

use super::task::LeaderTask;
use crate::WebState;

/// Time between the task's cycles.
const EVERY: Duration = Duration::from_secs(1);

/// The pause after a search, as a multiple of its duration. A large site that keeps changing costs little in this way.
const PAUSE_FACTOR: u32 = 30;

/// Longest pause. A search may have been slow only because the database was away.
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// Most changes that a search reads, to learn of values that have come and gone since the search before.
const RECENT_CHANGES_MAX: u32 = 200;

/// Greatest age of those changes. A new rule expects no value from a source that has lost it long ago.
const RECENT_MS: i64 = 60_000;

/// What the result of a search depends on.
#[derive(Default, PartialEq)]
struct Inputs {
    term: u64,
    /// An erasure removes the examples of the last search.
    erasures: u64,
    /// The rules with limits.
    rules: Vec<Rule>,
    /// The sites of these rules, each with the id of its latest change. None stands for all sites.
    sites: HashMap<Option<String>, Option<i64>>,
    /// The columns of each feed.
    columns: HashMap<String, NumberColumns>,
}

/// Runs while this node leads, until dropped.
pub(crate) async fn run(web: WebState) {
    let mut task = LeaderTask::new(&web, EVERY, "cannot check the values of limits; trying again");
    let mut searched = Inputs::default();
    loop {
        let token = task.next().await;
        let result = Box::pin(cycle(&web, &token, &mut searched)).await;
        let search_time = result.as_ref().copied().unwrap_or_default();
        task.finish(&token, result.map(drop));
        sleep((search_time * PAUSE_FACTOR).min(PAUSE_MAX)).await;
    }
}

/// Searches, unless the inputs are those that were `searched` last. Returns the duration of the search.
async fn cycle(web: &WebState, token: &Token, searched: &mut Inputs) -> Result<Duration, DatabaseError> {
    let database = &web.database;
    let inputs = read_inputs(web, token).await?;
    if inputs == *searched || database.is_storing_list().await? {
        return Ok(Duration::ZERO);
    }

    let begun = Instant::now();
    let found = search(web, &inputs).await?;
    let duration = begun.elapsed();

    // A list stores its columns after its rows. Without them, a cell such as `1,250` would seem to be no number.
    let is_overtaken = !inputs.rules.is_empty()
        && (database.is_storing_list().await? || database.number_columns().await? != inputs.columns);
    if !is_overtaken {
        let muted = database.note_muted_limits(token, &found, |news| web.alerting.notices().muted_limits(news)).await?;
        // Without inputs, the next cycle searches again.
        *searched = if muted.awaits_confirmation() { Inputs::default() } else { inputs };
    }
    Ok(duration)
}

async fn read_inputs(web: &WebState, token: &Token) -> Result<Inputs, DatabaseError> {
    let defined = web.definitions.current().await?;
    let rules = defined.rules.iter().filter(|rule| !rule.limits.is_empty()).cloned().collect();
    let erasures = *web.erasures.finished.borrow();
    let mut inputs = Inputs { term: token.term, erasures, rules, ..Inputs::default() };
    if inputs.rules.is_empty() {
        return Ok(inputs);
    }

    let sites: BTreeSet<_> = inputs.rules.iter().map(|rule| rule.site.clone()).collect();
    for site in sites {
        let query = ChangeQuery { site: site.clone(), limit: Some(1), ..ChangeQuery::default() };
        let latest = with_heavy_permit(|| web.database.latest_changes(&query)).await?;
        inputs.sites.insert(site, latest.rows.first().map(|change| change.id));
    }
    inputs.columns = web.database.number_columns().await?;
    Ok(inputs)
}

async fn search(web: &WebState, inputs: &Inputs) -> Result<MutedSearch, DatabaseError> {
    let database = &web.database;
    let mut searches: Vec<_> = inputs.rules.iter().flat_map(LimitSearch::for_rule).collect();
    for site in inputs.sites.keys() {
        let mut of_site: Vec<_> = searches.iter_mut().filter(|search| search.rule.site == *site).collect();
        let selection = ItemSelection { site: site.clone(), hide_gone: true, ..ItemSelection::default() };

        let mut scan = database.scan_items_by_id(&selection)?;
        while let Some(rows) = scan.next().await? {
            for item in rows.iter().map(|row| &row.stored.item) {
                let columns = inputs.columns.get(&item.site).unwrap_or(NumberColumns::NONE);
                of_site.iter_mut().for_each(|search| search.examine(item, columns));
            }
        }

        for change in recent_changes(database, site.clone()).await? {
            of_site.iter_mut().for_each(|search| search.examine_change(&change));
        }
    }

    let known = database.limit_sources().await?;
    let defined = web.definitions.current().await?;
    Ok(MutedSearch::new(&searches, &known, |site| defined.is_managed(site)))
}

async fn recent_changes(database: &Store, site: Option<String>) -> Result<Vec<Change>, DatabaseError> {
    let since_ms = database.now_ms().await? - RECENT_MS;
    let query = ChangeQuery { site, limit: Some(RECENT_CHANGES_MAX), ..ChangeQuery::default() };
    let latest = with_heavy_permit(|| database.latest_changes(&query)).await?;
    Ok(latest.rows.into_iter().filter(|change| change.stored_at_ms >= since_ms).collect())
}
