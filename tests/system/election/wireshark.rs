//! The dissector of `contrib/symphony.lua`, on a capture of a running cluster.

use std::{net::UdpSocket, path::Path};

use libtest_mimic::Trial;
use symphony_raft::secure::{Envelope, HandshakeHeader, Header};
use symphony_test_support::wait_until;
use symphony_tests::{
    nodes::{IDS, NodeCluster},
    servers::{missing, process::Process, programs, trial},
    symphony::Symphony,
};

use crate::PROGRAM;

const DISSECTOR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../contrib/symphony.lua");

/// Fields of a datagram, in the order in which tshark is asked for them; the last one is the datagram itself.
const FIELDS: [&str; 16] = [
    "symphony.cipher",
    "symphony.kind",
    "symphony.key",
    "symphony.from",
    "symphony.to",
    "symphony.cluster",
    "symphony.from_session",
    "symphony.to_session",
    "symphony.counter",
    "symphony.salt",
    "symphony.boot",
    "symphony.answers",
    "symphony.ciphertext",
    "symphony.tag",
    "_ws.expert.message",
    "udp.payload",
];

/// Invalid datagrams: one with an unknown version, and one that is too short.
const STRANGE: &[u8] = &[0x95, 0x01];
const SHORT: &[u8] = &[0x10, 0x01];

/// Number of datagrams of each kind to capture and decrypt. One handshake can be enough for each of the three pairs.
const OF_EACH_KIND: usize = 3;

pub(crate) fn trials() -> Vec<Trial> {
    let needed: &[&str] = if may_capture() { &["tshark", "dumpcap"] } else { &["dumpcap with the right to capture"] };
    vec![trial("wireshark::every_field_of_a_running_cluster_is_told_as_it_was_sent", needed, every_field)]
}

fn may_capture() -> bool {
    if !missing(&["dumpcap"]).is_empty() {
        return false;
    }
    let interfaces = programs::command("dumpcap").arg("-D").output();
    interfaces.is_ok_and(|output| String::from_utf8_lossy(&output.stdout).lines().any(|line| line.contains(". lo")))
}

fn start_capture(file: &Path, ports: &[u16]) -> Process {
    let filter: Vec<_> = ports.iter().map(|port| format!("udp dst port {port}")).collect();
    let mut command = programs::command("dumpcap");
    command.args(["-q", "-P", "-i", "lo", "-f", &filter.join(" or "), "-w"]).arg(file);
    Process::start(&mut command, file.with_extension("log"))
}

/// Returns the fields that tshark shows for each datagram in the file.
fn dissect(file: &Path, ports: &[u16]) -> Vec<Vec<String>> {
    let ports: Vec<_> = ports.iter().map(u16::to_string).collect();
    let mut command = programs::command("tshark");
    command.arg("-r").arg(file).args(["-X", &format!("lua_script:{DISSECTOR}")]);
    command.args(["-o", &format!("symphony.ports:{}", ports.join(",")), "-T", "fields", "-E", "separator=|"]);
    command.args(FIELDS.iter().flat_map(|field| ["-e", field]));
    // The growing file may end in the middle of a datagram. tshark then prints the earlier ones and fails.
    let output = command.output().unwrap();
    let lines = String::from_utf8(output.stdout).unwrap();
    lines.lines().map(|line| line.split('|').map(str::to_owned).collect()).collect()
}

fn every_field() {
    let mut cluster = NodeCluster::new(PROGRAM);
    let ports = IDS.map(|id| cluster.port(id));
    let file = cluster.path("capture.pcap");
    let capture = start_capture(&file, &ports);
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let strangers = || {
        for stranger in [STRANGE, SHORT] {
            socket.send_to(stranger, ("127.0.0.1", ports[0])).unwrap();
        }
    };
    // Send datagrams until they show up, which proves that the capture has started.
    let captures = wait_until(|| {
        strangers();
        dissect(&file, &ports).len() >= 2
    });
    assert!(captures, "nothing is captured");
    for id in IDS {
        cluster.start(id);
    }
    let is_of = |kind: &'static str| move |row: &&Vec<String>| row[1] == kind && row[14].is_empty();
    let mut rows = Vec::new();
    let complete = wait_until(|| {
        rows = dissect(&file, &ports);
        ["0", "1", "2"].into_iter().all(|kind| rows.iter().filter(is_of(kind)).count() >= OF_EACH_KIND)
    });
    assert!(complete, "too few of a kind: {rows:?}");
    drop(capture);
    for row in &rows {
        check(row);
    }
    for (kind, name) in [("0", "message"), ("1", "handshake request"), ("2", "handshake reply")] {
        for row in rows.iter().filter(is_of(kind)).take(OF_EACH_KIND) {
            check_decoded(&cluster, row, name);
        }
    }
}

/// Compares what tshark shows with what the core reads.
fn check(row: &[String]) {
    let datagram = hex::decode(&row[15]).unwrap();
    let (first, shown) = (datagram[0], &row[..15]);
    assert_eq!((&shown[0], &shown[1]), (&(first >> 4).to_string(), &(first & 15).to_string()));
    if datagram == STRANGE || datagram == SHORT {
        let text = if datagram == STRANGE { "Another version" } else { "Shorter than" };
        assert!(shown[14].starts_with(text) && shown[2..14].iter().all(String::is_empty), "{row:?}");
        return;
    }
    let Envelope { header, handshake } = Envelope::read(&datagram).unwrap();
    let Header { kind: _, key_id, from, to, cluster_tag, from_session, to_session, counter } = header;
    let size = if handshake.is_some() { 36 } else { 20 };
    let (ciphertext, tag) = datagram[size..].split_last_chunk::<16>().unwrap();
    let of_handshake = |value: fn(&HandshakeHeader) -> String| handshake.as_ref().map(value).unwrap_or_default();
    let expected = [
        key_id.to_string(),
        from.0.to_string(),
        to.0.to_string(),
        hex::encode(cluster_tag),
        format!("0x{:08x}", from_session.0),
        format!("0x{:08x}", to_session.0),
        counter.to_string(),
        of_handshake(|header| hex::encode(header.salt)),
        of_handshake(|header| header.boot.0.to_string()),
        of_handshake(|header| header.answers.to_string()),
        hex::encode(ciphertext),
        hex::encode(tag),
        String::new(),
    ];
    assert_eq!(shown[2..], expected);
}

/// Decrypts a datagram with the sender's state if its counter is even, and with the receiver's otherwise.
fn check_decoded(cluster: &NodeCluster, row: &[String], kind: &str) {
    let Header { from, to, counter, .. } = Envelope::read(&hex::decode(&row[15]).unwrap()).unwrap().header;
    let state = format!("{}.state", if counter % 2 == 0 { from.0 } else { to.0 });
    let arguments = ["packet", "decode", &row[15], "--key-file", "1.keys", "--cluster", "symphony", "--state", &state];
    let mut decode = Symphony::start(PROGRAM, &cluster.path(""), "decode", arguments, &[]);
    decode.succeed();
    let text = decode.output();
    assert!(text.starts_with(&format!("kind            {kind}\n")), "{text}");
    let further = if kind == "message" { "\nterm " } else { "\nmembers digest " };
    assert!(text.contains(further) && text.contains(&format!("\ncounter         {counter}\n")), "{text}");
}
