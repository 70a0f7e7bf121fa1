//! Requests to the kernel over a netlink socket: see netlink(7).

use std::{
    io::{self, Read as _},
    time::Duration,
};

use netlink_packet_core::{
    Emitable as _, ErrorBuffer, NLA_TYPE_MASK, NLM_F_ACK, NLM_F_DUMP_INTR, NLM_F_REQUEST, NLMSG_DONE, NLMSG_ERROR,
    NetlinkBuffer, NetlinkHeader,
};
use netlink_packet_route::RouteNetlinkMessage;
use socket2::{Socket, Type};

/// The kernel makes no datagram larger than this.
const DATAGRAM_SIZE_MAX: usize = 32 * 1024;
/// The kernel answers during the request, so this only guards against waiting for ever.
const TIMEOUT: Duration = Duration::from_secs(1);
/// The size of `struct nlattr`.
const ATTRIBUTE_HEADER_SIZE: usize = 4;

/// The kernel's answers to a request.
pub(super) struct Answers {
    pub(super) payloads: Vec<Vec<u8>>,
    /// False for a list that changed while it was read, and so may have gaps.
    pub(super) is_whole: bool,
}

pub(super) struct Netlink {
    socket: Socket,
    sequence: u32,
    buffer: Vec<u8>,
}

impl Netlink {
    pub(super) fn open() -> io::Result<Self> {
        let socket = Socket::new(libc::AF_NETLINK.into(), Type::DGRAM, Some(libc::NETLINK_ROUTE.into()))?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self { socket, sequence: 0, buffer: vec![0; DATAGRAM_SIZE_MAX] })
    }

    /// Sends a request, and returns its answers.
    pub(super) fn ask(&mut self, request: RouteNetlinkMessage, flags: u16) -> io::Result<Answers> {
        let mut payload = vec![0; request.buffer_len()];
        request.emit(&mut payload);
        self.ask_raw(request.message_type(), &payload, flags)
    }

    /// Does the same for a request that the library does not know.
    pub(super) fn ask_raw(&mut self, kind: u16, payload: &[u8], flags: u16) -> io::Result<Answers> {
        self.sequence = self.sequence.wrapping_add(1);
        let mut header = NetlinkHeader::default();
        header.length = (header.buffer_len() + payload.len()) as u32;
        header.message_type = kind;
        header.flags = NLM_F_REQUEST | NLM_F_ACK | flags;
        header.sequence_number = self.sequence;

        let mut bytes = vec![0; header.buffer_len()];
        header.emit(&mut bytes);
        bytes.extend(payload);
        self.socket.send(&bytes)?;
        self.receive()
    }

    /// Reads the answers to the latest request.
    fn receive(&mut self) -> io::Result<Answers> {
        let mut payloads = Vec::new();
        let mut is_whole = true;
        loop {
            let length = match self.socket.read(&mut self.buffer) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                result => result?,
            };
            let mut rest = self.buffer.get(..length).unwrap_or_default();
            while !rest.is_empty() {
                let answer = NetlinkBuffer::new_checked(rest).map_err(io::Error::other)?;
                rest = rest.get((answer.length() as usize).next_multiple_of(4)..).unwrap_or_default();
                if answer.sequence_number() != self.sequence {
                    continue;
                }
                is_whole &= answer.flags() & NLM_F_DUMP_INTR == 0;
                if !matches!(answer.message_type(), NLMSG_DONE | NLMSG_ERROR) {
                    payloads.push(answer.payload().to_vec());
                    continue;
                }
                // Both begin with a negative error number, or zero.
                return match ErrorBuffer::new_checked(answer.payload()).map_err(io::Error::other)?.code() {
                    Some(code) => Err(io::Error::from_raw_os_error(code.get().saturating_abs())),
                    None => Ok(Answers { payloads, is_whole }),
                };
            }
        }
    }
}

/// Returns the value of the first attribute of a kind.
pub(super) fn attribute(mut attributes: &[u8], kind: u16) -> Option<&[u8]> {
    while let [length_0, length_1, kind_0, kind_1, ..] = *attributes {
        let length = usize::from(u16::from_ne_bytes([length_0, length_1]));
        let value = attributes.get(ATTRIBUTE_HEADER_SIZE..length)?;
        if u16::from_ne_bytes([kind_0, kind_1]) & NLA_TYPE_MASK == kind {
            return Some(value);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
    None
}
