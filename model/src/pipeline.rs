//! The report on the pipeline: rate, backlog and failures of each stage.

use serde::{Deserialize, Serialize};

/// Response to `GET /v1/pipeline`: 200. Web nodes and managers report on all stages. A scraper reports on the first two, and
/// also on `queue` and `files` while it cannot use them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct PipelineReport {
    /// The stages, in the order in which data pass them.
    pub stages: Vec<Stage>,
}

impl PipelineReport {
    /// Returns one stage.
    #[must_use]
    pub fn stage(&self, name: StageName) -> Option<&Stage> {
        self.stages.iter().find(|stage| stage.name == name)
    }

    /// Returns the stages that have failed.
    pub fn failures(&self) -> impl Iterator<Item = (StageName, &Diagnosis)> {
        let failed = self.stages.iter().filter(|stage| stage.state == StageState::Failed);
        failed.filter_map(|stage| Some((stage.name, stage.diagnosis.as_ref()?)))
    }
}

/// A stage of the pipeline. A figure is null if it is unknown, or if the stage has no such figure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Stage {
    /// Name of the stage.
    pub name: StageName,
    /// Whether it works.
    pub state: StageState,
    /// Pages, items, files or mails that have passed the stage in the last minute.
    pub per_minute: Option<u64>,
    /// Pages, items, files or mails that wait in the stage. Leader and database buffer nothing.
    pub backlog: Option<u64>,
    /// Dead letters, files or mails.
    pub dead: Option<u64>,
    /// Why the stage has failed, or why its state is unknown.
    pub diagnosis: Option<Diagnosis>,
}

impl Stage {
    /// Returns a stage that works, without figures.
    #[must_use]
    pub fn new(name: StageName) -> Self {
        Self { name, state: StageState::Working, per_minute: None, backlog: None, dead: None, diagnosis: None }
    }

    /// Marks the stage as failed.
    #[must_use]
    pub fn failed(self, reason: impl Into<String>, advice: &str) -> Self {
        let diagnosis = Diagnosis { reason: reason.into(), advice: advice.to_owned() };
        Self { state: StageState::Failed, diagnosis: Some(diagnosis), ..self }
    }

    /// Marks the state of the stage as unknown.
    #[must_use]
    pub fn unknown(self, reason: impl Into<String>, advice: &str) -> Self {
        Self { state: StageState::Unknown, ..self.failed(reason, advice) }
    }
}

/// The stages of the pipeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum StageName {
    /// The websites that are scraped.
    Site,
    /// The scrapers.
    Scraper,
    /// The message queue.
    Queue,
    /// The manager that reports.
    Manager,
    /// The web node that may write.
    Leader,
    /// The shared database.
    Database,
    /// Files on their way through the FTP server.
    Files,
    /// Outgoing mails.
    Mails,
}

impl StageName {
    /// Returns the name as it is written in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Site => "site",
            Self::Scraper => "scraper",
            Self::Queue => "queue",
            Self::Manager => "manager",
            Self::Leader => "leader",
            Self::Database => "database",
            Self::Files => "files",
            Self::Mails => "mails",
        }
    }
}

/// Whether a stage works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum StageState {
    /// It works.
    Working,
    /// It does not work.
    Failed,
    /// It is not configured, or the process that watches it does not answer.
    Unknown,
}

/// What is wrong with a stage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Diagnosis {
    /// The error.
    pub reason: String,
    /// What an operator can do, in whole sentences.
    pub advice: String,
}
