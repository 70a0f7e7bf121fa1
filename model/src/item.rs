//! Items: the data that the scraper finds and the database stores.

mod doubt;
mod fingerprint;
pub mod json;
pub mod kind;
pub mod nested;
pub mod raw;
pub mod sent;
pub mod weight;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::{
    doubt::{Doubt, Reason},
    fingerprint::Fingerprint,
};
use self::{kind::ItemKind, sent::SentItem};
use crate::letter_code::LetterCode;

/// An item of a site, with its configured fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Item {
    /// Identifies the item among those of all sites, and in every run. The scraper's ids are lower-case hexadecimal.
    #[schemars(length(min = 1, max = 512))]
    pub id: String,
    /// Configured name of the site.
    #[schemars(length(min = 1, max = 512))]
    pub site: String,
    /// Page on which the item was found.
    pub url: String,
    /// Title for people.
    pub title: String,
    /// Configured fields. Text and absolute URLs are JSON strings, numbers are JSON numbers, and money is
    /// `{"amount":"12.30","currency":"EUR"}`, whose amount may also be a number. A list of such values is a JSON array.
    /// The reserved field `_sources` tells where the values come from, such as `{"price":"json-ld"}`, and `_doubts`
    /// which of them may be wrong.
    pub fields: BTreeMap<String, Value>,
    /// When the item was found, in milliseconds since the Unix epoch.
    pub scraped_at_ms: i64,
}

impl Item {
    /// Media type of an item in a message.
    ///
    /// This is version 1. Readers ignore unknown members. An incompatible version gets another media type:
    /// `application/vnd.symphony.item.v2+json`.
    pub const CONTENT_TYPE: &str = "application/vnd.symphony.item+json";

    /// Name of the reserved field that tells where the values of the other fields come from.
    ///
    /// It is an object with a [`Source`] for each name, such as `{"price":"json-ld","sku":"url"}`. Items that were read
    /// automatically have it. It is neither shown as a field nor searched.
    pub const SOURCES: &str = "_sources";

    /// Name of the reserved field that tells which values may be wrong.
    ///
    /// It is an object with a [`Doubt`] for the name of each such field, and absent if there is none. Like
    /// [`Item::SOURCES`], it is neither shown as a field nor searched, and it makes no change.
    pub const DOUBTS: &str = "_doubts";

    /// Reads an item from the body of a message.
    ///
    /// The media type is [`Item::CONTENT_TYPE`] or `application/json`, in any case and with any parameters.
    ///
    /// # Errors
    /// Why the body is not an item, in words for the dead-letter queue. They begin with `later-format:` if the item
    /// has a later version.
    pub fn from_message(content_type: &str, body: &[u8]) -> Result<SentItem, String> {
        let json = Self::json_of(content_type, body)?;
        json::parse(json).map_err(|first| match SentItem::mistakes(json).as_slice() {
            [] | [_] => format!("not an item: {first}"),
            several => {
                let several: Vec<_> = several.iter().map(|mistake| sent::without_position(mistake)).collect();
                format!("not an item: {}", several.join("; "))
            }
        })
    }

