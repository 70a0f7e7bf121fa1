//! Finds the amounts in a line: each number with its sign and its role.
//!
//! A *sign* names a currency, as `€` and `CHF` do. The *role* says what an amount stands for, and comes from its style and
//! from the words around it. In `Was €60, now €45`, the roles are `Former` and `Current`.

use crate::{
    line::{EDGE, FIXED_SPACE, Line, is_edge, is_gap, is_letter},
    locale::sign::Sign,
    number::{
        decimal::Decimal,
        numeral::{self, Numeral, Purpose, ends_in_minus},
    },
    style::Role,
    words::{self, EACH, FOR, FREE, NO_PRICE, PER, PRICE, TO, first_word, is_label, is_quantity, words},
};

const DASHES: [char; 5] = ['-', '–', '—', '−', '‒'];

/// Most words before an amount that can be its label.
const LABEL_WORDS: usize = 4;

/// Words after a number, and the power of ten that they stand for.
const SCALES: &[(&str, isize)] = &[
    ("k rb ribu тыс mil 千 천", 3),
    ("万 萬 만", 4),
    ("lakh lakhs lac", 5),
    ("M million millions millionen millones mio mln млн jt juta triệu", 6),
    ("crore cr", 7),
    ("億 亿 억", 8),
    ("billion bn mrd tỷ", 9),
];

/// A number that may be a price.
#[derive(Debug)]
pub(super) struct Amount {
    pub(super) numeral: Numeral,
    pub(super) sign: Option<Sign>,
    pub(super) sign_follows: bool,
    pub(super) negative: bool,
    /// The power of ten to multiply by, as in `$1.2M` and `99¢`.
    pub(super) exponent: isize,
    pub(super) role: Role,
    /// Whether a unit follows, as in `€2/kg`.
    pub(super) per_unit: bool,
    /// Whether the dash of a range precedes it.
    pub(super) ends_range: bool,
    /// Whether it has no sign, and the words around it are not those of a price.
    pub(super) strange: bool,
    /// Offsets in the line, with the sign.
    start: usize,
    pub(super) end: usize,
}

/// Returns the amounts of a line from left to right, without percentages, counts and measures.
pub(super) fn find(line: &Line) -> Vec<Amount> {
    let mut amounts: Vec<Amount> = Vec::new();
    let mut numerals = numeral::find(line, Purpose::Money).into_iter().peekable();
    while let Some(numeral) = numerals.next() {
        let from = amounts.last().map_or(0, |last| last.end);
        amounts.push(Amount::with_signs(line, numeral, from, numerals.peek()));
    }
    let mut previous: Option<&mut Amount> = None;
    for amount in &mut amounts {
        amount.read_labels(line, previous.as_deref());
        if let Some(previous) = previous {
            amount.link_range(line, previous);
        }
        previous = Some(amount);
    }

    // `$10 – $20 CAD`, and `$10 (prices in CAD)`
    let code = line.text.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() == 3).find_map(|word| {
        Sign::starting(word).filter(|(sign, rest)| rest.is_empty() && !sign.weak).map(|(sign, _)| sign)
    });
    let is_free = |code: &Sign| amounts.iter().all(|it| it.sign != Some(*code));
    if let Some(code) = code.filter(is_free) {
        for sign in amounts.iter_mut().filter_map(|it| it.sign.as_mut()) {
            *sign = sign.with(code).unwrap_or(*sign);
        }
    }
    amounts.retain(|amount| !amount.is_no_price(line));
    amounts
}

