//! A manager's cycle after each observation: it sends the notice that is due, and remembers that it has.
//!
//! The database stores the reported faults, so that a restart repeats no notice. While it cannot, the manager keeps them in its
//! state file. All input and output goes through [`ReporterIo`], so the stories run this same cycle in virtual time.

use symphony_model::alert::Notice;
use tokio::sync::watch;

use super::{FaultLog, MailClaim, MailGrant, MailedFault, News, wording};

/// The log that a manager's tasks share. Each observation signals its receivers.
pub type SharedLog = watch::Sender<FaultLog>;

/// The surroundings of a [`Reporter`].
pub trait ReporterIo: Send {
    /// Returns the milliseconds since the Unix epoch.
    fn now_ms(&self) -> i64;

    /// Returns the reported faults that the database has; none if it does not answer.
    fn read_mailed(&mut self) -> impl Future<Output = Option<Vec<MailedFault>>> + Send;

    /// Stores the reported faults in the database, and returns whether that has succeeded.
    fn store_mailed(&mut self, mailed: &[MailedFault]) -> impl Future<Output = bool> + Send;

    /// Returns a web node's answer to a claim; none if no web node answers.
    fn claim(&mut self, claim: &MailClaim) -> impl Future<Output = Option<MailGrant>> + Send;

    /// Returns whether a notice can leave now.
    fn outlet(&self) -> Outlet;

    /// Sends the earlier notices that some receivers still lack, and then the `new` one. Returns whether any receiver has
    /// got the new one.
    fn send(&mut self, new: Option<&Notice>) -> impl Future<Output = bool> + Send;
}

/// Whether a manager can send notices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outlet {
    /// It has no mail server and no channel.
    Missing,
    /// All receivers have failed, and none may be tried again yet.
    Paused,
    /// A receiver may be tried.
    Open,
}

/// Sends the notices that the log has due, unless another manager does.
pub struct Reporter {
    log: SharedLog,
    /// Tells this run of the manager from others.
    name: String,
    /// Base URL of the pages.
    pages: Option<String>,
    /// Whether the faults of the database were read into the log at least once.
    is_restored: bool,
    /// Whether a fault, or the end of one, was reported and is not stored in the database yet.
    is_unsaved: bool,
}

impl Reporter {
    /// Returns the reporter of a manager that starts. `unsaved` are the faults in its state file.
    #[must_use]
    pub fn new(log: SharedLog, name: String, pages: Option<String>, unsaved: Vec<MailedFault>) -> Self {
        let reporter = Self { log, name, pages, is_restored: false, is_unsaved: !unsaved.is_empty() };
        reporter.edit_log(|log| log.restore(unsaved));
        reporter
    }

    /// Sends what is due, and stores what was sent.
    pub async fn run_cycle(&mut self, io: &mut impl ReporterIo) {
        self.read_database(io).await;
        self.send_due(io).await;

        // Before the database was read, this write would erase the faults that it has.
        if self.is_unsaved && self.is_restored {
            let mailed = self.log.borrow().mailed();
            self.is_unsaved = !io.store_mailed(&mailed).await;
        }
    }

    /// Returns the faults for the state file: the reported ones, as long as the database lacks them.
    #[must_use]
    pub fn unsaved(&self) -> Vec<MailedFault> {
        if self.is_unsaved { self.log.borrow().mailed() } else { Vec::new() }
    }

    /// Reads the reported faults from the database into the log: all of them at the start, and later only before a notice is
    /// due. Another manager may have sent that notice already.
    async fn read_database(&mut self, io: &mut impl ReporterIo) {
        // While the database lacks this manager's latest notice, the database may list a fault that has ended.
        if self.is_restored && (self.is_unsaved || self.log.borrow().due(io.now_ms()).is_empty()) {
            return;
        }
        let Some(mailed) = io.read_mailed().await else { return };

        if self.is_restored {
            self.edit_log(|log| log.adopt(mailed));
        } else {
            self.edit_log(|log| log.restore(mailed));
            self.is_restored = true;
        }
    }

    async fn send_due(&mut self, io: &mut impl ReporterIo) {
        match io.outlet() {
            Outlet::Missing => return self.edit_log(FaultLog::forget_ended),
            // A manager that cannot send must leave the claim to another one.
            Outlet::Paused => return,
            Outlet::Open => {}
        }

        let mut news = self.log.borrow().due(io.now_ms());
        let grant = self.claim(io, &news, false).await;
        self.edit_log(|log| log.hold_back(&mut news, &grant, io.now_ms()));

        let own: Vec<_> = news.iter().filter(|news| !grant.sent.contains(&news.fault.id)).cloned().collect();
        let notice = wording::notice(&own, self.pages.as_deref());
        let has_left = io.send(notice.as_ref()).await;
        if news.is_empty() || (notice.is_some() && !has_left) {
            return;
        }

        self.edit_log(|log| log.note_mail(&news, io.now_ms()));
        self.is_unsaved = true;
        self.claim(io, &own, true).await;
    }

    /// Returns which of the news other managers send. If no web node can tell, two notices are better than none.
    async fn claim(&self, io: &mut impl ReporterIo, news: &[News], is_sent: bool) -> MailGrant {
        if news.is_empty() {
            return MailGrant::default();
        }
        io.claim(&MailClaim::new(&self.name, news, is_sent)).await.unwrap_or_default()
    }

    /// Changes the log without a signal, because the reporter's task would wake itself.
    fn edit_log(&self, edit: impl FnOnce(&mut FaultLog)) {
        self.log.send_if_modified(|log| {
            edit(log);
            false
        });
    }
}
