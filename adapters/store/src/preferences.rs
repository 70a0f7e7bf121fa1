//! Stores the values of the Settings page, and other small values that have a name.

use serde::{Serialize, de::DeserializeOwned};
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::Token;

use crate::query::{row, session::Session, value};
use crate::store::Store;
use crate::write::Write;

const SET: &str = "INSERT INTO preferences (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = $2";

impl Store {
    /// Returns a preference, if it is set.
    pub async fn preference<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, DatabaseError> {
        read(&mut self.session().await?, name).await
    }

    /// Sets a preference.
    pub async fn set_preference(
        &self,
        token: &Token,
        name: &str,
        preference: &(impl Serialize + Sync),
    ) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        set(&mut write, name, preference).await?;
        write.commit().await
    }

    /// Removes a preference, if it is set.
    pub async fn remove_preference(&self, token: &Token, name: &str) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        remove(&mut write, name).await?;
        write.commit().await
    }
}

/// Returns the value with this name, if it is stored.
pub async fn read<T: DeserializeOwned>(session: &mut Session, name: &str) -> Result<Option<T>, DatabaseError> {
    let json: Option<String> = session.run("SELECT value FROM preferences WHERE name = $1", &[&name]).await?.value()?;
    json.as_deref().map(row::parse).transpose()
}

/// Stores a value under a name.
pub async fn set(write: &mut Write, name: &str, preference: &(impl Serialize + Sync)) -> Result<(), DatabaseError> {
    write.session.run(SET, &[&name, &value::json(preference)?]).await.map(drop)
}

pub(crate) async fn remove(write: &mut Write, name: &str) -> Result<(), DatabaseError> {
    write.session.run("DELETE FROM preferences WHERE name = $1", &[&name]).await.map(drop)
}
