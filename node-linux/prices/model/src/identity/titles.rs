//! Compares the titles of products.
//!
//! A product without a GTIN or an SKU is known by its title. For "Blanket" at €100:
//!
//! | the page now shows | it is |
//! |---|---|
//! | "Wool blanket" at €70 to €130 | the same product: a title may gain or lose words while the price moves by at most 30 % |
//! | "Blanket - Black Friday" at any price | the same product: a few campaigns and words such as "sale" do not count |
//! | "Blanket – Mellandagsrea" at €60, with €100 crossed out | the same product: the page names the last price |
//! | "Blanket – Mellandagsrea" at €60, or "Blanket bag" at €6 | a sale or another product: the user is asked |
//! | "Gift card" | another product |
//!
//! If a word is replaced or a number is added, the price must stay the same.

use std::collections::BTreeSet;

use symphony_model::text::fold;

/// Share of its words, in percent, that a reworded title keeps. "Acme oak table" is not "Acme oak chair".
const KEPT_WORDS_PERCENT: usize = 75;

/// Share of its words, in percent, that a title keeps if a shop shortens it to make room for a campaign.
const RESEMBLING_WORDS_PERCENT: usize = 50;

/// A new SKU, or a title with more or fewer words, is another product's if the price moves by more than this, in
/// hundredths of a percent.
const PRICE_JUMP_BASIS_POINTS: i64 = 3000;

/// Campaigns that have one name in many countries. No list has all, so an unknown one is a question to the user.
const CAMPAIGNS: [&str; 8] = [
    "black friday",
    "black weeks",
    "black week",
    "boxing day",
    "cyber monday",
    "cyber week",
    "prime day",
    "singles day",
];

const SALE_WORDS: [&str; 16] = [
    "aktion",
    "angebot",
    "bestseller",
    "clearance",
    "deal",
    "deals",
    "hot",
    "neu",
    "new",
    "oferta",
    "off",
    "offer",
    "promo",
    "rabatt",
    "sale",
    "soldes",
];

/// What sets a campaign off from the name.
const SEPARATORS: [char; 11] = ['-', '–', '—', '|', ':', ',', '!', '(', ')', '[', ']'];

/// Scripts from here on, such as Chinese, have no spaces. Each of their characters counts as a word.
const FIRST_IDEOGRAPH: char = '\u{2e80}';

/// Returns whether a change of the price, in hundredths of a percent, hints at another product.
pub(crate) fn is_jump(price_change: Option<i64>) -> bool {
    price_change.is_some_and(|change| change.abs() > PRICE_JUMP_BASIS_POINTS)
}

/// Returns whether two titles differ only in case, accents, a known campaign and the word "sale". "Galaxy S24+" is not
/// "Galaxy S24".
pub(crate) fn is_same_title(old: &str, new: &str) -> bool {
    let parts = |title: &str| -> Vec<String> {
        let title = without_campaign(title);
        let parts = title.split_whitespace().map(|part| part.trim_matches(SEPARATORS));
        let is_sale = |part: &str| part.trim_matches(|char: char| !char.is_alphanumeric()) == "sale";
        parts.filter(|part| !part.is_empty() && !is_sale(part)).map(str::to_owned).collect()
    };
    parts(old) == parts(new)
}

/// Returns whether two titles name one product. A relative, such as "Camera case" or "Kettle 2", looks like a reworded title,
/// so the price must bear it out. `price_change` is in hundredths of a percent.
pub(crate) fn is_reworded(old: &str, new: &str, has_moved: bool, price_change: Option<i64>) -> bool {
    let old = lasting_words(old);
    let new = lasting_words(new);
    let has_digit = |word: &String| word.contains(char::is_numeric);
    let lost_number = old.difference(&new).any(has_digit);
    let gained_number = new.difference(&old).any(has_digit);

    let has_replaced_word = !old.is_subset(&new) && !new.is_subset(&old);
    let fits_price =
        if has_moved || gained_number || has_replaced_word { price_change == Some(0) } else { !is_jump(price_change) };
    old == new || (share_words(&old, &new, KEPT_WORDS_PERCENT) && fits_price && !(lost_number && gained_number))
}

/// Returns whether the new title is the old one with further words. A further number may be that of a successor.
pub(crate) fn has_gained_words(old: &str, new: &str) -> bool {
    let old = lasting_words(old);
    let new = lasting_words(new);
    old.is_subset(&new) && !new.difference(&old).any(|word| word.contains(char::is_numeric))
}

/// Returns whether the new title may be the old one with a campaign, in whichever language. It may as well be a relative.
pub(crate) fn resembles(old: &str, new: &str) -> bool {
    share_words(&lasting_words(old), &lasting_words(new), RESEMBLING_WORDS_PERCENT)
}

/// Returns the words and the numbers of a title. "1.7L" has those of "1,7 l".
pub(crate) fn words(title: &str) -> BTreeSet<String> {
    let chars: Vec<_> = fold(title).chars().collect();
    let is_one_word = |one: &char, next: &char| {
        let are_letters = one.is_alphabetic() && next.is_alphabetic() && *one.max(next) < FIRST_IDEOGRAPH;
        are_letters || (one.is_numeric() && next.is_numeric())
    };
    chars.chunk_by(is_one_word).map(String::from_iter).filter(|word| word.starts_with(char::is_alphanumeric)).collect()
}

/// Returns whether the longer title has this share of the words of the shorter one.
fn share_words(one: &BTreeSet<String>, other: &BTreeSet<String>, percent: usize) -> bool {
    one.intersection(other).count() * 100 >= one.len().min(other.len()) * percent
}

/// Returns the words of a title without those that come and go with a sale.
fn lasting_words(title: &str) -> BTreeSet<String> {
    let title = without_campaign(title).replace(" %", "%");
    let without_percentages = title.split_whitespace().filter(|word| !word.contains('%'));
    without_percentages.flat_map(words).filter(|word| !SALE_WORDS.contains(&word.as_str())).collect()
}

/// Returns the folded title without a known campaign and its year. A film called "Black Friday" keeps its name.
fn without_campaign(title: &str) -> String {
    let title = fold(title);
    let spellings = CAMPAIGNS.iter().flat_map(|name| [" ", "-", ""].map(|space| name.replace(' ', space)));
    let is_whole = |(before, after): &(&str, &str)| {
        !before.ends_with(|char: char| char.is_ascii_alphabetic())
            && !after.starts_with(|char: char| char.is_ascii_alphabetic())
    };
    let Some((before, after)) = spellings.filter_map(|name| title.split_once(&name)).find(is_whole) else {
        return title;
    };

    let is_year = |text: &str| text.starts_with("20") && text.bytes().all(|byte| byte.is_ascii_digit());
    let year = after.trim_start().split_at_checked("2000".len()).filter(|(year, _)| is_year(year));
    let rest = format!("{before} {}", year.map_or(after, |(_, later)| later));
    if rest.contains(char::is_alphanumeric) { rest } else { title }
}
