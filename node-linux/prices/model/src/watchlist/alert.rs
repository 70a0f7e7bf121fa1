//! The alert that a check raises about a tracked product's next offer.
//!
//! - The product's *offer* is the price and stock of its chosen variant, or else of the best of its variants. Each
//!   variant is an item. The product's *history* has a *step* for each offer that it has had.
//! - A *move* leads from the last offer to the next. [`OfferMove`] decides its events, as it does for rules and
//!   watches.
//! - The *cause* is the stored change of an item that has made the offer move.
//! - An alert is *for people* unless it goes to a webhook. People get fewer falls: ignored, misread and briefly doubted
//!   prices are left out (see `exclusion`), and the [`PriceVerdict`] decides whether a price is a deal.
//!
//! The offer can move although its item has not changed. For example, a shirt without a chosen variant costs €40 in
//! size S and €50 in size M, and S sells out:
//!
//! 1. The next offer is M for €50. M has no change, so `cause_of` returns the change of S.
//! 2. `move_to` compares €50 with the history, and finds a rise from €40.
//! 3. `events` returns `price_rose`, if the product's rule asks for a rise of that size.
//! 4. The cause says "S is sold out", which does not explain that event. So `offer_change` makes up the change "M, €40
//!    → €50" for the alert to show. It is stored only with the alert.

use symphony_model::{
    alert::{Event, Limit, Rule, Scope},
    change::step::{AmountStep, StepKind},
    change::{Change, ChangeKind, ChangedValues},
    item::Money,
    run::check::ProblemCause,
    stock::Stock,
    update::Raised,
};

use super::{
    check_log::{Effect, LoggedCheck, split_after},
    facts::Check,
    history::EarlierPrices,
    offer::{self, ProductOffer, is_about_other_offer},
    product::Product,
    verdict::PriceVerdict,
};
use crate::alerts::{OfferMove, PriceMove, change_of, finish, is_about_one_variant, price_rule};
use crate::identity::titles::is_same_title;

impl Product {
    /// Removes the events of price and stock that the rule of the product `name` has raised for variants other than the
    /// chosen one.
    pub fn drop_other_variants(&self, name: &str, alerts: &mut Vec<Raised>, changes: &[Change]) {
        let Some(variant) = &self.summary.variant else { return };
        // Until its check ends, a renumbered variant is known only by its title.
        let is_other =
            |change: &Change| change.item_id != *variant && !is_same_title(&self.summary.title, &change.values.title);

        for alert in alerts.iter_mut().filter(|alert| is_about_one_variant(alert)) {
            if change_of(alert, changes).is_some_and(|change| change.site == name && is_other(change)) {
                alert.events.retain(|event| !price_rule::PER_VARIANT.contains(event));
            }
        }
        alerts.retain(|alert| !alert.events.is_empty());
    }

    /// Adds the offer after a check to the history, and returns the alerts about that step. Without an offer, the product is
    /// gone.
    ///
    /// `logged` is the entry of this check for the product's log of checks. The entry names the last change of the
    /// check, and says whether the offer follows the last one or corrects it.
    pub(super) fn advance(
        &mut self,
        offer: Option<&ProductOffer>,
        mut logged: LoggedCheck,
        check: &Check<'_>,
    ) -> Vec<Raised> {
        // The log ends with the last change of the check before, so the changes after that end belong to this check.
        let (up_to_check, _) = split_after(check.changes, logged.last_change_id);
        let (of_earlier_checks, of_this_check) = split_after(up_to_check, self.log().end());

        // An earlier check may have stored the item's change and then failed, so that it has added nothing to the
        // history (`Effect::Nothing`). The cause is then among the changes of that check.
        let cause = self.cause_of(offer, of_this_check).or_else(|| self.cause_of(offer, of_earlier_checks));
        // A correction replaces the last price of the history. A product that is gone has no price to put there.
        if offer.is_some() && cause.is_some_and(|change| change.values.correction) {
            logged.effect = Effect::Corrects;
        }

        // A correction raises no alert.
        let mut alerts = Vec::new();
        if let Some(cause) = cause.filter(|_| logged.effect == Effect::Adds) {
            // Even a product without a rule reports that it is gone or back.
            let empty_rule = Rule::default();
            for rule in check.rule.unwrap_or(&empty_rule).by_audience() {
                alerts.extend(self.alert(&rule, offer, cause, check));
            }
        }

        // If the offer passes to another item while no variant is chosen, the history has prices of several variants.
        // `replay` must know of that mixture when a variant is chosen. The log notes the mixture, because retention
        // deletes the changes that show it.
        let is_other_item = offer.zip(self.summary.offer.as_ref()).is_some_and(|(new, old)| new.item_id != old.item_id);
        if is_other_item && self.summary.variant.is_none() {
            self.log().mixes_variants = true;
        }
        self.record(offer, logged);
        alerts
    }

