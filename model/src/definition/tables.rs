//! The settings of sites, feeds and rules as structs.
//!
//! Each has a field for the keys that decisions read or change, and keeps all others: a later release may have written
//! them. A value of the wrong type is kept too, so that the check of a request can name it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Map, Value, json};
use url::Url;

use super::SettingsRequest;

/// Defines a struct whose fields are optional, and its conversions from and to JSON.
macro_rules! table {
    ($(#[$doc:meta])* $name:ident { $($(#[$field_doc:meta])* $field:ident: $type:ty,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
        #[serde(from = "Map<String, Value>", into = "Map<String, Value>")]
        pub struct $name {
            $($(#[$field_doc])* pub $field: Option<$type>,)*
            /// All other keys.
            pub other: Map<String, Value>,
        }

        impl From<Map<String, Value>> for $name {
            fn from(mut other: Map<String, Value>) -> Self {
                Self { $($field: take(&mut other, stringify!($field)),)* other }
            }
        }

        impl From<&Value> for $name {
            fn from(settings: &Value) -> Self {
                settings.as_object().cloned().unwrap_or_default().into()
            }
        }

        impl From<$name> for Map<String, Value> {
            fn from(table: $name) -> Self {
                let mut keys = Self::new();
                $(keys.extend(table.$field.map(|value| (stringify!($field).to_owned(), json!(value))));)*
                keys.extend(table.other);
                keys
            }
        }

        impl From<$name> for SettingsRequest {
            fn from(table: $name) -> Self {
                Self(table.into())
            }
        }
    };
}

table! {
    /// The settings of a site: a table of `[[scraper.sites]]`.
    SiteTable {
        /// Name of the site.
        name: String,
        /// The start pages.
        start: Vec<String>,
        /// The user's tags.
        tags: Vec<String>,
        /// Time between runs.
        every: String,
        /// Whether each start page is that of a product.
        products_only: bool,
        /// Pattern of the links to follow.
        follow: String,
        /// Selector of the link to the next page.
        next: String,
        /// Selector of an item on a page.
        item: String,
        /// Selector of the picked price.
        price_hint: String,
        /// The user's own selectors, by the names of their fields.
        fields: Map<String, Value>,
        /// Whether the automatic fields are added to `fields`.
        auto: bool,
        /// The field with the title.
        title: String,
        /// Currency of prices that name none.
        currency: String,
        /// Decimal separator.
        decimal: String,
        /// Whether a browser renders the pages.
        browser: bool,
        /// Headers of the requests.
        headers: Value,
    }
}

table! {
    /// The settings of a feed: a table of `[[feeds]]`.
    FeedTable {
        /// Pattern for the paths of the files.
        path: String,
        /// Whether the lists are uploaded over HTTP.
        upload: bool,
        /// Whether a list has only the items that have changed.
        changes_only: bool,
        /// Headings or letters of columns, by their roles.
        columns: BTreeMap<String, String>,
        /// The link from which the list is fetched.
        url: String,
        /// Time between requests for the link.
        every: String,
        /// Account for the link.
        user: String,
        /// Password for the link.
        password: String,
    }
}

table! {
    /// The settings of a rule: a table of `[[alerts]]`.
    RuleTable {
        /// Name of the rule.
        name: String,
        /// The only site whose items count, perhaps by a former name.
        site: String,
        /// The site that others undercut, perhaps by a former name.
        cheaper_than: String,
        /// Whether the offer of a tracked product decides, and not each variant.
        per_product: bool,
        /// A price whose crossing is reported.
        price_below: String,
        /// A price below which each new low is reported.
        target: String,
        /// The least fall, as `10` or `"10%"`.
        price_fell: Value,
        /// The least rise, as `10` or `"10%"`.
        price_rose: Value,
        /// Whether any fall is reported.
        any_fall: bool,
        /// Whether the return to stock is reported.
        back_in_stock: bool,
        /// Whether the end of the stock is reported.
        out_of_stock: bool,
        /// Mail addresses.
        to: Vec<String>,
        /// URL of a webhook.
        webhook: String,
        /// Headers of the requests to the webhook.
        headers: BTreeMap<String, String>,
        /// URLs of notification services, as a list or a text.
        notify: Value,
    }
}

impl SiteTable {
    /// Returns the start pages.
    pub fn urls(&self) -> &[String] {
        self.start.as_deref().unwrap_or_default()
    }

    /// Returns whether each start page is that of an item.
    pub fn has_only_item_pages(&self) -> bool {
        self.products_only == Some(true)
    }

    /// Returns the URL of a site that reads one item's page and nothing else.
    pub fn only_page(&self) -> Option<Url> {
        let [url] = self.urls() else { return None };
        let reads_more = self.follow.is_some() || self.next.is_some() || self.item.is_some();
        url.parse().ok().filter(|_| self.has_only_item_pages() && !reads_more)
    }

    /// Returns the selector of the picked price.
    pub fn pick(&self) -> Option<&str> {
        self.price_hint.as_deref().or_else(|| self.price_field()?.get("selector")?.as_str())
    }

    /// Picks the price by its selector.
    pub fn set_pick(&mut self, selector: &str) {
        // A site with selectors of its own takes no hint.
        if let Some(fields) = &mut self.fields {
            fields.insert("price".into(), json!({"selector": selector, "type": "money"}));
            self.auto = Some(true);
        } else {
            self.price_hint = Some(selector.to_owned());
        }
    }

    /// Returns to the automatic price. Release 0.2.1 has stored a pick as the only field.
    pub fn remove_pick(&mut self) {
        self.price_hint = None;
        if self.fields.as_mut().is_some_and(|fields| fields.remove("price").is_some() && fields.is_empty()) {
            self.fields = None;
            self.auto = None;
            self.title = None;
        }
    }

    /// Returns the names of the fields that are money, if the site reads no price automatically.
    pub fn own_amounts(&self) -> Vec<&str> {
        let fields = self.fields.iter().filter(|_| self.auto != Some(true)).flatten();
        fields.filter(|(_, field)| field.get("type").is_some_and(|it| it == "money")).map(|(name, _)| &**name).collect()
    }

    /// Returns the settings of the field `price`.
    pub fn price_field(&self) -> Option<&Value> {
        self.fields.as_ref()?.get("price")
    }
}

impl RuleTable {
    /// Returns whether the rule follows its site as a whole, and not each item.
    pub fn is_for_whole_site(&self) -> bool {
        self.per_product == Some(true)
    }

    /// Returns whether the alerts go to others than the usual recipients.
    pub fn has_recipients(&self) -> bool {
        self.to.is_some() || self.notify.is_some() || self.webhook.is_some()
    }
}

/// Removes and returns the value of a key, unless it has the wrong type. Null is no value.
fn take<T: DeserializeOwned>(keys: &mut Map<String, Value>, key: &str) -> Option<T> {
    let value = Option::<T>::deserialize(keys.get(key)?).ok()?;
    keys.remove(key);
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_keeps_unknown_keys_and_wrong_values() {
        let mut settings = json!({"start": ["https://a.example/"], "tags": 7, "browser": false, "later": {"a": [1]}});
        let table = SiteTable { every: Some("1h".into()), ..SiteTable::from(&settings) };
        settings["every"] = json!("1h");
        assert_eq!(json!(table), settings);
    }
}
