//! The HTTP server with clients that stall.
use std::{net::SocketAddr, time::Duration};

use axum::{Router, body::Bytes, routing::get, routing::post};
use symphony_adapters::{
    descriptors,
    http::{Bearer, Health, Listener, operations, serve},
};
use symphony_test_support::in_time;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};
use tokio_util::sync::{CancellationToken, DropGuard};

/// More connections than a server keeps open.
const CLIENTS: usize = 1030;

/// Starts a server with an upload, and with a page that is larger than all socket buffers.
async fn start() -> (SocketAddr, DropGuard) {
    descriptors::raise_limit();
    static PAGE: [u8; 16 * 1024 * 1024] = [b'x'; 16 * 1024 * 1024];
    let router = operations(&Health::new())
        .merge(Router::new().route("/page", get(|| async { Bytes::from_static(&PAGE) })))
        .merge(Router::new().route("/upload", post(|body: Bytes| async move { body.len().to_string() })));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let stop = CancellationToken::new();
    tokio::spawn(serve(listener, router, stop.clone()));
    (address, stop.drop_guard())
}

/// Connects, and sends `request` with the header `Host` and an empty line.
async fn send(address: SocketAddr, request: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(format!("{request}\r\nHost: {address}\r\n\r\n").as_bytes()).await.unwrap();
    stream
}

/// Waits for a response of `/healthz`.
async fn is_alive(address: SocketAddr) {
    let check = async {
        let mut answer = String::new();
        let mut stream = send(address, "GET /healthz HTTP/1.1\r\nConnection: close").await;
        stream.read_to_string(&mut answer).await.unwrap();
        assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    };
    in_time(check).await.expect("the health check was not answered");
}

#[tokio::test]
async fn health_checks_work_while_too_many_clients_do_not_read() {
    let (address, _stop) = start().await;
    let mut stalled = Vec::new();
    for _ in 0..CLIENTS {
        stalled.push(send(address, "GET /page HTTP/1.1").await);
    }
    is_alive(address).await;
}

#[tokio::test]
async fn health_checks_work_while_too_many_clients_send_nothing() {
    let (address, _stop) = start().await;
    let mut idle = Vec::new();
    for _ in 0..CLIENTS {
        idle.push(TcpStream::connect(address).await.unwrap());
    }
    is_alive(address).await;
}

#[tokio::test]
async fn a_client_that_stops_reading_is_disconnected() {
    let (address, _stop) = start().await;
    let mut client = send(address, "GET /page HTTP/1.1").await;
    // The client notices the reset without reading.
    let reset = async {
        while client.write_all(b"x").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    in_time(reset).await.expect("the connection stays open");
    let mut rest = Vec::new();
    let _ = client.read_to_end(&mut rest).await;
    assert!(rest.len() < 16 * 1024 * 1024, "the whole answer had arrived");
}

#[tokio::test]
async fn a_client_that_stops_sending_its_body_is_disconnected() {
    let (address, _stop) = start().await;
    let mut client = send(address, "POST /upload HTTP/1.1\r\nContent-Length: 10").await;
    client.write_all(b"12345").await.unwrap();
    let mut answer = String::new();
    let ended = in_time(client.read_to_string(&mut answer)).await.expect("the connection stays open");
    assert!(ended.is_err() || answer.is_empty(), "expected a disconnect without a response: {answer}");
}

#[tokio::test]
async fn a_slow_client_gets_the_whole_response() {
    let (address, _stop) = start().await;
    let mut client = send(address, "GET /page HTTP/1.1\r\nConnection: close").await;
    let (mut len, mut piece) = (0, vec![0; 1024 * 1024]);
    loop {
        match client.read(&mut piece).await.unwrap() {
            0 => break,
            read => len += read,
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert!(len > 16 * 1024 * 1024, "{len}");
}

#[tokio::test]
async fn only_probes_and_requests_with_the_token_are_answered_under_any_host() {
    let token = "token-of-the-tests";
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, stop) = (socket.local_addr().unwrap(), CancellationToken::new());
    let listener = Listener::from(socket).with_token(Bearer::new(token).ok());
    tokio::spawn(serve(listener, Router::new().fallback(|| async {}), stop.clone()));
    let _stop = stop.drop_guard();
    let status = async |request: &str, headers: &str| {
        let (mut stream, mut answer) = (TcpStream::connect(address).await.unwrap(), String::new());
        stream.write_all(format!("{request} HTTP/1.1\r\n{headers}Connection: close\r\n\r\n").as_bytes()).await.unwrap();
        in_time(stream.read_to_string(&mut answer)).await.unwrap().unwrap();
        answer[9..12].to_owned()
    };
    let foreign = "Host: lb.example\r\n";
    for path in ["/healthz", "/readyz", "/metrics", "/leader?for=3s", "/follower", "/v1/election"] {
        for (method, headers) in [("GET", foreign), ("HEAD", "Host:\r\n"), ("OPTIONS", "")] {
            assert_eq!(status(&format!("{method} {path}"), headers).await, "200", "{method} {path}");
        }
    }
    for request in ["GET /v1/items", "GET /metrics/../v1/items", "POST /v1/election", "POST /v1/election/pause"] {
        let with = |token: &str| format!("{foreign}Authorization: Bearer {token}\r\n");
        assert_eq!(status(request, foreign).await, "403", "{request}");
        assert_eq!(status(request, &with("another-token-of-16")).await, "403", "{request}");
        assert_eq!(status(request, &with(token)).await, "200", "{request}");
    }
}
