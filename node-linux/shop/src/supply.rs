//! Computes the stock of a product in a season, and whether the shop offers it at all. At first it offers all.

use crate::{
    catalogue::{Product, mix},
    period::Season,
};

/// Seasons for which a dropped product stays away. `dev` scrapes at least once in that time.
const ABSENCE: u64 = 2;

/// Returns the number in stock. About one product in ten is sold out, and two are almost.
pub(crate) fn stock(product: Product<'_>, now: Season) -> u64 {
    let (deliveries, _) = cycle(product, now);
    let random = mix(product.seed, deliveries.wrapping_mul(100).wrapping_add(16));
    match random % 10 {
        0 => 0,
        1 | 2 => 1 + random / 10 % 3,
        _ => 4 + random / 10 % 60,
    }
}

/// Returns whether the shop has a page for the product. A product may be dropped just before its next delivery.
pub(crate) fn is_offered(product: Product<'_>, now: Season) -> bool {
    dropped_since(product, now).is_none()
}

/// Returns the latest season in which the product was delivered or dropped.
pub(crate) fn last_change(product: Product<'_>, now: Season) -> Season {
    dropped_since(product, now).unwrap_or_else(|| now.saturating_sub(cycle(product, now).1))
}

fn dropped_since(product: Product<'_>, now: Season) -> Option<Season> {
    let (deliveries, age) = cycle(product, now);
    let away = age.checked_sub(interval(product) - ABSENCE)?;
    now.checked_sub(away).filter(|since| *since > 0 && mix(product.seed ^ deliveries, 17).is_multiple_of(4))
}

/// Returns the number of deliveries so far, and the seasons since the last.
fn cycle(product: Product<'_>, now: Season) -> (u64, u64) {
    let age = now.saturating_add(mix(product.seed, 18) % interval(product));
    (age / interval(product), age % interval(product))
}

/// Returns the seasons between deliveries. A few percent of the products get one in each season.
fn interval(product: Product<'_>) -> u64 {
    30 + mix(product.seed, 19) % 21
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::Catalogue;

    #[test]
    fn the_shop_opens_with_all_products_and_a_dropped_one_returns() {
        for product in Catalogue::new(9000).products() {
            assert!(is_offered(product, 0));
            assert!((0..200).all(|now| is_offered(product, now) || is_offered(product, now + ABSENCE)));
        }
    }

    #[test]
    fn the_date_of_a_page_follows_every_change_of_its_supply() {
        for product in Catalogue::new(240).products() {
            let supply = |now| (is_offered(product, now), stock(product, now));
            for now in 1..200 {
                assert!(supply(now) == supply(now - 1) || last_change(product, now) == now, "{} {now}", product.sku());
            }
        }
    }

    #[test]
    fn the_first_minutes_show_every_kind_of_change() {
        let catalogue = Catalogue::new(240);
        let happens = |last, event: &dyn Fn(Product<'_>, Season) -> bool| {
            catalogue.products().any(|product| (1..=last).any(|now| event(product, now)))
        };
        assert!(happens(1, &|product, now| !is_offered(product, now)));
        assert!(happens(4, &|product, now| stock(product, now - 1) > 0 && stock(product, now) == 0));
        assert!(happens(4, &|product, now| stock(product, now - 1) == 0 && stock(product, now) > 0));
    }
}
