//! The price of an item, its change and its availability, as all pages show them.

use maud::{Markup, html};
use symphony_model::{
    item::{Money, kind::ItemKind},
    listing::ListedItem,
    price::percent,
    stock::Stock,
};

use crate::ui::widgets::value;

/// Returns "old → new", and the change in percent if the two prices can be compared.
pub(crate) fn from_to(old: &Money, new: &Money) -> Markup {
    html! { span.prices { span.muted { (old) " → " } b { (new) } } " " (share(new.change_from(old))) }
}

/// Returns the latest change of an item's price; nothing if there was none.
pub(crate) fn change(row: &ListedItem) -> Markup {
    html! {
        @if let Some(old) = &row.old_price { (share(row.price_change())) " " span.was { "was " (old) } }
    }
}

/// Returns whether an item is gone or can be bought; nothing if that is unknown.
pub fn availability(row: &ListedItem) -> Markup {
    html! {
        @if row.gone_at_ms.is_some() {
            span.badge.bad { "Gone" }
        } @else if let Some(stock) = shown_stock(row) {
            (self::stock(stock))
        }
    }
}

/// Returns the stock of an offer. A room that is `available` is not in stock.
pub(crate) fn shown_stock(row: &ListedItem) -> Option<Stock> {
    row.stock.filter(|_| row.old_price.is_some() || ItemKind::from_item(&row.stored.item).is_offer())
}

/// Returns the badge of a stock.
pub fn stock(stock: Stock) -> Markup {
    html! { span.badge.(tone(stock)) { (value::capitalized(stock.words())) } }
}

/// Returns a change of a price, which is in hundredths of a percent.
pub fn share(change: Option<i64>) -> Markup {
    html! { @if let Some(change) = change { span.share.(if change < 0 { "good" } else { "wait" }) { (percent(change)) } } }
}

fn tone(stock: Stock) -> &'static str {
    match stock {
        Stock::InStock => "good",
        Stock::OutOfStock => "wait",
        Stock::Preorder => "plain",
    }
}
