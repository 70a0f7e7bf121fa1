//! Decides which items are offers of one product.
//!
//! Offers with the same key are one product. An offer's key is the first that it has of: a user's choice, a
//! [global](gtin::is_global) GTIN, and the *MPN*, which here is the brand with the manufacturer's part number.
//!
//! An offer with both a GTIN and an MPN *links* them. If shop A lists GTIN 1 with "acme x7", and shop B only "acme x7", then
//! B's offer joins GTIN 1. If shop C lists GTIN 2 with "acme x7" too, that link is void, because sizes often share an MPN.
//!
//! A GTIN matches in any of its lengths. Numbers with a wrong check digit, placeholders, coupon codes and a firm's
//! internal EANs, which begin with 02, 04 or 2, match nothing. Brand and manufacturer's number ignore case, separators
//! and legal forms.

use std::collections::HashMap;

use serde::Deserialize;
use serde_json::Value;
use symphony_model::{
    gtin,
    item::Item,
    text::{fnv, fold},
};

/// Names of the fields with a brand, without spaces and signs, the best first.
const BRAND_FIELDS: [&str; 12] = [
    "brand",
    "brandname",
    "marke",
    "marque",
    "marca",
    "merk",
    "manufacturer",
    "manufacturername",
    "hersteller",
    "herstellername",
    "fabricant",
    "fabricante",
];

/// The same for the manufacturer's part number.
const NUMBER_FIELDS: [&str; 14] = [
    "mpn",
    "manufacturerpartnumber",
    "manufacturerpartno",
    "manufacturernumber",
    "manufacturersnumber",
    "mfrpartnumber",
    "mfrpartno",
    "mfgpartnumber",
    "herstellernummer",
    "herstellernr",
    "herstellerartikelnummer",
    "herstellerartnr",
    "referencefabricant",
    "referenciafabricante",
];

/// What lists write for a product without a brand.
const NO_BRANDS: [&str; 18] = [
    "diverse",
    "doesnotapply",
    "eigenmarke",
    "generic",
    "generique",
    "keine",
    "markenlos",
    "na",
    "nobrand",
    "noname",
    "none",
    "null",
    "oem",
    "other",
    "sonstige",
    "unbranded",
    "unknown",
    "various",
];

/// The legal forms that only some lists add to a brand.
const LEGAL_FORMS: [&str; 9] = ["ag", "bv", "co", "corp", "gmbh", "inc", "kg", "llc", "ltd"];

/// Longest brand and number together, in bytes. They are a part of an index.
const MPN_SIZE_MAX: usize = 120;

/// What an item is matched by. Each is a key, and the three kinds of keys never equal each other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Numbers {
    /// The key that a user has given it.
    pub joined: Option<String>,
    /// See [`gtin::from_item`].
    pub gtin: Option<String>,
    /// Brand and manufacturer's number, with a space between them.
    pub mpn: Option<String>,
}

/// The key and the link of an offer as hashes, so that a table of all offers is small.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Marks {
    key: u64,
    /// The hash of the MPN that is linked to this key; 0 if there is none.
    link: u64,
}

/// The links of a set of offers. It finds the product of each of them.
#[derive(Debug, Default)]
pub struct Matching {
    /// The GTIN of each manufacturer's number; none if it has several.
    links: HashMap<u64, Option<u64>>,
}

impl Numbers {
    /// Returns the numbers in an item's fields.
    pub fn from_item(item: &Item, joined: Option<String>) -> Self {
        Self { joined, gtin: gtin::from_item(item), mpn: mpn(item) }
    }

    /// Returns the key that decides; none if the item matches nothing.
    pub fn key(&self) -> Option<&str> {
        self.joined.as_deref().or_else(|| self.global_gtin()).or(self.mpn.as_deref())
    }

    /// Returns its manufacturer's number, if that leads other items to its GTIN.
    pub fn link(&self) -> Option<&str> {
        self.mpn.as_deref().filter(|_| self.global_gtin().is_some_and(|gtin| Some(gtin) == self.key()))
    }

    /// Returns the marks of the item with this id. Without a key, it is a product of its own.
    pub fn marks(&self, item_id: &str) -> Marks {
        // The hash of an id is inverted, so that an id which reads like a GTIN does not match that GTIN.
        let key = self.key().map_or_else(|| !fnv(item_id.as_bytes()), |key| fnv(key.as_bytes()));
        Marks { key, link: self.link().map_or(0, |link| fnv(link.as_bytes())) }
    }

    fn global_gtin(&self) -> Option<&str> {
        self.gtin.as_deref().filter(|gtin| gtin::is_global(gtin))
    }
}

impl Matching {
    /// Returns a number that all offers of one product share.
    pub fn product(&self, marks: Marks) -> u64 {
        self.links.get(&marks.key).copied().flatten().unwrap_or(marks.key)
    }
}

impl FromIterator<Marks> for Matching {
    fn from_iter<I: IntoIterator<Item = Marks>>(all: I) -> Self {
        let mut links = HashMap::new();
        for Marks { key, link } in all.into_iter().filter(|marks| marks.link != 0) {
            let gtin = links.entry(link).or_insert(Some(key));
            if *gtin != Some(key) {
                *gtin = None;
            }
        }
        Self { links }
    }
}

