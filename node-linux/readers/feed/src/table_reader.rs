//! The seam between the reader of tables and an application that gives some tables a meaning of its own.

use std::borrow::Cow;

use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    item::Money,
    lists::{Findings, ListReading, SheetPair, outline::ListOutline},
};

use crate::{
    cell::{CellProblem, Row},
    columns::{layout::Layout, lines::Line, survey::SheetSurvey},
    plain::PlainTables,
    refusal::Refusal,
    remarks::Remarks,
    rows::{
        article::Article,
        outcome::{NoItem, Outcome},
    },
};

/// Gives the tables of some feeds a meaning that this crate does not know. [`PlainTables`] stands for no application.
///
/// The reader opens a file, finds its sheets and their headings, and later keys, compares and reports the rows. In between,
/// the application decides what the columns and rows mean:
///
/// | when | call | the application |
/// |---|---|---|
/// | for each file | [`claims`](Self::claims) | says whether the table is its own. If not, [`PlainTables`] reads it |
/// | for each sheet | [`plan`](Self::plan) | takes the steps of a [`SheetSurvey`], with its own choices between them |
/// | for each row | the [`RowReader`] of the plan | rejects the row, or reads the columns that it has chosen |
/// | in the judgement | [`compare`](Self::compare) | adds the differences from the last list that only it can see |
pub trait TableReader: Send + Sync {
    /// Returns whether the tables of a feed are its own. It must not claim those with `columns.price = ""`.
    fn claims(&self, settings: &FeedSettings) -> bool;

    /// Decides how the rows of a sheet are read.
    fn plan(&self, sheet: SheetSurvey<'_>) -> Result<SheetPlan, Refusal>;

    /// Compares a sheet with the same one in the last list, for [`symphony_model::lists::judge`]. It gets the sheets of
    /// plain tables too.
    fn compare(&self, _pair: &SheetPair<'_>, _findings: &mut Findings) {}
}

/// How the rows of a sheet are read.
pub struct SheetPlan {
    /// The layout of the finished survey.
    pub layout: Layout,
    /// The reader of the rows.
    pub reader: Box<dyn RowReader>,
    /// What the feed remembers: [`Layout::reading`], with the application's own choices.
    pub reading: ListReading,
    /// The `terms` and `columns` that [`TableReader::compare`] will need.
    pub outline: ListOutline,
}

/// The part of a [`SheetPlan`] that reads rows. A row may be read in several passes, which must agree.
pub trait RowReader: Send + Sync {
    /// Rejects a line that is no item, or whose cells are out of place.
    fn screen(&self, layout: &Layout, line: &Line<'_>) -> Result<(), NoItem>;

    /// Adds the fields of the columns with a role to an article, apart from its name and URL.
    fn read_fields<'r>(&self, layout: &Layout, row: &'r Row, article: &mut Article<'r>) -> Result<(), CellProblem>;

    /// Sees each line once, in order, before the report counts it. It may give a rejected line another reason.
    fn review(&mut self, _layout: &Layout, _row: &Row, _outcome: &mut Outcome<'_>, _remarks: &mut Remarks) {}

    /// Returns the amount of a row that has lost its key, by which its item may still be told.
    fn amount(&self, _layout: &Layout, _row: &Row) -> Option<Money> {
        None
    }
}

/// Offers a table to an application. Returns who reads it, and with which settings.
pub(crate) fn offer<'a>(
    application: &'a dyn TableReader,
    settings: &'a FeedSettings,
) -> (&'a dyn TableReader, Cow<'a, FeedSettings>) {
    if application.claims(settings) {
        return (application, Cow::Borrowed(settings));
    }

    // The search for the rows and the headings tells a plain table by this setting.
    let mut settings = settings.clone();
    settings.columns.insert(ColumnRole::Price, String::new());
    (&PlainTables, Cow::Owned(settings))
}
