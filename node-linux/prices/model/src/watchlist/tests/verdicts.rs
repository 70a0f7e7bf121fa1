//! Verdicts, the prices that count for them, and what a person is told.

use super::*;

impl Tracked {
    fn with_falls() -> Self {
        Self::with(Rule { events: vec![Event::AnyFall], ..Rule::default() })
    }

    fn stays(&mut self, page: &str, days: usize) {
        self.reported(&vec![page; days]);
    }

    fn doubts(&mut self, price: &str, reason: &str) -> Vec<Event> {
        let doubts = json!({"price": {"reason": reason, "value": money(price)}});
        self.store(vec![item("0", "u", "Rug", &json!({"price": money(price), "stock": 1, "_doubts": doubts}))]);
        self.check(&self.result(None))
    }

    /// Returns the verdict as the list has it. It must agree with the history.
    fn verdict(&self) -> Option<PriceVerdict> {
        let mut row = ProductRow {
            summary: self.product.summary.clone(),
            last_check_at_ms: Some(self.now_ms),
            ..ProductRow::default()
        };
        if row.lacks_recent_prices() {
            row.derive_recent_prices(&self.product.history);
        }
        let alert = ProductAlert::new(Some(&self.rule), None);
        let verdict = ProductView::new(&self.site, row, alert, self.now_ms).verdict?;
        assert_eq!(verdict.recent, self.product.history.recent_range(self.now_ms));
        Some(verdict)
    }

    fn lowest_and_usual(&self) -> [Money; 2] {
        let recent = self.verdict().unwrap().recent.unwrap();
        assert_eq!(self.view().lowest.as_ref(), Some(&recent.lowest));
        [recent.lowest, recent.usual]
    }
}

#[test]
fn a_deal_is_a_reached_target_or_a_price_clearly_below_the_usual_one() {
    for (pages, rating) in [
        (&["€449", "€379"][..], Rating::High),
        (&["€449", "€299"], Rating::Usual),
        (&["€289"], Rating::Usual),
        (&["€284"], Rating::Good),
        (&["€255", "€260"], Rating::Good),
        (&["€200", "€250"], Rating::TargetReached),
    ] {
        let mut vacuum = Tracked::with_target("€250");
        vacuum.stays("€299", 10);
        vacuum.reported(pages);
        assert_eq!(vacuum.verdict().unwrap().rating, rating, "{pages:?}");
        assert_eq!(Show::Deals.has(&vacuum.view()), rating <= Rating::Good, "{pages:?}");
        assert!(rating != Rating::TargetReached || !Show::Near.has(&vacuum.view()), "{pages:?}");
    }
}

#[test]
fn a_deal_ends_when_its_price_has_become_the_usual_one() {
    let mut rug = Tracked::default();
    rug.stays("€100", 10);
    for (days, rating) in [(10, Rating::Good), (2, Rating::Usual)] {
        rug.stays("€80", days);
        assert_eq!(rug.verdict().unwrap().rating, rating);
    }
}

#[test]
fn a_pause_is_no_time_that_was_seen() {
    let mut rug = Tracked::default();
    rug.stays("€100", 10);
    rug.sees("€80");
    for _ in 0..40 {
        rug.fails(ProblemCause::Blocked);
    }
    rug.sees("€80");

    let verdict = rug.verdict().unwrap();
    assert_eq!((verdict.seen_ms / DAY_MS, verdict.rating), (12, Rating::Good));
}

#[test]
fn without_a_percentage_a_person_hears_of_the_falls_that_make_a_deal() {
    for (pages, told) in [
        (&["€99.90", "€96", "€120", "€100", "€150", "€127"][..], &[][..]),
        (&["€110", "€97", "€95"], &["€95"]),
        (&["€80", "€79.90", "€78", "€76", "€100", "€90"], &["€80", "€76", "€90"]),
        (&["€80", "€83", "€78", "!€99", "€77", "€76"], &["€80", "€76"]),
        (&["€80", "€90", "€85", "€82", "€80"], &["€80", "€80"]),
    ] {
        let mut rug = Tracked::with_falls();
        rug.stays("€100", 20);
        assert_eq!(rug.reported(pages), told);
    }
}

#[test]
fn a_sliding_price_is_told_at_each_5_percent_below_the_last_told_price() {
    let mut screen = Tracked::with_falls();
    let mut told = Vec::new();
    for euros in (78..=100).rev().map(|tens| tens * 10) {
        let page = format!("€{euros}");
        told.extend(screen.reported(&[page.as_str(); 7]).iter().map(|_| euros));
    }
    assert_eq!(told, [910, 860, 810]);
}

