//! The client of web nodes with a server that never stops sending.

use symphony_adapters::{http::ClientError, tls::Tls};
use symphony_client::WebClient;
use symphony_test_support::flood;

#[tokio::test]
async fn an_endless_response_is_an_error() {
    let client = WebClient::new(&Tls::new(None).unwrap(), None).unwrap();
    for (begin, more) in [
        ("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n", "x"),
        ("HTTP/1.1 500 Oops\r\nContent-Type: application/problem+json\r\n\r\n", "x"),
        ("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5;", "x"),
        ("HTTP/1.1 200 OK\r\nSymphony: ", "x"),
        ("HTTP/1.1 200 OK\r\n", "a: b\r\n"),
        ("", "x"),
    ] {
        let (address, sent) = flood::serve(begin, more).await;
        let answer = client.leader(&format!("http://{address}")).await;
        assert!(matches!(answer, Err(ClientError::Unavailable(_))), "{begin:?}: {answer:?}");
        let sent = sent.await.unwrap();
        assert!(sent < flood::SIZE, "{begin:?}: the client read all {sent} bytes");
    }
}
