//! What the user must see and be told, derived from the pages that the shops have served.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    notices::{Expected, Notice},
    page::{Currency, Fault, Page, Price, Style},
    series::{Finding, Series, Told, Wishes},
};

/// Checks in a row after which a failure is told. An early retry is none of them.
const FAILURES_TOLD: usize = 2;

/// Why a check has not read the product.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    Blocked,
    Failed,
    Missing,
    NoProduct,
    OtherProduct,
}

/// What the user has done with a product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tracking {
    Active,
    Paused,
    Removed,
}

#[derive(Clone, Copy)]
pub(crate) struct Offer {
    /// None on a sold-out page that shows no price.
    pub(crate) price: Option<Price>,
    pub(crate) is_in_stock: bool,
    /// The place of its variant on the page.
    pub(crate) variant: usize,
    pub(crate) has_new_layout: bool,
}

/// A product that the user has added.
#[derive(Clone)]
pub(crate) struct Tracked {
    /// The name that the program has given it.
    pub(crate) name: String,
    pub(crate) shop: usize,
    pub(crate) title: String,
    pub(crate) variant: Option<usize>,
    /// Whether the page had its new layout when the user picked the price. None if the page declares it.
    pub(crate) picked_in_new_layout: Option<bool>,
    pub(crate) wishes: Wishes,
    pub(crate) tracking: Tracking,
    pub(crate) history: History,
}

/// What the checks of a product have found.
#[derive(Clone, Default)]
pub(crate) struct History {
    /// The offers of all good checks.
    pub(crate) offers: Vec<Offer>,
    /// The causes of the checks since the last good one.
    pub(crate) failures: Vec<Cause>,
    pub(crate) is_gone: bool,
    /// The prices since the last change of the currency.
    pub(crate) series: Series,
    /// All prices. Whether those from before a time in another currency still count is left to the program.
    by_currency: BTreeMap<Currency, Series>,
}

/// The latest failure of one kind at a shop of which the user has been told.
#[derive(Clone, Default)]
struct Outage {
    /// The products that have had a good check since.
    read_since: BTreeSet<usize>,
    /// The failing products that its notice covers.
    covered: BTreeSet<usize>,
    /// The failing products that an earlier notice covers.
    covered_earlier: BTreeSet<usize>,
    /// The products that it or an earlier one has hit.
    hit: BTreeSet<usize>,
    /// Whether it is a refusal, or has returned. The calm that ends it then is longer than a story.
    comes_and_goes: bool,
    has_ended: bool,
}

/// The tracked products of a story, by their numbers. A clone is a backup.
#[derive(Clone, Default)]
pub(crate) struct Oracle {
    pub(crate) products: BTreeMap<usize, Tracked>,
    /// By shop and [kind](Cause::kind).
    outages: BTreeMap<(usize, Cause), Outage>,
    /// The shops at which a failing product has been paused or removed, or has changed its cause. Which mail covers
    /// such a product is left to the program.
    tangled_shops: BTreeSet<usize>,
}

impl Cause {
    /// Returns the cause that stands for all that are one problem with this one.
    fn kind(self) -> Self {
        if self == Self::Blocked { Self::Failed } else { self }
    }
}

impl History {
    fn note_trusted(&mut self, price: Price) {
        self.series.note_trusted(Some(price.cents));
        for (currency, series) in &mut self.by_currency {
            series.note_trusted((*currency == price.currency).then_some(price.cents));
        }
    }
}

impl Oracle {
    pub(crate) fn product(&mut self, product: usize) -> &mut Tracked {
        self.products.get_mut(&product).expect("the product was added")
    }

    /// Returns the notices that a check of this page causes.
    pub(crate) fn check(&mut self, product: usize, page: &Page) -> Vec<Expected> {
        let tracked = self.product(product);
        if let Some(cause) = tracked.cause(page) {
            return self.fail(product, cause).into_iter().collect();
        }
        let mut notices = match offer(page, tracked.variant) {
            Some(offer) => tracked.read(product, offer),
            None => tracked.vanish(product).into_iter().collect(),
        };
        notices.extend(self.recover(product));
        notices
    }

