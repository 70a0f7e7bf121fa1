//! The words that only price lists have, in the form of [`symphony_feed::vocabulary`].

pub(crate) mod minor_units;
pub(crate) mod sentence;

use symphony_extract::locale::Sign;
use symphony_feed::vocabulary::{
    hint::{DIMENSIONS, OTHER_SUBJECTS, PRICE, has_any},
    is_in,
    words::{split_words, words},
};

/// Headings over the unit in which an article is sold.
pub(crate) const SALES_UNIT: &str = "unit uom unitofmeasure salesunit einheit me mengeneinheit unite unidad eenheid unita \
                                     unidade jm едизм одвим";

/// Headings over a discount.
pub(crate) const DISCOUNT: &str = "discount discountpercent discountamount rabatt rabattsatz nachlass remise descuento \
                                   dto korting sconto desconto rabat скидка знижка";

/// Returns the currency whose abbreviation ends a heading, as in "Fiyat (TL)".
pub(crate) fn abbreviated_in(heading: &str) -> Option<Sign> {
    split_words(heading).last().filter(|word| is_in("TL Ft Rs Rp RM kr lei", word)).and_then(Sign::whole)
}

/// Returns whether a column of currencies with this heading may be about something else than the price.
pub(crate) fn qualifies_currency(heading: &str) -> bool {
    let mut words = words(heading);
    words.retain(|word| !is_in("currency price preis prix precio", word));
    let other_prices = "list retail purchase base home local";
    let properties =
        "manufactur* make maker mfr hersteller fabrica* producent производит* lang language palet* pallet* format";
    [PRICE, OTHER_SUBJECTS, DIMENSIONS, other_prices, properties].into_iter().any(|list| has_any(&words, list))
}

#[cfg(test)]
mod tests {
    use symphony_feed::vocabulary::compact;

    use super::*;

    #[test]
    fn every_word_is_in_the_form_that_is_looked_up() {
        for word in [SALES_UNIT, DISCOUNT].iter().flat_map(|list| list.split(' ')) {
            assert_eq!(compact(word), word);
        }
    }
}
