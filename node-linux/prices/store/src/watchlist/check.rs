//! Stores the result of a tracked product's run, with the product's new state, its alert and its notices.
//!
//! The items of the run are stored already: they have come through the queue before the result.

use async_trait::async_trait;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{change::Change, item::Item};
use symphony_prices_model::watchlist::{Check, ProductAlert};
use symphony_store::{ManagedResult, alerts::told, items::update, query::value, write::Write};

use crate::watchlist::{after_check, health, row, run::ProductRun, same_product, tracked};

#[async_trait]
impl ManagedResult for ProductRun<'_> {
    fn site(&self) -> &str {
        &self.site.name
    }

    async fn apply(&self, write: &mut Write, previous_at_ms: Option<i64>) -> Result<bool, DatabaseError> {
        self.check(write, previous_at_ms).await
    }
}

impl ProductRun<'_> {
    /// Applies the result to the product, and returns whether the product has changed or caused a notice.
    ///
    /// `previous_at_ms` is the start of the previous run that has had a result.
    async fn check(&self, write: &mut Write, previous_at_ms: Option<i64>) -> Result<bool, DatabaseError> {
        if self.changes_nothing(write, previous_at_ms).await? {
            return Ok(false);
        }

        let name = &self.site.name;
        let before = row::read_or_create(write, self.site).await?;
        let mut product = before.clone();

        // Settle which items are the product's variants. The items of a former product or page are not.
        row::retire(write, name, &product.items_to_retire(self.result)).await?;
        let mut items = row::items(&mut write.session, name).await?;
        if product.is_confirmed_missing_by(self.site, self.message.started_at_ms, self.result) {
            self.mark_gone(write, &items).await?;
            items.clear();
        }

        // The user may have asked for a variant, or the product's address may name one. Only a check finds the item of
        // that variant. The history is that of the chosen variant, so it is then derived again from the stored changes.
        if let Some(variant) = product.variant_to_adopt(self.site, self.result, &items) {
            let facts = row::facts(&mut write.session, name, product.first_change_id()).await?;
            product.choose_variant(Some(variant.clone()), &facts);
        }

        // The model moves the history on, and raises the product's alerts.
        let changes = row::changes(&mut write.session, name, product.last_change_id()).await?;
        let alerts = product.check(&self.inputs(previous_at_ms, &items, &changes));

        // Reaching a changed target is news, even at a price that was reported for the old target. A first target needs
        // no such step: a reached target never counts as a repetition of news that was about no target.
        if before.target().is_some() && product.target() != before.target() {
            let ids: Vec<_> = items.iter().map(|item| item.id.as_str()).collect();
            told::forget_news(write, &ids).await?;
        }
        after_check::insert(write, &alerts).await?;

        // The user may have given the product a new address, or have answered that a page shows the same product. This
        // is then the first good check since. The product may have new items now, so the watches move to those.
        if before.is_read_at_confirmed_address(self.result) {
            same_product::move_watches(write, &before, &product, &items).await?;
        }

        // A similar title at a lower price may be a sale or another product. Only the user can tell.
        let must_ask = product.note_possible_sale(&before.summary, write.now_ms);
        if must_ask {
            product.ask_about_sale(write.now_ms);
            same_product::defer_question(write, self.site).await?;
        }

        let has_notices = self.report_health(write, &mut product, &before.summary).await?;

        let has_changed = product != before;
        if has_changed {
            row::save(write, self.site, &product).await?;
        }
        Ok(has_changed || has_notices)
    }

    /// Returns whether the result certainly has no effect on the product. Most results have none, and this tells it without
    /// reading the product's history.
    async fn changes_nothing(&self, write: &mut Write, previous_at_ms: Option<i64>) -> Result<bool, DatabaseError> {
        if self.result.changes() > 0 || self.result.check_failure().is_some() {
            return Ok(false);
        }

        let name = &self.site.name;
        let Some(head) = tracked::read_head(&mut write.session, name).await? else { return Ok(false) };
        let items = row::items(&mut write.session, name).await?;
        let changes = row::changes(&mut write.session, name, head.last_change_id()).await?;
        let watches = health::watches(write, name).await?;

        // The product's target comes from its rule, or from the watch of the usual recipients.
        let check = self.inputs(previous_at_ms, &items, &changes);
        let usual_watch = watches.iter().find(|watch| watch.recipient.is_empty());
        let alert = ProductAlert::new(check.rule, usual_watch);
        Ok(head.is_unchanged_by(&check, alert.target.as_ref()))
    }

    /// Marks the items of a product as gone, because its page no longer exists.
    async fn mark_gone(&self, write: &mut Write, items: &[Item]) -> Result<(), DatabaseError> {
        let ids = value::keys(items.iter().map(|item| &item.id))?;
        let mut update = update::read(write, ids, self.products.rules).await?;
        update.leave(&self.site.name, self.message.started_at_ms);
        update::save(write, update).await
    }

    /// Returns the inputs from which the model decides about this check.
    fn inputs<'a>(&'a self, previous_at_ms: Option<i64>, items: &'a [Item], changes: &'a [Change]) -> Check<'a> {
        Check {
            site: self.site,
            started_at_ms: self.message.started_at_ms,
            result: self.result,
            previous_at_ms,
            items,
            changes,
            rule: self.products.rules.owned_by(&self.site.name),
        }
    }
}
