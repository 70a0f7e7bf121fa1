//! Decides between the declared price and the amounts of the page. The first rule that applies wins.
//!
//! The *declared* price comes from the page's data: structured data, meta elements or scripts. An *amount* is one that a
//! visitor sees, and `price_candidates` has scored it. The comment of each rule is an example, with the result after the
//! last colon.

use std::ops::RangeInclusive;

use symphony_extract::{
    locale::Currency,
    money::{Doubt, StatedPrice},
};

use crate::{
    Source,
    entry::{Entry, is_same, may_share_currency},
    evidence::Evidence,
    visible::{
        page::NEAR_PIECES_MAX,
        price_candidates::{Candidate, TAX},
        vocabulary::APPROXIMATE,
    },
};

/// The ratios of an outdated price to the shown one. €300 beside a shown €7 is rather the price of something else.
const OUTDATED: RangeInclusive<f64> = 0.5..=3.0;

/// The ratio of an amount in cents to the price: 4995 for €49.95.
pub(super) const CENTS_RATIO: f64 = 100.0;

/// The ratio of an amount with a point for thousands to the price: 1.299 for €1299.
const THOUSANDS_RATIO: f64 = 0.001;

/// The rules for a product without a declared price.
const UNDECLARED: &[Rule] = &[
    Rule { name: "a giveaway takes no other offer's price", apply: giveaway },
    Rule { name: "an unavailable product takes no neighbour's price", apply: neighbour },
    Rule { name: "the data say sold out without a price, and none is clear", apply: withdrawn },
    Rule { name: "the likeliest amount of the page", apply: likeliest_amount },
];

/// The rules for a product with a declared price.
const DECLARED: &[Rule] = &[
    Rule { name: "the declared price is an approximate conversion", apply: approximate },
    Rule { name: "the declared price is for members, or for a used piece", apply: special_offer },
    Rule { name: "the gross price stands beside the declared net price", apply: gross_beside_net },
    Rule { name: "the page shows the declared price", apply: declared_and_shown },
    Rule { name: "the declared price is in another scale", apply: misscaled },
    Rule { name: "the declared price is crossed out", apply: reduced },
    Rule { name: "a shown price beats one from a script", apply: shown_beats_script },
    Rule { name: "the page clearly shows another price", apply: outdated },
    Rule { name: "the declared price lacks the tax, or has the wrong currency", apply: converted },
];

/// The rules for one of several variants. The page shows the price of only one of them.
const VARIANT: &[Rule] = &[
    Rule { name: "the page shows the price of a variant", apply: variant_shown },
    Rule { name: "the variants are declared in cents", apply: variants_in_cents },
    Rule { name: "the declared price is crossed out", apply: variant_reduced },
];

struct Rule {
    name: &'static str,
    apply: for<'a> fn(&PriceCase<'a>) -> Option<PriceRuling<'a>>,
}

/// The candidates for the price of one entry.
pub(super) struct PriceCase<'a> {
    pub(super) evidence: &'a Evidence<'a>,
    pub(super) declared: Option<StatedPrice>,
    /// Where the page shows the declared price, not crossed out.
    pub(super) place: Option<&'a Candidate<'a>>,
    /// The likeliest amount of the page.
    pub(super) best: Option<&'a Candidate<'a>>,
    /// Whether the data or clear words say that the product cannot be bought.
    pub(super) is_unavailable: bool,
    /// None for a product without variants.
    pub(super) variants: Option<VariantPrices>,
    is_declared_sold_out: bool,
    is_declared_free: bool,
    position: usize,
    is_from_script: bool,
}

/// How the declared prices of all variants relate to the page.
#[derive(Clone, Copy)]
pub(super) struct VariantPrices {
    is_any_shown: bool,
    are_in_cents: bool,
    /// The position of the first variant whose price is crossed out.
    pub(super) reduced: Option<usize>,
}

/// The outcome of the rules.
#[derive(Clone, Copy)]
pub(super) enum PriceRuling<'a> {
    /// The declared price, which the page bears out.
    Confirmed,
    /// The declared price, if there is one, because nothing beats it.
    Unchallenged,
    /// The declared price, divided by 100.
    Cents,
    /// An amount of the page that is the declared price in another scale.
    Rescaled(&'a Candidate<'a>),
    /// An amount of the page from which the declared price is converted.
    Original(&'a Candidate<'a>),
    Shown(&'a Candidate<'a>),
    NoPrice,
}