    /// Returns the latest of some changes that explains the next offer. That may be a change of the last offer: the price
    /// also moves when a cheaper variant sells out.
    fn cause_of<'a>(&self, offer: Option<&ProductOffer>, changes: &'a [Change]) -> Option<&'a Change> {
        let latest = |offer: &ProductOffer| changes.iter().rfind(|change| change.item_id == offer.item_id);
        offer.and_then(latest).or_else(|| latest(self.summary.offer.as_ref()?))
    }

    /// Returns the alert about an offer that is not in the history yet. Without an offer, the product is gone.
    ///
    /// Notes the price of a deal that the alert tells a person.
    fn alert(
        &mut self,
        rule: &Rule,
        offer: Option<&ProductOffer>,
        cause: &Change,
        check: &Check<'_>,
    ) -> Option<Raised> {
        let Some(offer) = offer else {
            // A retired item is gone only because nobody reads it any more, so it may still be on sale. A product that
            // is gone already is not reported again.
            let has_left = cause.kind == ChangeKind::Gone && !cause.values.retired && !self.history.is_gone();
            return has_left.then(|| raise(rule, cause, vec![Event::Gone]));
        };

        // For people, the ignored, misread and briefly doubted prices are left out, and the verdict decides which falls
        // matter. A webhook gets the plain moves.
        let step = offer::step(Some(offer), cause.at_ms);
        let is_for_people = rule.is_for_people();
        let earlier = if is_for_people { self.history.counted_before(&step) } else { self.history.all_before(&step) };
        let mut moved = self.move_to(offer, &earlier, cause);
        if is_for_people {
            moved.prices = self.judge(moved.prices, &step, rule, check);
            if self.gets_price(&step, cause, check) {
                // A price that appears is reported as a return to stock. So the move is rewritten as a change from
                // "sold out" to the page's stock, or to "in stock" if the page names none.
                moved.kind = ChangeKind::Changed;
                moved.old_stock = Some(Stock::OutOfStock);
                moved.stock = moved.stock.or(Some(Stock::InStock));
            }
        }

        let events = self.events(rule, &moved, cause, check);
        if moved.prices.is_judged() {
            // A rise tells no deal: after 80 and 82, a further fall still begins at 80.
            let is_told = events.iter().any(|event| *event != Event::PriceRose);
            let follows_deals = rule.events.contains(&Event::AnyFall);
            self.baseline.told_deal = moved.prices.told_deal(is_told).filter(|_| follows_deals);
        }
        if events.is_empty() {
            return None;
        }

        let mut offer_change = offer_change(offer, &moved, earlier.old_price(), cause, check);
        if is_for_people {
            // The offer has moved at some time between `old_at_ms` and `at_ms`. The filter in `alert::told` takes the
            // alerts of two sites for one event if these periods overlap, so the period must be short. The cause's
            // period begins with the item's previous change, which may be months ago. The last good check has still
            // seen the old offer, so the period begins there instead.
            let last_good_at_ms =
                self.summary.last_good_at_ms(check.previous_at_ms).filter(|at_ms| *at_ms < cause.at_ms);
            let change = offer_change.get_or_insert_with(|| cause.clone());
            change.values.old_at_ms = cause.values.old_at_ms.max(last_good_at_ms);
        }

        let mut alert = raise(rule, offer_change.as_ref().unwrap_or(cause), events);
        alert.shown_change = offer_change.map(Box::new);
        Some(alert)
    }

    /// Returns the events of a move that the check reports. The rule has raised its other events with the item's change.
    ///
    /// Only a rule that follows the whole product leaves events to the check:
    ///
    /// | event | decided here |
    /// |---|---|
    /// | `target`, `any_fall`, `price_rose`, `back_in_stock` ([`price_rule::PER_PRODUCT`]) | always |
    /// | `price_fell` | for people, or if the product continues in a new item |
    /// | `out_of_stock` | only if the product continues in a new item |
    ///
    /// The return of a gone product is reported for any rule.
    fn events(&self, rule: &Rule, moved: &OfferMove, cause: &Change, check: &Check<'_>) -> Vec<Event> {
        // A product can continue in a new item: its chosen variant is renumbered, or the user has confirmed that a new
        // address shows the same product. The change of that item had no earlier state to compare with, so the check
        // also decides `price_fell` and `out_of_stock`.
        let continues_product = self.summary.variant.is_some() || self.is_read_at_confirmed_address(check.result);
        let is_new_item = cause.kind == ChangeKind::New && continues_product;
        let is_decided_here = |event: &Event| is_new_item || price_rule::decides_per_product(rule, *event);
        let is_raised = |event: &Event| rule.scope == Scope::WholeSite && moved.raises(*event, rule);

        let candidates = [Event::PriceFell, Event::OutOfStock].into_iter().chain(price_rule::PER_PRODUCT);
        let mut events: Vec<_> = candidates.filter(is_decided_here).filter(is_raised).collect();

        // A used piece or a price for members that takes the place of the ordinary offer is no fall.
        let is_special_offer = cause.values.doubts.get("price").is_some_and(is_about_other_offer);
        let had_ordinary_offer = self.summary.offer.is_some() && !self.summary.is_price_doubted;
        if is_special_offer && had_ordinary_offer {
            events.retain(|event| !matches!(event, Event::AnyFall | Event::PriceFell | Event::Target));
        }

        // The return of a gone product is always reported, unless it is back only because the user tracks it again
        // (`is_resumed`). If no other event reports the return, `back_in_stock` does, even if the rule does not ask for
        // it. `out_of_stock` reports a product that returns sold out. The item's change usually raises that event, so
        // `events` lacks it, and `is_raised` must tell.
        let has_returned = moved.kind == ChangeKind::Back && !moved.is_resumed;
        let is_return_reported = events.contains(&Event::BackInStock) || is_raised(&Event::OutOfStock);
        if has_returned && !is_return_reported {
            events.push(Event::BackInStock);
        }
        events
    }

    /// Lets the [`PriceVerdict`] decide which falls of the move to the next `step` are events.
    fn judge(&self, prices: PriceMove, step: &AmountStep, rule: &Rule, check: &Check<'_>) -> PriceMove {
        if self.history.would_ignore(step) {
            // An ignored price raises no event about prices.
            return PriceMove::default();
        }

        // The verdict uses the history as it will be after this check, so that its usual price is the one in the mail.
        let mut history = self.history.clone();
        history.steps.push(step.clone());
        let last_good_at_ms = self.summary.last_good_at_ms(check.previous_at_ms);
        if let Some((last_at_ms, every_ms)) = last_good_at_ms.zip(self.summary.every_ms) {
            history.note_check(last_at_ms, step.at_ms, every_ms);
        }

        let recent = history.recent_range(step.at_ms);
        let target = rule.money.target.as_ref().map(Limit::price);
        // Whether a price is a deal does not depend on how long prices were observed.
        let seen_ms = 0;
        let told = self.baseline.told_deal.as_ref();
        let usual = recent.as_ref().map(|recent| &recent.usual);
        prices.judged_by(told, usual, |price| {
            PriceVerdict::new(price, target.as_ref(), recent.as_ref(), seen_ms).is_deal()
        })
    }

    /// Returns whether the next `step` makes a product buyable that has shown no price, whatever its page says of the stock.
    fn gets_price(&self, step: &AmountStep, cause: &Change, check: &Check<'_>) -> bool {
        if step.kind != StepKind::Offered || step.price.is_none() {
            return false;
        }
        if let Some(last) = self.history.steps.last() {
            return last.kind == StepKind::SoldOut && last.price.is_none();
        }

        // The history is empty, so this is the first price. It is a return only if an earlier check has found none.
        let had_no_price = self.summary.cause() == Some(ProblemCause::NoPrice)
            || (cause.kind == ChangeKind::Changed && cause.values.old_price.is_none());
        // A price that the user has picked was on the page before.
        had_no_price && !check.site.is_picked
    }

    /// Returns the move from the product's last offer to `offer`.
    fn move_to(&self, offer: &ProductOffer, earlier: &EarlierPrices<'_>, cause: &Change) -> OfferMove {
        let before = self.summary.offer.as_ref();
        let kind = match before {
            None => ChangeKind::New,
            Some(_) if self.history.is_gone() => ChangeKind::Back,
            Some(_) => ChangeKind::Changed,
        };

        // The price of a sold-out offer is not compared, because nobody can buy at it.
        let price = offer.price.as_ref().filter(|_| !offer.is_sold_out);
        let prices = price.map(|price| earlier.move_to(price)).unwrap_or_default();

        // The cause tells about this offer's stock only if it is a change of the same item.
        let own_values = (cause.item_id == offer.item_id).then_some(&cause.values);
        let stock = offer.stock.or_else(|| own_values?.implied_stock());

        // The last offer may have named no stock. The item remembers its stock over such a time. The remembered stock
        // counts only if both offers are that item, and the next offer names its stock again.
        let remembered = own_values.and_then(|values| values.old_stock).filter(|_| offer.stock.is_some());
        let old_stock = before.and_then(|before| {
            let is_same_item = before.item_id == offer.item_id;
            before.stock.or(remembered.filter(|_| is_same_item))
        });
        OfferMove { kind, is_resumed: cause.values.retired, prices, old_stock, stock }
    }
}

