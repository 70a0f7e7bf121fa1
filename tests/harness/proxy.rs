//! A TCP proxy that can cut connections, or stop forwarding so that each side sees the other as paused.
use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::watch,
};

/// Forwards connections from a free loopback port until it is dropped.
#[derive(Debug)]
pub struct Proxy {
    url: String,
    port: u16,
    state: watch::Sender<State>,
    connections: Arc<AtomicUsize>,
}

#[derive(Clone, Copy, Debug)]
struct State {
    mode: Forwarding,
    /// The number of cuts so far. It ends a connection even if its task did not run during the cut.
    cuts: u64,
    /// Data with these bytes are held, and so is everything behind them.
    hold_at: Option<&'static [u8]>,
}

/// The forwarding mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Forwarding {
    Open,
    Paused,
    Cut,
}

impl Proxy {
    /// Starts a proxy to the loopback server that `url` names.
    ///
    /// # Panics
    /// If the URL has no loopback port, or no port is free.
    pub async fn start(url: &str) -> Self {
        let port = url.rsplit_once("127.0.0.1:").and_then(|(_, rest)| rest.split('/').next()?.parse::<u16>().ok());
        let server = SocketAddr::from(([127, 0, 0, 1], port.expect("a URL with a loopback port")));
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("loopback has a free port");
        let own = listener.local_addr().expect("a bound socket has an address");
        let state = watch::Sender::new(State { mode: Forwarding::Open, cuts: 0, hold_at: None });
        let connections = Arc::default();
        tokio::spawn(accept(listener, server, state.subscribe(), Arc::clone(&connections)));
        Self { url: url.replace(&server.to_string(), &own.to_string()), port: own.port(), state, connections }
    }

    /// Returns the URL that reaches the server through the proxy.
    #[must_use]
    pub fn url(&self) -> String {
        self.url.clone()
    }

    /// Returns the port on which it listens.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the number of connections that clients have opened so far.
    #[must_use]
    pub fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }

    /// Stops forwarding; connections stay open.
    pub fn pause(&self) {
        self.state.send_modify(|state| state.mode = Forwarding::Paused);
    }

    /// Stops forwarding in one direction of a connection when these bytes arrive there.
    pub fn pause_at(&self, bytes: &'static [u8]) {
        self.state.send_modify(|state| state.hold_at = Some(bytes));
    }

    /// Closes all connections and discards held data. New connections are closed at once.
    pub fn cut(&self) {
        self.state.send_modify(|state| *state = State { mode: Forwarding::Cut, cuts: state.cuts + 1, ..*state });
    }

    /// Resumes forwarding, starting with the held data.
    pub fn resume(&self) {
        self.state.send_modify(|state| (state.mode, state.hold_at) = (Forwarding::Open, None));
    }
}

async fn accept(listener: TcpListener, server: SocketAddr, mut state: watch::Receiver<State>, count: Arc<AtomicUsize>) {
    loop {
        tokio::select! {
            // The proxy was dropped.
            () = dropped(&mut state) => return,
            Ok((client, _)) = listener.accept() => {
                count.fetch_add(1, Ordering::Relaxed);
                let State { mode, cuts, .. } = *state.borrow();
                if mode != Forwarding::Cut && let Ok(server) = TcpStream::connect(server).await {
                    let (client_read, client_write) = client.into_split();
                    let (server_read, server_write) = server.into_split();
                    tokio::spawn(forward(client_read, server_write, state.clone(), cuts));
                    tokio::spawn(forward(server_read, client_write, state.clone(), cuts));
                }
            }
        }
    }
}

async fn dropped(state: &mut watch::Receiver<State>) {
    while state.changed().await.is_ok() {}
}

/// Forwards until the number of cuts exceeds `cuts`.
async fn forward(from: OwnedReadHalf, to: OwnedWriteHalf, mut state: watch::Receiver<State>, cuts: u64) {
    let pass_on = pass_on(from, to, state.clone(), cuts);
    tokio::select! {
        // Also when the proxy was dropped.
        _ = state.wait_for(|state| state.cuts > cuts) => {}
        () = pass_on => {}
    }
}

async fn pass_on(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, mut state: watch::Receiver<State>, cuts: u64) {
    let mut buffer = [0; 16 * 1024];
    while let Ok(len @ 1..) = from.read(&mut buffer).await {
        let bytes = &buffer[..len];
        let has = |wanted: &[u8]| bytes.windows(wanted.len()).any(|window| window == wanted);
        let open = state.wait_for(|state| state.mode == Forwarding::Open && !state.hold_at.is_some_and(has));
        if !open.await.is_ok_and(|state| state.cuts == cuts) || to.write_all(bytes).await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_cut_ends_what_is_under_way_though_it_is_over_at_once() {
        let server = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let proxy = Proxy::start(&format!("http://{}", server.local_addr().unwrap())).await;
        let mut client = TcpStream::connect(proxy.url().trim_start_matches("http://")).await.unwrap();
        let (mut served, _) = server.accept().await.unwrap();
        client.write_all(b"before").await.unwrap();
        served.read_exact(&mut [0; 6]).await.unwrap();
        proxy.cut();
        proxy.resume();
        let _ = client.write_all(b"after").await;
        assert!(!matches!(served.read(&mut [0; 6]).await, Ok(1..)), "a cut connection still forwards data");
    }
}
