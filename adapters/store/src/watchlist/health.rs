//! Keeps the outages of shops, and adds the notices about the health of a tracked product to the outbox.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use symphony_model::{
    alert::{Channel, UsualChannel, Watch},
    text::fnv,
    watchlist::{
        OutageCheck, OutageReport, Outages, Product, ProductAlert, ProductRow, ProductSummary, ProductView, TrackedSite,
    },
};
use symphony_protocols::sql::DatabaseError;

use crate::mails::{channels, outbox};
use crate::preferences;
use crate::query::value;
use crate::watchlist::list::{self, ProductSet};
use crate::watchlist::run::{ProductRun, Products};
use crate::watchlist::unsent::{self, CONNECTION, SHOP_PREFIX};
use crate::write::Write;

const WATCHES: &str = "
    SELECT item_id, recipient, price_below, back_in_stock FROM watches
    WHERE item_id IN (SELECT id FROM items WHERE site = $1) ORDER BY item_id DESC";

/// The notices of a check.
struct Reports {
    reports: Vec<OutageReport>,
    /// The other products that they may name.
    others: Vec<ProductRow>,
}

impl ProductRun<'_> {
    /// Adds the notices about the product's problems to the outbox. Returns whether there are any.
    pub(super) async fn report_health(
        &self,
        write: &mut Write,
        product: &mut Product,
        before: &ProductSummary,
    ) -> Result<bool, DatabaseError> {
        let TrackedSite { name, shop, .. } = self.site;
        let now_ms = write.now_ms;
        let watches = watches(write, name).await?;
        let usual_watch = watches.iter().find(|watch| watch.recipient.is_empty());
        let alert = ProductAlert::new(self.products.rules.product_alert(name), usual_watch);

        let currency_prefix = unsent::currency_prefix(name);
        let had_problem = product.has_problem();
        let currency_notice = product.currency_notice(alert.target.as_ref());
        if had_problem && !product.has_problem() {
            // The time and the shop follow, unless the notice is about a product with a longer name.
            let is_own = |rest: &str| rest.split_once('-')?.1.starts_with(&format!("{shop:.100}-")).then_some(());
            outbox::withdraw(write, &currency_prefix, is_own).await?;
        }
        if currency_notice.is_none() && !product.may_affect_outages(before) {
            return Ok(false);
        }

        let receivers = self.products.receivers(write, name, &watches, |usual| usual.problems).await?;
        let hashes = receivers.keys().copied().collect();
        let Reports { mut reports, others } = self.update_outages(write, product, before, &hashes).await?;
        let key = format!("{currency_prefix}{now_ms}");
        reports.extend(currency_notice.map(|notice| OutageReport { notice, key, receivers: hashes }));
        if reports.is_empty() {
            return Ok(false);
        }

        let own = self.own_view(product, alert, now_ms);
        let others = self.products.views(others, now_ms);
        for report in reports {
            let notice = (self.products.word)(report.notice, &own, &others);
            for (hash, receiver) in receivers.iter().filter(|(hash, _)| report.receivers.contains(hash)) {
                let (text, envelope) = notice.to(receiver);
                let key = format!("{}-{shop:.100}-{hash:08x}", report.key);
                outbox::insert(write, &text.with_key(key), &envelope).await?;
            }
        }
        Ok(true)
    }

    fn own_view(&self, product: &Product, alert: ProductAlert, now_ms: i64) -> ProductView {
        let row = ProductRow {
            name: self.site.name.clone(),
            own_title: product.own_title.clone(),
            summary: product.summary.clone(),
            last_check_at_ms: Some(now_ms),
            is_running: false,
        };
        ProductView::new(self.site, row, alert, now_ms)
    }

    /// Applies the check to the stored outages.
    async fn update_outages(
        &self,
        write: &mut Write,
        product: &mut Product,
        before: &ProductSummary,
        receivers: &BTreeSet<u32>,
    ) -> Result<Reports, DatabaseError> {
        let shop = &self.site.shop;
        let shop_preference = format!("{SHOP_PREFIX}{shop}");
        let stored = Outages {
            at_shop: preferences::read(&mut write.session, &shop_preference).await?.unwrap_or_default(),
            connection: preferences::read(&mut write.session, CONNECTION).await?.flatten(),
        };

        let mut neighbours = Vec::new();
        if product.needs_neighbours(before) {
            neighbours = self.other_products(write, ProductSet::FailingAtShop(shop)).await?;
        }
        let check = OutageCheck { before, neighbours: &neighbours, receivers, now_ms: write.now_ms };

        let mut disconnected = None;
        if stored.suspects_connection(product, &check) {
            let all = self.other_products(write, ProductSet::All).await?;
            let with_shops =
                all.iter().filter_map(|row| Some((self.products.sites.get(&row.name)?.shop.as_str(), row)));
            disconnected = stored.is_disconnected(product, shop, with_shops).then_some(all);
        }

        let mut outages = stored.clone();
        for outage in outages.passed(product, &check) {
            unsent::withdraw_start(write, outage, shop).await?;
        }
        let reports = outages.apply(product, &check, disconnected.is_some());
        if outages.at_shop != stored.at_shop {
            preferences::set(write, &shop_preference, &outages.at_shop).await?;
        }
        if outages.connection != stored.connection {
            preferences::set(write, CONNECTION, &outages.connection).await?;
        }
        Ok(Reports { reports, others: disconnected.unwrap_or(neighbours) })
    }

    /// Returns the products of a set that are being checked, without this one.
    async fn other_products(&self, write: &mut Write, set: ProductSet<'_>) -> Result<Vec<ProductRow>, DatabaseError> {
        let mut rows = list::rows(&mut write.session, set).await?;
        rows.retain(|row| {
            row.name != self.site.name && self.products.sites.get(&row.name).is_some_and(|site| !site.is_paused)
        });
        Ok(rows)
    }
}

impl Products<'_> {
    /// Returns the views of some products, without their alerts.
    pub(super) fn views(&self, rows: Vec<ProductRow>, now_ms: i64) -> Vec<ProductView> {
        let view =
            |row: ProductRow| Some(ProductView::new(self.sites.get(&row.name)?, row, ProductAlert::default(), now_ms));
        rows.into_iter().filter_map(view).collect()
    }

    /// Returns who hears of a product's problems, by their hashes. Those who wait for its alerts hear that none can come.
    /// `is_wanted` chooses among the channels of the Settings page.
    pub(super) async fn receivers(
        &self,
        write: &mut Write,
        name: &str,
        watches: &[Watch],
        is_wanted: fn(&UsualChannel) -> bool,
    ) -> Result<BTreeMap<u32, Channel>, DatabaseError> {
        let rule = self.rules.product_alert(name);
        let mut recipients = vec![Channel::default()];
        recipients.extend(rule.map(|rule| Channel { rule: String::new(), webhook: None, ..rule.channel.clone() }));
        recipients.extend(watches.iter().map(Watch::channel));

        let usual = channels::read(&mut write.session).await?;
        let split = |channel: &Channel| channel.split(usual.iter().filter(|it| is_wanted(it)), Duration::ZERO);
        let with_hash = |receiver: Channel| Ok((fnv(value::json(&receiver)?.as_bytes()) as u32, receiver));
        recipients.iter().flat_map(split).map(with_hash).collect()
    }
}

/// Returns the watches of a product's items.
pub(super) async fn watches(write: &mut Write, name: &str) -> Result<Vec<Watch>, DatabaseError> {
    write.session.run(WATCHES, &[&name]).await?.all()
}
