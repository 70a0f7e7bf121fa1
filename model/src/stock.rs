//! Whether an item can be bought.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{item::Item, text::fold};

/// The fields that tell the stock. The first one that is understood counts.
pub const FIELDS: [&str; 4] = ["availability", "stock", "in_stock", "available"];

/// Phrases in the texts of selectors, without accents and spaces. Negations come first, because they contain the others.
const PHRASES: [(Stock, &str); 3] = [
    (
        Stock::OutOfStock,
        "outofstock soldout unavailable notavailable nolongeravailable notinstock nostock discontinued ausverkauft \
         vergriffen epuise rupture indisponible horsstock agotado sinstock nodisponible esaurito nondisponibile \
         uitverkocht",
    ),
    (Stock::Preorder, "preorder backorder vorbestell precommande preventa preordin"),
    (Stock::InStock, "instock available auflager lieferbar verfugbar vorratig enstock disponib opvoorraad"),
];

/// Words that deny a phrase, or put it into the future.
const NEGATIONS: [&str; 9] = ["no", "not", "nicht", "kein", "non", "pas", "niet", "sin", "0"];
const LATER: [&str; 11] =
    ["soon", "when", "from", "again", "bald", "ab", "wieder", "bientot", "proximamente", "presto", "binnenkort"];

/// Whether an item can be bought.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Stock {
    /// It can be bought.
    InStock,
    /// It cannot be bought.
    OutOfStock,
    /// It can be ordered, and comes later.
    Preorder,
}

impl Stock {
    /// Returns the stock of an item; none if no field tells it.
    pub fn of(item: &Item) -> Option<Self> {
        FIELDS.iter().find_map(|name| Self::of_value(item.fields.get(*name)?))
    }

    /// Reads a number of pieces, a truth value or a phrase.
    pub fn of_value(value: &Value) -> Option<Self> {
        match value {
            Value::Bool(is_in) => Some(Self::of_truth(*is_in)),
            Value::Number(pieces) => Some(Self::of_truth(pieces.as_f64()? > 0.0)),
            Value::String(text) => Self::from_name(text).or_else(|| Self::of_text(&fold(text))),
            Value::Null | Value::Array(_) | Value::Object(_) => None,
        }
    }

    /// Returns the name in JSON and in the database.
    pub fn name(self) -> &'static str {
        match self {
            Self::InStock => "in_stock",
            Self::OutOfStock => "out_of_stock",
            Self::Preorder => "preorder",
        }
    }

    /// Reads a [`Stock::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::InStock, Self::OutOfStock, Self::Preorder].into_iter().find(|stock| stock.name() == name)
    }

    /// Returns words for people.
    pub fn words(self) -> &'static str {
        match self {
            Self::InStock => "in stock",
            Self::OutOfStock => "out of stock",
            Self::Preorder => "on pre-order",
        }
    }

    fn of_truth(is_in: bool) -> Self {
        if is_in { Self::InStock } else { Self::OutOfStock }
    }

    fn of_text(text: &str) -> Option<Self> {
        let words: Vec<_> = text.split(|char: char| !char.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
        match words.as_slice() {
            ["yes" | "true" | "ja" | "oui" | "si"] => return Some(Self::InStock),
            ["no" | "false" | "nein" | "non"] => return Some(Self::OutOfStock),
            [pieces] | [pieces, "left"] | ["only", pieces, "left", ..] | ["nur", "noch", pieces, ..] => {
                if let Ok(pieces) = pieces.parse::<u64>() {
                    return Some(Self::of_truth(pieces > 0 && !text.trim_start().starts_with('-')));
                }
            }
            _ => {}
        }
        let joined = words.concat();
        let (stock, _) =
            PHRASES.iter().find(|(_, phrases)| phrases.split(' ').any(|phrase| joined.contains(phrase)))?;
        let has_any = |some: &[&str]| words.iter().any(|word| some.contains(word));
        match stock {
            Self::InStock if has_any(&NEGATIONS) => Some(Self::OutOfStock),
            Self::InStock if has_any(&LATER) => None,
            stock => Some(*stock),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_stock_is_read_from_numbers_and_phrases_and_not_guessed() {
        let read = |values: Value| values.as_array().unwrap().iter().map(Stock::of_value).collect::<Vec<_>>();
        let is_in =
            json!([3, true, "in_stock", "In stock (22 available)", "Only 2 left", "12", "Sofort verfügbar", "Ja"]);
        assert_eq!(read(is_in), [Some(Stock::InStock); 8]);
        let is_out =
            json!([0, -1, "-1", "0 in stock", "Épuisé", "Nicht mehr verfügbar", "Not currently available", "no"]);
        assert_eq!(read(is_out), [Some(Stock::OutOfStock); 8]);
        assert_eq!(read(json!(["https://schema.org/PreOrder"])), [Some(Stock::Preorder)]);
        assert_eq!(read(json!(["", "Ask us", "Back in stock soon", "Lieferbar ab Mai", null, [1]])), [None; 6]);
    }
}
