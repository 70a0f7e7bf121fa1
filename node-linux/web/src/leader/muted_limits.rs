//! Searches the present items for values that the limits of rules cannot judge.
//!
//! It reads the items and not their changes, so it also finds a value that is older than its rule.
//!
//! For example, a rule has the limit `temperature above 30`, and an item has a text in that field that is no number. The
//! limit is then *muted*: it cannot fire for that item.

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use symphony_model::{
    alert::{MutedSearch, Rule},
    change::ChangeQuery,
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

/// What the result of a search depends on.
#[derive(Default, PartialEq)]
struct Inputs {
    term: u64,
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
    let found = search(database, &inputs).await?;
    let duration = begun.elapsed();

    // A list stores its columns after its rows. Without them, a cell such as `1,250` would seem to be no number.
    let is_overtaken = !inputs.rules.is_empty()
        && (database.is_storing_list().await? || database.number_columns().await? != inputs.columns);
    if !is_overtaken {
        database.note_muted_limits(token, found, |news| web.alerting.notices().muted_limits(news)).await?;
        *searched = inputs;
    }
    Ok(duration)
}

async fn read_inputs(web: &WebState, token: &Token) -> Result<Inputs, DatabaseError> {
    let defined = web.definitions.current().await?;
    let rules = defined.rules.iter().filter(|rule| !rule.limits.is_empty()).cloned().collect();
    let mut inputs = Inputs { term: token.term, rules, ..Inputs::default() };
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

async fn search(database: &Store, inputs: &Inputs) -> Result<MutedSearch, DatabaseError> {
    let mut found = MutedSearch::default();
    for site in inputs.sites.keys() {
        let rules: Vec<_> = inputs.rules.iter().filter(|rule| rule.site == *site).collect();
        let selection = ItemSelection { site: site.clone(), hide_gone: true, ..ItemSelection::default() };

        let mut scan = database.scan_items_by_id(&selection)?;
        while let Some(rows) = scan.next().await? {
            for item in rows.iter().map(|row| &row.stored.item) {
                let columns = inputs.columns.get(&item.site).unwrap_or(NumberColumns::NONE);
                rules.iter().for_each(|rule| found.examine(rule, item, columns));
            }
        }
    }
    Ok(found)
}
