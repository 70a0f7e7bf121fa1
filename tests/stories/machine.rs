//! A running `symphony serve` with its mail server and its clock, and the incidents that they suffer.
//!
//! The database is read only to learn when the program has done its work. The stories judge the API and the mails.

use std::{
    env, fs,
    path::{Path, PathBuf},
    time::Duration,
};

use rand::{SeedableRng as _, rngs::StdRng, seq::SliceRandom as _};
use sqlx::{SqlitePool, sqlite::SqlitePoolOptions};
use symphony_adapters::unix_time::now_ms;
use symphony_test_support::{PATIENCE, Wait, free_port, wait_until};
use symphony_tests::{
    mailbox::Mailbox,
    servers::{
        clock::{FakeClock, HOUR},
        missing,
    },
    symphony::Symphony,
};
use tempfile::TempDir;
use tokio::{task::block_in_place, time::sleep};

use crate::{Outcome, user::User};

const INCIDENTS_PER_MACHINE: usize = 4;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Counts the sites at the host `$1` whose check is asked for, due at the time `$2`, or not stored yet.
const OPEN_CHECKS: &str = "
    SELECT COUNT(*) FROM definitions
    LEFT JOIN turns ON turns.site = definitions.id
    LEFT JOIN sites ON sites.name = definitions.name
    WHERE kind = 'site' AND state = 'active' AND instr(body, $1) AND (
        served_at_ms IS NOT body ->> 'wanted_at_ms' OR due_at_ms <= $2 OR result_started_at_ms IS NOT started_at_ms)";

const UNSENT: &str = "SELECT (SELECT COUNT(*) FROM alerts) + (SELECT COUNT(*) FROM mails WHERE state = 'waiting')";

const BEING_SENT: &str = "SELECT COUNT(*) FROM mails WHERE state = 'waiting' AND claimed_until_ms > 0";

/// What happens to the machine after some steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Incident {
    Restart,
    Kill,
    /// The backup from before these steps comes back.
    Restore,
    /// The mail server, which was away during these steps, comes back.
    MailOutage,
    /// The clock steps by this many hours.
    ClockStep(i64),
    /// The clock steps so far that every product is due.
    NextWeek,
}

impl Incident {
    /// Returns the incidents of a machine. Without faketime, a restart replaces each step of the clock.
    pub(crate) fn from_seed(seed: u64) -> Vec<Self> {
        let mut all = vec![Self::Restart, Self::Kill, Self::Restore, Self::MailOutage];
        // Faketime slows the program down, so only every second machine has it.
        if !seed.is_multiple_of(2) {
            all.extend([Self::ClockStep(-20), Self::ClockStep(2), Self::NextWeek]);
        }
        all.shuffle(&mut StdRng::seed_from_u64(seed));

        let has_faketime = missing(&[FakeClock::PROGRAM]).is_empty();
        let possible = |incident: Self| if incident.steps_clock() && !has_faketime { Self::Restart } else { incident };
        all.into_iter().take(INCIDENTS_PER_MACHINE).map(possible).collect()
    }

    fn steps_clock(self) -> bool {
        matches!(self, Self::ClockStep(_) | Self::NextWeek)
    }
}

pub(crate) struct Machine {
    pub(crate) user: User,
    pub(crate) mailbox: Mailbox,
    program: String,
    process: Symphony,
    database: SqlitePool,
    address: String,
    clock: Option<FakeClock>,
    clock_error_s: i64,
    folder: TempDir,
}

impl Machine {
    /// Starts the program, chooses a password, and names the mail server.
    pub(crate) async fn start(incidents: &[Incident]) -> Outcome<Self> {
        let program = program();
        let folder = tempfile::tempdir()?;
        let clock = incidents.iter().any(|incident| incident.steps_clock()).then(FakeClock::start);
        let address = format!("127.0.0.1:{}", free_port());
        let process = serve(&program, folder.path(), &address, clock.as_ref())?;
        let database = open_database(folder.path())?;

        let mailbox = Mailbox::start().await;
        let mut user = User::new(&address, &api_token(folder.path())?);
        user.choose_password(&process.output()).await?;
        user.log_in().await?;
        user.name_mail_server(mailbox.port).await?;
        Ok(Self { user, mailbox, program, process, database, address, clock, clock_error_s: 0, folder })
    }

    /// Does the part of an incident that comes before the steps.
    pub(crate) fn prepare(&self, incident: Incident) {
        match incident {
            Incident::Restore => self.run(&["backup", "saved"]),
            Incident::MailOutage => self.mailbox.set_away(true),
            Incident::Restart | Incident::Kill | Incident::ClockStep(_) | Incident::NextWeek => {}
        }
    }

