//! Lines and mails about offers.

use std::sync::Arc;

use serde_json::{Value, json};
use symphony_model::{
    alert::{Destination, Message, Recipients},
    change::{Change, ChangeKind, ChangedValues},
    item::{Item, Money},
};
use symphony_notify::{Line, Notices, Phrasing, PlainPhrasing};
use symphony_store::Bundle;

use super::{PricePhrasing, verdict::tests::verdict};

pub(crate) fn change(kind: ChangeKind, title: &str, old: Value, new: Value) -> Change {
    let item = |fields| {
        let url = "https://shop.example/oak";
        let item =
            json!({"id": "a 1", "site": "shop", "url": url, "title": title, "fields": fields, "scraped_at_ms": 1});
        serde_json::from_value::<Item>(item).unwrap()
    };
    let values = ChangedValues::between((kind != ChangeKind::New).then_some(&item(old)), &item(new));
    Change { id: 1, kind, item_id: "a 1".into(), site: "shop".into(), at_ms: 1, stored_at_ms: 1, values }
}

pub(crate) fn offer(price: &str, stock: u8) -> Value {
    json!({"price": price.parse::<Money>().unwrap(), "stock": stock})
}

#[test]
fn a_line_describes_its_change() {
    use ChangeKind::{Back, Changed, Gone, New};
    for (kind, old, new, description) in [
        (Changed, offer("€249.00", 1), offer("€199.00", 1), "€249 → €199, −20 %"),
        (Changed, offer("€249", 1), offer("199.90 CHF", 1), "€249 → 199.90 CHF"),
        (Changed, offer("€5", 0), offer("€5", 2), "back in stock, €5"),
        (Changed, offer("€5", 2), offer("€5", 0), "out of stock"),
        (Changed, offer("€5", 2), offer("€5", 1), "stock 2 → 1"),
        (Changed, json!({"tags": ["a", "b\nc"]}), json!({}), "tags a / b c → none"),
        (New, json!({}), offer("€5", 0), "new, €5, out of stock"),
        (Gone, offer("€5", 1), offer("€5", 1), "gone, last at €5"),
        (Back, offer("€5", 1), offer("€5", 1), "back on offer, €5"),
    ] {
        assert_eq!(
            Line::new(&change(kind, "Oak table", old, new), &Recipients::default(), &PricePhrasing::default())
                .to_string(),
            format!("Oak table: {description}")
        );
    }
}

#[test]
fn a_line_tells_both_values_of_a_doubt() {
    let mut new = offer("€199", 1);
    new["_doubts"] =
        json!({"price": {"reason": "declared", "value": new["price"], "other": offer("€249", 1)["price"]}});
    assert_eq!(
        Line::new(
            &change(ChangeKind::Changed, "Oak table", offer("€249", 1), new),
            &Recipients::default(),
            &PricePhrasing::default()
        )
        .description(),
        "€249 → €199, −20 % (in doubt: the page shows €199, but its data say €249)"
    );
}

#[test]
fn mail_and_phone_lead_with_the_best_news() {
    let moves =
        [("Raised", "€900", "€379"), ("Small", "€329", "€325"), ("Sale", "€400", "€299"), ("Wanted", "€281", "€279")];
    let fall =
        |(id, (title, old, new))| Change { id, ..change(ChangeKind::Changed, title, offer(old, 1), offer(new, 1)) };
    let bundle = || Bundle::Mail((0..).zip(moves).map(fall).collect());
    let verdicts = (0..).zip(moves).map(|(id, (.., price))| (id, verdict(price, 0))).collect();
    let notices = Notices::new("", Arc::new(PricePhrasing { verdicts }));

    let (mail, _) = notices.alerts(&Recipients::default(), bundle());
    assert_eq!(mail.subject, "Target reached: Wanted €279, usually €329, and 3 more changes");
    let titles: Vec<_> =
        mail.body.lines().filter(|line| line.contains('→')).filter_map(|it| it.split(':').next()).collect();
    assert_eq!(titles, ["Wanted", "Sale", "Small", "Raised"]);
    assert!(mail.body.contains("your target of €280") && mail.body.contains("15 % above the usual €329"));

    let phone = Recipients { destination: Destination::parse("ntfy://topic").unwrap().pop(), ..Recipients::default() };
    let message: Message = serde_json::from_str(&notices.alerts(&phone, bundle()).0.body).unwrap();
    assert_eq!(message.title, mail.subject);
    assert!(message.lines[0].text.contains("your target of €280"));
}

#[test]
fn records_have_the_same_order_and_words_with_and_without_the_tracker() {
    let kinds = [ChangeKind::Changed, ChangeKind::New, ChangeKind::Gone, ChangeKind::Back];
    let record =
        |(id, kind)| Change { id, ..change(kind, &format!("Pump {id}"), json!({"bar": 1}), json!({"bar": 2})) };
    let mail = |phrasing: Arc<dyn Phrasing>| {
        let changes = (0..).zip(kinds.into_iter().chain(kinds)).map(record).collect();
        let recipients = Recipients { rule: "pumps".into(), ..Recipients::default() };
        Notices::new("", phrasing).alerts(&recipients, Bundle::Mail(changes)).0
    };

    let plain = mail(Arc::new(PlainPhrasing));
    assert_eq!(plain.subject, "Pump 3: back, bar 1 → 2, and 7 more changes");
    assert_eq!(plain.body, mail(Arc::new(PricePhrasing::default())).body);
}
