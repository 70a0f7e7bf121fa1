//! Signs, words and codes that name currencies.

use std::{cmp::Reverse, collections::HashMap, sync::LazyLock};

use super::currency::{CODES, Currency};
use crate::line::{is_gap, is_letter};

/// A sign, word or code beside an amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sign {
    /// The codes of the currencies that use it, the usual one first.
    codes: &'static str,
    /// Whether it also has another meaning, like `ALL` or `R`.
    pub(crate) weak: bool,
}

impl Sign {
    /// Returns the sign that a text consists of.
    pub fn whole(text: &str) -> Option<Self> {
        let ending = || Self::ending(text).filter(|(_, rest)| rest.is_empty());
        Self::starting(text).filter(|(_, rest)| matches!(*rest, "" | ")")).or_else(ending).map(|(sign, _)| sign)
    }

    /// Returns whether it also has another meaning, like `ALL` or `R`.
    pub fn is_weak(self) -> bool {
        self.weak
    }

    /// Returns the sign at the start of a text, and the rest.
    pub(crate) fn starting(text: &str) -> Option<(Self, &str)> {
        let (sign, rest) = symbol_at_start(text)?;
        // `$ CA`, `$ (CAD)` and `CAD $`
        let next = rest.trim_start_matches(|c| is_gap(c) || c == '(');
        let longer = symbol_at_start(next)
            .and_then(|(other, rest)| Some((sign.with(other)?, rest)))
            .or_else(|| sign.before_country(next));
        let starts_amount = |rest: &str| rest.trim_start_matches(is_gap).starts_with(|c: char| c.is_ascii_digit());
        longer.filter(|(_, rest)| !starts_amount(rest)).or(Some((sign, rest)))
    }

    /// Returns the sign at the end of a text, and the text before it.
    pub(crate) fn ending(text: &str) -> Option<(Self, &str)> {
        let (sign, rest) = symbol_at_end(text)?;
        // `CAD $`, `$CAD` and `AU $`
        let previous = rest.trim_end_matches(is_gap);
        let longer = symbol_at_end(previous).and_then(|(other, rest)| Some((sign.with(other)?, rest))).or_else(|| {
            let (rest, country) = previous.split_at_checked(previous.len().checked_sub(2)?)?;
            Some((sign.in_country(country).filter(|_| !rest.ends_with(is_letter))?, rest))
        });
        // `C $5` is Canadian, but not in `Vitamin C $5`.
        let letter = || {
            let rest =
                previous.strip_suffix(['C', 'R']).filter(|rest| !rest.trim_end().ends_with(char::is_alphanumeric))?;
            let symbol = if previous.ends_with('C') { "c$" } else { "r$" };
            Some((symbol_at_end(symbol).filter(|_| text.ends_with('$'))?.0, rest))
        };
        longer.or_else(letter).or(Some((sign, rest)))
    }

    /// Returns what this sign means before a country, as in `$5 US`, and the text after the country.
    pub(crate) fn before_country(self, text: &str) -> Option<(Self, &str)> {
        let (country, rest) = text.split_at_checked(2).filter(|(_, rest)| !rest.starts_with(is_letter))?;
        Some((self.in_country(country)?, rest))
    }

    /// Returns the code of a currency as a sign.
    pub fn from_currency(currency: Currency) -> Self {
        Self { codes: currency.0, weak: false }
    }

    /// Returns the sign of the one currency that two signs name together, as in `$5 CAD`.
    pub(crate) fn with(self, other: Self) -> Option<Self> {
        let narrow = |wide: Self, exact: Self| exact.only_currency().filter(|it| wide.stands_for(*it));
        narrow(self, other).or_else(|| narrow(other, self)).map(Self::from_currency)
    }

    /// Returns whether a currency uses this sign.
    pub fn stands_for(self, currency: Currency) -> bool {
        self.codes.contains(currency.0)
    }

    /// Returns the currency if no other uses this sign.
    pub fn only_currency(self) -> Option<Currency> {
        (self.codes.len() == 3).then_some(Currency(self.codes))
    }

    /// Returns the currency that the sign means if nothing else is known.
    pub fn usual_currency(self) -> Currency {
        self.codes.get(..3).map_or(Currency::UNKNOWN, Currency)
    }

    fn in_country(self, country: &str) -> Option<Self> {
        let code = self.codes.split(' ').find(|code| code.starts_with(country) && COUNTRIES.contains(&country))?;
        Some(Self::from_currency(Currency(code)))
    }
}

/// Returns whether a text has the sign, word or code of a currency. Those with another meaning, like `ALL` or `R`,
/// count only beside a digit.
pub fn has_currency(text: &str) -> bool {
    let mut previous = ' ';
    text.char_indices().any(|(at, c)| {
        let in_word = is_letter(std::mem::replace(&mut previous, c)) && is_letter(c);
        if in_word || c.is_ascii_digit() || c.is_whitespace() {
            return false;
        }
        let (before, rest) = text.split_at(at);
        // Lines have the narrow forms of these signs.
        matches!(c, '￥' | '＄' | '￡' | '￦')
            || symbol_at_start(rest).is_some_and(|(sign, after)| {
                !sign.weak
                    || before.trim_end().ends_with(char::is_numeric)
                    || after.trim_start().starts_with(char::is_numeric)
            })
    })
}

