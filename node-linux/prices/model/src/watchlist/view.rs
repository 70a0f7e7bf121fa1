//! A tracked product as the API and the pages show it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_model::{
    alert::{Event, Limit, Rule, Watch},
    change::{Change, ChangeKind},
    health::{Health, SourceHealth},
    item::Money,
    page_url::without_secrets,
    run::check::{Failure, ProblemCause},
    stock::Stock,
};

use super::{
    history::History, offer::is_about_other_offer, problem::ProductProblem, product::ProductSummary,
    recent::RecentPrices, site::TrackedSite, verdict::PriceVerdict,
};
use crate::identity::titles::is_same_title;
use crate::matching::Numbers;

/// A stored product with the time of its last check.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct ProductRow {
    /// Name of its site.
    pub name: String,
    /// The title that the user has given it.
    pub own_title: Option<String>,
    /// What the checks have found.
    pub summary: ProductSummary,
    /// When the last check that has ended began.
    pub last_check_at_ms: Option<i64>,
    /// Whether a later one has begun.
    pub is_running: bool,
}

/// What is reported about a product.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct ProductAlert {
    /// A price at or below this one.
    pub target: Option<Money>,
    /// A fall. Without `least_fall`, mails and channels get only the falls that make the price a deal.
    pub falls: bool,
    /// The least fall in percent; null for none.
    pub least_fall: Option<f64>,
    /// A rise.
    pub rises: bool,
    /// The return to stock.
    pub back_in_stock: bool,
}

/// A tracked product.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ProductView {
    /// Name of its site.
    pub name: String,
    /// Its address.
    pub url: String,
    /// The host, without `www.`.
    pub shop: String,
    /// The user's title, or else the shop's, or else the address.
    pub title: String,
    /// The user's title.
    pub own_title: Option<String>,
    /// The user's tags.
    pub tags: Vec<String>,
    /// Time between checks; null for that of `scraper.every`.
    pub every: Option<String>,
    /// Unless it is `current`, price and stock are the last known ones.
    pub health: Health,
    /// What keeps its alert from firing.
    pub problem: Option<ProductProblem>,
    /// Time of the last good check.
    pub checked_at_ms: Option<i64>,
    /// Whether a check was asked for, and has not ended.
    pub is_check_pending: bool,
    /// Id of the item of the chosen variant; null for the cheapest that is in stock.
    pub variant: Option<String>,
    /// Id of the item whose price and stock these are.
    pub item_id: Option<String>,
    /// The price.
    pub price: Option<Money>,
    /// Whether the price may be misread.
    pub is_price_doubted: bool,
    /// Whether the user has chosen to ignore this price.
    pub is_price_ignored: bool,
    /// The stock.
    pub stock: Option<Stock>,
    /// The price before.
    pub old_price: Option<Money>,
    /// When `old_price` ended.
    pub price_changed_at_ms: Option<i64>,
    /// The lowest price for which it could be bought.
    pub lowest: Option<Money>,
    /// Whether the price is good; null if the product cannot be bought now, if the price is ignored or that of a used piece,
    /// and in the first days of a product that was added while sold out and has returned at another price.
    pub verdict: Option<PriceVerdict>,
    /// What is reported.
    pub alert: ProductAlert,
    /// Changes with its picture; null without one.
    pub picture: Option<u32>,
    /// With `best=true`: the same product at other shops, the best offer first.
    pub other_offers: Vec<OtherOffer>,
    /// What it is matched by.
    #[serde(skip)]
    pub(super) numbers: Numbers,
    /// The URL of the item whose price counts. The product's address may redirect to it.
    #[serde(skip)]
    pub item_url: Option<String>,
    #[serde(skip)]
    shop_title: String,
    #[serde(skip)]
    recent: Option<RecentPrices>,
    /// Whether the price is neither ignored nor that of another offer, such as a used piece.
    #[serde(skip)]
    is_price_counted: bool,
}

