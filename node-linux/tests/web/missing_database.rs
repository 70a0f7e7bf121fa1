//! The database adapter with a server that is not there.

use std::{
    net::TcpListener,
    time::{Duration, Instant},
};

use symphony_store::{DatabaseError, Store};
use symphony_test_support::free_port;

#[tokio::test]
async fn a_missing_server_is_unavailable_within_seconds() {
    let start = Instant::now();
    let error = Store::open(&format!("postgres://user:hunter2@127.0.0.1:{}/x", free_port()), None).await.unwrap_err();
    assert!(matches!(error, DatabaseError::Unavailable(_)), "{error}");
    assert!(!format!("{error} {error:?}").contains("hunter2"));
    assert!(start.elapsed() < Duration::from_secs(20));
}

#[tokio::test]
async fn a_server_that_never_answers_is_unavailable_within_seconds() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let start = Instant::now();
    let error = Store::open(&format!("postgres://{}/x", listener.local_addr().unwrap()), None).await.unwrap_err();
    assert!(matches!(error, DatabaseError::Unavailable(_)), "{error}");
    assert!(start.elapsed() < Duration::from_secs(20));
}