impl Amount {
    /// Takes the signs around a number, from the offset `from` up to the next number.
    fn with_signs(line: &Line, numeral: Numeral, from: usize, next: Option<&Numeral>) -> Self {
        let before = line.between(from, numeral.start);
        let prefix = Sign::ending(before.trim_end_matches(|c| is_gap(c) || DASHES.contains(&c) || c == ':'));
        let start = prefix.map_or(numeral.start, |(_, rest)| from + rest.len());
        let limit = next.map_or(line.text.len(), |next| next.start);
        let after = strip_no_cents(line.between(numeral.end, limit));
        let (mut exponent, mut after) = strip_scale(after, prefix.is_some()).unwrap_or((0, after));
        let mut sign = numeral.sign.or(prefix.map(|(sign, _)| sign));

        if let Some((own, rest)) =
            strip_suffix(after, sign, &numeral, next.filter(|it| !is_quantity(line.after(it.end))))
        {
            sign = Some(own);
            after = rest;
        } else if let Some((whole, rest)) = strip_subunit(after).filter(|_| sign.is_none() && numeral.digits.len() <= 2)
        {
            sign = Some(whole);
            exponent = -2;
            after = rest;
        }

        let inside = line.between(start, numeral.start);
        Self {
            sign,
            sign_follows: sign.is_some() && prefix.is_none(),
            negative: ends_in_minus(line.before(start)) || ends_in_minus(inside) && prefix.is_some(),
            exponent,
            role: numeral.style.role,
            per_unit: false,
            ends_range: false,
            strange: false,
            start,
            end: limit - after.len(),
            numeral,
        }
    }

    fn read_labels(&mut self, line: &Line, previous: Option<&Self>) {
        let from = previous.map_or(0, |previous| previous.end);
        let before = line.between(from, self.start);
        let after = line.after(self.end);
        // The dash of `12,-` is no minus.
        self.negative &= line.between(from, self.numeral.start).contains(DASHES);
        self.per_unit = starts_with_unit(after);
        let label = words(before).next_back();
        self.strange = self.sign.is_none()
            && (label.as_deref().is_some_and(|word| !is_label(word))
                || first_word(after).is_some_and(|(word, _)| !is_label(&word) && !PER.has(&word)));

        let follows_count = previous.is_some_and(|it| it.sign.is_none() && it.numeral.digits.len() <= 2);
        let is_multiple = follows_count && words(before).next().is_some_and(|word| word == "x" || FOR.has(&word));
        let is_remark =
            before.rfind('(') > before.rfind(')') || before.trim_end_matches(is_gap).ends_with(['=', '+', '≈']);
        // "De R$ 100 por R$ 80"
        let is_offer = previous.is_some_and(|it| it.sign.is_some()) && matches!(label.as_deref(), Some("por" | "voor"));
        let is_secondary = self.per_unit || is_multiple || is_remark;
        self.role = match (self.role, role_before(before).or_else(|| role_after(after))) {
            (Role::CrossedOut, _) => Role::CrossedOut,
            (Role::Secondary, Some(Role::Current | Role::Regular)) => Role::Secondary,
            (_, Some(Role::Current)) if is_multiple => Role::Secondary,
            (_, Some(role)) => role,
            _ if is_offer => Role::Current,
            _ if is_secondary => Role::Secondary,
            (role, None) => role,
        };
    }

    /// Shares sign and role between the ends of a range.
    fn link_range(&mut self, line: &Line, previous: &mut Self) {
        let between = line.between(previous.end, self.start);
        let link = between.trim_matches(is_gap);
        let is_dash = !link.is_empty() && link.chars().all(|c| DASHES.contains(&c) || "~〜".contains(c));
        let is_crossed = |amount: &Self| amount.role == Role::CrossedOut;
        if !(is_dash || TO.has(&link.to_lowercase())) || is_crossed(self) != is_crossed(previous) {
            return;
        }

        // Digits compare like numbers if the length of the whole part is compared first.
        let size = |amount: &Self| {
            let decimal = Decimal::read(&amount.numeral.digits, false)?.scaled(amount.exponent);
            Some((decimal.whole.len(), decimal.whole, decimal.fraction))
        };
        let rises = size(previous) <= size(self);
        // `$20 -$5` is a price and a discount.
        self.negative &= !rises && between.starts_with(is_gap) && previous.sign.is_some();

        let shares_sign = match previous.sign {
            Some(_) => true,
            // `Pack of 6 - 20 €` is no range.
            None => {
                let label = words(line.before(previous.start).rsplit(is_edge).next().unwrap_or_default()).next_back();
                let is_alike = self.sign_follows && has_cents(&previous.numeral) == has_cents(&self.numeral);
                (is_alike || self.sign.is_none())
                    && label.is_none_or(|word| is_label(&word) || matches!(word.as_str(), "von" | "between" | "entre"))
            }
        };
        if rises && shares_sign && !is_quantity(line.after(self.end)) {
            let sign = previous.sign.zip(self.sign).and_then(|(left, right)| left.with(right));
            previous.sign_follows |= previous.sign.is_none() && self.sign_follows;
            previous.sign = sign.or(previous.sign).or(self.sign);
            previous.strange &= self.strange;
            self.ends_range = true;
            self.role = previous.role;
        }
    }

