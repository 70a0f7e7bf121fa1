//! A change in one line, such as "Oak table: €249 → €199, −20 %".

use std::{cmp::Reverse, collections::BTreeMap, fmt};

use serde_json::Value;
use symphony_model::{
    alert::{Channel, NumberLimit},
    change::{Change, ChangeKind, ChangedValues, Offer, ValueChange},
    item::{
        Money,
        kind::{CROSSED_OUT_PRICE, PRICE, price_field},
    },
    price::percent,
    stock::{self, Stock},
    watchlist::{Rating, Verdict},
};

use crate::{
    notices::VerdictsById,
    text::shorten,
    verdict::{self, verdict_label, verdict_reasons},
};

/// Longest title, and longest value of a field, in characters.
const TITLE_LEN_MAX: usize = 80;
const VALUE_LEN_MAX: usize = 40;

/// Most parts of a line.
const PARTS_MAX: usize = 4;

/// A change in words.
#[derive(Debug)]
pub struct Line<'a> {
    pub(crate) change: &'a Change,
    /// Has the rival and the limits that the rules name.
    channel: &'a Channel,
    /// The verdict on the price, if the item is a tracked product.
    verdict: Option<&'a Verdict>,
}

impl<'a> Line<'a> {
    /// Returns the line of a change, for the rules of a channel.
    pub fn new(change: &'a Change, channel: &'a Channel) -> Self {
        Self { change, channel, verdict: None }
    }

    /// Returns the lines of changes, the best news first: reached targets, good prices, other falls by their size, and returns to
    /// stock. A price that is still high comes after those.
    pub(crate) fn ranked(changes: &'a [Change], channel: &'a Channel, verdicts: &'a VerdictsById) -> Vec<Self> {
        let line = |change: &'a Change| Self { change, channel, verdict: verdicts.get(&change.id) };
        let mut lines: Vec<_> = changes.iter().map(line).collect();
        lines.sort_by_cached_key(|line| {
            let change @ Change { kind, values, id, .. } = line.change;
            let is_plain = *kind == ChangeKind::Changed && new_stock(values).is_none() && values.prices().is_none();
            let rise = Reverse(values.price_change().unwrap_or_default());
            (line.verdict_rank(), change.rank(), is_plain, *kind == ChangeKind::New, rise, *id)
        });
        lines
    }

    fn verdict_rank(&self) -> (Rating, i64) {
        let is_good_news = self.change.rank() < 0;
        let has_fallen = self.change.values.price_change().is_some_and(i64::is_negative);
        match self.verdict {
            Some(verdict) if verdict.is_deal() && (is_good_news || self.change.kind == ChangeKind::New) => {
                verdict.rank()
            }
            Some(verdict) if verdict::is_outdated(self.change, verdict) => (Rating::High, i64::MAX),
            Some(verdict) if verdict.rating == Rating::High && has_fallen => verdict.rank(),
            _ if is_good_news => (Rating::Usual, 0),
            _ => (Rating::High, i64::MAX),
        }
    }

    /// Returns the reason and the price, such as "Target reached: Headphones €269, usually €329". None without a verdict.
    pub(crate) fn lead(&self) -> Option<String> {
        let verdict = self.verdict?;
        let headline = verdict::headline(self.change, verdict)?;
        let doubt = if self.change.values.doubts.contains_key("price") { " (in doubt)" } else { "" };
        Some(format!("{headline}: {} {}{doubt}", self.title(), verdict::price_in_context(verdict)))
    }

    /// Returns the verdict with its reasons, as the product's page has them.
    pub(crate) fn verdict(&self) -> Option<String> {
        let verdict = self.verdict.filter(|verdict| verdict::headline(self.change, verdict).is_some())?;
        let is_outdated = verdict::is_outdated(self.change, verdict);
        let present = if is_outdated { format!("Now {}. ", plain(&verdict.price)) } else { String::new() };
        Some(format!("{present}{}. {}", verdict_label(verdict), verdict_reasons(verdict)))
    }

    pub(crate) fn title(&self) -> String {
        let ChangedValues { title, url, .. } = &self.change.values;
        shorten(if title.trim().is_empty() { url } else { title }, TITLE_LEN_MAX)
    }

