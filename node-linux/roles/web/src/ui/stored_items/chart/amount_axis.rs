//! The prices that a chart covers, and their ticks.
//!
//! An axis is first given a least height, and then widened to multiples of a *step*: 1, 2 or 5 times a power of ten. For
//! €19.99 and €20, the least height is €2, so the axis reaches from €18.995 to €20.995. The smallest step that covers €2 in
//! four gaps is €0.50. So the ticks are €18.50, €19, and so on up to €21.

use symphony_model::item::Money;

/// Least height of a chart, in percent of its highest price. So €19.99 → €20 is a small step.
const SPAN_MIN_PERCENT: i64 = 10;

/// Least height of a chart whose prices have no finer digit than cents. So €0.19 → €0.20 is a small step too.
const SPAN_MIN_CENTS: i64 = 20;

/// A cent and a whole unit of a currency, in millionths.
const CENT: i64 = 10_000;
const UNIT: i64 = 100 * CENT;

/// Most gaps between the ticks that the prices need. Rounding the ends may add one.
const GAPS_MAX: i64 = 4;

/// The lower and the upper end of a chart, in millionths.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AmountAxis {
    pub(super) bottom: i64,
    pub(super) top: i64,
}

impl AmountAxis {
    /// Returns an axis with these amounts in its middle; none if there are none.
    pub(super) fn around(amounts: &[i64]) -> Option<Self> {
        let lowest = *amounts.iter().min()?;
        let highest = *amounts.iter().max()?;
        let has_whole_cents = amounts.iter().all(|amount| amount % CENT == 0);
        let by_digits = SPAN_MIN_CENTS * if has_whole_cents { CENT } else { 1 };
        let span_min = (highest / 100 * SPAN_MIN_PERCENT).max(by_digits);

        let margin = span_min.saturating_sub(highest.saturating_sub(lowest)).max(0) / 2;
        let bottom = lowest.saturating_sub(margin).max(lowest.min(0));
        Some(Self { bottom, top: highest.max(bottom.saturating_add(span_min)) })
    }

    /// Returns an axis that these numbers fill, because 1,013 → 1,015 hPa is no small step. A constant one is in the middle.
    pub(super) fn fitting(numbers: &[i64]) -> Option<Self> {
        let axis = Self { bottom: *numbers.iter().min()?, top: *numbers.iter().max()? };
        if axis.bottom < axis.top { Some(axis) } else { Self::around(numbers) }
    }

    /// Widens the axis to round amounts. Returns its evenly spaced ticks, from the top to the bottom.
    pub(super) fn round(&mut self, currency: &str) -> Vec<Money> {
        let span = self.top.saturating_sub(self.bottom);
        let powers = std::iter::successors(Some(1_i64), |power| power.checked_mul(10));
        let mut steps = powers.flat_map(|power| [1, 2, 5].map(|digit| power.saturating_mul(digit)));
        let step = steps.find(|step| step.saturating_mul(GAPS_MAX) >= span).unwrap_or(span);

        let first = self.bottom.div_euclid(step);
        let last = self.top.div_euclid(step) + i64::from(self.top % step != 0);
        *self = Self { bottom: first.saturating_mul(step), top: last.saturating_mul(step) };

        let label = |amount: i64| match step % UNIT {
            0 => Money { amount: (amount / UNIT).to_string(), currency: currency.to_owned() },
            _ => Money::of_micros(amount, currency.to_owned()),
        };
        (first..=last).rev().map(|number| label(number.saturating_mul(step))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn axis(prices: &[&str]) -> AmountAxis {
        let micros = |amount: &&str| Money { amount: (*amount).into(), currency: "EUR".into() }.micros().unwrap();
        AmountAxis::around(&prices.iter().map(micros).collect::<Vec<_>>()).unwrap()
    }

    #[test]
    fn a_cent_is_at_most_a_twentieth_of_the_height() {
        for prices in [["19.99", "20"], ["1299", "1299.01"], ["0.49", "0.50"], ["0", "0.01"]] {
            let AmountAxis { bottom, top } = axis(&prices);
            assert!(bottom >= 0 && top - bottom >= 20 * CENT, "{prices:?}");
        }
    }

    #[test]
    fn ticks_are_round_and_cover_all_prices() {
        for (prices, expected) in [
            (&["299", "449", "379"][..], "€450 €400 €350 €300 €250"),
            (&["100"], "€105 €100 €95"),
            (&["19.99", "20"], "€21.00 €20.50 €20.00 €19.50 €19.00 €18.50"),
            (&["0.002", "0.004"], "€0.004 €0.0035 €0.003 €0.0025 €0.002"),
            (&["-5", "10"], "€10 €5 €0 −€5"),
        ] {
            let ticks: Vec<_> = axis(prices).round("EUR").iter().map(Money::to_string).collect();
            assert_eq!(ticks.join(" "), expected);
        }
    }

    #[test]
    fn any_amounts_have_few_ticks() {
        for amounts in [[i64::MIN, i64::MAX], [i64::MAX; 2], [i64::MIN; 2], [0, 0], [1, 2]] {
            assert!((2..=7).contains(&AmountAxis::around(&amounts).unwrap().round("EUR").len()), "{amounts:?}");
        }
    }
}
