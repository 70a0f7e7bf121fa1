//! Measures the core's time, allocations, messages, bytes and memory. With the feature `peers`, the same run measures
//! two other Raft crates.
//!
//! ```text
//! cargo run --release -p symphony-sim --features peers --bin bench-core -- --json
//! ```
//!
//! - `heartbeat`: a follower handles a heartbeat and builds the reply, both as values.
//! - `heartbeat_bytes`: the same with encrypted datagrams, and `heartbeat_cycle` with all that a program does after
//!   one. `heartbeat_cipher`: the cipher's library decrypts and encrypts the same bytes, and nothing else happens.
//! - `reply_cycle`: a leader with a lease handles the datagram of a reply, with all that a host does after it.
//! - `tick`, `tick_bytes`: a leader's timer ends, and a heartbeat to each peer comes out, as types or as datagrams.
//! - `refuse_*`: a forged datagram: of another session, sender or cluster, with an old counter or an unknown key, or a
//!   handshake beyond the rate limit.
//! - `election`: a cold cluster in memory until every node knows who leads; see the module `cluster`.
//!
//! All libraries run with pre-vote, and raft-rs with check-quorum, as this core always does. The cases take turns, and
//! the figures are medians over many short rounds with the quickest beside them; on a busy machine compare those.

#![allow(clippy::unwrap_used, missing_docs, unreachable_pub, reason = "a bench, not a library")]

mod allocator;
mod cluster;
mod measure;
#[cfg(feature = "peers")]
mod raft_io;
#[cfg(feature = "peers")]
mod raft_rs;
mod report;
mod symphony;

use std::time::Duration;

use clap::Parser;

use measure::{Case, measure};
use report::{Figure, Report, Sized};

#[global_allocator]
static ALLOCATOR: allocator::Counting = allocator::Counting;

/// Measures what the core costs, and with the feature `peers` two other Raft crates beside it.
#[derive(Parser)]
struct Arguments {
    /// Print one JSON object instead of tables.
    #[arg(long)]
    json: bool,
    /// Rounds, of which the median is taken.
    #[arg(long, default_value_t = 41)]
    rounds: usize,
    /// How long each case runs in each round, milliseconds.
    #[arg(long, default_value_t = 4)]
    batch_ms: u64,
    /// Sizes of the cluster; any of 3, 5, 9, 31 and 63.
    #[arg(long, value_delimiter = ',', default_value = "3,5,9,31,63", value_parser = parse_members)]
    members: Vec<usize>,
    /// Run only this case of the core, 10,000 times and without a report, for instruction counters.
    #[arg(long)]
    only: Option<String>,
}

/// Bytes of one kind of message.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Wired {
    pub kind: &'static str,
    /// With sender and receiver, without the overhead of encryption.
    pub message_bytes: usize,
    /// The whole datagram, if the library builds one.
    pub datagram_bytes: Option<usize>,
}

/// The memory of an idle node.
#[derive(Clone, Copy, Debug, serde::Serialize)]
pub struct Memory {
    /// The node's own size, bytes.
    pub size: usize,
    /// Its heap memory, bytes.
    pub heap: usize,
    /// Allocations during its creation.
    pub allocations: u64,
}

impl Memory {
    fn of<T>(make: impl Fn() -> T) -> Self {
        let (bytes, allocations) = (allocator::bytes_live(), allocator::allocations());
        let node = make();
        let heap = usize::try_from(allocator::bytes_live() - bytes).unwrap_or(0);
        let allocations = allocator::allocations() - allocations;
        drop(node);
        Self { size: size_of::<T>(), heap, allocations }
    }
}

/// Calls a function with the number of peers as a constant.
macro_rules! of_size {
    ($members:expr, $($function:ident)::+) => {
        match $members {
            3 => $($function)::+::<2>(),
            5 => $($function)::+::<4>(),
            9 => $($function)::+::<8>(),
            31 => $($function)::+::<30>(),
            63 => $($function)::+::<62>(),
            other => unreachable!("`parse_members` refuses the size {other}"),
        }
    };
}

fn main() {
    let arguments = Arguments::parse();
    if let Some(what) = &arguments.only {
        let mut cases = of_size!(arguments.members[0], symphony::cases);
        let case = cases.iter_mut().find(|case| case.what == what).expect("a case");
        (case.run)(10_000);
        return;
    }
    let mut report = Report { wire: vec![(symphony::NAME, symphony::wire())], ..Report::default() };
    #[cfg(feature = "peers")]
    report.wire.extend([(raft_io::NAME, raft_io::wire()), (raft_rs::NAME, raft_rs::wire())]);
    for members in &arguments.members {
        report.sizes.push(one_size(*members, &arguments));
    }
    report.print(arguments.json);
}

/// Accepts only the sizes that `of_size!` is compiled for.
fn parse_members(text: &str) -> Result<usize, &'static str> {
    match text.parse() {
        Ok(members @ (3 | 5 | 9 | 31 | 63)) => Ok(members),
        _ => Err("the supported sizes are 3, 5, 9, 31 and 63"),
    }
}

fn one_size(members: usize, arguments: &Arguments) -> Sized {
    let mut cases: Vec<Case> = of_size!(members, symphony::cases);
    #[cfg(feature = "peers")]
    cases.extend(raft_io::cases(members).into_iter().chain(raft_rs::cases(members)));
    let costs = measure(&mut cases, arguments.rounds, Duration::from_millis(arguments.batch_ms));
    let figures = cases.iter().zip(costs).map(|(case, cost)| Figure { library: case.library, what: case.what, cost });
    let mut sized = Sized { members, figures: figures.collect(), ..Sized::default() };
    sized.memory.push((symphony::NAME, of_size!(members, memory_of_core)));
    sized.memory.push((symphony::ELECTION, of_size!(members, memory_of_election)));
    sized.handshakes = Some(of_size!(members, symphony::handshakes));
    sized.tolls.push((symphony::NAME, of_size!(members, toll_of_core)));
    #[cfg(feature = "peers")]
    {
        sized.memory.push((raft_io::NAME, raft_io::memory(members)));
        sized.memory.push((raft_rs::NAME, raft_rs::memory(members)));
        sized.tolls.push((raft_io::NAME, cluster::toll(raft_io::cluster(members))));
        sized.tolls.push((raft_rs::NAME, cluster::toll(raft_rs::cluster(members))));
    }
    sized
}

fn memory_of_core<const PEERS: usize>() -> Memory {
    symphony::memory::<PEERS>()
}

fn memory_of_election<const PEERS: usize>() -> Memory {
    symphony::typed::memory::<PEERS>()
}

fn toll_of_core<const PEERS: usize>() -> cluster::Toll {
    cluster::toll(symphony::typed::cluster::<PEERS>())
}
