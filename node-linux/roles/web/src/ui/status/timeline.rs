//! The timeline of leaders, and of the gaps without one.

use std::collections::BTreeSet;

use maud::{Markup, html};
use symphony_cluster::operate::{Cluster, ClusterReport, LeaderChange};

use crate::ui::{
    stored_items::chart::{percent, position},
    widgets::{time, value},
};

/// Most changes of leadership that are shown.
const CHANGES_MAX: usize = 10;
/// Narrowest bar, in percent. Most gaps would be invisible at their true width.
const WIDTH_MIN: f64 = 0.6;

/// A time with one leader, or without any.
struct TimelinePeriod {
    leader: Option<u16>,
    start_ms: i64,
    /// None if the period has not ended.
    end_ms: Option<i64>,
    reason: String,
}

/// Returns the timeline as a chart and as a list.
pub(crate) fn section(report: &ClusterReport, cluster: &Cluster) -> Markup {
    let changes = cluster.known_history();
    let (older, latest) = changes.split_at(changes.len().saturating_sub(CHANGES_MAX));
    let periods = periods(report, latest, cluster.leadership_ended_ms());
    let now_ms = report.at_ms;
    html! {
        section.part #timeline {
            h2 { "Timeline" }
            div.card {
                (lanes(report, &periods))
                ol.periods { @for period in periods.iter().rev() { (entry(period, now_ms)) } }
                @if !older.is_empty() { p.muted { code { "symphony history" } " shows " (older.len()) " more." } }
            }
        }
    }
}

fn periods(report: &ClusterReport, changes: &[LeaderChange], ended_ms: Option<i64>) -> Vec<TimelinePeriod> {
    let mut periods: Vec<TimelinePeriod> = Vec::new();
    let mut begin = |leader, start_ms, reason| {
        if let Some(previous) = periods.last_mut() {
            previous.end_ms = Some(start_ms);
        }
        periods.push(TimelinePeriod { leader, start_ms, end_ms: None, reason });
    };
    for LeaderChange { at_ms, term, from, to, gap_ms, reason, .. } in changes {
        let elected = match from.filter(|from| from != to) {
            Some(from) => format!("elected in term {term} to replace node {from}"),
            None => format!("elected in term {term}"),
        };
        if let Some(gap_ms) = gap_ms {
            begin(None, at_ms.saturating_sub_unsigned(*gap_ms), reason.clone());
            begin(Some(*to), *at_ms, elected);
        } else {
            begin(Some(*to), *at_ms, format!("{elected}: {reason}"));
        }
    }
    if let Some(reason) = &report.no_leader {
        // A leader that crashed has not recorded its end. Then the gap begins at the last contact with it.
        let last = changes.last().and_then(|change| report.members.iter().find(|member| member.id == change.to));
        let last_contact_ms =
            last.and_then(|member| Some(report.at_ms.saturating_sub_unsigned(member.last_contact_ms?)));
        begin(None, ended_ms.or(last_contact_ms).unwrap_or(report.at_ms), reason.clone());
    }
    periods
}

/// Returns a lane of bars for each node. Screen readers skip it, because the list says the same.
fn lanes(report: &ClusterReport, periods: &[TimelinePeriod]) -> Markup {
    let start_ms = periods.first().map_or(report.at_ms, |period| period.start_ms);
    let x = |at_ms: i64| position(at_ms as f64, start_ms as f64, report.at_ms as f64);
    let leaders: BTreeSet<_> = periods.iter().filter_map(|period| period.leader).collect();
    html! {
        div.lanes aria-hidden="true" {
            @for lane in leaders.into_iter().map(Some).chain([None]) {
                span { (name(lane)) }
                svg.(tone(lane)) {
                    @for period in periods.iter().filter(|period| period.leader == lane) {
                        @let left = x(period.start_ms).min(100.0 - WIDTH_MIN);
                        @let width = (period.end_ms.map_or(100.0, x) - left).max(WIDTH_MIN);
                        rect x=(percent(left)) width=(percent(width)) height="100%" rx="3" { title { (period.reason) } }
                    }
                }
            }
            p.axis { (time::clock(start_ms, report.at_ms)) span { "now" } }
        }
    }
}

fn entry(period: &TimelinePeriod, now_ms: i64) -> Markup {
    html! {
        li.(tone(period.leader)) {
            b { (name(period.leader)) }
            span.length {
                (time::between(period.start_ms, period.end_ms.unwrap_or(now_ms)))
                @if period.end_ms.is_none() { " so far" }
            }
            span.reason { (value::prose(&value::capitalized(&period.reason))) }
            (time::clock(period.start_ms, now_ms))
        }
    }
}

fn name(leader: Option<u16>) -> String {
    leader.map_or_else(|| "No leader".to_owned(), |id| format!("Node {id}"))
}

fn tone(leader: Option<u16>) -> &'static str {
    if leader.is_some() { "good" } else { "bad" }
}
