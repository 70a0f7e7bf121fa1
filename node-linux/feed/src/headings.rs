//! Finds the row of headings, and what each column means.

use std::{collections::BTreeMap, ops::ControlFlow};

use symphony_extract::locale::Sign;
use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    text::fold,
};

use crate::{
    refusal::{Refusal, quoted},
    table::{Row, Table, View},
    vocabulary::{HEADINGS, NOT_PRICE, PRICE, compact, place},
};

/// Most rows that are searched for the headings. Empty ones do not count.
const TITLE_ROWS_MAX: usize = 50;

/// The roles that can identify an item, the best first.
const KEYS: [ColumnRole; 3] = [ColumnRole::Sku, ColumnRole::Gtin, ColumnRole::Name];

/// The headings of a list.
#[derive(Clone, Debug)]
pub(crate) struct Headings {
    pub(crate) row: Row,
    pub(crate) roles: BTreeMap<ColumnRole, usize>,
    /// The columns that identify an item.
    pub(crate) key: Vec<usize>,
    /// The currency that the heading of the price names.
    pub(crate) sign: Option<Sign>,
    /// The only currency that the rows above name.
    pub(crate) title_sign: Option<Sign>,
}

/// The best guess for the headings in one view of a file.
pub(crate) struct Found {
    pub(crate) view: View,
    /// The first rows.
    pub(crate) rows: Vec<Row>,
    pub(crate) headings: Result<Headings, Refusal>,
    /// Whether there are headings; the number of known ones; the number of all.
    score: (bool, usize, usize),
}

