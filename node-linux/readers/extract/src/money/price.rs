//! Gives each amount its value and currency, and chooses the price among them.
//!
//! `1.234` and `1,234` are thousands, unless the currency has three decimal digits, or the language and the currency
//! say otherwise. An amount that stays ambiguous is in doubt. A range gives its lower end.
//!
//! The price is the first amount with the likeliest role, in the order of `Role`. So in `Was €60, now €45` it is €45, and
//! €60 is the old price. Another amount with the same role puts the price in doubt, as in `€45 €60`.

use std::collections::HashSet;

use super::{
    Doubt, Reading, StatedPrice,
    amount::{self, Amount, has_cents},
};
use crate::{
    line::Line,
    locale::{Currency, Locale, Separator, sign::Sign},
    number::decimal::{Decimal, ambiguous_separator},
    style::Role,
};

/// Longer numbers are no prices.
const DIGITS_MAX: usize = 24;

/// Reads a line. `stated` is the currency that the data beside it names. `any_role` says that the caller asks for an
/// old price, a fee or the like.
pub(super) fn read(line: &Line, locale: &Locale<'_>, stated: Option<Sign>, any_role: bool) -> Reading {
    let prices = candidates(line, locale, stated);
    let Some(first) = prices.iter().min_by_key(|it| it.amount.role) else { return Reading::default() };
    let role = first.amount.role;
    let value = first.money.value();
    let mut rivals = prices.iter().filter(|it| it.money != first.money && it.amount.role < Role::CrossedOut);
    let contested = rivals.any(|rival| match rival.amount.role {
        other if other == role => true,
        Role::Secondary => false,
        Role::Former if role == Role::Secondary => rival.amount.per_unit != first.amount.per_unit,
        // Other roles are only believed if they are above the price.
        _ => rival.money.value() > 0.0 && rival.money.value() < value && role != Role::Secondary,
    });
    let is_old = |it: &&PricedAmount| {
        !matches!(it.amount.role, Role::Secondary | Role::Fee | Role::Saving)
            && it.amount.role > role
            && it.amount.per_unit == first.amount.per_unit
            && it.money.currency == first.money.currency
            && it.money.value() > value
    };
    let old_price = prices.iter().rev().filter(is_old).max_by_key(|it| it.amount.role).map(|it| it.money.clone());
    let has_remark = || {
        line.text.get(first.amount.end..).is_some_and(|rest| {
            let mut letters = rest.char_indices().filter(|(_, c)| c.is_alphabetic());
            letters.any(|(at, _)| line.style_at(first.amount.end + at).role != Role::CrossedOut)
        })
    };
    let doubt = match role {
        _ if line.hidden => Some(Doubt::NotShown),
        _ if any_role => None,
        // `<del>€60</del> Sold out`
        Role::CrossedOut if has_remark() => {
            return Reading { price: None, old_price: Some(first.money.clone()), doubt: Some(Doubt::NotShown) };
        }
        Role::CrossedOut => Some(Doubt::NotShown),
        Role::Saving if !first.amount.negative => return Reading { doubt: Some(Doubt::NoPrice), ..Reading::default() },
        Role::Fee => Some(Doubt::NoPrice),
        _ => None,
    };
    let doubt = contested.then_some(Doubt::SeveralPrices).or(doubt).or(first.doubt);
    Reading { price: Some(first.money.clone()), old_price, doubt }
}

/// Returns money with the decimal digits that the currency has, and more only if they are not zero.
pub(super) fn money(mut decimal: Decimal, currency: Currency) -> Option<StatedPrice> {
    let digits = currency.minor_digits();
    decimal.fraction = format!("{:0<digits$}", decimal.fraction.trim_end_matches('0'));
    decimal.negative &= decimal.whole != "0" || !decimal.is_integer();
    (decimal.whole.len().max(decimal.fraction.len()) <= DIGITS_MAX)
        .then(|| StatedPrice { amount: decimal.to_string(), currency })
}

struct PricedAmount {
    amount: Amount,
    money: StatedPrice,
    doubt: Option<Doubt>,
}