#[test]
fn a_further_fall_is_told_although_the_usual_price_has_followed_it() {
    let mut rug = Tracked::with_falls();
    rug.reported(&["€100", "€80"]);
    rug.stays("€78", 30);
    assert_eq!(rug.reported(&["€77", "€76", "€75", "€72"]), ["€76", "€72"]);
}

#[test]
fn a_price_that_wobbles_out_of_its_deal_is_measured_from_the_last_told_price() {
    let mut rug = Tracked::with_falls();
    rug.stays("€100", 20);
    assert_eq!(rug.reported(&["€95", "€97", "€94", "€96", "€93", "€90", "€97", "€94"]), ["€95", "€90", "€94"]);
}

#[test]
fn a_deal_that_only_a_target_has_made_ends_with_that_target() {
    let mut rug = Tracked::with_falls();
    rug.rule.money.target = Limit::from_price(&money("€140"));
    rug.stays("€100", 20);
    assert_eq!(rug.reported(&["€150", "€140"]), ["€140"]);

    rug.rule.money.target = None;
    assert_eq!(rug.reported(&["€120", "€100", "€90"]), ["€90"]);
}

#[test]
fn a_deal_from_before_an_upgrade_is_measured_from_its_last_price() {
    let mut rug = Tracked::with_falls();
    rug.reported(&["€100", "€80"]);
    rug.product.baseline.told_deal = None;
    assert_eq!(rug.reported(&["€79", "€77", "€76"]), ["€76"]);
}

#[test]
fn a_deal_is_new_after_a_higher_price_has_become_the_usual_one() {
    for (higher, deal) in [("€94", "€85"), ("€83", "€78")] {
        let mut rug = Tracked::with_falls();
        rug.reported(&["€100", "€80"]);
        rug.stays(higher, 20);
        assert_eq!(rug.reported(&[deal]), [deal]);
    }
}

#[test]
fn the_first_price_is_the_usual_one_for_two_weeks_whether_the_next_is_higher_or_lower() {
    for next in ["€225", "€400"] {
        let mut monitor = Tracked::default();
        monitor.stays("€300", 2);
        for (days, usual) in [(11, "€300"), (3, next)] {
            monitor.stays(next, days);
            assert_eq!(monitor.lowest_and_usual()[1], money(usual));
        }
    }
}

#[test]
fn a_false_sale_in_the_first_week_is_no_deal() {
    let mut television = Tracked::with_falls();
    television.stays("€299", 2);
    television.stays("€449", 5);
    assert_eq!(television.sees("€379"), []);
    assert_eq!(television.verdict().unwrap().rating, Rating::High);
}

#[test]
fn a_price_at_which_nobody_could_buy_is_not_the_usual_one() {
    for sold_out in ["!€9999", "!€99"] {
        let mut card = Tracked::with_falls();
        card.stays(sold_out, 3);
        assert!(!card.sees("€499").contains(&Event::AnyFall));
        assert_eq!(card.verdict(), None);

        assert_eq!(card.reported(&["€549", "€499", "€449"]), ["€449"]);
        assert_eq!(card.lowest_and_usual(), [money("€449"), money("€499")]);
    }
}

#[test]
fn a_product_that_returns_at_another_price_is_compared_with_its_target_at_once() {
    for (price, rating, above_target) in [("€525", None, 500), ("€500", Some(Rating::TargetReached), 0)] {
        let mut card = Tracked::with_target("€500");
        card.reported(&["!€9999", price]);
        assert_eq!(card.verdict().map(|verdict| verdict.rating), rating);
        assert_eq!(card.view().above_target(), Some(above_target));
    }
}

#[test]
fn only_a_first_offer_at_an_unknown_price_waits_for_its_verdict() {
    for pages in [
        &["€100", "£80"][..],
        &["!€100", "£80"],
        &["€100", "!£70", "£80"],
        &["!€100", "£80", "!€100", "€90"],
        &["€80", "!€9999", "€80"],
        &["!€80", "!€0", "€80"],
    ] {
        let mut grinder = Tracked::default();
        grinder.reported(pages);
        assert_eq!(grinder.verdict().map(|verdict| verdict.rating), Some(Rating::Usual), "{pages:?}");
    }
}

#[test]
fn the_wait_for_a_verdict_ends_after_two_weeks() {
    let mut card = Tracked::default();
    card.sees("!€100");
    card.stays("€80", 14);
    assert_eq!(card.verdict(), None);
    card.sees("€80");
    assert!(card.verdict().is_some());
}

