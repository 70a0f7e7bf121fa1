//! Finds the items for which a release up to 0.2.3 may have stored another price: the first amount in the alphabet.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::Token;

use crate::query::value;
use crate::store::Store;

/// The preference that says that all items were searched.
const SEARCHED: &str = "former_prices_searched";

/// Items that one query reads.
const PAGE_LEN: usize = 2_000;

const PAGE: &str = "
    SELECT id, price_micros IS NOT NULL AND fields -> 'price' ->> 'amount' IS NULL AS is_suspect
    FROM items WHERE id > $1 ORDER BY id LIMIT $2";

const OUTDATE: &str = "
    UPDATE items SET derived_at_ms = NULL WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

#[derive(Deserialize)]
struct PageRow {
    id: String,
    is_suspect: bool,
}

impl Store {
    /// Has [`Store::catch_up_items`] derive the price of each item again that has no field `price`. It does so once for a
    /// database, and makes no change and no alert.
    pub async fn outdate_former_prices(&self, token: &Token) -> Result<(), DatabaseError> {
        if self.preference::<bool>(SEARCHED).await?.is_some() {
            return Ok(());
        }

        let mut after = String::new();
        loop {
            let rows: Vec<PageRow> = self.read(PAGE, &[&after, &PAGE_LEN]).await?.all()?;
            let Some(last) = rows.last() else { break };
            after.clone_from(&last.id);

            let suspects: Vec<_> = rows.iter().filter(|row| row.is_suspect).map(|row| &row.id).collect();
            if !suspects.is_empty() {
                let ids = value::keys(suspects.iter())?;
                self.write(token).await?.finish(OUTDATE, &[&ids]).await?;
            }
        }
        self.set_preference(token, SEARCHED, &true).await
    }
}
