//! The currencies of ISO 4217, and the countries that use them.

use std::{fmt, str::FromStr};

use thiserror::Error;

use super::Separator;

/// A currency of ISO 4217.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Currency(pub(super) &'static str);

/// A text that is no code of ISO 4217.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("`{0}` is not a currency; use a code of ISO 4217, such as EUR or USD")]
pub struct UnknownCurrency(String);

impl Currency {
    /// `XXX`, the code for "no currency".
    pub const UNKNOWN: Self = Self("XXX");

    /// Returns the code, such as `EUR`.
    pub fn code(self) -> &'static str {
        self.0
    }

    /// Returns the currency of a country of ISO 3166, such as `ca`.
    pub(super) fn from_country(country: &str) -> Option<Self> {
        let country = Some(country.to_ascii_uppercase()).filter(|it| it.len() == 2 && !it.starts_with('X'))?;
        let shared = SHARED.iter().find(|(_, countries)| countries.split(' ').any(|it| it == country));
        // Every other code starts with its country.
        shared.map(|(code, _)| code).or_else(|| CODES.iter().find(|code| code.starts_with(&country))).copied().map(Self)
    }

    /// Returns the number of decimal digits.
    pub fn minor_digits(self) -> usize {
        match self.0 {
            "CLP" | "ISK" | "JPY" | "KRW" | "PYG" | "UGX" | "VND" | "XAF" | "XOF" | "XPF" => 0,
            "BHD" | "IQD" | "JOD" | "KWD" | "LYD" | "OMR" | "TND" => 3,
            _ => 2,
        }
    }

    /// Returns whether the unit is worth so little that prices have no fractions.
    pub fn has_whole_prices(self) -> bool {
        self.minor_digits() == 0
            || matches!(self.0, "COP" | "HUF" | "IDR" | "IQD" | "IRR" | "KZT" | "LAK" | "LBP" | "MNT" | "UZS")
    }

    /// Returns the decimal separator in the currency's country. The countries of the euro have both.
    pub(crate) fn separator(self) -> Option<Separator> {
        match self.0 {
            "EUR" | "XXX" => None,
            "ARS" | "AZN" | "BAM" | "BGN" | "BOB" | "BRL" | "BYN" | "CRC" | "CZK" | "DKK" | "DZD" | "GEL" | "LYD"
            | "MAD" | "MDL" | "MKD" | "NOK" | "PLN" | "RON" | "RSD" | "RUB" | "SEK" | "TND" | "TRY" | "UAH" | "UYU"
            | "VES" => Some(Separator::Comma),
            _ => Some(Separator::Point),
        }
    }
}

impl FromStr for Currency {
    type Err = UnknownCurrency;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let upper = || text.trim().bytes().map(|byte| byte.to_ascii_uppercase());
        let code = CODES.binary_search_by(|code| code.bytes().cmp(upper())).ok().and_then(|at| CODES.get(at));
        code.copied().map(Self).ok_or_else(|| UnknownCurrency(text.to_owned()))
    }
}

impl fmt::Display for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

/// Currencies and the countries that use them, if the code does not start with the country.
const SHARED: &[(&str, &str)] = &[
    ("EUR", "AD AT AX BE BG CY DE EE ES EU FI FR GF GP GR HR IE IT LT LU LV MC ME MQ MT NL PT RE SI SK SM VA YT"),
    ("USD", "EC GU PA PR SV TL VI"),
    ("GBP", "UK GG IM JE"),
    ("CHF", "LI"),
    ("DKK", "FO GL"),
    ("XAF", "CF CG CM GA GQ TD"),
    ("XCD", "AG DM GD KN LC VC"),
    ("XOF", "BF BJ CI GW ML NE SN TG"),
    ("XPF", "NC PF WF"),
];

/// Current codes of ISO 4217, sorted.
pub(super) const CODES: &[&str] = &[
    "AED", "AFN", "ALL", "AMD", "AOA", "ARS", "AUD", "AWG", "AZN", "BAM", "BBD", "BDT", "BGN", "BHD", "BIF", "BMD",
    "BND", "BOB", "BRL", "BSD", "BTN", "BWP", "BYN", "BZD", "CAD", "CDF", "CHF", "CLP", "CNY", "COP", "CRC", "CUP",
    "CVE", "CZK", "DJF", "DKK", "DOP", "DZD", "EGP", "ERN", "ETB", "EUR", "FJD", "FKP", "GBP", "GEL", "GHS", "GIP",
    "GMD", "GNF", "GTQ", "GYD", "HKD", "HNL", "HTG", "HUF", "IDR", "ILS", "INR", "IQD", "IRR", "ISK", "JMD", "JOD",
    "JPY", "KES", "KGS", "KHR", "KMF", "KPW", "KRW", "KWD", "KYD", "KZT", "LAK", "LBP", "LKR", "LRD", "LSL", "LYD",
    "MAD", "MDL", "MGA", "MKD", "MMK", "MNT", "MOP", "MRU", "MUR", "MVR", "MWK", "MXN", "MYR", "MZN", "NAD", "NGN",
    "NIO", "NOK", "NPR", "NZD", "OMR", "PAB", "PEN", "PGK", "PHP", "PKR", "PLN", "PYG", "QAR", "RON", "RSD", "RUB",
    "RWF", "SAR", "SBD", "SCR", "SDG", "SEK", "SGD", "SHP", "SLE", "SOS", "SRD", "SSP", "STN", "SYP", "SZL", "THB",
    "TJS", "TMT", "TND", "TOP", "TRY", "TTD", "TWD", "TZS", "UAH", "UGX", "USD", "UYU", "UZS", "VES", "VND", "VUV",
    "WST", "XAF", "XCD", "XCG", "XOF", "XPF", "YER", "ZAR", "ZMW", "ZWG",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_found_in_any_case() {
        for code in CODES {
            assert_eq!(format!(" {} ", code.to_lowercase()).parse(), Ok(Currency(code)));
        }
    }
}
