//! The prices at which a product could be bought, and which of them are worth an alert.
//!
//! Each answer comes from the whole series, as the manual words it.

use std::collections::BTreeSet;

use crate::page::Price;

/// What the user wants to hear of.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wishes {
    pub(crate) target: Option<Price>,
    pub(crate) falls: bool,
    pub(crate) rises: bool,
    pub(crate) back: bool,
}

/// Whether the user must hear of a price. The strongest comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Told {
    Never,
    /// It depends on which prices were doubted, or on which optional alerts were sent.
    Maybe,
    Always,
}

/// How a check has found a price.
#[derive(Clone, Copy)]
pub(crate) struct Finding {
    pub(crate) is_in_stock: bool,
    /// The product was sold out or gone before.
    pub(crate) is_back: bool,
    /// The price before was that of another variant.
    pub(crate) is_other_variant: bool,
    /// The page has another layout than when the user picked the price.
    pub(crate) may_be_doubted: bool,
}

/// Prices in one currency, the oldest first.
#[derive(Clone, Default)]
pub(crate) struct Series {
    cents: Vec<u32>,
    /// The place of the price that held when the target was set.
    target_since: usize,
    /// The prices that the user may have heard of.
    told: Vec<u32>,
    /// The places of the prices since the last trusted one that the program may doubt.
    doubted: Vec<usize>,
    /// The places of such prices that a trusted one has replaced. If the program has doubted them, they do not count.
    passing: BTreeSet<usize>,
}

impl Series {
    /// Adds an offer, and returns whether the user hears of it.
    pub(crate) fn push(&mut self, price: Price, finding: Finding, wishes: Wishes) -> Told {
        let cents = price.cents;
        if !finding.is_in_stock {
            return Told::Never;
        }

        let by_all = self.judge(price, finding, wishes);
        let by_counted = self.without_passing().judge(price, finding, wishes);
        let told = if by_all == by_counted { by_all } else { Told::Maybe };

        if told != Told::Never || finding.is_back {
            self.told.push(cents);
        }
        if self.cents.last() != Some(&cents) {
            self.doubted.extend(finding.may_be_doubted.then_some(self.cents.len()));
            self.cents.push(cents);
        }
        told
    }

    /// Notes that a price was read without a doubt. `cents` is none if it is in another currency.
    pub(crate) fn note_trusted(&mut self, cents: Option<u32>) {
        let replaced = self.doubted.drain(..).filter(|place| Some(self.cents[*place]) != cents);
        self.passing.extend(replaced);
    }

    pub(crate) fn note_new_target(&mut self) {
        self.target_since = self.cents.len().saturating_sub(1);
    }

    /// Returns the lowest price that certainly counts.
    pub(crate) fn lowest(&self) -> Option<u32> {
        self.without_passing().cents.into_iter().min()
    }

    fn without_passing(&self) -> Self {
        let counted = (0..self.cents.len()).filter(|place| !self.passing.contains(place));
        Self {
            cents: counted.map(|place| self.cents[place]).collect(),
            target_since: self.target_since - self.passing.range(..self.target_since).count(),
            doubted: Vec::new(),
            passing: BTreeSet::new(),
            ..self.clone()
        }
    }

    fn judge(&self, price: Price, finding: Finding, wishes: Wishes) -> Told {
        let cents = price.cents;
        let target = wishes.target.filter(|target| target.currency == price.currency);
        let meets_target = target.is_some_and(|target| self.meets_target(cents, target.cents));
        let has_risen = self.cents.last().is_some_and(|last| cents > *last);
        let told = if meets_target || (wishes.rises && has_risen) || (wishes.back && finding.is_back) {
            Told::Always
        } else if wishes.falls {
            self.judge_fall(cents)
        } else {
            Told::Never
        };
        if self.may_repeat(cents, finding) { told.min(Told::Maybe) } else { told }
    }

    /// Returns whether a price is at or below the target, and the lowest since the price was above it.
    fn meets_target(&self, cents: u32, target: u32) -> bool {
        let mut reached = self.cents[self.target_since..].iter().rev().take_while(|earlier| **earlier <= target);
        cents <= target && reached.all(|earlier| cents < *earlier)
    }

    /// Judges whether a price falls to 5 % below the usual one, or takes a deal 5 % below the price that was told.
    fn judge_fall(&self, cents: u32) -> Told {
        // No story lasts two weeks, so the first price stays the usual one.
        let usual = self.cents.first().copied().unwrap_or(cents);
        let is_clearly_below = |lower: u32, higher: u32| lower * 100 <= higher * 95;
        if self.cents.last().is_none_or(|last| cents >= *last) || !is_clearly_below(cents, usual) {
            return Told::Never;
        }

        // Optional alerts and changed wishes leave open which price of the deal was told last.
        let deals = self.cents.rsplit(|earlier| !is_clearly_below(*earlier, usual)).next().unwrap();
        let is_news_after = |told: &u32| {
            let mut higher_since = deals.iter().rev().take_while(|earlier| *earlier > told);
            let has_returned = cents <= *told && higher_since.any(|earlier| is_clearly_below(*told, *earlier));
            has_returned || is_clearly_below(cents, *told)
        };
        // An earlier deal may have lasted through a small rise.
        let may_last = |place: usize| {
            let told = self.cents[place];
            let keeps_deal =
                |later: &u32| is_clearly_below(*later, usual) || (*later < usual && !is_clearly_below(told, *later));
            is_clearly_below(told, usual)
                && !is_clearly_below(cents, told)
                && self.cents[place..].iter().all(keeps_deal)
        };
        if deals.iter().all(is_news_after) {
            if (0..self.cents.len() - deals.len()).any(may_last) { Told::Maybe } else { Told::Always }
        } else if deals.iter().any(is_news_after) {
            Told::Maybe
        } else {
            Told::Never
        }
    }

    /// Returns whether this price and the one before are less than 5 % above one that the user may have heard of.
    fn may_repeat(&self, cents: u32, finding: Finding) -> bool {
        // A cheap variant that comes and goes has not become dearer in between.
        let before = self.cents.last().filter(|_| !finding.is_other_variant);
        let higher = cents.max(before.copied().unwrap_or_default());
        self.told.iter().any(|told| *told <= cents && higher * 100 < told * 105)
    }
}
