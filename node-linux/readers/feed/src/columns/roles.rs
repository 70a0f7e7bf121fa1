//! Looks headings up in the vocabulary, to find the candidates for each role. "Art. no." may be the SKU, for example.
//!
//! A *label* is a column that can identify an item: the SKU, the GTIN or the name.

use std::{
    collections::{BTreeMap, HashMap},
    sync::LazyLock,
};

use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    text::fold,
};

use crate::{
    cell::Row,
    vocabulary::{
        HEADINGS, MEASURES, PIECES, compact, is_in,
        money_heading::MoneyHeading,
        words::{currency_of_word, split_words},
    },
};

/// The roles that can identify an item, the best first.
pub const KEYS: [ColumnRole; 3] = [ColumnRole::Sku, ColumnRole::Gtin, ColumnRole::Name];

/// Longest heading that is looked up, in bytes.
const HEADING_SIZE_MAX: usize = 200;

/// The entry of each heading in [`HEADINGS`].
static ENTRIES: LazyLock<HashMap<&str, VocabularyEntry>> = LazyLock::new(|| {
    let mut entries = HashMap::new();
    for (role, groups) in HEADINGS {
        for (group, list) in groups.iter().enumerate() {
            let bar = list.split(' ').position(|word| word == "|").unwrap_or(usize::MAX);
            let entry = |at| VocabularyEntry { role, group, at, is_first_choice: at < bar };
            entries.extend(list.split(' ').enumerate().map(|(at, word)| (word, entry(at))));
        }
    }
    entries
});

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct VocabularyEntry {
    role: ColumnRole,
    group: usize,
    at: usize,
    /// Whether it stands before the `|` of its group. Only such headings choose the key of a feed that remembers none.
    is_first_choice: bool,
}

/// The columns that may have each role.
#[derive(Clone, Debug, Default)]
pub struct Candidates {
    /// The best come first. A role that the settings name has only that column.
    by_role: BTreeMap<ColumnRole, Vec<usize>>,
    /// The columns whose headings name amounts of money.
    pub money: Vec<MoneyCandidate>,
}

/// A column whose heading names an amount of money.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MoneyCandidate {
    /// The column, from 0.
    pub column: usize,
    /// The meaning of its heading.
    pub heading: MoneyHeading,
}

impl Candidates {
    /// Reads a row of headings. The columns in `set` have their roles from the `settings`.
    pub(crate) fn from_row(row: &Row, settings: &FeedSettings, set: &BTreeMap<ColumnRole, usize>) -> Self {
        let mut ranked = Vec::new();
        let mut prices = Vec::new();
        // In a feed for Google or Meta, `id` is the article number. Elsewhere it may only count the rows.
        let is_merchant_feed = find(row, "title gtitle").is_some() && find(row, "link glink imagelink").is_some();
        for (column, cell) in row.filled() {
            match look_up(&cell.text) {
                _ if set.iter().any(|(role, taken)| *taken == column && *role != ColumnRole::Price) => {}
                Some((_, entry)) if is_merchant_feed && is_in("id gid", &compact(&cell.text)) => {
                    ranked.push((entry.role, (false, 1, 0), column));
                }
                Some((is_loose, entry)) => ranked.push((entry.role, (is_loose, entry.group, entry.at), column)),
                None => {
                    prices.extend(MoneyHeading::parse(&cell.text).map(|heading| MoneyCandidate { column, heading }));
                }
            }
        }
        ranked.sort_unstable();
        prices.sort_by_key(|price| price.heading.rank());

        let mut by_role: BTreeMap<_, _> = set.iter().map(|(role, column)| (*role, vec![*column])).collect();
        let ranked = ranked.into_iter().map(|(role, _, column)| (role, column));
        for (role, column) in ranked.chain(prices.iter().map(|price| (ColumnRole::Price, price.column))) {
            if !settings.columns.contains_key(&role) && !set.values().any(|taken| *taken == column) {
                by_role.entry(role).or_default().push(column);
            }
        }
        Self { by_role, money: prices }
    }

    /// Reads a row of headings without settings.
    pub(crate) fn from_headings(row: &Row) -> Self {
        Self::from_row(row, &FeedSettings::default(), &BTreeMap::new())
    }

    /// Returns the columns that may have a role, the best first.
    pub fn for_role(&self, role: ColumnRole) -> &[usize] {
        self.by_role.get(&role).map_or(&[], Vec::as_slice)
    }

    /// Makes some columns the best candidates for a role.
    pub(crate) fn prefer(&mut self, role: ColumnRole, columns: &[usize]) {
        for column in columns.iter().rev() {
            self.by_role.entry(role).or_default().insert(0, *column);
        }
    }

    /// Returns whether a column may have any role.
    pub fn contains(&self, column: usize) -> bool {
        self.by_role.values().any(|it| it.contains(&column)) || self.money.iter().any(|it| it.column == column)
    }

    /// Returns the best column of each role.
    pub(crate) fn best(&self) -> BTreeMap<ColumnRole, usize> {
        self.by_role.iter().filter_map(|(role, columns)| Some((*role, *columns.first()?))).collect()
    }

    /// Returns the columns that may identify an item.
    pub(crate) fn labels(&self) -> impl Iterator<Item = usize> {
        KEYS.iter().flat_map(|role| self.for_role(*role)).copied()
    }

    /// Returns whether a column may hold article numbers or EANs.
    pub(crate) fn has_number(&self) -> bool {
        self.by_role.contains_key(&ColumnRole::Sku) || self.by_role.contains_key(&ColumnRole::Gtin)
    }
}