impl VariantPrices {
    /// Returns none for a product without variants.
    pub(super) fn new(entries: &[Entry], evidence: &Evidence<'_>) -> Option<Self> {
        let best = evidence.shown.best();
        let prices = || entries.iter().filter_map(Entry::money);
        let old_price = best.and_then(|best| evidence.shown.old_price(best));
        (entries.len() > 1).then(|| Self {
            is_any_shown: prices().any(|it| evidence.shown.find(it).is_some()),
            are_in_cents: best.is_some_and(|best| prices().any(|it| has_ratio(it, best.money(), CENTS_RATIO))),
            reduced: old_price
                .and_then(|old| entries.iter().position(|it| it.money().is_some_and(|it| is_same(it, &old)))),
        })
    }
}

impl<'a> PriceCase<'a> {
    pub(super) fn new(
        entry: &Entry,
        position: usize,
        variants: Option<VariantPrices>,
        evidence: &'a Evidence<'a>,
    ) -> Self {
        let page = evidence.page;
        let is_called_sold_out = page.is_sold_out() && page.statement().is_some_and(|it| it.is_field || it.is_firm());
        Self {
            evidence,
            declared: entry.money().cloned(),
            place: entry.money().filter(|_| variants.is_none()).and_then(|money| evidence.shown.find(money)),
            best: evidence.shown.best(),
            is_unavailable: entry.is_sold_out() || is_called_sold_out || page.only_defers(),
            variants,
            is_declared_sold_out: entry.is_sold_out(),
            is_declared_free: entry.has_zero_price,
            position,
            is_from_script: entry.price.as_ref().is_some_and(|(_, source)| source.is_guess()),
        }
    }

    /// Gives the entry the price of the first rule that applies.
    pub(super) fn decide(&self, entry: &mut Entry) -> PriceRuling<'a> {
        let rules = match (self.variants, &self.declared) {
            (Some(_), _) => VARIANT,
            (None, Some(_)) => DECLARED,
            (None, None) => UNDECLARED,
        };
        let otherwise = if self.declared.is_some() {
            "no amount beats the declared price"
        } else {
            "no amount is likely the price"
        };
        let decision = rules.iter().find_map(|rule| Some((rule.name, (rule.apply)(self)?)));
        let (name, ruling) = decision.unwrap_or((otherwise, PriceRuling::Unchallenged));
        entry.price_rule = name;

        match ruling {
            PriceRuling::Confirmed => self.clarify(entry),
            PriceRuling::Cents => divide_cents(entry),
            PriceRuling::Rescaled(amount) | PriceRuling::Original(amount) => {
                take(entry, amount, Source::Page);
                entry.old_price = None;
            }
            PriceRuling::Shown(amount) => take(entry, amount, Source::Page),
            PriceRuling::Unchallenged | PriceRuling::NoPrice => {}
        }
        ruling
    }

    /// Takes currency and separator from the page, where the data leave them open.
    fn clarify(&self, entry: &mut Entry) {
        if let (Some((declared, _)), Some(place)) = (&mut entry.price, self.place)
            && declared.doubt.is_some()
            && place.amount.price.doubt.is_none()
        {
            *declared = place.amount.price.clone();
        }
    }

    /// Returns the best amount, if its currency allows it to replace the declared price.
    fn challenger(&self) -> Option<&'a Candidate<'a>> {
        let declared = self.declared.as_ref()?;
        self.best.filter(|best| may_share_currency(declared, best.money()))
    }

    /// Returns the challenger, if it has a currency, clear digits and no condition.
    fn readable_challenger(&self) -> Option<&'a Candidate<'a>> {
        self.challenger().filter(|it| {
            it.amount.has_currency && !it.is_denied && it.amount.price.doubt.is_none_or(|it| it == Doubt::Currency)
        })
    }
}

/// Gives an entry a shown amount as its price. The declared currency stands in for a missing one.
pub(super) fn take(entry: &mut Entry, amount: &Candidate<'_>, source: Source) {
    let mut price = amount.amount.price.clone();
    let declared = entry.money().map(|it| it.currency).filter(|it| *it != Currency::UNKNOWN);
    if let Some(currency) = declared.filter(|_| price.money.currency == Currency::UNKNOWN) {
        price.money.currency = currency;
        price.doubt = price.doubt.filter(|it| *it != Doubt::Currency);
    }
    entry.price = Some((price, source));
}

/// Converts the prices of an entry from cents.
pub(super) fn divide_cents(entry: &mut Entry) {
    let prices = entry.price.iter_mut().map(|(price, _)| &mut price.money);
    for money in prices.chain(entry.old_price.iter_mut().map(|(money, _)| money)) {
        money.amount = format!("{:.*}", money.currency.minor_digits(), money.value() / CENTS_RATIO);
    }
}

pub(super) fn has_ratio(declared: &StatedPrice, shown: &StatedPrice, ratio: f64) -> bool {
    const ROUNDING: f64 = 1e-8;
    (declared.value() / shown.value() / ratio - 1.0).abs() < ROUNDING
}

