//! Chooses the columns with the buyer's price, by their headings and their cells.
//!
//! The order of preference is: the buyer's own price, a dealer's price, the plain price, a purchase price, the list
//! price, a recommended price. Among equals, a new price wins, then a net one, then that for the smallest quantity. A
//! hidden column comes last. Empty columns, weights, percentages and former prices never count.

use std::ops::RangeInclusive;

use symphony_extract::locale::Sign;
use symphony_feed::{
    Refusal,
    cell::Cell,
    columns::{
        headings::{Headings, WITHOUT_PRICE},
        lines,
        roles::{self, KEYS, MoneyCandidate, role_of},
        sample::Sample,
    },
    quoted,
    remarks::Remarks,
    vocabulary::{
        SHOP, compact,
        hint::{Hint, has_any},
        minor_units::{names_scale, question},
        money_heading::{MoneyHeading, kind::MoneyKind, scale::Scale, tax::Tax},
        words::{currency_in, words},
    },
};
use symphony_model::feed::{ColumnRole, FeedSettings};

use crate::vocabulary::{DISCOUNT, SALES_UNIT, abbreviated_in, minor_units, sentence::is_in_thousands};

/// The plausible ratios of two prices of one product. Outside this range, one column holds something else.
const PLAUSIBLE: RangeInclusive<f64> = 0.2..=1.5;

/// The plausible ratios of a net price to the gross price.
const NET_SHARE: RangeInclusive<f64> = 0.75..=1.0;

/// The columns from which the price of a row is read.
#[derive(Clone, Debug, Default)]
pub(crate) struct PriceChoice {
    pub(crate) column: usize,
    /// The column of the sale price, which wins where it is filled.
    pub(crate) sale: Option<usize>,
    /// The column that is used where the price and the sale price are empty.
    pub(crate) fallback: Option<usize>,
    /// The column with the pieces that the price is for.
    pub(crate) unit: Option<usize>,
    /// Without `unit`, the column with the unit of sale, which may say "per 100".
    pub(crate) sales_unit: Option<usize>,
    pub(crate) scale: Scale,
    /// Whether the settings give the scale, so that no cell changes it.
    pub(crate) is_scale_set: bool,
    /// The currency that the heading names.
    pub(crate) sign: Option<Sign>,
}

impl PriceChoice {
    /// Returns the columns that may give the price of a row, the best first.
    pub(crate) fn columns(&self) -> impl Iterator<Item = usize> {
        [self.sale, Some(self.column), self.fallback].into_iter().flatten()
    }
}

/// The inputs that all steps of the choice share.
struct Chooser<'a> {
    headings: &'a Headings,
    sample: &'a Sample,
    settings: &'a FeedSettings,
    remarks: &'a mut Remarks,
}

/// Chooses the price. Returns none for a list without prices, and refuses one with several columns that are equally
/// likely.
pub(crate) fn choose(
    headings: &Headings,
    sample: &Sample,
    settings: &FeedSettings,
    remarks: &mut Remarks,
) -> Result<Option<PriceChoice>, Refusal> {
    let Some(first) = headings.candidates.for_role(ColumnRole::Price).first() else { return Ok(None) };
    let mut chooser = Chooser { headings, sample, settings, remarks };
    let mut choice = if settings.columns.contains_key(&ColumnRole::Price) {
        chooser.warn_of_other_block(*first);
        PriceChoice { column: *first, ..PriceChoice::default() }
    } else {
        chooser.by_kind()?
    };
    choice.sale = headings.candidates.for_role(ColumnRole::SalePrice).first().copied().or(choice.sale);
    let heading = headings.text(choice.column);
    choice.sign = currency_in(heading);
    // After an English word, "Ft" means feet.
    if choice.sign.is_none() && !has_any(&words(heading), "price* cost* rate* per") {
        choice.sign = abbreviated_in(heading);
    }
    chooser.scale(&mut choice);
    chooser.refuse_minor_units(&choice)?;
    chooser.report_sale(&choice);
    Ok(Some(choice))
}