/// Returns the amounts that compete for being the price or the old price.
fn candidates(line: &Line, locale: &Locale<'_>, stated: Option<Sign>) -> Vec<PricedAmount> {
    let mut amounts = amount::find(line);
    amounts.retain(|it| !it.ends_range);
    let is_strong = |it: &Amount| it.sign.is_some_and(|sign| !sign.weak);
    if amounts.iter().any(is_strong) {
        amounts.retain(|it| is_strong(it) || it.sign.is_none());
    }

    // Beside an amount with a sign, a bare number is only a price if one of them is old: `€ <s>60</s> 45`.
    if let Some((role, sign)) = amounts.iter().filter_map(|it| Some((it.role, it.sign?))).min_by_key(|it| it.0) {
        amounts.retain(|it| {
            let is_old = matches!(it.role, Role::Former | Role::CrossedOut);
            let is_price = role >= Role::Former || (role == Role::Secondary && has_cents(&it.numeral));
            it.sign.is_some() || (!it.strange && (is_old || is_price))
        });
        amounts.iter_mut().for_each(|it| it.sign = it.sign.or(Some(sign)));
    } else if amounts.iter().any(|it| has_cents(&it.numeral) && it.role < Role::Secondary) {
        amounts.retain(|it| has_cents(&it.numeral) || !it.strange);
    }
    // Beside a price, a negative amount is a discount.
    if amounts.iter().any(|it| !it.negative) {
        amounts.iter_mut().filter(|it| it.negative).for_each(|it| it.role = Role::Saving);
    }

    let mut prices: Vec<PricedAmount> = amounts.into_iter().filter_map(|it| price(it, locale, stated)).collect();
    // A copy for screen readers counts if it has the point that a style sheet draws: `$27.30` and `$2730`.
    let is_for_screen_readers = |it: &PricedAmount| it.amount.numeral.style.for_screen_readers;
    if let Some(shown) = prices.iter().find(|it| !is_for_screen_readers(it) && it.amount.role < Role::Secondary) {
        let digits = shown.amount.numeral.digits.replace(['.', ',', ' '], "");
        let copy = prices.iter().find(|it| is_for_screen_readers(it) && it.money.amount.replace('.', "") == digits);
        let wrong = shown.money.clone();
        let right = copy.map(|it| (it.money.clone(), it.doubt));
        let shown: HashSet<StatedPrice> =
            prices.iter().filter(|it| !is_for_screen_readers(it)).map(|it| it.money.clone()).collect();
        prices.retain(|it| !is_for_screen_readers(it) || it.amount.role > Role::Plain || shown.contains(&it.money));
        if let Some(right) = right {
            prices.iter_mut().filter(|it| it.money == wrong).for_each(|it| (it.money, it.doubt) = right.clone());
        }
    }
    prices
}

fn price(amount: Amount, locale: &Locale<'_>, stated: Option<Sign>) -> Option<PricedAmount> {
    let both = amount.sign.zip(stated).and_then(|(own, stated)| own.with(stated));
    let sign = both.or(amount.sign).or(stated);
    let (currency, is_certain) = locale.currency(sign);
    let digits = &amount.numeral.digits;
    let (is_decimal, is_clear) =
        ambiguous_separator(digits).map_or((false, true), |separator| is_decimal(separator, &amount, currency, locale));
    let decimal = Decimal { negative: amount.negative, ..Decimal::read(digits, is_decimal)?.scaled(amount.exponent) };
    // `¥128.50` is more likely yuan.
    let is_odd =
        currency.minor_digits() == 0 && !decimal.is_integer() && sign.is_none_or(|it| it.only_currency().is_none());
    let doubts = [
        (amount.numeral.guessed, Doubt::Digits),
        (amount.strange && sign.is_none() && !has_cents(&amount.numeral), Doubt::NoPrice),
        (!is_certain || is_odd, Doubt::Currency),
        (!is_clear, Doubt::Separator),
    ];
    let doubt = doubts.into_iter().find_map(|(applies, doubt)| applies.then_some(doubt));
    Some(PricedAmount { money: money(decimal, currency)?, amount, doubt })
}

/// Returns whether the separator in an amount like `1.234` is decimal, and whether that is clear.
fn is_decimal(separator: Separator, amount: &Amount, currency: Currency, locale: &Locale<'_>) -> (bool, bool) {
    if let Some(decimal) = locale.settings().decimal {
        return (separator == decimal, true);
    }
    if currency.has_whole_prices() && amount.exponent == 0 {
        return (false, true);
    }

    let language = locale.language_separator();
    let euro_separator = match amount.sign {
        Some(_) => amount.sign_follows.then_some(Separator::Comma),
        None => language,
    };
    let usual = currency.separator().or(euro_separator);
    if currency.minor_digits() == 3 {
        return (true, separator == Separator::Point || usual == Some(separator) || language == Some(separator));
    }

    // Fuel has three decimal digits, and so may millions.
    let is_fine = amount.per_unit || amount.exponent > 0;
    // Whether the separator is the decimal one of the currency, and of the page's language, if that is known.
    match (usual == Some(separator), language.map(|it| it == separator)) {
        (true, Some(true)) => (true, is_fine),
        (true, None) => (amount.exponent > 0, false),
        (false, Some(true)) => (false, !is_fine),
        (_, Some(false)) | (false, None) => (false, true),
    }
}
