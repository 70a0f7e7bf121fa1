//! Lets small requests that wait for each other share one transaction.
//!
//! Only one transaction at a time can change items, and ten records cost it little more than one. So the requests that
//! arrive while one is stored are stored together after it. None waits for company. If a shared transaction fails, each of
//! its requests is stored alone, so only the request that is at fault gets the error.

use std::{
    mem,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures_util::future::BoxFuture;
use symphony_adapters::task;
use symphony_model::{api::receipt::Receipt, item::weight::Weight, records::Token};
use symphony_store::{DatabaseError, MessageBatch};
use tokio::{sync::oneshot, time::timeout};

/// The heaviest request that shares: about fifty readings. It is copied, and a larger one has little to gain.
const SHARED_MAX: Weight = Weight { bytes: 32 * 1024, values: 4_000 };

/// Longest wait for the turn. If the database is blocked, each request then meets its own timeout, and not also those of
/// the others.
const TURN_WAIT_MAX: Duration = Duration::from_secs(1);

/// A receipt for each message of a batch, in the same order.
type Stored = Result<Vec<Receipt>, DatabaseError>;

/// The small requests that wait to be stored.
#[derive(Default)]
pub(crate) struct SharedWrites {
    /// Held while small requests are stored.
    turn: tokio::sync::Mutex<()>,
    waiting: Mutex<Vec<Waiting>>,
}

struct Waiting {
    fence: Token,
    batch: MessageBatch,
    /// If this is dropped, the request stores its batch alone.
    result: oneshot::Sender<Stored>,
}

impl SharedWrites {
    /// Stores a batch, perhaps together with others of the same `fence`. `write` stores a batch in one transaction.
    pub(super) async fn store(
        self: &Arc<Self>,
        fence: &Token,
        batch: MessageBatch,
        write: impl Fn(MessageBatch) -> BoxFuture<'static, Stored> + Clone + Send + 'static,
    ) -> Stored {
        if batch.weight().exceeds(SHARED_MAX) {
            return write(batch).await;
        }
        if let Ok(_turn) = self.turn.try_lock() {
            return write(batch).await;
        }

        let (result, shared_result) = oneshot::channel();
        self.waiting().push(Waiting { fence: fence.clone(), batch: batch.clone(), result });
        // A task of its own finishes the transaction for the others, even if this request is cancelled.
        task::spawn(Arc::clone(self).store_waiting(fence.clone(), write.clone()));
        match shared_result.await {
            Ok(stored) => stored,
            Err(_) => write(batch).await,
        }
    }

    /// Waits for the turn, and then stores all requests of this fence that still wait.
    async fn store_waiting(
        self: Arc<Self>,
        fence: Token,
        write: impl FnOnce(MessageBatch) -> BoxFuture<'static, Stored>,
    ) {
        let turn = timeout(TURN_WAIT_MAX, self.turn.lock()).await;
        let mut group: Vec<_> = self.waiting().extract_if(.., |waiting| waiting.fence == fence).collect();
        group.retain(|waiting| turn.is_ok() && !waiting.result.is_closed());

        if group.len() <= 1 {
            if let Some(Waiting { batch, result, .. }) = group.pop() {
                drop(result.send(write(batch).await));
            }
            return;
        }

        let lens: Vec<_> = group.iter().map(|waiting| waiting.batch.len()).collect();
        let mut all = MessageBatch::default();
        group.iter_mut().for_each(|waiting| all.append(mem::take(&mut waiting.batch)));
        let Ok(receipts) = write(all).await else { return };

        let mut receipts = receipts.into_iter();
        for (Waiting { result, .. }, len) in group.into_iter().zip(lens) {
            drop(result.send(Ok(receipts.by_ref().take(len).collect())));
        }
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<Waiting>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use futures_util::future::{join, join_all};
    use serde_json::json;
    use sqlx::{Connection as _, SqliteConnection};
    use symphony_model::{
        alert::Rules,
        records::{Incoming, Leader, Outcome},
    };
    use symphony_store::{Identity, Store};

    use super::*;

    const FENCE: Token = Token { term: 2, holder: 1 };
    const FORMER: Token = Token { term: 1, holder: 1 };

    /// The ids and outcomes that each request gets, and the messages of each transaction that was tried.
    struct Results {
        of_requests: Vec<Option<Vec<(String, Outcome)>>>,
        transactions: Vec<usize>,
    }

    /// Sends requests while another one has the turn. The database refuses an item with the id `bad`.
    async fn send_together(requests: &[(Token, &[&str])], weight: Weight) -> Results {
        let folder = tempfile::tempdir().unwrap();
        let url = format!("sqlite:{}", folder.path().join("symphony.db").display());
        let store = Store::open(&url, None).await.unwrap();
        store.promote(&Identity::default(), &Leader { token: FENCE, url: String::new() }, None).await.unwrap();
        let refuse =
            "CREATE TRIGGER refuse BEFORE INSERT ON items WHEN NEW.id = 'bad' BEGIN SELECT RAISE(ABORT, ''); END";
        sqlx::raw_sql(refuse).execute(&mut SqliteConnection::connect(&url).await.unwrap()).await.unwrap();

        let writes = Arc::new(SharedWrites::default());
        let transactions = Arc::new(Mutex::new(Vec::new()));
        let send = async |(fence, ids): &(Token, &[&str])| {
            let mut batch = MessageBatch::default();
            for id in *ids {
                let item = json!({"id": id, "site": "s", "url": "", "title": "", "fields": {}, "scraped_at_ms": 1});
                let incoming: Incoming = serde_json::from_value(json!({"message_id": id, "item": item})).unwrap();
                batch.push(incoming, &BTreeMap::new(), weight).unwrap();
            }
            let captured = (store.clone(), fence.clone(), Arc::clone(&transactions));
            let write = move |batch: MessageBatch| -> BoxFuture<'static, Stored> {
                let (store, fence, transactions) = captured.clone();
                transactions.lock().unwrap().push(batch.len());
                Box::pin(async move { store.store_batch(&fence, batch, &Rules::default()).await })
            };
            let receipts = writes.store(fence, batch, write).await.ok()?;
            Some(receipts.into_iter().map(|receipt| (receipt.message_id, receipt.outcome)).collect())
        };

        // `join` polls the requests first, so all of them have arrived when the turn ends.
        let turn = writes.turn.lock().await;
        let (of_requests, ()) = join(join_all(requests.iter().map(send)), async move { drop(turn) }).await;
        let transactions = transactions.lock().unwrap().clone();
        Results { of_requests, transactions }
    }

    fn stored(ids: &[&str]) -> Option<Vec<(String, Outcome)>> {
        Some(ids.iter().map(|id| ((*id).to_owned(), Outcome::Stored)).collect())
    }

    #[tokio::test]
    async fn waiting_requests_share_a_transaction_and_each_gets_its_own_receipts() {
        let results = send_together(&[(FENCE, &["c", "a"]), (FENCE, &["b"]), (FENCE, &["a"])], Weight::default()).await;
        let repeated = Some(vec![("a".to_owned(), Outcome::Duplicate)]);
        assert_eq!(results.of_requests, [stored(&["c", "a"]), stored(&["b"]), repeated]);
        assert_eq!(results.transactions, [4]);
    }

    #[tokio::test]
    async fn a_refused_request_fails_no_other() {
        let results = send_together(&[(FENCE, &["a"]), (FENCE, &["bad"]), (FENCE, &["b"])], Weight::default()).await;
        assert_eq!(results.of_requests, [stored(&["a"]), None, stored(&["b"])]);
    }

    #[tokio::test]
    async fn a_request_of_a_former_term_is_not_stored_with_the_others() {
        let results = send_together(&[(FENCE, &["a"]), (FORMER, &["b"]), (FENCE, &["c"])], Weight::default()).await;
        assert_eq!(results.of_requests, [stored(&["a"]), None, stored(&["c"])]);
    }

    #[tokio::test]
    async fn a_request_does_not_wait_for_one_that_is_stuck() {
        let writes = Arc::new(SharedWrites::default());
        let _stuck = writes.turn.lock().await;
        let write = |_| -> BoxFuture<'static, Stored> { Box::pin(async { Ok(Vec::new()) }) };
        assert!(writes.store(&FENCE, MessageBatch::default(), write).await.is_ok());
    }

    #[tokio::test]
    async fn large_requests_are_stored_alone() {
        let results = send_together(&[(FENCE, &["a", "b"]), (FENCE, &["c", "d"])], SHARED_MAX).await;
        assert_eq!(results.transactions, [2, 2]);
    }
}
