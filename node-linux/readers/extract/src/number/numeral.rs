//! Finds the numbers in a line, and joins the parts that markup or spaces have set apart.
//!
//! Each number forms a `Pair` with the one before it, and the first rule that fits joins them: `at_separator`,
//! `digit_by_digit`, `in_words`, `cents`, `thousands` or `footnote`. The comment of each rule shows the texts that it is
//! for. So `49<sup>95</sup>` becomes 49.95, and `29,95<sup>1</sup>` loses its footnote mark.
//!
//! In a line, the character `EDGE` stands for the start or end of an inline element. An *edge* is that character, or the line
//! break between blocks. A *gap* is an edge or white space. So `<b>7</b><b>49</b>` has an edge between its numbers, but no space.

use super::decimal::{Decimal, ungroup};
use crate::{
    line::{EDGE, FIXED_SPACE, Line, is_edge, is_gap},
    locale::sign::Sign,
    style::{Role, Style},
    words::{EACH, first_word, is_label, is_quantity, words},
};

/// Nothing is joined to a longer number. This keeps the time linear.
const JOINED_MAX: usize = 64;

/// Most numbers of a line that are read.
const NUMERALS_MAX: usize = 512;

/// A number as it is written.
#[derive(Debug)]
pub(crate) struct Numeral {
    /// Offsets in the line.
    pub(crate) start: usize,
    pub(crate) end: usize,
    /// Digits, points and commas. Spaces stand for the other separators of thousands.
    pub(crate) digits: String,
    pub(crate) style: Style,
    /// The sign between its whole part and its cents, as in `24€90`.
    pub(crate) sign: Option<Sign>,
    /// Whether it is a guess which digits belong to it.
    pub(crate) guessed: bool,
}

/// What is being read. Digits side by side are more likely one number in a price than elsewhere.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Number,
    Money,
}

/// Returns the numbers in a line, from left to right.
pub(crate) fn find(line: &Line, purpose: Purpose) -> Vec<Numeral> {
    let mut found: Vec<Numeral> = Vec::new();
    let mut offset = 0;
    while let Some(mut next) = next_numeral(line, offset).filter(|_| found.len() < NUMERALS_MAX) {
        offset = next.end;
        if let Some(last) = found.last_mut().filter(|last| last.digits.len() <= JOINED_MAX) {
            let between = line.between(last.end, next.start);
            let before = line.before(last.start);
            let after = line.after(next.end);
            match (Pair { left: last, right: &next, before, between, after, purpose }).join() {
                Join::No => {}
                Join::Unlikely => {
                    last.guessed = true;
                    next.guessed = true;
                }
                Join::Yes { digits, guessed } => {
                    last.digits = digits;
                    last.end = next.end;
                    last.guessed |= guessed;
                    last.sign = last.sign.or_else(|| Some(Sign::starting(between.trim_start_matches(is_gap))?.0));
                    continue;
                }
            }
        }

        // The point in `$.80` is decimal; those in `No.12` and `S/.25` are not.
        if let Some(rest) = line.before(next.start).trim_end_matches(EDGE).strip_suffix(['.', ','])
            && !rest.trim_end_matches(EDGE).ends_with(|c: char| c.is_alphanumeric() || "./)₹₨৳".contains(c))
            && !next.digits.contains(['.', ','])
        {
            next.start -= line.before(next.start).len() - rest.len();
            next.digits.insert(0, '.');
        }
        found.push(next);
    }
    found
}

