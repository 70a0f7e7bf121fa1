//! Stores the values of the Settings page.

use serde::{Serialize, de::DeserializeOwned};
use symphony_model::records::Token;
use symphony_protocols::sql::DatabaseError;

use crate::query::{row, value};
use crate::store::Store;

const SET: &str = "INSERT INTO preferences (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = $2";

impl Store {
    /// Returns a preference, if it is set.
    pub async fn preference<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, DatabaseError> {
        let json: Option<String> =
            self.read("SELECT value FROM preferences WHERE name = $1", &[&name]).await?.value()?;
        json.as_deref().map(row::parse).transpose()
    }

    /// Sets a preference.
    pub async fn set_preference(
        &self,
        token: &Token,
        name: &str,
        preference: &(impl Serialize + Sync),
    ) -> Result<(), DatabaseError> {
        self.write(token).await?.finish(SET, &[&name, &value::json(preference)?]).await.map(drop)
    }

    /// Removes a preference, if it is set.
    pub async fn remove_preference(&self, token: &Token, name: &str) -> Result<(), DatabaseError> {
        self.write(token).await?.finish("DELETE FROM preferences WHERE name = $1", &[&name]).await.map(drop)
    }
}
