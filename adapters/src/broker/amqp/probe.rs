//! Finds out whether the messages of publishers reach the queue. A consumer would only see an empty queue.

use std::{convert::Infallible, time::Duration};

use lapin::{
    BasicProperties, Connection,
    options::{BasicPublishOptions, ConfirmSelectOptions},
};
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

use super::{
    REPLY_TIMEOUT,
    link::{Link, OpenConnection},
    topology::{ACCESS_REFUSED, Topology, code},
};
use crate::finding::Flaw;

/// What to do while RabbitMQ blocks publishers.
pub(super) const BLOCKED_REMEDY: &str =
    "Free memory or disk space on the nodes that `rabbitmq-diagnostics alarms` names.";

/// Time between two probes.
const EVERY: Duration = Duration::from_secs(5);
/// Time between checks whether RabbitMQ blocks the connection.
const BLOCKED_INTERVAL: Duration = Duration::from_millis(50);

/// Keeps `found` up to date, until dropped. Nothing else may use `link`, because an alarm blocks it.
pub(super) async fn run(link: &Link, topology: &Topology, found: &watch::Sender<Option<Flaw>>) -> Infallible {
    loop {
        let open = link.connected().await;
        let mut probe = Probe { open: &open, topology, may_publish: true, binding_flaw: None };
        while open.is_open() {
            found.send_replace(probe.find_flaw().await);
            sleep(EVERY).await;
        }
        // The health of the broker tells of a lost connection.
        found.send_replace(None);
    }
}

/// Publishes a message that reaches no queue, because no queue has the empty name. RabbitMQ tells of an alarm only on
/// connections that publish.
pub(super) async fn publish_unroutable(connection: &Connection) -> Result<(), lapin::Error> {
    let channel = connection.create_channel().await?;
    channel.confirm_select(ConfirmSelectOptions::default()).await?;
    let options = BasicPublishOptions::default();
    let confirmed = channel.basic_publish("".into(), "".into(), options, b"-", BasicProperties::default()).await?;
    confirmed.await?;
    // RabbitMQ may confirm the message before it says that it blocks the connection.
    channel.close(200, "done".into()).await
}

/// Waits until RabbitMQ blocks the connection.
pub(super) async fn blocked(connection: &Connection) {
    while !connection.status().blocked() {
        sleep(BLOCKED_INTERVAL).await;
    }
}

/// The probes on one connection.
struct Probe<'a> {
    open: &'a OpenConnection,
    topology: &'a Topology,
    /// False after the first refusal, because RabbitMQ logs each.
    may_publish: bool,
    binding_flaw: Option<Flaw>,
}

impl Probe<'_> {
    async fn find_flaw(&mut self) -> Option<Flaw> {
        let open = self.open;
        tokio::select! {
            biased;
            () = blocked(&open.connection) => {}
            _ = timeout(REPLY_TIMEOUT, self.bind_and_publish()) => {}
        }

        let alarm = open.why_blocked().map(|reason| Flaw { reason, remedy: BLOCKED_REMEDY.to_owned() });
        alarm.or_else(|| self.binding_flaw.clone())
    }

    async fn bind_and_publish(&mut self) {
        if let Ok(flaw) = self.topology.try_bind(&self.open.connection).await {
            self.binding_flaw = flaw;
        }
        if self.may_publish
            && let Err(error) = publish_unroutable(&self.open.connection).await
        {
            self.may_publish = code(&error) != Some(ACCESS_REFUSED);
        }
    }
}
