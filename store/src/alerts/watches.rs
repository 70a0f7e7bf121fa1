//! Alerts that users have set on the page of an item.

use sqlx::AssertSqlSafe;
use symphony_model::alert::Watch;

use super::{Database, DatabaseError, Token, dialect::Dialect, session::Session, value};

#[doc(hidden)]
impl Database {
    /// Returns the watches of an item, in the order of their recipients.
    pub async fn watches(&self, item_id: &str) -> Result<Vec<Watch>, DatabaseError> {
        of_items(&mut self.session().await?, self.dialect, value::keys([item_id].iter())?).await
    }

    /// Adds a watch, or replaces the one with the same item and recipient.
    pub async fn set_watch(&self, token: &Token, watch: &Watch) -> Result<(), DatabaseError> {
        value::check_key("id of the item", &watch.item_id)?;
        if !watch.recipient.is_empty() {
            value::check_key("address", &watch.recipient)?;
        }
        let query = sqlx::query(
            "INSERT INTO watches (item_id, recipient, price_below, back_in_stock) VALUES ($1, $2, NULLIF($3, 'null'), $4) \
             ON CONFLICT (item_id, recipient) DO UPDATE \
             SET price_below = excluded.price_below, back_in_stock = excluded.back_in_stock",
        )
        .bind(value::text(&watch.item_id))
        .bind(value::text(&watch.recipient))
        .bind(value::json(&watch.price_below)?)
        .bind(i64::from(watch.back_in_stock));
        let mut write = self.write(token).await?;
        write.session.execute(query).await?;
        write.commit().await
    }

    /// Removes a watch, if it exists.
    pub async fn remove_watch(&self, token: &Token, item_id: &str, recipient: &str) -> Result<(), DatabaseError> {
        let query = sqlx::query("DELETE FROM watches WHERE item_id = $1 AND recipient = $2");
        let mut write = self.write(token).await?;
        write.session.execute(query.bind(value::text(item_id)).bind(value::text(recipient))).await?;
        write.commit().await
    }
}

/// Returns the watches of the items with the [`value::keys`] `ids`.
pub(super) async fn of_items(
    session: &mut Session,
    dialect: &Dialect,
    ids: String,
) -> Result<Vec<Watch>, DatabaseError> {
    let select = format!(
        "SELECT item_id, recipient, price_below, back_in_stock FROM watches \
         WHERE item_id {} ORDER BY item_id, recipient",
        dialect.is_key
    );
    let rows: Vec<(String, String, Option<String>, i64)> =
        session.fetch_all(sqlx::query(AssertSqlSafe(select)).bind(ids)).await?;
    let watch = |(item_id, recipient, price_below, back_in_stock): (_, _, Option<String>, i64)| {
        let price_below = price_below.as_deref().map(value::parse).transpose()?;
        Ok(Watch { item_id, recipient, price_below, back_in_stock: back_in_stock != 0 })
    };
    rows.into_iter().map(watch).collect()
}
