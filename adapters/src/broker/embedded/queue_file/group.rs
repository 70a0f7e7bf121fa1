//! Group commit: concurrent publishes and acknowledgements share one transaction, and one wait for the disk.
//!
//! A group takes changes until its transaction can begin. A single change therefore does not wait for others, and groups
//! grow with the load. Each group has a task of its own, so a cancelled caller cannot interrupt a transaction.
//!
//! In a debug build, 1,000 waiting items reach the database in 1.5 s of processor time. With a commit for each
//! acknowledgement, they take 3.0 s.

use std::{
    collections::HashSet,
    iter,
    sync::{Arc, PoisonError},
};

use sqlx::{QueryBuilder, SqliteConnection};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinHandle,
};

use super::{Claim, QueueFile, check_held};
use crate::{
    broker::{BrokerError, Message},
    task,
};

/// Most changes in one transaction. SQLite copies their bodies, which then take 64 MiB at most.
const CHANGES_MAX: usize = 256;

/// A change of the queue.
pub(super) enum Change {
    /// Appends a message.
    Insert { queue: Arc<str>, message: Message, published_at_ms: i64 },
    /// Deletes a claimed message.
    Remove(Claim),
}

/// The changes of one transaction.
pub(super) struct Group {
    /// Closed when the transaction begins.
    requests: mpsc::Sender<Request>,
    committed: JoinHandle<()>,
}

/// A change, and the caller that waits for it.
struct Request {
    change: Change,
    outcome: oneshot::Sender<Result<(), BrokerError>>,
}

impl QueueFile {
    /// Makes a change, and returns when it is on disk. Changes are made in the order of the calls.
    ///
    /// Cancel safe: the change is made entirely or not at all, and no other caller is affected.
    pub(super) async fn commit(self: &Arc<Self>, change: Change) -> Result<(), BrokerError> {
        let (outcome, received) = oneshot::channel();
        self.join_group(Request { change, outcome });
        received.await.unwrap_or_else(|_| Err(BrokerError::Disconnected("the process is ending".into())))
    }

    /// Adds a request to the latest group. Starts the next group if that one is full or has begun.
    fn join_group(self: &Arc<Self>, request: Request) {
        let mut latest = self.latest_group.lock().unwrap_or_else(PoisonError::into_inner);
        let request = match &*latest {
            Some(group) => match group.requests.try_send(request) {
                Ok(()) => return,
                Err(refused) => refused.into_inner(),
            },
            None => request,
        };
        let (requests, others) = mpsc::channel(CHANGES_MAX - 1);
        let file = self.clone();
        let previous = latest.take();
        let committed = task::spawn(async move {
            if let Some(previous) = previous {
                // The callers of the previous group learn its outcome. This group only has to commit after it.
                let _ = previous.committed.await;
            }
            file.commit_group(request, others).await;
        });
        *latest = Some(Group { requests, committed });
    }

    async fn commit_group(self: Arc<Self>, first: Request, mut others: mpsc::Receiver<Request>) {
        let connection = self.pool.acquire().await;
        let mut requests = vec![first];
        {
            // With the lock held, no request is half sent.
            let _latest = self.latest_group.lock().unwrap_or_else(PoisonError::into_inner);
            others.close();
        }
        requests.extend(iter::from_fn(|| others.try_recv().ok()));
        // Callers that have given up try again, so their changes would pile up behind a slow disk.
        requests.retain(|request| !request.outcome.is_closed());
        if requests.is_empty() {
            return;
        }
        let removed = match connection {
            Ok(mut connection) => transaction(&mut connection, &requests).await,
            Err(error) => Err(error),
        };
        let removed = self.recorded_as_text(removed);
        if requests.iter().any(|request| matches!(request.change, Change::Insert { .. })) {
            self.ready.notify_waiters();
        }
        // A caller that hears of its outcome may close the file, and expects its lock to be free then.
        drop(self);
        for Request { change, outcome } in requests {
            let _ = outcome.send(match (&removed, change) {
                (Err(fault), _) => Err(BrokerError::Disconnected(fault.clone())),
                (Ok(_), Change::Insert { .. }) => Ok(()),
                (Ok(removed), Change::Remove(claim)) => check_held(removed.contains(&claim).into()),
            });
        }
    }
}

/// Makes all changes or none. Returns the claims whose messages were deleted.
///
/// The `Transaction` of sqlx does not serve here. SQLite rolls back by itself when the disk is full, and sqlx then
/// refuses to begin another transaction on that connection.
async fn transaction(connection: &mut SqliteConnection, requests: &[Request]) -> sqlx::Result<HashSet<Claim>> {
    let committed = async {
        sqlx::query("BEGIN IMMEDIATE").execute(&mut *connection).await?;
        let removed = remove(connection, requests).await?;
        insert(connection, requests).await?;
        sqlx::query("COMMIT").execute(&mut *connection).await?;
        Ok(removed)
    }
    .await;
    if committed.is_err() {
        // This fails if there is no transaction any more.
        let _ = sqlx::query("ROLLBACK").execute(connection).await;
    }
    committed
}

async fn insert(connection: &mut SqliteConnection, requests: &[Request]) -> sqlx::Result<()> {
    let rows = requests.iter().filter_map(|request| match &request.change {
        Change::Insert { queue, message, published_at_ms } => Some((&**queue, message, *published_at_ms)),
        Change::Remove(_) => None,
    });
    let rows: Vec<_> = rows.collect();
    if rows.is_empty() {
        return Ok(());
    }
    let mut insert = QueryBuilder::new("INSERT INTO broker_message (queue, id, content_type, body, published_at_ms) ");
    insert.push_values(rows, |mut row, (queue, message, published_at_ms)| {
        row.push_bind(queue).push_bind(&message.id).push_bind(&message.content_type);
        row.push_bind(message.body.as_ref()).push_bind(published_at_ms);
    });
    // Each number of rows makes another statement, and these would push all others out of the cache.
    insert.build().persistent(false).execute(connection).await?;
    Ok(())
}

async fn remove(connection: &mut SqliteConnection, requests: &[Request]) -> sqlx::Result<HashSet<Claim>> {
    let claims = requests.iter().filter_map(|request| match request.change {
        Change::Remove(Claim { seq, holder, redeliveries }) => Some(format!("[{seq},{holder},{redeliveries}]")),
        Change::Insert { .. } => None,
    });
    let claims: Vec<_> = claims.collect();
    if claims.is_empty() {
        return Ok(HashSet::new());
    }
    // CROSS JOIN makes SQLite look up each claim by its key, however long the queue is.
    let removed = sqlx::query_as(
        "DELETE FROM broker_message WHERE seq IN (SELECT held.seq FROM json_each(?) AS claim \
         CROSS JOIN broker_message AS held NOT INDEXED WHERE held.seq = claim.value ->> 0 \
         AND held.holder = claim.value ->> 1 AND held.redeliveries = claim.value ->> 2) \
         RETURNING seq, holder, redeliveries",
    )
    .bind(format!("[{}]", claims.join(",")))
    .fetch_all(connection)
    .await?;
    Ok(removed.into_iter().map(|(seq, holder, redeliveries)| Claim { seq, holder, redeliveries }).collect())
}