/// Returns the view in which the headings are understood best.
pub(crate) fn find(table: &mut Table, settings: &FeedSettings) -> Result<Found, Refusal> {
    let mut all = Vec::new();
    for view in table.views(settings)? {
        let mut rows = Vec::new();
        let read = table.visit(&view, &mut |row| {
            rows.push(row.clone());
            if rows.len() < TITLE_ROWS_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        let mut found = in_rows(view, rows, settings);
        // With good headings, the next reading meets the fault again. It may also come from the wrong separator.
        if let (Err(fault), (false, 0, _)) = (read, found.score) {
            found.headings = Err(fault);
            // A fault in the first row says more than the single cell that another separator finds there.
            if found.rows.is_empty() {
                found.score = (false, 2, 0);
            }
        }
        all.push(found);
    }
    let sheets = all.iter().filter_map(|found| match (&found.view, &found.headings) {
        (View::Sheet(name), Ok(_)) => Some(name),
        _ => None,
    });
    let sheets: Vec<_> = sheets.collect();
    if sheets.len() > 1 {
        let advice =
            format!("set `sheet` to one of {}, and add a feed for each other one that you need", quoted(sheets));
        return Err(Refusal(format!("several sheets have prices: {advice}")));
    }
    all.into_iter().rev().max_by_key(|found| found.score).ok_or_else(empty)
}

fn empty() -> Refusal {
    Refusal("the list is empty: upload it again with its rows".to_owned())
}

fn in_rows(view: View, rows: Vec<Row>, settings: &FeedSettings) -> Found {
    let guesses = rows.iter().map(|row| {
        let (roles, conflict) = roles(row, settings);
        let known = roles.len();
        let headings = conflict.map_or_else(|| complete(row, roles, settings), Err);
        // Without a known heading, the first row of several cells is the best guess.
        let width = if known == 0 { row.filled().count().min(2) } else { 0 };
        ((known > 1 || headings.is_ok(), known, width), headings)
    });
    let best = guesses.rev().max_by_key(|(score, headings)| (*score, headings.is_ok()));
    let (score, mut headings) = best.unwrap_or(((false, 0, 0), Err(empty())));
    if let Ok(headings) = &mut headings {
        let titles = rows.iter().take_while(|row| row.number < headings.row.number).flat_map(Row::filled);
        let mut signs = titles.flat_map(|(_, cell)| words(&cell.text).filter_map(currency_of_word));
        headings.title_sign = signs.next().filter(|first| signs.all(|other| other == *first));
    }
    Found { view, rows, headings, score }
}

/// Returns the columns of a row that would have a role, and a refusal if that is open for the price.
fn roles(row: &Row, settings: &FeedSettings) -> (BTreeMap<ColumnRole, usize>, Option<Refusal>) {
    let mut roles: BTreeMap<_, _> =
        settings.columns.iter().filter_map(|(role, heading)| Some((*role, column(row, heading)?))).collect();
    let forms: Vec<_> = row.filled().map(|(column, cell)| (column, &cell.text, forms(&cell.text))).collect();
    let mut conflict = None;
    for (role, groups) in HEADINGS.iter().filter(|(role, _)| !settings.columns.contains_key(role)) {
        let rank = |text: &str, forms: &[String]| {
            let listed = groups
                .iter()
                .enumerate()
                .find_map(|(group, list)| Some((2 * group, forms.iter().find_map(|form| place(list, form))?)));
            listed.or_else(|| (*role == ColumnRole::Price && names_a_price(text)).then_some((3, 0)))
        };
        let free = forms.iter().filter(|(column, ..)| !roles.values().any(|taken| taken == column));
        let mut ranked: Vec<_> =
            free.filter_map(|(column, text, forms)| Some((rank(text, forms)?, *column, text))).collect();
        ranked.sort();
        let Some(((group, _), column, _)) = ranked.first() else { continue };
        let rivals: Vec<_> = ranked.iter().filter(|((other, _), ..)| other == group).map(|(.., text)| text).collect();
        if *role == ColumnRole::Price && rivals.len() > 1 {
            let advice = format!("set `columns.price` to one of {}", quoted(rivals));
            conflict = Some(Refusal(format!("row {} has several columns with prices: {advice}", row.number)));
        }
        roles.insert(*role, *column);
    }
    (roles, conflict)
}

/// Returns the headings if a row has all that are needed.
fn complete(row: &Row, roles: BTreeMap<ColumnRole, usize>, settings: &FeedSettings) -> Result<Headings, Refusal> {
    let lacks = |what: &str, key: &str| {
        let all = quoted(row.filled().map(|(_, cell)| &cell.text));
        Refusal(format!("no column {what}: set `{key}` to one of the headings; row {} has {all}", row.number))
    };
    let named =
        |heading: &String, key: &str| column(row, heading).ok_or_else(|| lacks(&format!("is called {heading:?}"), key));
    for (role, heading) in settings.columns.iter().filter(|(_, heading)| !heading.is_empty()) {
        named(heading, &format!("columns.{}", role.name()))?;
    }
    let price = roles.get(&ColumnRole::Price);
    if price.is_none() && !(settings.changes_only && roles.contains_key(&ColumnRole::Availability)) {
        return Err(lacks("is known as that of the price", "columns.price"));
    }
    let mut key = settings.key.iter().map(|heading| named(heading, "key")).collect::<Result<Vec<_>, _>>()?;
    if key.is_empty() {
        let best = KEYS.iter().find_map(|role| roles.get(role));
        key.push(
            *best.ok_or_else(|| lacks("is known as that of the article number, the EAN or the name", "columns.sku"))?,
        );
    }
    let sign = price.and_then(|column| words(&row.cell(*column)?.text).find_map(currency_of_word));
    Ok(Headings { row: row.clone(), roles, key, sign, title_sign: None })
}

/// Returns the column with a heading from the settings.
fn column(row: &Row, heading: &str) -> Option<usize> {
    let plain = |text: &str| fold(text).split_whitespace().collect::<String>();
    let by = |form: &dyn Fn(&str) -> String| {
        let wanted = Some(form(heading)).filter(|wanted| !wanted.is_empty())?;
        row.filled().find(|(_, cell)| form(&cell.text) == wanted).map(|(column, _)| column)
    };
    by(&plain).or_else(|| by(&compact))
}

/// Returns a heading as it is, without its currency, and without its brackets: "Price in € (net)" is also "price".
fn forms(heading: &str) -> Vec<String> {
    let without_currency = |text: &str| {
        let kept = words(text).filter(|word| !word.eq_ignore_ascii_case("in") && !word.eq_ignore_ascii_case("en"));
        compact(&kept.filter(|word| currency_of_word(word).is_none()).collect::<String>())
    };
    let before_brackets = heading.split(['(', '[']).next().unwrap_or_default();
    let numbered = heading.replace('#', "no");
    [compact(&numbered), compact(heading), without_currency(heading), without_currency(before_brackets)].into()
}

fn names_a_price(heading: &str) -> bool {
    let words: Vec<_> = words(heading).map(compact).collect();
    let has_any = |list| words.iter().any(|word| place(list, word).is_some());
    words.len() <= 6 && has_any(PRICE) && !has_any(NOT_PRICE)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|char: char| char.is_whitespace() || "()[]_-/,.:;*".contains(char)).filter(|word| !word.is_empty())
}

/// Returns the currency that a word is. Abbreviations such as "Fr" or "Rs" may mean anything in a heading.
fn currency_of_word(word: &str) -> Option<Sign> {
    Sign::whole(word).filter(|sign| !sign.is_weak() && (word.len() > 2 || !word.chars().all(char::is_alphabetic)))
}
