//! Ethernet through a W5500, which is reset whenever it falls silent.
//!
//! A dip in its supply or noise on its bus can make the chip hang, or forget its configuration. Its driver then waits
//! for ever, while the node goes on and feeds the watchdog. Only the chip is reset here: a restart of the board would
//! make all members write to their flash, and an unplugged cable looks the same as a chip that hangs.

use core::{convert::Infallible, future::poll_fn, pin::Pin, task::Poll};

use embassy_futures::select::select;
use embassy_net::driver::{Driver, HardwareAddress, LinkState, RxToken as _, TxToken as _};
use embassy_net_driver_channel as channel;
use embassy_net_wiznet::chip::W5500;
use embassy_time::{Duration, Timer, with_timeout};
use embedded_hal::digital::OutputPin;
use embedded_hal_async::{digital::Wait, spi::SpiDevice};

use crate::log;

/// The time without a frame after which the chip is reset. A cluster sends heartbeats or pre-votes more often.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// The time without a frame after which the chip is reset, if none has arrived since the last reset. A switch with classic
/// spanning tree blocks a port for up to 50 s after its link comes up.
const FIRST_SILENCE_MAX: Duration = Duration::from_secs(60);

/// The time between two attempts to start a chip that does not answer, and the limit for each.
const START_INTERVAL: Duration = Duration::from_secs(1);

const FRAME_SIZE_MAX: usize = 1514;

/// The memory for frames.
pub struct Frames(channel::State<FRAME_SIZE_MAX, 4, 2>);

impl Default for Frames {
    fn default() -> Self {
        Self(channel::State::new())
    }
}

/// Returns the network driver, and a future that must run beside it.
pub fn new<'a>(
    hardware_address: [u8; 6],
    frames: &'a mut Frames,
    mut bus: impl SpiDevice,
    mut interrupt: impl Wait,
    mut reset: impl OutputPin,
) -> (impl Driver + 'a, impl Future<Output = Infallible>) {
    let (mut stack, driver) = channel::new(&mut frames.0, HardwareAddress::Ethernet(hardware_address));
    let supervise = async move {
        loop {
            stack.set_link_state(LinkState::Down);
            let mut frames = embassy_net_wiznet::State::<1, 1>::new();
            let start = embassy_net_wiznet::new::<_, _, W5500, _, _, _>(
                hardware_address,
                &mut frames,
                &mut bus,
                &mut interrupt,
                &mut reset,
            );
            if let Ok(Ok((chip, runner))) = with_timeout(START_INTERVAL, start).await {
                select(runner.run(), forward_until_silent(chip, &mut stack)).await;
                log::warn!("no frame arrives: resetting the W5500");
            } else {
                log::error!("the W5500 does not answer: check its wiring and its supply");
                Timer::after(START_INTERVAL).await;
            }
        }
    };
    (driver, supervise)
}

/// Copies frames between the chip's driver, which ends with each reset, and the stack's, which stays.
async fn forward_until_silent(mut chip: impl Driver, stack: &mut channel::Runner<'_, FRAME_SIZE_MAX>) {
    let (mut silence, mut is_link_up) = (Timer::after(FIRST_SILENCE_MAX), false);
    poll_fn(|context| {
        while let Poll::Ready(buffer) = stack.poll_rx_buf(context)
            && let Some((received, _)) = chip.receive(context)
        {
            let size = received.consume(|frame| copy(frame, buffer));
            // The driver passes on an empty frame after an interrupt without a cause.
            if size > 0 {
                stack.rx_done(size);
                silence = Timer::after(SILENCE_MAX);
            }
        }
        while let Poll::Ready(frame) = stack.poll_tx_buf(context)
            && let Some(token) = chip.transmit(context)
        {
            token.consume(frame.len(), |buffer| copy(frame, buffer));
            stack.tx_done();
        }
        let state = chip.link_state(context);
        if core::mem::replace(&mut is_link_up, state == LinkState::Up) != is_link_up {
            stack.set_link_state(state);
        }
        Pin::new(&mut silence).poll(context)
    })
    .await;
}

/// Copies a frame, and returns its size; 0 if it does not fit.
fn copy(from: &[u8], to: &mut [u8]) -> usize {
    let Some(to) = to.get_mut(..from.len()) else { return 0 };
    to.copy_from_slice(from);
    from.len()
}
