//! Prices. Each depends on the product and on the number of periods since the shop opened.
//!
//! A product's price changes every 20 to 40 periods: its `interval`. Its `offset` shifts these changes, so that products do
//! not all change together. The `revision` counts the changes so far. Regular prices alternate with sales of 10 to 30
//! percent off, and a fifth of the products begin with a sale.

use crate::{
    catalogue::{Product, mix},
    period::Period,
};

/// The price of a product in a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Price {
    pub(crate) cents: u64,
    /// Regular price, while the product is on sale.
    pub(crate) old_cents: Option<u64>,
}

impl Price {
    pub(crate) fn new(product: Product<'_>, now: Period) -> Self {
        // Regular prices and sales alternate, so that every revision changes the price.
        let revision = revision(product, now) + u64::from(product.seed.is_multiple_of(5));
        let regular = regular_cents(product, revision / 2);
        if revision.is_multiple_of(2) {
            return Self { cents: regular, old_cents: None };
        }
        let percent_off = 10 + 5 * (mix(product.seed, revision) % 5);
        Self { cents: round_down(regular * (100 - percent_off) / 100), old_cents: Some(regular) }
    }

    /// Returns the discount in percent, if the product is on sale.
    pub(crate) fn percent_off(self) -> Option<u64> {
        let old = self.old_cents?;
        (old.saturating_sub(self.cents) * 100 + old / 2).checked_div(old)
    }
}

/// `€1,234.50`
pub(crate) fn format_cents(cents: u64) -> String {
    let euros = cents / 100;
    let cents = cents % 100;
    if euros >= 1000 {
        format!("€{},{:03}.{cents:02}", euros / 1000, euros % 1000)
    } else {
        format!("€{euros}.{cents:02}")
    }
}

/// Returns the periods between price changes. A few percent of the products change in each period.
fn interval(product: Product<'_>) -> u64 {
    20 + mix(product.seed, 1) % 21
}

fn offset(product: Product<'_>) -> u64 {
    mix(product.seed, 2) % interval(product)
}

fn revision(product: Product<'_>, now: Period) -> u64 {
    now.saturating_add(offset(product)) / interval(product)
}

pub(crate) fn last_change(product: Product<'_>, now: Period) -> Period {
    (revision(product, now) * interval(product)).saturating_sub(offset(product))
}

fn regular_cents(product: Product<'_>, step: u64) -> u64 {
    let percent = if step == 0 { 100 } else { 98 + mix(product.seed, step.wrapping_add(1000)) % 9 };
    round_down(product.base_cents() * percent / 100)
}

/// Rounds down to 5 cents.
fn round_down(cents: u64) -> u64 {
    cents / 5 * 5
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::Catalogue;

    #[test]
    fn a_few_percent_of_the_products_change_in_each_period_and_no_other() {
        let catalogue = Catalogue::new(240);
        let mut most = 0;
        for now in 1..200 {
            let changed = catalogue
                .products()
                .filter(|&product| {
                    let changed = Price::new(product, now) != Price::new(product, now - 1);
                    assert_eq!(changed, last_change(product, now) == now, "{} at {now}", product.sku());
                    changed
                })
                .count();
            most = most.max(changed);
        }
        assert!((4..=24).contains(&most), "{most} of 240 at most");
    }

    #[test]
    fn a_sale_is_cheaper_than_the_old_price() {
        for product in Catalogue::new(500).products() {
            for now in 0..100 {
                let price = Price::new(product, now);
                assert!(price.cents >= 100, "{} {price:?}", product.sku());
                assert!(price.old_cents.is_none_or(|old| old > price.cents), "{} {price:?}", product.sku());
            }
        }
    }

    #[test]
    fn prices_look_like_prices() {
        assert_eq!(format_cents(5), "€0.05");
        assert_eq!(format_cents(1290), "€12.90");
        assert_eq!(format_cents(123_450), "€1,234.50");
    }
}
