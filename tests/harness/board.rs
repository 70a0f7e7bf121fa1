//! An emulated board that runs the firmware of `node-mcu`, and the cluster that it belongs to.

use std::{
    fmt::Write as _,
    fs,
    io::{Read as _, Write as _},
    net::SocketAddr,
    os::unix::{fs::OpenOptionsExt as _, net::UnixStream},
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::Duration,
};

use sha2::{Digest as _, Sha256};
use symphony_raft::{ClusterId, Key, KeyRing, Member, MemberKind, NodeId, Timing};
use symphony_test_support::{PATIENCE, free_port, wait_until};

use crate::servers::process::Process;

/// The script that starts the emulator and decodes the log.
const RUN_QEMU: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../node-mcu/run-qemu");

const TARGET: &str = "thumbv7m-none-eabi";

/// The port of the board on its own network.
const BOARD_PORT: u16 = 7400;

/// The addresses of the board and of this machine's loopback on QEMU's user network.
const BOARD_ADDRESS: &str = "10.0.2.15";
const HOST_ADDRESS: &str = "10.0.2.2";

/// The id of the board in every cluster.
pub const BOARD: u16 = 3;

/// Returns the programs that an emulated board needs.
#[must_use]
pub fn programs() -> Vec<&'static str> {
    let sysroot = Command::new("rustc").args(["--print", "sysroot"]).output().expect("rustc").stdout;
    let libraries = Path::new(String::from_utf8_lossy(&sysroot).trim()).join("lib/rustlib");
    let has_core = libraries.join(TARGET).is_dir() || libraries.join("src").is_dir();
    let toolchain: &[_] = if has_core { &[] } else { &["/usr/bin/rustc", "/usr/bin/cargo"] };
    [&["qemu-system-arm", "defmt-print"], toolchain].concat()
}

/// The configuration of a cluster.
#[derive(Clone, Debug)]
pub struct BoardCluster {
    /// Its name.
    pub name: String,
    /// The members, and the port of each on this machine's loopback.
    pub members: Vec<(Member, u16)>,
    /// The timing of elections.
    pub timing: Timing,
    /// The board joins the other members, instead of founding the cluster with them.
    pub board_joins: bool,
    key: [u8; 32],
}

impl BoardCluster {
    /// Returns a cluster with these members on free ports. Timeouts are long, because a busy machine delays heartbeats.
    #[must_use]
    pub fn new(name: &str, members: &[Member]) -> Self {
        let timing = Timing {
            heartbeat_interval: symphony_raft::Duration::from_millis(300),
            election_timeout_min: symphony_raft::Duration::from_millis(3000),
            election_timeout_max: symphony_raft::Duration::from_millis(6000),
            clock_drift_max_percent: 1,
        };
        let members = members.iter().map(|member| (*member, free_port())).collect();
        Self { name: name.to_owned(), members, timing, board_joins: false, key: rand::random() }
    }

    /// Returns the cluster with other election timeouts in milliseconds, and a tenth of the shortest as heartbeat
    /// interval.
    #[must_use]
    pub fn with_timeouts(mut self, min_ms: u64, max_ms: u64) -> Self {
        self.timing.heartbeat_interval = symphony_raft::Duration::from_millis(min_ms / 10);
        self.timing.election_timeout_min = symphony_raft::Duration::from_millis(min_ms);
        self.timing.election_timeout_max = symphony_raft::Duration::from_millis(max_ms);
        self
    }

    /// Returns the id of the cluster.
    #[must_use]
    pub fn id(&self) -> ClusterId {
        let hash: [u8; 32] = Sha256::digest(&self.name).into();
        ClusterId(*hash.first_chunk().unwrap())
    }

    /// Returns the keys.
    #[must_use]
    pub fn keys(&self) -> KeyRing {
        KeyRing::new(Key::new(1, self.key))
    }

