//! The export of a comparison.

use std::io;

use serde::Deserialize;
use symphony_model::{health::Staleness, stock::Stock, table::Cell};
use symphony_prices_model::comparison::{ComparedProduct, ComparisonSelection, Grouping};
use symphony_prices_store::Prices as _;
use symphony_routes::export::{
    ExportFormat, List, Output,
    cells::{number, rows_of, text, words},
};
use symphony_store::{DatabaseError, Store};

#[derive(Deserialize, schemars::JsonSchema)]
#[serde(transparent)]
pub(crate) struct ComparisonExport(ComparisonSelection);

impl List for ComparisonExport {
    const NAME: &str = "comparison";

    async fn check(&self, database: &Store) -> Result<(), DatabaseError> {
        database.prices().compare(self.0.clone(), None, Some(1)).await.map(drop)
    }

    fn export(self, database: &Store, format: ExportFormat, output: &mut Output) -> io::Result<()> {
        let client = output.client();
        let has_staleness = self.0.by == Grouping::Shop;
        let columns = client.wait_for(database.prices().comparison_columns(self.0))?;
        let sources = columns.names();
        let positions = client.wait_for(database.prices().compared_positions(&columns));
        let (positions, failure) = positions.map_or_else(|error| (Vec::new(), Some(Err(error))), |all| (all, None));
        let batches = positions
            .chunks(200)
            .map(|some| client.wait_for(database.prices().compared_products(&columns, some.into())));
        let own = words("title gtin cheapest difference difference_currency difference_percent");
        let of_source = words(if has_staleness { "price currency stock stale" } else { "price currency stock" });
        let source_headings = |source| of_source.iter().map(move |column| format!("{source} {column}"));
        let headings: Vec<_> =
            own.into_iter().map(str::to_owned).chain(sources.iter().flat_map(source_headings)).collect();
        format.write(output, &headings, rows_of(failure.into_iter().chain(batches)), |product: ComparedProduct| {
            let ComparedProduct { title, gtin, offers, difference, difference_percent } = product;
            let cheapest: Vec<_> = offers.iter().filter(|offer| offer.cheapest).map(|offer| &*offer.source).collect();
            let mut cells = vec![Cell::Text(title), text(gtin), Cell::Text(cheapest.join(", "))];
            cells.extend(Cell::money(difference.as_ref()));
            cells.push(difference_percent.map_or(Cell::Empty, number));
            for source in &sources {
                let offer = offers.iter().find(|offer| offer.source == *source);
                cells.extend(Cell::money(offer.and_then(|offer| offer.price.as_ref())));
                cells.push(text(offer.and_then(|offer| offer.stock).map(Stock::name)));
                if has_staleness {
                    cells.push(text(offer.and_then(|offer| offer.stale).map(Staleness::name)));
                }
            }
            cells
        })
    }
}
