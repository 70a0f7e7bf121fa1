//! Asks whether a page with another title is the same product, and lets watches follow a product that has moved.

use std::collections::BTreeMap;

use symphony_model::{
    alert::{Channel, Notice},
    item::Item,
    watchlist::{Product, ProductRow, TrackedSite},
};
use symphony_protocols::sql::DatabaseError;

use crate::mails::outbox;
use crate::watchlist::list::{self, ProductSet};
use crate::write::Write;

const WITHDRAW: &str = "DELETE FROM mails WHERE key = $1";
const DELAY: &str = "UPDATE mails SET due_at_ms = $2 WHERE key = $1";

const MOVE_WATCHES: &str = "
    UPDATE watches SET item_id = $2
    WHERE item_id = $1 AND recipient NOT IN (SELECT recipient FROM watches WHERE item_id = $2)";

/// A notice that waits for further questions about its shop.
pub(super) struct WaitingNotice<'a> {
    shop: &'a str,
    due_at_ms: i64,
    /// The other products that it asks about.
    pub(super) others: Vec<ProductRow>,
}

impl<'a> WaitingNotice<'a> {
    /// Adds the question of a product to the notice that waits, or to a new one.
    pub(super) async fn join(
        write: &mut Write,
        site: &'a TrackedSite,
        product: &mut Product,
        round_ms: i64,
    ) -> Result<Self, DatabaseError> {
        let mut others = list::rows(&mut write.session, ProductSet::FailingAtShop(&site.shop)).await?;
        others.retain(|row| row.name != site.name);
        let summaries: Vec<_> = others.iter().map(|row| &row.summary).collect();
        let due_at_ms = product.ask_about_sale(&summaries, round_ms, write.now_ms);

        others.retain(|row| row.summary.question_due_at_ms() == Some(due_at_ms));
        Ok(Self { shop: &site.shop, due_at_ms, others })
    }

    /// Puts the notice into the outbox, in place of its earlier text. `receivers` are by their hashes.
    pub(super) async fn write(
        &self,
        write: &mut Write,
        notice: &Notice,
        receivers: &BTreeMap<u32, Channel>,
    ) -> Result<(), DatabaseError> {
        let Self { shop, due_at_ms, .. } = self;
        for (hash, receiver) in receivers {
            let key = format!("question-{shop:.100}-{due_at_ms}-{hash:08x}");
            let (text, envelope) = notice.to(receiver);
            write.session.run(WITHDRAW, &[&key]).await?;
            outbox::insert(write, &text.with_key(key.clone()), &envelope).await?;
            write.session.run(DELAY, &[&key, due_at_ms]).await?;
        }
        Ok(())
    }
}

/// Gives the watches of the item that has counted `before` to the one that counts now, unless it is among the `items`.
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
