//! Remembers whether overdue checks have had their notice.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::Notice,
    notice::{NoticeStep, Presence, Subject},
    records::Token,
};
use symphony_store::{
    notices::lifecycle::{self, Observation},
    preferences,
};

use crate::PriceStore;

/// The preference that is set from the notice until no check is overdue.
const IS_NOTIFIED: &str = "overdue_reported";

impl PriceStore<'_> {
    /// Notes whether checks are overdue. `since_ms` is the time of the oldest check among their products.
    pub async fn note_overdue_checks(
        self,
        token: &Token,
        presence: Presence,
        since_ms: i64,
        notice: &Notice,
    ) -> Result<(), DatabaseError> {
        let is_notified = self.preference::<bool>(IS_NOTIFIED).await?.is_some();
        // Most calls bring no news. A write would end the rest of the store.
        let stored = if is_notified { Presence::Present } else { Presence::Absent };
        if presence == stored || presence == Presence::Unconfirmed {
            return Ok(());
        }

        let mut write = self.write(token).await?;
        let observation =
            Observation { subject: Subject::Overdue, at_ms: since_ms, presence, is_notified, notice: Some(notice) };
        match lifecycle::observe(&mut write, observation).await? {
            Some(NoticeStep::Begin) => preferences::set(&mut write, IS_NOTIFIED, &true).await?,
            Some(NoticeStep::End) => {
                write.session.run("DELETE FROM preferences WHERE name = $1", &[&IS_NOTIFIED]).await?;
            }
            None => {}
        }
        write.commit().await
    }
}
