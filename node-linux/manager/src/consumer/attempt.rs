//! One attempt at all held messages. If a request fails because of one message, those that need not wait for it are
//! stored all the same.
//!
//! A request that is refused or fails is split in halves until the bad message is alone. If the leader refuses it, it is
//! a dead letter. If the leader fails to store it, that may be the leader's fault. So a failure counts only after items
//! were stored, and the message is a dead letter after `deliveries_max` such failures.
//!
//! The messages that wait for a bad one can use up the prefetch, and then nothing shows that the leader works. So the
//! failures of a message that holds others back go on counting once they have begun. If they never begin, it is given
//! up after [`Timeouts::blocking`](super::Timeouts::blocking), but no other within that time.

use std::collections::VecDeque;

use futures_util::future::join_all;
use metrics::counter;
use symphony_model::run::{RunBatch, RunMessage};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{
    acknowledge,
    entry::Entry,
    unacknowledged::{Blockers, Messages, Part, Unacknowledged},
    upload::{Request, Response, Uploaded, Uploader},
};

struct UploadAttempt<'a> {
    uploader: &'a Uploader,
    /// The messages that the present pass has not reached.
    unacknowledged: &'a mut Unacknowledged,
    shutdown: &'a CancellationToken,
    give_up: Instant,
    is_retry: bool,
    has_stored_items: bool,
    outcome: Uploaded,
    /// Whether a request got no response.
    is_over: bool,
}

impl Uploader {
    /// Uploads messages and acknowledges them. What is not stored is left in `held`.
    ///
    /// Those that have failed before come last, so that the others show whether the leader works.
    pub(super) async fn upload(&self, unacknowledged: &mut Unacknowledged, shutdown: &CancellationToken) -> Uploaded {
        let had_failed = unacknowledged.parts.iter().any(|part| part.has_failed);
        let mut attempt = UploadAttempt {
            uploader: self,
            unacknowledged,
            shutdown,
            give_up: Instant::now() + self.timeouts.upload,
            is_retry: false,
            has_stored_items: false,
            outcome: Uploaded::Nothing,
            is_over: false,
        };
        attempt.pass().await;
        if had_failed || attempt.has_stored_items {
            attempt.is_retry = true;
            attempt.pass().await;
        }
        attempt.outcome
    }
}

