//! `symphony dlq`, `mail` and `files`: lists, retries and deletes messages, mails and files that were given up.

use std::process::ExitCode;

use clap::{Args, Subcommand};
use serde::{Serialize, de::DeserializeOwned};
use symphony_client::WebClient;
use symphony_config::Sources;
use symphony_model::{
    api::{Changed, DeadKind, DeadLetterInfo, DeadList},
    records::{DeadFile, DeadMail},
};

use super::manager::{self, ManagerTarget, format_time};
use crate::output::one_line;

#[derive(Debug, Subcommand)]
pub(crate) enum DlqCommand {
    /// List dead letters, the oldest first
    Ls(ListOptions),
    /// Show a dead letter with its body
    Show {
        #[command(flatten)]
        manager: ManagerTarget,
        /// Id of the message
        #[arg(value_name = "ID")]
        id: String,
    },
    /// Publish a dead letter, or all, to the queue again
    Retry(ActionOptions),
    /// Delete a dead letter, or all
    Discard(ActionOptions),
}

#[derive(Debug, Subcommand)]
pub(crate) enum MailCommand {
    /// List dead mails, the oldest first
    Ls(ListOptions),
    /// Send a dead mail, or all, again
    Retry(ActionOptions),
    /// Delete a dead mail, or all
    Discard(ActionOptions),
}

#[derive(Debug, Subcommand)]
pub(crate) enum FilesCommand {
    /// List dead files, the oldest first
    Ls(ListOptions),
    /// Fetch a dead file, or all, again; a file that is gone from the server is forgotten
    Retry(ActionOptions),
}

#[derive(Debug, Args)]
pub(crate) struct ListOptions {
    #[command(flatten)]
    manager: ManagerTarget,
    /// Most entries to list
    #[arg(long, value_name = "NUMBER", default_value_t = 50)]
    limit: usize,
}

/// One entry, or all.
#[derive(Debug, Args)]
pub(crate) struct ActionOptions {
    #[command(flatten)]
    manager: ManagerTarget,
    /// Id as `ls` shows it; for a file, its path
    #[arg(value_name = "ID", required_unless_present = "all")]
    id: Option<String>,
    /// All of them
    #[arg(long, conflicts_with = "id")]
    all: bool,
}

impl DlqCommand {
    pub(crate) fn manager(&self) -> &ManagerTarget {
        match self {
            Self::Ls(list) => &list.manager,
            Self::Show { manager, .. } => manager,
            Self::Retry(action) | Self::Discard(action) => &action.manager,
        }
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        match self {
            Self::Ls(list) => list.run(sources, DeadKind::Letters, "dead letters", letter_line),
            Self::Show { manager, id } => {
                manager::run(manager, sources, async |client, url| client.dead_letter(url, id).await, letter)
            }
            Self::Retry(action) => action.retry(sources, DeadKind::Letters, "back in the queue"),
            Self::Discard(action) => action.discard(sources, DeadKind::Letters),
        }
    }
}

impl MailCommand {
    pub(crate) fn manager(&self) -> &ManagerTarget {
        match self {
            Self::Ls(list) => &list.manager,
            Self::Retry(action) | Self::Discard(action) => &action.manager,
        }
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        match self {
            Self::Ls(list) => list.run(sources, DeadKind::Mails, "dead mails", mail_line),
            Self::Retry(action) => action.retry(sources, DeadKind::Mails, "back in the outbox"),
            Self::Discard(action) => action.discard(sources, DeadKind::Mails),
        }
    }
}

impl FilesCommand {
    pub(crate) fn manager(&self) -> &ManagerTarget {
        match self {
            Self::Ls(list) => &list.manager,
            Self::Retry(action) => &action.manager,
        }
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        match self {
            Self::Ls(list) => list.run(sources, DeadKind::Files, "dead files", file_line),
            Self::Retry(action) => action.retry(sources, DeadKind::Files, "to be fetched again"),
        }
    }
}

impl ListOptions {
    fn run<T: Serialize + DeserializeOwned>(
        &self,
        sources: &Sources,
        kind: DeadKind,
        name: &str,
        line: fn(&T) -> String,
    ) -> ExitCode {
        let request = async |client: &WebClient, url: &str| client.list_dead(url, kind, self.limit).await;
        manager::run(&self.manager, sources, request, |list| text(list, name, line))
    }
}

impl ActionOptions {
    fn retry(&self, sources: &Sources, kind: DeadKind, done: &str) -> ExitCode {
        let request = async |client: &WebClient, url: &str| client.retry_dead(url, kind, self.id.as_deref()).await;
        manager::run(&self.manager, sources, request, |Changed { changed }| format!("{changed} {done}\n"))
    }

