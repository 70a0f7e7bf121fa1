//! The alerts that a change raises.

use std::cell::LazyCell;

use super::Observer;
use crate::{
    alert::{
        Event, Examined, Rule, Rules,
        record::{ShortFields, short_fields},
    },
    change::{Change, ChangeKind, reading},
    item::Item,
    text,
};

/// An alert that a change has raised.
#[derive(Debug)]
pub struct Raised {
    /// Id of the change.
    pub change_id: i64,
    /// The rule that has raised the alert, with its [recipients as they are stored](Rule::for_alert).
    pub rule: Rule,
    /// Decides which alerts a long mail lists. See [`Change::rank`].
    pub rank: i64,
    /// Why the alert is raised.
    pub events: Vec<Event>,
    /// The site, if the item is new. Such an alert waits while the site [has its first run](crate::run::SiteRuns).
    pub new_on: Option<String>,
    /// The item after the change, as a mail shows it.
    pub record: ShortFields,
    /// The managed site for which the alert waits, until the application releases it.
    pub waits_for: Option<String>,
    /// A change that the application reports in place of the item's change.
    pub shown_change: Option<Box<Change>>,
}

impl Raised {
    /// Returns the alert of a rule about a change.
    pub fn new(rule: &Rule, change: &Change, events: Vec<Event>) -> Self {
        Self {
            change_id: change.id,
            rule: rule.for_alert(),
            rank: change.rank(),
            new_on: (change.kind == ChangeKind::New).then(|| change.site.clone()),
            record: ShortFields::new(),
            waits_for: None,
            shown_change: None,
            events,
        }
    }
}

/// Returns an alert for each of the `rules` and `watches` that reports a change. `item` is the state after the change.
pub(super) fn alerts(
    change: &Change,
    item: &Item,
    rules: &Rules,
    watches: &[Rule],
    observer: &dyn Observer,
) -> Vec<Raised> {
    // A field that only a new version of Symphony recognises is no event.
    let without_recognised = change.values.reading_changed.then(|| reading::without_recognised(change));
    let reported = without_recognised.as_ref().unwrap_or(change);

    // Most items have no rule that could choose them. So the change is examined, and the item's text is prepared for
    // searching, only when a rule needs that.
    let examined = LazyCell::new(|| Examined::new(reported, observer));
    let text = LazyCell::new(|| text::searchable(item));

    let mut alerts = Vec::new();
    let candidates = rules.candidates(item, || &text).chain(watches);
    for rule in candidates.flat_map(Rule::by_audience) {
        let events: Vec<_> = rule.events(&examined).collect();
        if events.is_empty() || !rule.chooses(item, &text) {
            continue;
        }

        let mut alert = Raised::new(&rule, change, events);
        if rule.is_for_people() {
            alert.record = short_fields(item);
        }
        alerts.push(alert);
    }
    alerts
}
