//! Two Ethernet switches, for 10.0.0.0/24 and 10.0.1.0/24, and a gateway between them, which also serves DHCP.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::Ipv4Addr,
    rc::Rc,
    task::{Context, Waker},
};

use embassy_net::driver::{Capabilities, Driver, HardwareAddress, LinkState, RxToken, TxToken};
use embassy_time::{Duration, Instant};
use smoltcp::wire::{IpProtocol, Ipv4Packet, Ipv4Repr};

use crate::{Dice, dhcp, drivers::Quality};

const ETHERNET_IP_AND_UDP_HEADERS: usize = 14 + 20 + 8;

pub(crate) const IPV4: [u8; 2] = [0x08, 0x00];
const ARP: [u8; 2] = [0x08, 0x06];
pub(crate) const GATEWAY: [u8; 6] = [2, 9, 9, 9, 9, 9];

pub(crate) type Shared = Rc<RefCell<Network>>;

pub(crate) struct Network {
    pub(crate) sockets: BTreeMap<Ipv4Addr, Socket>,
    /// The chance in a thousand that a frame is lost.
    pub(crate) loss: u64,
    pub(crate) arp_requests: usize,
    /// The time for which a frame keeps its sender's device busy.
    pub(crate) frame_time: Duration,
    pub(crate) dhcp: dhcp::Server,
    /// The sender and the receiver of frames that are lost.
    cuts: BTreeSet<(Ipv4Addr, Ipv4Addr)>,
    pub(crate) qualities: BTreeMap<(Ipv4Addr, Ipv4Addr), Quality>,
    /// Frames on a slow link, with their receivers, by the time of their arrival.
    delayed: BTreeMap<Instant, Vec<(Ipv4Addr, Vec<u8>)>>,
    dice: Dice,
}

/// The socket of a switch, by the address of its host.
#[derive(Default)]
pub(crate) struct Socket {
    pub(crate) frames: VecDeque<Vec<u8>>,
    pub(crate) hardware: [u8; 6],
    is_unplugged: bool,
    sent_at: Option<Instant>,
    waker: Option<Waker>,
}

pub(crate) fn gateway_of(host: Ipv4Addr) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, host.octets()[2], 254)
}

impl Network {
    pub(crate) fn new(seed: u64) -> Shared {
        Rc::new(RefCell::new(Self {
            sockets: BTreeMap::new(),
            loss: 0,
            arp_requests: 0,
            frame_time: Duration::MIN,
            dhcp: dhcp::Server::default(),
            cuts: BTreeSet::new(),
            qualities: BTreeMap::new(),
            delayed: BTreeMap::new(),
            dice: Dice(seed),
        }))
    }

    pub(crate) fn set_plugged(&mut self, host: Ipv4Addr, is_plugged: bool) {
        let socket = self.sockets.entry(host).or_default();
        socket.is_unplugged = !is_plugged;
        socket.waker.take().into_iter().for_each(Waker::wake);
    }

    /// Loses the frames from one host to another, or lets them pass again. The other direction stays as it is.
    pub(crate) fn set_cut(&mut self, from: Ipv4Addr, to: Ipv4Addr, is_cut: bool) {
        if is_cut {
            self.cuts.insert((from, to));
        } else {
            self.cuts.remove(&(from, to));
        }
    }

    pub(crate) fn send(&mut self, from: Ipv4Addr, frame: &[u8]) {
        if self.sockets.get(&from).is_some_and(|socket| socket.is_unplugged) || self.dice.chance(self.loss) {
            return;
        }
        let address = |at: usize| Ipv4Addr::from(<[u8; 4]>::try_from(&frame[at..at + 4]).unwrap());
        let is_request = frame[12..14] == ARP && frame[21] == 1;
        self.arp_requests += usize::from(is_request);
        if is_request && address(38) == gateway_of(from) {
            let reply = [&frame[6..12], &GATEWAY, &frame[12..21], &[2], &GATEWAY, &frame[38..42], &frame[22..32]];
            self.deliver(from, &reply.concat());
        } else if let Some(reply) = self.dhcp.answer(from, frame) {
            self.deliver(from, &reply);
        } else if frame[..6] == GATEWAY {
            let Some(hardware) = self.sockets.get(&address(30)).map(|socket| socket.hardware) else { return };
            self.forward(from, address(30), &[&hardware, &GATEWAY, &frame[12..]].concat());
        } else {
            let neighbours = self.sockets.keys().filter(|to| **to != from && gateway_of(**to) == gateway_of(from));
            neighbours.copied().collect::<Vec<_>>().into_iter().for_each(|to| self.forward(from, to, frame));
        }
    }

    /// Delivers the delayed frames that are due, and returns when the next one is.
    pub(crate) fn deliver_delayed(&mut self) -> Option<Instant> {
        while let Some(due) = self.delayed.first_entry().filter(|entry| *entry.key() <= Instant::now()) {
            due.remove().iter().for_each(|(to, frame)| self.deliver(*to, frame));
        }
        self.delayed.keys().next().copied()
    }

