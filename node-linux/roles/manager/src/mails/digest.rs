//! The text of a digest: one mail in place of several that are due at once.

use symphony_model::records::{ClaimedDigest, ClaimedMail, NewMail};

/// Most characters of each mail in a digest.
const DIGEST_PART_LEN_MAX: usize = 2000;

/// Returns a digest as one mail, with all subjects and then all texts.
pub(super) fn as_mail(digest: &ClaimedDigest) -> ClaimedMail {
    let count = digest.mails.len();
    let first_subject = digest.mails.first().map_or("", |first| first.mail.subject.as_str());
    let subject = format!("{first_subject} and {} more", count - 1);

    let mut body = format!("{count} notices, which came at once:\n\n");
    for ClaimedMail { mail, .. } in &digest.mails {
        body.push_str(&format!("  - {}\n", mail.subject));
    }
    for ClaimedMail { mail, .. } in &digest.mails {
        let text: String = mail.body.chars().take(DIGEST_PART_LEN_MAX).collect();
        body.push_str(&format!("\n---- {}\n\n{}\n", mail.subject, text.trim_end()));
    }

    ClaimedMail {
        id: digest.id,
        mail: NewMail { key: format!("digest-{}", digest.id), subject, body },
        attempts: digest.mails.iter().map(|mail| mail.attempts).max().unwrap_or_default(),
        claim: digest.claim,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_says_everything_its_mails_do_but_their_length() {
        let mail = |id: i64| ClaimedMail {
            id,
            mail: NewMail { key: id.to_string(), subject: format!("Subject {id}"), body: format!("Body {id}\n") },
            attempts: u32::try_from(id).unwrap(),
            claim: 9,
        };
        let mut mails: Vec<_> = (3..=6).map(mail).collect();
        mails[3].mail.body = "x".repeat(10 * DIGEST_PART_LEN_MAX);
        let digest = as_mail(&ClaimedDigest { id: 3, mails, claim: 9 });
        assert_eq!((digest.id, digest.attempts, digest.mail.subject.as_str()), (3, 6, "Subject 3 and 3 more"));
        let body = &digest.mail.body;
        assert!(body.starts_with("4 notices"), "{body}");
        for id in 3..6 {
            assert!(body.contains(&format!("  - Subject {id}\n")), "{body}");
            assert!(body.contains(&format!("\n---- Subject {id}\n\nBody {id}\n")), "{body}");
        }
        assert!(body.len() < 2 * DIGEST_PART_LEN_MAX);
    }
}