    /// Returns the JSON in the body of a message, if its media type is that of an item.
    ///
    /// # Errors
    /// As [`Item::from_message`].
    pub fn json_of<'a>(content_type: &str, body: &'a [u8]) -> Result<&'a [u8], String> {
        // RFC 9110, section 8.3.1.
        let lower_case = content_type.to_ascii_lowercase();
        let mut parts = lower_case.split(';').map(str::trim);
        let media_type = parts.next().unwrap_or_default();
        if let Some(version) = later_version(media_type) {
            // The beginning is promised.
            return Err(LetterCode::LaterFormat.with_sentence(&format!(
                "later-format: the item has version {version}, but this program reads version 1; upgrade the manager, \
                 then run `symphony dlq retry`"
            )));
        }
        if media_type != Self::CONTENT_TYPE && media_type != "application/json" {
            let sentence =
                format!("the content type is {content_type}, not {} or application/json", Self::CONTENT_TYPE);
            return Err(LetterCode::ContentType(content_type).with_sentence(&sentence));
        }
        // Bytes of another character set may be valid UTF-8 too, with another meaning.
        let charset = parts.filter_map(|part| part.split_once('=')).find(|(name, _)| name.trim() == "charset");
        if let Some(charset) = charset.map(|(_, value)| value.trim().trim_matches('"'))
            && !matches!(charset, "utf-8" | "utf8")
            && !body.is_ascii()
        {
            return Err(
                LetterCode::Charset(charset).with_sentence(&format!("the character set is {charset}, not UTF-8"))
            );
        }
        // A parser may ignore a byte order mark (RFC 8259, section 8.1).
        Ok(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body))
    }

    /// Returns names and values of the fields, without [`Item::SOURCES`] and [`Item::DOUBTS`].
    pub fn values(&self) -> impl Iterator<Item = (&str, &Value)> {
        let fields = self.fields.iter().map(|(name, value)| (name.as_str(), value));
        fields.filter(|(name, value)| !Self::is_reserved(name, value))
    }

    /// Works like [`Item::values`], and moves the values out of the item.
    pub(crate) fn into_values(self) -> impl Iterator<Item = (String, Value)> {
        self.fields.into_iter().filter(|(name, value)| !Self::is_reserved(name, value))
    }

    /// Returns the doubts about the values, by the names of their fields.
    #[must_use]
    pub fn doubts(&self) -> BTreeMap<String, Doubt> {
        let doubts = self.fields.get(Self::DOUBTS).and_then(Value::as_object).into_iter().flatten();
        doubts.filter_map(|(name, doubt)| Some((name.clone(), Doubt::deserialize(doubt).ok()?))).collect()
    }

    /// Returns where the value of a field comes from; none if the item does not say, or names an unknown source.
    #[must_use]
    pub fn source(&self, name: &str) -> Option<Source> {
        Source::deserialize(self.fields.get(Self::SOURCES)?.get(name)?).ok()
    }

    /// Returns name and value of the item's price: the field `price` if it is money, or else the only field that is.
    ///
    /// An item with several other amounts, such as a total and a discount, has no price. The crossed-out `old_price` does not
    /// count.
    #[must_use]
    pub fn price(&self) -> Option<(&str, Money)> {
        match ItemKind::from_item(self) {
            ItemKind::Offer { field, price } => Some((field, price)),
            ItemKind::Unpriced | ItemKind::SeveralAmounts | ItemKind::Record => None,
        }
    }

    /// Returns the body of a message with this item.
    ///
    /// # Errors
    /// Never for an item, because its keys are strings and its numbers are finite.
    pub fn to_message(&self) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec(self)
    }

    /// Returns whether a field is [`Item::SOURCES`] or [`Item::DOUBTS`].
    fn is_reserved(name: &str, value: &Value) -> bool {
        // A site may have a text of that name among its configured fields.
        match name {
            Self::SOURCES => value.is_object(),
            Self::DOUBTS => value.is_object() && Money::of(value).is_none(),
            _ => false,
        }
    }
}

/// Where the value of a field comes from. See [`Item::SOURCES`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Source {
    /// `json-ld`: a script with JSON-LD.
    #[serde(rename = "json-ld")]
    JsonLd,
    /// `microdata`: an element with `itemprop`.
    Microdata,
    /// `opengraph`: a `meta` element of OpenGraph.
    OpenGraph,
    /// `selector`: a configured field of the site.
    Selector,
    /// `page`: guessed from the visible page.
    Page,
    /// `url`: guessed from the address of the page.
    Url,
    /// `script`: guessed from the data that the page embeds for its scripts.
    Script,
}

impl Source {
    /// Returns whether general rules picked the value, which neither the site nor the configuration states.
    #[must_use]
    pub fn is_guess(self) -> bool {
        matches!(self, Self::Page | Self::Url | Self::Script)
    }
}

