//! Reads small lists that a test writes in one line. The tests of applications use this too, with their own `APPLICATION`.

#![allow(dead_code, reason = "each program of tests uses some of the helpers")]

use std::ops::ControlFlow;

use serde_json::{Value, json};
use symphony_feed::{CheckedList, StoredItems, check_changes};
use symphony_model::lists::{FeedMemory, ListReport};
use symphony_model::{item::Item, number::FeedExport, table::Cell};

/// The start of 15 June 2026.
pub(crate) const TODAY_MS: i64 = 1_781_481_600_000;

#[derive(Debug)]
pub(crate) struct Read {
    pub(crate) report: ListReport,
    pub(crate) items: Vec<Item>,
    pub(crate) has_damaged_key: bool,
}

/// Reads a list whose rows are separated by `|`.
pub(crate) fn read_next(list: &str, settings: Value, memory: &FeedMemory) -> Read {
    read_at(list, settings, memory, TODAY_MS)
}

pub(crate) fn read_at(list: &str, mut settings: Value, memory: &FeedMemory, now_ms: i64) -> Read {
    settings["name"] = json!("acme");
    settings["path"] = json!("*");
    settings.as_object_mut().unwrap().entry("currency").or_insert(json!("EUR"));
    let settings = serde_json::from_value(settings).unwrap();
    let (report, mut list) = check_changes(
        crate::APPLICATION,
        list.replace('|', "\n").into(),
        &settings,
        memory,
        now_ms,
        StoredItems::default,
    );
    let has_damaged_key = list.as_mut().is_some_and(|list| !list.take_sample().keyless.is_empty());
    let items = list.map(|list| all_items(list, &report)).unwrap_or_default();
    Read { report, items, has_damaged_key }
}

/// Returns the items of a list, and checks their number against its report.
pub(crate) fn all_items(mut list: CheckedList, report: &ListReport) -> Vec<Item> {
    let mut items = Vec::new();
    let collect = |_, item| {
        items.push(item);
        ControlFlow::Continue(())
    };
    list.items(0, collect).unwrap();
    assert_eq!(items.len() as u64, report.items);
    items
}

pub(crate) fn read_with(list: &str, settings: Value) -> Read {
    read_next(list, settings, &FeedMemory::New)
}

pub(crate) fn read(list: &str) -> Read {
    read_with(list, json!({}))
}

impl Read {
    pub(crate) fn prices(&self) -> String {
        let amounts = self.items.iter().map(|item| item.price().map_or("-".to_owned(), |(_, price)| price.amount));
        amounts.collect::<Vec<_>>().join(" ")
    }

    pub(crate) fn field(&self, name: &str) -> Value {
        self.items.iter().map(|item| item.fields.get(name).cloned().unwrap_or_default()).collect()
    }

    pub(crate) fn ids(&self) -> Vec<&str> {
        self.items.iter().map(|item| item.id.as_str()).collect()
    }

    pub(crate) fn bad_rows(&self) -> Vec<u32> {
        self.report.problems.iter().map(|problem| problem.row).collect()
    }

    pub(crate) fn key(&self) -> Vec<String> {
        self.report.reading.iter().flat_map(|it| &it.key.columns).map(|column| column.heading.clone()).collect()
    }

    pub(crate) fn memory(&self) -> FeedMemory {
        FeedMemory::Reading(self.report.reading.clone().unwrap())
    }

    /// Returns a field of each item as a workbook has it.
    pub(crate) fn exported(&self, field: &str) -> Vec<Cell> {
        let reading = self.report.reading.as_ref().unwrap();
        let mut export = FeedExport::new(reading.numbers.clone().unwrap(), reading.export_cells());
        self.items.iter().for_each(|item| export.note(item));

        let values = self.items.iter().map(|item| item.fields.get(field).unwrap_or(&Value::Null));
        values.map(|value| export.workbook_cell(field, value).unwrap_or_else(|| Cell::from_value(value))).collect()
    }

    pub(crate) fn doubts(&self) -> String {
        self.report.reading.iter().flat_map(|reading| reading.doubts.clone()).collect()
    }
}

/// Checks that lists give these prices without a doubt or a bad row.
#[track_caller]
pub(crate) fn assert_plain(cases: &[(&str, &str)]) {
    let seen = cases.iter().map(|(list, prices)| (list, prices, read(list)));
    let wrong =
        seen.filter(|(_, prices, it)| it.prices() != **prices || it.report.bad_rows > 0 || !it.doubts().is_empty());
    let describe = |(list, _, it): (_, _, Read)| {
        format!("{list}: {} {} {:?} {:?}", it.prices(), it.doubts(), it.report.refusal, it.report.problems)
    };
    let wrong: Vec<_> = wrong.map(describe).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
