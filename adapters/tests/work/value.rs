//! The leader leaves a value to its successor.

use symphony_adapters::driver::DriverError;
use symphony_raft::{Command, ValueError};
use symphony_test_support::{in_time, until};
use tokio::sync::mpsc;

use crate::cluster::{Cluster, TIMEOUT};

const SET_POINT: &[u8] = b"42 bar";

#[tokio::test]
async fn a_value_that_is_written_in_the_first_moment_of_a_lease_reaches_the_successor() {
    let mut cluster = Cluster::without_calls(3, TIMEOUT / 5).await;
    let (sender, mut runs) = mpsc::unbounded_channel();
    for (id, driver) in &cluster.drivers {
        let node = *id;
        let commander = driver.commander();
        let writer = driver.commander();
        let status = driver.status();
        let sender = sender.clone();
        let work = async move |_| {
            let inherited = status.borrow().value.clone();
            let written = writer.write_value(SET_POINT).await;
            let _ = sender.send(Run { node, inherited, written });
        };
        tokio::spawn(async move { commander.while_leading(work).await });
    }

    let writer = loop {
        let run = in_time(runs.recv()).await.unwrap().unwrap();
        match run.written {
            Ok(()) => break run.node,
            // A busy machine can end a leadership at any moment.
            Err(DriverError::Value(ValueError::NotLeader | ValueError::Unconfirmed)) => {}
            Err(error) => panic!("{error}"),
        }
    };
    cluster.kill(writer).await;

    let successor = in_time(runs.recv()).await.unwrap().unwrap();
    assert_eq!(successor.inherited, SET_POINT);
}

#[tokio::test]
async fn a_follower_refuses_to_write_the_value() {
    let cluster = Cluster::without_calls(3, TIMEOUT / 5).await;
    let follower = &cluster.drivers[&1];
    follower.command(Command::Pause).await.unwrap();
    until("another leader", async || cluster.status(1).leader.is_some_and(|leader| leader.0 != 1)).await;

    let result = follower.commander().write_value(SET_POINT).await;
    assert!(matches!(result, Err(DriverError::Value(ValueError::NotLeader))), "{result:?}");
    assert_eq!(cluster.status(1).value, b"");
}

struct Run {
    node: u16,
    /// The value with which the work has started.
    inherited: Vec<u8>,
    written: Result<(), DriverError>,
}
