//! The content of an item, borrowed from the cells of its row.
//!
//! An article can be fingerprinted without copying its texts. Only changed articles become owned items.

use std::borrow::Cow;

use serde_json::{Value, json};
use symphony_model::item::{Fingerprint, Item, Money};
use symphony_model::lists::ItemSummary;

use crate::{columns::key::ItemId, remarks::Doubt};

/// The content of an item.
pub struct Article<'r> {
    pub(crate) id: ItemId,
    pub(crate) title: &'r str,
    pub(crate) url: &'r str,
    /// The fields that are read so far.
    pub fields: Fields<'r>,
    /// What is doubtful about its row.
    pub doubts: Vec<Doubt>,
}

/// The fields of an item, in the order of their names.
pub struct Fields<'r>(Vec<(&'r str, Field<'r>)>);

/// The value of a field.
pub enum Field<'r> {
    /// A text.
    Text(Cow<'r, str>),
    /// An amount with its currency.
    Money(Money),
    /// Any value of JSON.
    Other(Value),
}

impl<'r> Fields<'r> {
    pub(crate) fn with_capacity(fields: usize) -> Self {
        Self(Vec::with_capacity(fields))
    }

    /// Adds or replaces a field. It seeks the place from the end, so fields that come in order take one comparison each.
    pub fn insert(&mut self, name: &'r str, field: Field<'r>) {
        let place = self.0.iter().rposition(|(other, _)| *other <= name);
        match place.and_then(|place| self.0.get_mut(place)) {
            Some((other, known)) if *other == name => *known = field,
            _ => self.0.insert(place.map_or(0, |place| place + 1), (name, field)),
        }
    }

    fn get(&self, name: &str) -> Option<&Field<'r>> {
        self.0.iter().find(|(own, _)| *own == name).map(|(_, field)| field)
    }
}

impl Article<'_> {
    /// Adds a doubt if it applies.
    pub fn doubt_if(&mut self, applies: bool, doubt: Doubt) {
        if applies {
            self.doubts.push(doubt);
        }
    }

    /// Returns the amount in the field `price`, which only an application fills.
    pub fn price(&self) -> Option<&Money> {
        if let Some(Field::Money(price)) = self.fields.get("price") { Some(price) } else { None }
    }

    /// Returns the fingerprint of its item, which lacks only the title. See [`Fingerprint::without_values`].
    pub(crate) fn fingerprint(&self, blanked: &[String]) -> Fingerprint {
        self.fields.0.iter().fold(Fingerprint::new(self.url), |hash, (name, field)| match field {
            _ if blanked.iter().any(|it| it == name) => hash.text(name, ""),
            Field::Text(text) => hash.text(name, text),
            Field::Money(Money { amount, currency }) => hash.money(name, amount, currency),
            Field::Other(value) => hash.value(name, value),
        })
    }

    pub(crate) fn summary(&self, detail_fields: &[String]) -> ItemSummary {
        let text = |name: &str| self.text(name);
        ItemSummary::new(hex::encode(self.id), self.title, self.price().cloned(), detail_fields, text)
    }

    /// Returns a hash of its title and of the fields that tell variants apart.
    pub(crate) fn name_hash(&self, detail_fields: &[String]) -> u32 {
        let details = detail_fields.iter().map(|name| self.text(name).unwrap_or_default());
        details.fold(Fingerprint::new(""), |hash, detail| hash.text("", detail)).finish(self.title) as u32
    }

    /// Returns a hash of its title and its price.
    pub(crate) fn offer_hash(&self) -> i64 {
        let hash = Fingerprint::new("");
        self.price()
            .into_iter()
            .fold(hash, |hash, price| hash.money("", &price.amount, &price.currency))
            .finish(self.title)
    }

    /// Returns its item, without a time.
    pub(crate) fn into_item(self, feed: &str) -> Item {
        let value = |field| match field {
            Field::Text(text) => text.into(),
            Field::Money(money) => json!(money),
            Field::Other(value) => value,
        };
        let fields = self.fields.0.into_iter().map(|(name, field)| (name.to_owned(), value(field))).collect();
        let url = self.url.to_owned();
        let title = self.title.to_owned();
        Item { id: hex::encode(self.id), site: feed.to_owned(), url, title, fields, scraped_at_ms: 0 }
    }

    fn text(&self, field: &str) -> Option<&str> {
        match self.fields.get(field)? {
            Field::Text(text) => Some(text),
            Field::Other(value) => value.as_str(),
            Field::Money(_) => None,
        }
    }
}