/// "Free", and below it a box "Complete pack, €80": no price.
fn giveaway<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    let page = case.evidence.page;
    let amount = case.best?.amount;
    let is_free = page.is_given_away_before(amount) || (case.is_declared_free && page.is_under_other_title(amount));
    is_free.then_some(PriceRuling::NoPrice)
}

/// Declared $33, shown "€30" and "approx. $33", also in one text: €30.
fn approximate<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    let Evidence { page, shown, .. } = case.evidence;
    let has_estimate = |best: &&Candidate<'_>| {
        APPROXIMATE
            .find(page.outline.lower(&best.amount.pieces))
            .is_some_and(|(before, _)| before.contains(char::is_numeric))
    };
    let in_one_text = || case.best.filter(|_| case.challenger().is_none()).filter(has_estimate);
    case.place.and_then(|place| shown.original(place)).or_else(in_one_text).map(PriceRuling::Original)
}

/// Declared 24, shown "€30" and "Members: €24": €30.
fn special_offer<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    case.evidence.shown.ordinary(case.place?).map(PriceRuling::Shown)
}

/// "Sold out", and below it a box "Try this teapot, €20": no price.
fn neighbour<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    (case.is_unavailable && case.evidence.page.is_of_neighbour(case.best?.amount)).then_some(PriceRuling::NoPrice)
}

/// Declared sold out without a price, and a stray "€20" on the page: no price.
fn withdrawn<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    (case.is_declared_sold_out && !case.best?.is_clear()).then_some(PriceRuling::NoPrice)
}

/// "€30" and "Shipping: €4.90": €30.
fn likeliest_amount<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    case.best.map(PriceRuling::Shown)
}

/// Declared 25, shown "€25 excl. VAT" and "€30": €30.
fn gross_beside_net<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    case.evidence.shown.gross(case.place?).map(PriceRuling::Shown)
}

/// Declared 24, shown "€24" and "€3 a pair": €24. The declared price may stand in a box that looks like a teaser.
fn declared_and_shown<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    let page = case.evidence.page;
    let declared = case.declared.as_ref()?;
    let is_in_nearer_box = |best: &Candidate<'_>| {
        page.foreign_amounts().any(|it| page.distance(it.piece) <= best.distance && is_same(&it.price.money, declared))
    };
    (case.place.is_some() || case.best.is_some_and(is_in_nearer_box)).then_some(PriceRuling::Confirmed)
}

/// Declared 4995, shown "€49.95": €49.95.
fn misscaled<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    let declared = case.declared.as_ref()?;
    let best = case.challenger()?;
    [CENTS_RATIO, THOUSANDS_RATIO]
        .into_iter()
        .any(|ratio| has_ratio(declared, best.money(), ratio))
        .then_some(PriceRuling::Rescaled(best))
}

/// Declared 40, shown "was €40, now €30": €30.
fn reduced<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    let best = case.challenger()?;
    is_same(&case.evidence.shown.old_price(best)?, case.declared.as_ref()?).then_some(PriceRuling::Shown(best))
}

/// A script has 12, and the page shows "Price: €30": €30.
fn shown_beats_script<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    let best = case.readable_challenger()?;
    (case.is_from_script && best.is_named && best.distance <= NEAR_PIECES_MAX).then_some(PriceRuling::Shown(best))
}

/// Declared 30, and only "Price: €33" below the heading: €33.
fn outdated<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    let best = case.readable_challenger()?;
    let ratio = case.declared.as_ref()?.value() / best.money().value();
    let is_net = best.is_net() && TAX.contains(&ratio);
    ((best.is_clear() || best.follows_heading()) && OUTDATED.contains(&ratio) && !is_net)
        .then_some(PriceRuling::Shown(best))
}

/// Declared €30, and "€36" on the buy button, or "€7" beside "$30": the shown euros.
fn converted<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    let declared = case.declared.as_ref()?;
    let best = case.readable_challenger().filter(|it| it.is_firm())?;
    let lacks_tax = TAX.contains(&(best.money().value() / declared.value()));
    (lacks_tax || case.evidence.shown.has_in_other_currency(declared)).then_some(PriceRuling::Shown(best))
}

/// Declared 30 and 40, shown "€30": both stand.
fn variant_shown<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    case.variants?.is_any_shown.then_some(PriceRuling::Confirmed)
}

/// Declared 3000 and 4050, shown "€30": €30 and €40.50.
fn variants_in_cents<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    case.variants?.are_in_cents.then_some(PriceRuling::Cents)
}

/// Declared 40 and 50, shown "was €40, now €30": the first costs €30.
fn variant_reduced<'a>(case: &PriceCase<'a>) -> Option<PriceRuling<'a>> {
    (case.variants?.reduced? == case.position).then_some(PriceRuling::Shown(case.best?))
}
