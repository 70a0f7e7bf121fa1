//! The first stage of the outbox. An alert is written with its change, and later moves into a row of `mails`.
//!
//! Both steps are transactions under the fence, so no alert is lost and none is created twice. The second step bundles
//! the alerts of a rule, so that a burst of changes causes few mails.

mod bundle;

use std::{cell::LazyCell, collections::HashMap, time::Duration};

use sha2::{Digest as _, Sha256};
use sqlx::AssertSqlSafe;
use symphony_model::{
    alert::{Channel, Event, Examined, Rule, Rules},
    change::{Change, ChangeKind},
    text,
};

pub use self::bundle::Bundle;
pub(super) use self::bundle::EXAMPLES_MAX;
use super::{DatabaseError, mails, value, write::Write};
use crate::item::Item;

/// The alerts that the changes of a transaction have raised.
#[derive(Default)]
pub(super) struct Raised(Vec<(i64, Channel, Duration, Vec<Event>)>);

impl Raised {
    /// Adds an alert for each rule that reports a change. `item` is the state after it.
    pub(super) fn examine(&mut self, change: &Change, item: &Item, rules: &Rules, watches: &[Rule]) {
        let (examined, text) = (LazyCell::new(|| Examined::new(change)), LazyCell::new(|| text::of_item(item)));
        for rule in rules.candidates(item, || &text).chain(watches) {
            if rule.events(&examined).next().is_some() && rule.chooses(item, &text) {
                self.0.push((change.id, rule.channel.clone(), rule.digest, rule.events(&examined).collect()));
            }
        }
    }

    /// Stores the alerts. Those about new items are held while their site has its first run.
    pub(super) async fn insert(self, write: &mut Write, changes: &[Change]) -> Result<(), DatabaseError> {
        if self.0.is_empty() {
            return Ok(());
        }
        let new = changes.iter().filter(|change| change.kind == ChangeKind::New);
        let sites_of_new: HashMap<_, _> = new.map(|change| (change.id, &change.site)).collect();
        let mut rows = Vec::new();
        for (id, channel, digest, events) in self.0 {
            let channel = value::json(&channel)?;
            let hash = hex::encode(Sha256::digest(&channel).get(..12).unwrap_or_default());
            let due_at_ms = write.now_ms.saturating_add(mails::millis(digest));
            rows.push((channel, hash, id, value::json(&events)?, sites_of_new.get(&id), due_at_ms));
        }
        let insert = format!(
            "INSERT INTO alerts (channel, channel_hash, change_id, events, held_for, due_at_ms) \
             SELECT value ->> 0, value ->> 1, CAST(value ->> 2 AS BIGINT), value ->> 3, COALESCE((SELECT name FROM sites \
             WHERE name = value ->> 4 AND is_known = 0 AND digest_due_at_ms IS NOT NULL), ''), \
             CAST(value ->> 5 AS BIGINT) FROM {} WHERE true ON CONFLICT (channel_hash, change_id) DO NOTHING",
            write.dialect.rows
        );
        write.session.execute(sqlx::query(AssertSqlSafe(insert)).bind(value::rows(&rows)?)).await?;
        Ok(())
    }
}
