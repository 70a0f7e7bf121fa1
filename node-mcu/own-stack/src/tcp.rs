//! The firmware's own connections: an echo server on every board, and reports that only the leader sends.

use core::net::{Ipv4Addr, SocketAddrV4};

use embassy_futures::select::{Either, select};
use embassy_net::{Stack, tcp::TcpSocket};
use embassy_time::{Duration, Timer, with_timeout};
use embedded_io_async::Write;
use symphony_node_mcu::driver::Lease;
use symphony_raft::Term;

pub(crate) const ECHO_PORT: u16 = 7;
pub(crate) const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 100), 9000);

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(10);
const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// Reports to the server until a hand-over is wanted, or the connection fails.
pub(crate) async fn report(stack: Stack<'_>, lease: Lease<'_>) -> Result<(), &'static str> {
    let mut incoming = [0; 64];
    let mut outgoing = [0; 64];
    let mut socket = TcpSocket::new(stack, &mut incoming, &mut outgoing);
    let result = match select(send_tokens(&mut socket, lease.token()), lease.handover_wanted()).await {
        Either::First(result) => result,
        Either::Second(()) => Ok(()),
    };

    // A dropped socket sends nothing, so a server that takes one connection would never accept the successor.
    socket.abort();
    let _ = with_timeout(CLOSE_TIMEOUT, socket.flush()).await;
    result
}

/// Sends the fencing token every second, as a line of text.
async fn send_tokens(socket: &mut TcpSocket<'_>, token: Term) -> Result<(), &'static str> {
    let line = heapless::format!(32; "token {}\n", token.0).unwrap_or_default();
    socket.set_timeout(Some(TIMEOUT));
    socket.connect(SERVER).await.map_err(|_| "cannot connect to the server")?;
    loop {
        socket.write_all(line.as_bytes()).await.map_err(|_| "the connection to the server has ended")?;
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
