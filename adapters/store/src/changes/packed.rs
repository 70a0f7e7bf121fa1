//! Writes changes so that each value is stored once. The view `changes` puts their JSON together again.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{Change, ChangeKind, ChangedValues, FieldChange, NumberChange, Offer},
    item::{Doubt, Money},
    stock::Stock,
};

use crate::query::value::{self, batch_row};
use crate::write::Write;

const INSERT: &str = "
    INSERT INTO changes_packed (id, kind, item_id, site, at_ms, old_at_ms, title, url, amount, old_amount, currency,
        price_field, other_fields, stock, detail, stored_at_ms)
    SELECT CAST(value ->> 0 AS BIGINT) AS id, value ->> 1 AS kind, value ->> 2 AS item_id, value ->> 3 AS site,
        CAST(value ->> 4 AS BIGINT) AS at_ms, CAST(value ->> 5 AS BIGINT) AS old_at_ms, value ->> 6 AS title,
        value ->> 7 AS url, value ->> 8 AS amount, value ->> 9 AS old_amount, value ->> 10 AS currency,
        value ->> 11 AS price_field, value ->> 12 AS other_fields, value ->> 13 AS stock, value ->> 14 AS detail, $2
    FROM jsonb_array_elements($1::jsonb)";

batch_row! {
    /// - `amount`, `old_amount`, `currency`: the price, and the old one if it has the same currency.
    /// - `price_field`: the field that has changed from that old price, or from nothing, to the price.
    /// - `other_fields`: the members of `fields` without that one, as JSON.
    /// - `stock`: the stock, if it is the same before and after.
    /// - `detail`: all other members as JSON, each after a comma.
    struct PackedChange<'a> for INSERT {
        id: i64,
        kind: ChangeKind,
        item_id: &'a str,
        site: &'a str,
        at_ms: i64,
        old_at_ms: Option<i64>,
        title: &'a str,
        url: &'a str,
        amount: Option<&'a str>,
        old_amount: Option<&'a str>,
        currency: Option<&'a str>,
        price_field: Option<&'a str>,
        other_fields: Option<String>,
        stock: Option<Stock>,
        detail: String,
    }
}

/// The members of [`ChangedValues`] that have no column.
#[derive(Serialize)]
struct Rest<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    old_title: &'a Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    old_url: &'a Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    old_price: Option<&'a Money>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stock: Option<Stock>,
    #[serde(skip_serializing_if = "Option::is_none")]
    old_stock: Option<Stock>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    undercuts: &'a [Offer],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    undercut_by: &'a [Offer],
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    doubts: &'a BTreeMap<String, Doubt>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    numbers: &'a BTreeMap<String, NumberChange>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    other_units: &'a [String],
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    no_longer_sold_out: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    reading_changed: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    correction: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    retired: bool,
}

/// Returns the argument of [`insert`].
pub(super) fn rows(changes: &[Change]) -> Result<String, DatabaseError> {
    value::rows(&changes.iter().map(pack).collect::<Result<Vec<_>, _>>()?)
}

pub(super) async fn insert(write: &mut Write, rows: String) -> Result<(), DatabaseError> {
    write.session.write_large_rows(INSERT, rows, &[&write.now_ms]).await
}

fn pack(
    Change { id, kind, item_id, site, at_ms, stored_at_ms: _, values }: &Change,
) -> Result<PackedChange<'_>, DatabaseError> {
    let ChangedValues {
        title,
        url,
        old_title,
        old_url,
        fields,
        price,
        old_price,
        stock,
        old_stock,
        old_at_ms,
        undercuts,
        undercut_by,
        doubts,
        numbers,
        other_units,
        no_longer_sold_out,
        reading_changed,
        correction,
        late: _,
        retired,
    } = values;
    let price = price.as_ref();
    let same_stock = stock.filter(|_| stock == old_stock);
    let old = old_price.as_ref().filter(|old| price.is_some_and(|price| price.currency == old.currency));
    // The view writes an amount as text.
    let in_text = |value: &Value| Money::of(value).filter(|_| value.get("amount").is_some_and(Value::is_string));
    let is = |value: &Option<Value>, money: Option<&Money>| value.as_ref().map(in_text) == money.cloned().map(Some);
    let is_price = |field: &FieldChange| price.is_some() && is(&field.new, price) && is(&field.old, old);
    let price_field = fields.iter().find(|(_, field)| is_price(field)).map(|(name, _)| name.as_str());
    let other_fields = match price_field {
        Some(price_field) => {
            members(&fields.iter().filter(|(name, _)| *name != price_field).collect::<BTreeMap<_, _>>())?
        }
        None => members(fields)?,
    };
    let [stock, old_stock] = [stock, old_stock].map(|stock| stock.filter(|_| same_stock.is_none()));
    let old_price = old_price.as_ref().filter(|_| old.is_none());
    let rest = Rest {
        old_title,
        old_url,
        old_price,
        stock,
        old_stock,
        undercuts,
        undercut_by,
        doubts,
        numbers,
        other_units,
        no_longer_sold_out: *no_longer_sold_out,
        reading_changed: *reading_changed,
        correction: *correction,
        retired: *retired,
    };
    Ok(PackedChange {
        id: *id,
        kind: *kind,
        item_id,
        site,
        at_ms: *at_ms,
        old_at_ms: *old_at_ms,
        title,
        url,
        amount: price.map(|price| &*price.amount),
        old_amount: old.map(|old| &*old.amount),
        currency: price.map(|price| &*price.currency),
        price_field,
        other_fields,
        stock: same_stock,
        detail: members(&rest)?.map(|members| format!(",{members}")).unwrap_or_default(),
    })
}

/// Returns the JSON of an object without its braces; none if it is empty.
fn members(object: &impl Serialize) -> Result<Option<String>, DatabaseError> {
    let mut json = value::json(object)?;
    json.pop();
    json.remove(0);
    Ok(Some(json).filter(|members| !members.is_empty()))
}
