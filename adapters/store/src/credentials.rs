//! Stores the hashes of the password, of logins and of API tokens.
//!
//! Any node may write them for the present leader, because a user logs in wherever the browser happens to be.

use std::time::Duration;

use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use symphony_adapters::sql::DatabaseError;

use crate::query::value;
use crate::store::Store;
use crate::write::Write;

const ADD: &str = "
    INSERT INTO credentials (hash, kind, name, created_at_ms, ends_at_ms) VALUES ($1, $2, $3, $4, $5)
    ON CONFLICT DO NOTHING";

const VALID: &str = "
    SELECT kind FROM credentials WHERE hash = $1 AND kind = $2
    AND (ends_at_ms IS NULL OR ends_at_ms > CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT))";

const USE_INVITATION: &str = "DELETE FROM credentials WHERE hash = $1 AND kind = 'invitation' AND ends_at_ms > $2";

/// Deletes the password, and all that it has let in.
const RESET: &str = "DELETE FROM credentials WHERE kind IN ('password', 'login', 'invitation')";

/// What a random secret is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CredentialKind {
    /// The cookie of a browser.
    Login,
    /// The token of a program.
    Token,
    /// The code of a link that sets the password.
    Invitation,
}

/// The token of a program, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ProgramToken {
    /// What it is for.
    pub name: String,
    /// When it was made.
    pub created_at_ms: i64,
}

impl CredentialKind {
    fn name(self) -> &'static str {
        match self {
            Self::Login => "login",
            Self::Token => "token",
            Self::Invitation => "invitation",
        }
    }
}

impl Store {
    /// Returns whether a secret is valid now.
    pub async fn is_credential(&self, kind: CredentialKind, secret: &str) -> Result<bool, DatabaseError> {
        Ok(!self.read(VALID, &[&hash(secret), &kind.name()]).await?.is_empty())
    }

    /// Notes a login, and forgets those that have ended.
    pub async fn add_login(&self, secret: &str, lifetime: Duration) -> Result<(), DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        write.session.run("DELETE FROM credentials WHERE ends_at_ms <= $1", &[&write.now_ms]).await?;
        add(&mut write, &hash(secret), CredentialKind::Login.name(), None, Some(lifetime)).await?;
        write.commit().await
    }

    /// Ends a login.
    pub async fn remove_login(&self, secret: &str) -> Result<(), DatabaseError> {
        let delete = "DELETE FROM credentials WHERE hash = $1 AND kind = 'login'";
        self.write_for_current_leader().await?.finish(delete, &[&hash(secret)]).await.map(drop)
    }

    /// Adds the token of a program. Returns false if its name is taken.
    pub async fn add_token(&self, secret: &str, name: &str) -> Result<bool, DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        let is_added = add(&mut write, &hash(secret), CredentialKind::Token.name(), Some(name), None).await?;
        write.commit().await.map(|()| is_added)
    }

    /// Returns the tokens of programs, by name.
    pub async fn tokens(&self) -> Result<Vec<ProgramToken>, DatabaseError> {
        self.read("SELECT name, created_at_ms FROM credentials WHERE kind = 'token' ORDER BY name", &[]).await?.all()
    }

    /// Revokes the token of a program. Returns whether there was one.
    pub async fn remove_token(&self, name: &str) -> Result<bool, DatabaseError> {
        let write = self.write_for_current_leader().await?;
        Ok(write.finish("DELETE FROM credentials WHERE name = $1", &[&name]).await? > 0)
    }

    /// Returns the Argon2 string of the password, if there is one.
    pub async fn password_hash(&self) -> Result<Option<String>, DatabaseError> {
        self.read("SELECT hash FROM credentials WHERE kind = 'password'", &[]).await?.value()
    }

    /// Deletes the password and ends all logins. The code `invitation` can then set a new one.
    pub async fn reset_password(&self, invitation: &str, lifetime: Duration) -> Result<(), DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        write.session.run(RESET, &[]).await?;
        add(&mut write, &hash(invitation), CredentialKind::Invitation.name(), None, Some(lifetime)).await?;
        write.commit().await
    }

    /// Replaces the password, and ends all logins. With an `invitation`, it uses that up, or else returns false.
    pub async fn set_password(&self, argon2: &str, invitation: Option<&str>) -> Result<bool, DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        if let Some(code) = invitation
            && write.session.run(USE_INVITATION, &[&hash(code), &write.now_ms]).await?.changed() == 0
        {
            return write.commit().await.map(|()| false);
        }
        write.session.run(RESET, &[]).await?;
        add(&mut write, argon2, "password", None, None).await?;
        write.commit().await.map(|()| true)
    }
}

async fn add(
    write: &mut Write,
    hash: &str,
    kind: &str,
    name: Option<&str>,
    lifetime: Option<Duration>,
) -> Result<bool, DatabaseError> {
    let ends_at_ms = lifetime.map(|lifetime| value::after(write.now_ms, lifetime));
    Ok(write.session.run(ADD, &[&hash, &kind, &name, &write.now_ms, &ends_at_ms]).await?.changed() > 0)
}

/// The secrets are random, so a fast hash is enough.
fn hash(secret: &str) -> String {
    hex::encode(Sha256::digest(secret))
}
