//! What the database must hold after each run of a whole shop. It uses no code of the program.

use std::collections::BTreeMap;

use serde_json::Value;

use super::market::{Disturbance, PRODUCTS_PER_PAGE, Shelves};
use crate::Outcome;

/// The products that runs have found, by their titles.
#[derive(Default)]
pub(super) struct Oracle(BTreeMap<String, Found>);

struct Found {
    euros: u32,
    is_gone: bool,
    /// The kinds of its changes.
    changes: Vec<&'static str>,
}

impl Oracle {
    /// A run reads the page of each product that is stored as present, and of each that the shop leads to.
    pub(super) fn follow_run(&mut self, shelves: &Shelves) {
        for (product, price) in shelves.prices.iter().enumerate() {
            let title = format!("Lamp {product}");
            let is_present = self.0.get(&title).is_some_and(|found| !found.is_gone);
            if !(is_present || is_reachable(shelves, product)) || is_unreadable(shelves, product) {
                continue;
            }

            let Some(found) = self.0.get_mut(&title) else {
                self.0.extend(price.map(|euros| (title, Found { euros, is_gone: false, changes: vec!["new"] })));
                continue;
            };
            found.changes.extend(match *price {
                None => Some("gone"),
                Some(_) if found.is_gone => Some("back"),
                Some(euros) => (euros != found.euros).then_some("changed"),
            });
            found.euros = price.unwrap_or(found.euros);
            found.is_gone = price.is_none();
        }
    }

    pub(super) fn compare_items(&self, items: &[Value]) -> Outcome {
        let stored = items.iter().map(|item| {
            let price = &item["fields"]["price"];
            let is_gone = !item["gone_at_ms"].is_null();
            format!(
                "{}: {} {}, gone: {is_gone}",
                text(&item["title"]),
                text(&price["amount"]),
                text(&price["currency"])
            )
        });
        let expected = self.0.iter().map(|(title, it)| format!("{title}: {}.00 EUR, gone: {}", it.euros, it.is_gone));
        compare(stored.collect(), expected.collect())
    }

    pub(super) fn compare_changes(&self, changes: &[Value]) -> Outcome {
        let mut kinds = BTreeMap::<_, Vec<_>>::new();
        for change in changes {
            kinds.entry(text(&change["title"])).or_default().push(text(&change["kind"]));
        }
        let stored = kinds.iter().map(|(title, kinds)| format!("{title}: {kinds:?}"));
        let expected = self.0.iter().map(|(title, found)| format!("{title}: {:?}", found.changes));
        compare(stored.collect(), expected.collect())
    }
}

/// Checks that a run is complete if nothing hinders it, and incomplete if the shop plainly withholds something.
pub(super) fn compare_result(shelves: &Shelves, result: &Value) -> Outcome {
    let has_second_page = shelves.on_sale().len() > PRODUCTS_PER_PAGE;
    let expected = match shelves.disturbance {
        Disturbance::None | Disturbance::SitemapsHaveStatus404 | Disturbance::NextPageOnlyInHeader => true,
        Disturbance::SecondSitemapIsMissing | Disturbance::SecondSitemapBreaksOff => !shelves.has_sitemaps,
        Disturbance::ListIsMissing => shelves.has_sitemaps,
        Disturbance::SecondPageIsMissing | Disturbance::LoadMore if has_second_page && !shelves.has_sitemaps => false,
        Disturbance::OtherPageIsRefused => false,
        _ => return Ok(()),
    };
    if result["complete"] == expected { Ok(()) } else { Err(format!("complete should be {expected}: {result}").into()) }
}

/// Returns whether a list or a sitemap leads to a product.
fn is_reachable(shelves: &Shelves, product: usize) -> bool {
    let Some(place) = shelves.on_sale().iter().position(|on_sale| *on_sale == product) else { return false };
    match shelves.disturbance {
        Disturbance::ListIsMissing => shelves.has_sitemaps,
        Disturbance::SecondPageIsMissing | Disturbance::SecondPageFindsNothing | Disturbance::LoadMore => {
            shelves.has_sitemaps || place < PRODUCTS_PER_PAGE
        }
        // The lists have all that the sitemaps lack.
        _ => true,
    }
}

fn is_unreadable(shelves: &Shelves, product: usize) -> bool {
    shelves.disturbance == Disturbance::ProductFails(product)
        || (shelves.disturbance == Disturbance::ProductShowsMaintenance(product) && shelves.prices[product].is_some())
}

fn compare(mut stored: Vec<String>, mut expected: Vec<String>) -> Outcome {
    expected.retain(|line| stored.iter().position(|it| it == line).map(|place| stored.remove(place)).is_none());
    if stored.is_empty() && expected.is_empty() {
        return Ok(());
    }
    Err(format!("the database has {stored:?} in place of {expected:?}").into())
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or("-")
}
