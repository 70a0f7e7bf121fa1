//! Reads what a title, a note or a heading says about prices, as in "All prices incl. VAT".

use symphony_extract::locale::Sign;
use symphony_feed::vocabulary::{
    is_in,
    money_heading::{
        DISCOUNT, PRICE,
        kind::{KINDS, MoneyKind},
        scale::Scale,
        tax::{GROSS, NET, TAX, Tax, WITH, WITHOUT},
    },
    words::{currency_in, words},
};

const THOUSANDS: &str = "thousand thousands tausend tsd teur milliers miles 000 тыс тис";

/// Returns the currency that a sentence about prices names, as "All prices in CHF" does.
pub(crate) fn currency_of_sentence(text: &str) -> Option<Sign> {
    currency_in(text).filter(|_| is_about_prices(&words(text)))
}

/// Reads a sentence such as "All prices per 100 pieces". Returns none unless it gives prices a scale.
pub(crate) fn scale_of_sentence(text: &str) -> Option<Scale> {
    let words = words(text);
    Some(Scale::from_words(&words)).filter(|it| it.divisor() > 1 && is_about_prices(&words))
}

/// Returns what a sentence says about tax.
///
/// The nearest qualifier among the four words before "VAT" counts, as in "incl. VAT, plus shipping". Without one, the
/// nearest among the three words after it counts, as in "VAT not included". Without that, "net" or "gross" decides.
pub(crate) fn tax_of_sentence(words: &[String]) -> Option<Tax> {
    let nearest = || {
        let tax_at = words.iter().position(|word| is_in(TAX, word))?;
        let near = words.iter().enumerate().filter(|(at, _)| (tax_at.saturating_sub(4)..=tax_at + 3).contains(at));
        let qualifiers = near.filter(|(_, word)| {
            is_in(WITH, word) || is_in(WITHOUT, word) || is_in("include includes exclude excludes", word)
        });
        let (at, word) = qualifiers.min_by_key(|(at, _)| (*at > tax_at, at.abs_diff(tax_at)))?;
        let is_negated = words.get(at.wrapping_sub(1)).is_some_and(|before| is_in("not no non nicht", before));
        let is_without = is_in(WITHOUT, word) || word.starts_with("excl");
        // "Included" and "not excluded" are gross. "Excluded" and "not included" are net.
        Some(if is_without == is_negated { Tax::Gross } else { Tax::Net })
    };
    let plain = |word: &String| [(NET, Tax::Net), (GROSS, Tax::Gross)].into_iter().find(|(list, _)| is_in(list, word));
    nearest().or_else(|| Some(words.iter().find_map(plain)?.1))
}

/// Returns whether some words speak of prices.
pub(crate) fn is_about_prices(words: &[String]) -> bool {
    words.iter().any(|word| is_in(PRICE, word))
}

/// Returns whether some words name a tax.
pub(crate) fn is_about_tax(words: &[String]) -> bool {
    words.iter().any(|word| is_in(TAX, word))
}

/// Returns whether the words of a heading name a sale.
pub(crate) fn is_about_sale(words: &[String]) -> bool {
    let text = words.join(" ");
    KINDS.iter().any(|(kind, phrases)| *kind == MoneyKind::Sale && phrases.occur_in(&text))
        || words.iter().any(|word| is_in(DISCOUNT, word))
}

/// Returns whether a heading says that its amounts are thousands, as "Price in thousands" does. In "Price per
/// thousand", the word counts pieces instead.
pub(crate) fn is_in_thousands(heading: &str) -> bool {
    Scale::from_heading(heading).per.is_none() && words(heading).iter().any(|word| is_in(THOUSANDS, word))
}
