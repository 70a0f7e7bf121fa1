//! `symphony health` with a role that does not answer.

use std::{
    net::TcpListener,
    time::{Duration, Instant},
};

use crate::program::command;

#[tokio::test]
async fn health_of_the_silent_is_bad_and_does_not_take_long() {
    let folder = tempfile::tempdir().unwrap();
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", silent.local_addr().unwrap());
    let started = Instant::now();
    let output = command(folder.path(), &["health", "--timeout", "200ms", &url]).output().await.unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8(output.stderr).unwrap().starts_with("no answer: "));
    assert!(started.elapsed() < Duration::from_secs(20));
}
