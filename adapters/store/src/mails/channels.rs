//! The channels of the Settings page, which belong to the usual recipients.

use symphony_model::{alert::UsualChannel, records::Token};
use symphony_protocols::sql::DatabaseError;

use crate::query::{session::Session, value};
use crate::store::Store;

const SELECT: &str = "SELECT value FROM preferences WHERE name = 'channels'";

/// Creates the row if it is missing, and locks it.
const LOCK: &str = "
    INSERT INTO preferences (name, value) VALUES ('channels', '[]')
    ON CONFLICT (name) DO UPDATE SET name = excluded.name RETURNING value";

impl Store {
    /// Returns the channels, with their secrets.
    pub async fn usual_channels(&self) -> Result<Vec<UsualChannel>, DatabaseError> {
        read(&mut self.session().await?).await
    }

    /// Lets `edit` change the channels, and returns its result.
    pub async fn edit_usual_channels<T>(
        &self,
        token: &Token,
        edit: impl FnOnce(&mut Vec<UsualChannel>) -> T,
    ) -> Result<T, DatabaseError> {
        let mut write = self.write(token).await?;
        let mut channels = write.session.run(LOCK, &[]).await?.value()?.unwrap_or_default();
        let result = edit(&mut channels);
        write.finish("UPDATE preferences SET value = $1 WHERE name = 'channels'", &[&value::json(&channels)?]).await?;
        Ok(result)
    }
}

pub(crate) async fn read(session: &mut Session) -> Result<Vec<UsualChannel>, DatabaseError> {
    Ok(session.run(SELECT, &[]).await?.value()?.unwrap_or_default())
}
