//! Stores the result of a tracked product's run, with the product's new state, its alert and its notices.

use symphony_model::watchlist::{Check, ProductAlert};
use symphony_protocols::sql::DatabaseError;

use crate::alerts::after_check;
use crate::alerts::offers;
use crate::items::update;
use crate::query::value;
use crate::sites::tracked;
use crate::watchlist::health;
use crate::watchlist::row;
use crate::watchlist::run::ProductRun;
use crate::watchlist::same_product;
use crate::write::Write;

impl ProductRun<'_> {
    /// Applies the result to the product, and returns whether the product has changed or caused a notice.
    pub(crate) async fn check(&self, write: &mut Write, previous_at_ms: Option<i64>) -> Result<bool, DatabaseError> {
        if self.changes_nothing(write, previous_at_ms).await? {
            return Ok(false);
        }

        let name = &self.site.name;
        let before = row::read_or_create(write, self.site).await?;
        let mut product = before.clone();
        row::retire(write, name, &product.left_behind(self.result)).await?;
        let mut items = row::items(&mut write.session, name).await?;

        if product.leaves_with(self.site, self.message.started_at_ms, self.result) {
            let ids = value::keys(items.drain(..).map(|item| item.id))?;
            let mut update = update::read(write, ids, self.products.rules).await?;
            update.leave(name, self.message.started_at_ms);
            update::save(write, update).await?;
        }
        if let Some(variant) = product.variant_to_adopt(self.site, self.result, &items) {
            let facts = row::facts(&mut write.session, name, product.first_change_id()).await?;
            product.choose_variant(Some(variant.clone()), &facts);
        }

        let changes = row::changes(&mut write.session, name, product.last_change_id()).await?;
        let rule = self.products.rules.product_alert(name);
        let alerts = product.check(&Check {
            site: self.site,
            started_at_ms: self.message.started_at_ms,
            result: self.result,
            previous_at_ms,
            items: &items,
            changes: &changes,
            rule,
        });
        if before.target().is_some() && product.target() != before.target() {
            offers::forget_news(write, &items.iter().map(|item| item.id.as_str()).collect::<Vec<_>>()).await?;
        }
        after_check::insert(write, &alerts).await?;
        if before.arrives_with(self.result) {
            same_product::move_watches(write, &before, &product, &items).await?;
        }
        if product.note_possible_sale(&before.summary, write.now_ms) {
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

    /// Returns whether the result certainly has no effect on the product. Does not read its history.
    async fn changes_nothing(&self, write: &mut Write, previous_at_ms: Option<i64>) -> Result<bool, DatabaseError> {
        if self.result.changes() > 0 || self.result.product_failure().is_some() {
            return Ok(false);
        }
        let name = &self.site.name;
        let Some(head) = tracked::read_head(&mut write.session, name).await? else { return Ok(false) };
        let items = row::items(&mut write.session, name).await?;
        let changes = row::changes(&mut write.session, name, head.last_change_id()).await?;
        let watches = health::watches(write, name).await?;

        let rule = self.products.rules.product_alert(name);
        let alert = ProductAlert::new(rule, watches.iter().find(|watch| watch.recipient.is_empty()));
        let check = Check {
            site: self.site,
            started_at_ms: self.message.started_at_ms,
            result: self.result,
            previous_at_ms,
            items: &items,
            changes: &changes,
            rule,
        };
        Ok(head.is_unchanged_by(&check, alert.target.as_ref()))
    }
}
