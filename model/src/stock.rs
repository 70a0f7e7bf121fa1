//! Whether an item can be bought.

mod vocabulary;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use unicode_normalization::char::is_combining_mark;

use self::vocabulary::{ALMOST, CONDITIONS, DENIALS, LABELS, OTHER_TIME};
pub use self::vocabulary::{PHRASES, Place, TERMS};
use crate::{item::Item, text::fold};

/// The fields that tell the stock. The first one that is understood counts.
pub const FIELDS: [&str; 4] = ["availability", "stock", "in_stock", "available"];

/// Stands between the clauses of a text that [`plain`] returns.
const MARK: &str = "|";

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
    pub fn from_item(item: &Item) -> Option<Self> {
        FIELDS.iter().find_map(|name| Self::from_value(item.fields.get(*name)?))
    }

    /// Reads a number of pieces, a truth value or a phrase.
    pub fn from_value(value: &Value) -> Option<Self> {
        match value {
            Value::Bool(is_in) => Some(Self::from_truth(*is_in)),
            Value::Number(pieces) => Some(Self::from_truth(pieces.as_f64()? > 0.0)),
            Value::String(text) => Self::from_name(text).or_else(|| Self::from_field(text)),
            Value::Null | Value::Array(_) | Value::Object(_) => None,
        }
    }

    /// Reads a text of a page, which may be about anything. The result is none, or that of [`Stock::from_value`].
    pub fn from_statement(text: &str) -> Option<Self> {
        Self::from_phrase(&plain(text)).filter(|(_, place)| *place == Place::Anywhere).map(|(stock, _)| stock)
    }

    /// Reads one of the [`TERMS`].
    pub fn from_term(term: &str) -> Option<Self> {
        TERMS.iter().find(|(_, terms)| terms.contains(&term)).map(|(stock, _)| *stock)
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

    fn from_truth(is_in: bool) -> Self {
        if is_in { Self::InStock } else { Self::OutOfStock }
    }

    fn from_field(text: &str) -> Option<Self> {
        let plain = plain(text.rsplit("schema.org/").next()?);
        let words = words(LABELS.strip(&plain).unwrap_or(&plain));
        let short_answer = match words.as_slice() {
            ["yes" | "true" | "ja" | "oui" | "si" | "sofort"] | ["back", "in", "stock"] => Some(Self::InStock),
            ["no" | "false" | "nein" | "non"] => Some(Self::OutOfStock),
            [pieces] | [pieces, "left"] | ["only", pieces, "left", ..] | ["nur", "noch", pieces, ..] => {
                pieces.parse::<u64>().ok().map(|pieces| Self::from_truth(pieces > 0 && !text.trim().starts_with('-')))
            }
            _ => None,
        };
        short_answer.or_else(|| Self::from_term(&words.concat())).or_else(|| Some(Self::from_phrase(&plain)?.0))
    }

    /// Reads the phrase in a [`plain`] text. Returns none if the words around it leave a doubt.
    ///
    /// - A phrase such as "sold out" counts unless a condition or a word such as "almost" precedes it in its clause.
    /// - A phrase such as "in stock" means the opposite after a denial in its clause, or before an answer such as "no"
    ///   or "0". It tells nothing beside a condition, another denial, or a word about another time.
    fn from_phrase(text: &str) -> Option<(Self, Place)> {
        if let ["only", pieces, "left"] = words(text).as_slice() {
            return Some((Self::from_truth(!is_zero(pieces)), Place::Anywhere));
        }
        let (stock, place, (before, after)) =
            PHRASES.iter().find_map(|(stock, place, phrases)| Some((*stock, *place, phrases.find(text)?)))?;
        let clause = before.rsplit(MARK).next()?;
        if stock != Self::InStock {
            return (!CONDITIONS.occur_in(clause) && !ALMOST.occur_in(clause)).then_some((stock, place));
        }
        // Of the later clauses, only the first word counts as context: "In stock, ships from Berlin" is clear, but "In
        // stock, from May" is not.
        let later_clauses = after.split_once(MARK).filter(|_| place == Place::Anywhere).map(|(_, rest)| rest);
        let ignored = later_clauses.and_then(|rest| rest.trim_start().split_once(' ')).map_or("", |(_, rest)| rest);
        let context = text.strip_suffix(ignored)?;
        let is_answered_no = match words(after).as_slice() {
            [answer] => denies(answer),
            [pieces, _unit] => is_zero(pieces),
            _ => false,
        };
        if CONDITIONS.occur_in(context) {
            None
        } else if denies(clause) || is_answered_no {
            Some((Self::OutOfStock, place))
        } else {
            (!denies(context) && !OTHER_TIME.occur_in(context)).then_some((stock, place))
        }
    }
}

/// Returns the folded words of a text and a [`MARK`] after each clause, separated by spaces. `InStock` is two words, and
/// `1.5` is one.
fn plain(text: &str) -> String {
    let mut spaced = String::new();
    let mut last = ' ';
    let mut chars = text.chars().peekable();
    while let Some(char) = chars.next() {
        let next = chars.peek().copied().unwrap_or(' ');
        match char {
            '.' | ',' if last.is_ascii_digit() && next.is_ascii_digit() => spaced.push(char),
            '.' | ',' | ';' | '!' | '|' => spaced.extend([" ", MARK, " "]),
            '-' | '–' | '—' if last.is_whitespace() && next.is_whitespace() => spaced.push_str(MARK),
            _ if last.is_lowercase() && char.is_uppercase() => spaced.extend([' ', char]),
            _ if char.is_alphanumeric() || is_combining_mark(char) => spaced.push(char),
            _ => spaced.push(' '),
        }
        last = char;
    }
    fold(&spaced).split_whitespace().collect::<Vec<_>>().join(" ")
}

fn words(plain: &str) -> Vec<&str> {
    plain.split_whitespace().filter(|word| *word != MARK).collect()
}

fn denies(plain: &str) -> bool {
    DENIALS.occur_in(plain) || plain.split_whitespace().any(is_zero)
}

fn is_zero(word: &str) -> bool {
    word.chars().all(|char| matches!(char, '0' | '.' | ','))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_stock_is_read_from_numbers_and_phrases_and_not_guessed() {
        let read = |values: Value| values.as_array().unwrap().iter().map(Stock::from_value).collect::<Vec<_>>();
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