#[test]
fn a_long_absence_begins_no_wait_for_a_verdict() {
    for first in ["€100", "!€100"] {
        let mut card = Tracked::default();
        card.reported(&[first, "€80"]);
        card.stays("!€80", 100);
        card.sees("€80");
        assert_eq!(card.verdict().map(|verdict| verdict.rating), Some(Rating::Usual), "{first}");
    }
}

#[test]
fn days_without_an_offer_are_not_seen() {
    let mut card = Tracked::default();
    card.stays("!€1299", 10);
    card.sees("€1299");
    assert_eq!(card.verdict().unwrap().seen_ms, 0);

    card.stays("!€1299", 10);
    let sold_out = card.product.clone();
    card.sees("!€1299");
    assert_eq!(card.product, sold_out);
    card.sees("€1299");
    assert_eq!(card.verdict().unwrap().seen_ms, DAY_MS);
}

#[test]
fn a_person_hears_when_a_product_becomes_buyable_and_a_webhook_keeps_its_events() {
    let price = json!({"price": money("€50")});
    let preorder = json!({"price": money("€50"), "availability": "preorder"});
    let sold_out = json!({"availability": "out_of_stock"});
    for (before, after) in [(&sold_out, &preorder), (&sold_out, &price), (&json!({}), &price)] {
        for (webhook, events) in [(None, &[Event::BackInStock][..]), (Some("https://hook.example/"), &[])] {
            let mut rug = Tracked::with(Rule { events: vec![Event::BackInStock], ..Rule::default() });
            rug.rule.recipients.webhook = webhook.map(Into::into);
            rug.store(vec![item("0", "u", "Rug", before)]);
            rug.check(&rug.result(None));

            rug.store(vec![item("0", "u", "Rug", after)]);
            assert_eq!(rug.check(&rug.result(None)), events, "{before} {after}");
        }
    }
}

#[test]
fn a_price_that_the_user_has_picked_is_no_arrival() {
    let mut rug = Tracked::with(Rule { events: vec![Event::BackInStock], ..Rule::default() });
    rug.store(vec![item("0", "u", "Rug", &json!({}))]);
    rug.check(&rug.result(None));
    rug.site.is_picked = true;
    assert_eq!(rug.sees("€50"), []);
}

#[test]
fn a_webhook_keeps_the_falls_that_a_phone_is_spared() {
    let mut rug = Tracked::with_falls();
    rug.rule.recipients.webhook = Some("https://hook.example/".into());
    rug.rule.recipients.notify = vec!["ntfy://topic".into()];
    let alerts = ["€100", "€90", "€100", "€98"].map(|page| rug.sees(page).len());
    assert_eq!(alerts, [0, 2, 0, 1]);
}

#[test]
fn small_falls_add_up_to_the_least_percentage() {
    let mut rug =
        Tracked::with(Rule { money: MoneyLimits { fell: Some(1000), ..MoneyLimits::default() }, ..Rule::default() });
    let pages = ["€100", "€96", "€92", "€90", "€85", "!€70", "€81", "€100", "€91"];
    assert_eq!(rug.reported(&pages), ["€90", "€81"]);
}

#[test]
fn a_passing_doubted_price_counts_for_nothing() {
    let mut chair = Tracked::with_falls();
    chair.sees("€260");
    for _ in 0..5 {
        chair.doubts("€13", "rival");
    }

    assert_eq!(chair.sees("€199"), [Event::AnyFall]);
    assert_eq!(chair.offer_change.as_ref().unwrap().values.prices(), Some((&money("€260"), &money("€199"))));
    assert_eq!(chair.lowest_and_usual(), [money("€199"), money("€260")]);
    assert_eq!(chair.view().old_price, Some(money("€260")));
    chair.assert_rebuilds();
}

#[test]
fn a_doubted_price_counts_if_it_lasts_or_is_confirmed() {
    for (days, next) in [(16, "€100"), (1, "€80")] {
        let mut rug = Tracked::with_falls();
        rug.sees("€100");
        for _ in 0..days {
            rug.doubts("€80", "declared");
        }
        assert!(rug.reported(&[next, "€100"]).is_empty());
        assert_eq!(rug.view().lowest, Some(money("€80")));
        rug.assert_rebuilds();
    }
}

#[test]
fn a_used_offer_is_no_deal() {
    let mut cooker = Tracked::with_target("€80");
    cooker.stays("€90", 3);
    cooker.doubts("€60", "used");
    assert_eq!(cooker.verdict(), None);
}

