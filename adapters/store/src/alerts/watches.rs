//! Alerts that users have set on the page of an item.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{alert::Watch, records::Token};

use crate::alerts::told;
use crate::query::value;
use crate::store::Store;

/// Returns the watches of the items with the [`value::keys`] `$1`.
pub(crate) const OF_ITEMS: &str = "
    SELECT item_id, recipient, price_below, back_in_stock FROM watches
    WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) ORDER BY item_id, recipient";

const SET: &str = "
    INSERT INTO watches (item_id, recipient, price_below, back_in_stock) VALUES ($1, $2, NULLIF($3, 'null'), $4)
    ON CONFLICT (item_id, recipient) DO UPDATE
    SET price_below = excluded.price_below, back_in_stock = excluded.back_in_stock";

impl Store {
    /// Returns the watches of an item, in the order of their recipients.
    pub async fn watches(&self, item_id: &str) -> Result<Vec<Watch>, DatabaseError> {
        self.watches_of(&[item_id]).await
    }

    /// Returns the watches of several items.
    pub async fn watches_of(&self, item_ids: &[&str]) -> Result<Vec<Watch>, DatabaseError> {
        self.read(OF_ITEMS, &[&value::keys(item_ids.iter())?]).await?.all()
    }

    /// Adds a watch, or replaces the one with the same item and recipient.
    pub async fn set_watch(&self, token: &Token, watch: &Watch) -> Result<(), DatabaseError> {
        let Watch { item_id, recipient, price_below, back_in_stock } = watch;
        value::check_key("id of the item", item_id)?;
        if !recipient.is_empty() {
            value::check_key("address", recipient)?;
        }
        let mut write = self.write(token).await?;
        let watches: Vec<Watch> = write.session.run(OF_ITEMS, &[&value::keys([item_id].iter())?]).await?.all()?;
        let replaced = watches.iter().find(|other| other.recipient == *recipient);
        if replaced.is_some_and(|replaced| replaced.price_below != *price_below) {
            told::forget_news(&mut write, &[item_id]).await?;
        }
        write.finish(SET, &[item_id, recipient, &value::json(price_below)?, back_in_stock]).await.map(drop)
    }

    /// Removes a watch, if it exists.
    pub async fn remove_watch(&self, token: &Token, item_id: &str, recipient: &str) -> Result<(), DatabaseError> {
        let delete = "DELETE FROM watches WHERE item_id = $1 AND recipient = $2";
        self.write(token).await?.finish(delete, &[&item_id, &recipient]).await.map(drop)
    }
}
