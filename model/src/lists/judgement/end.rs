//! Finds a file that has broken off, as after an interrupted upload.
//!
//! Each sign also has a harmless cause: an editor drops the last line end, and a supplier drops the last goods. So it takes
//! two signs to hold a list. In the examples, the last list has ended with the row `A9;Vice;49.25` and a line end.

use crate::{feed::FeedSettings, item::Money};

use super::Findings;
use crate::lists::{ItemComparison, amount_moves::is_jump, outline::ListEnd};

/// Fewest signs that hold a list.
const SIGNS_MIN: usize = 2;

/// Fewest items at the end of a list that are unlikely to be dropped together.
const LOST_ITEMS_MIN: usize = 3;

pub(super) fn compare(
    settings: &FeedSettings,
    before: &ListEnd,
    now: &ListEnd,
    items: &ItemComparison,
    findings: &mut Findings,
) {
    if now.is_marked {
        return;
    }

    let ends = Ends::new(settings, before, now, items);
    if ends.count_signs() >= SIGNS_MIN {
        findings.hold("the file seems to be cut off, so ask for it again", &ends.evidence());
    } else if ends.is_last_row_doubtful() {
        findings.tell("its last row may be cut off", &ends.evidence());
    } else if ends.may_lack_rows() {
        findings.tell("the goods at its end are gone, so the file may be incomplete", &ends.evidence());
    }
}

/// The end of a list beside that of the last list.
struct Ends<'a> {
    before: &'a ListEnd,
    now: &'a ListEnd,
    /// The number of missing items at the very end of the last list; 0 if rows come and go.
    lost_items: usize,
    /// Whether the last row is a new or changed item.
    has_last_row_changed: bool,
    /// The price in that row.
    price: Option<&'a Money>,
    /// The stored price of its item.
    stored_price: Option<&'a Money>,
}

impl<'a> Ends<'a> {
    fn new(settings: &FeedSettings, before: &'a ListEnd, now: &'a ListEnd, items: &'a ItemComparison) -> Self {
        let changed_row = items.sample.rows.iter().find(|row| row.sheet == 0 && row.row == now.row);
        let stored_item = changed_row.and_then(|row| items.stored.get(&row.item.id));
        let missing_at_end = items.former_end.iter().rev().take_while(|(_, is_missing)| *is_missing).count();
        Self {
            before,
            now,
            lost_items: if settings.rows_come_and_go { 0 } else { missing_at_end },
            has_last_row_changed: changed_row.is_some(),
            price: changed_row.and_then(|row| row.item.price.as_ref()),
            stored_price: stored_item.and_then(|item| item.price.as_ref()),
        }
    }

    fn count_signs(&self) -> usize {
        let signs = [self.has_lost_line_end(), self.has_lost_rows(), self.is_row_cut(), self.has_price_collapsed()];
        signs.into_iter().filter(|sign| *sign).count()
    }

    /// First sign: the file ends with `A9;Vice;49.25`, and no line end follows.
    fn has_lost_line_end(&self) -> bool {
        self.lacks_line_end() && self.before.has_line_end == Some(true)
    }

    /// Second sign: rows are missing at the end. A file rarely breaks off exactly after a row, so it takes more after the
    /// whole row `A6;Saw;12.50` than after `A8;Lad`.
    fn has_lost_rows(&self) -> bool {
        if self.is_row_whole() {
            return self.lost_items >= LOST_ITEMS_MIN;
        }
        let has_lost_footer = self.before.has_footer && !self.now.has_footer;
        self.lost_items > 0 || has_lost_footer
    }

    /// Third sign: the last row ends early, as `A9;Vi` and `A9;Vice;49.2` do.
    fn is_row_cut(&self) -> bool {
        if self.lacks_line_end() {
            let has_lost_digits = self.fall_without_cents().is_some_and(|fall| is_start_of(fall.to, fall.from));
            return has_lost_digits || self.has_become_short();
        }
        // A transfer may add a line end to a file that has broken off.
        self.has_become_short() && self.has_price_collapsed()
    }

    /// Fourth sign: the last price is a fraction of the stored one, as in `A9;Vice;4`.
    fn has_price_collapsed(&self) -> bool {
        self.fall_without_cents().is_some_and(|fall| is_jump(fall.from, Some(fall.to)))
    }

    /// Returns whether a single sign concerns the values of the last row, as in `A9;Vice;51` without a line end.
    fn is_last_row_doubtful(&self) -> bool {
        let may_go_on = self.has_lost_line_end() && self.has_last_row_changed && !self.is_row_whole();
        may_go_on || self.is_row_cut() || self.has_price_collapsed()
    }

    /// Returns whether the file may have broken off between two rows: it ends with that of A6, or with that of A8 and
    /// without a line end.
    fn may_lack_rows(&self) -> bool {
        let has_shrunk = self.lost_items >= LOST_ITEMS_MIN && self.now.row < self.before.row;
        has_shrunk || (self.has_lost_line_end() && self.lost_items > 0)
    }

    /// Returns whether the file is a text whose last row has no line end.
    fn lacks_line_end(&self) -> bool {
        self.now.has_line_end == Some(false)
    }

    /// Returns whether the last row has certainly lost nothing: it ends with cents, or its item has not changed.
    fn is_row_whole(&self) -> bool {
        let is_unchanged_item = !self.has_last_row_changed && !self.now.has_footer;
        !self.now.is_short && (self.now.has_cents || is_unchanged_item)
    }

    /// Returns whether the last row is shorter than the others, unlike that of the last list.
    fn has_become_short(&self) -> bool {
        // "Prices plus VAT" is short, too. The rest of a row looks like such a note, so only lost goods tell them apart.
        let is_note = self.now.has_footer && self.lost_items < LOST_ITEMS_MIN;
        self.now.is_short && !self.before.is_short && !is_note
    }

    /// Returns the fall of a price that ends the file and may have lost digits, such as 49.2 or 4.
    fn fall_without_cents(&self) -> Option<Fall<'a>> {
        if !self.now.ends_in_price || self.now.has_cents {
            return None;
        }
        let fall = Fall { from: self.stored_price?, to: self.price? };
        (fall.to.micros() < fall.from.micros()).then_some(fall)
    }

    fn evidence(&self) -> [String; 2] {
        let Self { before, now, .. } = self;
        let former_price = match self.stored_price {
            Some(stored) if self.price.is_none_or(|price| !price.is_same(stored)) => format!(" (was {stored})"),
            _ => String::new(),
        };
        [
            format!("The last list ends in row {}: {}", before.row, before.quote),
            format!("This list ends in row {}: {}{former_price}", now.row, now.quote),
        ]
    }
}

/// A price that is lower than the stored one.
struct Fall<'a> {
    from: &'a Money,
    to: &'a Money,
}

/// Returns whether a price has only the first digits of another, as 4 and 49.2 have of 49.25.
fn is_start_of(price: &Money, whole: &Money) -> bool {
    let digits = |price: &Money| price.micros().unwrap_or_default().to_string();
    digits(whole).starts_with(digits(price).trim_end_matches('0'))
}
