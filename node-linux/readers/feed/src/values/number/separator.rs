//! Chooses the decimal separator of a column.
//!
//! A cell such as `4,5` *shows* its separator. A cell such as `1.250` is *ambiguous*, and its point is its *mark*.
//!
//! The first of these decides: the setting `decimal`, the feed's last list, the column's own cells, the prices, and the
//! other columns. For example, in a first list with `4,5` and `1.250` in one column, the comma is the separator, so
//! `1.250` is 1250. If the column has only `1.250` and nothing else gives a hint, the separator is unknown, and the
//! owner is asked to set it.

use symphony_model::number::{NumberColumn, NumberText, Separator};

use crate::cell::Cell;

/// A set of separators.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Separators {
    has_point: bool,
    has_comma: bool,
}

/// What the settings and the rest of the file say about a column.
#[derive(Clone, Copy)]
pub(crate) struct Hints {
    /// The setting `decimal`.
    pub(crate) setting: Option<Separator>,
    pub(crate) prices: Option<Separator>,
    /// The separator on which the other columns of the sheet agree, or else those of the other sheets.
    pub(crate) columns: Option<Separator>,
    /// Whether the rows of earlier lists stay.
    pub(crate) changes_only: bool,
}

/// What the cells of a column say about its separator.
#[derive(Clone, Debug, Default)]
pub(super) struct Cells {
    /// The separators that texts show.
    pub(super) shown: Separators,
    /// The marks of the ambiguous texts.
    marks: Separators,
    /// Whether a typed cell has decimal places. A cell is typed if the file holds it as a number, as a workbook can. Its
    /// text always has a decimal point.
    has_typed_fraction: bool,
    /// Whether a typed cell is like 1.234. An item keeps only the text, so the column must have the point.
    has_typed_ambiguous: bool,
}

/// The separator of a column, and why its ambiguous cells may be misread.
pub(super) struct Choice {
    pub(super) separator: Option<Separator>,
    pub(super) doubt: Option<SeparatorDoubt>,
}

/// Why the owner must look at a column.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SeparatorDoubt {
    Unknown,
    ContradictsSetting,
    ContradictsLastList,
    NewNotation,
}

/// Chooses the separator: by the setting, the `last` list, the column's own cells, the prices, or the other columns.
pub(super) fn choose(cells: &Cells, last: Option<&NumberColumn>, is_stock: bool, hints: Hints) -> Choice {
    const UNKNOWN: Choice = Choice { separator: None, doubt: Some(SeparatorDoubt::Unknown) };

    let is_needed = !cells.marks.is_empty();
    let own = cells.shown.with_point_if(cells.has_typed_fraction);
    let of_file = hints.prices.or(hints.columns);

    let choice = if let Some(setting) = hints.setting {
        // The setting is the remedy for a column with both separators, so such a column does not contradict it.
        let is_contradicted = own.only() == Some(setting.other());
        Choice { separator: Some(setting), doubt: is_contradicted.then_some(SeparatorDoubt::ContradictsSetting) }
    } else if let Some((last, kept)) = last.and_then(|last| Some((last, last.decimal?))) {
        let earlier = earlier_marks(last);
        if !hints.changes_only && cells.have_left(kept, earlier, of_file) {
            Choice { separator: Some(kept.other()), doubt: Some(SeparatorDoubt::NewNotation) }
        } else {
            // After `12.5`, a first `12,500` may be a slip. So may a first `12.500` in a file with commas, or one that
            // replaces all thousands. Other cells can confirm the point.
            let has_first_thousands = cells.marks.has(kept.other()) && !last.has_thousands;
            let has_only_new_marks = !cells.marks.overlaps(earlier);
            let is_odd = has_only_new_marks && (last.has_thousands || of_file == Some(kept.other()));
            let is_confirmed = own.has(kept) || of_file == Some(kept);
            let is_contradicted = own.has(kept.other()) || ((has_first_thousands || is_odd) && !is_confirmed);
            Choice { separator: Some(kept), doubt: is_contradicted.then_some(SeparatorDoubt::ContradictsLastList) }
        }
    } else if is_needed {
        // Other columns are the weakest evidence. They change no cell that was read before, and split no pieces.
        let was_read = last.is_some_and(|last| last.problem.is_some());
        let splits_pieces = is_stock && hints.columns.is_some_and(|guess| cells.marks.has(guess));
        let of_columns = if was_read || splits_pieces { None } else { hints.columns };

        let guess = if own.is_empty() { hints.prices.or(of_columns) } else { own.only() };
        // Without a separator, the stock `8.400` was stored as 8400. No guess makes 8.4 of that.
        let was_counted = is_stock && was_read;
        let guess = guess.filter(|guess| !(was_counted && cells.marks.has(*guess)));
        guess.map_or(UNKNOWN, |guess| Choice { separator: Some(guess), doubt: None })
    } else {
        // The next list keeps this separator, so a guess that no cell needs is left out.
        Choice { separator: cells.shown.only(), doubt: None }
    };

    match (is_needed, cells.has_typed_ambiguous) {
        (false, false) => Choice { doubt: None, ..choice },
        (false, true) => Choice { separator: Some(Separator::Point), doubt: None },
        // The texts need the comma, and the typed cells the point.
        (true, true) if choice.separator == Some(Separator::Comma) => Choice {
            separator: None,
            doubt: hints.setting.map(|_| SeparatorDoubt::ContradictsSetting).or(UNKNOWN.doubt),
        },
        (true, _) => choice,
    }
}

