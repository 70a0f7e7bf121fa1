//! One attempt to upload all unacknowledged messages.
//!
//! Related messages must be stored in their order, so a message *waits* for some earlier ones ([`Blockers`]). An item
//! waits for those with its item id or message id, and for those about a run of its site. A message about a run waits
//! for all of its site. If a request fails because of one message, the messages that do not wait for it are stored all
//! the same.
//!
//! A batch that is refused or fails is split in halves ([`symphony_faults::batches`]), until they are stored or the bad
//! message is alone. That message becomes a dead letter in one of three ways:
//!
//! 1. The leader refuses its content.
//! 2. It has failed `deliveries_max` times. A failure may be the leader's fault, so it counts only if the leader has stored
//!    other items in the same attempt. But the messages that wait for the bad one can use up the prefetch, and then no other
//!    item arrives. So while messages wait for it, every failure counts once the first one has counted. The failure of a
//!    message about a run also counts once that message is older than [`Timeouts::upload`](super::Timeouts::upload).
//! 3. It has failed for [`Timeouts::blocking`](super::Timeouts::blocking) while messages waited for it, whether its failures
//!    counted or not. The leader may be at fault here, so at most one message is given up in each such time.

use std::collections::VecDeque;

use futures_util::future::join_all;
use metrics::counter;
use symphony_model::run::{RunBatch, RunMessage};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{
    acknowledge,
    entry::Entry,
    unacknowledged::{Blockers, Messages, NextPart, Part, Unacknowledged},
    upload::{Request, Response, Uploaded, Uploader},
};

/// The state of one attempt, which goes through the messages once or twice.
struct UploadAttempt<'a> {
    uploader: &'a Uploader,
    /// During a pass, only the messages that the pass has not reached.
    unacknowledged: &'a mut Unacknowledged,
    shutdown: &'a CancellationToken,
    /// When the search for a leader that answers ends.
    deadline: Instant,
    pass: Pass,
    /// Whether the leader has stored items in this attempt, which shows that it works.
    has_stored_items: bool,
    outcome: Uploaded,
    /// Whether a request has got no response. No further request is sent then.
    is_aborted: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    /// Uploads the messages that have never failed. They show whether the leader works, so no failure counts yet.
    First,
    /// Uploads all messages that are left, and gives up those that have failed too often.
    Second,
}

/// The failure of a request with a single message.
struct Failure {
    message_id: String,
    error: String,
    /// Whether there is reason to blame the message, and not the leader.
    blames_message: bool,
}

impl Uploader {
    /// Uploads messages and acknowledges them. The messages that are not stored are left in `unacknowledged`.
    pub(super) async fn upload(&self, unacknowledged: &mut Unacknowledged, shutdown: &CancellationToken) -> Uploaded {
        let has_earlier_failures = unacknowledged.parts.iter().any(|part| part.has_failed);
        let mut attempt = UploadAttempt {
            uploader: self,
            unacknowledged,
            shutdown,
            deadline: Instant::now() + self.timeouts.upload,
            pass: Pass::First,
            has_stored_items: false,
            outcome: Uploaded::Nothing,
            is_aborted: false,
        };
        attempt.run_pass().await;

        // A message that has only just failed is tried again at once if the leader is known to work. Otherwise it waits for
        // the next attempt.
        if has_earlier_failures || attempt.has_stored_items {
            attempt.pass = Pass::Second;
            attempt.run_pass().await;
        }
        attempt.outcome
    }
}