    /// Writes the key file of a Linux node.
    pub fn write_keys(&self, path: &Path) {
        let mut file = fs::OpenOptions::new().create(true).write(true).truncate(true).mode(0o600).open(path).unwrap();
        writeln!(file, "send 1 {}", hex::encode(self.key)).unwrap();
    }

    /// Returns the address of a member on this machine.
    ///
    /// # Panics
    /// If there is no member with this id.
    #[must_use]
    pub fn address(&self, id: u16) -> SocketAddr {
        let (_, port) = self.members.iter().find(|(member, _)| member.id == NodeId(id)).expect("a member");
        SocketAddr::from(([127, 0, 0, 1], *port))
    }

    /// Returns the members as in `node.members`, a setting of Linux nodes.
    #[must_use]
    pub fn members_toml(&self) -> String {
        let members = self.members.iter().map(|(member, port)| {
            let (id, priority, kind) = (member.id.0, member.priority, kind(member.kind));
            format!("{{ id = {id}, address = \"127.0.0.1:{port}\", kind = \"{kind}\", priority = {priority} }}")
        });
        format!("[{}]", members.collect::<Vec<_>>().join(", "))
    }

    /// Returns the contents of `board.conf`.
    fn board_conf(&self) -> String {
        let Timing { heartbeat_interval, election_timeout_min, election_timeout_max, .. } = self.timing;
        let mut text = format!(
            "cluster = {}\nsend = 1 {}\nid = {BOARD}\nprefix_length = 24\ngateway = {HOST_ADDRESS}\nheartbeat_ms = {}\nelection_timeout_ms = {} {}\nprovision = yes\n",
            hex::encode(self.id().0),
            hex::encode(self.key),
            heartbeat_interval.as_millis(),
            election_timeout_min.as_millis(),
            election_timeout_max.as_millis()
        );
        if self.board_joins {
            text.push_str("join = yes\n");
        }
        for (member, port) in &self.members {
            let (id, kind, priority) = (member.id.0, kind(member.kind), member.priority);
            let address = match id {
                BOARD => format!("{BOARD_ADDRESS}:{BOARD_PORT}"),
                ABSENT => format!("{ABSENT_ADDRESS}:{BOARD_PORT}"),
                _ => format!("{HOST_ADDRESS}:{port}"),
            };
            writeln!(text, "member = {id} {kind} {priority} {address}").unwrap();
        }
        text
    }
}

/// The id of a member that is switched off. For the board, its address is on the same network, and nobody answers
/// there.
pub const ABSENT: u16 = 4;
const ABSENT_ADDRESS: &str = "10.0.2.99";

fn kind(kind: MemberKind) -> &'static str {
    match kind {
        MemberKind::Voter => "voter",
        MemberKind::Witness => "witness",
        // A list of settings has no other kinds.
        _ => "observer",
    }
}

/// An emulated board. It is switched off when dropped.
#[derive(Debug)]
pub struct Board {
    process: Process,
    folder: PathBuf,
}

