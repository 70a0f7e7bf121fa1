//! Lets alerts wait after a burst, so that a long burst causes few mails and messages.

use std::{collections::HashMap, time::Duration};

use symphony_model::alert::Recipients;
use tokio::time::Instant;

/// The pauses after a bundle of alerts.
///
/// A mail causes a pause only if it has several alerts, and always the one at [`BURST_STEP`]. Every message to a notification
/// service causes a pause, and the next pause is longer while alerts keep coming. A crawl finds its changes page by page, and
/// each message rings a phone.
const STEPS: [Duration; 4] = [Duration::from_secs(2), AFTER_BURST, Duration::from_secs(60), Duration::from_secs(300)];

/// The first pause after a bundle with several alerts, and its index in [`STEPS`].
const AFTER_BURST: Duration = Duration::from_secs(15);
const BURST_STEP: usize = 1;

/// Time without an alert, after a pause, that ends a burst.
const QUIET: Duration = Duration::from_secs(60);

/// The latest pause of the recipients that are in a burst, by their hash.
#[derive(Default)]
pub(super) struct Pace(HashMap<String, Pause>);

struct Pause {
    end: Instant,
    /// Its index in [`STEPS`].
    step: usize,
}

impl Pace {
    /// Removes the recipients from `due_hashes` whose pause has not ended.
    pub(super) fn remove_pausing(&mut self, due_hashes: &mut Vec<String>, now: Instant) {
        self.0.retain(|_, pause| now < pause.end + QUIET);
        due_hashes.retain(|hash| self.0.get(hash).is_none_or(|pause| now >= pause.end));
    }

    /// Begins the pause, if any, that follows a mail or a message with this number of `alerts`.
    pub(super) fn note_bundle(&mut self, hash: String, recipients: &Recipients, alerts: u64, now: Instant) {
        let is_service = recipients.destination.is_some();
        let step = match self.0.get(&hash) {
            Some(previous) if is_service => (previous.step + 1).min(STEPS.len() - 1),
            _ if alerts > 1 => BURST_STEP,
            _ if is_service => 0,
            _ => return,
        };

        let length = STEPS.get(step).copied().unwrap_or(AFTER_BURST);
        self.0.insert(hash, Pause { end: now + length, step });
    }
}

#[cfg(test)]
mod tests {
    use symphony_model::alert::Destination;

    use super::*;

    #[test]
    fn a_sale_that_is_found_item_by_item_is_a_few_messages_and_a_later_alert_leaves_at_once() {
        let recipients =
            Recipients { destination: Destination::parse("ntfy://topic").unwrap().pop(), ..Recipients::default() };
        let start = Instant::now();
        let mut pace = Pace::default();
        let mut waiting = 0;
        let mut sent = Vec::new();
        for second in 0..3000 {
            waiting += u64::from(second < 1000 || second == 2000 || second == 2001);
            let now = start + Duration::from_secs(second);
            let mut due = vec![String::new()];
            pace.remove_pausing(&mut due, now);
            if let Some(hash) = due.pop().filter(|_| waiting > 0) {
                pace.note_bundle(hash, &recipients, std::mem::take(&mut waiting), now);
                sent.push(second);
            }
        }
        assert_eq!(sent, [0, 2, 17, 77, 377, 677, 977, 1277, 2000, 2002]);
    }
}
