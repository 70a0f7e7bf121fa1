//! Settings that are compiled in. An image uses them if it was built with `BOARD_KEY`, and its flash has none. Enter
//! your own members, network and timing here.

use core::net::{Ipv4Addr, SocketAddrV4};

use heapless::Vec;
use symphony_raft::{ClusterId, Duration, KEY_SIZE, Key, KeyRing, Member, NodeId, Timing};

use crate::{Medium, Settings, Setup, Wifi, log};

/// `printf %s symphony | sha256sum | cut -c1-32`, where `symphony` is the servers' `node.cluster`.
pub(crate) const CLUSTER: ClusterId = ClusterId(0x0c87_3ecb_d3c5_7a01_16ca_9190_d67c_9d72_u128.to_be_bytes());

/// The id of this board.
const ID: u16 = 3;

/// The members, the same as on all other nodes. Make the board a voter if it may lead.
const MEMBERS: [(Member, SocketAddrV4); 3] = [
    (Member::voter(1), SocketAddrV4::new(Ipv4Addr::new(192, 168, 1, 11), 7400)),
    (Member::voter(2), SocketAddrV4::new(Ipv4Addr::new(192, 168, 1, 12), 7400)),
    (Member::witness(3), SocketAddrV4::new(Ipv4Addr::new(192, 168, 1, 13), 7400)),
];

/// The timing for Ethernet. The election timeout is longer than it takes to erase a sector of flash.
pub const ETHERNET: Timing = Timing::ETHERNET;

/// The timing for Wi-Fi, which loses several datagrams in a row now and then.
pub const WIFI: Timing = Timing {
    heartbeat_interval: Duration::from_millis(500),
    election_timeout_min: Duration::from_millis(3000),
    election_timeout_max: Duration::from_millis(6000),
    clock_drift_max_percent: 1,
};

/// The id of the key, and its 64 hexadecimal digits, as in the servers' key file.
const KEY_ID: u8 = 1;
const SECRET: Option<&str> = option_env!("BOARD_KEY");

/// Returns the settings. All members need the same `timing`.
pub fn settings(timing: Timing) -> Settings {
    if SECRET.is_none() {
        log::warn!("this firmware has the example key, which is no secret: build it with BOARD_KEY set");
    }
    Settings {
        cluster: CLUSTER,
        id: NodeId(ID),
        members: Vec::from_array(MEMBERS),
        // Set this to add the board to a cluster that already runs.
        join: false,
        timing,
        keys: KeyRing::new(Key::new(KEY_ID, const { secret() })),
        prefix_length: 24,
        gateway: Some(Ipv4Addr::new(192, 168, 1, 1)),
    }
}

/// Returns the settings, with `WIFI_NAME` and `WIFI_PASSWORD`, if the image was built with a key.
pub(crate) fn built_in(medium: Medium) -> Option<Setup> {
    SECRET?;
    Some(match medium {
        Medium::Ethernet => Setup { settings: settings(ETHERNET), wifi: None },
        Medium::Wifi => {
            let (name, password) = (option_env!("WIFI_NAME")?, option_env!("WIFI_PASSWORD")?);
            let wifi = Wifi { name: name.try_into().ok()?, password: password.try_into().ok()? };
            Setup { settings: settings(WIFI), wifi: Some(wifi) }
        }
    })
}

#[allow(clippy::indexing_slicing, clippy::panic, reason = "it runs in the compiler")]
const fn secret() -> [u8; KEY_SIZE] {
    let Some(digits) = SECRET else { return *b"an example, not a secret, 32 b !" };
    assert!(digits.len() == 2 * KEY_SIZE, "BOARD_KEY must have 64 digits");
    let (mut secret, mut index) = ([0; KEY_SIZE], 0);
    while index < KEY_SIZE {
        let pair = digits.split_at(2 * index).1.split_at(2).0;
        let Ok(byte) = u8::from_str_radix(pair, 16) else { panic!("BOARD_KEY must be hexadecimal") };
        secret[index] = byte;
        index += 1;
    }
    secret
}