    /// Returns the description, and then the doubts about its values.
    pub fn description(&self) -> String {
        let Change { kind, values, .. } = self.change;
        let words = |value: &Value| match value.as_str().and_then(Stock::from_name) {
            Some(stock) => stock.words().to_owned(),
            None => shorten(&text(Some(value)), VALUE_LEN_MAX),
        };
        let doubts = values.doubts.values().filter(|_| *kind != ChangeKind::Gone).take(PARTS_MAX);
        let doubts: Vec<_> = doubts.map(|doubt| doubt.explain(words)).collect();
        let facts =
            self.facts() + if values.reading_changed { " (the reading has changed with an upgrade)" } else { "" };
        if doubts.is_empty() { facts } else { format!("{facts} (in doubt: {})", doubts.join("; ")) }
    }

    /// Returns what has happened, the most important first.
    fn facts(&self) -> String {
        let Change { kind, values, .. } = self.change;
        let name = price_name(values).map(|name| shorten(name, VALUE_LEN_MAX) + " ").unwrap_or_default();
        let price = values.price.as_ref().map(|price| format!("{name}{}", plain(price)));
        let crossings = self.crossings();
        let mut parts = match kind {
            ChangeKind::New => {
                let stock = new_stock(values).map(|stock| stock.words().to_owned());
                let mut parts = vec!["new".to_owned()];
                parts.extend(price.or_else(|| amounts(values).filter(|_| crossings.is_empty())));
                parts.extend(stock.into_iter().chain(self.rivals()).chain(crossings));
                return parts.join(", ");
            }
            ChangeKind::Gone => {
                return price.map_or_else(|| "gone".to_owned(), |price| format!("gone, last at {price}"));
            }
            ChangeKind::Back if values.is_of_offer() => vec!["back on offer".to_owned()],
            ChangeKind::Back => vec!["back".to_owned()],
            ChangeKind::Changed => Vec::new(),
        };
        parts.extend(values.prices().map(|(old, new)| format!("{name}{}", price_move(old, new))));
        parts.extend(
            new_stock(values).map(|stock| if stock == Stock::InStock { "back in stock" } else { stock.words() }.into()),
        );
        if !parts.is_empty() && values.prices().is_none() && values.stock != Some(Stock::OutOfStock) {
            parts.extend(price);
        }
        parts.extend(self.rivals());
        parts.extend(crossings);
        let kept = parts.len().max(PARTS_MAX - 1);
        parts.extend(other_fields(values, |path| self.crossed().any(|limit| limit.field == path)));
        if parts.len() > kept + 1 {
            let more = parts.split_off(kept).len();
            parts.push(format!("and {more} more fields"));
        }
        parts.join(", ")
    }

    fn crossed(&self) -> impl Iterator<Item = &NumberLimit> {
        self.channel.limits.iter().filter(|limit| limit.is_crossed_by(&self.change.values))
    }

    /// Returns the numbers that have crossed a limit, such as "temperature 28 → 31.5 (above 30)".
    fn crossings(&self) -> Vec<String> {
        let mut by_path: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for limit in self.crossed() {
            by_path.entry(&limit.field).or_default().push(limit.words());
        }

        let crossing = |(path, limits): (&str, Vec<_>)| {
            let field = self.change.values.field(path)?;
            let is_first = self.change.kind != ChangeKind::Changed && field.old.is_none();
            let number = if is_first { named(path, field.new) } else { field_move(path, field) };
            Some(format!("{number} ({})", limits.join(", ")))
        };
        by_path.into_iter().filter_map(crossing).take(PARTS_MAX).collect()
    }

    /// Returns the offers that the item has passed. If the rule's site is one of the two, both are named with their prices.
    fn rivals(&self) -> Vec<String> {
        let Change { site, values, .. } = self.change;
        let named = |site: &str, price: &Money| format!("{} ({})", shorten(site, VALUE_LEN_MAX), plain(price));
        let cheapest = |offers: &[Offer], only: Option<&str>| {
            let offers = offers.iter().filter(|offer| only.is_none_or(|site| offer.site == site));
            offers.min_by_key(|offer| offer.price.micros()).map(|offer| named(&offer.site, &offer.price))
        };
        let passed = |only| cheapest(&values.undercuts, only).map(|offer| format!("cheaper than {offer}"));
        let passed_by = cheapest(&values.undercut_by, None).map(|offer| format!("dearer than {offer}"));
        let of_rule = self
            .channel
            .rival
            .as_deref()
            .and_then(|rival| if rival == site { passed_by.clone() } else { passed(Some(rival)) });
        match of_rule.zip(values.price.as_ref()) {
            Some((comparison, price)) => vec![format!("{} is {comparison}", named(site, price))],
            None => passed(None).into_iter().chain(passed_by).collect(),
        }
    }
}

