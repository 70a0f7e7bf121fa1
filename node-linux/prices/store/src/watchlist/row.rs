//! Creates and writes one tracked product.
//!
//! A transaction that writes must first call `history::lock`, which keeps other transactions from changing items and sites.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::Rules,
    change::{Change, ChangeQuery},
    item::{Item, weight::Weight},
};
use symphony_prices_model::watchlist::{Check, Product, StoredFacts, TrackedSite, strangers};
use symphony_store::{
    changes::history::{self, First},
    items::update,
    query::{session::Session, value},
    sites::runs,
    write::Write,
};

use crate::watchlist::tracked;

/// Most changes from which a history is derived.
const CHANGES_MAX: u32 = 5_000;

const SAVE: &str = "
    INSERT INTO tracked_products (name, url_key, shop, own_title, has_problem, summary, baseline, history)
    VALUES ($1, $2, $3, NULLIF($4, ''), $5, $6, $7, $8)
    ON CONFLICT (name) DO UPDATE SET (url_key, shop, own_title, has_problem, summary, baseline, history)
    = (excluded.url_key, excluded.shop, excluded.own_title, excluded.has_problem, excluded.summary, excluded.baseline,
        excluded.history)";

const ITEMS: &str = "
    SELECT id, site, url, title, CAST(fields AS TEXT) AS fields, scraped_at_ms FROM items
    WHERE site = $1 AND gone_at_ms IS NULL LIMIT 2000";

/// Returns a product. One that has no row yet gets it from the items, the changes and the last run of its site.
pub(super) async fn read_or_create(write: &mut Write, site: &TrackedSite) -> Result<Product, DatabaseError> {
    if let Some(product) = tracked::read(&mut write.session, &site.name).await? {
        return Ok(product);
    }
    let mut facts = facts(&mut write.session, &site.name, 0).await?;
    let result = runs::read(&mut write.session, &site.name).await?.and_then(|runs| runs.result);

    // The known items that the last run could not read. After a run with errors, all items count as read.
    let unread = result.as_ref().filter(|result| result.errors == 0).map_or(&[][..], |result| &result.unread);
    // Strangers are other products that release 0.2.1 has stored for the site, because its address redirected to them. They
    // are retired, and stay out of the history. An item that was read together with the product is a variant, and no stranger.
    let strangers = strangers(site, &facts.items, &facts.changes, unread);
    facts.items.retain(|item| !strangers.contains(&item.id));
    facts.changes.retain(|change| !strangers.contains(&change.item_id));
    Box::pin(retire(write, &site.name, &Vec::from_iter(&strangers))).await?;

    let mut product = Product::from_facts(site, &facts);
    let items = &facts.items;
    // The last run is applied as a check. A check without items always fails, so it is left out unless that failure has a
    // known cause: the items were strangers, or the site cannot be read as it is configured.
    if let Some(result) =
        result.as_ref().filter(|result| !items.is_empty() || !strangers.is_empty() || result.is_broken())
    {
        let previous_at_ms = items.iter().map(|item| item.scraped_at_ms).max();
        product.check(&Check {
            site,
            started_at_ms: result.finished_at_ms,
            result,
            previous_at_ms,
            items,
            changes: &[],
            rule: None,
        });
    }
    save(write, site, &product).await?;
    Ok(product)
}

pub(super) async fn save(write: &mut Write, site: &TrackedSite, product: &Product) -> Result<(), DatabaseError> {
    let TrackedSite { name, url_key, shop, .. } = site;
    let own_title = product.own_title.as_deref().unwrap_or_default();
    let has_problem = i64::from(product.has_problem());
    let summary = value::json(&product.summary)?;
    let baseline = value::json(&product.baseline)?;
    let history = value::json(&product.history)?;
    write
        .session
        .run(SAVE, &[name, url_key, shop, &own_title, &has_problem, &summary, &baseline, &history])
        .await
        .map(drop)
}

/// Retires items of a product's site that belong to another product.
pub(super) async fn retire(write: &mut Write, name: &str, ids: &[&String]) -> Result<(), DatabaseError> {
    if ids.is_empty() {
        return Ok(());
    }
    let no_rules = Rules::default();
    let mut update = update::read(write, value::keys(ids.iter())?, &no_rules).await?;
    update.retire(name, None);
    update::save(write, update).await
}

/// Returns the items of a product, and their changes with ids above `after`.
pub(super) async fn facts(session: &mut Session, name: &str, after: i64) -> Result<StoredFacts, DatabaseError> {
    let items = items(session, name).await?;
    let changes = changes(session, name, after).await?;
    // Retention may run meanwhile, so its bound is read last.
    let deleted = history::bounds(session).await?.deleted;
    // At the limit, older changes may be left unread. They then count as deleted, like those that retention has taken.
    let left_out = changes.first().filter(|_| changes.len() >= CHANGES_MAX as usize).map_or(0, |first| first.id - 1);
    Ok(StoredFacts { items, changes, deleted_change_id: deleted.max(left_out) })
}

/// Returns the variants of a product that are not gone, by their ids.
pub(super) async fn items(session: &mut Session, name: &str) -> Result<Vec<Item>, DatabaseError> {
    let mut items: Vec<Item> = session.run(ITEMS, &[&name]).await?.all()?;
    items.sort_unstable_by(|one, other| one.id.cmp(&other.id));
    Ok(items)
}

/// Returns the changes of a product with ids above `after`, the oldest first.
pub(super) async fn changes(session: &mut Session, name: &str, after: i64) -> Result<Vec<Change>, DatabaseError> {
    let query = ChangeQuery { site: Some(name.to_owned()), ..ChangeQuery::default() };
    // A replay needs all of them. The scraper limits the items of a product.
    let max = Weight::UNLIMITED;
    let mut changes = history::between(session, &query, after, i64::MAX, First::Latest, CHANGES_MAX, max).await?.rows;
    changes.reverse();
    Ok(changes)
}
