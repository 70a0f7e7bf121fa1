//! Reads a target price as people type it.

use symphony_model::{item::Money, price::typed_amount, text::fold};

/// Signs and words, with the currencies that each may stand for.
const NAMES: [(&[&str], &[&str]); 14] = [
    (&["euro", "euros"], &["EUR"]),
    (&["$", "dollar", "dollars"], &["USD", "CAD", "AUD", "NZD", "SGD", "HKD", "TWD", "MXN", "ARS", "CLP", "COP"]),
    (&["us$"], &["USD"]),
    (&["r$"], &["BRL"]),
    (&["pound", "pounds"], &["GBP"]),
    (&["¥", "円", "元"], &["JPY", "CNY"]),
    (&["kr"], &["SEK", "NOK", "DKK", "ISK"]),
    (&["fr"], &["CHF"]),
    (&["zł", "zl"], &["PLN"]),
    (&["kč"], &["CZK"]),
    (&["ft"], &["HUF"]),
    (&["lei"], &["RON"]),
    (&["₺", "tl"], &["TRY"]),
    (&["₹", "rs"], &["INR"]),
];

/// Reads `50`, `€50`, `50 EUR` or `50,- zł` for a product whose price has this `currency`. The error says what to write.
pub fn parse_target(text: &str, currency: Option<&str>) -> Result<Money, String> {
    let text = [",-", ".-", ":-", ",–", ".–"]
        .iter()
        .fold(text.trim().to_owned(), |text, no_cents| text.replace(no_cents, ".00"));
    let amount = text.trim_matches(|char: char| !char.is_ascii_digit());
    let name = fold(text.replacen(amount, "", 1).trim());
    let is_named = |currency: &&str| {
        let own = NAMES.iter().filter(|(_, codes)| codes.contains(currency));
        name.is_empty() || own.flat_map(|(names, _)| *names).any(|known| fold(known) == name.trim_end_matches('.'))
    };

    let target = match currency.filter(is_named) {
        Some(currency) => Money { amount: typed_amount(amount)?, currency: currency.to_owned() },
        None if amount.is_empty() => {
            return Err(format!("{text:?} is no amount: write a number such as 199 or 199.99"));
        }
        None => text.parse()?,
    };
    match currency {
        Some("XXX") if target.currency != "XXX" => Err(format!("the shop names no currency, so write only {amount}")),
        Some(currency) if currency != target.currency => {
            Err(format!("the shop's price is in {currency}, and nothing is converted: give the target in {currency}"))
        }
        _ if target.micros() == Some(0) => Err("no price is below 0: leave it empty for no target".to_owned()),
        _ => Ok(target),
    }
}

/// Returns a target as a rule and a form have it.
pub fn target_text(target: &Money) -> String {
    // Three decimals would be taken for thousands.
    let has_three_decimals = target.amount.split_once('.').is_some_and(|(_, decimals)| decimals.len() == 3);
    format!("{}{} {}", target.amount, if has_three_decimals { "0" } else { "" }, target.currency)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_in_the_currency_of_its_product() {
        for (text, currency) in [
            ("50", "EUR"),
            ("€50", "EUR"),
            (" 50 eur", "EUR"),
            ("50,- €", "EUR"),
            ("50 Euro", "EUR"),
            ("$50", "CAD"),
            ("Fr. 50.–", "CHF"),
            ("50 zł", "PLN"),
        ] {
            let target = parse_target(text, Some(currency)).unwrap();
            assert!(target.is_same(&Money { amount: "50".into(), currency: currency.into() }), "{text}");
        }
        for text in ["$50", "50 USD", "10%", "1k", "-5", ".5", "0", "1.299", "cheap", "50 cents"] {
            assert!(parse_target(text, Some("EUR")).is_err(), "{text}");
        }
    }
}
