//! Finds fields that come from other columns than in the last list, or are written in another way.
//!
//! A column that a setting names by its heading is trusted. One named by its letter is not, because columns move.
//!
//! A list is held if:
//!
//! - a field comes from another column, although the former one is still there;
//! - the price has another heading, and most prices differ;
//! - the key or the decimal separator has changed;
//! - with `changes_only`, it lacks a known heading and has a new one, as after a rename.

use crate::{feed::ColumnRole, text::fold};

use super::{Findings, SheetPair};
use crate::lists::{HeadingField, KeyColumn, ListKey, ListReading, outline::is_same_name};

pub(super) fn compare(pair: &SheetPair<'_>, findings: &mut Findings) {
    let SheetPair { list, before, now, moves, .. } = pair;
    compare_roles(pair, findings);
    if list.settings.changes_only {
        find_rename(pair, findings);
    }

    let is_named = |column: &KeyColumn| list.settings.key.iter().any(|named| is_same_name(named, &column.heading));
    if !now.key.columns.iter().all(is_named) && !is_same_key(&before.key, &now.key) {
        findings.hold(format!("items are known by {}, and no longer by {}", names(&now.key), names(&before.key)), &[]);
    }
    if let (None, Some(former), Some(decimal)) = (&list.settings.decimal, &before.decimal, &now.decimal)
        && former != decimal
    {
        findings.hold(format!("the decimal separator is {decimal:?}, and no longer {former:?}"), &moves.changes);
    }
}

fn compare_roles(SheetPair { list, before, now, moves, .. }: &SheetPair<'_>, findings: &mut Findings) {
    for (role, heading) in &now.headings {
        let is_set =
            list.settings.columns.iter().any(|(set, named)| set.name() == role && is_same_name(named, heading));
        let Some(former) = before.headings.get(role).filter(|former| !is_set && !is_same_name(former, heading)) else {
            continue;
        };

        // The report has the columns of the first sheet.
        let is_first = list.report.reading.as_ref().is_some_and(|first| first.sheet == now.sheet);
        let is_displaced = stem(now, former).is_some()
            || (is_first && list.report.columns.iter().any(|column| is_same_name(&column.heading, former)));
        // "Price June" follows "Price May". Any other heading is the same column if its prices have stayed.
        let is_successor = match stem(before, former).zip(stem(now, heading)) {
            Some((former, stem)) => former == stem,
            None => letters(former) == letters(heading),
        };
        let is_other_price = role == ColumnRole::Price.name() && !is_successor && !moves.are_mostly_same();
        if is_displaced || is_other_price {
            let reason = format!("`{role}` comes from the column {heading:?}, and no longer from {former:?}");
            findings.hold(reason, &moves.changes);
        }
    }
}

/// Holds a list of changes that may have renamed a column. Its items would keep the old field beside the new one.
fn find_rename(SheetPair { list, before, now, .. }: &SheetPair<'_>, findings: &mut Findings) {
    let Some((old_fields, new_fields)) = before.fields.as_ref().zip(now.fields.as_ref()) else { return };
    let only_in = |own: &[HeadingField], other: &[HeadingField]| {
        let is_ignored = |own: &HeadingField| list.settings.ignore.iter().any(|heading| own.has_heading(heading));
        let alone = own.iter().find(|own| !is_ignored(own) && other.iter().all(|other| other.field != own.field));
        alone.map(|own| own.heading.clone())
    };
    let role_only_in = |own: &ListReading, other: &ListReading| {
        own.headings.iter().find(|(role, _)| !other.headings.contains_key(*role)).map(|(_, heading)| heading.clone())
    };
    let lost = only_in(old_fields, new_fields);
    let gained = only_in(new_fields, old_fields);

    // A price in the place of a stock is no rename, because both headings are understood.
    if (lost.is_some() || gained.is_some())
        && let Some(lost) = lost.or_else(|| role_only_in(before, now))
        && let Some(gained) = gained.or_else(|| role_only_in(now, before))
    {
        let reason =
            format!("the column {gained:?} is new, and {lost:?} is missing, so the items would keep its old values");
        findings.hold(reason, &[format!("New: the column {gained:?}"), format!("Missing: the column {lost:?}")]);
    }
}

/// Returns the stem of a heading, if the list has such a column of prices.
fn stem<'r>(reading: &'r ListReading, heading: &str) -> Option<&'r str> {
    let column = reading.outline.as_ref()?.columns.iter().find(|column| is_same_name(&column.name, heading))?;
    Some(&column.stem)
}

fn is_same_key(one: &ListKey, other: &ListKey) -> bool {
    let is_same_column = |(one, other): (&KeyColumn, &KeyColumn)| {
        (one.role.is_some() && one.role == other.role) || is_same_name(&one.heading, &other.heading)
    };
    one.columns.len() == other.columns.len() && one.columns.iter().zip(&other.columns).all(is_same_column)
}

fn names(key: &ListKey) -> String {
    key.columns.iter().map(|column| format!("{:?}", column.heading)).collect::<Vec<_>>().join(" and ")
}

fn letters(heading: &str) -> String {
    fold(heading).replace(|char: char| !char.is_alphabetic(), "")
}
