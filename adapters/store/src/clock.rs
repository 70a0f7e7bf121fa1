//! The log of the database's clock, and the deadlines that follow its steps.
//!
//! A *step* is a change of the clock in which no time has passed, as when somebody sets it. The leader saves its *readings*
//! of the clock, and the steps that it has found between them.
//!
//! Deadlines are stored as times of this clock. If it is set back by an hour, a mail that was due in a minute would wait
//! for 61 minutes. So a step back moves the stored deadlines back by the same amount.
//!
//! Only certificates, the recovery of a cluster, and offers that a page dates with `validFrom` or `priceValidUntil`
//! need the right time. For retention, a long stop or a step of the clock ages data by only one day.

use std::time::Duration;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    clock::{ClockLog, ClockStep},
    records::Token,
};

use crate::changes::history;
use crate::files::digest;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

/// Time after the leader's latest reading for which the clock is trusted. It may have stepped since.
const TRUSTED_FOR: Duration = Duration::from_secs(60);

const SELECT: &str = "SELECT read_at_ms, steps FROM clock";

const SAVE: &str = "
    INSERT INTO clock (id, read_at_ms, steps) VALUES (1, $1, $2)
    ON CONFLICT (id) DO UPDATE SET read_at_ms = $1, steps = $2";

/// Move the deadlines after a step back. `$1` is the time after the step, and `$2` its negative size in milliseconds.
///
/// A deadline that was set between the step and its discovery is moved too. It then comes early, which loses nothing.
const MOVE_DEADLINES: [&str; 8] = [
    "UPDATE turns SET due_at_ms = due_at_ms + $2 WHERE due_at_ms > $1",
    "UPDATE turns SET rest_until_ms = rest_until_ms + $2 WHERE rest_until_ms > $1",
    "UPDATE list_links SET due_at_ms = due_at_ms + $2 WHERE due_at_ms > $1",
    "UPDATE sites SET digest_due_at_ms = digest_due_at_ms + $2 WHERE digest_due_at_ms > $1",
    "UPDATE alerts SET due_at_ms = due_at_ms + $2 WHERE due_at_ms > $1",
    "UPDATE mails SET due_at_ms = due_at_ms + $2 WHERE state = 'waiting' AND due_at_ms > $1",
    "UPDATE mails SET paused_until_ms = paused_until_ms + $2 WHERE paused_until_ms > $1",
    // A claim that ends early sends its mail twice, so a claim that may have been made after the step must not move. No
    // claim lasts over five minutes, so only those that end more than six minutes from now are moved.
    "UPDATE mails SET claimed_until_ms = claimed_until_ms + $2 WHERE state = 'waiting' AND claimed_until_ms > $1 + 360000",
];

/// Moves invitations with a step in either direction, if that brings their creation closer to the present time `$1`.
///
/// `serve` prints its link for the password at the start, often just before the network sets the clock. Without the move,
/// that link would expire at once.
const MOVE_INVITATIONS: &str = "
    UPDATE credentials SET created_at_ms = created_at_ms + $2, ends_at_ms = ends_at_ms + $2
    WHERE kind = 'invitation' AND ABS(created_at_ms + $2 - $1) < ABS(created_at_ms - $1)";

impl Store {
    /// Returns the present time and the steps before it, by which the age of a row is told.
    pub async fn clock(&self) -> Result<ClockLog, DatabaseError> {
        let unsaved_ms = *self.clock_read_at_ms.borrow();
        let saved: Option<ClockLog> = self.read(SELECT, &[]).await?.first()?;
        let now_ms = self.now_ms().await?;

        let earlier_ms = unsaved_ms.or(saved.as_ref().map(|log| log.read_at_ms)).unwrap_or(now_ms);
        let mut log = saved.unwrap_or_default();
        log.advance(now_ms, ClockStep::between(earlier_ms, now_ms, Duration::ZERO..=TRUSTED_FOR));
        Ok(log)
    }

    /// Returns the time that the clock showed under the previous leader. Earlier releases saved no reading, so the latest
    /// time in `sites` stands in.
    pub async fn saved_clock_reading(&self) -> Result<Option<i64>, DatabaseError> {
        let select = "SELECT COALESCE((SELECT read_at_ms FROM clock), (SELECT MAX(stored_at_ms) FROM sites))";
        self.read(select, &[]).await?.value()
    }

    /// Notes a reading of the clock. If it follows a step back, every stored deadline moves with the clock.
    ///
    /// After a step forward, work is due early: the step may have made up for a time in which the machine was off.
    pub async fn save_clock_reading(
        &self,
        token: &Token,
        now_ms: i64,
        step: Option<ClockStep>,
    ) -> Result<(), DatabaseError> {
        if step.is_some() || !self.is_at_rest() {
            let session = if step.is_some() { self.transaction().await? } else { self.quiet_transaction().await? };
            let mut write = Write::begin(self, session, token).await?;
            if let Some(step) = step.filter(|step| step.size_ms() < 0) {
                history::lock(&mut write).await?;
                for statement in MOVE_DEADLINES {
                    write.session.run(statement, &[&now_ms, &step.size_ms()]).await?;
                }
                digest::move_deadlines(&mut write, step.size_ms()).await?;
            }
            if let Some(step) = step {
                write.session.run(MOVE_INVITATIONS, &[&now_ms, &step.size_ms()]).await?;
            } else if let Some(skip_sync) = self.dialect.skip_sync {
                // A reading alone may be lost. It must not hold the fence while a standby is away.
                write.session.run(skip_sync, &[]).await?;
            }

            let mut log: ClockLog = write.session.run(SELECT, &[]).await?.first()?.unwrap_or_default();
            log.advance(now_ms, step);
            write.finish(SAVE, &[&now_ms, &value::json(&log.steps)?]).await?;
        }
        self.clock_read_at_ms.send_replace(self.written_at.is_some().then_some(now_ms));
        Ok(())
    }

    /// Saves the reading that a store at rest has only noted. A transaction that sets deadlines meanwhile needs this, or a
    /// restart could miss that the clock was set back.
    pub(crate) async fn save_latest_clock_reading(&self, write: &mut Write) -> Result<(), DatabaseError> {
        let read_at_ms = *self.clock_read_at_ms.borrow();
        write.session.run("UPDATE clock SET read_at_ms = $1 WHERE read_at_ms < $1", &[&read_at_ms]).await.map(drop)
    }
}
