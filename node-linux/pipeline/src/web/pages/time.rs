//! Formats times.

use maud::{Markup, html};
pub(super) use symphony_protocols::unix_time::now_ms;
use time::{OffsetDateTime, format_description::BorrowedFormatItem, macros::format_description};

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
const DAY_MS: i64 = 24 * HOUR_MS;

const SHORT: &[BorrowedFormatItem<'_>] = format_description!("[day padding:none] [month repr:short] [year]");
const FULL: &[BorrowedFormatItem<'_>] =
    format_description!("[day padding:none] [month repr:short] [year], [hour]:[minute]:[second] UTC");
const CLOCK: &[BorrowedFormatItem<'_>] = format_description!("[hour]:[minute]:[second] UTC");
const MACHINE: &[BorrowedFormatItem<'_>] = format_description!("[year]-[month]-[day]T[hour]:[minute]:[second]Z");

/// Returns the age of a time. The time itself is in the tooltip.
pub(super) fn ago(moment_ms: i64, now_ms: i64) -> Markup {
    element(moment_ms, &relative(moment_ms, now_ms))
}

/// Returns the wait for a time. The time itself is in the tooltip.
pub(super) fn ahead(moment_ms: i64, now_ms: i64) -> Markup {
    let text = match moment_ms.saturating_sub(now_ms) {
        ..1000 => "now".to_owned(),
        wait @ ..MINUTE_MS => format!("in {} s", wait / 1000),
        wait if wait < 2 * HOUR_MS => format!("in {} min", wait / MINUTE_MS),
        wait if wait < 2 * DAY_MS => format!("in {} h", wait / HOUR_MS),
        wait => format!("in {} days", wait / DAY_MS),
    };
    element(moment_ms, &text)
}

/// Returns a time to the second.
pub(super) fn full(moment_ms: i64) -> Markup {
    element(moment_ms, &format(moment_ms, FULL))
}

/// Returns a time to the second, without the date if that is today.
pub(super) fn clock(moment_ms: i64, now_ms: i64) -> Markup {
    let is_today = moment_ms.div_euclid(DAY_MS) == now_ms.div_euclid(DAY_MS);
    element(moment_ms, &format(moment_ms, if is_today { CLOCK } else { FULL }))
}

/// Returns the time between two moments; zero if the clocks of two machines put them in the wrong order.
pub(super) fn between(start_ms: i64, end_ms: i64) -> String {
    symphony_cluster::operate::format_span(u64::try_from(end_ms.saturating_sub(start_ms)).unwrap_or(0))
}

fn element(moment_ms: i64, text: &str) -> Markup {
    html! { time datetime=(format(moment_ms, MACHINE)) title=(format(moment_ms, FULL)) { (text) } }
}

fn relative(moment_ms: i64, now_ms: i64) -> String {
    match now_ms.saturating_sub(moment_ms) {
        // The clocks of two machines differ: a time slightly in the future counts as now.
        ..MINUTE_MS => "just now".to_owned(),
        age @ ..HOUR_MS => format!("{} min ago", age / MINUTE_MS),
        age @ ..DAY_MS => format!("{} h ago", age / HOUR_MS),
        age if age < 2 * DAY_MS => "yesterday".to_owned(),
        age if age < 7 * DAY_MS => format!("{} days ago", age / DAY_MS),
        _ => format(moment_ms, SHORT),
    }
}

/// Formats a time, or returns the number of milliseconds if it has no date.
fn format(moment_ms: i64, form: &[BorrowedFormatItem<'_>]) -> String {
    OffsetDateTime::from_unix_timestamp(moment_ms.div_euclid(1000))
        .ok()
        .and_then(|moment| moment.format(form).ok())
        .unwrap_or_else(|| moment_ms.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_age_is_rounded() {
        let now = 1_800_000_000_000;
        for (age, text) in [
            (-5_000, "just now"),
            (59_999, "just now"),
            (MINUTE_MS, "1 min ago"),
            (3 * HOUR_MS, "3 h ago"),
            (DAY_MS, "yesterday"),
            (6 * DAY_MS, "6 days ago"),
            (8 * DAY_MS, "7 Jan 2027"),
        ] {
            assert_eq!(relative(now - age, now), text);
        }
        assert_eq!(
            full(now).into_string(),
            "<time datetime=\"2027-01-15T08:00:00Z\" title=\"15 Jan 2027, 08:00:00 UTC\">15 Jan 2027, 08:00:00 UTC</time>"
        );
    }

    #[test]
    fn every_number_can_be_shown() {
        for moment in [i64::MIN, -1, 0, i64::MAX] {
            assert!(ago(moment, 0).into_string().contains("</time>"));
        }
    }
}