fn symbol_at_start(text: &str) -> Option<(Sign, &str)> {
    INDEX.by_first.get(&lower(text.chars().next()?))?.iter().find_map(|&(symbol, sign)| {
        let (_, rest) = text.split_at_checked(symbol.len()).filter(|(start, _)| matches_symbol(start, symbol))?;
        if !symbol.ends_with(is_letter) {
            return Some((sign, rest));
        }
        (!rest.starts_with(is_letter)).then(|| (sign, rest.strip_prefix('.').unwrap_or(rest)))
    })
}

fn symbol_at_end(text: &str) -> Option<(Sign, &str)> {
    let text = text.strip_suffix('.').map_or(text, |it| it.trim_end_matches(is_gap));
    INDEX.by_last.get(&lower(text.chars().next_back()?))?.iter().find_map(|&(symbol, sign)| {
        let (rest, end) = text.split_at_checked(text.len().checked_sub(symbol.len())?)?;
        let in_word = symbol.starts_with(is_letter) && rest.ends_with(is_letter);
        // These also end other words, and always follow their amount.
        let follows = matches!(symbol, "円" | "元" | "원" | "块" | "圓");
        (matches_symbol(end, symbol) && !in_word && !follows).then_some((sign, rest))
    })
}

/// A symbol in lower case matches in any case.
fn matches_symbol(text: &str, symbol: &str) -> bool {
    // Most words are ASCII and no symbol. Comparing them by characters took a twentieth of the time of reading a table.
    if text.is_ascii() && !text.eq_ignore_ascii_case(symbol) {
        return false;
    }
    text == symbol || text.chars().map(lower).eq(symbol.chars())
}

fn lower(c: char) -> char {
    c.to_lowercase().next().unwrap_or(c)
}