    /// Pauses, resumes or removes a product.
    pub(crate) fn set_tracking(&mut self, product: usize, tracking: Tracking) {
        self.product(product).tracking = tracking;
        self.tangle(product);
    }

    /// Takes the product on a page as the successor. That may end an outage, of which the user need not hear.
    pub(crate) fn accept(&mut self, product: usize, page: &Page) -> Vec<Expected> {
        let notices = self.recover(product).iter().map(|expected| expected.notice.optional()).collect();
        let tracked = self.product(product);
        tracked.title = page.title().to_owned();
        tracked.history = History::default();
        notices
    }

    fn fail(&mut self, product: usize, cause: Cause) -> Option<Expected> {
        if self.product(product).history.failures.last() != Some(&cause) {
            self.tangle(product);
        }
        let tracked = self.product(product);
        let shop = tracked.shop;
        tracked.history.failures.push(cause);
        if tracked.history.failures.ends_with(&[Cause::Missing; FAILURES_TOLD]) {
            let notice = tracked.vanish(product);
            // Its return is an alert, and no end of an outage.
            self.outages.values_mut().for_each(|outage| _ = outage.hit.remove(&product));
            return notice;
        }
        let is_confirmed = tracked.history.failures.len() >= FAILURES_TOLD;

        let key = (shop, cause.kind());
        if let Some(outage) = self.outages.get_mut(&key).filter(|outage| !outage.has_ended) {
            outage.comes_and_goes |= cause == Cause::Blocked;
        }
        if !is_confirmed {
            return None;
        }
        if self.tangled_shops.contains(&shop) {
            return Some(Notice::Unreadable { shop }.optional());
        }

        let is_first = !self.outages.contains_key(&key);
        let outage = self.outages.entry(key).or_default();
        let was_hit = !outage.hit.insert(product);
        let is_same_problem = !is_first && (was_hit || cause.kind() == Cause::Failed);
        if outage.covered.contains(&product) || outage.covered_earlier.contains(&product) {
            return None;
        }
        if !outage.has_ended && !outage.covered.is_empty() && !outage.read_since.contains(&product) {
            outage.covered.insert(product);
            return None;
        }
        if !outage.has_ended && outage.comes_and_goes && is_same_problem {
            return None;
        }

        outage.covered_earlier.append(&mut outage.covered);
        outage.covered.insert(product);
        outage.read_since.clear();
        outage.comes_and_goes = is_same_problem || cause == Cause::Blocked;
        outage.has_ended = false;
        Some(Notice::Unreadable { shop }.required())
    }

    fn recover(&mut self, product: usize) -> Vec<Expected> {
        let tracked = self.product(product);
        let shop = tracked.shop;
        tracked.history.failures.clear();
        if self.tangled_shops.contains(&shop) {
            return vec![Notice::Readable { shop }.optional()];
        }

        let mut notices = Vec::new();
        for ((_, kind), outage) in self.outages.iter_mut().filter(|((at, _), _)| *at == shop) {
            outage.read_since.insert(product);
            outage.covered.remove(&product);
            outage.covered_earlier.remove(&product);

            let fails = |it: &Tracked| it.shop == shop && it.history.failures.last().map(|it| it.kind()) == Some(*kind);
            let lasts = self.products.iter().any(|(other, it)| fails(it) && !outage.covered_earlier.contains(other));
            if outage.hit.contains(&product) && !outage.has_ended && !outage.comes_and_goes && !lasts {
                outage.has_ended = true;
                notices.push(Notice::Readable { shop }.required());
            }
        }
        notices
    }

    fn tangle(&mut self, product: usize) {
        let tracked = &self.products[&product];
        if !tracked.history.failures.is_empty() {
            self.tangled_shops.insert(tracked.shop);
        }
    }
}

