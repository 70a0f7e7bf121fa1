//! Removes an item at the request of its publisher.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{alert::Rules, records::Token, update::Removal};

use crate::items::update;
use crate::query::value;
use crate::store::Store;

impl Store {
    /// Marks an item as gone, and stores that change with the alerts of `rules` in one transaction. See
    /// [`symphony_model::update::Update::remove`].
    pub async fn remove_item(
        &self,
        token: &Token,
        id: &str,
        at_ms: Option<i64>,
        rules: &Rules,
    ) -> Result<Removal, DatabaseError> {
        let mut write = self.write(token).await?;
        let mut update = update::read(&mut write, value::keys([id].iter())?, rules).await?;
        let removal = update.remove(id, at_ms);
        update::save(&mut write, update).await?;
        write.commit().await.map(|()| removal)
    }
}
