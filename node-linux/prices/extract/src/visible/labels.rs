//! Reads what the words around an amount say about it.

use symphony_extract::{
    money::has_currency,
    text::is_block,
    words::{CONDITION_START, EACH, FOR, FREE, MEASURE, PER, first_word, is_label, words},
};
use symphony_model::{stock::Stock, text::Phrases};

use super::{
    amounts::VisibleAmount,
    outline::{Part, only},
    page::Page,
    price_candidates::TAX,
    vocabulary::{
        AFTER_OTHER_AMOUNT, APPROXIMATE, BADGE, BEFORE_OTHER_AMOUNT, CART, DISPATCH, EXCLUDING, GROSS, NEEDS_AMOUNT,
        NET, PRICE, PRICE_NAME, PROMISE, REWARD, SAVING, SERVICE, SHIPPING, STICKER_NAME, THRESHOLD, UNCONDITIONAL,
    },
};

/// Longest label, and longest condition, in characters. A longer text is a sentence about something else.
const LABEL_CHARS_MAX: usize = 80;
const CONDITION_CHARS_MAX: usize = 40;

/// Most characters between a number and the words about it: the currency in "5 EUR off".
const CURRENCY_CHARS_MAX: usize = 3;

/// Fewest words of a remark, such as "Orders ship today".
const REMARK_WORDS_MIN: usize = 3;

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
    /// Whether the label is an element of its own that needs no amount, such as "Fast delivery".
    is_label_promise: bool,
    /// Whether the text after it is an element of its own that starts a new sentence.
    is_next_remark: bool,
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
        let is_term = outline.around(previous).take(2).any(|it| it.tag() == "dt" && it.pieces.end == pieces.start);
        let start = if is_term || outline.lower(&only(previous)).ends_with([':', '：']) {
            previous
        } else {
            holder(3).map_or(pieces.start, |it| it.start)
        };
        let start = start.max(free);
        // "Save €5" is no candidate, but has an amount of its own.
        let has_amount = |piece: &usize| {
            let text = outline.text(&only(*piece));
            text.contains(char::is_numeric) && (has_currency(text) || text.ends_with(",-"))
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
            if label.ends_with('%') || is_badge(label) || label.chars().count() > LABEL_CHARS_MAX { "" } else { label };

        let text = outline.lower(pieces);
        let (before, rest) = text.split_at(start_of_number(text, amount));

        let next = outline.lower(&only(pieces.end));
        let is_in_line = close
            .iter()
            .find(|it| it.pieces.end > pieces.end)
            .is_some_and(|it| it.pieces.end == pieces.end + 1 && it.pieces.len() <= pieces.len() + 2);
        let is_amount = page.amounts.get(position + 1).is_some_and(|it| it.pieces.start == pieces.end);
        let has_next = !is_amount && (is_in_line || next.starts_with('/'));
        let next = if has_next { next } else { "" };

        let is_apart = |piece| outline.around(piece).next().is_some_and(|it| !it.pieces.contains(&amount.piece));
        let is_named = close.iter().any(|it| it.pieces == *pieces && PRICE_NAME.occur_in(&it.names));
        let may_mark_sale = is_named && is_apart(previous) && is_word_for_saving(label);
        let is_sticker = || outline.around(previous).take(1).any(|it| STICKER_NAME.occur_in(&it.names));
        let label = if may_mark_sale && is_sticker() { "" } else { label };
        let is_label_promise = may_mark_sale || (is_apart(previous) && is_promise(label));
        let is_next_remark = has_next
            && (label.is_empty() || PRICE.occur_in(label))
            && words(rest).all(|word| is_currency(&word) && !AFTER_OTHER_AMOUNT.occur_in(&word))
            && is_apart(pieces.end)
            && is_remark(outline.text(&only(pieces.end)));
        Self { label, is_label_above, is_label_promise, is_next_remark, before, rest, next }
    }

    /// Returns whether one of the phrases stands before the amount.
    pub(super) fn have(&self, words: &Phrases) -> bool {
        words.occur_in(self.before) || words.occur_in(self.label)
    }

    /// Returns the amount's own text after its number.
    pub(super) fn after(&self) -> &str {
        self.rest.trim_start_matches(|char: char| char.is_numeric() || " .,".contains(char))
    }

    /// Returns whether the words set one of some conditions, as in "Member price" and "€24 with code SUN".
    pub(super) fn set_condition(&self, conditions: &Phrases) -> bool {
        let trailer = if CONDITION_START.start(self.next) { self.next } else { "" };
        let is_condition = |text: &str| {
            text.chars().count() <= CONDITION_CHARS_MAX && conditions.occur_in(text) && !UNCONDITIONAL.occur_in(text)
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

    /// Returns whether a unit may be the whole pack, as in "€30 / 12 cans".
    pub(super) fn may_name_pack(&self) -> bool {
        !words(&self.trailer()).any(|word| MEASURE.has(&word))
    }

    /// Returns the 12 of "€30 / 12 cans".
    pub(super) fn pack_size(&self) -> Option<u32> {
        let size = self.trailer().split(|char: char| !char.is_ascii_digit()).find_map(|it| it.parse().ok())?;
        (size > 1 && self.name_unit() && self.may_name_pack()).then_some(size)
    }

    /// Returns whether the words give the amount another subject: postage, a threshold, a saving or an instalment.
    pub(super) fn name_other_subject(&self) -> bool {
        let after = self.trailer();
        // In "€30" and "25% off", the words belong to the second number.
        let has_own_number = |gap: &str| {
            gap.contains('%') || gap.get(self.after().len()..).is_some_and(|it| it.contains(char::is_numeric))
        };
        let follows =
            |words: &Phrases| words.find(&after).is_some_and(|(gap, _)| is_currency(gap) && !has_own_number(gap));
        let is_multiplied = |text: &str| {
            text.split_once(['x', '×']).is_some_and(|(count, rest)| {
                count.trim_end().ends_with(char::is_numeric)
                    && !has_currency(count)
                    && !rest.starts_with(|it: char| it.is_ascii_alphabetic())
                    && !rest.trim_start().starts_with(char::is_numeric)
            })
        };
        // "R$ 300 em 10x" names the whole price first.
        let starts_with_count = is_multiplied(self.rest) && !has_currency(&format!("{}1", self.before.to_uppercase()));
        let is_claimed = (follows(&AFTER_OTHER_AMOUNT) && !follows(&BADGE)) || follows(&THRESHOLD);
        (is_claimed && !self.remark_on_orders())
            || [self.label, self.before].into_iter().any(is_multiplied)
            || starts_with_count
            || self.promise_reward()
            || self.before.starts_with(['+', '-'])
            || (self.before.starts_with('(') && self.tax() != Some(Tax::Gross))
            || CART.strip(self.label).is_some()
            || is_other_subject(self.before)
            || (!self.is_label_above && !self.is_label_promise && is_other_subject(self.label))
    }

    /// Returns whether the words make the amount an estimate, as in "approx. $33" and "≈ $33".
    pub(super) fn announce_estimate(&self) -> bool {
        let is_remark = APPROXIMATE.occur_in(self.after()) && !self.after().contains(char::is_numeric);
        is_remark || self.have(&APPROXIMATE) || [self.label, self.before].iter().any(|it| it.contains(['≈', '~']))
    }

    /// Returns whether the amount continues words such as "Earn". "Earn 30 points" may precede the price.
    fn promise_reward(&self) -> bool {
        let ends_in_reward = |text: &str| {
            let mut rests = std::iter::successors(REWARD.find(text), |(_, rest)| REWARD.find(rest));
            rests.any(|(_, rest)| !rest.contains(char::is_alphanumeric))
        };
        ends_in_reward(self.before) || (!self.is_label_above && ends_in_reward(self.label))
    }

    /// Returns whether a separate text names another subject. "Fast delivery" may also be a badge beside the price.
    pub(super) fn suggest_other_subject(&self) -> bool {
        let is_harmless = || {
            SHIPPING.strip(self.next).is_none()
                && (DISPATCH.occur_in(self.next) || Stock::from_statement(self.next).is_some())
        };
        ((self.is_label_above || self.is_label_promise) && is_other_subject(self.label))
            || (self.remark_on_orders() && !is_harmless())
    }

    /// Returns whether a remark such as "Delivery in 2 days" or "Orders ship today" follows, which needs no amount.
    fn remark_on_orders(&self) -> bool {
        let opens = |words: &Phrases| self.is_next_remark && words.strip(self.next).is_some();
        let is_reward = || BADGE.occur_in(self.next) || words(self.next).any(|word| FREE.has(&word));
        (opens(&SHIPPING) && opens(&AFTER_OTHER_AMOUNT) && !opens(&BADGE)) || (opens(&THRESHOLD) && !is_reward())
    }

    /// Returns whether the price with tax follows in the same text, as in "€25 (€30 incl. VAT)".
    pub(super) fn add_gross(&self) -> bool {
        let Some((net, gross)) = self.rest.split_once(['(', '（']) else { return false };
        let digits = |text: &str| text.replace(|char: char| !char.is_ascii_digit(), "").parse::<f64>().ok();
        GROSS.occur_in(gross) && digits(gross).zip(digits(net)).is_some_and(|(gross, net)| TAX.contains(&(gross / net)))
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
    (BEFORE_OTHER_AMOUNT.occur_in(label) || SERVICE.find(label).is_some_and(|it| !is_included(it)))
        && !is_badge(label)
        && !is_price_without_postage(label)
}

/// Returns whether a label is like "Price excl. delivery".
fn is_price_without_postage(label: &str) -> bool {
    SHIPPING.find(label).is_some_and(|(before, _)| PRICE.occur_in(before) && EXCLUDING.occur_in(before))
}

/// Returns whether a label makes sense without an amount: "Fast delivery" does, "Delivery" and "Delivery from" do not.
fn is_promise(label: &str) -> bool {
    let Some((before, after)) = PROMISE.find(label) else { return false };
    let has_more_words = !before.is_empty() || after.contains(' ');
    let is_open =
        label.ends_with([':', '：']) || words(label).next_back().is_some_and(|it| is_label(&it) || FOR.has(&it));
    has_more_words && !is_open && !NEEDS_AMOUNT.occur_in(label) && !PRICE.occur_in(label)
}

/// Returns whether a label is one word such as "Discount", which marks a sale or names the saving.
fn is_word_for_saving(label: &str) -> bool {
    label.trim_end_matches('!').chars().all(char::is_alphabetic) && SAVING.occur_in(label)
}

/// Returns whether a text starts a sentence, or with a sign and a number of its own, as "满300减30" does.
fn is_remark(text: &str) -> bool {
    let is_sentence = text.starts_with(char::is_uppercase) && text.split(' ').count() >= REMARK_WORDS_MIN;
    is_sentence || text.chars().nth(1).is_some_and(char::is_numeric)
}

/// Returns whether a label ends in words such as "Free delivery".
fn is_badge(label: &str) -> bool {
    BADGE.find(label).is_some_and(|(_, rest)| rest.trim().len() <= 1)
}

/// Returns whether the text between a number and the words about it is short enough to be only a currency, or nothing.
fn is_currency(gap: &str) -> bool {
    gap.trim().chars().count() <= CURRENCY_CHARS_MAX && !gap.contains(['+', '&', '('])
}
