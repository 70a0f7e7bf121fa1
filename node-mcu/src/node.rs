//! The loop around a node.

use embassy_futures::select::{Either4, select4};
use embassy_time::Timer;
use symphony_raft::{DatagramError, Duration, Event, Instant, Node, Output, secure::Envelope};

use crate::{
    board::{Board, FEED_INTERVAL_MAX, Status, now},
    capacity::{DATAGRAM_SIZE, PEERS_MAX, VALUE_MAX},
    saver::Saver,
    sockets::{Evidence, Sockets},
};

/// The shortest time between two log lines about refused datagrams.
const REFUSALS_INTERVAL: Duration = Duration::from_secs(1);

/// The longest wait while a datagram waits for a hardware address, so that lost ARP requests are repeated.
const RESOLVE_INTERVAL: Duration = Duration::from_millis(250);

/// Runs a node for ever, and logs its events.
pub(crate) async fn run(
    mut node: Node<PEERS_MAX, VALUE_MAX>,
    mut sockets: Sockets<'_>,
    saver: &Saver,
    board: &mut impl Board,
) -> ! {
    let mut refusals = Refusals { count: 0, log_at: Instant::MIN };
    let mut buffer = [0; DATAGRAM_SIZE];
    loop {
        // A flash driver that hangs must restart the board too.
        if !saver.is_busy() {
            board.feed_watchdog();
        }
        let output = node.poll(now(), &mut buffer);
        board.on_status(&Status { node: &node, failed_saves: saver.failures() });
        match output {
            Output::Save(state) => saver.request(state),
            Output::Send { to, datagram } => sockets.send(to, datagram, node.state().peers()).await,
            Output::Event(event) => {
                match &event {
                    Event::Alarm(alarm) => defmt::error!("{}", alarm),
                    Event::DocumentChanged { .. } => log_membership(&node),
                    event => defmt::info!("{}", event),
                }
                board.on_event(&event);
            }
            Output::Wait(time) => {
                let time_max = if sockets.resolve_waiting() { RESOLVE_INTERVAL } else { FEED_INTERVAL_MAX };
                let timer = Timer::after_micros(time.min(time_max).as_micros());
                match select4(saver.saved(), sockets.receive(&mut buffer), timer, board.command()).await {
                    Either4::First(state) => node.handle_saved(now(), &state),
                    Either4::Second((datagram, source)) => {
                        let result = node.handle_datagram(now(), datagram);
                        let evidence = match result.inspect_err(|error| refusals.log(*error)) {
                            Ok(()) => Evidence::AuthenticDatagram,
                            // Only a datagram in the name of a peer gets this error.
                            Err(DatagramError::Session) => Evidence::RefusedDatagram,
                            Err(_) => continue,
                        };
                        if let Ok(envelope) = Envelope::read(datagram) {
                            sockets.learn(envelope.header.from, source, evidence, node.state().peers()).await;
                        }
                    }
                    Either4::Third(()) => {}
                    Either4::Fourth(command) => {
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
