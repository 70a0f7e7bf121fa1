//! A problem with its cause and its remedy.

use serde::Serialize;
use symphony_model::feed::ListState;

/// What a problem is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProblemKind {
    /// The database is damaged.
    Damage,
    /// A member, a server or a certificate has a lasting fault.
    Fault,
    /// Mails, or messages to channels, cannot be sent.
    Notices,
    /// A tracked product cannot be read, or its target cannot be met.
    #[serde(rename = "product")]
    Managed,
    /// Another site is broken or overdue.
    Site,
    /// The link of a price list fails.
    Link,
    /// A price list is held or refused, or has a column of ambiguous numbers.
    List,
    /// A rule can never fire, or its limit has no value that it can judge.
    Rule,
    /// Dead letters, mails or files.
    Dead,
}

/// A problem that needs the user's attention.
#[derive(Clone, Debug, Serialize, schemars::JsonSchema)]
pub struct ProblemEntry {
    #[expect(missing_docs, reason = "the API describes it by its type")]
    pub kind: ProblemKind,
    /// What is affected.
    pub title: String,
    /// What has happened.
    pub cause: String,
    /// What the user can do.
    pub remedy: String,
    /// The path of the page for the remedy.
    pub page: String,
    /// The number of problems that it stands for. Each dead letter, mail or file is one.
    pub count: u64,
    /// When it began, in milliseconds since the Unix epoch. Only faults and dead letters have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<i64>,
    /// The part that the API leaves out.
    #[serde(skip)]
    pub detail: Option<ProblemDetail>,
}

impl ProblemEntry {
    /// Gives the problem of a list its whole reason, for a reader with a login or a token.
    pub(crate) fn reveal_reason(&mut self) {
        if let Some(ProblemDetail::List { reason, .. }) = &self.detail {
            self.cause.clone_from(reason);
        }
    }

    /// Returns whether the cause is a mail server that fails.
    pub(super) fn is_of_mail_server(&self) -> bool {
        matches!(self.detail, Some(ProblemDetail::MailServerError(_)))
    }
}

/// What only a user who is logged in gets on the Problems page.
#[derive(Clone, Debug)]
pub enum ProblemDetail {
    /// The error of a mail server that is set, and fails. It may quote an address.
    MailServerError(String),
    /// Any other error that may quote an address, such as that of a channel.
    Error(String),
    /// The buttons that decide about a price list, and the texts that may quote it.
    #[expect(missing_docs, reason = "the variant describes its fields")]
    List { id: i64, state: ListState, reason: String, evidence: Vec<String> },
    /// The button that forgets lost managers and scrapers.
    LostReplicas,
}
