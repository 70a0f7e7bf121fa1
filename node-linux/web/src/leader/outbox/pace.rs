//! Lets alerts wait after a burst, so that a long one causes few mails and messages.

use std::{collections::HashMap, time::Duration};

use symphony_model::alert::Channel;
use tokio::time::Instant;

/// Pause of a rule after a mail with several alerts.
const AFTER_BURST: Duration = Duration::from_secs(15);

/// Pauses of a service's destination, which grow while alerts keep coming. A crawl finds a sale page by page, and each
/// message rings a phone.
const STEPS: [Duration; 4] = [Duration::from_secs(2), AFTER_BURST, Duration::from_secs(60), Duration::from_secs(300)];

/// Time without an alert, after a pause, that ends a burst.
const QUIET: Duration = Duration::from_secs(60);

/// The pauses of channels, by their hashes: the end, and the place in [`STEPS`].
#[derive(Default)]
pub(super) struct Pace(HashMap<String, (Instant, usize)>);

impl Pace {
    /// Removes the channels that must wait.
    pub(super) fn hold_back(&mut self, due: &mut Vec<String>, now: Instant) {
        self.0.retain(|_, (end, _)| now < *end + QUIET);
        due.retain(|hash| self.0.get(hash).is_none_or(|(end, _)| now >= *end));
    }

    /// Notes that some alerts were bundled for a mail or a service.
    pub(super) fn note(&mut self, hash: String, channel: &Channel, alerts: u64, now: Instant) {
        let is_burst = alerts > 1;
        let step = match self.0.get(&hash).filter(|_| channel.destination.is_some()) {
            Some((_, last)) => (last + 1).min(STEPS.len() - 1),
            None if is_burst || channel.destination.is_some() => usize::from(is_burst),
            None => return,
        };
        self.0.insert(hash, (now + STEPS.get(step).copied().unwrap_or(AFTER_BURST), step));
    }
}

#[cfg(test)]
mod tests {
    use symphony_model::alert::Destination;

    use super::*;

    #[test]
    fn a_sale_that_is_found_item_by_item_is_a_few_messages_and_a_later_alert_leaves_at_once() {
        let channel = Channel { destination: Destination::parse("ntfy://topic").unwrap().pop(), ..Channel::default() };
        let start = Instant::now();
        let mut pace = Pace::default();
        let mut waiting = 0;
        let mut sent = Vec::new();
        for second in 0..3000 {
            waiting += u64::from(second < 1000 || second == 2000 || second == 2001);
            let now = start + Duration::from_secs(second);
            let mut due = vec![String::new()];
            pace.hold_back(&mut due, now);
            if let Some(hash) = due.pop().filter(|_| waiting > 0) {
                pace.note(hash, &channel, std::mem::take(&mut waiting), now);
                sent.push(second);
            }
        }
        assert_eq!(sent, [0, 2, 17, 77, 377, 677, 977, 1277, 2000, 2002]);
    }
}