    fn discard(&self, sources: &Sources, kind: DeadKind) -> ExitCode {
        let request = async |client: &WebClient, url: &str| client.discard_dead(url, kind, self.id.as_deref()).await;
        manager::run(&self.manager, sources, request, |Changed { changed }| format!("{changed} deleted\n"))
    }
}

/// Formats a list with a line for each entry, and says how many entries there are and how many of them are listed.
fn text<T>(DeadList { total, entries }: &DeadList<T>, name: &str, line: fn(&T) -> String) -> String {
    let listed = entries.len() as u64;
    let lines: String = entries.iter().map(|entry| line(entry) + "\n").collect();
    match *total {
        0 if listed == 0 => format!("no {name}\n"),
        total if listed < total => format!("{lines}{listed} of {total} {name}\n"),
        _ => format!("{lines}{listed} {name}\n"),
    }
}

fn letter_line(letter: &DeadLetterInfo) -> String {
    format!("{}  {}  {}", rejection_time(letter), message_id(letter), one_line(&letter.reason))
}

fn mail_line(DeadMail { id, subject, attempts, error, given_up_at_ms, .. }: &DeadMail) -> String {
    let at = format_time(*given_up_at_ms);
    let subject = one_line(subject);
    let error = one_line(error);
    format!("{at}  {id}  {subject:?}  after {attempts} attempts: {error}")
}

fn file_line(DeadFile { file, reason, given_up_at_ms }: &DeadFile) -> String {
    let at = format_time(*given_up_at_ms);
    let path = one_line(&file.path);
    let reason = one_line(reason);
    format!("{at}  {path}  {} bytes: {reason}", file.size)
}

fn letter(letter: &DeadLetterInfo) -> String {
    let body: String =
        letter.body.as_deref().unwrap_or_default().split('\n').map(|line| one_line(line) + "\n").collect();
    format!(
        "message  {}\nrejected {}\nreason   {}\ntype     {}\nsize     {} bytes\n\n{body}",
        message_id(letter),
        rejection_time(letter),
        one_line(&letter.reason),
        one_line(&letter.content_type),
        letter.size
    )
}

fn rejection_time(letter: &DeadLetterInfo) -> String {
    letter.rejected_at_ms.map_or_else(|| "at an unknown time".to_owned(), format_time)
}

fn message_id(letter: &DeadLetterInfo) -> String {
    if letter.message_id.is_empty() { "(no id)".to_owned() } else { one_line(&letter.message_id) }
}

#[cfg(test)]
mod tests {
    use symphony_model::records::FileState;

    use super::*;

    fn dead_letter(id: &str) -> DeadLetterInfo {
        DeadLetterInfo {
            message_id: id.into(),
            reason: "not an item:\nsyntax".into(),
            rejected_at_ms: Some(1_795_472_163_776),
            content_type: "text/plain".into(),
            size: 7,
            body: Some("one\ntwo".into()),
        }
    }

    #[test]
    fn a_list_has_a_line_for_each_entry_and_counts_the_others() {
        assert_eq!(
            text(&DeadList { total: 5, entries: vec![dead_letter("a"), dead_letter("")] }, "dead letters", letter_line),
            "2026-11-23T22:16:03.776Z  a  not an item:\u{fffd}syntax\n\
             2026-11-23T22:16:03.776Z  (no id)  not an item:\u{fffd}syntax\n2 of 5 dead letters\n"
        );
        assert_eq!(text(&DeadList { total: 0, entries: Vec::new() }, "dead letters", letter_line), "no dead letters\n");

        let mail = DeadMail {
            id: 7,
            key: "dead-a".into(),
            subject: "Dead letter a".into(),
            body: "…".into(),
            attempts: 2,
            error: "550 no\nsuch user".into(),
            created_at_ms: 0,
            given_up_at_ms: 1_795_472_163_776,
        };
        assert_eq!(
            text(&DeadList { total: 1, entries: vec![mail] }, "dead mails", mail_line),
            "2026-11-23T22:16:03.776Z  7  \"Dead letter a\"  after 2 attempts: 550 no\u{fffd}such user\n1 dead mails\n"
        );

        let file = DeadFile {
            file: FileState { path: "/out/a\n.csv".into(), size: 7, modified_at_ms: 0 },
            reason: "422: bad\npath".into(),
            given_up_at_ms: 1_795_472_163_776,
        };
        assert_eq!(
            text(&DeadList { total: 5, entries: vec![file] }, "dead files", file_line),
            "2026-11-23T22:16:03.776Z  /out/a\u{fffd}.csv  7 bytes: 422: bad\u{fffd}path\n1 of 5 dead files\n"
        );
    }

    #[test]
    fn a_letter_is_shown_with_its_body() {
        assert!(letter(&dead_letter("a")).ends_with("type     text/plain\nsize     7 bytes\n\none\ntwo\n"));
    }
}