    fn forward(&mut self, from: Ipv4Addr, to: Ipv4Addr, frame: &[u8]) {
        let quality = self.qualities.get(&(from, to)).copied().unwrap_or_default();
        let datagram_size = frame.len().saturating_sub(ETHERNET_IP_AND_UDP_HEADERS);
        if self.cuts.contains(&(from, to)) || quality.loses(datagram_size, &mut self.dice) {
            return;
        }

        if quality.delay.is_zero() {
            self.deliver(to, frame);
        } else {
            let arrives_at = Instant::now() + Duration::try_from(quality.delay).unwrap();
            self.delayed.entry(arrives_at).or_default().push((to, frame.to_vec()));
        }
    }

    fn deliver(&mut self, to: Ipv4Addr, frame: &[u8]) {
        let socket = self.sockets.entry(to).or_default();
        let is_addressed = frame[..6] == [0xff; 6] || frame[..6] == socket.hardware;
        if is_addressed && !socket.is_unplugged && socket.frames.len() < 32 {
            socket.frames.push_back(frame.to_vec());
            socket.waker.take().into_iter().for_each(Waker::wake);
        }
    }
}

/// The network driver of a host.
#[derive(Clone)]
pub(crate) struct Port {
    network: Shared,
    host: Ipv4Addr,
}

impl Port {
    pub(crate) fn new(network: &Shared, host: Ipv4Addr, hardware: [u8; 6]) -> Self {
        let sockets = &mut network.borrow_mut().sockets;
        let socket = sockets.entry(host).or_default();
        (socket.hardware, socket.frames) = (hardware, VecDeque::new());
        Self { network: network.clone(), host }
    }

    fn with_socket<T>(&self, context: &Context<'_>, action: impl FnOnce(&mut Socket) -> T) -> T {
        let mut network = self.network.borrow_mut();
        let socket = network.sockets.get_mut(&self.host).unwrap();
        socket.waker = Some(context.waker().clone());
        action(socket)
    }
}

impl Driver for Port {
    type RxToken<'a> = Frame;
    type TxToken<'a> = Self;

    fn receive(&mut self, context: &mut Context<'_>) -> Option<(Frame, Self)> {
        self.with_socket(context, |socket| socket.frames.pop_front()).map(|frame| (Frame(frame), self.clone()))
    }

    fn transmit(&mut self, context: &mut Context<'_>) -> Option<Self> {
        let frame_time = self.network.borrow().frame_time;
        if let Some(sent_at) = self.with_socket(context, |socket| socket.sent_at)
            && sent_at.elapsed() < frame_time
        {
            embassy_time_driver::schedule_wake((sent_at + frame_time).as_ticks(), context.waker());
            return None;
        }
        Some(self.clone())
    }

    fn link_state(&mut self, context: &mut Context<'_>) -> LinkState {
        if self.with_socket(context, |socket| socket.is_unplugged) { LinkState::Down } else { LinkState::Up }
    }

    fn capabilities(&self) -> Capabilities {
        let mut capabilities = Capabilities::default();
        capabilities.max_transmission_unit = 1514;
        capabilities
    }

    fn hardware_address(&self) -> HardwareAddress {
        HardwareAddress::Ethernet(self.network.borrow().sockets[&self.host].hardware)
    }
}

pub(crate) struct Frame(Vec<u8>);

impl RxToken for Frame {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(mut self, read: F) -> R {
        read(&mut self.0)
    }
}

impl TxToken for Port {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, size: usize, write: F) -> R {
        let mut frame = vec![0; size];
        let result = write(&mut frame);
        let mut network = self.network.borrow_mut();
        network.sockets.get_mut(&self.host).unwrap().sent_at = Some(Instant::now());
        network.send(self.host, &frame);
        result
    }
}

/// Returns the frame of a ping that has come through the gateway.
pub(crate) fn ping(from: Ipv4Addr, to: Ipv4Addr) -> Vec<u8> {
    let request = [8, 0, 0xf7, 0xff, 0, 0, 0, 0];
    [&GATEWAY[..], &[0; 6], &IPV4, &ip_packet(from, to, IpProtocol::Icmp, &request)].concat()
}

pub(crate) fn ip_packet(src_addr: Ipv4Addr, dst_addr: Ipv4Addr, next_header: IpProtocol, payload: &[u8]) -> Vec<u8> {
    let header = Ipv4Repr { src_addr, dst_addr, next_header, payload_len: payload.len(), hop_limit: 64 };
    let mut packet = vec![0; header.buffer_len()];
    header.emit(&mut Ipv4Packet::new_unchecked(&mut packet), &Default::default());
    packet.extend(payload);
    packet
}