impl fmt::Display for Line<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.title(), self.description())
    }
}

/// Returns the new stock of an offer if it differs from the last known one.
pub(crate) fn new_stock(values: &ChangedValues) -> Option<Stock> {
    values.implied_stock().filter(|stock| *stock != values.old_stock.unwrap_or(Stock::InStock) && values.is_of_offer())
}

/// Returns the name of the field with the new price, unless that is `price`. A record's only amount may be a fee or a refund.
fn price_name(values: &ChangedValues) -> Option<&str> {
    // While the price stays, a changed amount can only equal it by chance.
    let price =
        values.price.as_ref().filter(|price| values.old_price.as_ref().is_none_or(|old| !old.is_same(price)))?;
    let fields =
        values.fields.iter().filter(|(_, field)| field.new.as_ref().and_then(Money::of).as_ref() == Some(price));
    price_field(fields.map(|(name, _)| name.as_str())).filter(|name| *name != PRICE)
}

/// Returns the amounts of a new record with their names. Returns none if they do not all fit, because none is the main one.
fn amounts(values: &ChangedValues) -> Option<String> {
    let fields = values.fields.iter().filter(|(_, field)| field.new.as_ref().and_then(Money::of).is_some());
    let amounts: Vec<_> = fields.map(|(name, field)| named(name, field.new.as_ref())).collect();
    (1..=PARTS_MAX).contains(&amounts.len()).then(|| amounts.join(", "))
}

fn price_move(old: &Money, new: &Money) -> String {
    let share = new.change_from(old).map(|change| format!(", {}", percent(change))).unwrap_or_default();
    format!("{} → {}{share}", plain(old), plain(new)).replace('\u{a0}', " ")
}

/// Returns the changes that the price, the stock and the crossed limits do not tell.
fn other_fields(values: &ChangedValues, has_crossed: impl Fn(&str) -> bool) -> Vec<String> {
    let is_told = |name: &str, ValueChange { old, new }: ValueChange<'_>| {
        let is_price = values.prices().is_some() && new.and_then(Money::of) == values.price;
        // The scraper's `old_price` is the crossed-out price, which appears and vanishes with a reduction.
        let is_crossed_out = values.prices().is_some() && name == CROSSED_OUT_PRICE;
        let is_title = values.old_title.is_some() && old.and_then(Value::as_str) == values.old_title.as_deref();
        is_price || is_crossed_out || is_title || (new_stock(values).is_some() && stock::FIELDS.contains(&name))
    };
    let fields = values.differences().into_iter().filter(|(path, field)| !is_told(path, *field) && !has_crossed(path));
    let fields = fields.map(|(path, field)| field_move(&path, field));
    let title = values.old_title.iter().map(|old| format!("renamed from “{}”", shorten(old, TITLE_LEN_MAX)));
    title.chain(fields).chain(values.old_url.iter().map(|_| "new address".to_owned())).collect()
}

fn field_move(path: &str, field: ValueChange<'_>) -> String {
    let [old, new] = [field.old, field.new].map(|value| shorten(&text(value), VALUE_LEN_MAX));
    let path = shorten(path, VALUE_LEN_MAX);
    if old == new { format!("{path} has changed") } else { format!("{path} {old} → {new}") }
}

fn named(path: &str, value: Option<&Value>) -> String {
    format!("{} {}", shorten(path, VALUE_LEN_MAX), shorten(&text(value), VALUE_LEN_MAX))
}

fn text(value: Option<&Value>) -> String {
    match value {
        None | Some(Value::Null) => "none".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(Value::Array(values)) => values.iter().map(|value| text(Some(value))).collect::<Vec<_>>().join(" / "),
        Some(value) => Money::of(value).map_or_else(|| value.to_string(), |money| plain(&money)),
    }
}

