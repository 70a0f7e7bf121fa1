//! Decides when a fault has lasted, when it has ended, and which mail is due. The caller passes the time in.
//!
//! With the default of `mail.fault_after`:
//!
//! ```text
//! first seen ── 15 s ── shown ── 90 s ── mail ── 1 day ── reminder ── 7 days ── reminder …
//! last seen ── no longer shown ── 30 s ── mail about the end
//! ```

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};

use super::{Fault, Observation, Subject};

/// A fault is shown after this fraction of `mail.fault_after`, so that a failover is no problem.
const SHOWN_DIVISOR: u32 = 6;
/// A fault has ended after this fraction of `mail.fault_after`, so that a server that crashes in a loop is one fault.
const ENDED_DIVISOR: u32 = 3;
/// A server that is away at the start gets this many times as long. RabbitMQ can need three minutes on a busy machine.
const START_FACTOR: u32 = 3;
/// Longest time that one observation stands for. A machine that has slept knows nothing about that time.
const STEP_MAX: Duration = Duration::from_secs(30);

const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// Time from the first mail to the first reminder, and between later reminders.
const FIRST_REMINDER_MS: i64 = DAY_MS;
const LATER_REMINDERS_MS: i64 = 7 * DAY_MS;

/// The faults that are there, and those whose end is not mailed yet.
#[derive(Clone, Debug)]
pub struct FaultLog {
    /// `mail.fault_after`.
    fault_after: Duration,
    /// Time that the observations so far stand for.
    age: Duration,
    entries: BTreeMap<String, Entry>,
}

/// Something to mail about a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct News {
    /// The fault as it was last seen.
    pub fault: Fault,
    /// What has happened.
    pub event: Event,
}

/// What has happened to a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// It has lasted for `mail.fault_after`.
    Lasted,
    /// It is still there, long after the last mail.
    Continues,
    /// It has ended.
    Ended {
        /// When, in milliseconds since the Unix epoch.
        at_ms: i64,
    },
}

/// A fault that was mailed. The database keeps these, so that a restart repeats no mail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MailedFault {
    fault: Fault,
    mail: LatestMail,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct LatestMail {
    at_ms: i64,
    is_reminder: bool,
}

#[derive(Clone, Debug)]
struct Entry {
    fault: Fault,
    /// Sum of the times in which it was seen.
    failed_for: Duration,
    /// The value of `failed_for` from which it is shown.
    shown_after: Duration,
    /// The value of `failed_for` from which it is mailed.
    mailed_after: Duration,
    /// None while the fault is there.
    absence: Option<Absence>,
    mail: Option<LatestMail>,
}

#[derive(Clone, Copy, Debug)]
struct Absence {
    since_ms: i64,
    length: Duration,
}

impl FaultLog {
    /// Returns an empty log, for the setting `mail.fault_after`.
    #[must_use]
    pub fn new(fault_after: Duration) -> Self {
        Self { fault_after, age: Duration::ZERO, entries: BTreeMap::new() }
    }

    /// Takes an observation that was made `step` after the one before.
    pub fn update(&mut self, observation: Observation, step: Duration, now_ms: i64) {
        let step = step.min(STEP_MAX);
        self.age += step;

        let Observation { faults, unknown } = observation;
        let is_seen = |id: &str| faults.iter().any(|fault| fault.id == id);
        for entry in self.entries.values_mut() {
            if !is_seen(&entry.fault.id) && !unknown.contains(&entry.fault.subject) {
                entry.note_absence(step, now_ms);
            }
        }
        for fault in faults {
            match self.entries.get_mut(&fault.id) {
                Some(entry) => entry.note_presence(fault, step),
                None => self.add(fault, None),
            }
        }

        // A fault that was too short for a mail needs none about its end.
        let ended_after = self.ended_after();
        self.entries.retain(|_, entry| entry.ended_at_ms(ended_after).is_none() || entry.has_lasted());
    }

    /// Returns the faults that pages show, the gravest first.
    #[must_use]
    pub fn shown(&self) -> Vec<Fault> {
        let shown = self.entries.values().filter(|entry| entry.is_shown());
        let mut faults: Vec<_> = shown.map(|entry| entry.fault.clone()).collect();
        faults.sort_by_key(|fault| (fault.subject, fault.since_ms));
        faults
    }

    /// Returns the content of the next mail, the gravest first. It is empty if no mail is due.
    #[must_use]
    pub fn due(&self, now_ms: i64) -> Vec<News> {
        let news_within = |margin: Duration| {
            let news = self.entries.values().filter_map(|entry| {
                let event = entry.event(margin, self.ended_after(), now_ms)?;
                Some(News { fault: entry.fault.clone(), event })
            });
            news.collect::<Vec<_>>()
        };
        if news_within(Duration::ZERO).is_empty() {
            return Vec::new();
        }

        // One failed machine causes several faults, which are seen some seconds apart. They share a mail.
        let mut news = news_within(self.fault_after / SHOWN_DIVISOR);
        news.sort_by_key(|news| (matches!(news.event, Event::Ended { .. }), news.fault.subject));
        news
    }

