//! Asks whether a page with another title is the same product, and lets watches follow a product that has moved.

use std::collections::{BTreeMap, HashSet};

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::Recipients,
    item::Item,
    notice::{KeyName, Receiver, Subject},
};
use symphony_prices_model::watchlist::{HealthNotice, Product, ProductView, TrackedSite};
use symphony_store::{
    mails::outbox::Receivers,
    notices::{lifecycle, receivers},
    preferences,
    query::session::Session,
    write::Write,
};

use crate::watchlist::{
    health,
    list::{self, ProductSet},
    run::Products,
};

/// The preference with the [`Questions`].
const QUESTIONS: &str = "held_questions";

const MOVE_WATCHES: &str = "
    UPDATE watches SET item_id = $2
    WHERE item_id = $1 AND recipient NOT IN (SELECT recipient FROM watches WHERE item_id = $2)";

/// Since when each question has waited for the round of its shop, by the id of its product's site.
pub(crate) type Questions = BTreeMap<String, i64>;

pub(crate) async fn questions(session: &mut Session) -> Result<Questions, DatabaseError> {
    Ok(preferences::read(session, QUESTIONS).await?.unwrap_or_default())
}

/// Lets the question of a product wait for the round of its shop.
pub(super) async fn defer_question(write: &mut Write, site: &TrackedSite) -> Result<(), DatabaseError> {
    let mut questions = questions(&mut write.session).await?;
    questions.entry(site.id.clone()).or_insert(write.now_ms);
    preferences::set(write, QUESTIONS, &questions).await
}

/// Puts the waiting questions of some shops into the outbox. Those that are answered, or whose product is removed, are dropped.
pub(super) async fn send_questions(
    write: &mut Write,
    products: &Products<'_>,
    shops: &HashSet<&str>,
) -> Result<(), DatabaseError> {
    let questions = questions(&mut write.session).await?;
    let asked = products.sites.values().filter_map(|site| Some((site, *questions.get(&site.id)?)));
    let (due, waiting): (Vec<_>, Vec<_>) = asked.partition(|(site, _)| shops.contains(site.shop.as_str()));
    if waiting.len() == questions.len() {
        return Ok(());
    }

    for shop in shops {
        let mut rows = list::rows(&mut write.session, ProductSet::FailingAtShop(shop)).await?;
        rows.retain(|row| row.summary.has_open_question() && due.iter().any(|(site, _)| site.name == row.name));
        let views = products.views(rows, write.now_ms);
        send_notices(write, products, shop, &views).await?;
    }
    let waiting: Questions = waiting.into_iter().map(|(site, since_ms)| (site.id.clone(), since_ms)).collect();
    preferences::set(write, QUESTIONS, &waiting).await
}

/// Sends each receiver one notice with the questions about its products.
async fn send_notices(
    write: &mut Write,
    products: &Products<'_>,
    shop: &str,
    asked: &[ProductView],
) -> Result<(), DatabaseError> {
    let subject = Subject::Question { shop: KeyName::new(shop) };
    let mut by_receiver: BTreeMap<Receiver, (Recipients, Vec<ProductView>)> = BTreeMap::new();
    for product in asked {
        let watches = health::watches(write, &product.name).await?;
        let recipients = products.recipients(&product.name, &watches);
        for (receiver, to) in receivers::find(write, subject.kind(), &recipients).await? {
            by_receiver.entry(receiver).or_insert((to, Vec::new())).1.push(product.clone());
        }
    }

    for (receiver, (to, asked)) in by_receiver {
        let Some((first, others)) = asked.split_first() else { continue };
        let notice = (products.word)(HealthNotice::PossibleSale, first, others);
        lifecycle::begin(write, &subject, write.now_ms, &notice, &Receivers::from([(receiver, to)])).await?;
    }
    Ok(())
}

/// Moves the watches from the item whose price has counted `before` to the item whose price counts now. They stay if the
/// former item is still among the present `items`.
pub(super) async fn move_watches(
    write: &mut Write,
    before: &Product,
    after: &Product,
    items: &[Item],
) -> Result<(), DatabaseError> {
    let left = before.item_id().filter(|id| items.iter().all(|item| item.id != *id));
    if let Some((old, new)) = left.zip(after.item_id()).filter(|(old, new)| old != new) {
        write.session.run(MOVE_WATCHES, &[&old, &new]).await?;
    }
    Ok(())
}
