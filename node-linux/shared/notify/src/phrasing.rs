//! The seam at which an application words a change or an alert.

use symphony_model::change::{Change, ChangeKind, ChangedValues, ValueChange};

use crate::Line;

/// An application's own words for some changes. The defaults leave a change to the words for any record.
pub trait Phrasing: Send + Sync {
    /// Returns the parts with which the description of a change begins; none if the item is a plain record.
    fn first_parts(&self, _line: &Line<'_>) -> Option<Vec<String>> {
        None
    }

    /// Returns whether those parts cover the change of the field at `path`, so that the description need not name it.
    fn mentions(&self, _values: &ChangedValues, _path: &str, _field: ValueChange<'_>) -> bool {
        false
    }

    /// Sorts the lines of a mail. The most important comes first, because it is also the subject.
    fn sort(&self, lines: &mut [Line<'_>]) {
        const ORDER: [ChangeKind; 4] = [ChangeKind::Back, ChangeKind::Gone, ChangeKind::New, ChangeKind::Changed];
        lines.sort_by_key(|line| (ORDER.iter().position(|kind| *kind == line.change.kind), line.change.id));
    }

    /// Returns the subject of a mail that begins with this line, if the line itself does not serve.
    fn subject(&self, _line: &Line<'_>) -> Option<String> {
        None
    }

    /// Returns the sentences that follow the line of a change.
    fn remark(&self, _change: &Change) -> Option<String> {
        None
    }

    /// Returns its nouns for the items that people watch.
    fn nouns(&self) -> Nouns {
        Nouns { item: "record", change: "change" }
    }
}

/// The nouns of notices. Each takes the article "a", and a plural with "s".
#[derive(Clone, Copy, Debug)]
pub struct Nouns {
    /// An item that a person watches.
    pub item: &'static str,
    /// What that person waits for.
    pub change: &'static str,
}

/// The phrasing of a pipeline without an application.
pub struct PlainPhrasing;

impl Phrasing for PlainPhrasing {}
