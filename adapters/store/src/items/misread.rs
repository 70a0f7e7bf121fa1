//! Items as releases up to 0.2.2 have read them: some of their numbers got other last digits.
//!
//! The inbox has hashes of such items. Without them, a message that is repeated after the upgrade would be a conflict.

use serde_json::{Number, Value};
use symphony_model::item::Item;

/// How a number was written before it was read.
type Writer = fn(&Number) -> String;

/// Returns the item after the manager's reading, and after the leader's. Publishers write the fewest digits, or 17.
pub(super) fn versions(item: &Item) -> impl Iterator<Item = Item> {
    let writers: [Writer; 2] = [Number::to_string, |number| format!("{:.16e}", number.as_f64().unwrap_or_default())];
    writers.into_iter().flat_map(|publisher| {
        let mut item = item.clone();
        [publisher, Number::to_string].into_iter().map(move |writer| {
            item.fields.values_mut().for_each(|value| misread(value, writer));
            item.clone()
        })
    })
}

fn misread(value: &mut Value, writer: Writer) {
    match value {
        Value::Number(number) if number.is_f64() => *value = round_twice(&writer(number)).into(),
        Value::Array(values) => values.iter_mut().for_each(|value| misread(value, writer)),
        Value::Object(members) => members.values_mut().for_each(|value| misread(value, writer)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// Converts the digits to a float, and then scales that, as serde_json does without its feature `float_roundtrip`.
fn round_twice(number: &str) -> Option<f64> {
    let (digits, exponent) = number.split_once('e').unwrap_or((number, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let fraction = fraction.trim_end_matches('0');
    let exponent = exponent.parse::<i32>().ok()? - i32::try_from(fraction.len()).ok()?;

    let digits: f64 = format!("{whole}{fraction}").parse().ok()?;
    let scale: f64 = format!("1e{}", exponent.abs()).parse().ok()?;
    Some(if exponent < 0 { digits / scale } else { digits * scale })
}
