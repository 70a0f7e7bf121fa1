//! Finds the currencies that are stated for a whole column of prices.
//!
//! The currency of a price comes from its cell, its number format or the column of currencies. Otherwise it comes from
//! the heading, the setting, the title rows, a note, or the other cells, in this order.

use symphony_extract::locale::Sign;
use symphony_feed::{
    cell::Row,
    columns::layout::Context,
    vocabulary::words::{currency_of_word, split_words},
};

use super::scan::Scan;

/// What a sheet and its feed say about the currency.
pub(super) struct StatedCurrency {
    /// The best comes first.
    pub(super) signs: Vec<Sign>,
    /// See [`symphony_model::lists::ListReading::confirmed_currency`].
    pub(super) confirmed: Option<String>,
}

impl StatedCurrency {
    pub(super) fn find(
        heading_sign: Option<Sign>,
        titles: &[Row],
        scan: &Scan,
        Context { settings, memory, .. }: Context<'_>,
    ) -> Self {
        // The setting tells which dollars "Price ($)" means, but does not make euros of them.
        let set = settings.currency.as_deref().and_then(|code| code.parse().ok());
        let set =
            set.filter(|it| heading_sign.is_none_or(|sign| sign.only_currency().is_some() || sign.stands_for(*it)));

        // The setting is confirmed once a title or a note has stated the same currency. If a later list states another one,
        // that overrules the setting.
        let stated = scan.terms.currency();
        let agrees = stated.zip(set).map(|(sign, set)| sign.stands_for(set));
        let was_confirmed = memory.reading().is_some_and(|last| last.confirmed_currency == settings.currency);
        let confirmed = settings.currency.clone().filter(|_| was_confirmed || agrees == Some(true));
        let overruling = stated.filter(|_| was_confirmed && agrees == Some(false));
        let set_sign = overruling.or(set.map(Sign::from_currency));

        let signs = [heading_sign, set_sign, only_sign_in(titles), scan.note_sign];
        Self { signs: signs.into_iter().flatten().collect(), confirmed }
    }
}

/// Returns the currency that some rows name, unless they name several.
fn only_sign_in(rows: &[Row]) -> Option<Sign> {
    let cells = rows.iter().flat_map(Row::filled);
    let mut signs = cells.flat_map(|(_, cell)| split_words(&cell.text).filter_map(currency_of_word));
    signs.next().filter(|first| signs.all(|other| other == *first))
}
