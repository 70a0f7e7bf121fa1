//! Compares the tables of docs/limits.md with the constants of the source and the defaults of the settings.

use super::{markdown::Page, reader::Place};

/// A row names a setting, or a constant with a link to its file.
pub(crate) fn every_limit_is_that_of_the_source() {
    let settings = Place::new().run("symphony config example");
    let page = Page::read("docs/limits.md");
    let rows = page.rows();
    assert!(rows.len() > 30, "{rows:?}");
    for row in rows {
        let [what, limit, _, source] = row.as_slice() else { panic!("{row:?}") };
        let name = source.split('`').nth(1).expect(source);
        let file = source.split_once("](../").map(|(_, link)| Page::read(link.trim_end_matches(')')));
        let definitions = match (&file, name.rsplit_once('.')) {
            (Some(file), _) => definitions(&file.text, &format!("const {name}:"), ";"),
            (None, Some((_, key))) => definitions(&settings, &format!("{key} = "), "\n"),
            (None, None) => panic!("{what}: {name} has no link to its file"),
        };
        let agrees = definitions.iter().any(|definition| evaluate(definition) == quantity(limit));
        assert!(agrees, "{what}: the page says {limit}, but {source} is {definitions:?}");
    }
}

/// Returns each text between `start` and `end`, without a type before the equals sign.
fn definitions<'a>(text: &'a str, start: &str, end: &str) -> Vec<&'a str> {
    text.split(start).skip(1).filter_map(|rest| rest.split(end).next()?.rsplit('=').next()).collect()
}

/// Returns the value of `1,200 bytes` or `8 MiB`. Times keep the unit that they have in the source.
fn quantity(text: &str) -> u64 {
    let (number, unit) = text.split_once(' ').unwrap_or((text, ""));
    let factor = match unit {
        "" | "bytes" | "s" | "days" => 1,
        "KiB" => 1 << 10,
        "MiB" => 1 << 20,
        "GiB" => 1 << 30,
        _ => panic!("unknown unit: {text}"),
    };
    number.replace(',', "").parse::<u64>().unwrap() * factor
}

/// Returns the value of `8 << 20`, or else the product of all numbers, as in `8 * 1024` and `Duration::from_secs(30)`.
fn evaluate(expression: &str) -> u64 {
    if let Some((number, bits)) = expression.split_once("<<") {
        return evaluate(number) << evaluate(bits);
    }
    let digits = expression.replace('_', "");
    let numbers = digits.split(|letter: char| !letter.is_ascii_alphanumeric()).filter_map(|word| word.parse().ok());
    numbers.reduce(u64::saturating_mul).unwrap_or_default()
}