impl Board {
    /// Starts the board whose flash is in `folder`, or a new one if there is none.
    #[must_use]
    pub fn start(folder: &Path, cluster: &BoardCluster) -> Self {
        let folder = folder.join("board");
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("board.conf"), cluster.board_conf()).unwrap();
        let port = cluster.address(BOARD).port().to_string();
        let process = Process::start(Command::new(RUN_QEMU).arg(&folder).arg(port), folder.join("log"));
        let mut board = Self { process, folder };
        board.wait_for("its start", |log| log.contains(" starts in "));
        board
    }

    /// Returns the decoded log.
    #[must_use]
    pub fn log(&self) -> String {
        self.process.log()
    }

    /// Waits until `found` returns `true` for the log.
    ///
    /// # Panics
    /// If that does not happen within [`PATIENCE`], or the emulator ends before.
    pub fn wait_for(&mut self, what: &str, found: impl Fn(&str) -> bool) {
        let mut comes = false;
        let _ = wait_until(|| {
            let has_ended = self.process.ended().is_some();
            comes = found(&self.log());
            comes || has_ended
        });
        assert!(comes, "{what}: not in the log of the board:\n{}", self.log());
    }

    /// Returns the leader that the board logged last, and its term.
    #[must_use]
    pub fn leader(&self) -> Option<(u64, u16)> {
        let log = self.log();
        let told =
            log.lines().rev().find_map(|line| line.split_once("LeaderChanged { term: Term(")).map(|told| told.1)?;
        let (term, rest) = told.split_once(')')?;
        let (_, leader) = rest.split_once("NodeId(")?;
        Some((term.parse().ok()?, leader.split_once(')')?.0.parse().ok()?))
    }

    /// Returns the term and the boot that the board read from flash at each start.
    #[must_use]
    pub fn starts(&self) -> Vec<(u64, u64)> {
        let number = |text: &str| text.split_once(')')?.0.parse().ok();
        let log = self.log();
        let starts = log.lines().filter_map(|line| line.split_once(" starts in Term(")?.1.split_once("after Boot("));
        starts.filter_map(|(term, boot)| Some((number(term)?, number(boot)?))).collect()
    }

    /// Resets the board, and waits until it has started again.
    pub fn reset(&mut self) {
        let starts = self.starts().len();
        self.tell_emulator("system_reset");
        self.wait_for_start_after(starts);
    }

    /// Makes the processor jump to an invalid address, and waits until the watchdog has restarted the board.
    pub fn crash(&mut self) {
        let starts = self.starts().len();
        let socket = self.folder.join("debugger");
        self.tell_emulator(&format!("gdbserver unix:{},server,nowait", socket.display()));
        let mut debugger = UnixStream::connect(&socket).expect("the emulator's debugger");
        // GDB's remote protocol: continue at an address without memory.
        let command = "cf0000000";
        let sum = command.bytes().fold(0_u8, u8::wrapping_add);
        write!(debugger, "+${command}#{sum:02x}").expect("the debugger reads the command");
        self.wait_for_start_after(starts);
        // After its receive buffer was full, QEMU's Ethernet controller receives nothing until the emulation is paused
        // once.
        self.tell_emulator("stop");
        self.tell_emulator("cont");
    }

    /// Presses the button SELECT for a second, twice: the emulated button counts as down until it was released once.
    pub fn press_select(&self) {
        for _ in 0..2 {
            self.tell_emulator("sendkey ctrl 1000");
        }
    }

    /// Samples the emulator 100 times, and returns how often all its threads slept. A thread that waits for a busy
    /// processor does not sleep.
    #[must_use]
    pub fn percent_asleep(&self) -> usize {
        let answer = self.tell_emulator("info cpus");
        let id = answer.split_once("thread_id=").and_then(|(_, rest)| rest.split_whitespace().next()).expect(&answer);
        let is_asleep = || {
            thread::sleep(Duration::from_millis(7));
            let mut threads = fs::read_dir(format!("/proc/{id}/task")).expect("the emulator runs").flatten();
            threads.all(|thread| fs::read_to_string(thread.path().join("stat")).is_ok_and(|stat| stat.contains(") S ")))
        };
        (0..100).filter(|_| is_asleep()).count()
    }

    /// Runs a command on the emulator's console, and returns its output.
    fn tell_emulator(&self, line: &str) -> String {
        let mut monitor = UnixStream::connect(self.folder.join("monitor")).expect("the emulator's console");
        monitor.set_read_timeout(Some(PATIENCE)).unwrap();
        writeln!(monitor, "{line}").unwrap();
        // The second prompt follows the output of the command.
        let (mut answer, mut part) = (String::new(), [0; 256]);
        while answer.matches("(qemu)").count() < 2 {
            let length = monitor.read(&mut part).expect("an answer of the emulator's console");
            assert!(length > 0, "the emulator closed its console after `{line}`: {answer}");
            answer.push_str(&String::from_utf8_lossy(&part[..length]));
        }
        answer
    }

    fn wait_for_start_after(&mut self, starts: usize) {
        self.wait_for("another start", |log| log.matches(" starts in ").count() > starts);
    }
}
