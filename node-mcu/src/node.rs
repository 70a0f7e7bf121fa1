//! The loop around a node.

use embassy_futures::select::{Either3, select3};
use embassy_time::Timer;
use embedded_storage_async::nor_flash::NorFlash;
use symphony_raft::{DatagramError, Duration, Event, Instant, Node, Output, secure::Envelope};

use crate::{
    board::{Board, FEED_INTERVAL_MAX},
    capacity::{DATAGRAM_SIZE, PEERS_MAX, VALUE_MAX},
    sockets::Sockets,
    storage::Storage,
};

/// The shortest time between two log lines about refused datagrams.
const REFUSALS_INTERVAL: Duration = Duration::from_secs(1);

/// Runs a node for ever, and logs its events.
pub(crate) async fn run<F: NorFlash<Error: defmt::Format>>(
    mut node: Node<PEERS_MAX, VALUE_MAX>,
    mut sockets: Sockets<'_>,
    mut storage: Storage<F>,
    mut board: impl Board,
) -> ! {
    let mut refusals = Refusals { count: 0, log_at: Instant::MIN };
    let mut buffer = [0; DATAGRAM_SIZE];
    loop {
        board.feed_watchdog();
        match node.poll(now(), &mut buffer) {
            Output::Save(state) => match storage.save(&state).await {
                Ok(()) => node.handle_saved(now(), &state),
                Err(error) => defmt::error!("cannot save the state: {}", error),
            },
            Output::Send { to, datagram } => sockets.send(to, datagram),
            Output::Event(event) => {
                match &event {
                    Event::Alarm(alarm) => defmt::error!("{}", alarm),
                    Event::DocumentChanged { .. } => log_membership(&node),
                    event => defmt::info!("{}", event),
                }
                board.on_event(&event);
            }
            Output::Wait(time) => {
                let timer = Timer::after(time.min(FEED_INTERVAL_MAX).into());
                match select3(sockets.receive(&mut buffer), timer, board.command()).await {
                    Either3::First((datagram, source)) => {
                        match node.handle_datagram(now(), datagram).and_then(|()| Envelope::read(datagram)) {
                            Ok(envelope) => sockets.learn(envelope.header.from, source, node.state().peers()),
                            Err(error) => refusals.log(error),
                        }
                    }
                    Either3::Second(()) => {}
                    Either3::Third(command) => {
                        if let Err(error) = node.handle_command(now(), command) {
                            defmt::warn!("{} refused: {}", command, error);
                        }
                    }
                }
            }
        }
    }
}

fn log_membership(node: &Node<PEERS_MAX, VALUE_MAX>) {
    let document = node.document();
    let (number, count) = (document.version().number, document.members().count());
    match document.members().find(|member| member.id == node.id()) {
        Some(own) => defmt::info!("document {}: this board is a {} among {} members", number, own.kind, count),
        None => defmt::warn!("document {}: this board is not a member", number),
    }
}

fn now() -> Instant {
    embassy_time::Instant::now().into()
}

/// Counts refused datagrams, and logs them at most once in [`REFUSALS_INTERVAL`]. Anybody can send such datagrams, and
/// a slow serial line would keep the node from its work.
struct Refusals {
    count: u32,
    log_at: Instant,
}

impl Refusals {
    fn log(&mut self, latest: DatagramError) {
        self.count = self.count.saturating_add(1);
        if now() >= self.log_at {
            defmt::debug!("datagrams refused: {}, the latest: {}", self.count, latest);
            if latest == DatagramError::DocumentTooLarge {
                defmt::error!("the cluster has outgrown this firmware: raise MEMBERS_MAX or VALUE_MAX");
            }
            *self = Self { count: 0, log_at: now() + REFUSALS_INTERVAL };
        }
    }
}