/// Returns a price without the zeros of a whole amount.
pub(crate) fn plain(price: &Money) -> String {
    let whole = price.amount.split_once('.').filter(|(_, cents)| cents.bytes().all(|digit| digit == b'0'));
    let amount = whole.map_or(price.amount.as_str(), |(whole, _)| whole).to_owned();
    shorten(&Money { amount, currency: price.currency.clone() }.to_string(), TITLE_LEN_MAX)
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::json;
    use symphony_model::item::Item;

    use super::*;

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
                Line::new(&change(kind, "Oak table", old, new), &Channel::default()).to_string(),
                format!("Oak table: {description}")
            );
        }
    }

    #[test]
    fn a_record_is_described_by_its_own_fields_and_the_limits_that_it_crosses() {
        use ChangeKind::{Back, Changed, New};
        let euros = |text: &str| json!(text.parse::<Money>().unwrap());
        let order = |discount| json!({"total": euros("€120"), "discount": euros(discount)});
        let air = |heat: f64| json!({"a": heat, "b": heat, "c": heat, "d": heat, "room": {"heat": heat, "floor": 2}});
        let channel = Channel { limits: vec!["room.heat above 30".parse().unwrap()], ..Channel::default() };
        for (kind, old, new, description) in [
            (New, json!({}), order("€5"), "new, discount €5, total €120"),
            (Changed, order("€5"), order("€2"), "discount €5 → €2"),
            (New, json!({}), json!({"refund": euros("€5")}), "new, refund €5"),
            (Back, order("€5"), order("€5"), "back"),
            (New, json!({}), json!({"available": false}), "new"),
            (Changed, json!({"available": false}), json!({"available": true}), "available false → true"),
            (Changed, json!({"pay": {"by": 1, "state": "open"}}), json!({"pay": {"by": 1}}), "pay.state open → none"),
            (New, json!({}), air(31.5), "new, room.heat 31.5 (above 30)"),
            (
                Changed,
                air(1.5),
                air(31.5),
                "room.heat 1.5 → 31.5 (above 30), a 1.5 → 31.5, b 1.5 → 31.5, and 2 more fields",
            ),
        ] {
            assert_eq!(Line::new(&change(kind, "Record", old, new), &channel).description(), description);
        }
    }

    #[test]
    fn a_line_tells_both_values_of_a_doubt() {
        let mut new = offer("€199", 1);
        new["_doubts"] =
            json!({"price": {"reason": "declared", "value": new["price"], "other": offer("€249", 1)["price"]}});
        assert_eq!(
            Line::new(&change(ChangeKind::Changed, "Oak table", offer("€249", 1), new), &Channel::default())
                .description(),
            "€249 → €199, −20 % (in doubt: the page shows €199, but its data say €249)"
        );
    }

    #[test]
    fn an_undercut_names_the_site_of_the_rule_and_both_prices() {
        let of =
            |site: &str, price: &str| Offer { site: site.into(), item_id: "b".into(), price: price.parse().unwrap() };
        let rival = |site: &str| Channel { rival: Some(site.into()), ..Channel::default() };
        let mut fall = change(ChangeKind::Back, "Mirror", offer("€54", 0), offer("€39", 1));
        fall.values.undercuts = vec![of("other", "€42"), of("mine", "€46")];
        assert!(Line::new(&fall, &rival("mine")).description().contains("shop (€39) is cheaper than mine (€46)"));
        let mut rise = change(ChangeKind::Changed, "Mirror", offer("€39", 1), offer("€54", 1));
        rise.values.undercut_by = fall.values.undercuts;
        assert!(Line::new(&rise, &rival("shop")).description().ends_with("shop (€54) is dearer than other (€42)"));
    }

    #[test]
    fn the_largest_fall_comes_first() {
        let changes = [("rise", "€6", 1), ("stock", "€5", 2), ("small", "€4", 1), ("large", "€1", 1)]
            .map(|(title, price, stock)| change(ChangeKind::Changed, title, offer("€5", 1), offer(price, stock)));
        assert_eq!(
            Line::ranked(&changes, &Channel::default(), &VerdictsById::new())
                .iter()
                .map(Line::title)
                .collect::<Vec<_>>(),
            ["large", "small", "rise", "stock"]
        );
    }
}
