//! Reads a few columns of all present items of a site.

use serde::de::DeserializeOwned;
use symphony_adapters::sql::DatabaseError;

use crate::query::value::Values;
use crate::store::Store;

/// Items that one query reads.
const PAGE_LEN: usize = 5_000;

/// The items after the time `$2` and the id `$3`. An item that changes meanwhile moves to the end, so none is missed.
const PAGE: &str = "
    FROM items WHERE gone_at_ms IS NULL AND site = $1 AND (stored_at_ms, id) > ($2, $3) ORDER BY stored_at_ms, id LIMIT $4";

/// Calls `visit` with the id of each item, and with the `columns` as a list.
///
/// A page is one value in JSON, because the drivers take longer for a row than the database does.
pub async fn visit<T: DeserializeOwned>(
    store: &Store,
    site: &str,
    columns: &'static str,
    mut visit: impl FnMut(String, T) -> Result<(), DatabaseError>,
) -> Result<(), DatabaseError> {
    let select = format!(
        "SELECT CAST(json_agg(json_build_array(stored_at_ms, id, json_build_array({columns}))) AS TEXT)
        FROM (SELECT * {PAGE}) AS items"
    );
    let mut after = Some((i64::MIN, String::new()));
    while let Some((stored_at_ms, id)) = after {
        let values = Values::new(&[&site, &stored_at_ms, &id, &PAGE_LEN])?;
        let page = store.session().await?.run_composed(select.clone(), values).await?;
        let rows: Vec<(i64, String, T)> = page.value()?.unwrap_or_default();
        let last = rows.iter().map(|(stored_at_ms, id, _)| (*stored_at_ms, id)).max();
        after = last.filter(|_| rows.len() == PAGE_LEN).map(|(stored_at_ms, id)| (stored_at_ms, id.clone()));
        rows.into_iter().try_for_each(|(_, id, columns)| visit(id, columns))?;
    }
    Ok(())
}
