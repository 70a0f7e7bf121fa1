//! Storing and downloading large files.

use futures_util::future::join_all;
use sha2::{Digest, Sha256};
use symphony_adapters::http::ClientError;

use crate::{Node, client};

#[tokio::test]
async fn every_one_of_many_downloads_at_once_is_complete() {
    let leader = Node::start_leader(1).await;
    let content = "0123456789abcdefg".repeat(260_000).into_bytes();
    leader.store_file(1, "/large.csv", &content).await.unwrap();
    let path = format!("/v1/files/{}/content", hex::encode(Sha256::digest(&content)));
    let started = join_all((0..6).map(|_| leader.get(&path))).await;
    for download in join_all(started.into_iter().map(reqwest::Response::bytes)).await {
        assert!(download.unwrap() == content);
    }
}

#[tokio::test]
async fn a_large_file_is_written_to_sqlite_once() {
    const SIZE: usize = 9 * 1024 * 1024;
    let leader = Node::start_leader(1).await;
    leader.store_file(1, "/large.csv", &vec![b'x'; SIZE]).await.unwrap();
    let written = std::fs::metadata(leader.folder.path().join("web.db-wal")).unwrap().len() as usize;
    assert!(written < SIZE * 3 / 2, "{written} bytes");
}

#[tokio::test]
async fn the_refusal_of_a_damaged_file_names_the_hash_of_what_arrived() {
    let leader = Node::start_leader(1).await;
    let refusal = client().store_file(&leader.url, 1, "/a", 1, "text/csv", &"0".repeat(64), b"x".to_vec()).await;
    let Err(ClientError::Refused { status: 422, problem }) = refusal else { panic!("{refusal:?}") };
    assert_eq!(serde_json::to_value(problem).unwrap()["sha256"], hex::encode(Sha256::digest(b"x")));
}
