//! Erases an item, a source or a file, in short transactions.
//!
//! The first transaction stores the *job* and raises its barrier, and the last one removes the job. Each step between them
//! deletes whatever is left of one kind of row. So a new leader begins at the first step, and needs no record of progress.

use serde::{Deserialize, Serialize};
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    definition::{Definition, Kind, Names, name_key},
    erasure::{ErasureCounts, Target},
    records::Token,
};
use tokio::time::Instant;

use super::barriers::{self, ALWAYS, Key};
use super::{files, items, letters, mails, remains};
use crate::changes::history;
use crate::definitions::rows;
use crate::preferences;
use crate::store::Store;
use crate::write::Write;

/// The preference with the jobs that are not finished, the oldest first.
const PREFERENCE: &str = "erasures";

const LIFT: &str = "
    DELETE FROM erasure_barriers WHERE key IN (SELECT key FROM erasure_barriers WHERE target = $1 LIMIT 2000)";

/// An erasure, with what it must know of its target after that is gone.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ErasureJob {
    /// What is erased. A source has its present name.
    pub target: Target,
    /// See [`ErasureRequest::allow_resend`](symphony_model::erasure::ErasureRequest::allow_resend).
    pub allows_resend: bool,
    /// The names of the source whose files go, the present one first.
    pub sources: Vec<String>,
    /// The title of the item, or the paths of the file.
    pub(super) other_names: Vec<String>,
}

/// Tells whether a path is that of a list of the job's source. Only the leader knows the patterns of all feeds.
pub type IsList<'a> = &'a (dyn Fn(&str) -> bool + Sync);

/// The transactions of a job.
pub(super) struct Steps<'a> {
    pub(super) store: &'a Store,
    pub(super) token: &'a Token,
    pub(super) job: &'a ErasureJob,
}

impl Store {
    /// Returns the job that would erase a target.
    pub async fn plan_erasure(&self, target: Target, allows_resend: bool) -> Result<ErasureJob, DatabaseError> {
        let (source, other_names) = match &target {
            Target::Site(name) => (Some(name.clone()), Vec::new()),
            Target::File(file) => (None, files::paths(self, file).await?),
            Target::Item(id) => match self.item(id).await?.map(|listed| listed.stored.item) {
                Some(item) => (Some(item.site), vec![item.title]),
                None => (None, Vec::new()),
            },
        };
        let sources = match source {
            Some(name) => self.names_of_source(&name).await?,
            None => Vec::new(),
        };
        let target = match (target, sources.first()) {
            (Target::Site(_), Some(present)) => Target::Site(present.clone()),
            (target, _) => target,
        };
        Ok(ErasureJob { target, allows_resend, sources, other_names })
    }

    /// Counts what a job has yet to erase. Returns none if it would change nothing.
    pub async fn count_erasure(
        &self,
        job: &ErasureJob,
        is_list: IsList<'_>,
    ) -> Result<Option<ErasureCounts>, DatabaseError> {
        let counts = ErasureCounts {
            files: files::find(self, job, is_list).await?.len() as u64,
            dead_letters: letters::find(self, job).await?.len() as u64,
            unsent_mails: mails::find_unsent(self, job).await?.len() as u64,
            ..items::count(self, job).await?
        };
        // A mail may mention any word, so mails alone do not show that the target exists.
        let mut has_effect = ErasureCounts { unsent_mails: 0, ..counts } != ErasureCounts::default();
        for target in job.barrier_targets().iter().filter(|_| job.allows_resend) {
            let select = "SELECT 1 FROM erasure_barriers WHERE target = $1 LIMIT 1";
            has_effect |= !self.read(select, &[&target.0]).await?.is_empty();
        }
        Ok(has_effect.then_some(counts))
    }

    /// Returns the jobs that are not finished, the oldest first.
    pub async fn erasures(&self) -> Result<Vec<ErasureJob>, DatabaseError> {
        Ok(self.preference(PREFERENCE).await?.unwrap_or_default())
    }

