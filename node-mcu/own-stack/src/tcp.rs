//! The firmware's own connections: an echo server on every board, and reports that only the leader sends.

use core::net::{Ipv4Addr, SocketAddrV4};

use embassy_net::{Stack, tcp::TcpSocket};
use embassy_time::{Duration, Timer};
use embedded_io_async::Write;
use symphony_raft::Term;

pub(crate) const ECHO_PORT: u16 = 7;
pub(crate) const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 100), 9000);

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(10);

/// Sends the fencing token to the server every second, as a line of text.
pub(crate) async fn report(stack: Stack<'_>, token: Term) -> ! {
    let line = heapless::format!(32; "token {}\n", token.0).unwrap_or_default();
    let mut incoming = [0; 64];
    let mut outgoing = [0; 64];
    loop {
        let mut socket = TcpSocket::new(stack, &mut incoming, &mut outgoing);
        socket.set_timeout(Some(TIMEOUT));
        if socket.connect(SERVER).await.is_ok() {
            while socket.write_all(line.as_bytes()).await.is_ok() {
                Timer::after(REPORT_INTERVAL).await;
            }
        }

        defmt::warn!("no connection to the server");
        Timer::after(REPORT_INTERVAL).await;
    }
}

/// Sends back what a client sends, for one client at a time.
pub(crate) async fn echo(stack: Stack<'_>) -> ! {
    let mut incoming = [0; 1024];
    let mut outgoing = [0; 1024];
    let mut buffer = [0; 256];
    loop {
        let mut socket = TcpSocket::new(stack, &mut incoming, &mut outgoing);
        socket.set_timeout(Some(TIMEOUT));
        if socket.accept(ECHO_PORT).await.is_err() {
            continue;
        }

        while let Ok(length @ 1..) = socket.read(&mut buffer).await {
            if socket.write_all(buffer.get(..length).unwrap_or_default()).await.is_err() {
                break;
            }
        }
        socket.close();
        // The client may be gone.
        let _ = socket.flush().await;
    }
}
