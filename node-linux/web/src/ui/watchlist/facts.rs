//! What the watchlist and the page of a product say about its health, its target and its price.

use maud::{Markup, html};
use symphony_model::{
    price::percent,
    stock::Stock,
    watchlist::{Health, PriceRange, ProductView},
};

use crate::ui::widgets::{offer, value};

/// A price within this much of the usual one is usual, in hundredths of a percent.
const USUAL_MARGIN: i64 = 200;

/// Returns the health of a product, or the stock of a current one. A last known stock is never shown.
pub(super) fn state(product: &ProductView) -> Markup {
    let (tone, text) = match product.health {
        Health::Current if product.problem.is_some() => ("bad", "Other currency"),
        Health::Current => return product.stock.map(offer::stock).unwrap_or_default(),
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
            @else if product.is_price_doubted { " " small.remark { "in doubt" } }
        }
    }
}

/// Returns the latest change of a current price.
pub(super) fn change(product: &ProductView) -> Markup {
    html! {
        @if let Some(old) = product.old_price.as_ref().filter(|_| product.health == Health::Current) {
            (offer::share(product.price_change())) " " small.was { "was " (old) }
        }
    }
}

/// Returns how far the price is from the target.
pub(super) fn distance(product: &ProductView) -> Markup {
    html! {
        @match product.above_target() {
            Some(..0) => small.share.good { "reached" },
            Some(0) => small { "not below yet" },
            Some(share) => small { (size(share)) " above" },
            None => {}
        }
    }
}

/// Returns whether today's price is good, against those of 90 days.
pub(super) fn verdict(product: &ProductView, range: &PriceRange) -> Markup {
    let PriceRange { lowest, usual, highest } = range;
    let Some(price) = product.price.as_ref().filter(|_| product.can_be_bought()) else { return html! {} };
    if lowest.is_same(highest) {
        return html! { p.banner.plain #verdict { "The price has not moved in the last 90 days, as far as Symphony has seen them." } };
    }

    let share = price.change_from(usual).unwrap_or_default();
    let (tone, verdict) = match share {
        _ if price.is_same(lowest) && share.abs() <= USUAL_MARGIN => {
            ("good", "The lowest price of 90 days.".to_owned())
        }
        _ if share.abs() <= USUAL_MARGIN => ("plain", "The usual price.".to_owned()),
        _ if price.is_same(lowest) => {
            ("good", format!("A good price: the lowest of 90 days, {} below the usual one.", size(share)))
        }
        ..0 => ("good", format!("A good price: {} below the usual one.", size(share))),
        _ => ("wait", format!("A high price: {} above the usual one.", size(share))),
    };
    html! {
        p.banner.(tone) #verdict { b { (verdict) } " In 90 days, the usual price was " (usual) " and the lowest " (lowest) "." }
    }
}

fn size(share: i64) -> String {
    percent(share).trim_start_matches(['+', '−']).to_owned()
}
