//! Counts the messages whose item is stored under another site.
//!
//! Either the item has moved to the message's site, or two sources use the same ids.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{records::Token, update::ItemMove};

use crate::store::Store;
use crate::write::Write;

const ADD: &str = "
    INSERT INTO item_moves (from_site, to_site, item_id, total, is_accepted) VALUES ($1, $2, $3, $4, 0)
    ON CONFLICT (from_site, to_site) DO UPDATE SET item_id = excluded.item_id, total = item_moves.total + excluded.total";

const OPEN: &str = "
    SELECT from_site, to_site, item_id, total FROM item_moves WHERE is_accepted = 0
    ORDER BY from_site, to_site LIMIT 100";

const ACCEPT: &str = "UPDATE item_moves SET is_accepted = 1 WHERE from_site = $1 AND to_site = $2";

const DISMISS: &str = "DELETE FROM item_moves WHERE from_site = $1 AND to_site = $2";

/// The moves from one site to another.
#[derive(Debug, Deserialize)]
pub struct ItemMoves {
    /// The site of the stored items.
    pub from_site: String,
    /// The site of the messages.
    pub to_site: String,
    /// Id of one such item.
    pub item_id: String,
    /// Number of the messages.
    pub total: u64,
}

impl Store {
    /// Returns the moves that nobody has accepted or dismissed, for up to 100 pairs of sites.
    pub async fn open_item_moves(&self) -> Result<Vec<ItemMoves>, DatabaseError> {
        self.read(OPEN, &[]).await?.all()
    }

    /// Accepts these and all later moves. Returns whether there were any.
    pub async fn accept_item_moves(&self, token: &Token, from: &str, to: &str) -> Result<bool, DatabaseError> {
        Ok(self.write(token).await?.finish(ACCEPT, &[&from, &to]).await? > 0)
    }

    /// Forgets the moves so far, and that they were accepted. Returns whether there were any.
    pub async fn dismiss_item_moves(&self, token: &Token, from: &str, to: &str) -> Result<bool, DatabaseError> {
        Ok(self.write(token).await?.finish(DISMISS, &[&from, &to]).await? > 0)
    }
}

pub(super) async fn add(write: &mut Write, mut moves: Vec<ItemMove>) -> Result<(), DatabaseError> {
    moves.sort_unstable();
    for alike in moves.chunk_by(|one, other| one.from_site == other.from_site && one.to_site == other.to_site) {
        let Some(ItemMove { from_site, to_site, item_id }) = alike.first() else { continue };
        write.session.run(ADD, &[from_site, to_site, item_id, &alike.len()]).await?;
    }
    Ok(())
}
