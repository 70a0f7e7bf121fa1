//! Gives the products of earlier releases their rows, repeats lost checks, reports when checks have stopped, and withdraws stale
//! notices.

use std::{collections::HashMap, time::Duration};

use symphony_model::{health::Health, notice::Presence, records::Token};
use symphony_prices_store::{Prices as _, ProductEdit, ProductSet};
use symphony_store::DatabaseError;
use symphony_web::{WebState, leader::task::LeaderTask};
use tokio::time::Instant;

use crate::{tracked::Tracked as _, watchlist, wording::health::ProductNotices};

/// Time between the task's cycles.
const EVERY: Duration = Duration::from_secs(1);
/// Time between two searches for lost and overdue checks.
const SEARCH_EVERY: Duration = Duration::from_secs(60);

/// A notice that has not left within this time has met a server that is out of reach.
const NOTICE_STALE_AFTER: Duration = Duration::from_secs(60);

/// The products whose check has begun and has no result, each with the start of the check before.
type OpenChecks = HashMap<String, Option<i64>>;

/// Runs while this node leads, until dropped.
pub(crate) async fn run(web: &WebState) {
    let mut task = LeaderTask::new(web, EVERY, "cannot look after the tracked products; trying again");
    let mut completed_term = None;
    let mut searched_at = Instant::now();
    let mut overdue = 0;
    let mut open_checks = OpenChecks::new();
    loop {
        let token = task.next().await;
        let cycle = async {
            if completed_term != Some(token.term) {
                create_rows(web, &token).await?;
                completed_term = Some(token.term);
                overdue = 0;
            }
            if searched_at.elapsed() >= SEARCH_EVERY {
                searched_at = Instant::now();
                open_checks = repeat_lost_checks(web, &token, &open_checks).await?;
                overdue = report_overdue(web, &token, overdue).await?;
                let defined = web.definitions.current().await?;
                web.database.prices().withdraw_stale_notices(&token, defined.products(), NOTICE_STALE_AFTER).await?;
            }
            Ok(())
        };
        let result = Box::pin(cycle).await;
        task.finish(&token, result);
    }
}

async fn create_rows(web: &WebState, token: &Token) -> Result<(), DatabaseError> {
    let defined = web.definitions.current().await?;
    if !defined.has_products() {
        return Ok(());
    }
    let stored = web.database.prices().product_labels().await?;
    let lacking = defined.products().values().filter(|site| !stored.contains_key(&site.name));
    let edits: Vec<_> = lacking.map(|site| (site, ProductEdit::Create)).collect();
    web.database.prices().edit_products(token, &edits).await
}

/// Repeats the checks that were already open at the previous search, and so are in `before`. Returns the other open checks.
///
/// Their results count as lost. The leader must notice that, because no scraper learns of a result that the queue has
/// confirmed and then lost.
async fn repeat_lost_checks(web: &WebState, token: &Token, before: &OpenChecks) -> Result<OpenChecks, DatabaseError> {
    let defined = web.definitions.current().await?;
    let mut open = OpenChecks::new();
    if !defined.has_products() {
        return Ok(open);
    }
    for row in web.database.prices().product_rows(ProductSet::Running).await? {
        match defined.product(&row.name) {
            Some(site) if before.get(&row.name) == Some(&row.last_check_at_ms) => {
                web.scheduler.make_due(token, &site.id).await?;
            }
            Some(site) if !site.is_paused => drop(open.insert(row.name, row.last_check_at_ms)),
            _ => {}
        }
    }
    Ok(open)
}

/// Tells the store whether checks are overdue. Returns the number of their products.
async fn report_overdue(web: &WebState, token: &Token, count_before: usize) -> Result<usize, DatabaseError> {
    let products = watchlist::with_problems(web).await?;
    let overdue: Vec<_> = products.iter().filter(|product| product.health == Health::Overdue).collect();
    let presence = if overdue.is_empty() {
        Presence::Absent
    } else if (1..=overdue.len()).contains(&count_before) {
        // Products were overdue at the previous search too, and have not become fewer.
        Presence::Present
    } else {
        // The products are newly overdue, or become fewer, as they do after the machine was off.
        Presence::Unconfirmed
    };

    let since_ms = overdue.iter().filter_map(|product| product.checked_at_ms).min().unwrap_or_default();
    let notice = ProductNotices(web.alerting.notices()).overdue_products(&overdue);
    web.database.prices().note_overdue_checks(token, presence, since_ms, &notice).await?;
    Ok(overdue.len())
}
