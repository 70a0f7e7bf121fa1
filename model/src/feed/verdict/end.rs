//! Finds a file that has broken off, as after an interrupted upload.
//!
//! Each sign also has a harmless cause: an editor drops the last line end, and a supplier drops the last goods. So it takes
//! two signs to hold a list.

use super::Findings;
use crate::{
    feed::{ItemComparison, outline::ListEnd, price_moves::is_jump},
    item::Money,
};

/// Fewest items at the end of a list that are unlikely to be dropped together.
const LOST_END_MIN: usize = 3;

pub(super) fn compare(before: &ListEnd, now: &ListEnd, items: &ItemComparison, findings: &mut Findings) {
    let lost_items = items.former_end.iter().rev().take_while(|(_, is_missing)| *is_missing).count();
    let has_lost_footer = before.has_footer && !now.has_footer;
    let is_open = now.has_line_end == Some(false);
    let has_lost_line_end = is_open && before.has_line_end == Some(true);

    let last_row = items.sample.rows.iter().find(|row| row.sheet == 0 && row.row == now.row);
    let price = last_row.and_then(|row| row.item.price.as_ref());
    let stored = last_row.and_then(|row| items.stored.get(&row.item.id)?.price.as_ref());
    // A transfer may add a line end to a file that has broken off.
    let may_lack_digits = now.ends_in_price && !now.has_cents;
    let prices = price.zip(stored).filter(|(price, stored)| may_lack_digits && price.micros() < stored.micros());
    let has_collapsed = prices.is_some_and(|(price, stored)| is_jump(stored, Some(price)));
    let has_lost_digits = is_open && prices.is_some_and(|(price, stored)| is_start_of(price, stored));

    // A short last row that is a note says little.
    let is_short = now.is_short && !before.is_short && (!now.has_footer || lost_items >= LOST_END_MIN);
    let is_row_cut = has_lost_digits || (is_short && (is_open || has_collapsed));
    // A file rarely breaks off exactly at the end of a row.
    let is_row_whole = !now.is_short && (now.has_cents || (last_row.is_none() && !now.has_footer));
    let lacks_end = has_lost_footer || lost_items >= if is_row_whole { LOST_END_MIN } else { 1 };
    let signs =
        [has_lost_line_end, lacks_end, is_row_cut, has_collapsed, has_lost_footer && lost_items >= LOST_END_MIN];

    let was = stored.filter(|stored| price.is_none_or(|price| !price.is_same(stored))).map(|it| format!(" (was {it})"));
    let evidence = [
        format!("The last list ends in row {}: {}", before.row, before.quote),
        format!("This list ends in row {}: {}{}", now.row, now.quote, was.unwrap_or_default()),
    ];
    if signs.into_iter().filter(|sign| *sign).count() >= 2 {
        findings.hold("the file seems to be cut off, so ask for it again", &evidence);
    } else if is_row_cut || has_collapsed || (has_lost_line_end && !is_row_whole && last_row.is_some()) {
        findings.tell("its last row may be cut off", &evidence);
    } else if (lost_items >= LOST_END_MIN && now.row < before.row) || (has_lost_line_end && lost_items > 0) {
        findings.tell("the goods at its end are gone, so the file may be incomplete", &evidence);
    }
}

/// Returns whether a price has only the first digits of another, as 4 and 49.2 have of 49.25.
fn is_start_of(price: &Money, whole: &Money) -> bool {
    let digits = |price: &Money| price.micros().unwrap_or_default().to_string();
    digits(whole).starts_with(digits(price).trim_end_matches('0'))
}
