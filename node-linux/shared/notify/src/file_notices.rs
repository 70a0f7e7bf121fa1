//! The wording of the mail that new files share.

use symphony_model::{alert::Envelope, notice::NewFiles, records::MailText};

use crate::{
    Notices,
    draft::{Draft, Note},
    text::{many, short_line},
};

/// Longest path, in characters.
const PATH_LEN_MAX: usize = 200;

impl Notices {
    /// Returns the mail about the files that were stored since the last mail about files.
    pub fn new_files(&self, NewFiles { count, first_paths }: &NewFiles) -> (MailText, Envelope) {
        let files = many(*count, "new file");
        let mut paragraphs = vec![format!("Symphony has stored {files} since its last mail about files.")];
        paragraphs.extend(first_paths.iter().map(|path| short_line(path, PATH_LEN_MAX)));
        let unlisted = count.saturating_sub(first_paths.len() as u64);
        paragraphs.extend((unlisted > 0).then(|| format!("And {}.", many(unlisted, "more file"))));

        let draft = Draft {
            subject: files,
            paragraphs,
            notes: vec![Note { text: String::new(), label: "Files", url: self.link("/app/files") }],
            reason: "Symphony sends this at most once a day. The setting mail.files changes that.".to_owned(),
            ..Draft::default()
        };
        draft.into_mail(&[])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shared_mail_has_the_count_the_first_paths_and_a_link() {
        let files = NewFiles { count: 7, first_paths: vec!["/a.jpg".into(), "/b.jpg".into()] };
        let (mail, _) = Notices::new("https://a.example", std::sync::Arc::new(crate::PlainPhrasing)).new_files(&files);
        assert_eq!(mail.subject, "7 new files");
        for text in ["/a.jpg", "/b.jpg", "5 more files", "https://a.example/app/files"] {
            assert!(mail.body.contains(text), "{text}: {}", mail.body);
        }
    }
}
