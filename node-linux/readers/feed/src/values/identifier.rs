//! Reads article numbers and EANs, which spreadsheets often damage.

use symphony_extract::known_fields;

use crate::{
    cell::{Cell, EXACT_MAX, NOT_COMPUTED},
    refusal::excerpt,
};

/// The errors of spreadsheets that do not end in `!` or `?`.
const ERRORS: [&str; 7] = ["#N/A", "#NV", "#N/D", "#N/B", "#N/DISP", "#Н/Д", "#NA"];

/// Returns the text of an identifier, unless a spreadsheet has damaged it.
pub fn intact(cell: &Cell) -> Result<&str, String> {
    let text = cell.text.as_str();
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b','));
    let is_rounded = |(digits, power): (&str, &str)| {
        is_digits(digits)
            && power.strip_prefix('+').or(digits.contains(['.', ',']).then_some(power)).is_some_and(is_digits)
    };
    let is_float = cell.is_number && cell.exact.as_deref().is_none_or(serde_json::Value::is_f64);
    let is_too_long = is_float && text.parse().is_ok_and(|number: f64| number.abs() >= EXACT_MAX);
    if is_too_long || text.split_once(['E', 'e']).is_some_and(is_rounded) {
        return Err(lost_digits(text));
    }
    if cell.lacks_result {
        return Err(NOT_COMPUTED.to_owned());
    }

    if is_error(text) {
        return Err(format!("{:?} is an error of the spreadsheet: correct the cell", excerpt(text)));
    }
    Ok(text)
}

/// Returns whether a text is an error of a spreadsheet, such as `#REF!`.
pub(crate) fn is_error(text: &str) -> bool {
    let is_marked = text.starts_with('#') && (text.ends_with(['!', '?']) || text.starts_with("###"));
    is_marked || ERRORS.contains(&text) || text.starts_with("Err:5")
}

fn lost_digits(text: &str) -> String {
    format!(
        "{:?} has lost digits in a spreadsheet: format the column as text, and enter or export it again",
        excerpt(text)
    )
}

/// Returns the digits of a GTIN; none for a filler such as `-` or `0`.
pub fn gtin(cell: &Cell) -> Result<Option<String>, String> {
    let text = intact(cell)?;
    let digits = text
        .trim_end_matches(".00")
        .trim_end_matches(".0")
        .trim_end_matches(",00")
        .replace([' ', '-', '.', ',', '\''], "");
    if !digits.bytes().any(|byte| matches!(byte, b'1'..=b'9')) {
        return Ok(None);
    }

    // A spreadsheet drops the zeros at the start of a number.
    let filled = if (9..12).contains(&digits.len()) { format!("{digits:0>12}") } else { digits.clone() };
    match known_fields::gtin(&filled) {
        Some(number) => Ok(Some(number)),
        None if digits.len() >= 12 && digits.ends_with("000000") => Err(lost_digits(text)),
        None => Ok(Some(digits)),
    }
}
