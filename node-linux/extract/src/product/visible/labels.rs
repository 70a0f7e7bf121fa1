//! Reads what the words around an amount say about it.

use symphony_model::text::Phrases;

use super::{
    amounts::VisibleAmount,
    outline::{Part, only},
    page::Page,
    vocabulary::{
        AFTER_OTHER_AMOUNT, BADGE, BEFORE_OTHER_AMOUNT, CART, CONDITIONAL, GROSS, NET, SERVICE, THRESHOLD,
        UNCONDITIONAL,
    },
};
use crate::{
    money::has_currency,
    text::is_block,
    words::{CONDITION_START, EACH, FREE, MEASURE, PER, first_word, words},
};

/// Longest label, and longest condition, in characters. A longer text is a sentence about something else.
const LABEL_MAX: usize = 80;
const CONDITION_MAX: usize = 40;

/// Most characters between a number and the words about it: the currency in "5 EUR off".
const CURRENCY_MAX: usize = 3;

/// Whether an amount includes the tax.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tax {
    Net,
    Gross,
}

/// The words around an amount, in lower case.
pub(super) struct Labels<'a> {
    /// The text before it that belongs to it.
    label: &'a str,
    /// Whether the label is a line of its own, without a colon.
    is_label_above: bool,
    /// Its own text, before and from its number.
    before: &'a str,
    rest: &'a str,
    /// The text after it that belongs to it.
    next: &'a str,
}