#[test]
fn the_amounts_that_were_misread_before_a_pick_do_not_count() {
    let mut telescope = Tracked::default();
    telescope.reported(&["€430", "€430", "€120", "€120", "€120", "€115", "€110"]);
    telescope.is_correction = true;
    telescope.sees("€410");
    assert_eq!(telescope.lowest_and_usual(), [money("€410"), money("€430")]);
    telescope.assert_rebuilds();

    telescope.product.set_ignored(&money("€115"), false);
    assert_eq!(telescope.view().lowest, Some(money("€115")));
    telescope.assert_rebuilds();
}

#[test]
fn an_ignored_price_counts_again_when_the_user_or_the_shop_says_so() {
    let mut rug = Tracked::with_falls();
    rug.reported(&["€100 €200", "€100 €200", "€10 €200"]);
    rug.product.set_ignored(&money("€10"), true);
    assert_eq!((rug.verdict(), rug.view().lowest), (None, Some(money("€100"))));
    assert!(rug.reported(&["€10 €199", "€100 €200"]).is_empty());

    for variant in ["1", "0"] {
        rug.product.choose_variant(Some(variant.into()), &rug.facts(0));
    }
    assert_eq!(rug.lowest_and_usual(), [money("€100"), money("€100")]);

    let mut undone = rug.product.clone();
    undone.set_ignored(&money("€10.00"), false);
    assert_eq!(undone.summary.lowest, Some(money("€10")));

    assert_eq!(rug.doubts("€10", "rival"), []);
    assert_eq!(rug.reported(&["€100", "€10"]), ["€10"]);
}

#[test]
fn another_site_gets_the_verdict_only_for_the_variant_that_counts() {
    let mut rug = Tracked::with_target("€90");
    rug.reported(&["€100", "€100", "€85"]);
    let mut change = Change { site: "whole shop".into(), item_id: "other".into(), ..rug.changes.pop().unwrap() };
    assert_eq!(rug.view().verdict_after(&change), rug.verdict());

    change.values.title = "Rug, small".into();
    assert_eq!(rug.view().verdict_after(&change), None);
}

#[test]
fn a_wrong_pick_that_is_put_right_leaves_the_history_as_it_was() {
    let mut lens = Tracked::default();
    lens.reported(&["€400", "€400", "€400", "€350", "€410", "€300"]);
    for picked in ["€19", "€300"] {
        lens.is_correction = true;
        lens.sees(picked);
    }
    assert_eq!(lens.lowest_and_usual(), [money("€300"), money("€400")]);
    assert_eq!(lens.product.history.ignored, []);
    lens.assert_rebuilds();
}

#[test]
fn the_time_of_an_ignored_price_counts_for_no_other() {
    let mut kettle = Tracked::default();
    for (price, days) in [("€100", 3), ("€70", 1), ("€5", 9), ("€100", 1)] {
        kettle.stays(price, days);
    }
    kettle.product.set_ignored(&money("€5"), true);
    assert_eq!(kettle.lowest_and_usual(), [money("€70"), money("€100")]);
    assert_eq!(kettle.verdict().unwrap().seen_ms / DAY_MS, 4);
}

#[test]
fn an_ignored_price_outlasts_changes_of_the_stock() {
    let mut kettle = Tracked::with_target("€50");
    kettle.reported(&["€100", "€13"]);
    kettle.product.set_ignored(&money("€13"), true);
    for page in ["!€13", "€13", "!€13", "€13"] {
        assert!(!kettle.sees(page).contains(&Event::Target), "{page}");
    }
    assert_eq!((kettle.verdict(), kettle.view().lowest), (None, Some(money("€100"))));
}

#[test]
fn a_fall_has_happened_since_the_last_check_and_not_since_the_last_change() {
    let mut rug = Tracked::with_target("€90");
    rug.stays("€100", 10);
    rug.sees("€80");
    let change = rug.offer_change.unwrap();
    assert!(change.values.old_at_ms > Some(change.at_ms - 2 * DAY_MS), "{change:?}");
}

#[test]
fn a_fall_that_is_over_gets_the_verdict_on_the_present_price() {
    let mut desk = Tracked::with_target("€90");
    desk.reported(&["€100", "€100", "€100", "€80"]);
    let fall = desk.changes.last().unwrap().clone();
    desk.sees("€120");
    let verdict = desk.view().verdict_after(&fall).unwrap();
    assert_eq!((verdict.price, verdict.rating), (money("€120"), Rating::High));
}
