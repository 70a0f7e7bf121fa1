//! The wording of the mails that the database adds to its outbox, in the transaction of the change they report.

use symphony_model::{
    feed::link::LinkState,
    records::{FileState, Leader, MailText, NewFile, Token},
};
use symphony_store::cut_reason;

/// Returns the mail about a change of leader, with the `reason` from the history if that is known.
pub fn new_leader(leader: &Leader, reason: Option<&str>) -> MailText {
    let Leader { token: Token { term, holder }, url } = leader;
    let reason = reason.map(|reason| format!("Reason: {reason}.\n")).unwrap_or_default();
    MailText {
        subject: format!("Node {holder} leads in term {term}"),
        body: format!("Node {holder} was elected leader in term {term}.\n{reason}Its address is {url}\n"),
    }
}

/// Returns the mail about a stored file.
pub fn new_file(file: &NewFile) -> MailText {
    let NewFile { path, content_type, sha256, content, .. } = file;
    MailText {
        subject: format!("New file {}", name(path)),
        body: format!(
            "A new file was stored.\nPath: {path}\nSize: {} bytes\nType: {content_type}\nSHA-256: {sha256}\n",
            content.len()
        ),
    }
}

/// Returns the mail about a file that can never be stored.
pub fn dead_file(file: &FileState, reason: &str) -> MailText {
    let FileState { path, size, .. } = file;
    let reason = cut_reason(reason);
    MailText {
        subject: format!("File {} was given up", name(path)),
        body: format!(
            "A file cannot be stored. It is fetched again when it changes, or when you retry it.\n\
             Path: {path}\nSize: {size} bytes\nReason: {reason}\n"
        ),
    }
}

/// Returns the mail about a file or folder on the FTP server that cannot be fetched.
pub fn skipped(path: &str, reason: &str) -> MailText {
    MailText {
        subject: format!("{path} is not fetched from the FTP server"),
        body: format!(
            "The manager cannot fetch this. It keeps trying, and shows it under Problems meanwhile.\n\
             Path: {path}\nReason: {reason}\n"
        ),
    }
}

/// Returns the mail about a link that keeps failing.
pub fn failing_link(LinkState { feed, failures, error, .. }: &LinkState) -> MailText {
    MailText {
        subject: format!("The list of {feed} cannot be fetched"),
        body: format!(
            "The `url` of the feed \"{feed}\" has failed {failures} times in a row. Its items stay as they are.\n\
             The manager keeps trying, and shows it under Problems meanwhile. No further mail follows until it has worked.\n\
             Reason: {}\n",
            error.as_deref().unwrap_or_default()
        ),
    }
}

fn name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
