//! Collects the errors and warnings in the program's log.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;

/// The largest number of different messages that are kept.
const MESSAGES_MAX: usize = 50;

/// The log events with one message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Complaint {
    /// How often it was logged.
    pub count: u64,
    /// The first line of the log that has it.
    pub first: String,
}

/// Complaints by message.
pub type Complaints = BTreeMap<String, Complaint>;

/// The errors and warnings of a log.
#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    /// Errors, panics, and lines that are not log events.
    pub(super) errors: Complaints,
    pub(super) warnings: Complaints,
}

impl Log {
    /// Reads a log of JSON lines.
    pub(super) fn read(text: &str) -> Self {
        let mut log = Self::default();
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            let event = serde_json::from_str::<Value>(line).unwrap_or_default();
            let part = |name: &str| event.get(name).and_then(Value::as_str);
            let complaints = match part("level") {
                Some("WARN") => &mut log.warnings,
                Some("ERROR") | None => &mut log.errors,
                Some(_) => continue,
            };
            let message = part("message").unwrap_or(line);
            if complaints.len() < MESSAGES_MAX || complaints.contains_key(message) {
                let complaint = complaints.entry(message.to_owned()).or_default();
                complaint.count += 1;
                if complaint.count == 1 {
                    line.clone_into(&mut complaint.first);
                }
            }
        }
        log
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panics_and_lines_that_are_no_events_are_errors() {
        let log = Log::read(
            "{\"level\":\"WARN\",\"message\":\"slow\",\"ms\":1}\n{\"level\":\"INFO\",\"message\":\"fine\"}\n\n\
             {\"level\":\"WARN\",\"message\":\"slow\",\"ms\":2}\n\
             {\"level\":\"ERROR\",\"message\":\"called `unwrap` on None\",\"place\":\"a.rs:1\"}\n\
             thread 'main' has overflowed its stack\n",
        );
        let slow = Complaint { count: 2, first: "{\"level\":\"WARN\",\"message\":\"slow\",\"ms\":1}".to_owned() };
        assert_eq!(log.warnings, [("slow".to_owned(), slow)].into());
        let errors: Vec<_> = log.errors.into_keys().collect();
        assert_eq!(errors, ["called `unwrap` on None", "thread 'main' has overflowed its stack"]);
    }
}
