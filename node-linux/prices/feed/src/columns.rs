//! Plans the reading of a sheet: which columns give the price of a row, and how their cells are written.
//!
//! - `price_choice`, `currency_choice`, `sale_dates`: choose the columns, by their headings and a sample.
//! - `scan`, `export_time`: collect what only all rows can tell.
//! - `stated_currency`: finds the currency of the prices that name none.
//! - `released_price`: keeps the fields of release 0.2.

mod currency_choice;
mod export_time;
pub(crate) mod price_choice;
mod released_price;
pub(crate) mod sale_dates;
mod scan;
mod stated_currency;

use symphony_feed::{
    Refusal, SheetPlan,
    cell::Row,
    columns::{layout::Layout, survey::SheetSurvey},
};
use symphony_model::{
    feed::ColumnRole,
    lists::{ListReading, outline::ListOutline},
};

use self::{price_choice::PriceChoice, sale_dates::SaleDates, scan::Scan, stated_currency::StatedCurrency};
use crate::{
    outline::{price_columns, terms::Terms},
    rows::{
        OfferRows,
        price::{PriceReader, UNIT_FIELD},
    },
};

pub(crate) fn plan(mut sheet: SheetSurvey<'_>) -> Result<SheetPlan, Refusal> {
    let settings = sheet.context.settings;
    let titles = titles(&sheet);

    // The price takes its column before the key and the stock do. A list of changes may have only the stock, and no price.
    let choice = price_choice::choose(&sheet.layout.headings, &sheet.layout.sample, settings, sheet.remarks)?;
    assign_roles(&mut sheet.layout, choice.as_ref());
    sheet.choose_columns();
    let chosen = choice.map(|choice| Chosen::new(choice, &mut sheet));

    let mut terms = Terms::from_titles(titles, sheet.name);
    if let Some(Chosen { choice, .. }) = &chosen {
        terms.add_heading(sheet.layout.headings.text(choice.column));
    }
    let mut scan = Scan::new(terms, &sheet.layout, settings);
    let numbers = sheet.scan(|layout, line| scan.add(layout, line))?;
    scan.terms.read_notes();
    let footer = scan.footer();

    let heading_sign = chosen.as_ref().and_then(|chosen| chosen.choice.sign);
    let currency = StatedCurrency::find(heading_sign, titles, &scan, sheet.context);
    let cells = scan.statistics.decide(settings.separator(), currency.signs.into_iter());
    sheet.layout.separator = cells.separator();
    let export_times = scan.export_times.finish(&sheet.layout);
    sheet.finish(numbers, &export_times);

    let mut reading = ListReading { confirmed_currency: currency.confirmed, ..sheet.layout.reading() };
    let mut outline = ListOutline { terms: scan.terms.list, ..ListOutline::default() };
    if let Some(Chosen { choice, .. }) = &chosen {
        remember_choice(choice, &sheet.layout, &mut reading);
        outline.columns = price_columns::describe(&sheet.layout, choice, sheet.first_rows, settings, sheet.remarks);
    }

    let price = chosen.map(|Chosen { choice, sale, possible_currencies }| PriceReader {
        choice,
        cells,
        sale,
        possible_currencies,
    });
    let reader = OfferRows::new(price, footer);
    for title in titles {
        reader.warn_of_scale(title, sheet.remarks);
    }
    Ok(SheetPlan { layout: sheet.layout, reader: Box::new(reader), reading, outline })
}

/// The columns of the price, and those that go with it.
struct Chosen {
    choice: PriceChoice,
    sale: SaleDates,
    possible_currencies: Vec<usize>,
}

impl Chosen {
    /// Chooses the currency and the dates of a sale, once the key and the stock have their columns.
    fn new(choice: PriceChoice, sheet: &mut SheetSurvey<'_>) -> Self {
        let Layout { headings, sample, roles, .. } = &mut sheet.layout;
        let possible_currencies =
            currency_choice::choose(headings, sample, sheet.context.settings, &choice, roles, sheet.remarks);

        let layout = &mut sheet.layout;
        let sale = SaleDates::find(layout, &choice, sheet.remarks);
        layout.available_from.retain(|dates| !sale.contains(dates.column));
        layout.more_fields.extend(layout.roles.contains_key(&ColumnRole::Price).then_some(UNIT_FIELD));
        Self { choice, sale, possible_currencies }
    }
}

/// Returns the rows above the headings.
fn titles<'a>(sheet: &SheetSurvey<'a>) -> &'a [Row] {
    let count = sheet.first_rows.iter().take_while(|row| row.number < sheet.layout.headings.first_row()).count();
    sheet.first_rows.get(..count).unwrap_or_default()
}

/// Gives the price its role, and a currency that has a known heading.
fn assign_roles(layout: &mut Layout, choice: Option<&PriceChoice>) {
    let currency = layout.headings.candidates.for_role(ColumnRole::Currency).first();
    layout.roles.extend(currency.map(|column| (ColumnRole::Currency, *column)));

    let Some(choice) = choice else { return };
    layout.roles.insert(ColumnRole::Price, choice.column);
    layout.money_columns = choice.columns().collect();
    layout.keeps_money_as_text = released_price::find(&layout.headings.row).is_some_and(|it| it != choice.column);
}

/// Adds what the next list is compared with: the columns of the sale price and of the unit, and the divisor.
fn remember_choice(choice: &PriceChoice, layout: &Layout, reading: &mut ListReading) {
    for (role, column) in [(ColumnRole::SalePrice, choice.sale), (ColumnRole::PriceUnit, choice.unit)] {
        reading.headings.extend(column.map(|column| (role.name().to_owned(), layout.headings.label(column))));
    }
    reading.divisor = Some(choice.scale.divisor()).filter(|divisor| *divisor > 1);
}
