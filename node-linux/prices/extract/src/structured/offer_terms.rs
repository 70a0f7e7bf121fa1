//! The terms of an offer or a price in schema.org: who pays it, when, and for what.

use serde_json::Value;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::json_ld::{list, term, types};
use crate::entry::Terms;

impl Terms {
    /// Returns the terms of an offer or a price specification.
    pub(crate) fn from_offer(node: &Value) -> Self {
        let says =
            |key, words: &[&str]| text(node, key).is_some_and(|it| words.iter().any(|word| term(it).contains(word)));
        let quantity = first(node, "referencequantity").filter(|it| !is_one_piece(it));
        let is_pack = quantity.is_some_and(|it| it.get("valuereference").is_some());
        let is_other = ["validformembertier", "billingduration"].iter().any(|key| first(node, key).is_some())
            || says("pricecomponenttype", &["installment", "subscription", "downpayment", "fee"])
            || says("businessfunction", &["lease"])
            || types(node).iter().any(|it| it.contains("charge"));
        let is_other_time = ["validthrough", "pricevaliduntil"].iter().any(|key| is_past(node, key) == Some(true))
            || is_past(node, "validfrom") == Some(false)
                && text(node, "validfrom").is_none_or(|it| !it.starts_with(&today()));
        let reasons = [
            (is_other || (quantity.is_some() && !is_pack), Self::Other),
            (says("itemcondition", &["used", "refurbished", "damaged", "open"]), Self::Used),
            (least_quantity(node) > 1.0, Self::Bulk),
            (is_pack, Self::Pack),
            (is_other_time, Self::OtherTime),
        ];
        reasons.into_iter().find_map(|(holds, terms)| holds.then_some(terms)).unwrap_or_default()
    }
}

/// Returns the least number of pieces for which a price holds.
pub(crate) fn least_quantity(node: &Value) -> f64 {
    let quantity = first(node, "eligiblequantity");
    quantity.and_then(|it| number(it, "minvalue")).unwrap_or(1.0)
}

/// Returns whether a price includes the tax, if it says so.
pub(crate) fn includes_tax(node: &Value) -> Option<bool> {
    let value = first(node, "valueaddedtaxincluded")?;
    value.as_bool().or_else(|| term(value.as_str()?).parse().ok())
}

/// The units are the codes of UN/CEFACT for "one", "piece" and "each".
fn is_one_piece(quantity: &Value) -> bool {
    let unit = text(quantity, "unitcode").or(text(quantity, "unittext"));
    number(quantity, "value").is_none_or(|it| it == 1.0) && unit.is_none_or(|it| ["C62", "H87", "EA"].contains(&it))
}

/// Returns whether a time is over, or a whole day. Dates before 2000 are placeholders.
fn is_past(node: &Value, key: &str) -> Option<bool> {
    let text = text(node, key).filter(|it| it.starts_with('2') && it.get(4..5) == Some("-"))?;
    match OffsetDateTime::parse(text, &Rfc3339) {
        Ok(time) => Some(time < OffsetDateTime::now_utc()),
        Err(_) => Some(text.get(..10)? < today().as_str()),
    }
}

fn today() -> String {
    OffsetDateTime::now_utc().date().to_string()
}

fn first<'a>(node: &'a Value, key: &str) -> Option<&'a Value> {
    list(node.get(key)).first()
}

fn text<'a>(node: &'a Value, key: &str) -> Option<&'a str> {
    first(node, key).and_then(|it| it.get("@id").unwrap_or(it).as_str())
}

fn number(node: &Value, key: &str) -> Option<f64> {
    first(node, key).and_then(|it| it.as_f64().or_else(|| it.as_str()?.parse().ok()))
}
