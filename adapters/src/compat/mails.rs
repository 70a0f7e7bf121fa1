//! Writes that word their own mail, as in release 0.1.
//!
//! The roles do not call them: their wording is in `node-linux/shared/notify/src/wording.rs`.
//! `node-linux/tests/interface/wording.rs` fails when the two differ.

use crate::database::{Database, DatabaseError, FileState, Leader, MailText, NewFile, Outcome, Token};

impl Database {
    /// As [`Database::promote_with_mail`], with a fixed English text.
    pub async fn promote(&self, leader: &Leader) -> Result<(), DatabaseError> {
        let Leader { token: Token { term, holder }, url } = leader;
        let mail = MailText {
            subject: format!("Node {holder} leads in term {term}"),
            body: format!("Node {holder} was elected leader in term {term}.\nIts address is {url}\n"),
        };
        self.promote_with_mail(leader, mail).await
    }

    /// As [`Database::store_file_with_mail`], with a fixed English text.
    pub async fn store_file(&self, token: &Token, file: &NewFile) -> Result<Outcome, DatabaseError> {
        let NewFile { path, content_type, sha256, content, .. } = file;
        let mail = MailText {
            subject: format!("New file {}", name(path)),
            body: format!(
                "A new file was stored.\nPath: {path}\nSize: {} bytes\nType: {content_type}\nSHA-256: {sha256}\n",
                content.len()
            ),
        };
        self.store_file_with_mail(token, file, mail).await
    }

    /// As [`Database::give_up_file_with_mail`], with a fixed English text.
    pub async fn give_up_file(&self, token: &Token, file: &FileState, reason: &str) -> Result<(), DatabaseError> {
        let FileState { path, size, .. } = file;
        let reason = symphony_store::cut_reason(reason);
        let mail = MailText {
            subject: format!("File {} was given up", name(path)),
            body: format!(
                "A file cannot be stored. It is fetched again when it changes, or when you retry it.\n\
                 Path: {path}\nSize: {size} bytes\nReason: {reason}\n"
            ),
        };
        self.give_up_file_with_mail(token, file, &reason, mail).await
    }
}

fn name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