/// Returns whether the text before a number ends in a minus sign. The dashes in `A-5`, `3-5` and `Size - 5` are none.
pub(crate) fn ends_in_minus(before: &str) -> bool {
    let trimmed = before.trim_end_matches(is_gap);
    let Some(rest) = trimmed.strip_suffix(['-', '−', '–']) else { return false };
    let gap = before.get(trimmed.len()..).unwrap_or_default();
    // Before a space, a dash is a minus only at the start or after `:`, `(` or `=`, as in `Balance: - 5`. An en dash never is.
    if gap.contains(char::is_whitespace) {
        let rest = rest.trim_end_matches(is_gap);
        return !trimmed.ends_with('–') && (rest.is_empty() || rest.ends_with([':', '(', '=']));
    }
    // A dash that starts the number's element is a minus: `<b>A</b><b>-5</b>`. If an edge follows the dash, the text of the
    // element before counts too: `<b>3</b><b>-</b><b>5</b>` is a range.
    let rest = if gap.is_empty() { rest } else { rest.trim_end_matches(EDGE) };
    !rest.ends_with(|c: char| c.is_alphanumeric() || matches!(c, '-' | ')' | '%'))
}

/// Returns the next digits, with the points and commas between them.
fn next_numeral(line: &Line, offset: usize) -> Option<Numeral> {
    let is_digit = |c: char| c.is_ascii_digit();
    let start = offset + line.text.get(offset..)?.find(is_digit)?;
    let mut rest = line.text.get(start..)?.trim_start_matches(is_digit);
    while let Some(more) = rest.strip_prefix(['.', ',']).filter(|it| it.starts_with(is_digit)) {
        rest = more.trim_start_matches(is_digit);
    }
    let end = line.text.len() - rest.len();
    Some(Numeral {
        start,
        end,
        digits: line.between(start, end).to_owned(),
        style: line.style_at(start),
        sign: None,
        guessed: false,
    })
}

enum Join {
    No,
    /// They are read apart, but may be one number.
    Unlikely,
    Yes {
        digits: String,
        guessed: bool,
    },
}

/// Two neighboring numbers, and the text around them.
struct Pair<'a> {
    before: &'a str,
    left: &'a Numeral,
    between: &'a str,
    right: &'a Numeral,
    after: &'a str,
    purpose: Purpose,
}

