//! Finds who gets the notices about a kind of problem.

use std::time::Duration;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{Recipients, UsualChannel},
    notice::{Audience, NoticeKind, Receiver},
    text::fnv,
};

use crate::mails::channels;
use crate::mails::outbox::{self, Receivers};
use crate::query::value;
use crate::write::Write;

/// Returns the mails and the notification services of the usual recipients.
pub(crate) async fn usual(write: &mut Write, kind: NoticeKind) -> Result<Receivers, DatabaseError> {
    find(write, kind, &[Recipients::default()]).await
}

/// Returns the mails and the notification services of some recipients. [`Audience::Recipient`] takes only one.
pub async fn find(write: &mut Write, kind: NoticeKind, recipients: &[Recipients]) -> Result<Receivers, DatabaseError> {
    let usual = channels::read(&mut write.session).await?;
    match kind.policy().audience {
        Audience::Recipient => Ok(recipients.iter().flat_map(|to| outbox::receivers(to, &usual)).collect()),
        Audience::Watchers => watchers(recipients, &usual, |channel| channel.problems),
        Audience::WatchersAndAlertChannels => {
            watchers(recipients, &usual, |channel| channel.problems || channel.alerts)
        }
    }
}

/// Returns each receiver once. `is_wanted` chooses among the channels of the Settings page.
fn watchers(
    recipients: &[Recipients],
    usual: &[UsualChannel],
    is_wanted: fn(&UsualChannel) -> bool,
) -> Result<Receivers, DatabaseError> {
    let mut receivers = Receivers::new();
    for recipient in recipients {
        for part in recipient.split(usual.iter().filter(|it| is_wanted(it)), Duration::ZERO) {
            let hash = fnv(value::json(&part)?.as_bytes()) as u32;
            receivers.insert(Receiver::Watcher(hash), part);
        }
    }
    Ok(receivers)
}
