//! Keeps the outages of shops, and adds the notices about the health of a tracked product to the outbox.

use std::collections::BTreeSet;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{Recipients, Watch},
    notice::{KeyName, NoticeKind, Phase, Receiver, Subject},
};
use symphony_prices_model::watchlist::{
    OutageCheck, OutageReport, Outages, Product, ProductAlert, ProductRow, ProductSummary, ProductView, TrackedSite,
};
use symphony_store::{
    notices::{lifecycle, receivers},
    preferences,
    write::Write,
};

use crate::watchlist::{
    list::{self, ProductSet},
    run::{ProductRun, Products},
    unsent::{self, CONNECTION, SHOP_PREFIX},
};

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
        let alert = ProductAlert::new(self.products.rules.owned_by(name), usual_watch);

        let currency = Subject::Currency { site: KeyName::new(name), shop: KeyName::new(shop) };
        let had_problem = product.has_problem();
        let currency_notice = product.currency_notice(alert.target.as_ref());
        if had_problem && !product.has_problem() {
            lifecycle::withdraw(write, &currency).await?;
        }
        if currency_notice.is_none() && !product.may_affect_outages(before) {
            return Ok(false);
        }

        let recipients = self.products.recipients(name, &watches);
        let watchers = receivers::find(write, NoticeKind::Outage, &recipients).await?;
        let hashes = watchers.keys().copied().filter_map(Receiver::watcher).collect();
        let Reports { reports, others } = self.update_outages(write, product, before, &hashes).await?;
        if reports.is_empty() && currency_notice.is_none() {
            return Ok(false);
        }

        let own = self.own_view(product, alert, now_ms);
        let others = self.products.views(others, now_ms);
        for report in reports {
            let notice = (self.products.word)(report.notice, &own, &others);
            let subject = report.outage.subject(shop);
            let at_ms = report.outage.reported_at_ms;

            let mut receivers = watchers.clone();
            receivers.retain(|receiver, _| receiver.watcher().is_some_and(|hash| report.receivers.contains(&hash)));
            match report.phase {
                Phase::Begin => lifecycle::begin(write, &subject, at_ms, &notice, &receivers).await?,
                Phase::End => lifecycle::end(write, &subject, at_ms, &notice, receivers).await?,
            }
        }
        if let Some(notice) = currency_notice {
            let notice = (self.products.word)(notice, &own, &others);
            let receivers = receivers::find(write, currency.kind(), &recipients).await?;
            lifecycle::begin(write, &currency, now_ms, &notice, &receivers).await?;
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
            unsent::withdraw_outage(write, outage, shop).await?;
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

    /// Returns who hears of a product's problems: the usual recipients, and all who wait for its alerts, because no alert
    /// can come while the problem lasts.
    pub(super) fn recipients(&self, name: &str, watches: &[Watch]) -> Vec<Recipients> {
        let rule = self.rules.owned_by(name);
        let mut recipients = vec![Recipients::default()];
        recipients.extend(rule.map(|rule| Recipients {
            rule: String::new(),
            webhook: None,
            ..rule.recipients.clone()
        }));
        recipients.extend(watches.iter().map(Watch::recipients));
        recipients
    }
}

/// Returns the watches of a product's items.
pub(super) async fn watches(write: &mut Write, name: &str) -> Result<Vec<Watch>, DatabaseError> {
    write.session.run(WATCHES, &[&name]).await?.all()
}
