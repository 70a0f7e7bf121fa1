//! Finds the columns for the roles that no known heading names, by single words of the headings and by the cells.
//!
//! A feed that has items gets no further role in this way, so its fields and ids stay.
//!
//! Without any heading, the cells alone can show a role:
//!
//! | cells | role |
//! |---|---|
//! | codes or signs of currencies | `currency` |
//! | GTINs with valid check digits | `gtin` |
//! | a different code in every row, but no position such as `001` and no size | `sku` |
//! | mostly different texts | `name` |
//! | the only amounts, apart from counts and known subjects such as weights | `price`, with a warning |

pub(super) mod heading_row;
mod money;
mod profile;

use std::cmp::Reverse;

use symphony_model::feed::{ColumnRole, FeedSettings};
use symphony_model::lists::FeedMemory;

use self::profile::Profile;
use super::{
    headings::{Headings, WITHOUT_PRICE},
    key::Roles,
    lines,
    roles::{self, role_of},
};
use crate::{
    cell::Row,
    remarks::Remarks,
    values::money::has_amount,
    vocabulary::{
        ARTICLE, PRODUCT_GROUP, VARIANT,
        hint::{self, Hint},
        is_total,
    },
};

/// The roles that are inferred. An earlier one takes its column first, so that a code is not mistaken for an amount.
const ROLES: [ColumnRole; 6] =
    [ColumnRole::Gtin, ColumnRole::Sku, ColumnRole::Price, ColumnRole::Name, ColumnRole::Availability, ColumnRole::Url];

/// A column whose role no known heading names.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InferredColumn {
    pub(crate) role: ColumnRole,
    pub(crate) column: usize,
}

/// Adds candidates to the `headings` for the roles that have none. `rows` are the first of the list.
pub(super) fn add_roles(headings: &mut Headings, rows: &[Row], settings: &FeedSettings, memory: &FeedMemory) {
    let is_item = |row: &&Row| {
        let is_sum = row.filled().next().is_some_and(|(_, cell)| is_total(&cell.text));
        let has_values = row.filled().count() > 1 && (headings.is_plain || has_amount(row));
        row.number > headings.row.number && has_values && !is_sum
    };
    let items: Vec<_> = rows.iter().filter(is_item).collect();
    let mut free = free_columns(headings, &items);
    let has_known_label = headings.candidates.labels().next().is_some() || !headings.key.is_empty();

    let mut open = Vec::new();
    for role in ROLES.into_iter().filter(|role| !settings.columns.contains_key(role)) {
        let is_missing = headings.candidates.for_role(role).is_empty();
        let remembered = remembered(headings, memory, role).filter(|column| free.iter().any(|it| it.column == *column));
        let is_misnamed = role == ColumnRole::Name && *memory == FeedMemory::New && are_names_codes(headings, &items);
        match remembered {
            Some(column) if is_missing || role != ColumnRole::Price => assign(headings, &mut free, role, &[column]),
            _ if (is_missing && may_infer(settings, memory, role)) || is_misnamed => open.push(role),
            _ => {}
        }
    }

    for role in open {
        let columns = match role {
            ColumnRole::Gtin => Vec::from_iter(gtin(&free)),
            ColumnRole::Sku if are_names_codes(headings, &items) => Vec::new(),
            ColumnRole::Sku => Vec::from_iter(sku(&free, has_known_label)),
            ColumnRole::Price => money::find(&free, settings),
            ColumnRole::Name => Vec::from_iter(name(&free, has_known_label)),
            ColumnRole::Availability => Vec::from_iter(only(&free, |it| it.hint == Hint::Stock && it.has_stock())),
            _ => Vec::from_iter(only(&free, |it| it.hint == Hint::Url && it.has_urls())),
        };
        assign(headings, &mut free, role, &columns);
    }
}

/// Tells the user of each inferred column that is in use. A doubtful price causes a warning.
pub(super) fn report(headings: &Headings, roles: &Roles, remarks: &mut Remarks) {
    for InferredColumn { role, column } in headings.inferred_in(roles) {
        let heading = headings.text(column);
        let reason = if Hint::from_heading(heading).names_role() {
            "its values and a word of its heading"
        } else {
            "its values alone"
        };
        let text = describe(headings, role, column, reason);
        if role == ColumnRole::Price && hint::money_heading(heading).is_none() {
            remarks.warn(text);
            remarks.note(WITHOUT_PRICE.to_owned());
        } else {
            remarks.note(text);
        }
    }
}

/// Returns a sentence on the choice of a column, with the setting that changes it.
pub fn describe(headings: &Headings, role: ColumnRole, column: usize, reason: &str) -> String {
    let name = headings.name_of(column);
    let role = role.name();
    format!("column {name} is read as `{role}` because of {reason}: `columns.{role}` confirms or changes that")
}