impl Chooser<'_> {
    /// Chooses by the kinds of the headings, when the settings name no column.
    fn by_kind(&mut self) -> Result<PriceChoice, Refusal> {
        let Self { headings, sample, settings, .. } = *self;
        let offsets = lines::blocks(headings);
        let in_first_block = |it: &MoneyCandidate| offsets.get(1).is_none_or(|second| it.column < *second);
        let all: Vec<_> = headings.candidates.money.iter().copied().filter(in_first_block).collect();
        let mut filled: Vec<_> = all.iter().copied().filter(|it| sample.counts(it.column).has_amounts()).collect();
        if filled.is_empty() {
            filled.extend(all.first());
        }

        let currency = settings.currency.as_deref().and_then(|code| code.parse().ok());
        let is_foreign = |it: &MoneyHeading| it.sign.zip(currency).is_some_and(|(sign, own)| !sign.stands_for(own));
        // `false` sorts first: visible columns precede hidden ones, and then those in another currency than the setting
        // come last.
        let rank = |it: &MoneyCandidate| (self.is_hidden(it.column), is_foreign(&it.heading), it.heading.rank());
        filled.sort_by_key(rank);

        let is_likely = |it: &&MoneyCandidate| !filled.iter().any(|other| self.disproves(other, it));
        let best = *filled.iter().find(is_likely).or(filled.first()).ok_or_else(Refusal::empty)?;
        // Of several sale prices, prefer one with the same tax as the best column, and then one that is filled.
        let sale = all
            .iter()
            .filter(|it| self.is_sale_of(it, &best))
            .min_by_key(|it| (it.heading.tax != best.heading.tax, !filled.contains(it)));
        let sale = sale.map(|it| it.column).filter(|_| !settings.columns.contains_key(&ColumnRole::SalePrice));
        let is_copy = |column| {
            Some(sample.ratios(column, best.column))
                .is_some_and(|it| !it.is_empty() && it.iter().all(|it| (it - 1.0).abs() < 1e-9))
        };
        let rivals =
            filled.iter().filter(|it| it.column != best.column && Some(it.column) != sale && !is_copy(it.column));
        let rivals: Vec<_> = rivals.copied().collect();
        if rivals.iter().any(|rival| rank(rival) == rank(&best) || self.may_be_weights(&best, rival)) {
            let names = quoted([&best].into_iter().chain(&rivals).map(|it| headings.setting(it.column)));
            let place =
                if headings.parts.is_empty() { "the list".to_owned() } else { format!("row {}", headings.row.number) };
            let otherwise =
                if headings.is_inferred(best.column) { format!("; {WITHOUT_PRICE}") } else { String::new() };
            return Err(Refusal(format!(
                "{place} has several columns with prices: set `columns.price` to one of {names}{otherwise}"
            )));
        }
        self.report_choice(&best, &rivals);
        self.warn_of_discount(&best, &rivals);
        let fallback = fallback_price(&filled, &best);
        Ok(PriceChoice { column: best.column, sale, fallback, ..PriceChoice::default() })
    }

    /// Returns whether the `clear` column shows that a doubtful one holds no prices.
    fn disproves(&self, clear: &MoneyCandidate, doubtful: &MoneyCandidate) -> bool {
        let counts = self.sample.counts(doubtful.column);
        let is_packing_unit =
            compact(self.headings.text(doubtful.column)) == "pu" && counts.fractions + counts.cents == 0;
        let is_comparable = clear.heading.scale == doubtful.heading.scale
            && !self.sample.ratios(doubtful.column, clear.column).is_empty();
        // "Net" and "Gross" beside a price are weights.
        let bare =
            self.headings.candidates.money.iter().filter(|it| self.is_bare(it) && it.heading.tax != Tax::Unstated);
        let is_weight = self.is_bare(doubtful) && bare.count() > 1 && clear.heading.kind != MoneyKind::Recommended;
        self.is_doubtful(doubtful)
            && !self.is_doubtful(clear)
            && !self.is_hidden(clear.column)
            && clear.heading.kind != MoneyKind::Measure
            && (is_packing_unit
                || is_weight
                || (is_comparable && !self.has_ratios_in(doubtful.column, clear.column, &PLAUSIBLE)))
    }

    /// Returns whether neither the heading nor a currency says clearly that a column holds prices.
    fn is_doubtful(&self, MoneyCandidate { column, heading }: &MoneyCandidate) -> bool {
        (heading.is_vague && self.sample.counts(*column).with_currency == 0) || heading.kind == MoneyKind::Other
    }

    /// Returns whether only a word such as "Net" says that a column holds prices.
    fn is_bare(&self, candidate: &MoneyCandidate) -> bool {
        candidate.heading.is_vague && candidate.heading.kind == MoneyKind::Plain && self.is_doubtful(candidate)
    }

    /// Returns whether "Net" and "Gross" may as well be weights.
    fn may_be_weights(&self, best: &MoneyCandidate, rival: &MoneyCandidate) -> bool {
        let counts = self.sample.counts(best.column);
        self.is_bare(best)
            && self.is_bare(rival)
            && (counts.cents + counts.fractions == 0 || !self.has_ratios_in(best.column, rival.column, &NET_SHARE))
    }

    /// Returns whether a column holds the sale prices for the `best` column.
    fn is_sale_of(&self, candidate: &MoneyCandidate, best: &MoneyCandidate) -> bool {
        let MoneyCandidate { column, heading: sale } = candidate;
        let MoneyCandidate { column: usual_column, heading: usual } = best;
        let counts = self.sample.counts(*column);
        let fits = if self.sample.ratios(*column, *usual_column).is_empty() {
            // Beside a purchase price, "Sale price" is what the buyer may ask.
            usual.kind != MoneyKind::Purchase && (counts.has_amounts() || counts.filled == counts.zeros)
        } else {
            counts.has_amounts() && self.has_ratios_in(*column, *usual_column, &(0.0..=1.0))
        };
        let is_alike = sale.sign.zip(usual.sign).is_none_or(|(own, its)| own == its)
            && (sale.scale == Scale::default() || sale.scale == usual.scale)
            && (sale.tax == Tax::Unstated || usual.tax == Tax::Unstated || sale.tax == usual.tax);
        sale.kind == MoneyKind::Sale && usual.kind != MoneyKind::Sale && fits && is_alike && !self.is_hidden(*column)
    }

    /// Returns whether the amount in `column`, divided by that in `other`, is within `range` in at least half of the rows
    /// that have both. Without such rows, returns true.
    fn has_ratios_in(&self, column: usize, other: usize, range: &RangeInclusive<f64>) -> bool {
        let ratios = self.sample.ratios(column, other);
        2 * ratios.iter().filter(|ratio| range.contains(ratio)).count() >= ratios.len()
    }

    fn is_hidden(&self, column: usize) -> bool {
        self.headings.row.cell(column).is_some_and(|cell| cell.is_hidden)
    }

    /// Tells the user which column was chosen: in a warning if the choice is doubtful, and else in a note.
    fn report_choice(&mut self, best: &MoneyCandidate, rivals: &[MoneyCandidate]) {
        let Self { headings, sample, .. } = *self;
        let MoneyCandidate { column, heading } = *best;
        let name = headings.name_of(column);
        let counts = sample.counts(column);
        let is_in_shop = roles::find(&headings.row, SHOP).is_some();
        let is_list_price = matches!(heading.kind, MoneyKind::List | MoneyKind::Recommended);
        let is_plainly_worse = |MoneyCandidate { column, heading: rival }: &MoneyCandidate| {
            let is_for_others = matches!(rival.kind, MoneyKind::List | MoneyKind::Measure | MoneyKind::Recommended)
                && rival.kind > heading.kind;
            let differs_in_tax = rival.kind == heading.kind && rival.tax == Tax::Gross && heading.tax != Tax::Gross;
            let is_outdone =
                heading.kind == MoneyKind::Own || heading.is_new || (is_in_shop && heading.kind <= MoneyKind::Plain);
            let is_outdone = is_outdone
                || (rival.kind == MoneyKind::Sale && self.settings.columns.contains_key(&ColumnRole::SalePrice));
            !self.is_hidden(*column) && !self.is_doubtful(best) && (differs_in_tax || is_for_others || is_outdone)
        };
        // The buyer's price may stand under an unknown heading.
        let is_unknown_price = |(other, cell): &(usize, &Cell)| {
            let is_known =
                headings.candidates.money.iter().any(|known| known.column == *other) || role_of(&cell.text).is_some();
            let counts = sample.counts(*other);
            let hint = Hint::from_heading(&cell.text);
            let is_named = counts.has_amounts() && hint == Hint::Price;
            let has_cents =
                matches!(hint, Hint::Price | Hint::Amount | Hint::Unknown) && 2 * counts.cents > counts.filled;
            let has_money = has_cents || counts.with_currency > 0;
            let is_weak = heading.is_vague || heading.kind >= MoneyKind::Other;
            !is_known && ((is_list_price && has_money) || (is_weak && is_named))
        };
        let unknown: Vec<_> = headings.row.filled().filter(is_unknown_price).map(|(column, _)| column).collect();
        let is_clear = unknown.is_empty() && rivals.iter().all(is_plainly_worse);
        let others = rivals.iter().map(|it| &it.column).chain(&unknown).take(10);
        let others: Vec<_> = others
            .map(|it| headings.name_of(*it) + if self.is_hidden(*it) { ", which is hidden" } else { "" })
            .collect();
        let remedy = price_remedy(headings, column);
        let caveat = if self.is_hidden(column) {
            ", which is hidden"
        } else if heading.kind == MoneyKind::Recommended {
            ", which seems to be a recommended one"
        } else if heading.is_vague && counts.with_currency + counts.cents == 0 {
            ", whose heading may also mean a weight or a count"
        } else {
            ""
        };
        let not = if others.is_empty() { String::new() } else { format!(", and not from {}", others.join(" or ")) };
        if !caveat.is_empty() || !is_clear {
            self.remarks.warn(format!("the price is read from column {name}{caveat}{not}: {remedy}"));
        } else if !others.is_empty() {
            self.remarks.note(format!("the price is read from column {name}{not}"));
        }
    }

    /// Warns of a column with discounts, unless the chosen price seems to include them.
    fn warn_of_discount(&mut self, best: &MoneyCandidate, rivals: &[MoneyCandidate]) {
        let Self { headings, sample, .. } = *self;
        let MoneyCandidate { column, heading } = *best;
        let is_final = matches!(heading.kind, MoneyKind::Own | MoneyKind::Sale)
            || rivals.iter().any(|rival| self.has_ratios_in(column, rival.column, &(0.0..=0.999)));
        let has_discounts = |it: &usize| sample.counts(*it).with_digit > sample.counts(*it).zeros;
        if let Some(discount) = roles::find_all(&headings.row, DISCOUNT).find(has_discounts).filter(|_| !is_final) {
            let discount = headings.name_of(discount);
            let name = headings.name_of(column);
            let remedy = price_remedy(headings, column);
            self.remarks
                .warn(format!("the discount in column {discount} is not taken off the price in {name}: {remedy}"));
        }
    }

    /// Warns of a price with its own label right of the `set` one, in a block whose headings differ.
    fn warn_of_other_block(&mut self, set: usize) {
        let Self { headings, sample, .. } = *self;
        let is_label = |column| role_of(headings.text(column)).is_some_and(|role| KEYS.contains(&role));
        let has_label = |price: usize| ((set + 1).max(price.saturating_sub(3))..price).any(is_label);
        let mut prices = headings.candidates.money.iter().map(|it| it.column);
        let other = prices.find(|column| has_label(*column) && sample.counts(*column).has_amounts());
        if let Some(other) = other.filter(|_| (0..set).any(is_label) && lines::blocks(headings).len() == 1) {
            let name = headings.name_of(other);
            self.remarks.warn(format!(
                "column {name} may belong to a second block, which is read only if it has the same headings"
            ));
        }
    }

    /// Tells the user whether a column with sale prices is used.
    fn report_sale(&mut self, choice: &PriceChoice) {
        let is_filled = |column: &usize| self.sample.counts(*column).has_amounts();
        let is_set = self.settings.columns.contains_key(&ColumnRole::SalePrice);
        let mut sales = self
            .headings
            .candidates
            .money
            .iter()
            .filter(|it| it.heading.kind == MoneyKind::Sale && it.column != choice.column);
        let usual = self.headings.name_of(choice.column);
        match (choice.sale, sales.find(|it| is_filled(&it.column))) {
            (Some(sale), _) if !is_set && is_filled(&sale) => {
                let name = self.headings.name_of(sale);
                self.remarks
                    .note(format!("the sale price in column {name} counts where it is filled, and else {usual}"));
            }
            (None, Some(sale)) if !is_set && self.settings.columns.contains_key(&ColumnRole::Price) => {
                let sale = self.headings.name_of(sale.column);
                self.remarks
                    .note(format!("the sale price in column {sale} counts only if `columns.sale_price` names it"));
            }
            _ => {}
        }
    }

    /// Warns of a column with 1, 100 and 1,000, in a list whose word for the unit of a price may not be known.
    fn warn_of_unknown_unit(&mut self, price: usize) {
        let Self { headings, sample, .. } = *self;
        let is_unit = |column: &usize| {
            let counts = sample.counts(*column);
            *column != price
                && counts.tens == counts.filled
                && counts.large > 0
                && !headings.candidates.contains(*column)
        };
        if let Some(name) = headings.columns().find(is_unit).map(|column| headings.name_of(column)) {
            let remedy = "set `columns.price_unit` to divide by it, or `price_per = 1`";
            self.remarks.warn(format!("column {name} may have the pieces that a price is for: {remedy}"));
        }
    }

    /// Asks for the divisor if the prices are whole numbers, and a heading suggests that they count a small unit.
    fn refuse_minor_units(&self, choice: &PriceChoice) -> Result<(), Refusal> {
        let Self { headings, sample, .. } = *self;
        let is_whole = |column: &usize| {
            let counts = sample.counts(*column);
            let has_cents = counts.cents > 0 && !minor_units::names_unit_clearly(headings.text(*column));
            counts.amounts > counts.zeros && counts.fractions == 0 && !has_cents
        };
        if choice.is_scale_set || choice.scale.is_in_cents {
            return Ok(());
        }

        let prices: Vec<_> = [choice.column].into_iter().chain(choice.sale).filter(is_whole).collect();
        let unit = prices.iter().map(|column| headings.text(*column)).find(|text| minor_units::names_unit(text));
        // A cell such as `21 EUR` is written for people.
        let is_bare = prices.contains(&choice.column) && sample.counts(choice.column).with_currency == 0;
        let others = (0..headings.width).filter(|column| is_bare && is_whole(column));
        let scale = || others.map(|column| headings.text(column)).find(|text| names_scale(text));
        let formatted = || self.formatted_hundredth(choice.column).filter(|_| is_whole(&choice.column));
        unit.or_else(scale).or_else(formatted).map_or(Ok(()), |heading| Err(question(heading)))
    }

    /// Returns the heading of a column that shows a hundredth of the prices, as `€25.50` does beside `2550`.
    fn formatted_hundredth(&self, price: usize) -> Option<&str> {
        let Self { headings, sample, .. } = *self;
        let is_hundredth = |column: &usize| (100.0 * sample.counts(*column).sum - sample.counts(price).sum).abs() < 0.5;
        let mut texts = (0..headings.width).filter(is_hundredth).map(|column| headings.text(column));
        texts.find(|text| minor_units::names_formatted_price(text))
    }

    /// Finds out for how many pieces the prices are, and whether they are in cents.
    fn scale(&mut self, choice: &mut PriceChoice) {
        let Self { headings, sample, settings, .. } = *self;
        if let Some(per) = settings.price_per {
            choice.scale = Scale { is_in_cents: false, per: Some(per) };
            choice.is_scale_set = true;
            return;
        }
        choice.scale = Scale::from_heading(headings.text(choice.column));
        if let divisor @ 2.. = choice.scale.divisor() {
            let name = headings.name_of(choice.column);
            self.remarks
                .note(format!("the prices in column {name} are divided by {divisor}; `price_per = 1` keeps them"));
        }

        if is_in_thousands(headings.text(choice.column)) {
            let name = headings.name_of(choice.column);
            self.remarks.warn(format!(
                "column {name} seems to be in thousands, but is read as it is: confirm it with `price_per = 1`"
            ));
        }

        let is_set = settings.columns.contains_key(&ColumnRole::PriceUnit);
        let is_unit = |column: &&usize| is_set || sample.counts(**column).fractions == 0;
        let Some(unit) = headings.candidates.for_role(ColumnRole::PriceUnit).iter().find(is_unit) else {
            choice.sales_unit =
                roles::find(&headings.row, SALES_UNIT).filter(|_| !is_set && choice.scale.per.is_none());
            if !is_set && headings.is_inferred(choice.column) {
                self.warn_of_unknown_unit(choice.column);
            }
            return;
        };
        let name = headings.name_of(*unit);
        let counts = sample.counts(*unit);
        // Datanorm writes 0, 1, 2 and 3 for 1, 10, 100 and 1,000 pieces.
        if !is_set && counts.large == 0 && counts.amounts > counts.zeros + counts.ones {
            let remedy = "set `columns.price_unit` if they are numbers of pieces";
            return self.remarks.warn(format!("column {name} may hold codes, so no price is divided by it: {remedy}"));
        }
        choice.unit = Some(*unit);

        let text = format!("each price is divided by the pieces in column {name}; `price_per = 1` keeps it");
        if !is_set && counts.amounts > counts.zeros + counts.tens {
            self.remarks.warn(text + ", and `columns.price_unit` confirms it");
        } else if !is_set && (counts.large > 0 || counts.with_digit > counts.amounts) {
            self.remarks.note(text);
        }
    }
}

/// Returns the column that gives the price where the `best` column is empty.
fn fallback_price(filled: &[MoneyCandidate], best: &MoneyCandidate) -> Option<usize> {
    // A list fills "Your price" or "New price" only where it differs.
    let is_usual = |MoneyCandidate { column, heading: it }: &&MoneyCandidate| {
        *column != best.column
            && matches!(it.kind, MoneyKind::Trade | MoneyKind::Plain | MoneyKind::List)
            && it.scale == best.heading.scale
            && (it.tax != Tax::Gross || best.heading.tax == Tax::Gross)
            && it.sign.is_none_or(|_| best.heading.sign.is_none_or(|own| it.sign == Some(own)))
    };
    let fallback = filled.iter().find(is_usual).filter(|_| best.heading.kind == MoneyKind::Own || best.heading.is_new);
    fallback.map(|it| it.column)
}

fn price_remedy(headings: &Headings, column: usize) -> String {
    format!("confirm it with `columns = {{ price = {:?} }}`, or name another", headings.setting(column))
}