/// The same product at another shop.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct OtherOffer {
    /// Name of that tracked product.
    pub name: String,
    /// Its shop.
    pub shop: String,
    /// Its price.
    pub price: Option<Money>,
    /// Its stock.
    pub stock: Option<Stock>,
}

impl ProductAlert {
    /// Returns the alert of a rule, and of a watch for the usual recipients. The watch is the later wish.
    pub fn new(rule: Option<&Rule>, watch: Option<&Watch>) -> Self {
        let mut alert = rule.map_or_else(Self::default, |rule| Self {
            target: rule.money.target.as_ref().or(rule.money.below.as_ref()).map(Limit::price),
            falls: rule.money.fell.is_some() || rule.events.contains(&Event::AnyFall),
            least_fall: rule.money.fell.filter(|least| *least > 0).map(|least| least as f64 / 100.0),
            rises: rule.money.rose.is_some(),
            back_in_stock: rule.events.contains(&Event::BackInStock),
        });
        if let Some(watch) = watch {
            alert.target = watch.price_below.clone().or(alert.target);
            alert.back_in_stock |= watch.back_in_stock;
        }
        alert
    }
}

impl ProductRow {
    /// Returns when the last good check began, if the checks since then have failed.
    pub fn last_good_before_failure_ms(&self) -> Option<i64> {
        self.summary.failing.as_ref()?.last_good_at_ms
    }

    /// Returns whether the row needs [`ProductRow::derive_recent_prices`] for its verdict.
    pub fn lacks_recent_prices(&self) -> bool {
        self.summary.recent.is_none() && self.summary.recent_until_ms.is_none() && self.summary.lowest.is_some()
    }

    /// Takes the recent prices from the product's history.
    pub fn derive_recent_prices(&mut self, history: &History) {
        let checked_at_ms = self.summary.last_good_at_ms(self.last_check_at_ms);
        self.summary.recent = checked_at_ms.and_then(|at_ms| history.recent(at_ms));
    }

    fn health(&self, site: &TrackedSite, now_ms: i64) -> Health {
        let health = SourceHealth::from_checks(self.summary.checks(), self.last_check_at_ms, site.wanted_at_ms, now_ms);
        health.paused_if(site.is_paused).word()
    }

    fn is_check_pending(&self, site: &TrackedSite, now_ms: i64) -> bool {
        // A wish in the future comes from a clock that was ahead.
        !site.is_paused && self.last_check_at_ms < Some(site.wanted_at_ms) && site.wanted_at_ms <= now_ms
    }
}

impl ProductView {
    /// Puts a product together.
    pub fn new(site: &TrackedSite, row: ProductRow, alert: ProductAlert, now_ms: i64) -> Self {
        let health = row.health(site, now_ms);
        let is_check_pending = row.is_check_pending(site, now_ms);
        let ProductRow { own_title, summary, last_check_at_ms, .. } = row;
        let problem = match health {
            Health::Waiting | Health::Paused => None,
            Health::Current => ProductProblem::with_currency(summary.price(), alert.target.as_ref()),
            Health::Overdue => Some(ProductProblem::from(&Failure::from(ProblemCause::Overdue))),
            Health::Unreadable | Health::Gone => summary.failing.as_ref().map(|failing| (&failing.failure).into()),
        };
        let shop_title = Some(&summary.title).filter(|title| !title.trim().is_empty());
        let checked_at_ms = summary.last_good_at_ms(last_check_at_ms);

        let url = without_secrets(&site.url);

        let mut view = Self {
            name: site.name.clone(),
            url: url.clone(),
            shop: site.shop.clone(),
            title: own_title.as_ref().or(shop_title).unwrap_or(&url).clone(),
            own_title,
            tags: site.tags.clone(),
            every: site.every.clone(),
            health,
            problem,
            checked_at_ms,
            is_check_pending,
            price: summary.price().cloned(),
            is_price_doubted: summary.is_price_doubted,
            is_price_ignored: summary.is_price_ignored,
            stock: summary.offer.as_ref().and_then(|offer| offer.stock),
            item_id: summary.offer.map(|offer| offer.item_id),
            variant: summary.variant,
            old_price: summary.old_price,
            price_changed_at_ms: summary.changed_at_ms,
            lowest: summary.lowest,
            verdict: None,
            alert,
            picture: summary.picture,
            other_offers: Vec::new(),
            numbers: Numbers { joined: None, gtin: summary.gtin, mpn: summary.mpn },
            item_url: summary.item_url,
            shop_title: summary.title,
            recent: summary.recent,
            is_price_counted: !summary.is_price_ignored && !summary.is_other_offer,
        };
        view.verdict = view.offered_price().and_then(|price| view.judge(price));
        view
    }