    fn is_no_price(&self, line: &Line) -> bool {
        let is_percentage = line.after(self.numeral.end).trim_start_matches(is_gap).starts_with('%');
        if is_percentage || self.sign.is_some() {
            return is_percentage;
        }

        let before = line.before(self.start);
        let after = line.after(self.end);
        let is_digit = |c: char| c.is_ascii_digit();
        // `4.5/5`, `12:30` and `25/03/27`, but not `2.50/100 g`
        let is_linked = before.strip_suffix(['/', ':']).is_some_and(|it| it.ends_with(is_digit))
            || after.strip_prefix(['/', ':']).is_some_and(|it| it.starts_with(is_digit) && !starts_with_unit(after));
        if is_linked || is_quantity(after) || before.ends_with(['%', '#']) {
            return true;
        }

        let digits = &self.numeral.digits;
        let is_code = digits.len() > 2 && digits.starts_with('0') && !digits.contains(['.', ',']);
        // `3-5 days`
        let counts = is_quantity(after.trim_start_matches(|c| DASHES.contains(&c) || is_gap(c) || is_digit(c)));
        let is_labeled = words(before).next_back().is_some_and(|word| PRICE.has(&word))
            && before.trim_end_matches(is_gap).ends_with(':');
        let is_other = !is_labeled && words(before).any(|word| NO_PRICE.has(&word));
        !has_cents(&self.numeral) && (is_code || counts || is_other)
    }
}

/// Returns whether a number ends in two decimal digits.
pub(super) fn has_cents(numeral: &Numeral) -> bool {
    numeral.digits.rsplit_once(['.', ',']).is_some_and(|(_, cents)| cents.len() == 2)
}

/// Returns the role that the nearest label gives to the amount after it.
fn role_before(before: &str) -> Option<Role> {
    let sentence = before.rsplit(['!', '|', ')']).find(|it| it.contains(char::is_alphabetic))?;
    let nearest: Vec<String> = words(sentence).rev().take(LABEL_WORDS).collect();
    let (at, role) = nearest.iter().enumerate().find_map(|(at, word)| Some((at, words::role_of(word)?)))?;
    // "Free shipping", "discount price" and "20% off" are followed by the price itself.
    let cancelled = match role {
        Role::Fee => nearest.iter().any(|word| FREE.has(word)),
        Role::Saving => {
            nearest.get(at).is_some_and(|word| word == "off") || sentence.trim_start_matches(is_gap).starts_with('%')
        }
        _ => return Some(role),
    };
    let is_closed = !before.ends_with(sentence);
    (!cancelled && !is_closed && at <= 1 && !nearest.iter().take(at).any(|word| PRICE.has(word))).then_some(role)
}

/// Returns the role that a label gives to the amount before it: "$5 off".
fn role_after(after: &str) -> Option<Role> {
    let (word, rest) = first_word(after).filter(|_| !after.starts_with('\n'))?;
    let is_last = !rest.contains(char::is_alphanumeric);
    match words::role_of(&word)? {
        Role::Saving if matches!(word.as_str(), "off" | "gespart") => Some(Role::Saving),
        Role::Saving | Role::Fee if is_last => Some(Role::Secondary),
        Role::Former if is_last => Some(Role::Former),
        _ => None,
    }
}