    /// Stores a job, unless one for its target is running. From now on, no message of the target is stored.
    pub async fn begin_erasure(&self, token: &Token, job: &ErasureJob) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        let mut jobs = lock_jobs(&mut write).await?;
        if jobs.iter().all(|running| running.target != job.target) {
            jobs.push(job.clone());
            preferences::set(&mut write, PREFERENCE, &jobs).await?;
            job.raise_barriers(&mut write, ALWAYS).await?;
        }
        write.finish("UPDATE change_ids SET has_erased = 1", &[]).await.map(drop)
    }

    /// Carries out a stored job to its end. Call it again after an error.
    pub async fn carry_out_erasure(
        &self,
        token: &Token,
        job: &ErasureJob,
        is_list: IsList<'_>,
    ) -> Result<(), DatabaseError> {
        let steps = Steps { store: self, token, job };
        // The lists of a source that is erased are barred, and more may arrive meanwhile, so they go last. Those with a single
        // erased item are read as usual, and would store it again.
        if matches!(job.target, Target::Site(_)) {
            items::erase(&steps).await?;
            files::erase(&steps, is_list).await?;
        } else {
            files::erase(&steps, is_list).await?;
            items::erase(&steps).await?;
        }
        remains::erase(&steps).await?;
        letters::erase(&steps).await?;
        mails::erase(&steps).await?;
        steps.finish().await
    }

    /// Returns the sites and feeds that have or had a name, also removed ones.
    pub async fn definitions_of_source(&self, name: &str) -> Result<Vec<Definition>, DatabaseError> {
        Ok(rows::bodies(&rows::with_keys(&mut self.session().await?, &[name_key(Kind::Site, name)]).await?))
    }

    /// Returns the present name of a source, and then the former ones that no other source has taken.
    pub(super) async fn names_of_source(&self, name: &str) -> Result<Vec<String>, DatabaseError> {
        let found = self.definitions_of_source(name).await?;
        let present = Names::new(&found).present(name).to_owned();

        let mut names = vec![present.clone()];
        for former in found.iter().filter(|it| it.name == present).flat_map(|it| &it.former_names) {
            if Names::new(&self.definitions_of_source(former).await?).present(former) == present {
                names.push(former.clone());
            }
        }
        Ok(names)
    }
}

impl ErasureJob {
    /// Returns whether the body of a dead letter belongs to the target.
    #[must_use]
    pub fn has_letter(&self, body: &[u8]) -> bool {
        match &self.target {
            Target::Site(_) => self.sources.iter().any(|name| Target::Site(name.clone()).is_in_letter(body)),
            target => target.is_in_letter(body),
        }
    }

    /// Keeps the messages with these ids out, whatever their times are.
    pub(super) async fn bar_messages(&self, write: &mut Write, ids: &[String]) -> Result<(), DatabaseError> {
        match self.barrier_targets().first().filter(|_| !ids.is_empty()) {
            Some(target) => barriers::raise(write, ids.iter().map(|id| Key::message(id)), ALWAYS, target).await,
            None => Ok(()),
        }
    }

    /// Returns the targets of the barriers that `allows_resend` lifts.
    fn barrier_targets(&self) -> Vec<Key> {
        match &self.target {
            Target::Item(id) => vec![Key::item(id)],
            Target::Site(_) => self.sources.iter().map(|name| Key::site(name)).collect(),
            Target::File(file) => self.other_names.iter().chain([file]).map(|path| Key::path(path)).collect(),
        }
    }

    async fn raise_barriers(&self, write: &mut Write, until_ms: i64) -> Result<(), DatabaseError> {
        for key in self.barrier_targets().into_iter().filter(|_| !matches!(self.target, Target::File(_))) {
            barriers::raise(write, [key.clone()], until_ms, &key).await?;
        }
        Ok(())
    }
}

impl Steps<'_> {
    /// Begins a transaction in which no other changes items.
    pub(super) async fn begin(&self) -> Result<(Write, Instant), DatabaseError> {
        let mut write = self.store.write(self.token).await?;
        history::lock(&mut write).await?;
        Ok((write, Instant::now()))
    }

    /// Runs a statement with one parameter until it changes no row.
    pub(super) async fn repeat(&self, statement: &'static str, parameter: &str) -> Result<(), DatabaseError> {
        loop {
            let mut write = self.store.write(self.token).await?;
            let begun = Instant::now();
            let changed = write.session.run(statement, &[&parameter]).await?.changed();
            write.commit_and_pause(begun).await?;
            if changed == 0 {
                return Ok(());
            }
        }
    }

    async fn finish(&self) -> Result<(), DatabaseError> {
        if self.job.allows_resend {
            for target in self.job.barrier_targets() {
                self.repeat(LIFT, &target.0).await?;
            }
        }

        let mut write = self.store.write(self.token).await?;
        let mut jobs = lock_jobs(&mut write).await?;
        jobs.retain(|running| running.target != self.job.target);
        preferences::set(&mut write, PREFERENCE, &jobs).await?;
        if !self.job.allows_resend {
            let now_ms = write.now_ms;
            self.job.raise_barriers(&mut write, now_ms).await?;
        }
        write.commit().await
    }
}

async fn lock_jobs(write: &mut Write) -> Result<Vec<ErasureJob>, DatabaseError> {
    history::lock(write).await?;
    Ok(preferences::read(&mut write.session, PREFERENCE).await?.unwrap_or_default())
}
