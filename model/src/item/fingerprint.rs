//! A number that tells whether two states of an item have the same content.

use std::hash::Hasher as _;

use serde_json::Value;
use siphasher::sip::SipHasher13;

use super::Item;

/// The hash of an item's address, fields and title. Add the fields in the order of their names.
///
/// The database stores it. If it were computed differently, each feed would compare all its rows in full.
#[derive(Clone)]
pub struct Fingerprint(SipHasher13);

impl Fingerprint {
    /// Returns the fingerprint of an item.
    pub fn of(item: &Item) -> i64 {
        Self::without_values(item, &[])
    }

    /// Returns the fingerprint of an item, in which the `blanked` fields count as empty texts.
    pub fn without_values(item: &Item, blanked: &[String]) -> i64 {
        let add = |hash: Self, (name, value): (&String, _)| {
            if blanked.contains(name) { hash.text(name, "") } else { hash.value(name, value) }
        };
        item.fields.iter().fold(Self::new(&item.url), add).finish(&item.title)
    }

    /// Begins with the address.
    pub fn new(url: &str) -> Self {
        Self(SipHasher13::new()).add(&[url])
    }

    /// Adds a field that is text.
    #[must_use]
    pub fn text(self, name: &str, text: &str) -> Self {
        self.add(&[name, text])
    }

    /// Adds a field that is money.
    #[must_use]
    pub fn money(self, name: &str, amount: &str, currency: &str) -> Self {
        self.add(&[name, amount, currency])
    }

    /// Adds any field.
    #[must_use]
    pub fn value(self, name: &str, value: &Value) -> Self {
        match (value, value.get("amount"), value.get("currency")) {
            (Value::String(text), ..) => self.text(name, text),
            (Value::Object(members), Some(Value::String(amount)), Some(Value::String(currency)))
                if members.len() == 2 =>
            {
                self.money(name, amount, currency)
            }
            // The two empty texts tell such a value from a text, which has two parts, and from money, which has three.
            _ => self.add(&[name, &value.to_string(), "", ""]),
        }
    }

    /// Ends with the title.
    pub fn finish(self, title: &str) -> i64 {
        self.add(&[title]).0.finish().cast_signed()
    }

    /// Adds some texts, with the byte 0xfe after each and 0xff after all. UTF-8 has neither byte, so no text can
    /// imitate them.
    fn add(mut self, texts: &[&str]) -> Self {
        for text in texts {
            self.0.write(text.as_bytes());
            self.0.write_u8(0xfe);
        }
        self.0.write_u8(0xff);
        self
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use serde_json::json;

    use super::*;

    #[test]
    fn a_stored_fingerprint_keeps_its_value() {
        let price = json!({"amount": "12.50", "currency": "EUR"});
        let fields = json!({"availability": "in_stock", "name": "Saw", "price": price, "sku": "A1", "stock": 7});
        let item = json!({"id": "a", "site": "s", "url": "", "title": "Saw", "fields": fields, "scraped_at_ms": 1});
        assert_eq!(Fingerprint::of(&serde_json::from_value(item).unwrap()), -6_120_015_673_017_149_406);
    }

    #[test]
    fn every_difference_shows() {
        let money = json!({"amount": "1", "currency": "EUR"});
        let values = [json!("1"), json!(1), json!(["1"]), json!(""), json!(null), json!(money.to_string()), money];
        let mut seen = HashSet::new();
        for (url, title, name) in [("", "", "ab"), ("a", "", "b"), ("", "a", "b"), ("", "", "b")] {
            for value in &values {
                let item = json!({"id": "a", "site": "s", "url": url, "title": title, "fields": {name: value}, "scraped_at_ms": 1});
                assert!(seen.insert(Fingerprint::of(&serde_json::from_value(item.clone()).unwrap())), "{item}");
            }
        }
    }
}
