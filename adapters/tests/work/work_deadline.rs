//! A time that the driver has told the work holds, unless the work ends in order.

use std::{
    future::pending,
    sync::{Arc, Mutex, OnceLock},
    time::{Duration, Instant},
};

use symphony_adapters::driver::Leadership;
use symphony_raft::Command;
use symphony_test_support::until;

use crate::cluster::{Cluster, ERROR_TEXT, TIMEOUT};

#[tokio::test]
async fn a_work_deadline_holds_after_an_error() {
    expect_work_deadline_to_hold(Ending::Error).await;
}

#[tokio::test]
async fn a_work_deadline_holds_after_a_panic() {
    expect_work_deadline_to_hold(Ending::Panic).await;
}

#[tokio::test]
async fn a_work_deadline_holds_after_a_dropped_call_of_try_while_leading() {
    expect_work_deadline_to_hold(Ending::DroppedCall).await;
}

#[tokio::test]
async fn a_work_deadline_holds_after_a_dropped_call_of_while_leading() {
    expect_work_deadline_to_hold(Ending::DroppedPlainCall).await;
}

#[tokio::test]
async fn a_work_deadline_holds_after_the_command_to_release_the_lease() {
    expect_work_deadline_to_hold(Ending::ReleaseLease).await;
}

/// A busy machine can delay any one move. So the work keeps failing until a move is faster than the lease.
#[tokio::test]
async fn work_that_never_asked_moves_before_its_lease_is_over() {
    let cluster = Cluster::without_calls(3, TIMEOUT / 2).await;
    let runs = Arc::new(Mutex::new(Vec::new()));
    for (id, driver) in &cluster.drivers {
        let node = *id;
        let commander = driver.commander();
        let status = driver.status();
        let runs = Arc::clone(&runs);
        let work = async move |_| {
            // The status promises nothing.
            runs.lock().unwrap().push(Run::new(node, || status.borrow().lease?.remaining()));
            Err(ERROR_TEXT)
        };
        tokio::spawn(async move { commander.try_while_leading(work).await });
    }

    let is_fast = |pair: &[Run]| pair[0].node != pair[1].node && pair[1].began_at < pair[0].lease_end;
    until("a fast move", async || runs.lock().unwrap().windows(2).any(is_fast)).await;
}

/// How the first work ends.
#[derive(Clone, Copy, PartialEq)]
enum Ending {
    Error,
    Panic,
    DroppedCall,
    DroppedPlainCall,
    ReleaseLease,
}

#[derive(Clone, Copy)]
struct Run {
    node: u16,
    began_at: Instant,
    lease_end: Instant,
}

impl Run {
    fn new(node: u16, read_lease: impl FnOnce() -> Option<Duration>) -> Self {
        let began_at = Instant::now();
        Self { node, began_at, lease_end: began_at + read_lease().unwrap_or_default() }
    }
}

/// The first work, and the first on another node.
#[derive(Default)]
struct Runs {
    first: OnceLock<Run>,
    successor: OnceLock<Run>,
}

async fn expect_work_deadline_to_hold(ending: Ending) {
    let mut cluster = Cluster::without_calls(3, TIMEOUT / 5).await;
    let runs = Arc::new(Runs::default());
    for id in 1..=3 {
        begin_call(&mut cluster, id, ending, Arc::clone(&runs));
    }

    let first = until("the first work", async || runs.first.get().copied()).await;
    let driver = &cluster.drivers[&first.node];
    match ending {
        Ending::Error | Ending::Panic => {}
        Ending::DroppedCall => cluster.drop_call(first.node),
        // The last two are no failures, so only a pause moves the leadership.
        Ending::DroppedPlainCall => {
            cluster.drop_call(first.node);
            driver.command(Command::Pause).await.unwrap();
        }
        Ending::ReleaseLease => {
            driver.command(Command::Pause).await.unwrap();
            driver.command(Command::ReleaseLease).await.unwrap();
        }
    }

    let successor = until("the successor", async || runs.successor.get().copied()).await;
    assert!(successor.began_at >= first.lease_end, "{:?} too early", first.lease_end - successor.began_at);
}

fn begin_call(cluster: &mut Cluster, node: u16, ending: Ending, runs: Arc<Runs>) {
    let commander = cluster.drivers[&node].commander();
    let call = async move {
        let result = if ending == Ending::DroppedPlainCall {
            commander.while_leading(async move |lease| work(node, ending, &runs, lease).await.unwrap()).await
        } else {
            commander.try_while_leading(async move |lease| work(node, ending, &runs, lease).await).await
        };
        result.unwrap_err()
    };
    cluster.calls.insert(node, tokio::spawn(call));
}

async fn work(node: u16, ending: Ending, runs: &Runs, lease: Leadership) -> Result<(), &'static str> {
    let run = Run::new(node, || lease.remaining());
    if runs.first.get_or_init(|| run).node != node {
        runs.successor.get_or_init(|| run);
    }

    match ending {
        Ending::Error => Err(ERROR_TEXT),
        Ending::Panic => panic!("{ERROR_TEXT}"),
        Ending::DroppedCall | Ending::DroppedPlainCall | Ending::ReleaseLease => pending().await,
    }
}