impl Pair<'_> {
    fn join(&self) -> Join {
        let sure = |digits| Join::Yes { digits, guessed: false };
        let left = self.left.style;
        let right = self.right.style;
        let differs = |role| (left.role == role) != (right.role == role);
        let apart = differs(Role::CrossedOut)
            || differs(Role::Secondary)
            || left.for_screen_readers != right.for_screen_readers;
        // Numbers in such different styles stay apart, as in `<s>49</s><b>39</b>`. Only a raised number without a space before
        // it may still be cents or a footnote mark, unless it is secondary.
        if apart && (!self.is_raised() || self.is_spaced() || right.role == Role::Secondary) {
            return Join::No;
        }
        let certain = self.at_separator().or_else(|| self.digit_by_digit()).or_else(|| self.in_words());
        let likely = || self.cents().or_else(|| self.thousands());
        certain.map(sure).or_else(likely).or_else(|| self.footnote().map(sure)).unwrap_or(Join::No)
    }

    /// `<b>64,</b> <b>20</b>` and `1<b>,</b>299`
    fn at_separator(&self) -> Option<String> {
        let separators = self.between.trim_matches(is_gap);
        let separator =
            separators.chars().next().filter(|_| separators.chars().all(|c| is_gap(c) || ".,".contains(c)))?;
        let right = &self.right.digits;
        if self.is_spaced() {
            // Without markup, `10, 20` is a list unless it is all that a price says.
            let is_price = self.purpose == Purpose::Money && self.starts_element();
            let is_split = self.between.contains(is_edge);
            let fits = right.len() == 2 || (right.len() <= 3 && is_split);
            if !(is_price || is_split) || !fits || !self.ends_element() || is_quantity(self.after) {
                return None;
            }
        } else if self.purpose == Purpose::Money && self.after.starts_with('%') {
            return None;
        }

        if right.len() <= 2 {
            return self.with_cents();
        }
        Some(format!("{}{separator}{right}", self.left.digits)).filter(|it| Decimal::read(it, true).is_some())
    }

    /// `<i>1</i><i>2</i><i>9</i>`
    fn digit_by_digit(&self) -> Option<String> {
        // The left number is one digit, or was joined from parts, like the 12 when the 9 is reached. A joined number takes more
        // bytes in the line than its digits, because edges lie between them.
        let is_single = self.left.digits.len() == 1 || self.left.end - self.left.start > self.left.digits.len();
        let alone = |text: &str, edge: bool| text.is_empty() || edge;
        let fits = self.between.chars().eq([EDGE])
            && is_single
            && self.right.digits.len() == 1
            && !self.right.style.raised
            && alone(self.before, self.before.ends_with(is_edge))
            && alone(self.after, self.after.starts_with(is_edge))
            && !is_quantity(self.after)
            && self.left.digits.rsplit_once(['.', ',']).is_none_or(|(_, fraction)| fraction.len() < 2);
        fits.then(|| format!("{}{}", self.left.digits, self.right.digits))
    }

    /// `27 dollars and 30 cents`, `49:90 kr` and `1万2000円`
    fn in_words(&self) -> Option<String> {
        if self.purpose != Purpose::Money {
            return None;
        }
        let between = self.between.trim_matches(is_gap);
        if matches!(between, "万" | "萬" | "만") {
            let ones = ungroup(&self.right.digits).filter(|it| it.len() <= 4 && self.sign_after().is_some())?;
            return Some(format!("{}{ones:0>4}", ungroup(&self.left.digits)?));
        }
        let in_crowns = between == ":" && first_word(self.after).is_some_and(|(word, _)| word == "kr" || word == "sek");
        let in_cents = first_word(self.after).is_some_and(|(word, _)| word == "cents")
            && words(between).all(|word| matches!(word.as_str(), "dollar" | "dollars" | "and"))
            && (self.sign_before().is_some() || between.contains("dollar"));
        let cents = Some(&self.right.digits).filter(|it| it.len() <= 2 && (in_crowns || in_cents))?;
        Some(format!("{}.{cents:0>2}", ungroup(&self.left.digits)?))
    }

    /// `49<sup>95</sup>` and `<b>7</b><b>49</b>`
    fn cents(&self) -> Option<Join> {
        let digits = self.with_cents().filter(|_| self.right.digits.len() == 2 && !is_quantity(self.after))?;
        if !self.between.chars().all(is_gap) {
            return self.cents_after_sign(digits);
        }
        if !self.between.contains(is_edge) {
            // `$49 95` and `49 95 €`
            let is_all = (self.after.is_empty() && self.sign_before().is_some())
                || (self.before.is_empty() && self.sign_after().is_some());
            return (is_all && self.purpose == Purpose::Money).then_some(Join::Unlikely);
        }

        let sign = self.sign_before().or_else(|| self.sign_after());
        if sign.is_some_and(has_no_cents) || !self.ends_element() {
            return None;
        }
        if self.is_raised() {
            return Some(Join::Yes { digits, guessed: false });
        }
        if self.purpose == Purpose::Number && sign.is_none() {
            return None;
        }

        // The left number may be a size or a count: `<b>Size 42</b><b>90 €</b>`.
        if !self.starts_element() {
            return Some(Join::Unlikely);
        }
        let is_alone = self.after.is_empty() || self.after.starts_with(is_edge);
        Some(Join::Yes { digits, guessed: self.is_spaced() && !is_alone })
    }

    /// `24€90` and `24<sup>€90</sup>`
    fn cents_after_sign(&self, digits: String) -> Option<Join> {
        let (sign, rest) = Sign::starting(self.between.trim_matches(|c| is_gap(c) || c == '.' || c == ','))?;
        // In `$20 $15` and `20€ 15€`, each amount has its sign.
        if !rest.is_empty() || has_no_cents(sign) || self.sign_before().or_else(|| self.sign_after()).is_some() {
            return None;
        }
        if self.is_raised() {
            return self.ends_element().then_some(Join::Yes { digits, guessed: false });
        }
        // Other signs start an amount: `<b>12</b><b>$49</b>`.
        if sign.usual_currency().code() != "EUR" || self.purpose == Purpose::Number {
            return None;
        }

        if !self.between.contains(is_edge) {
            return (!self.is_spaced()).then_some(Join::Yes { digits, guessed: false });
        }
        // `<b>24</b><b>€</b><b>90</b>` is 24.90. A sign that touches the right number may start an amount of its own, so
        // `<b>24</b><b>€90</b>` is only a guess, and `<b>24</b> <b>€90</b>` is not joined.
        let touches_cents = !self.between.ends_with(is_gap);
        let fits = self.starts_element() && self.ends_element() && !(touches_cents && self.is_spaced());
        fits.then_some(Join::Yes { digits, guessed: touches_cents })
    }

    /// `1 299`, `1'299` and `<b>1</b> <b>299</b>`
    fn thousands(&self) -> Option<Join> {
        let left = &self.left.digits;
        let right = &self.right.digits;
        let fits = !left.contains(['.', ','])
            && left.rsplit(' ').next()?.len() <= 3
            && right.split(['.', ',']).next()?.len() == 3;
        // `€5 500 g` is a price and a weight.
        if !fits || (self.sign_before().is_some() && is_quantity(self.after)) {
            return None;
        }

        let join = |separator: char, guessed| Some(Join::Yes { digits: format!("{left}{separator}{right}"), guessed });
        let is_money = self.purpose == Purpose::Money && self.ends_element() && !is_quantity(self.after);
        let gap = self.between.trim_matches(EDGE);
        match gap {
            " " if gap == self.between => join(' ', false),
            _ if gap == "'" || gap.chars().eq([FIXED_SPACE]) => join(' ', false),
            // The currency decides whether these are thousandths.
            "" | " " if is_money && self.is_raised() && right.len() == 3 && !left.contains(' ') => join('.', false),
            "" | " " if is_money && self.starts_element() => join(' ', false),
            _ => None,
        }
    }

    /// `29,95<sup>1</sup>`
    fn footnote(&self) -> Option<String> {
        let is_mark = self.is_raised()
            && self.between.chars().all(|c| is_gap(c) || "([*".contains(c))
            && self.right.digits.split(',').all(|mark| mark.len() <= 2)
            && self.right.digits.len() <= 3
            && (self.after.is_empty() || self.after.starts_with(|c| is_edge(c) || ")]".contains(c)));
        is_mark.then(|| self.left.digits.clone())
    }

    fn with_cents(&self) -> Option<String> {
        let whole = ungroup(&self.left.digits).filter(|_| !self.right.digits.contains(['.', ',']))?;
        Some(format!("{whole}.{}", self.right.digits))
    }

    fn is_raised(&self) -> bool {
        self.right.style.raised && !self.left.style.raised
    }

    fn is_spaced(&self) -> bool {
        self.between.contains(char::is_whitespace)
    }

    fn sign_before(&self) -> Option<Sign> {
        let (sign, rest) = Sign::ending(self.before.trim_end_matches(is_gap))?;
        // In `30€ 24€90`, the first sign belongs to the first amount.
        let is_taken =
            rest.trim_end_matches(' ').ends_with(|c: char| c.is_ascii_digit()) && self.before.ends_with(is_gap);
        (!is_taken).then_some(sign)
    }

    fn sign_after(&self) -> Option<Sign> {
        Sign::starting(self.after.trim_start_matches(is_gap)).map(|(sign, _)| sign)
    }

    /// Returns whether only a sign or a label precedes the left number in its element.
    fn starts_element(&self) -> bool {
        let own = self.before.rsplit(is_edge).next().unwrap_or_default();
        self.sign_before().is_some() || words(own).next_back().is_none_or(|word| is_label(&word))
    }

    /// Returns whether only a sign, a unit or a mark follows the right number in its element.
    fn ends_element(&self) -> bool {
        let own = self.after.split(is_edge).next().unwrap_or_default().trim();
        matches!(own, "" | "p" | "¢") || own.starts_with(['*', '/']) || EACH.start(own) || self.sign_after().is_some()
    }
}

fn has_no_cents(sign: Sign) -> bool {
    sign.only_currency().is_some_and(|currency| currency.minor_digits() == 0)
}
