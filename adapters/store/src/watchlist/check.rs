//! Stores the result of a tracked product's run, with the product's new state, its alert and its notices.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use symphony_model::{
    alert::{Channel, Notice, Rules, Watch},
    run::{RunMessage, RunResult},
    text::fnv,
    watchlist::{Check, HealthNotice, Product, ProductAlert, ProductRow, ProductSummary, ProductView, TrackedSite},
};
use symphony_protocols::sql::DatabaseError;

use crate::alerts::raised;
use crate::items::update;
use crate::mails::{channels, outbox};
use crate::query::value;
use crate::watchlist::list::{self, ProductSet};
use crate::watchlist::row;
use crate::write::Write;

/// Most products that join an outage with its notice. The others do at their next check.
const NAMED_MAX: usize = 100;

const WATCHES: &str = "
    SELECT item_id, recipient, price_below, back_in_stock FROM watches
    WHERE item_id IN (SELECT id FROM items WHERE site = $1) ORDER BY item_id DESC";

/// The last message of a tracked product's run, and what its effects depend on.
pub struct ProductRun<'a> {
    /// The message.
    pub message: &'a RunMessage,
    /// The result in the message.
    pub result: &'a RunResult,
    /// The product.
    pub site: &'a TrackedSite,
    /// All tracked products, by their names.
    pub sites: &'a BTreeMap<String, Arc<TrackedSite>>,
    /// All rules.
    pub rules: &'a Rules,
    /// Words a notice about the product, and the other products of its shop that have a problem.
    pub word: &'a (dyn Fn(HealthNotice, &ProductView, &[ProductView]) -> Notice + Sync),
}

impl ProductRun<'_> {
    /// Applies the result to the product, and returns whether the product has changed.
    pub(crate) async fn check(&self, write: &mut Write, previous_at_ms: Option<i64>) -> Result<bool, DatabaseError> {
        let name = &self.site.name;
        let before = row::read_or_create(write, self.site).await?;
        let mut product = before.clone();
        row::retire(write, name, &product.left_behind(self.result)).await?;
        let mut items = row::items(&mut write.session, name).await?;

        if product.leaves_with(self.result) {
            let ids = value::keys(items.drain(..).map(|item| item.id))?;
            let mut update = update::read(write, ids, self.rules).await?;
            update.leave(name, self.message.started_at_ms);
            update::save(write, update).await?;
        }
        if let Some(variant) = product.variant_to_adopt(self.site, self.result, &items) {
            let facts = row::facts(&mut write.session, name, product.first_change_id()).await?;
            product.choose_variant(Some(variant.clone()), &facts);
        }

        let changes = row::changes(&mut write.session, name, product.last_change_id()).await?;
        let rule = self.rules.product_alert(name);
        let alerts = product.check(&Check {
            site: self.site,
            started_at_ms: self.message.started_at_ms,
            result: self.result,
            previous_at_ms,
            items: &items,
            changes: &changes,
            rule,
        });
        raised::insert_after_check(write, &alerts).await?;
        self.report_health(write, &mut product, &before.summary).await?;

        let has_changed = product != before;
        if has_changed {
            row::save(write, self.site, &product).await?;
        }
        Ok(has_changed)
    }

    /// Notes in the other products of a new notice that it has named them.
    async fn spread_outage(
        &self,
        write: &mut Write,
        reported: &Product,
        others: &[ProductRow],
    ) -> Result<(), DatabaseError> {
        for other in others.iter().take(NAMED_MAX) {
            let Some(site) = self.sites.get(&other.name) else { continue };
            let mut product = row::read_or_create(write, site).await?;
            product.join_outage(&reported.summary, write.now_ms);
            row::save(write, site, &product).await?;
        }
        Ok(())
    }

    /// Adds the notices about the product's problems to the outbox.
    async fn report_health(
        &self,
        write: &mut Write,
        product: &mut Product,
        before: &ProductSummary,
    ) -> Result<(), DatabaseError> {
        let TrackedSite { name, shop, .. } = self.site;
        let now_ms = write.now_ms;
        let rule = self.rules.product_alert(name);
        let watches: Vec<Watch> = write.session.run(WATCHES, &[name]).await?.all()?;
        let alert = ProductAlert::new(rule, watches.iter().find(|watch| watch.recipient.is_empty()));

        let mut others = Vec::new();
        if product.may_need_outage_notice(before) {
            others = list::rows(&mut write.session, ProductSet::FailingAtShop(shop)).await?;
            others.retain(|row| row.name != *name && self.sites.get(&row.name).is_some_and(|site| !site.is_paused));
        }
        let summaries: Vec<_> = others.iter().map(|row| &row.summary).collect();
        let mut notices = Vec::from_iter(product.outage_notice(before, &summaries, now_ms));
        notices.extend(product.currency_notice(alert.target.as_ref()));
        if notices.is_empty() {
            return Ok(());
        }

        if notices.contains(&HealthNotice::Unreadable(now_ms)) {
            self.spread_outage(write, product, &others).await?;
        }

        let own = ProductRow {
            name: name.clone(),
            own_title: product.own_title.clone(),
            summary: product.summary.clone(),
            last_check_at_ms: Some(now_ms),
            is_running: false,
        };
        let own = ProductView::new(self.site, own, alert, now_ms);
        let view =
            |row: ProductRow| Some(ProductView::new(self.sites.get(&row.name)?, row, ProductAlert::default(), now_ms));
        let others: Vec<_> = others.into_iter().filter_map(view).collect();

        // Those who wait for the product's alerts hear that none can come.
        let mut recipients = vec![Channel::default()];
        recipients.extend(rule.map(|rule| Channel { rule: String::new(), webhook: None, ..rule.channel.clone() }));
        recipients.extend(watches.iter().map(Watch::channel));
        for notice in notices {
            let key = match notice {
                HealthNotice::Unreadable(outage) => format!("unreadable-{shop:.100}-{outage}"),
                HealthNotice::Recovered(outage) => format!("recovered-{shop:.100}-{outage}"),
                HealthNotice::Currency => format!("currency-{name}-{now_ms}"),
            };
            report_once(write, &key, &(self.word)(notice, &own, &others), &recipients).await?;
        }
        Ok(())
    }
}

/// Adds a notice to the outbox for each receiver that has not had one with this key.
async fn report_once(
    write: &mut Write,
    key: &str,
    notice: &Notice,
    recipients: &[Channel],
) -> Result<(), DatabaseError> {
    let usual = channels::read(&mut write.session).await?;
    let split = |channel: &Channel| channel.split(usual.iter().filter(|it| it.problems), Duration::ZERO);
    let receivers: Vec<_> = recipients.iter().flat_map(split).collect();
    for receiver in receivers {
        let key = format!("{key}-{:08x}", fnv(value::json(&receiver)?.as_bytes()) as u32);
        let (text, envelope) = notice.to(&receiver);
        outbox::insert(write, &text.with_key(key), &envelope).await?;
    }
    Ok(())
}
