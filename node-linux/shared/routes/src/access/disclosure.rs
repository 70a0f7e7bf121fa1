//! Decides what an answer may show to a reader without a login or a token.
//!
//! | reader | errors of mail servers and channels | other errors | names and states of the parts |
//! |---|---|---|---|
//! | [`Reader::Owner`] | yes | yes | yes |
//! | [`Reader::Visitor`] | no | yes | yes |
//! | [`Reader::Stranger`] | no | no | yes |
//!
//! Handlers return the whole error, and the gate replaces it on its way out. No field is removed: other processes know a
//! failed dependency by the presence of its `detail`.

use axum::{
    body::{Body, to_bytes},
    http::header,
    response::Response,
};
use serde::{Serialize, de::DeserializeOwned};
use symphony_adapters::http::health::Report;
use symphony_faults::{FAULTS_PATH, FaultList, Subject};
use symphony_model::pipeline::{PipelineReport, StageName, StageState};

/// Replaces the error of a mail server, which may quote recipients and the account.
pub const MAIL_SERVER_FAILS: &str = "The mail server cannot be reached, or answers with an error.";
/// Replaces the error of a channel, which may quote its topic or room.
const CHANNEL_FAILS: &str = "A channel cannot be reached, or answers with an error.";
/// Replaces any other error that the reader may not see.
const NEEDS_LOGIN: &str = "The cause is shown only with a login or a token.";

/// The side task of a manager that has the error of the mail server.
const MAIL_TASK: &str = "mail";

/// Largest report, in bytes.
const REPORT_SIZE_MAX: usize = 16 << 20;

/// Who reads an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// Has a login or a token.
    Owner,
    /// Has neither, on a server that everybody may read.
    Visitor,
    /// Has neither, on a private server.
    Stranger,
}

impl Reader {
    /// Returns the reader of a request. `has_proof` is whether it has a login or a token.
    pub(super) fn new(has_proof: bool, is_private: bool) -> Self {
        match (has_proof, is_private) {
            (true, _) => Self::Owner,
            (false, false) => Self::Visitor,
            (false, true) => Self::Stranger,
        }
    }

    /// Returns the least trusted reader of the pages. Content that all readers share is rendered for that one.
    pub fn least_trusted(is_private: bool) -> Self {
        if is_private { Self::Owner } else { Self::Visitor }
    }

    /// Returns the text that replaces an error of `subject`; none if this reader may see the error.
    pub fn substitute(self, subject: Subject) -> Option<&'static str> {
        match self {
            Self::Owner => None,
            Self::Stranger => Some(NEEDS_LOGIN),
            Self::Visitor => match subject {
                Subject::Mails => Some(MAIL_SERVER_FAILS),
                Subject::Channel => Some(CHANNEL_FAILS),
                // The errors of a later release may quote anything.
                Subject::Other => Some(NEEDS_LOGIN),
                Subject::Database
                | Subject::Rollback
                | Subject::Receivers
                | Subject::Leader
                | Subject::Queue
                | Subject::Disk
                | Subject::Manager
                | Subject::Scraper
                | Subject::Files
                | Subject::Setup
                | Subject::Failovers
                | Subject::Member
                | Subject::ManagerReplica
                | Subject::ScraperReplica
                | Subject::Certificate
                | Subject::Letters
                | Subject::Publisher => None,
            },
        }
    }

    /// Replaces the errors in a report on the pipeline that this reader may not see.
    pub fn redact_pipeline(self, report: &mut PipelineReport) {
        for stage in &mut report.stages {
            // The diagnosis of an unknown stage is no error of a server: it says that none is set.
            let is_of_mail_server = stage.name == StageName::Mails && stage.state == StageState::Failed;
            if let Some(diagnosis) = &mut stage.diagnosis {
                replace(&mut diagnosis.reason, self.substitute_in_part(is_of_mail_server));
            }
        }
    }

    /// Replaces the errors in the response for `path` that this reader may not see.
    pub(super) async fn redact(self, path: &str, response: Response) -> Response {
        let is_report = response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
        if self == Self::Owner || !is_report {
            return response;
        }
        match path {
            "/readyz" => edit_json(response, |report| self.redact_health(report)).await,
            "/v1/pipeline" => edit_json(response, |report| self.redact_pipeline(report)).await,
            FAULTS_PATH => edit_json(response, |list| self.redact_faults(list)).await,
            _ => response,
        }
    }

    fn redact_health(self, report: &mut Report) {
        for dependency in &mut report.dependencies {
            if let Some(detail) = &mut dependency.detail {
                replace(detail, self.substitute_in_part(dependency.name == MAIL_TASK));
            }
        }
    }

    fn redact_faults(self, list: &mut FaultList) {
        for fault in &mut list.faults {
            replace(&mut fault.cause, self.substitute(fault.subject));
        }
    }

    /// As [`Self::substitute`], for a stage or a dependency. Of these, only the mail server talks to recipients.
    fn substitute_in_part(self, is_mail_server: bool) -> Option<&'static str> {
        if is_mail_server { self.substitute(Subject::Mails) } else { (self == Self::Stranger).then_some(NEEDS_LOGIN) }
    }
}

fn replace(error: &mut String, substitute: Option<&str>) {
    if let Some(substitute) = substitute {
        substitute.clone_into(error);
    }
}

/// Changes the JSON of a response. A body that is no `T` is dropped, so that it reveals nothing.
async fn edit_json<T: Serialize + DeserializeOwned>(response: Response, edit: impl FnOnce(&mut T)) -> Response {
    let (mut head, body) = response.into_parts();
    head.headers.remove(header::CONTENT_LENGTH);

    let body = to_bytes(body, REPORT_SIZE_MAX).await.unwrap_or_default();
    let edited = serde_json::from_slice(&body).and_then(|mut report| {
        edit(&mut report);
        serde_json::to_vec(&report)
    });
    Response::from_parts(head, Body::from(edited.unwrap_or_default()))
}