    /// Lets an incident happen, and returns when the user can go on.
    pub(crate) async fn suffer(&mut self, incident: Incident) -> Outcome {
        match incident {
            Incident::Restart => self.stop().await,
            Incident::Kill => self.kill().await?,
            Incident::Restore => {
                self.stop().await;
                self.run(&["restore", "--replace", "saved"]);
            }
            Incident::MailOutage => {
                self.mailbox.set_away(false);
                // Saving the settings ends the backoff of the mails that have failed.
                self.user.name_mail_server(self.mailbox.port).await?;
            }
            Incident::ClockStep(hours) => self.step_clock(hours),
            Incident::NextWeek => self.step_clock(9 * 24),
        }

        if matches!(incident, Incident::Restart | Incident::Kill | Incident::Restore) {
            self.process = serve(&self.program, self.folder.path(), &self.address, self.clock.as_ref())?;
            self.database = open_database(self.folder.path())?;
            self.user = User::new(&self.address, &api_token(self.folder.path())?);
            self.user.log_in().await?;
        }
        Ok(())
    }

    /// Removes what the scraper keeps about the sites from the API. No run may be in progress.
    pub(crate) fn lose_site_folders(&self) -> Outcome {
        Ok(fs::remove_dir_all(self.folder.path().join("symphony-data/scraper/.api"))?)
    }

    /// Waits until every check that a shop's products need is stored.
    pub(crate) async fn wait_for_checks(&self, host: &str) -> Outcome {
        let now_ms = now_ms() + self.clock_error_s * 1000;
        wait_for_zero("checks", || sqlx::query_scalar(OPEN_CHECKS).bind(host).bind(now_ms).fetch_one(&self.database))
            .await
    }

    /// Waits until the program has nothing left to send.
    pub(crate) async fn wait_for_mails(&self) -> Outcome {
        wait_for_zero("alerts and mails", || sqlx::query_scalar(UNSENT).fetch_one(&self.database)).await
    }

    pub(crate) fn keep_folder(self) -> PathBuf {
        self.folder.keep()
    }

    async fn stop(&mut self) {
        self.database.close().await;
        block_in_place(|| self.process.stop());
    }

    /// Kills the program between two mails. The claim on a mail would last five minutes, and then repeat the mail.
    async fn kill(&mut self) -> Outcome {
        let being_sent = || async {
            self.process.signal("STOP");
            // The frozen program may hold a lock.
            let count = sqlx::query_scalar(BEING_SENT).fetch_one(&self.database).await.unwrap_or(1);
            if count > 0 {
                self.process.signal("CONT");
            }
            Ok(count)
        };
        wait_for_zero("claimed mails", being_sent).await?;

        block_in_place(|| self.process.kill());
        self.database.close().await;
        Ok(())
    }

    fn step_clock(&mut self, hours: i64) {
        self.clock_error_s += hours * HOUR;
        self.clock.as_ref().expect("the machine has a fake clock").set_error(self.clock_error_s);
    }

    fn run(&self, arguments: &[&str]) {
        block_in_place(|| launch(&self.program, self.folder.path(), arguments, self.clock.as_ref()).succeed());
    }
}

/// Returns the path of the program under test.
fn program() -> String {
    env::var("STORIES_PROGRAM").unwrap_or_else(|_| env!("CARGO_BIN_EXE_symphony-under-test").to_owned())
}

fn serve(program: &str, folder: &Path, address: &str, clock: Option<&FakeClock>) -> Outcome<Symphony> {
    let arguments = ["serve", "--listen", address, "--private-network", "--set", "manager.listen=127.0.0.1:0"];
    let mut process = launch(program, folder, &arguments, clock);
    let has_printed = block_in_place(|| wait_until(|| !process.is_running() || process.output().contains("Ctrl-C")));
    if has_printed && process.is_running() { Ok(process) } else { Err(process.log().into()) }
}

fn launch(program: &str, folder: &Path, arguments: &[&str], clock: Option<&FakeClock>) -> Symphony {
    let mut variables = clock.map(FakeClock::variables).unwrap_or_default();
    // Reading the clock's file for every call is slow. A step may come a second late instead.
    variables.retain(|(name, _)| *name != "FAKETIME_NO_CACHE");
    variables.push(("FAKETIME_CACHE_DURATION", "1".to_owned()));
    variables.extend(["NO_PROXY", "no_proxy"].map(|name| (name, "127.0.0.0/8".to_owned())));
    Symphony::start(program, folder, arguments[0], arguments, &variables)
}

fn api_token(folder: &Path) -> Outcome<String> {
    Ok(fs::read_to_string(folder.join("symphony-data/api.token"))?)
}

fn open_database(folder: &Path) -> Outcome<SqlitePool> {
    let url = format!("sqlite:{}/symphony-data/symphony.db?mode=ro", folder.display());
    Ok(SqlitePoolOptions::new().max_connections(1).test_before_acquire(false).connect_lazy(&url)?)
}

async fn wait_for_zero<F: Future<Output = sqlx::Result<i64>>>(what: &str, count: impl Fn() -> F) -> Outcome {
    let wait = Wait::start();
    loop {
        match count().await? {
            0 => return Ok(()),
            left if wait.has_stalled() => return Err(format!("{left} {what} wait after {PATIENCE:?}").into()),
            _ => sleep(POLL_INTERVAL).await,
        }
    }
}
