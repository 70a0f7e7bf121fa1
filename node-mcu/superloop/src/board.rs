//! What the firmware needs from a board.

use smoltcp::{
    iface::{Interface, SocketHandle, SocketSet},
    wire::IpEndpoint,
};
use symphony_raft::{
    Duration, Instant,
    slots::{SlotError, SlotMemory},
    supervised::SetupError,
};

/// The hardware of a controller.
pub trait Board: SlotMemory {
    /// Returns the time on a clock that does not wrap.
    fn now(&self) -> Instant;

    /// Loads the hardware timer that keeps the relay closed. Zero opens the relay.
    fn run_pump_for(&mut self, time: Duration);

    /// Reads the pressure, and adjusts the pump's speed to a set-point in kPa. Returns none if the sensor is broken.
    fn regulate(&mut self, set_point: u16) -> Option<()>;

    /// Returns whether the sensor works, without driving the pump.
    fn test_sensor(&mut self) -> bool;

    /// Returns a set-point that somebody has entered since the last call.
    fn read_keypad(&mut self) -> Option<u16>;

    /// Switches the lamp that calls a person.
    fn set_alarm_lamp(&mut self, is_on: bool);
}

/// The board's network.
pub struct Network<'a, D> {
    /// The Ethernet driver.
    pub device: D,
    /// The interface on that device.
    pub interface: Interface,
    /// All sockets of the firmware.
    pub sockets: SocketSet<'a>,
    /// A bound UDP socket, with room for a datagram to each member.
    pub udp: SocketHandle,
    /// The subnet's broadcast address, with the port of that socket.
    pub broadcast: IpEndpoint,
}

/// Why a board does not start.
#[derive(Debug)]
pub enum StartError<E> {
    /// The state cannot be read.
    Slots(SlotError<E>),
    /// The key, a random number or the timing is wrong.
    Setup(SetupError),
}
