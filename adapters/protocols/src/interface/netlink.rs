//! Requests to the kernel over a netlink socket: see netlink(7).

use std::{
    io::{self, Read as _},
    time::Duration,
};

use netlink_packet_core::{
    ErrorBuffer, NLM_F_ACK, NLM_F_DUMP_INTR, NLM_F_REQUEST, NLMSG_DONE, NLMSG_ERROR, NetlinkBuffer, NetlinkMessage,
};
use netlink_packet_route::RouteNetlinkMessage;
use socket2::{Socket, Type};

/// The kernel makes no datagram larger than this.
const DATAGRAM_SIZE_MAX: usize = 32 * 1024;
/// The kernel answers during the request, so this only guards against waiting for ever.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Attempts at a list that changes while it is read.
const ATTEMPTS: usize = 5;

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

    /// Sends a request, and returns the payloads of its answers.
    pub(super) fn ask(&mut self, request: RouteNetlinkMessage, flags: u16) -> io::Result<Vec<Vec<u8>>> {
        let mut message = NetlinkMessage::from(request);
        for _ in 0..ATTEMPTS {
            self.sequence = self.sequence.wrapping_add(1);
            message.header.flags = NLM_F_REQUEST | NLM_F_ACK | flags;
            message.header.sequence_number = self.sequence;
            message.finalize();
            let mut bytes = vec![0; message.buffer_len()];
            message.serialize(&mut bytes);
            self.socket.send(&bytes)?;
            if let Some(payloads) = self.receive()? {
                return Ok(payloads);
            }
        }
        Err(io::Error::other("the kernel's list keeps changing"))
    }

    /// Reads the answers to the latest request. Returns none for a list that may have gaps.
    fn receive(&mut self) -> io::Result<Option<Vec<Vec<u8>>>> {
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
                    None => Ok(is_whole.then_some(payloads)),
                };
            }
        }
    }
}
