//! The shortcuts that leave a history unread give the same results as the whole history.

use super::*;

impl Tracked {
    /// Checks a page, and returns whether that was recognised as unchanged without the history.
    fn sees_without_history(&mut self, page: &str) -> bool {
        self.store_page(page);
        let before = self.product.clone();
        let result = self.result(None);
        let check = Check {
            site: &self.site,
            started_at_ms: self.now_ms + DAY_MS,
            result: &result,
            previous_at_ms: Some(self.now_ms),
            items: &self.items,
            changes: &self.changes[usize::try_from(before.last_change_id()).unwrap()..],
            rule: Some(&self.rule),
        };
        let is_unchanged = ProductHead::from(before.clone()).is_unchanged_by(&check, None);

        let events = self.check(&result);
        assert!(!is_unchanged || (events.is_empty() && self.product == before), "{before:?}\n{:?}", self.product);
        is_unchanged
    }
}

#[test]
fn a_check_needs_the_history_only_if_it_changes_the_product() {
    let mut tracked = Tracked::with_target("€85");
    for (page, days) in [("€100", 40), ("€80", 3), ("!€80", 5), ("€120", 20), ("€90", 200), ("!€90", 200)] {
        for day in 0..days {
            let before = tracked.product.clone();
            let is_unchanged = tracked.sees_without_history(page);
            assert_eq!(is_unchanged, tracked.product == before, "{page} on day {day}");
        }
    }
    assert!(tracked.sees_without_history("!€90"));
}

#[test]
fn a_check_needs_the_history_after_a_failure_or_an_edit() {
    let events: [fn(&mut Tracked); 5] = [
        |tracked| drop(tracked.fails(ProblemCause::Failed)),
        |tracked| tracked.product.set_ignored(&money("€80"), true),
        |tracked| tracked.product.choose_variant(Some("0".into()), &tracked.facts(0)),
        |tracked| tracked.rule.money.target = Limit::from_price(&money("€70")),
        |tracked| tracked.product.summary.every_ms = Some(1),
    ];
    for (place, event) in events.into_iter().enumerate() {
        let mut tracked = Tracked::with_target("€85");
        tracked.reported(&["€80", "€100", "€100", "€100", "€100"]);
        event(&mut tracked);
        assert!(!tracked.sees_without_history("€100"), "{place}");
    }
}

#[test]
fn a_product_that_has_long_been_sold_out_is_listed_without_its_history() {
    let mut tracked = Tracked::default();
    tracked.sees("€100");
    tracked.reported(&["!€100"; 100]);
    let row = ProductRow { summary: tracked.product.summary, ..ProductRow::default() };
    assert!(!row.lacks_recent_prices());
}

#[test]
fn the_end_of_a_stored_history_has_the_same_steps_as_the_whole() {
    let mut tracked = Tracked::default();
    for price in 100..130 {
        tracked.sees(&format!("€{price}"));
    }
    tracked.product.set_ignored(&money("€127"), true);
    let json = serde_json::to_string(&tracked.product.history).unwrap();
    let whole = tracked.product.history.drawn_steps();

    assert_eq!(History::latest_drawn_steps(&json, 5).unwrap(), whole[24..]);
    assert_eq!(History::latest_drawn_steps(&json, 40).unwrap(), whole);
    assert_eq!(History::latest_drawn_steps("{}", 5).unwrap(), []);
    let other_layout = format!("{:#}", serde_json::to_value(&tracked.product.history).unwrap());
    assert_eq!(History::latest_drawn_steps(&other_layout, 5).unwrap(), whole[24..]);
    // The earlier steps are not parsed.
    assert_eq!(History::latest_drawn_steps(&json.replace("\"101.00\"", "[]"), 5).unwrap(), whole[24..]);
}

#[test]
fn a_view_holds_until_its_product_is_overdue() {
    let mut tracked = Tracked::default();
    tracked.sees("€100");
    let summary = tracked.product.summary.clone();
    let row = ProductRow { summary, last_check_at_ms: Some(tracked.now_ms), ..ProductRow::default() };
    let view = ProductView::new(&tracked.site, row.clone(), ProductAlert::default(), tracked.now_ms);

    assert!(view.holds_at(&tracked.site, &row, tracked.now_ms + DAY_MS));
    assert!(!view.holds_at(&tracked.site, &row, tracked.now_ms + 10 * DAY_MS));
}