/// Returns the role that a heading names, unless it is that of a price.
pub fn role_of(heading: &str) -> Option<ColumnRole> {
    look_up(heading).map(|(_, entry)| entry.role)
}

/// Returns the column with a role for a feed that remembers no key. Ids depend on this, so it must never change.
pub(crate) fn first_choice(row: &Row, role: ColumnRole, is_free: impl Fn(usize) -> bool) -> Option<usize> {
    let ranked = row.filled().filter(|(column, _)| is_free(*column)).filter_map(|(column, cell)| {
        let entries = forms(&cell.text).into_iter().filter_map(|form| ENTRIES.get(form.as_str()));
        Some((entries.filter(|it| it.role == role && it.is_first_choice).min_by_key(|it| it.group)?, column))
    });
    ranked.min().map(|(_, column)| column)
}

/// Returns the columns whose headings are in a list of the vocabulary.
pub fn find_all<'r>(row: &'r Row, list: &'r str) -> impl Iterator<Item = usize> {
    let is_listed = move |heading: &str| forms(heading).iter().any(|form| is_in(list, form));
    let short = row.filled().filter(|(_, cell)| cell.text.len() <= HEADING_SIZE_MAX);
    short
        .filter(move |(_, cell)| {
            is_listed(&cell.text) || (cell.text.contains(" / ") && cell.text.split('/').any(is_listed))
        })
        .map(|(column, _)| column)
}

/// Returns the first of [`find_all`].
pub fn find(row: &Row, list: &str) -> Option<usize> {
    find_all(row, list).next()
}

/// Returns the column with a heading from the settings.
pub(crate) fn column_with(row: &Row, heading: &str) -> Option<usize> {
    let plain = |text: &str| fold(text).split_whitespace().collect::<String>();
    let by = |form: &dyn Fn(&str) -> String| {
        let wanted = Some(form(heading)).filter(|wanted| !wanted.is_empty())?;
        row.filled().find(|(_, cell)| form(&cell.text) == wanted).map(|(column, _)| column)
    };
    by(&plain).or_else(|| by(&compact))
}

/// Returns the letters of a column, which counts from 0.
pub fn letter(column: usize) -> String {
    let last = ('A'..='Z').nth(column % 26).unwrap_or_default();
    if column < 26 { last.into() } else { format!("{}{last}", letter(column / 26 - 1)) }
}

/// Returns the column with these letters, among the first `width`.
pub(crate) fn column_at(letters: &str, width: usize) -> Option<usize> {
    (0..width).find(|column| letter(*column) == letters)
}

/// Returns the entry of a heading, and whether only a part of it is known.
fn look_up(heading: &str) -> Option<(bool, VocabularyEntry)> {
    if heading.len() > HEADING_SIZE_MAX {
        return None;
    }
    // "Price/unit" is a price, and "Price unit" is none.
    if let Some(entry) = look_up_whole(heading) {
        return (entry.role != ColumnRole::PriceUnit || !heading.contains('/')).then_some((false, entry));
    }

    let parts: Vec<_> = heading.split(['/', '|', '(', ')', '\\']).filter(|part| !part.trim().is_empty()).collect();
    let known: Vec<_> = parts.iter().filter_map(|part| look_up_whole(part)).collect();
    if let Some(best) = known.iter().min().filter(|best| known.iter().all(|other| other.role == best.role)) {
        // A path of XML, such as `brand/name`, has no spaces and no other script.
        let is_translated = heading.contains(" / ") || heading.contains(" | ") || !fold(heading).is_ascii();
        let is_whole = known.len() == parts.len();
        return (is_whole || (is_translated && MoneyHeading::parse(heading).is_none())).then_some((!is_whole, *best));
    }

    // Two languages on two lines of a cell have only a space between them.
    heading.match_indices(' ').find_map(|(at, _)| {
        let (first, second) = heading.split_at(at);
        let first = look_up_whole(first)?;
        let second = look_up_whole(second)?;
        // "Product description" is no name in two languages. Its words are in neighbouring groups of the role, so such
        // pairs do not count.
        (first.role == second.role && first.group.abs_diff(second.group) != 1).then_some((false, first.min(second)))
    })
}

fn look_up_whole(heading: &str) -> Option<VocabularyEntry> {
    let known = |form: &String| ENTRIES.get(form.as_str()).copied();
    forms(heading).iter().find_map(known).or_else(|| {
        let mut words: Vec<_> = split_words(heading).map(compact).collect();
        words.drain(..usize::from(words.first().is_some_and(|word| is_in("g variant", word))));
        known(&words.concat()).or_else(|| {
            // "Stock in pcs" is the stock, but "Qty/box" is not.
            while words.pop_if(|word| is_in(PIECES, word) || is_in(MEASURES, word) || is_in("in m", word)).is_some() {}
            known(&words.concat()).filter(|entry| entry.role == ColumnRole::Availability && !heading.contains('/'))
        })
    })
}

/// Returns a heading as it is, without its currency, and without its brackets: "Stock (today)" is also "stock".
pub fn forms(heading: &str) -> [String; 4] {
    let without_currency = |text: &str| {
        let kept =
            split_words(text).filter(|word| !word.eq_ignore_ascii_case("in") && !word.eq_ignore_ascii_case("en"));
        compact(&kept.filter(|word| currency_of_word(word).is_none()).collect::<String>())
    };
    let before_brackets = heading.split(['(', '[']).next().unwrap_or_default();
    let numbered = heading.replace('#', "no");
    [compact(&numbered), compact(heading), without_currency(heading), without_currency(before_brackets)]
}
