//! Passes messages about runs on to the leader, each after the items that came before it.

use std::collections::VecDeque;

use metrics::counter;
use symphony_model::run::RunMessage;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{
    acknowledge,
    entry::Entry,
    upload::{Request, Response, Uploaded, Uploader},
};

/// A message about a run, on its way to the leader.
pub(super) type RunEntry = Entry<RunMessage>;

impl Uploader {
    /// Uploads `runs` in their order, and leaves those that are not stored. Returns none if it has sent no request.
    ///
    /// A message waits for earlier items that are `held`, but only for the time of an upload. A bad item may be held
    /// for ever, and the messages behind it would use up the prefetch. For the same reason, a message's failures count
    /// after that time, or else only if items were `stored` just now.
    pub(super) async fn upload_runs(
        &mut self,
        runs: &mut VecDeque<RunEntry>,
        held: &[Vec<Entry>],
        stored: bool,
        shutdown: &CancellationToken,
    ) -> Option<Uploaded> {
        let first_held = held.iter().flatten().map(|entry| entry.number).min();
        let mut outcome = None;
        while let Some(run) = runs.front() {
            let is_overdue = run.arrived.elapsed() > self.timeouts.upload;
            if first_held.is_some_and(|first| first < run.number) && !is_overdue {
                break;
            }
            let give_up = Instant::now() + self.timeouts.upload;
            let end = match self.post(&Request::Run(&run.content), give_up, shutdown).await {
                Response::Results(_) => Ok("stored"),
                Response::Unsupported { term } => {
                    if self.unsupported_in.replace(term) != Some(term) {
                        tracing::warn!(
                            term,
                            "the leader takes no messages about runs, so they are dropped: upgrade it"
                        );
                    }
                    Ok("dropped")
                }
                Response::Refused(reason) => Err(reason),
                Response::Failed(reason) if (stored || is_overdue) && self.count_failure(run.message_id()) => {
                    Err(self.given_up(&reason))
                }
                Response::Failed(_) => return Some(Uploaded::Nothing),
                Response::None(why) => return Some(why),
            };
            let run = runs.pop_front()?;
            match end {
                Ok(outcome) => {
                    counter!("symphony_manager_run_messages_total", "outcome" => outcome).increment(1);
                    acknowledge::ack_run(run.delivery).await;
                }
                Err(reason) => acknowledge::reject(run.delivery, &reason, &self.dead_letters).await,
            }
            outcome = Some(Uploaded::Done);
        }
        outcome
    }
}