/// The value of a field of type money.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Money {
    /// Decimal number, such as `12.30`.
    pub amount: String,
    /// Code of the currency, such as `EUR`. As in ISO 4217, `XXX` stands for an unknown one.
    pub currency: String,
}

impl Money {
    /// Returns the value of a field if it is money. Its amount is a text or a number.
    #[must_use]
    pub fn of(field: &Value) -> Option<Self> {
        let members = field.as_object().filter(|members| members.len() == 2)?;
        let amount = match members.get("amount")? {
            Value::String(text) => text.clone(),
            Value::Number(number) => crate::price::amount_of_number(number),
            _ => return None,
        };
        Some(Self { amount, currency: members.get("currency")?.as_str()?.to_owned() })
    }
}

/// Returns what people call an item: its title, or else its URL or its id.
pub fn label<'a>(title: &'a str, url: &'a str, id: &'a str) -> &'a str {
    [title.trim(), url].into_iter().find(|text| !text.is_empty()).unwrap_or(id)
}

/// Returns the version in a media type, if it is above 1.
fn later_version(content_type: &str) -> Option<u32> {
    content_type
        .strip_prefix("application/vnd.symphony.item.v")?
        .strip_suffix("+json")?
        .parse()
        .ok()
        .filter(|version| *version > 1)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn item(fields: Value) -> Item {
        let item = json!({"id": "a", "site": "s", "url": "u", "title": "t", "fields": fields, "scraped_at_ms": 1});
        serde_json::from_value(item).unwrap()
    }

    #[test]
    fn only_the_page_and_the_url_are_guesses() {
        let is_guess = |source| item(json!({"_sources": {"a": source}})).source("a").map(Source::is_guess);
        assert_eq!(["json-ld", "microdata", "opengraph", "selector"].map(is_guess), [Some(false); 4]);
        assert_eq!(["page", "url", "unknown"].map(is_guess), [Some(true), Some(true), None]);
    }

    #[test]
    fn the_sources_are_no_price_but_a_text_of_their_name_is_a_value() {
        assert_eq!(item(json!({"_sources": {"amount": "selector", "currency": "selector"}})).price(), None);
        assert_eq!(item(json!({"_sources": "Wikipedia"})).values().count(), 1);
    }

    #[test]
    fn other_programs_may_write_the_media_type_in_their_own_way() {
        let read = |content_type, start: &str, title: &str| {
            let item = Item { title: title.into(), ..item(json!({})) };
            Item::from_message(content_type, &[start.as_bytes(), &item.to_message().unwrap()].concat())
        };
        for content_type in
            ["application/json", "Application/JSON ; Charset=\"UTF-8\"", "application/vnd.symphony.item+json;a=b"]
        {
            assert_eq!(read(content_type, "\u{feff}", "ä").unwrap().into_item().title, "ä", "{content_type}");
        }
        assert!(read("application/json; charset=iso-8859-1", "", "a").is_ok());
        assert!(read("application/json; charset=iso-8859-1", "", "ä").is_err());
        assert!(read("application/json-seq", "", "a").is_err());
        assert!(read("application/vnd.symphony.item.v2+json; a=b", "", "a").unwrap_err().starts_with("later-format:"));
    }

    #[test]
    fn an_item_of_another_version_is_refused() {
        let body = br#"{"id":"a","site":"s","url":"u","title":"t","fields":{},"scraped_at_ms":1,"more":true}"#;
        assert_eq!(Item::from_message(Item::CONTENT_TYPE, body).unwrap().id, "a");
        let later = Item::from_message("application/vnd.symphony.item.v2+json", body).unwrap_err();
        assert!(later.starts_with("later-format:") && later.contains("version 2"), "{later}");
        let other = Item::from_message("application/vnd.symphony.item.vx+json", body).unwrap_err();
        assert!(other.contains("content type"), "{other}");
    }
}