impl<'a> Labels<'a> {
    /// Takes neighbouring texts as labels if a small element holds them together with the amount.
    pub(super) fn new(page: &'a Page<'_>, amount: &VisibleAmount, close: &[&Part<'_>]) -> Self {
        let outline = &page.outline;
        let pieces = &amount.pieces;
        let holder = |extra| close.iter().rev().find(|it| it.pieces.len() <= pieces.len() + extra).map(|it| &it.pieces);
        let position = page.amounts.partition_point(|it| it.piece < amount.piece);

        let earlier = position.checked_sub(1).and_then(|it| page.amounts.get(it));
        let free = earlier.map_or(0, |it| end_of_words(page, it, amount.piece));
        let previous = pieces.start.saturating_sub(1);
        let start = if outline.lower(&only(previous)).ends_with([':', '：']) {
            previous
        } else {
            holder(3).map_or(pieces.start, |it| it.start)
        };
        let start = start.max(free);
        // "Save €5" is no candidate, but has an amount of its own.
        let has_amount = |piece: &usize| {
            let text = outline.text(&only(*piece));
            text.contains(char::is_numeric) && has_currency(text)
        };
        let start = (start..pieces.start).rfind(has_amount).map_or(start, |piece| piece + 1);
        let label = outline.lower(&(start..pieces.start));
        let line = |piece| {
            outline
                .around(piece)
                .find(|it| is_block(*it.element) && !matches!(it.tag(), "td" | "th" | "dt" | "dd"))
                .map(|it| it.index)
        };
        let is_label_above = !label.is_empty() && !label.ends_with([':', '：']) && line(previous) != line(amount.piece);
        let label =
            if label.ends_with('%') || is_badge(label) || label.chars().count() > LABEL_MAX { "" } else { label };

        let text = outline.lower(pieces);
        let (before, rest) = text.split_at(start_of_number(text, amount));

        let next = outline.lower(&only(pieces.end));
        let is_in_line = close
            .iter()
            .find(|it| it.pieces.end > pieces.end)
            .is_some_and(|it| it.pieces.end == pieces.end + 1 && it.pieces.len() <= pieces.len() + 2);
        let is_amount = page.amounts.get(position + 1).is_some_and(|it| it.pieces.start == pieces.end);
        let has_next = !is_amount && (is_in_line || next.starts_with('/'));
        Self { label, is_label_above, before, rest, next: if has_next { next } else { "" } }
    }

    /// Returns whether one of the phrases stands before the amount.
    pub(super) fn have(&self, words: &Phrases) -> bool {
        words.occur_in(self.before) || words.occur_in(self.label)
    }

    /// Returns the amount's own text after its number.
    pub(super) fn after(&self) -> &str {
        self.rest.trim_start_matches(|char: char| char.is_numeric() || " .,".contains(char))
    }

    /// Returns whether the words set a condition, as in "Member price" and "€24 with code SUN".
    pub(super) fn set_condition(&self) -> bool {
        let trailer = if CONDITION_START.start(self.next) { self.next } else { "" };
        let is_condition = |text: &str| {
            text.chars().count() <= CONDITION_MAX && CONDITIONAL.occur_in(text) && !UNCONDITIONAL.occur_in(text)
        };
        [self.label, self.before, self.rest, trailer].into_iter().any(is_condition)
    }

    /// Returns whether the amount is for a measure or a part of a pack, as in "€3 / kg" and "€3 / 1 pair".
    pub(super) fn name_unit(&self) -> bool {
        let after = self.trailer();
        let after_per = || {
            let after_currency = after.split_once(' ').filter(|(gap, _)| is_currency(gap)).map(|(_, rest)| rest);
            let mut words = [after.as_str()].into_iter().chain(after_currency).filter_map(first_word);
            words.find(|(word, _)| PER.has(word)).map(|(_, unit)| unit)
        };
        let after_slash = after.split_once('/').filter(|(gap, _)| is_currency(gap)).map(|(_, unit)| unit);
        let Some(unit) = after_slash.or_else(after_per).map(str::trim_start) else { return false };
        let name = unit.trim_start_matches(char::is_numeric);
        let is_counted = name.len() < unit.len() && first_word(name).is_some() && !has_currency(unit);
        MEASURE.start(name) || (is_counted && !EACH.start(name))
    }

    /// Returns whether the words give the amount another subject: postage, a threshold, a saving or an instalment.
    pub(super) fn name_other_subject(&self) -> bool {
        let after = self.trailer();
        let follows = |words: &Phrases| words.find(&after).is_some_and(|(gap, _)| is_currency(gap));
        let is_multiplied = |text: &str| {
            text.split_once(['x', '×']).is_some_and(|(count, rest)| {
                count.trim_end().ends_with(char::is_numeric)
                    && !has_currency(count)
                    && !rest.starts_with(|it: char| it.is_ascii_alphabetic())
                    && !rest.trim_start().starts_with(char::is_numeric)
            })
        };
        (follows(&AFTER_OTHER_AMOUNT) && !follows(&BADGE))
            || follows(&THRESHOLD)
            || [self.label, self.before, self.rest].into_iter().any(is_multiplied)
            || self.before.starts_with(['+', '-'])
            || (self.before.starts_with('(') && self.tax() != Some(Tax::Gross))
            || CART.strip(self.label).is_some()
            || is_other_subject(self.before)
            || (!self.is_label_above && is_other_subject(self.label))
    }

    /// Returns whether the line above names another subject. "Fast delivery" may also be a badge above the price.
    pub(super) fn suggest_other_subject(&self) -> bool {
        self.is_label_above && is_other_subject(self.label)
    }

    /// Counts the words before the amount in its line.
    pub(super) fn count_words(&self) -> usize {
        let label = if self.is_label_above { "" } else { self.label };
        label.split(' ').chain(self.before.split(' ')).filter(|it| it.contains(char::is_alphabetic)).count()
    }

    /// Returns what the nearest words say about the tax.
    pub(super) fn tax(&self) -> Option<Tax> {
        [self.before, self.rest, self.next, self.label].into_iter().find_map(|text| {
            let position = |words: &Phrases, tax| Some((words.find(text)?.0.len(), tax));
            let found = position(&NET, Tax::Net).into_iter().chain(position(&GROSS, Tax::Gross));
            found.min_by_key(|(position, _)| *position).map(|(_, tax)| tax)
        })
    }

    /// Returns all words after the number.
    fn trailer(&self) -> String {
        format!("{} {}", self.after(), self.next)
    }
}

/// Returns the piece after the words that share an element with an amount, but not with the piece `other`.
fn end_of_words(page: &Page<'_>, amount: &VisibleAmount, other: usize) -> usize {
    let apart = page.outline.around(amount.piece).take(2).take_while(|it| it.pieces.end <= other).last();
    apart.map_or(0, |it| it.pieces.end).max(amount.pieces.end)
}

/// Returns the offset of an amount in its text. A count may precede it, as in "3 payments of €10".
fn start_of_number(text: &str, amount: &VisibleAmount) -> usize {
    let first = text.find(char::is_numeric).unwrap_or(0);
    let rest = text.get(first..).unwrap_or_default().trim_start_matches(char::is_numeric);
    let Some((words, number)) = rest.find(char::is_numeric).map(|at| rest.split_at(at)) else { return first };
    let is_count = first_word(words)
        .is_some_and(|(word, _)| !has_currency(&format!("1 {word}")) && !has_currency(&word.to_uppercase()))
        && !has_currency(text.get(..first).unwrap_or_default())
        && number.chars().next() == amount.price.money.amount.chars().next();
    if is_count { text.len() - number.len() } else { first }
}

/// Returns whether a label names postage, a saving or a service that is not included in the amount.
fn is_other_subject(label: &str) -> bool {
    let is_included = |(before, _): (&str, &str)| words(before).next_back().is_some_and(|word| FREE.has(&word));
    (BEFORE_OTHER_AMOUNT.occur_in(label) || SERVICE.find(label).is_some_and(|it| !is_included(it))) && !is_badge(label)
}

/// Returns whether a label ends in words such as "Free delivery".
fn is_badge(label: &str) -> bool {
    BADGE.find(label).is_some_and(|(_, rest)| rest.trim().len() <= 1)
}

fn is_currency(gap: &str) -> bool {
    gap.trim().chars().count() <= CURRENCY_MAX && !gap.contains(['+', '&', '('])
}
