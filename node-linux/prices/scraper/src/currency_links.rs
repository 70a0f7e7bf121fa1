//! Recognises links that switch a shop's currency. The shop may keep the choice in its session, and then all later pages
//! of the run have other prices.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use symphony_scraper::page_reader::LinkFilter;
use url::Url;

/// Common currencies whose codes are no words of a catalogue, unlike ALL, CAD, GEL, PEN or TOP.
const CODES: &[&str] = &[
    "aed", "aud", "bgn", "brl", "chf", "cny", "czk", "dkk", "eur", "gbp", "hkd", "huf", "idr", "inr", "jpy", "krw",
    "mxn", "myr", "nok", "nzd", "pln", "sek", "sgd", "thb", "twd", "uah", "usd", "vnd", "zar",
];

const SIGNS: &[char] = &['$', '€', '£', '¥', '₹'];

/// Names of parameters, beside those that contain "currency".
const PARAMETERS: &[&str] = &["ccy", "cur", "curr"];

/// Words that make a path with "currency" an action. Without one, it may be a category of a shop for coins.
const VERBS: &[&str] = &["change", "select", "set", "switch", "update"];

/// Least number of pages whose links make a currency the shop's own.
const CARRYING_PATHS_MIN: usize = 2;

/// Returns a test that refuses a link if its text is a currency, or if it switches the currency of all `pages`.
pub(crate) fn filter(pages: &[Url], links: &[&str], resolve: &dyn Fn(&str) -> Option<Url>) -> LinkFilter {
    // Most pages have no currency in any link, and only their links with a query are parsed.
    let mut with_query = links.iter().filter(|link| link.contains('?')).filter_map(|link| resolve(link));
    let pages = if with_query.any(|url| has_choice(&url)) {
        let links: Vec<_> = links.iter().filter_map(|link| resolve(link)).collect();
        pages.iter().map(|page| with_carried_currency(page, &links)).collect()
    } else {
        pages.to_vec()
    };
    Box::new(move |link, text| !is_label(text) && pages.iter().any(|page| !is_switch(link, page)))
}

/// Returns whether a link on `page` chooses a currency that the page's own URL does not.
fn is_switch(link: &Url, page: &Url) -> bool {
    choices(link).any(|choice| !page.query_pairs().any(|own| own == choice))
        || (is_action(&link.path().to_ascii_lowercase()) && !is_action(&page.path().to_ascii_lowercase()))
}

/// Returns the URL of a page with the currency that the shop carries along in its `links`, as in `/lamp?cur=EUR`.
///
/// Such a parameter switches nothing, and `is_switch` accepts the links that share it with the returned URL. A real
/// switch leads to the page itself, or to one action such as `/set-currency`. So a currency counts as carried if its
/// links lead to at least two other paths, to which no link leads without a currency.
fn with_carried_currency(page: &Url, links: &[Url]) -> Url {
    let mut plain_paths = BTreeSet::from([page.path()]);
    let mut paths_by_choice: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for link in links {
        match choices(link).next() {
            Some(choice) => _ = paths_by_choice.entry(choice).or_default().insert(link.path()),
            None => _ = plain_paths.insert(link.path()),
        }
    }

    let counted = paths_by_choice.into_iter().map(|(choice, paths)| (paths.difference(&plain_paths).count(), choice));
    let mut page = page.clone();
    if let Some((_, (name, value))) = counted.max().filter(|(count, _)| *count >= CARRYING_PATHS_MIN) {
        page.query_pairs_mut().append_pair(&name, &value);
    }
    page
}

/// Returns whether a URL has a parameter that chooses a currency.
fn has_choice(url: &Url) -> bool {
    choices(url).next().is_some()
}

/// Returns whether the text of a link is only a currency, such as "USD", "$" or "€ EUR".
fn is_label(text: &str) -> bool {
    let word = text.trim_matches(|c: char| !c.is_alphanumeric());
    if word.is_empty() { text.contains(SIGNS) } else { is_code(word) }
}

fn choices(url: &Url) -> impl Iterator<Item = (Cow<'_, str>, Cow<'_, str>)> {
    url.query_pairs().filter(|(name, value)| is_choice(&name.to_ascii_lowercase(), &value.to_ascii_lowercase()))
}

fn is_choice(name: &str, value: &str) -> bool {
    name.contains("currency") || PARAMETERS.contains(&name) || is_code(value) || is_action(value)
}

/// Returns whether a path is like `/currency/switch/2`, `/set-currency` or `/currency/usd`.
fn is_action(path: &str) -> bool {
    let Some((before, after)) = path.split_once("currency") else { return false };
    let is_separator = |c: char| !c.is_ascii_alphanumeric();
    let previous = before.rsplit(is_separator).find(|word| !word.is_empty());
    let next = after.split(is_separator).find(|word| !word.is_empty());

    // A slug such as `/product/currency-set-1999` has further words.
    let is_slug = after.split('/').next().is_some_and(|rest| rest.matches('-').count() > 1)
        || before.rsplit('/').next().is_some_and(|rest| rest.matches('-').count() > 1);
    !is_slug && previous.into_iter().chain(next).any(|word| VERBS.contains(&word) || is_code(word))
}

fn is_code(word: &str) -> bool {
    CODES.iter().any(|code| code.eq_ignore_ascii_case(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_is_told_from_a_page_of_the_catalogue() {
        let page = Url::parse("http://h.example/list?cur=EUR").unwrap();
        let is_switch = |link| is_switch(&page.join(link).unwrap(), &page);
        for link in [
            "?wmc-currency=CAD",
            "?SubmitCurrency=1&id_currency=2",
            "?cur=2",
            "/switch?to=usd",
            "/currency/USD",
            "/changecurrency/3",
            "/directory/currency/switch/currency/CAD/",
            "/index.php?route=common/currency/set",
        ] {
            assert!(is_switch(link), "{link}");
        }
        for link in ["/lamp?cur=EUR", "?view=all", "?cursor=2", "/collections/currency", "/p/currency-set-1999", "/usd"]
        {
            assert!(!is_switch(link), "{link}");
        }
    }

    #[test]
    fn a_label_has_only_the_currency() {
        assert_eq!(["USD", " € eur ", "($)"].map(is_label), [true; 3]);
        assert_eq!(["$20", "20 EUR", "CAD", "»", ""].map(is_label), [false; 5]);
    }
}