/// Returns the marks of the ambiguous cells that a column has read with its separator.
pub(super) fn earlier_marks(column: &NumberColumn) -> Separators {
    let mut marks = Separators::default();
    // Release 0.2.5 has noted only the thousands.
    let has_thousandths = column.has_thousandths || (column.needs_decimal && !column.has_thousands);
    marks.add(column.decimal.filter(|_| has_thousandths));
    marks.add(column.decimal.filter(|_| column.has_thousands).map(Separator::other));
    marks
}

impl Cells {
    pub(super) fn add(&mut self, cell: &Cell, number: NumberText<'_>) {
        if cell.is_number {
            self.has_typed_ambiguous |= number.is_ambiguous();
            self.has_typed_fraction |= cell.text.contains('.');
        } else if number.is_ambiguous() {
            self.marks.add(Some(if cell.text.contains(',') { Separator::Comma } else { Separator::Point }));
        } else if number.may_have_fraction() || !number.is_code() {
            self.shown.add(number.decimal());
        }
    }

    /// Returns the marks of the ambiguous cells, typed or not.
    pub(super) fn ambiguous_marks(&self) -> Separators {
        self.marks.with_point_if(self.has_typed_ambiguous)
    }

    /// Returns whether the whole column is written anew with the other separator, as when `8.400` and `2,5` become `8,400`
    /// and `2.5`. No unchanged cell then depends on the `kept` one. `earlier` are the marks of the lists before.
    fn have_left(&self, kept: Separator, earlier: Separators, of_file: Option<Separator>) -> bool {
        let may_have_unchanged_cell = self.shown.has(kept) || self.marks.overlaps(earlier);
        if may_have_unchanged_cell || self.marks.is_empty() || of_file == Some(kept) {
            return false;
        }

        // A single mistyped cell can cause any one of these three signs, so two are needed.
        let have_marks_changed = !earlier.is_empty();
        let signs = [have_marks_changed, self.shown.has(kept.other()), of_file == Some(kept.other())];
        signs.into_iter().filter(|is_there| *is_there).count() >= 2
    }
}

impl SeparatorDoubt {
    /// Returns the problem of a column, with its remedy.
    pub(super) fn describe(self, column: &str) -> String {
        let remedy = match self {
            Self::Unknown => "set `decimal` to \",\" or \".\"",
            Self::ContradictsSetting => {
                "other cells of the column contradict `decimal`, so correct them or that setting"
            }
            Self::ContradictsLastList => {
                "some cells contradict the earlier lists, whose separator still counts, so correct them or set `decimal`"
            }
            Self::NewNotation => {
                "the whole column has changed its notation and is read by the new one, unless you set `decimal`"
            }
        };
        format!("the numbers in column {column} may have a decimal or a thousands separator: {remedy}")
    }
}

impl Separators {
    pub(crate) fn add(&mut self, separator: Option<Separator>) {
        self.has_point |= separator == Some(Separator::Point);
        self.has_comma |= separator == Some(Separator::Comma);
    }

    pub(crate) fn union(self, other: Self) -> Self {
        Self { has_point: self.has_point || other.has_point, has_comma: self.has_comma || other.has_comma }
    }

    pub(crate) fn has(self, separator: Separator) -> bool {
        match separator {
            Separator::Point => self.has_point,
            Separator::Comma => self.has_comma,
        }
    }

    pub(crate) fn is_empty(self) -> bool {
        !self.has_point && !self.has_comma
    }

    /// Returns the separator if the set has exactly one.
    pub(crate) fn only(self) -> Option<Separator> {
        match (self.has_point, self.has_comma) {
            (true, false) => Some(Separator::Point),
            (false, true) => Some(Separator::Comma),
            _ => None,
        }
    }

    fn overlaps(self, other: Self) -> bool {
        (self.has_point && other.has_point) || (self.has_comma && other.has_comma)
    }

    fn with_point_if(self, has_point: bool) -> Self {
        self.union(Self { has_point, has_comma: false })
    }
}
