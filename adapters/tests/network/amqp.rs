//! The AMQP client with a broker that sets no limits.

use symphony_adapters::{broker, tls::Tls};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};

/// Class and methods of a connection (AMQP 0-9-1, section 1.4.2).
const CONNECTION: u16 = 10;
const START: u16 = 10;
const TUNE: u16 = 30;
const TUNE_OK: u16 = 31;

async fn send(stream: &mut TcpStream, method: u16, arguments: &[u8]) {
    let mut frame = vec![1, 0, 0];
    frame.extend(u32::try_from(arguments.len() + 4).unwrap().to_be_bytes());
    frame.extend([CONNECTION.to_be_bytes(), method.to_be_bytes()].concat());
    frame.extend(arguments);
    frame.push(0xce);
    stream.write_all(&frame).await.unwrap();
}

/// Reads a frame, and returns its payload.
async fn receive(stream: &mut TcpStream) -> Vec<u8> {
    let mut header = [0; 7];
    stream.read_exact(&mut header).await.unwrap();
    let size = u32::from_be_bytes(header[3..].try_into().unwrap());
    let mut payload = vec![0; usize::try_from(size).unwrap() + 1];
    stream.read_exact(&mut payload).await.unwrap();
    payload
}

/// lapin allocates 32 frames of the negotiated size for each direction, before it has received any.
#[tokio::test]
async fn the_size_of_our_buffers_is_limited_even_if_the_broker_sets_no_limit() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    for query in ["", "?frame_max=0", "?frame_max=4294967295"] {
        let url = format!("amqp://guest:guest@{address}/%2f{query}");
        let broker = broker::open(&url, "items", None, &Tls::new(None).unwrap()).await.unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.read_exact(&mut [0; 8]).await.unwrap();
        // Version 0-9, no properties, one mechanism, one locale.
        send(&mut stream, START, b"\0\x09\0\0\0\0\0\0\0\x05PLAIN\0\0\0\x05en_US").await;
        receive(&mut stream).await;
        // No limit on channels, none on frames, no heartbeats.
        send(&mut stream, TUNE, &[0; 8]).await;
        let agreed = receive(&mut stream).await;
        assert_eq!(agreed[..4], [CONNECTION.to_be_bytes(), TUNE_OK.to_be_bytes()].concat());
        let frame_size = u32::from_be_bytes(agreed[6..10].try_into().unwrap());
        assert!((4096..=1 << 20).contains(&frame_size), "{query}: frames of {frame_size} bytes");
        broker.close().await;
    }
}
