//! Items as releases up to 0.2.2 have read them: some of their numbers got other last digits.
//!
//! The inbox has hashes of such items. Without them, a message that is repeated after the upgrade would be a conflict.

use serde_json::Value;
use symphony_model::item::Item;

/// The manager has read a message, and then the leader.
const READINGS_MAX: usize = 2;

/// Returns the item after each reading.
pub(super) fn versions(item: &Item) -> impl Iterator<Item = Item> {
    let mut item = item.clone();
    (0..READINGS_MAX).map(move |_| {
        item.fields.values_mut().for_each(misread);
        item.clone()
    })
}

fn misread(value: &mut Value) {
    match value {
        Value::Number(number) if number.is_f64() => *value = round_twice(&number.to_string()).into(),
        Value::Array(values) => values.iter_mut().for_each(misread),
        Value::Object(members) => members.values_mut().for_each(misread),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// Converts the digits to a float, and then scales that, as serde_json does without its feature `float_roundtrip`.
fn round_twice(number: &str) -> Option<f64> {
    let (digits, exponent) = number.split_once('e').unwrap_or((number, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let exponent = exponent.parse::<i32>().ok()? - i32::try_from(fraction.len()).ok()?;

    let digits: f64 = format!("{whole}{fraction}").parse().ok()?;
    let scale: f64 = format!("1e{}", exponent.abs()).parse().ok()?;
    Some(if exponent < 0 { digits / scale } else { digits * scale })
}
