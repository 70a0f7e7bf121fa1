//! Reading items: one by id, or pages by search and filter.

mod falls;
mod filter;
mod index;
mod list;
mod order;
mod row;
mod scan;
mod values;

use sqlx::AssertSqlSafe;
use symphony_model::listing::{ItemSelection, ListedItem};

pub use self::scan::ItemScan;
use self::{filter::Filter, index::has_text, list::ItemList, order::Order, row::ItemRow, values::Values};
use super::{
    Database, DatabaseError, ItemQuery, Page, StoredItem, cursor, dialect::Dialect, items::OFFERS_MAX,
    session::Session, value,
};

impl Database {
    /// Returns a page of a list of items.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] for an invalid cursor, limit or filter.
    #[doc(hidden)]
    pub async fn listed_items(
        &self,
        selection: &ItemSelection,
        cursor: Option<&str>,
        limit: Option<u32>,
    ) -> Result<Page<ListedItem>, DatabaseError> {
        let limit = cursor::limit(limit)?;
        let list = ItemList::new(self, selection)?;
        let after = cursor.map(|cursor| list.order.decode(cursor)).transpose()?;
        let found = list.page(after.as_ref(), limit as usize).await?;
        let rows = found.rows.into_iter().map(|(item, _)| item).collect();
        Ok(Page { rows, next: found.next.map(|next| list.order.encode(&next)) })
    }

    /// Returns up to 50 items with this [`symphony_model::gtin`] that are not gone.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    #[doc(hidden)]
    pub async fn items_with_gtin(&self, gtin: &str) -> Result<Vec<ListedItem>, DatabaseError> {
        let select = format!("{} WHERE gtin = $1 AND gone_at_ms IS NULL LIMIT {OFFERS_MAX}", row::select(Order::ID));
        let found: Vec<ItemRow> =
            self.session().await?.fetch_all(sqlx::query(AssertSqlSafe(select)).bind(gtin)).await?;
        found.into_iter().map(|found| Ok(row::read(found)?.0)).collect()
    }

    /// Returns an item by its id.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    #[doc(hidden)]
    pub async fn listed_item(&self, id: &str) -> Result<Option<ListedItem>, DatabaseError> {
        let query = sqlx::query(AssertSqlSafe(format!("{} WHERE id = $1", row::select(Order::ID))));
        let found: Option<ItemRow> = self.session().await?.fetch_optional(query.bind(value::text(id))).await?;
        Ok(found.map(row::read).transpose()?.map(|(item, _)| item))
    }
}

pub(super) async fn get(database: &Database, id: &str) -> Result<Option<StoredItem>, DatabaseError> {
    Ok(database.listed_item(id).await?.map(|item| item.stored))
}

pub(super) async fn list(database: &Database, query: &ItemQuery) -> Result<Page<StoredItem>, DatabaseError> {
    let Page { rows, next } =
        database.listed_items(&query.clone().into(), query.cursor.as_deref(), query.limit).await?;
    Ok(Page { rows: rows.into_iter().map(|item| item.stored).collect(), next })
}

/// Returns the conditions on words and fields. PostgreSQL must not use the index for common words.
fn matching(
    values: &mut Values,
    dialect: &Dialect,
    filter: &Filter,
    common: &[String],
) -> Result<Vec<String>, DatabaseError> {
    let mut conditions = Vec::new();
    for word in &filter.words {
        let condition = has_text(values, word)?;
        // IS TRUE does not change the result, but keeps the planner from using the index.
        conditions.push(if common.contains(word) { format!("({condition}) IS TRUE") } else { condition });
    }
    if let Some(field) = &filter.field {
        let field = values.bind(field.as_str())?;
        conditions.push(dialect.has_field(&field));
        if let Some(value) = &filter.value {
            conditions.push(dialect.field_is(&field, &values.bind(value.as_str())?));
        }
    }
    Ok(conditions)
}

fn all_of(conditions: &[String]) -> String {
    match conditions {
        [] => String::new(),
        conditions => format!("WHERE {}", conditions.join(" AND ")),
    }
}

pub(super) async fn sites(database: &Database) -> Result<Vec<String>, DatabaseError> {
    site_names(&mut database.session().await?).await
}

/// Returns the names of all sites. The recursive query jumps along the index instead of reading all items.
async fn site_names(session: &mut Session) -> Result<Vec<String>, DatabaseError> {
    let query = sqlx::query(
        "WITH RECURSIVE sites (site) AS (SELECT MIN(site) FROM items UNION ALL \
         SELECT (SELECT MIN(items.site) FROM items WHERE items.site > sites.site) FROM sites \
         WHERE sites.site IS NOT NULL) SELECT site FROM sites WHERE site IS NOT NULL ORDER BY site",
    );
    let rows: Vec<(String,)> = session.fetch_all(query).await?;
    Ok(rows.into_iter().map(|row| row.0).collect())
}