/// Returns a key that no other item has.
pub fn new_key(item_id: &str, now_ms: i64) -> String {
    format!("chosen-{now_ms}-{:x}", fnv(item_id.as_bytes()))
}

/// Returns whether a key is a [`new_key`].
pub fn is_chosen(key: &str) -> bool {
    key.starts_with("chosen-")
}

/// Returns whether a key is a [`Numbers::mpn`].
pub fn is_mpn(key: &str) -> bool {
    key.contains(' ')
}

/// Returns the [`Numbers::mpn`] of an item; none if a part is missing or a filler.
pub fn mpn(item: &Item) -> Option<String> {
    let number = field(item, &NUMBER_FIELDS)?;
    // Separators differ between lists, but `1.5` is not `15`, and `S21+` is not `S21`.
    let has_fraction = number.matches(['.', ',']).count() == 1;
    let is_kept = |char: &char| char.is_alphanumeric() || *char == '+' || (has_fraction && *char == '.');
    let number: String = number.replace(',', ".").chars().filter(is_kept).collect();
    let is_filler = number.len() < 3
        || !number.contains(|char: char| char.is_ascii_digit())
        || "1234567890".starts_with(&number)
        || number.chars().all(|char| number.starts_with(char));
    let brand = field(item, &BRAND_FIELDS)?;
    let mut words: Vec<_> = brand.split(|char: char| !char.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    while words.len() > 1 && words.pop_if(|word| LEGAL_FORMS.contains(word)).is_some() {}
    let brand = words.concat();
    let is_brand = brand.contains(char::is_alphabetic) && !NO_BRANDS.contains(&brand.as_str());
    Some(format!("{brand} {number}")).filter(|mpn| is_brand && !is_filler && mpn.len() <= MPN_SIZE_MAX)
}

/// Returns the folded text of the first of these fields that an item has.
fn field(item: &Item, names: &[&str]) -> Option<String> {
    let place = |own: &str| {
        let letters = || own.bytes().filter(u8::is_ascii_alphanumeric).map(|byte| byte.to_ascii_lowercase());
        names.iter().position(|name| name.bytes().eq(letters()))
    };
    match item.fields.iter().filter_map(|(name, value)| Some((place(name)?, value))).min_by_key(|(place, _)| *place)?.1
    {
        Value::String(text) => Some(fold(text)),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn numbers(fields: Value) -> Numbers {
        let item = json!({"id": "a", "site": "s", "url": "u", "title": "t", "fields": fields, "scraped_at_ms": 1});
        Numbers::from_item(&serde_json::from_value(item).unwrap(), None)
    }

    /// Returns for each item the place of the first with its product.
    fn groups(all: &[Numbers]) -> Vec<usize> {
        let marks: Vec<_> = all.iter().enumerate().map(|(id, numbers)| numbers.marks(&id.to_string())).collect();
        let matching: Matching = marks.iter().copied().collect();
        let first = |own: &Marks| marks.iter().position(|it| matching.product(*it) == matching.product(*own)).unwrap();
        marks.iter().map(first).collect()
    }

    #[test]
    fn a_manufacturers_number_matches_in_any_spelling_but_only_with_its_brand() {
        let all = [
            json!({"brand": "Würth", "mpn": "AB-12 34"}),
            json!({"hersteller": "WURTH GmbH & Co. KG", "hersteller_nr": "ab1234"}),
            json!({"brand": "Other Works", "mpn": "AB1234"}),
            json!({"mpn": "AB1234"}),
            json!({"brand": "Würth", "mpn": "AB12.34"}),
            json!({"brand": "Würth", "mpn": "AB1234+"}),
            json!({"brand": "Würth", "sku": "AB1234"}),
        ];
        assert_eq!(groups(&all.map(numbers)), [0, 0, 2, 3, 4, 5, 6]);
    }

    #[test]
    fn fillers_and_a_firms_own_numbers_match_nothing() {
        let numbers_of_acme =
            ["n/a", "Does not apply", "0000", "12345", "-"].map(|mpn| json!({"brand": "Acme", "mpn": mpn}));
        let brands = ["No Name", "N/A", "-", "0"].map(|brand| json!({"brand": brand, "mpn": "A100"}));
        for fields in numbers_of_acme.into_iter().chain(brands).chain([json!({"gtin": "2000000000015"})]) {
            assert_eq!(numbers(fields.clone()).key(), None, "{fields}");
        }
    }

    #[test]
    fn a_manufacturers_number_leads_to_its_gtin_unless_it_has_several() {
        let with = |gtin: &str| numbers(json!({"gtin": gtin, "brand": "Acme", "mpn": "A100"}));
        let mut all = vec![numbers(json!({"ean": "0036000291452"})), with("036000291452"), with("")];
        assert_eq!(groups(&all), [0, 0, 0]);
        all.push(with("4006381333931"));
        assert_eq!(groups(&all), [0, 0, 2, 3]);
        all[3].joined = Some(new_key("3", 1));
        assert_eq!(groups(&all), [0, 0, 0, 3]);
    }
}