/// All symbols by their first and their last character, the longest first.
#[derive(Default)]
struct Index {
    by_first: HashMap<char, Vec<(&'static str, Sign)>>,
    by_last: HashMap<char, Vec<(&'static str, Sign)>>,
}

static INDEX: LazyLock<Index> = LazyLock::new(|| {
    let mut all: Vec<_> =
        CODES.iter().map(|&code| (code, Sign { codes: code, weak: WORD_CODES.contains(&code) })).collect();
    for code in LOWER_CASE_CODES.split(' ') {
        all.extend(code.parse().map(|currency| (code, Sign::from_currency(currency))));
    }
    for (table, weak) in [(SIGNS, false), (WEAK_SIGNS, true)] {
        for &(symbols, codes) in table {
            all.extend(symbols.split('|').map(|symbol| (symbol, Sign { codes, weak })));
        }
    }
    all.sort_by_key(|(symbol, _)| Reverse(symbol.len()));

    let mut index = Index::default();
    for entry @ (symbol, _) in all {
        for (map, c) in [(&mut index.by_first, symbol.chars().next()), (&mut index.by_last, symbol.chars().last())] {
            map.entry(c.map(lower).unwrap_or_default()).or_default().push(entry);
        }
    }
    index
});

/// Countries that shops write beside a shared sign.
const COUNTRIES: &[&str] = &["AR", "AU", "CA", "CL", "CN", "CO", "HK", "JP", "MX", "NZ", "SG", "TW", "US"];

/// Codes that are also words or names.
const WORD_CODES: &[&str] =
    &["ALL", "AMD", "BAM", "BOB", "CUP", "GEL", "MAD", "MOP", "PEN", "PHP", "SOS", "TOP", "TRY"];

/// Codes that are recognized in any case.
const LOWER_CASE_CODES: &str = "aed ars aud bdt bgn brl cad chf clp cny czk dkk egp eur gbp hkd huf idr ils inr isk jpy kes \
    krw kwd kzt lkr mdl mxn myr ngn nok nzd pkr pln qar ron rsd sar sek sgd thb twd uah usd vnd zar";

/// Symbols, and the currencies that use them. `XXX` comes first if none of them is the usual one.
const SIGNS: &[(&str, &str)] = &[
    (
        "$|dollar|dollars|dólares|dólar",
        "USD CAD AUD NZD MXN SGD HKD TWD ARS CLP COP UYU DOP BBD BMD BND BSD BZD FJD GYD JMD KYD LRD NAD SBD SRD TTD XCD",
    ),
    ("us$|u$s|u$d|u$|$us|美元|달러|долл", "USD"),
    ("ca$|can$|CAN $|cdn$|$ca|$can|cdn", "CAD"),
    ("c$", "CAD NIO"),
    ("a$|au$|aus$|AUS $|$au", "AUD"),
    ("nz$|$nz", "NZD"),
    ("hk$|港元|港幣|港币", "HKD"),
    ("s$|sg$", "SGD"),
    ("nt$|NT $|ntd|新台幣", "TWD"),
    ("mx$|mex$|mex $", "MXN"),
    ("col$", "COP"),
    ("rd$", "DOP"),
    ("$U", "UYU"),
    ("J$", "JMD"),
    ("N$", "NAD"),
    ("B$", "XXX BND BSD"),
    ("EC$", "XCD"),
    ("MOP$", "MOP"),
    ("r$|reais", "BRL"),
    ("peso|pesos", "XXX MXN ARS CLP COP UYU DOP PHP CUP"),
    ("€|euro|euros|eura|евро|ευρώ|欧元|ユーロ", "EUR"),
    ("£|₤", "GBP EGP GIP FKP SHP LBP SYP SSP"),
    ("e£|ج.م|جنيه|L.E", "EGP"),
    ("¥", "JPY CNY"),
    ("円|yen", "JPY"),
    ("元|块|圓", "CNY TWD HKD MOP"),
    ("rmb|yuan|人民币", "CNY"),
    ("₩|원", "KRW"),
    ("₹", "INR"),
    ("rs|₨|rupee|rupees|रु|रू|रुपये", "XXX INR PKR LKR NPR MUR SCR"),
    ("රු", "LKR"),
    ("৳|tk|taka|টাকা", "BDT"),
    ("rp|rupiah", "IDR"),
    ("RM|ringgit", "MYR"),
    ("₱|Php", "PHP"),
    ("฿|บาท|baht", "THB"),
    ("₫|đ|vnđ|đồng", "VND"),
    ("៛", "KHR"),
    ("₭", "LAK"),
    ("₮|төг", "MNT"),
    ("₽", "RUB"),
    ("руб|рублей|рубля|рубль|rub", "RUB BYN"),
    ("б.р|бел. руб|бел.руб", "BYN"),
    ("₴|грн|гривень|гривен", "UAH"),
    ("₸|тг|тенге|теңге", "KZT"),
    ("сум|сўм|so'm|soʻm", "UZS"),
    ("сом", "KGS"),
    ("₾|ლარი|lari", "GEL"),
    ("֏|դր|драм", "AMD"),
    ("₼|manat", "AZN TMT"),
    ("₺|tl|türk lirası", "TRY"),
    ("zł|zl|złotych|złote|zloty", "PLN"),
    ("kč|kc|korun", "CZK"),
    ("forint", "HUF"),
    ("lei|leu", "RON MDL"),
    ("лв|лева", "BGN"),
    ("дин|рсд", "RSD"),
    ("ден", "MKD"),
    ("lekë|leke", "ALL"),
    ("kr|kronor|kroner|krónur", "XXX SEK NOK DKK ISK"),
    ("skr", "SEK"),
    ("nkr", "NOK"),
    ("dkr", "DKK"),
    ("sfr|franken", "CHF"),
    ("Fr|franc|francs", "CHF XOF XAF XPF CDF RWF"),
    ("fcfa|f cfa|cfa", "XXX XOF XAF"),
    ("₪|ש\"ח|ש״ח|שח|nis", "ILS"),
    ("د.إ|د.ا.إ|درهم إماراتي", "AED"),
    ("د.م", "MAD"),
    ("dh|dhs|dirham|dirhams|درهم", "XXX AED MAD"),
    ("ر.س|ريال سعودي|\u{20c1}", "SAR"),
    ("ر.ق|ريال قطري", "QAR"),
    ("ر.ع|ريال عماني", "OMR"),
    ("﷼|ريال|ریال|rial|riyal", "XXX SAR IRR QAR OMR YER"),
    // A toman is ten rials, and has no code.
    ("تومان|toman", "XXX"),
    ("د.ك|KD|K.D", "KWD"),
    ("د.ب", "BHD"),
    ("د.ا|د.أ", "JOD"),
    ("د.ت", "TND"),
    ("د.ج|دج", "DZD"),
    ("د.ع", "IQD"),
    ("ل.ل", "LBP"),
    ("دينار|dinar|dinars|dinara", "XXX KWD BHD JOD TND DZD IQD LYD RSD"),
    ("؋", "AFN"),
    ("₦|naira", "NGN"),
    ("₵|gh₵|gh¢|cedis", "GHS"),
    ("ksh|kshs", "KES"),
    ("tsh", "TZS"),
    ("ush", "UGX"),
    ("birr|ብር", "ETB"),
    ("S/|soles", "PEN"),
    ("B/", "PAB"),
    ("₡", "CRC"),
    ("₲", "PYG"),
];

/// Symbols that have other meanings, too.
const WEAK_SIGNS: &[(&str, &str)] = &[
    ("R|rand", "ZAR"),
    ("Ft|FT", "HUF"),
    ("р", "RUB BYN"),
    ("won", "KRW"),
    ("lira", "TRY"),
    ("lek", "ALL"),
    ("din", "RSD"),
    ("KM", "BAM"),
    ("Br", "XXX BYN ETB"),
    ("Bs", "XXX BOB VES"),
    ("Gs", "PYG"),
    ("Q", "GTQ"),
    ("Ks", "MMK"),
    ("SR", "SAR"),
    ("QR", "QAR"),
    ("RO", "OMR"),
    ("BD", "BHD"),
    ("JD", "JOD"),
    ("DT", "TND"),
    ("DA", "DZD"),
    ("LE", "EGP"),
];