impl UploadAttempt<'_> {
    /// Goes through the messages in their order.
    async fn pass(&mut self) {
        let mut left = VecDeque::new();
        let mut blockers = Blockers::default();
        let mut may_batch_runs = true;
        while !self.is_over {
            if may_batch_runs && let Some(batch) = self.unacknowledged.leading_runs(&blockers) {
                may_batch_runs = Box::pin(self.upload_runs(batch)).await;
                continue;
            }
            let Some((part, must_wait)) = self.unacknowledged.pop(&blockers) else { break };
            let unstored = if must_wait || (part.has_failed && !self.is_retry) {
                Some(part)
            } else {
                match part.messages {
                    Messages::Items(items) => Box::pin(self.upload_items(items)).await,
                    Messages::Run(run) => Box::pin(self.upload_run(run)).await,
                }
            };
            if let Some(part) = unstored {
                blockers.add(&part);
                left.push_back(part);
            }
        }
        left.append(&mut self.unacknowledged.parts);
        self.unacknowledged.parts = left;
    }

    /// Returns the items if they have failed.
    async fn upload_items(&mut self, mut items: Vec<Entry>) -> Option<Part> {
        let uploader = self.uploader;
        let reason = match uploader.post(&Request::from_entries(&items), self.give_up, self.shutdown).await {
            Response::Results(results) => {
                self.has_stored_items = true;
                self.outcome = Uploaded::Done;
                uploader.acknowledge(items, results).await;
                return None;
            }
            Response::Refused(reason) | Response::Failed(reason) if items.len() > 1 => {
                tracing::info!(items = items.len(), reason, "a batch is not stored: trying its halves");
                let second = items.split_off(items.len() / 2);
                for half in [second, items] {
                    self.unacknowledged.parts.push_front(Part::new(Messages::Items(half)));
                }
                return None;
            }
            Response::Refused(reason) => {
                self.outcome = Uploaded::Done;
                return self.reject(failed(Messages::Items(items)), &reason).await;
            }
            Response::Failed(reason) => reason,
            Response::Unsupported { .. } => return Some(failed(Messages::Items(items))),
            Response::None(why) => return self.end(why, Messages::Items(items)),
        };
        let id = items.first()?.message_id().to_owned();
        self.judge(failed(Messages::Items(items)), &id, self.has_stored_items, &reason).await
    }

    /// Uploads the first held messages, and returns whether they are stored. Otherwise they stay, to be tried one by one.
    async fn upload_runs(&mut self, batch: RunBatch) -> bool {
        let count = batch.messages.len();
        match self.uploader.post(&Request::Runs(batch), self.give_up, self.shutdown).await {
            Response::Results(_) => {}
            Response::Unsupported { .. } | Response::Refused(_) | Response::Failed(_) => return false,
            Response::None(why) => {
                self.outcome = why;
                self.is_over = true;
                return false;
            }
        }

        counter!("symphony_manager_run_messages_total", "outcome" => "stored").increment(count as u64);
        let stored: Vec<_> = self.unacknowledged.parts.drain(..count).flat_map(Part::into_deliveries).collect();
        join_all(stored.into_iter().map(acknowledge::ack_run)).await;
        self.outcome = Uploaded::Done;
        true
    }

    /// Returns the message if it has failed. A stored run does not show that the leader can store items.
    async fn upload_run(&mut self, run: Box<Entry<RunMessage>>) -> Option<Part> {
        let uploader = self.uploader;
        let outcome = match uploader.post(&Request::Run(&run.content), self.give_up, self.shutdown).await {
            Response::Results(_) => "stored",
            Response::Unsupported { term } => {
                uploader.warn_of_dropped_runs(term);
                "dropped"
            }
            Response::Refused(reason) => return self.reject(failed(Messages::Run(run)), &reason).await,
            Response::Failed(reason) => {
                let counts = self.has_stored_items || run.arrived.elapsed() > uploader.timeouts.upload;
                let id = run.message_id().to_owned();
                return self.judge(failed(Messages::Run(run)), &id, counts, &reason).await;
            }
            Response::None(why) => return self.end(why, Messages::Run(run)),
        };
        counter!("symphony_manager_run_messages_total", "outcome" => outcome).increment(1);
        acknowledge::ack_run(run.delivery).await;
        self.outcome = Uploaded::Done;
        None
    }

    /// Gives up a message that has failed by itself, or returns it for another attempt.
    async fn judge(&mut self, part: Part, id: &str, counts: bool, error: &str) -> Option<Part> {
        if !self.is_retry {
            return Some(part);
        }
        let uploader = self.uploader;
        let blocks = self.unacknowledged.waits_for(&part);
        if (counts || (blocks && uploader.is_suspect(id))) && uploader.count_failure(id) {
            return self.reject(part, &uploader.given_up(error)).await;
        }
        let time = uploader.timeouts.blocking;
        if blocks && part.arrived().max(self.unacknowledged.unblocked).is_some_and(|since| since.elapsed() > time) {
            self.unacknowledged.unblocked = Some(Instant::now());
            let reason = format!("not stored within {time:?}, while later messages waited; the last error: {error}");
            return self.reject(part, &reason).await;
        }
        Some(part)
    }

    /// Makes a dead letter, and leaves nothing.
    async fn reject(&self, part: Part, reason: &str) -> Option<Part> {
        for delivery in part.into_deliveries() {
            acknowledge::reject(delivery, reason, &self.uploader.dead_letters).await;
        }
        None
    }

    fn end(&mut self, why: Uploaded, messages: Messages) -> Option<Part> {
        self.outcome = why;
        self.is_over = true;
        Some(failed(messages))
    }
}

fn failed(messages: Messages) -> Part {
    Part { messages, has_failed: true }
}