impl UploadAttempt<'_> {
    /// Goes through the messages in the order of the queue, and uploads those that need not wait.
    async fn run_pass(&mut self) {
        let mut unstored = VecDeque::new();
        let mut blockers = Blockers::default();
        let mut may_batch_runs = true;
        while !self.is_aborted {
            if may_batch_runs && let Some(batch) = self.unacknowledged.first_runs(&blockers) {
                // After a failure, the messages about runs go one by one, so that the bad one is found.
                may_batch_runs = Box::pin(self.upload_runs(batch)).await;
                continue;
            }

            let left = match self.unacknowledged.pop(&blockers) {
                None => break,
                Some(NextPart::Blocked(part)) => Some(part),
                Some(NextPart::Free(part)) if part.has_failed && self.pass == Pass::First => Some(part),
                Some(NextPart::Free(part)) => match part.messages {
                    Messages::Items(items) => Box::pin(self.upload_items(items)).await,
                    Messages::Run(run) => Box::pin(self.upload_run(run)).await,
                },
            };
            if let Some(part) = left {
                blockers.add(&part);
                unstored.push_back(part);
            }
        }

        // An aborted pass has not reached all messages. They stay behind those that it has left.
        unstored.append(&mut self.unacknowledged.parts);
        self.unacknowledged.parts = unstored;
    }

    /// Uploads a batch of items. Returns them if they must wait for another pass or attempt.
    async fn upload_items(&mut self, mut items: Vec<Entry>) -> Option<Part> {
        let uploader = self.uploader;
        let len_max = uploader.batch_limit().len_max();
        if items.len() > len_max {
            self.push_next(items.split_off(len_max));
        }

        let response = uploader.post(&Request::from_entries(&items), self.deadline, self.shutdown).await;
        match response {
            Response::Stored(receipts) => {
                uploader.batch_limit().note_success();
                self.has_stored_items = true;
                self.outcome = Uploaded::Done;
                uploader.acknowledge(items, receipts).await;
                None
            }
            Response::Refused(reason) if items.len() > 1 => {
                self.halve(items, &reason);
                None
            }
            Response::Failed(error) if items.len() > 1 => {
                // Unlike a refusal, a failure may be due to the batch's size.
                uploader.batch_limit().note_split(items.len());
                self.halve(items, &error);
                None
            }
            Response::Refused(reason) => {
                self.outcome = Uploaded::Done;
                self.reject(Part::failed(Messages::Items(items)), &reason).await;
                None
            }
            Response::Failed(error) => {
                let message_id = items.first()?.message_id().to_owned();
                let failure = Failure { message_id, error, blames_message: self.has_stored_items };
                self.keep_or_give_up(Part::failed(Messages::Items(items)), failure).await
            }
            Response::Unanswered(outcome) => {
                self.abort(outcome);
                Some(Part::failed(Messages::Items(items)))
            }
        }
    }

    /// Makes the halves of a batch the next two parts of this pass.
    fn halve(&mut self, mut items: Vec<Entry>, reason: &str) {
        tracing::info!(items = items.len(), reason, "a batch is not stored: trying its halves");
        self.push_next(items.split_off(items.len() / 2));
        self.push_next(items);
    }

    /// Makes `items` the next part of this pass.
    fn push_next(&mut self, items: Vec<Entry>) {
        self.unacknowledged.parts.push_front(Part::new(Messages::Items(items)));
    }

    /// Uploads `batch`, which has copies of the first unacknowledged messages. Returns whether they are stored.
    async fn upload_runs(&mut self, batch: RunBatch) -> bool {
        let count = batch.messages.len();
        let response = self.uploader.post(&Request::Runs(batch), self.deadline, self.shutdown).await;
        match response {
            Response::Stored(_) => {}
            Response::Refused(_) | Response::Failed(_) => return false,
            Response::Unanswered(outcome) => {
                self.abort(outcome);
                return false;
            }
        }

        counter!("symphony_manager_run_messages_total", "outcome" => "stored").increment(count as u64);
        let stored: Vec<_> = self.unacknowledged.parts.drain(..count).flat_map(Part::into_deliveries).collect();
        join_all(stored.into_iter().map(acknowledge::ack_run)).await;
        self.outcome = Uploaded::Done;
        true
    }

    /// Uploads one message about a run. Returns it if it must wait for another pass or attempt.
    async fn upload_run(&mut self, run: Box<Entry<RunMessage>>) -> Option<Part> {
        let uploader = self.uploader;
        let response = uploader.post(&Request::Run(&run.content), self.deadline, self.shutdown).await;

        match response {
            // This does not set `has_stored_items`: a leader that stores a run may still fail to store items.
            Response::Stored(_) => {}
            Response::Refused(reason) => {
                self.reject(Part::failed(Messages::Run(run)), &reason).await;
                return None;
            }
            Response::Failed(error) => {
                // The later items of its site wait for this message, so its failures also count once it is old.
                let blames_message = self.has_stored_items || run.arrived.elapsed() > uploader.timeouts.upload;
                let failure = Failure { message_id: run.message_id().to_owned(), error, blames_message };
                return self.keep_or_give_up(Part::failed(Messages::Run(run)), failure).await;
            }
            Response::Unanswered(outcome) => {
                self.abort(outcome);
                return Some(Part::failed(Messages::Run(run)));
            }
        }

        counter!("symphony_manager_run_messages_total", "outcome" => "stored").increment(1);
        acknowledge::ack_run(run.delivery).await;
        self.outcome = Uploaded::Done;
        None
    }

    /// Decides about a single message that has failed. Returns it for another try, unless it has become a dead letter.
    async fn keep_or_give_up(&mut self, part: Part, failure: Failure) -> Option<Part> {
        if self.pass == Pass::First {
            return Some(part);
        }
        let Failure { message_id, error, blames_message } = failure;
        let uploader = self.uploader;
        let blocks_others = self.unacknowledged.any_waits_for(&part);

        // Way 2 at the top of this file: too many failures have counted.
        let counts = blames_message || (blocks_others && uploader.has_counted_failure(&message_id));
        let was_last_failure = counts && uploader.count_failure(&message_id);
        if was_last_failure {
            self.reject(part, &uploader.reason_after_last_failure(&error)).await;
            return None;
        }

        // Way 3: others have waited too long. The time begins again whenever a message is given up for that.
        let time = uploader.timeouts.blocking;
        let blocking_since = part.arrived().max(self.unacknowledged.last_unblocked_at);
        if blocks_others && blocking_since.is_some_and(|since| since.elapsed() > time) {
            self.unacknowledged.last_unblocked_at = Some(Instant::now());
            let reason = format!("not stored within {time:?}, while later messages waited; the last error: {error}");
            self.reject(part, &reason).await;
            return None;
        }
        Some(part)
    }

    /// Makes the messages of a part dead letters.
    async fn reject(&self, part: Part, reason: &str) {
        for delivery in part.into_deliveries() {
            acknowledge::reject(delivery, reason, &self.uploader.dead_letters).await;
        }
    }

    /// Ends the attempt, because a request has got no response.
    fn abort(&mut self, outcome: Uploaded) {
        self.outcome = outcome;
        self.is_aborted = true;
    }
}