    /// Returns whether the view of this site and row is the same at another time. Only two of its members depend on that.
    pub fn holds_at(&self, site: &TrackedSite, row: &ProductRow, now_ms: i64) -> bool {
        self.health == row.health(site, now_ms) && self.is_check_pending == row.is_check_pending(site, now_ms)
    }

    /// Returns the verdict on the price after a change at the product's address, whichever site has seen it. After a
    /// fall that has since been taken back, that is the verdict on the present price.
    pub fn verdict_after(&self, change: &Change) -> Option<PriceVerdict> {
        let values = &change.values;
        let is_sold_out = values.stock == Some(Stock::OutOfStock) && !values.doubts.contains_key("availability");
        let is_other_offer = values.doubts.get("price").is_some_and(is_about_other_offer);
        let price =
            values.price.as_ref().filter(|_| change.kind != ChangeKind::Gone && !is_sold_out && !is_other_offer)?;
        if self.item_id.as_ref() == Some(&change.item_id) || is_same_title(&self.shop_title, &values.title) {
            let has_fallen = values.price_change().is_some_and(i64::is_negative);
            let is_later = has_fallen && self.price_changed_at_ms > Some(change.at_ms);
            let has_risen = |present: &PriceVerdict| is_later && present.price.change_from(price) > Some(0);
            return self.verdict.clone().filter(has_risen).or_else(|| self.judge(price));
        }

        // The usual price is that of another variant. Unless one is chosen, each variant may reach the target.
        let is_any_variant = self.variant.is_none() && change.site == self.name;
        Some(PriceVerdict::new(price, self.alert.target.as_ref(), None, 0)).filter(|it| is_any_variant && it.is_deal())
    }

    fn judge(&self, price: &Money) -> Option<PriceVerdict> {
        let recent = self.recent.as_ref();
        let observed = recent.zip(self.checked_at_ms);
        let seen_ms = observed.map_or(0, |(recent, at_ms)| recent.seen_ms(at_ms));
        let verdict = PriceVerdict::new(price, self.alert.target.as_ref(), recent.map(|recent| &recent.range), seen_ms);

        let is_undecided = observed.is_some_and(|(recent, at_ms)| recent.is_undecided(at_ms));
        (verdict.is_deal() || !is_undecided).then_some(verdict)
    }

    /// Returns the price, if it counts and the product can be bought for it now.
    fn offered_price(&self) -> Option<&Money> {
        self.price.as_ref().filter(|_| self.can_be_bought() && self.is_price_counted)
    }

    /// Returns the latest change of the price, in hundredths of a percent.
    pub fn price_change(&self) -> Option<i64> {
        self.price.as_ref()?.change_from(self.old_price.as_ref()?)
    }

    /// Returns how far the price is above the target, in hundredths of a percent; none unless it can be bought now.
    pub fn above_target(&self) -> Option<i64> {
        let price = self.offered_price()?;
        price.change_from(self.alert.target.as_ref().filter(|target| target.currency == price.currency)?)
    }

    /// Returns whether its price is current, and it is not sold out.
    pub fn can_be_bought(&self) -> bool {
        self.health == Health::Current && self.stock != Some(Stock::OutOfStock)
    }
}
