//! Publishes and acknowledgements that happen at the same time.

use futures_util::{FutureExt as _, future::join_all};
use symphony_test_support::in_time;
use tempfile::{TempDir, tempdir};

use super::EmbeddedBroker;
use crate::broker::{Broker as _, BrokerError, Delivery, Message};

async fn open(folder: &TempDir) -> EmbeddedBroker {
    EmbeddedBroker::open(&url(folder), "items").await.unwrap()
}

fn url(folder: &TempDir) -> String {
    format!("sqlite:{}", folder.path().join("queue.db").display())
}

fn messages(count: usize) -> Vec<Message> {
    let message = |id: String| Message { content_type: "text/plain".into(), body: id.clone().into(), id };
    (0..count).map(|number| message(number.to_string())).collect()
}

/// Starts the publishes in order, and waits for all.
async fn publish(broker: &EmbeddedBroker, messages: &[Message]) -> Vec<Result<(), BrokerError>> {
    let mut publishes: Vec<_> = messages.iter().map(|message| broker.publish(message)).collect();
    assert!(publishes.iter_mut().all(|publish| publish.now_or_never().is_none()));
    join_all(publishes).await
}

async fn receive(broker: &EmbeddedBroker, count: usize) -> Vec<Delivery> {
    let mut consumer = broker.consume(count.try_into().unwrap()).await.unwrap();
    let mut deliveries = Vec::new();
    while deliveries.len() < count {
        deliveries.push(in_time(consumer.next()).await.unwrap());
    }
    deliveries
}

/// Counts the commits in the write-ahead log. Only the last frame of a transaction states the size of the database.
fn commits(folder: &TempDir) -> usize {
    let log = std::fs::read(folder.path().join("queue.db-wal")).unwrap();
    let page_size = u32::from_be_bytes(log[8..12].try_into().unwrap()) as usize;
    log[32..].chunks(24 + page_size).filter(|frame| frame[4..8] != [0; 4]).count()
}

#[tokio::test]
async fn concurrent_publishes_share_a_commit_and_so_do_acks() {
    let folder = tempdir().unwrap();
    let broker = open(&folder).await;
    let before = commits(&folder);
    assert!(publish(&broker, &messages(40)).await.iter().all(Result::is_ok));
    assert_eq!(commits(&folder) - before, 1);
    let deliveries = receive(&broker, 40).await;
    let before = commits(&folder);
    assert!(join_all(deliveries.into_iter().map(Delivery::ack)).await.iter().all(Result::is_ok));
    assert_eq!(commits(&folder) - before, 1);
    broker.close().await;
    assert_eq!(open(&folder).await.depth().await.unwrap().ready, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn more_messages_than_one_commit_takes_stay_in_order() {
    let folder = tempdir().unwrap();
    let broker = open(&folder).await;
    let messages = messages(1300);
    let mut publishes: Vec<_> = messages.iter().map(|message| broker.publish(message)).collect();
    publishes.retain_mut(|publish| publish.now_or_never().map(Result::unwrap).is_none());
    assert!(join_all(publishes).await.iter().all(Result::is_ok));
    assert!(receive(&broker, 1300).await.iter().map(|delivery| &delivery.message).eq(&messages));
}

#[tokio::test]
async fn a_cancelled_publish_does_not_hold_up_the_others() {
    let folder = tempdir().unwrap();
    let broker = open(&folder).await;
    let messages = messages(3);
    assert!(broker.publish(&messages[0]).now_or_never().is_none());
    assert!(publish(&broker, &messages[1..]).await.iter().all(Result::is_ok));
    assert_eq!(broker.depth().await.unwrap().ready, 2);
}

#[tokio::test]
async fn a_failed_commit_reaches_every_caller_and_the_next_one_works() {
    // A full disk ends the whole transaction, and other errors only the statement.
    for end in ["ROLLBACK", "ABORT"] {
        let folder = tempdir().unwrap();
        let broker = open(&folder).await;
        let messages = messages(5);
        let other = sqlx::SqlitePool::connect(&url(&folder)).await.unwrap();
        let fail = format!(
            "CREATE TRIGGER fail BEFORE INSERT ON broker_message WHEN NEW.id = '4' \
             BEGIN SELECT RAISE({end}, 'no room'); END"
        );
        sqlx::raw_sql(sqlx::AssertSqlSafe(fail)).execute(&other).await.unwrap();
        let outcomes = publish(&broker, &messages).await;
        assert!(outcomes.iter().all(|outcome| matches!(outcome, Err(BrokerError::Disconnected(_)))), "{outcomes:?}");
        assert!(broker.health().is_err());
        assert!(publish(&broker, &messages[..4]).await.iter().all(Result::is_ok));
        assert_eq!(broker.depth().await.unwrap().ready, 4);
    }
}

#[tokio::test]
async fn a_late_ack_is_refused_beside_the_valid_one_for_the_same_message() {
    let folder = tempdir().unwrap();
    let first = open(&folder).await;
    let second = open(&folder).await;
    publish(&first, &messages(1)).await;
    let late = receive(&first, 1).await.remove(0);
    first.close().await;
    let valid = receive(&second, 1).await.remove(0);
    let outcomes = tokio::join!(late.ack(), valid.ack());
    assert!(matches!(outcomes, (Err(BrokerError::Disconnected(_)), Ok(()))), "{outcomes:?}");
}
