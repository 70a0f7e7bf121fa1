//! Numbers and dates, as the style of their cell shows them.

use symphony_extract::locale::Sign;
use time::{Duration, macros::datetime};

use crate::cell::{Cell, NO_RESULT};

/// Whole numbers from here on have lost digits: a spreadsheet keeps 15.
const EXACT_MAX: f64 = 1e15;

/// What the style of a cell adds to its value.
#[derive(Clone, Copy, Default)]
pub(super) struct Style {
    pub(super) format: Format,
    pub(super) is_struck: bool,
}

/// What a number format adds to a number.
#[derive(Clone, Copy, Default)]
pub(super) struct Format {
    pub(super) sign: Option<Sign>,
    /// Digits to which it is filled with leading zeros.
    pub(super) digits: u8,
    pub(super) places: Option<u8>,
    pub(super) is_percent: bool,
    pub(super) is_date: bool,
}

/// The year from which a workbook counts its days.
#[derive(Clone, Copy, Default)]
pub(super) enum Epoch {
    #[default]
    Year1900,
    Year1904,
}

impl Format {
    /// Returns a format that a workbook need not define (ECMA-376, part 1, 18.8.30).
    pub(super) fn built_in(id: u32) -> Self {
        Self::parse(match id {
            1 | 3 | 5 | 6 | 37 | 38 | 41 | 42 => "0",
            2 | 4 | 7 | 8 | 39 | 40 | 43 | 44 => "0.00",
            9 | 10 => "0%",
            14..=22 | 27..=36 | 45..=47 | 50..=58 => "yyyy",
            _ => "",
        })
    }

    /// Reads a code such as `00000`, `#,##0.00 "€"` or `[$€-407] 0.00`.
    pub(super) fn parse(code: &str) -> Self {
        // What is shown as it is, and what stands for a part of the number.
        let mut shown = String::new();
        let mut pattern = String::new();
        let mut chars = code.chars().take(255);
        let mut has_condition = false;
        while let Some(char) = chars.next() {
            match char {
                // The formats of negative numbers follow.
                ';' => break,
                // These reserve the width of the next character, or fill the cell with it.
                '_' | '*' => drop(chars.next()),
                '\\' => shown.extend(chars.next()),
                '"' => shown.extend(chars.by_ref().take_while(|char| *char != '"')),
                '[' => {
                    let inside: String = chars.by_ref().take_while(|char| *char != ']').collect();
                    shown.extend(inside.strip_prefix('$').and_then(|rest| rest.split('-').next()));
                    has_condition |= inside.starts_with(['<', '>', '=']);
                }
                '0' | '#' | '?' | '.' | ',' => pattern.push(char),
                char => {
                    shown.push(char);
                    pattern.push(char.to_ascii_lowercase());
                }
            }
        }

        let is_digit = |char: char| "0#?".contains(char);
        let sign = Sign::whole(shown.replace(['.', ',', '\'', '-'], "").trim());
        let is_percent = pattern.contains('%') || shown.trim() == "%";
        // A comma after the digits divides by 1,000.
        let is_scaled = pattern.rsplit(is_digit).next().is_some_and(|end| end.starts_with(','));
        let is_plain =
            !has_condition && !is_percent && !is_scaled && !pattern.contains("e+") && !pattern.contains("/?");
        let fraction = pattern.split_once('.').map_or("", |(_, fraction)| fraction);
        let places = u8::try_from(fraction.matches(is_digit).count()).ok();

        // Only seconds have decimal places. "Standard" is the German name of the general format.
        let has_digits = pattern.split("ss.0").next().is_some_and(|start| start.contains(is_digit));
        let is_date = pattern.contains(['d', 'm', 'y', 'h', 's']) && !has_digits && !pattern.contains("standard");
        let positive = code.split(';').next().unwrap_or_default();
        let zeros = if positive.bytes().all(|byte| byte == b'0') { positive.len().min(30) } else { 0 };
        Self {
            sign,
            digits: u8::try_from(zeros).unwrap_or_default(),
            places: places.filter(|_| is_plain && pattern.contains(is_digit)),
            is_percent,
            is_date,
        }
    }
}

impl Style {
    /// Returns the cell of a number.
    pub(super) fn number(self, number: f64, epoch: Epoch) -> Cell {
        let Format { sign, digits, places, is_percent, is_date } = self.format;
        if let Some(text) = is_date.then(|| date(number, epoch)).flatten() {
            return self.text(&text);
        }
        let mut text = plain(number);
        if text.len() < digits.into() {
            text = format!("{text:0>digits$}", digits = usize::from(digits));
        }
        Cell { text, is_number: true, sign, places, is_percent, is_struck: self.is_struck, ..Cell::default() }
    }

    /// Returns the cell of a date as ISO 8601 writes it.
    pub(super) fn iso_date(self, text: &str) -> Cell {
        let text = text.split('.').next().unwrap_or_default().replace('T', " ");
        self.text(text.trim_end_matches('Z').trim_end_matches(" 00:00:00"))
    }

    pub(super) fn text(self, text: &str) -> Cell {
        Cell { is_struck: self.is_struck, ..Cell::from_text(text) }
    }

    /// Returns the cell of a formula without a result.
    pub(super) fn no_result(self) -> Cell {
        Cell { lacks_result: true, ..self.text(NO_RESULT) }
    }
}

/// Returns the 15 digits that a spreadsheet shows, which hide the errors of its arithmetic.
pub(crate) fn plain(number: f64) -> String {
    if number.abs() >= EXACT_MAX {
        return format!("{number:.5E}").replace('E', "E+");
    }
    let text = number.to_string();
    if text.len() <= 15 { text } else { format!("{number:.14e}").parse().unwrap_or(number).to_string() }
}

fn date(days: f64, epoch: Epoch) -> Option<String> {
    let start = match epoch {
        // Excel takes 1900 for a leap year.
        Epoch::Year1900 if days < 60.0 => datetime!(1899-12-31 0:00),
        Epoch::Year1900 => datetime!(1899-12-30 0:00),
        Epoch::Year1904 => datetime!(1904-01-01 0:00),
    };
    let time = start.checked_add(Duration::checked_seconds_f64((days * 86_400.0).round())?)?;
    let (hour, minute, second) = time.as_hms();
    Some(format!("{} {hour:02}:{minute:02}:{second:02}", time.date()).trim_end_matches(" 00:00:00").to_owned())
}
