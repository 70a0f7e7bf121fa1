//! Items: the data that the scraper finds and the database stores.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An item of a site, with its configured fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Item {
    /// Id in lower-case hexadecimal. The same item of the same site has the same id in every run.
    pub id: String,
    /// Configured name of the site.
    pub site: String,
    /// Page on which the item was found.
    pub url: String,
    /// Title for people.
    pub title: String,
    /// Configured fields. Text and absolute URLs are JSON strings, numbers are JSON numbers, and money is
    /// `{"amount":"12.30","currency":"EUR"}`.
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

    /// Reads an item from the body of a message.
    ///
    /// # Errors
    /// Why the body is not an item, in words for the dead-letter queue.
    pub fn from_message(content_type: &str, body: &[u8]) -> Result<Self, String> {
        if let Some(version) = later_version(content_type) {
            return Err(format!("the item has version {version}, but this program reads version 1"));
        }
        if content_type != Self::CONTENT_TYPE {
            return Err(format!("the content type is {content_type}, not {}", Self::CONTENT_TYPE));
        }
        serde_json::from_slice(body).map_err(|error| format!("not an item: {error}"))
    }

    /// Returns name and value of the field `price`, or else of the first field that is money.
    #[must_use]
    pub fn price(&self) -> Option<(&str, Money)> {
        let mut fields = self.fields.get_key_value("price").into_iter().chain(&self.fields);
        fields.find_map(|(name, field)| Some((name.as_str(), Money::of(field)?)))
    }

    /// Returns the body of a message with this item.
    ///
    /// # Errors
    /// Never for an item, because its keys are strings and its numbers are finite.
    pub fn to_message(&self) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec(self)
    }
}

/// The value of a field of type money.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Money {
    /// Decimal number, such as `12.30`.
    pub amount: String,
    /// Code of the currency, such as `EUR`.
    pub currency: String,
}

impl Money {
    /// Returns the value of a field if it is money.
    #[must_use]
    pub fn of(field: &Value) -> Option<Self> {
        field.is_object().then(|| Self::deserialize(field).ok())?
    }
}

/// Returns the version in a media type.
fn later_version(content_type: &str) -> Option<u32> {
    content_type.strip_prefix("application/vnd.symphony.item.v")?.strip_suffix("+json")?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_of_another_version_is_refused() {
        let body = br#"{"id":"a","site":"s","url":"u","title":"t","fields":{},"scraped_at_ms":1,"more":true}"#;
        assert_eq!(Item::from_message(Item::CONTENT_TYPE, body).unwrap().id, "a");
        let later = Item::from_message("application/vnd.symphony.item.v2+json", body).unwrap_err();
        assert!(later.contains("version 2"), "{later}");
        let other = Item::from_message("application/vnd.symphony.item.vx+json", body).unwrap_err();
        assert!(other.contains("content type"), "{other}");
    }
}