/// Returns whether the text after an amount makes it a unit price: `/kg` or `per 100 g`.
fn starts_with_unit(after: &str) -> bool {
    let after = after.trim_start_matches(|c| is_gap(c) || c == '*');
    let per = || first_word(after).filter(|(word, _)| PER.has(word)).map(|(_, rest)| rest);
    after.strip_prefix('/').or_else(per).is_some_and(|unit| {
        let name = unit.trim_start_matches(|c: char| is_gap(c) || c.is_ascii_digit() || c == '.' || c == ',');
        first_word(name).is_some() && Sign::starting(name).is_none() && !EACH.start(unit)
    })
}

/// Removes the sign after a number, unless it contradicts the `prefix` or belongs to the `next` number.
fn strip_suffix<'a>(
    after: &'a str,
    prefix: Option<Sign>,
    numeral: &Numeral,
    next: Option<&Numeral>,
) -> Option<(Sign, &'a str)> {
    let text = after.trim_start_matches(|c| is_gap(c) || "*†‡)]".contains(c) || (c == '(' && prefix.is_some()));
    let prefix = prefix.filter(|it| !it.weak);
    let (suffix, rest) = Sign::starting(text).or_else(|| prefix?.before_country(text))?;
    let sign = prefix.map_or(Some(suffix), |prefix| prefix.with(suffix))?;
    let Some(next) = next.filter(|_| rest.chars().all(is_gap)) else { return Some((sign, rest)) };
    // A sign between two numbers belongs to the one that it touches, or else to the one with cents.
    let touches_own = text.len() == after.len();
    let is_own = match prefix {
        Some(prefix) => sign != prefix && !rest.is_empty(),
        None if touches_own || rest.is_empty() => touches_own,
        None => has_cents(numeral) || !has_cents(next) || rest.contains('\n'),
    };
    is_own.then_some((sign, rest))
}

/// Removes the dash of prices without cents: `12,-`, `12.–`, `12:-` or `12/-`.
fn strip_no_cents(after: &str) -> &str {
    let dash =
        after.trim_start_matches(EDGE).strip_prefix(['.', ',', ':', '/']).map(|it| it.trim_start_matches(is_gap));
    match dash {
        Some(rest) if rest.starts_with(DASHES) => rest.trim_start_matches(DASHES),
        _ => after,
    }
}

/// Removes a word such as "million" from the text after an amount of money, and returns its power of ten.
fn strip_scale(after: &str, has_sign: bool) -> Option<(isize, &str)> {
    let text = Some(after.trim_start_matches([' ', FIXED_SPACE])).filter(|it| it.starts_with(char::is_alphabetic))?;
    let scales = SCALES.iter().flat_map(|&(words, exponent)| words.split(' ').map(move |word| (word, exponent)));
    scales.into_iter().find_map(|(word, exponent)| {
        let (start, rest) = text.split_at_checked(word.len())?;
        let matches = if word == "M" { start == word } else { start.eq_ignore_ascii_case(word) };
        // `$12 M` is a price and a size.
        if !matches
            || (word.len() == 1 && text.len() < after.len())
            || (word.ends_with(is_letter) && rest.starts_with(is_letter))
        {
            return None;
        }
        let rest = rest.strip_prefix('.').unwrap_or(rest);
        (has_sign || word.len() > 1 || Sign::starting(rest.trim_start_matches(is_gap)).is_some())
            .then_some((exponent, rest))
    })
}

/// Removes the sign of cents or pence, and returns that of the whole unit.
fn strip_subunit(after: &str) -> Option<(Sign, &str)> {
    let (whole, rest) = match (after.trim_start_matches(is_gap).strip_prefix('¢'), first_word(after)) {
        (Some(rest), _) => ("$", rest),
        (_, Some((word, rest)))
            if word == "pence" || (word == "p" && after.trim_start_matches(EDGE).starts_with('p')) =>
        {
            ("£", rest)
        }
        _ => return None,
    };
    Some((Sign::starting(whole)?.0, rest))
}
