//! Work that fails, panics, hangs or is dropped.

use std::future::pending;

use symphony_adapters::driver::EndCode;
use symphony_raft::{Alarm, WorkFailure};
use symphony_test_support::until;

use crate::cluster::{Cluster, ERROR_TEXT, Fault, TIMEOUT};

#[tokio::test]
async fn work_moves_after_an_error_and_after_a_panic() {
    let cluster = Cluster::new(3, TIMEOUT).await;
    for (fault, failure) in [(Fault::Error, WorkFailure::Error), (Fault::Panic, WorkFailure::Panic)] {
        let failing = cluster.worker().await;
        cluster.oracle().faults.insert(failing, fault);
        expect_move(&cluster, failing, failure).await;

        assert!(cluster.status(failing).reason.contains(ERROR_TEXT));
        let tenures = cluster.drivers[&failing].commander().tenures().await.unwrap();
        assert!(tenures.iter().any(|tenure| tenure.end_code == Some(EndCode::ProgramFailed)), "{tenures:?}");
    }
}

#[tokio::test]
async fn work_moves_when_its_call_is_dropped() {
    let cluster = Cluster::new(3, TIMEOUT).await;
    let first = cluster.worker().await;
    cluster.drop_call(first);
    expect_move(&cluster, first, WorkFailure::Dropped).await;
}

/// The oracle fails if the successor begins within the time that the hung work was promised.
#[tokio::test]
async fn an_expired_watchdog_lets_the_lease_of_hung_work_run_out() {
    let cluster = Cluster::new(3, TIMEOUT).await;
    let hung = cluster.worker().await;
    cluster.oracle().faults.insert(hung, Fault::Hang);

    let commander = cluster.drivers[&hung].commander();
    let second_work = commander.while_leading(async |_| {
        commander.feed_watchdog(TIMEOUT / 50).await.unwrap();
        pending::<()>().await;
    });
    tokio::select! {
        Err(error) = second_work => panic!("{error}"),
        () = expect_move(&cluster, hung, WorkFailure::Hung) => {}
    }
}

#[tokio::test]
async fn work_that_cannot_move_is_retried_with_a_backoff() {
    let timeout = TIMEOUT / 10;
    let cluster = Cluster::new(1, timeout).await;
    cluster.worker().await;
    cluster.oracle().faults.insert(1, Fault::Panic);
    let before = cluster.oracle().runs.len();
    until("two retries", async || cluster.oracle().runs.len() >= before + 2).await;
    cluster.oracle().faults.clear();
    cluster.worker().await;

    let runs = &cluster.oracle().runs;
    assert!(runs[before + 2].began_at - runs[before + 1].began_at >= 2 * timeout);
}

async fn expect_move(cluster: &Cluster, from: u16, failure: WorkFailure) {
    assert_ne!(cluster.worker().await, from);
    until("the alarm", async || cluster.status(from).alarms == [Alarm::WorkFailed(failure)]).await;

    let gap = cluster.oracle().gap;
    println!("{failure}: no work for {gap:?}");
    assert!(gap < 2 * TIMEOUT);
}
