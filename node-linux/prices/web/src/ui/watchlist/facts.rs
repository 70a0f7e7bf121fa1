//! What the watchlist and the page of a product say about its health, its target and its price.

use maud::{Markup, html};
use symphony_model::{health::Health, price::percent, stock::Stock};
use symphony_prices_model::watchlist::{PriceVerdict, ProductView, Rating};
use symphony_web::ui::widgets::{money, value};

use crate::wording::verdict::{verdict_label, verdict_reasons};

/// Returns the health of a product, or the stock of a current one. A last known stock is never shown.
pub(super) fn state(product: &ProductView) -> Markup {
    let (tone, text) = match product.health {
        Health::Current if product.problem.is_some() => ("bad", "Other currency"),
        Health::Current => return product.stock.map(money::stock).unwrap_or_default(),
        Health::Waiting => ("plain", "First check…"),
        Health::Unreadable => ("bad", "Unreadable"),
        Health::Gone => ("bad", "Gone"),
        Health::Overdue => ("bad", "Overdue"),
        Health::Paused => ("plain", "Paused"),
    };
    html! { span.badge.(tone) { (text) } }
}

/// Returns whether the [`state`] is worth a place in a list.
pub(super) fn is_unusual(product: &ProductView) -> bool {
    product.health != Health::Current
        || product.problem.is_some()
        || product.stock.is_some_and(|it| it != Stock::InStock)
}

/// Returns the price, and whether it is only the last known one or in doubt.
pub(super) fn price(product: &ProductView) -> Markup {
    html! {
        @if let Some(price) = &product.price {
            b.muted[!product.can_be_bought()] { (value::prominent(&price.to_string())) }
            @if product.health != Health::Current { " " small { "last known" } }
            @else if product.is_price_ignored { " " small.remark { "ignored" } }
            @else if product.is_price_doubted { " " small.remark { "in doubt" } }
        }
    }
}

/// Returns the latest change of a current price. A fall to a price that is still high is not shown as good.
pub(super) fn change(product: &ProductView) -> Markup {
    let is_high = product.verdict.as_ref().is_some_and(|verdict| verdict.rating == Rating::High);
    html! {
        @if let Some(old) = product.old_price.as_ref().filter(|_| product.health == Health::Current) {
            @match product.price_change() {
                Some(share @ ..0) if is_high => span.share.muted { (percent(share)) },
                share => (money::share(share)),
            }
            " " small.was { "was " (old) }
        }
    }
}

/// Returns how far the price is from the target.
pub(super) fn distance(product: &ProductView) -> Markup {
    html! {
        @match product.above_target() {
            Some(..=0) => small.share.good { "reached" },
            Some(share) => small { (size(share)) " above" },
            None => {}
        }
    }
}

/// Returns whether today's price is good, and why.
pub(super) fn verdict(verdict: &PriceVerdict) -> Markup {
    html! { p.banner.(tone(verdict)) #verdict { b { (verdict_label(verdict)) "." } " " (verdict_reasons(verdict)) } }
}

/// Returns the verdict for a list; nothing for a usual price.
pub(super) fn verdict_badge(verdict: &PriceVerdict) -> Markup {
    html! {
        @if verdict.rating != Rating::Usual {
            span.badge.(tone(verdict)) title=(verdict_reasons(verdict)) { (verdict_label(verdict)) }
        }
    }
}

fn tone(verdict: &PriceVerdict) -> &'static str {
    match verdict.rating {
        Rating::TargetReached | Rating::Good => "good",
        Rating::Usual => "plain",
        Rating::High => "wait",
    }
}

fn size(share: i64) -> String {
    percent(share).trim_start_matches(['+', '−']).to_owned()
}
