//! A feed whose items are in memory. It calls the reader and the judgement in the order in which the leader does.

use std::{collections::BTreeMap, ops::ControlFlow};

use serde_json::{Value, json};
use symphony_feed::{StoredItems, check_changes};
use symphony_model::lists::{FeedMemory, ItemComparison, ItemSummary, LastList, ListJudgement, ReceivedList, judge};
use symphony_model::{
    feed::ListState,
    item::{Fingerprint, Item},
};

use crate::reading::TODAY_MS;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fate {
    Stored,
    Told,
    Held,
    Refused,
}

#[derive(Clone)]
pub(crate) struct Buyer {
    /// The items that are not gone, by their ids.
    pub(crate) items: BTreeMap<String, Item>,
    /// The latest list, with the number of the rows that have changed an item in `effect.changed`.
    pub(crate) list: ReceivedList,
    last: Option<LastList>,
}

impl Buyer {
    pub(crate) fn new(mut settings: Value, first: &str) -> Self {
        settings["name"] = json!("acme");
        settings["currency"] = json!("EUR");
        let list = json!({
            "id": 1, "settings": settings, "path": "", "sha256": "", "modified_at_ms": 0, "state": "waiting",
            "attempts": 0, "started_at_ms": 0, "stored_row": 0, "effect": {}, "doubts": [], "report": {},
        });
        let mut buyer = Self { items: BTreeMap::new(), list: serde_json::from_value(list).unwrap(), last: None };
        assert_eq!(buyer.receive(first), Fate::Stored, "{:?}\n{first}", buyer.list.report.refusal);
        buyer
    }

    pub(crate) fn receive(&mut self, file: &str) -> Fate {
        self.import(file, ListState::Waiting)
    }

    pub(crate) fn accept(&mut self, file: &str) {
        assert_eq!(self.import(file, ListState::Accepted), Fate::Stored);
    }

    /// Returns the price of each item by its title, such as `12.50 EUR`.
    pub(crate) fn prices(&self) -> BTreeMap<String, String> {
        let price = |item: &Item| item.price().map(|(_, it)| format!("{} {}", it.amount, it.currency));
        self.items.values().map(|item| (item.title.clone(), price(item).unwrap_or_default())).collect()
    }

    fn import(&mut self, file: &str, state: ListState) -> Fate {
        let Self { items, list, last } = self;
        let memory = last.as_ref().map_or(FeedMemory::New, |last| FeedMemory::Reading(last.reading.clone()));
        let export_times = memory.reading().map_or(&[][..], |last| &last.export_times);
        let mut stored = StoredItems::default();
        items.values().for_each(|item| stored.add(&item.id, Some(Fingerprint::without_values(item, export_times))));
        let (report, checked) =
            check_changes(crate::APPLICATION, file.to_owned().into(), &list.settings, &memory, TODAY_MS, || stored);
        list.report = report;
        list.state = state;
        let Some(mut checked) = checked else { return Fate::Refused };

        let sample = checked.take_sample();
        let details = sample.detail_fields.clone();
        let summary = |item: &Item| {
            let price = item.price().map(|(_, price)| price);
            ItemSummary::new(item.id.clone(), &item.title, price, &details, |name| item.fields.get(name)?.as_str())
        };
        let known = sample.rows.iter().filter_map(|row| items.get(&row.item.id)).map(summary).collect();
        let mut comparison = ItemComparison::new(sample, known, last.as_ref());
        let unlisted = items.values().filter(|item| !checked.mentions(&item.id)).map(summary);
        let gone: Vec<_> = unlisted.filter(|item| comparison.add_unlisted(item, false)).collect();
        list.effect = comparison.effect(items.len() as u64);

        let judgement =
            judge(list, last.as_ref().filter(|_| state == ListState::Waiting), &comparison, |pair, findings| {
                crate::APPLICATION.compare(pair, findings);
            });
        let fate = match judgement {
            ListJudgement::Store => Fate::Stored,
            ListJudgement::Tell(_) => Fate::Told,
            ListJudgement::Hold { .. } => Fate::Held,
        };
        judgement.record(list);
        if fate == Fate::Held {
            return fate;
        }

        let export_times = list.report.reading.as_ref().map_or(&[][..], |reading| &reading.export_times);
        let content = |item: &Item| Fingerprint::without_values(item, export_times);
        let store = |_, item: Item| {
            list.effect.changed +=
                u64::from(export_times.is_empty() || items.get(&item.id).map(content) != Some(content(&item)));
            items.insert(item.id.clone(), item);
            ControlFlow::Continue(())
        };
        checked.items(0, store).unwrap();
        for item in gone.iter().filter(|_| !comparison.spares_missing()) {
            items.remove(&item.id);
        }
        *last = Some(LastList::new(list, last.as_ref()));
        fate
    }
}

/// Returns sheets of CSV with semicolons as "XML Spreadsheet 2003".
pub(crate) fn workbook(sheets: &[(&str, &str)]) -> String {
    let cell = |text| format!(r#"<Cell><Data ss:Type="String">{text}</Data></Cell>"#);
    let mut body = String::new();
    for (name, text) in sheets {
        let rows: Vec<String> = text.lines().map(|line| line.split(';').map(cell).collect()).collect();
        body += &format!(
            r#"<Worksheet ss:Name="{name}"><Table><Row>{}</Row></Table></Worksheet>"#,
            rows.join("</Row><Row>")
        );
    }
    let space = "urn:schemas-microsoft-com:office:spreadsheet";
    format!(r#"<?xml version="1.0"?><Workbook xmlns="{space}" xmlns:ss="{space}">{body}</Workbook>"#)
}

/// Returns another name for each number.
pub(crate) fn name(number: usize) -> String {
    let kind = ["Garden", "Kitchen", "Folding", "Copper", "Heavy", "Pocket", "Wall"][number % 7];
    let thing = ["saw", "ladder", "bucket", "knife", "brush", "clamp", "torch", "funnel", "scale", "rack", "pump"];
    let model = if number < 77 { String::new() } else { format!(" {}", number / 77) };
    format!("{kind} {}{model}", thing[number % 11])
}
