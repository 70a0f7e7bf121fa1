//! The outbox, emptied by the manager into a real SMTP server.

use std::time::Duration;

use libtest_mimic::Trial;
use symphony_adapters::{
    broker,
    http::{Bearer, Health},
    smtp::{MailSettings, Mailer},
    tls::Tls,
};
use symphony_config as config;
use symphony_manager::ManagerRole;
use symphony_model::records::{ClaimedMail, Counts, MailOutcome, NewMail};
use symphony_test_support::until;
use symphony_tests::{
    database::{Database, leader},
    servers::smtp::SmtpServer,
};
use tempfile::TempDir;
use tokio::{net::TcpListener, task::JoinHandle};
use tokio_util::sync::CancellationToken;

use crate::servers::smtp::smtp;

/// Mails in the outbox at the start, besides the one about the new leader.
const MAILS: usize = 6;

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        smtp("outbox::a_burst_leaves_as_one_digest", a_burst_leaves_as_one_digest),
        smtp("outbox::mails_that_nobody_will_ever_take_are_dead_one_by_one_and_seen", dead_mails),
        smtp("outbox::what_a_server_does_not_take_yet_waits_and_is_not_lost", waiting_mails),
    ]
}

async fn a_burst_leaves_as_one_digest(smtp: SmtpServer) {
    let outbox = Outbox::start(format!("smtp://{}", smtp.address()), &["ops@example.org"]).await;
    outbox.settles_at(Counts { mails_sent: 7, ..Counts::default() }).await;
    let received = smtp.received();
    assert_eq!(received.len(), 1, "{received:?}");
    assert!(received[0].contains("\r\nSubject: Node 1 leads in term 1 and 6 more\r\n"), "{}", received[0]);
    for number in 0..MAILS {
        assert!(received[0].contains(&format!("Mail {number}")), "{}", received[0]);
        assert!(received[0].contains(&format!("Text {number}")), "{}", received[0]);
    }
    outbox.stop().await;
}

async fn dead_mails(smtp: SmtpServer) {
    let outbox = Outbox::start(format!("smtp://{}", smtp.address()), &["data-554@example.org"]).await;
    outbox.settles_at(Counts { mails_dead: 7, ..Counts::default() }).await;
    assert!(smtp.received().is_empty());
    outbox.stop().await;
}

async fn waiting_mails(smtp: SmtpServer) {
    let outbox = Outbox::start(format!("smtp://{}", smtp.address()), &["data-451@example.org"]).await;
    until("trouble with the mail server", async || outbox.trouble().filter(|detail| detail.contains("451"))).await;
    assert_eq!(outbox.database.counts().await.unwrap(), Counts { mails_waiting: 7, ..Counts::default() });
    let (database, _folder) = outbox.stop().await;
    // Act as another manager whose server accepts the mails. It must get the same digest.
    let digest = until("the digest to be due", || async {
        database.claim_digest(&leader(1, 1).token, 1, 100, Duration::ZERO).await.unwrap()
    })
    .await;
    assert_eq!(digest.mails.len(), 7);
    assert!(digest.mails[0].attempts >= 1, "{digest:?}");
    database.settle_digest(&digest, &MailOutcome::Sent).await.unwrap();
    assert_eq!(database.counts().await.unwrap().mails_sent, 7);
}

/// A manager that only sends mails.
pub(crate) struct Outbox {
    pub(crate) database: Database,
    health: Health,
    shutdown: CancellationToken,
    manager: JoinHandle<()>,
    folder: TempDir,
}

impl Outbox {
    pub(crate) async fn start(url: String, to: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let database = Database::open(&sqlite(&folder, "symphony.db")).await.unwrap();
        let leader = leader(1, 1);
        database.promote(&leader).await.unwrap();
        for number in 0..MAILS {
            let (key, subject) = (format!("mail-{number}"), format!("Mail {number}"));
            let mail = NewMail { key, subject, body: format!("Text {number}\n") };
            database.enqueue_mail(&leader.token, &mail).await.unwrap();
        }
        Self::resume(database, folder, url, to).await
    }

    /// Starts a manager on an outbox that exists.
    pub(crate) async fn resume(database: Database, folder: TempDir, url: String, to: &[&str]) -> Self {
        let mailer = Mailer::new(
            &MailSettings {
                url,
                from: "symphony@example.org".into(),
                to: to.iter().map(|to| (*to).to_owned()).collect(),
                timeout: MailSettings::TIMEOUT,
            },
            &Tls::new(None).unwrap(),
            None,
        );
        let (health, shutdown) = (Health::new(), CancellationToken::new());
        let manager = ManagerRole {
            own_nodes: Vec::new(),
            config: config::Config::default(),
            fetches_files: false,
            fetchers: None,
            leader_api: symphony::tracker::leader_api,
            broker: broker::open(&sqlite(&folder, "queue.db"), "items", None, &Tls::new(None).unwrap()).await.unwrap(),
            database: database.clone().into(),
            mailer: Some(mailer.unwrap()),
            bearer: Bearer::new("token-of-the-outbox").unwrap(),
            tls: Tls::new(None).unwrap(),
            health: health.clone(),
            fault_mails: tokio::sync::broadcast::Sender::new(1),
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stop = shutdown.clone();
        let manager = tokio::spawn(async move { manager.run(listener.into(), stop).await.unwrap() });
        Self { database, health, shutdown, manager, folder }
    }

    /// Returns what the manager reports of the mail server.
    pub(crate) fn trouble(&self) -> Option<String> {
        self.health.report().dependencies.into_iter().find(|dependency| dependency.name == "mail")?.detail
    }

    pub(crate) async fn mark_as_sent(&self, id: i64) {
        let mail = NewMail { key: String::new(), subject: String::new(), body: String::new() };
        self.database.settle_mail(&ClaimedMail { id, mail, attempts: 0, claim: 0 }, &MailOutcome::Sent).await.unwrap();
    }

    pub(crate) async fn settles_at(&self, expected: Counts) {
        until("the mails to be settled", || async {
            (self.database.counts().await.unwrap() == expected).then_some(())
        })
        .await;
    }

    pub(crate) async fn stop(self) -> (Database, TempDir) {
        self.shutdown.cancel();
        self.manager.await.unwrap();
        (self.database, self.folder)
    }
}

fn sqlite(folder: &TempDir, name: &str) -> String {
    format!("sqlite:{}", folder.path().join(name).display())
}
