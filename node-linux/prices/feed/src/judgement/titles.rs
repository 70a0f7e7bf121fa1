//! Finds titles and notes that give the prices another meaning than in the last list.
//!
//! A list is held if it names another currency, tax, unit or audience. A statement that only appears or vanishes
//! matters if most prices differ, and then causes a notice. A first statement of the currency holds such a list instead
//! if the setting `currency` would overrule it.

use symphony_model::{
    feed::ColumnRole,
    lists::{
        Findings, SheetPair,
        outline::{AmountTerm, TermSubject},
    },
};

pub(super) fn compare(pair: &SheetPair<'_>, before: &[AmountTerm], now: &[AmountTerm], findings: &mut Findings) {
    for subject in [TermSubject::Currency, TermSubject::Tax, TermSubject::Scale, TermSubject::Audience] {
        let dropped = only_in(before, now, subject);
        let added = only_in(now, before, subject);
        let quotes = [("Last list", dropped), ("This list", added)];
        let quotes = quotes.into_iter().filter_map(|(list, term)| Some(format!("{list}: {}", term?.quote)));
        let evidence: Vec<_> = quotes.chain(pair.moves.changes.first().cloned()).collect();

        // The reader does not follow every title, so accepting the list may not be enough.
        let remedy = added.map(|term| remedy(pair, term)).unwrap_or_default();
        let is_first = before.iter().all(|term| term.subject != subject);
        // The comparison of the columns judges a heading that gains or loses a word.
        let headings = [pair.before, pair.now].map(|reading| reading.heading(ColumnRole::Price));
        let is_in_heading = dropped.or(added).is_some_and(|term| headings.contains(&Some(&term.quote)));
        match (dropped.map(|term| &term.meaning), added.map(|term| &term.meaning)) {
            (Some(old), Some(new)) => {
                findings.hold(format!("it says that prices are {new}, and no longer {old}{remedy}"), &evidence);
            }
            _ if is_in_heading => {}
            // A supplier who only spells out or drops the usual terms leaves the prices alone.
            _ if pair.moves.are_mostly_same() => {}
            (None, Some(new)) if is_first && !remedy.is_empty() => {
                findings.hold(format!("it now says that prices are {new}{remedy}"), &evidence);
            }
            (None, Some(new)) => {
                findings.tell(format!("it now says that prices are {new}, and most differ"), &evidence);
            }
            (Some(old), None) => {
                findings.tell(format!("it no longer says that prices are {old}, and most differ"), &evidence);
            }
            (None, None) => {}
        }
    }
}

/// Returns the first of the `terms` about a subject that the `others` lack.
fn only_in<'t>(terms: &'t [AmountTerm], others: &[AmountTerm], subject: TermSubject) -> Option<&'t AmountTerm> {
    terms.iter().find(|term| term.subject == subject && others.iter().all(|other| other.meaning != term.meaning))
}

/// Returns advice if the setting `currency` would win over a term, and else an empty text.
fn remedy(SheetPair { list, now, .. }: &SheetPair<'_>, term: &AmountTerm) -> String {
    match &list.settings.currency {
        Some(set) if term.subject == TermSubject::Currency && now.confirmed_currency.is_none() => {
            format!(", but the feed's `currency` is {set}")
        }
        _ => String::new(),
    }
}
