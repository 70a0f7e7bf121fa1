//! Compares a row of `GET /v1/watchlist` with the oracle.

use std::fmt::Debug;

use serde_json::Value;

use crate::{
    Outcome,
    oracle::{Cause, Tracked, Tracking},
    page::{Currency, Price},
};

pub(crate) fn compare(row: &Value, tracked: &Tracked) -> Outcome {
    let health = health(tracked);
    same("health", row["health"].as_str(), Some(health))?;
    if matches!(health, "current" | "unreadable") {
        same("cause", row["problem"]["cause"].as_str(), cause(tracked))?;
    }

    same("price", price(&row["price"]), tracked.price())?;
    if let Some(offer) = tracked.history.offers.last().filter(|_| health == "current") {
        same("sold out", row["stock"] == "out_of_stock", !offer.is_in_stock)?;
    }
    same("target", price(&row["alert"]["target"]), tracked.wishes.target)?;
    compare_lowest(price(&row["lowest"]), tracked)
}

fn health(tracked: &Tracked) -> &'static str {
    match tracked.history.failures.as_slice() {
        _ if tracked.tracking == Tracking::Paused => "paused",
        [] | [.., Cause::Missing, Cause::Missing] if tracked.history.is_gone => "gone",
        [] => "current",
        [_, ..] => "unreadable",
    }
}

fn cause(tracked: &Tracked) -> Option<&'static str> {
    match tracked.history.failures.last() {
        Some(Cause::Blocked) => Some("blocked"),
        Some(Cause::Failed) => Some("failed"),
        Some(Cause::Missing) => Some("missing"),
        Some(Cause::NoProduct) => Some("no_product"),
        Some(Cause::OtherProduct) => Some("other_product"),
        None => tracked.is_target_muted().then_some("currency"),
    }
}

/// The lowest price is one that the product has had in today's currency, and it could not be bought for less.
fn compare_lowest(shown: Option<Price>, tracked: &Tracked) -> Outcome {
    let Some((cents, today)) = tracked.history.series.lowest().zip(tracked.price()) else { return Ok(()) };
    let was_offered = tracked.history.offers.iter().any(|offer| offer.price == shown);
    if was_offered && shown.is_some_and(|shown| shown.currency == today.currency && shown.cents <= cents) {
        return Ok(());
    }
    same("lowest price", shown, Some(Price { cents, ..today }))
}

fn price(money: &Value) -> Option<Price> {
    let currency = Currency::ALL.into_iter().find(|currency| money["currency"] == currency.code())?;
    Price::parse(money["amount"].as_str()?, currency)
}

fn same<T: Debug + PartialEq>(what: &str, shown: T, expected: T) -> Outcome {
    if shown == expected { Ok(()) } else { Err(format!("{what} is {shown:?}, but must be {expected:?}").into()) }
}
