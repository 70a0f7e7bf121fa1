//! The text of a notice about faults or about a failover.

use std::fmt::Write as _;

use symphony_adapters::unix_time::now_ms;
use symphony_model::{
    alert::{Message, MessageLine, Notice},
    records::MailText,
    text::fnv,
};
use time::{OffsetDateTime, macros::format_description};

use super::{Event, FirstLetter, News};

/// Longest id of a message in a subject, in characters.
const ID_LEN_MAX: usize = 80;

/// Returns one notice for all news, with the first in its subject. Returns none without news. `pages` is the base URL of
/// the pages.
#[must_use]
pub fn notice(news: &[News], pages: Option<&str>) -> Option<Notice> {
    let (first, others) = news.split_first()?;
    let mut subject = headline(first);
    if !others.is_empty() {
        let _ = write!(subject, " (and {} more)", others.len());
    }

    let body = news.iter().map(paragraph).collect::<Vec<_>>().join("\n");
    let page = pages.map(|url| format!("{}/app/problems", url.trim_end_matches('/')));
    Some(from_mail(MailText { subject, body }, page))
}

/// Returns a notice with the text of a mail. `problems_page` is the URL of the Problems page.
#[must_use]
pub fn from_mail(mut text: MailText, problems_page: Option<String>) -> Notice {
    // A message shows its title already.
    let lines = text.body.lines().filter(|line| !line.is_empty() && *line != text.subject);
    let lines = lines.map(|line| MessageLine { text: line.to_owned(), url: None }).collect();
    let mut message = Message { title: text.subject.clone(), lines, unlisted: 0, page: problems_page.clone() };

    if let Some(url) = problems_page {
        let _ = writeln!(text.body, "\nAll problems: {url}");
        message.lines.push(MessageLine { text: "All problems:".to_owned(), url: Some(url) });
    }
    Notice { text, html: None, message }
}

/// Returns a key that is the same for each attempt to send a notice. Its text names the start of each fault.
#[must_use]
pub fn key(notice: &Notice) -> String {
    format!("fault-{:016x}", fnv(notice.text.body.as_bytes()))
}

fn headline(News { fault, event }: &News) -> String {
    let title = &fault.title;
    match (event, &fault.first_letter) {
        (Event::Lasted, Some(letter)) => format!("Dead letter {}", name(letter)),
        (Event::Lasted, None) => format!("Problem: {title}"),
        (Event::Continues, _) => format!("Still a problem: {title}"),
        (Event::Ended { .. }, _) => format!("Resolved: {title}"),
    }
}

fn paragraph(news: &News) -> String {
    let News { fault, event } = news;
    let since = format_time(fault.since_ms);
    let mut text = headline(news);
    let _ = match event {
        Event::Ended { at_ms } => writeln!(text, "\nFrom {since} until {}", format_time(*at_ms)),
        // A reminder must differ from the one before, or it would get the same Message-ID.
        Event::Continues => writeln!(text, "\nSince {since}, and still at {}", format_time(now_ms())),
        Event::Lasted => writeln!(text, "\nSince {since}"),
    };

    let _ = writeln!(text, "Cause: {}", fault.cause);
    if let Some(letter) = &fault.first_letter {
        let _ = writeln!(text, "The first is message {}. Reason: {}", name(letter), letter.reason);
    }
    if !matches!(event, Event::Ended { .. }) {
        let _ = writeln!(text, "What to do: {}", fault.remedy);
    }
    text
}

fn name(letter: &FirstLetter) -> String {
    if letter.message_id.is_empty() {
        return "without an id".to_owned();
    }
    letter.message_id.chars().filter(|character| !character.is_control()).take(ID_LEN_MAX).collect()
}

pub(super) fn format_time(at_ms: i64) -> String {
    let format = format_description!("[year]-[month]-[day] [hour]:[minute]:[second] UTC");
    let time = OffsetDateTime::from_unix_timestamp(at_ms / 1000).ok();
    time.and_then(|time| time.format(format).ok()).unwrap_or_else(|| at_ms.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Fault, Subject};

    #[test]
    fn a_mail_has_the_start_the_cause_and_the_remedy_of_each_fault() {
        let queue = Fault::new("queue", Subject::Queue, "Queue", "connection refused", "Start it.", 0);
        let node = Fault::new("member-2", Subject::Member, "Node 2", "it is silent", "Start it.", 60_000);
        let news =
            [News { fault: queue, event: Event::Lasted }, News { fault: node, event: Event::Ended { at_ms: 600_000 } }];

        let mail = notice(&news, Some("https://example.org/")).unwrap().text;
        assert_eq!(mail.subject, "Problem: Queue (and 1 more)");
        assert_eq!(
            mail.body,
            "Problem: Queue\nSince 1970-01-01 00:00:00 UTC\nCause: connection refused\nWhat to do: Start it.\n\n\
             Resolved: Node 2\nFrom 1970-01-01 00:01:00 UTC until 1970-01-01 00:10:00 UTC\nCause: it is silent\n\n\
             All problems: https://example.org/app/problems\n"
        );
    }

    #[test]
    fn the_id_of_a_message_adds_no_line_to_the_subject() {
        let first_letter = Some(FirstLetter { message_id: "a\r\nBcc: x".into(), reason: "why".into() });
        let fault = Fault { first_letter, ..Fault::new("letters-1", Subject::Letters, "Dead letters", "", "", 0) };

        let mail = notice(&[News { fault, event: Event::Lasted }], None).unwrap().text;
        assert_eq!(mail.subject, "Dead letter aBcc: x");
        assert!(mail.body.contains("Reason: why"));
    }
}