/// Returns the change from the product's last offer to this one; none if the `cause` already tells the same.
///
/// The two differ if another variant has become the cheapest, or if the product was removed or sold out in between.
fn offer_change(
    offer: &ProductOffer,
    moved: &OfferMove,
    old_price: Option<&Money>,
    cause: &Change,
    check: &Check<'_>,
) -> Option<Change> {
    let OfferMove { kind, old_stock, stock, .. } = *moved;
    let old_price = old_price.cloned();

    let stored = &cause.values;
    let is_same_item = cause.item_id == offer.item_id;
    let has_same_values = stored.old_price == old_price && stored.old_stock == old_stock && stored.stock == stock;
    if is_same_item && cause.kind == kind && has_same_values {
        return None;
    }

    // The alert shows the title and the address of the offer's variant, even if another variant has caused the move.
    let other_variant = check.item(&offer.item_id).filter(|_| !is_same_item);
    let ChangedValues { title, url, doubts, .. } =
        other_variant.map_or_else(|| stored.clone(), |item| ChangedValues::between(None, item));
    let values = ChangedValues {
        title,
        url,
        doubts,
        price: offer.price.clone(),
        old_price,
        stock,
        old_stock,
        reading_changed: stored.reading_changed,
        ..ChangedValues::default()
    };
    Some(Change { kind, item_id: offer.item_id.clone(), values, ..cause.clone() })
}

/// Returns an alert for the recipients of the product's rule, or for the usual recipients.
///
/// | the product's rule | the events that come here | who gets them |
/// |---|---|---|
/// | follows the whole product | all that the check decides | the rule's recipients |
/// | follows each variant, for people | the product is gone or back | the rule's recipients |
/// | follows each variant, for a webhook | the same | the usual recipients: the webhook has not asked for them |
/// | none: an empty rule stands in | the same | the usual recipients |
fn raise(rule: &Rule, change: &Change, events: Vec<Event>) -> Raised {
    let usual = Rule { scope: Scope::WholeSite, ..Rule::default() };
    let takes_alert = rule.scope == Scope::WholeSite || (rule.scope == Scope::OwnItems && rule.is_for_people());
    let mut alert = Raised::new(if takes_alert { rule } else { &usual }, change, events);
    finish(&mut alert, Some(&change.site));
    alert
}