/// Returns the columns of the first block that have no meaning yet.
fn free_columns<'r>(headings: &Headings, items: &[&'r Row]) -> Vec<Profile<'r>> {
    let width = lines::blocks(headings).get(1).copied().unwrap_or(headings.width);
    let variants: Vec<_> = [VARIANT, PRODUCT_GROUP].iter().flat_map(|it| roles::find_all(&headings.row, it)).collect();
    let is_free = |column: &usize| {
        !headings.candidates.contains(*column)
            && !variants.contains(column)
            && role_of(headings.text(*column)).is_none()
    };
    let profiles = headings
        .columns()
        .take_while(|column| *column < width)
        .filter(is_free)
        .map(|it| Profile::new(it, Hint::from_heading(headings.text(it)), items));
    // The role of a column in the setting `key` could change the ids.
    profiles.filter(|it| !headings.key.contains(&it.column)).collect()
}

fn remembered(headings: &Headings, memory: &FeedMemory, role: ColumnRole) -> Option<usize> {
    let FeedMemory::Reading(last) = memory else { return None };
    headings.column(last.inferred.get(role.name())?)
}

/// Returns whether a feed may get a role from a column that it has not used before.
fn may_infer(settings: &FeedSettings, memory: &FeedMemory, role: ColumnRole) -> bool {
    match memory {
        FeedMemory::New => true,
        FeedMemory::Items => false,
        // A list of changes may lack any column.
        FeedMemory::Reading(_) if settings.changes_only => false,
        // If the known price has gone, the amounts that are left are something else.
        FeedMemory::Reading(last) if role == ColumnRole::Price => last.inferred.contains_key(role.name()),
        FeedMemory::Reading(last) => last.headings.contains_key(role.name()),
    }
}

/// Returns whether the only candidate for the name has a heading such as "Item" over article numbers.
fn are_names_codes(headings: &Headings, items: &[&Row]) -> bool {
    let names = headings.candidates.for_role(ColumnRole::Name);
    roles::find_all(&headings.row, ARTICLE)
        .any(|it| names == [it] && Profile::new(it, Hint::Article, items).has_codes())
}

fn assign(headings: &mut Headings, free: &mut Vec<Profile<'_>>, role: ColumnRole, columns: &[usize]) {
    free.retain(|it| !columns.contains(&it.column));
    headings.candidates.prefer(role, columns);
    headings.inferred.extend(columns.iter().map(|column| InferredColumn { role, column: *column }));
    if role == ColumnRole::Price {
        let candidates = money::candidates(headings, columns);
        headings.candidates.money.extend(candidates);
    }
}

fn gtin(free: &[Profile<'_>]) -> Option<usize> {
    let by_values = || only(free, |it| it.hint == Hint::Unknown && it.has_evidence() && it.has_gtins());
    first(free, |it| it.hint == Hint::Gtin && it.has_gtins())
        .or_else(by_values)
        .or_else(|| only(free, |it| it.hint == Hint::Code && it.has_evidence() && it.has_gtins()))
}

fn sku(free: &[Profile<'_>], has_known_label: bool) -> Option<usize> {
    first(free, |it| it.hint == Hint::Sku && it.is_mostly_unique())
        .or_else(|| first(free, |it| it.hint == Hint::Sku && it.is_filled() && it.distinct() > 1 && !has_known_label))
        .or_else(|| first(free, |it| it.hint == Hint::Code && it.is_mostly_unique()))
        .or_else(|| first(free, |it| it.hint == Hint::Article && it.is_mostly_unique() && it.has_codes()))
        .or_else(|| first(free, |it| it.hint == Hint::Unknown && it.has_article_numbers()))
}

fn name(free: &[Profile<'_>], has_known_label: bool) -> Option<usize> {
    let texts = || free.iter().filter(|it| it.is_filled() && it.has_texts());
    let hints = [Hint::Name, Hint::Article, Hint::Description];
    let by_words = hints.into_iter().flat_map(|hint| texts().filter(move |it| it.hint == hint));
    let by_words = by_words.filter(|it| it.hint != Hint::Article || it.is_mostly_unique() || !has_known_label);
    let by_values = texts().filter(|it| it.hint == Hint::Unknown && it.has_evidence() && it.is_mostly_unique());
    // The best column has no codes, then the most different cells, then mostly cells of several words.
    let by_values = by_values.min_by_key(|it| (it.has_codes(), Reverse(it.distinct()), !it.has_mostly_phrases()));
    let by_values = by_values.filter(|it| it.has_phrases() || !has_known_label);
    // A name may be repeated for each size.
    let repeated = || texts().find(|it| it.hint == Hint::Unknown && it.distinct() > 1 && !has_known_label);
    by_words.min_by_key(|it| !it.is_mostly_unique()).or(by_values).or_else(repeated).map(|it| it.column)
}

fn first(free: &[Profile<'_>], test: impl Fn(&Profile<'_>) -> bool) -> Option<usize> {
    free.iter().find(|it| test(it)).map(|it| it.column)
}

/// Returns the column that passes a test, unless another does too.
fn only(free: &[Profile<'_>], test: impl Fn(&Profile<'_>) -> bool) -> Option<usize> {
    let mut passing = free.iter().filter(|it| test(it));
    passing.next().filter(|_| passing.next().is_none()).map(|it| it.column)
}