impl Tracked {
    /// Returns why a page does not show this product.
    pub(crate) fn cause(&self, page: &Page) -> Option<Cause> {
        match page.fault {
            Some(Fault::Status(404 | 410)) => Some(Cause::Missing),
            Some(Fault::Status(403 | 429)) => Some(Cause::Blocked),
            Some(Fault::Status(_)) => Some(Cause::Failed),
            Some(Fault::RedirectToCategory) => Some(Cause::NoProduct),
            None => (page.title() != self.title).then_some(Cause::OtherProduct),
        }
    }

    /// Notes that the user has pointed at the price on this page, if it needs that.
    pub(crate) fn note_pick(&mut self, page: &Page) {
        self.picked_in_new_layout = (page.style == Style::Plain).then_some(page.has_new_layout);
    }

    /// Returns the last known price.
    pub(crate) fn price(&self) -> Option<Price> {
        self.history.offers.iter().rev().find_map(|offer| offer.price)
    }

    /// Returns whether the target is in another currency than the price.
    pub(crate) fn is_target_muted(&self) -> bool {
        self.wishes.target.zip(self.price()).is_some_and(|(target, price)| target.currency != price.currency)
    }

    pub(crate) fn set_wishes(&mut self, wishes: Wishes) {
        if wishes.target != self.wishes.target {
            self.history.series.note_new_target();
            self.history.by_currency.values_mut().for_each(Series::note_new_target);
        }
        self.wishes = wishes;
    }

    /// Returns the notices that a good check causes.
    pub(crate) fn read(&mut self, product: usize, offer: Offer) -> Vec<Expected> {
        let was_muted = self.is_target_muted();
        let last = self.history.offers.last();
        let finding = Finding {
            is_in_stock: offer.is_in_stock,
            is_back: self.history.is_gone || last.is_some_and(|last| !last.is_in_stock),
            is_other_variant: last.is_some_and(|last| last.variant != offer.variant),
            may_be_doubted: self.picked_in_new_layout.is_some_and(|picked| picked != offer.has_new_layout),
        };
        if self.price().zip(offer.price).is_some_and(|(old, new)| old.currency != new.currency) {
            self.history.series = Series::default();
        }
        self.history.offers.push(offer);

        let mut alert = offer.price.and_then(|price| {
            if !finding.may_be_doubted {
                self.history.note_trusted(price);
            }
            let all = self.history.by_currency.entry(price.currency).or_default();
            let by_all = all.push(price, finding, self.wishes);
            let by_recent = self.history.series.push(price, finding, self.wishes);
            let is_required = by_all.min(by_recent) == Told::Always;
            (by_all.max(by_recent) != Told::Never)
                .then_some(Expected { notice: Notice::Offer { product, price }, is_required })
        });
        if std::mem::take(&mut self.history.is_gone) {
            alert = Some(Notice::Returned { product }.required());
        }

        let muted = (self.is_target_muted() && !was_muted).then(|| Notice::Currency { shop: self.shop }.required());
        alert.into_iter().chain(muted).collect()
    }

    fn vanish(&mut self, product: usize) -> Option<Expected> {
        let was_gone = std::mem::replace(&mut self.history.is_gone, true);
        (!was_gone).then(|| Notice::Gone { product }.required())
    }
}

/// Returns the chosen variant if the page lists it. Without a choice: the cheapest in stock, else the cheapest.
pub(crate) fn offer(page: &Page, chosen: Option<usize>) -> Option<Offer> {
    let variants = page.variants.iter().enumerate();
    let listed = variants.filter(|(place, variant)| variant.is_listed && chosen.is_none_or(|chosen| chosen == *place));
    let (variant, best) = listed.min_by_key(|(_, variant)| (!variant.is_in_stock, variant.cents))?;
    let shows_price = best.is_in_stock || page.style != Style::Plain;
    let price = shows_price.then(|| page.price(best.cents));
    Some(Offer { price, is_in_stock: best.is_in_stock, variant, has_new_layout: page.has_new_layout })
}