    /// Notes that a mail with these news has left.
    pub fn note_mail(&mut self, news: &[News], now_ms: i64) {
        for News { fault, event } in news {
            if matches!(event, Event::Ended { .. }) {
                self.entries.remove(&fault.id);
            } else if let Some(entry) = self.entries.get_mut(&fault.id) {
                entry.mail = Some(LatestMail { at_ms: now_ms, is_reminder: *event == Event::Continues });
            }
        }
    }

    /// Moves the end of these faults to `now_ms`, because another manager may still see them.
    pub fn postpone_ends(&mut self, ids: &[String], now_ms: i64) {
        let entries = self.entries.values_mut().filter(|entry| ids.contains(&entry.fault.id));
        for absence in entries.filter_map(|entry| entry.absence.as_mut()) {
            absence.since_ms = now_ms;
        }
    }

    /// Drops the faults that have ended. A process without a mail server calls this instead of [`Self::note_mail`].
    pub fn forget_ended(&mut self) {
        let ended_after = self.ended_after();
        self.entries.retain(|_, entry| entry.ended_at_ms(ended_after).is_none());
    }

    /// Returns the faults that were mailed, and whose end was not.
    #[must_use]
    pub fn mailed(&self) -> Vec<MailedFault> {
        let mailed = |entry: &Entry| Some(MailedFault { fault: entry.fault.clone(), mail: entry.mail? });
        self.entries.values().filter_map(mailed).collect()
    }

    /// Takes over what an earlier run has mailed.
    pub fn restore(&mut self, mailed: Vec<MailedFault>) {
        for MailedFault { fault, mail } in mailed {
            match self.entries.get_mut(&fault.id) {
                Some(entry) => {
                    entry.fault.since_ms = fault.since_ms;
                    entry.mail.get_or_insert(mail);
                }
                None => self.add(fault, Some(mail)),
            }
        }
    }

    fn add(&mut self, fault: Fault, mail: Option<LatestMail>) {
        let short_time = self.fault_after / SHOWN_DIVISOR;
        let is_at_start = self.age <= short_time;
        // No restart or failover causes these, and they do not end by themselves.
        let is_certain = matches!(fault.subject, Subject::Certificate | Subject::Letters | Subject::Publisher);
        let mailed_after = match fault.subject {
            // The wait collects the letters of a burst.
            _ if is_certain => short_time,
            // Under Compose, the scraper starts only after the queue.
            Subject::Database | Subject::Queue | Subject::Scraper if is_at_start => {
                self.fault_after.saturating_mul(START_FACTOR)
            }
            _ => self.fault_after,
        };
        let shown_after = if is_certain { Duration::ZERO } else { short_time };
        let entry = Entry { fault, failed_for: Duration::ZERO, shown_after, mailed_after, absence: None, mail };
        self.entries.insert(entry.fault.id.clone(), entry);
    }

    fn ended_after(&self) -> Duration {
        self.fault_after / ENDED_DIVISOR
    }
}

impl Entry {
    fn note_presence(&mut self, fault: Fault, step: Duration) {
        if self.absence.take().is_none() {
            self.failed_for += step;
        }
        self.fault = Fault { since_ms: self.fault.since_ms, ..fault };
    }

    fn note_absence(&mut self, step: Duration, now_ms: i64) {
        match &mut self.absence {
            Some(absence) => absence.length += step,
            None => self.absence = Some(Absence { since_ms: now_ms, length: Duration::ZERO }),
        }
    }

    fn is_shown(&self) -> bool {
        self.absence.is_none() && (self.mail.is_some() || self.failed_for >= self.shown_after)
    }

    /// Returns whether it was mailed, or should have been.
    fn has_lasted(&self) -> bool {
        self.mail.is_some() || self.failed_for >= self.mailed_after
    }

    fn ended_at_ms(&self, ended_after: Duration) -> Option<i64> {
        self.absence.filter(|absence| absence.length >= ended_after).map(|absence| absence.since_ms)
    }

    /// Returns the event to mail. A first mail that would be due within `margin` counts.
    fn event(&self, margin: Duration, ended_after: Duration, now_ms: i64) -> Option<Event> {
        if self.absence.is_some() {
            return self.ended_at_ms(ended_after).map(|at_ms| Event::Ended { at_ms });
        }
        let Some(mail) = self.mail else {
            return (self.failed_for + margin >= self.mailed_after).then_some(Event::Lasted);
        };

        let pause_ms = if mail.is_reminder { LATER_REMINDERS_MS } else { FIRST_REMINDER_MS };
        // The absolute value, so that a clock that was once years ahead does not end the reminders.
        let since_mail_ms = now_ms.saturating_sub(mail.at_ms).saturating_abs();
        (since_mail_ms >= pause_ms).then_some(Event::Continues)
    }
}

#[cfg(test)]
mod tests;
