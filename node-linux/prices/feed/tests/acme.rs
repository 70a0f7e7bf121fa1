//! The feed `acme`, and a list of it.

use serde_json::{Value, json};
use symphony_feed::{Scope, check};
use symphony_model::item::Item;
use symphony_model::lists::ListReport;

use crate::reading;

pub(crate) const GERMAN: &str = "Art.-Nr.;EAN;Bezeichnung;Preis;Bestand;Warengruppe\n\
                                 00123;4006381333931;Bürostuhl „Linus“;1.299,50 €;12;Möbel\n\
                                 00456;4012345678901;\"Tischlampe; weiß\";19,9 €;0;Licht\n\
                                 07890;;Regal 24\";249,- €;1.200;Möbel\n";

pub(crate) fn read_with(content: impl Into<Vec<u8>>, mut settings: Value) -> (ListReport, Vec<Item>) {
    (settings["name"], settings["path"]) = (json!("acme"), json!("*"));
    let (report, list) =
        check(crate::APPLICATION, content.into().into(), &serde_json::from_value(settings).unwrap(), Scope::Whole);
    let items = list.map(|list| reading::all_items(list, &report)).unwrap_or_default();
    assert_eq!(items.len() as u64, report.items);
    (report, items)
}

pub(crate) fn read(content: impl Into<Vec<u8>>) -> (ListReport, Vec<Item>) {
    read_with(content, json!({}))
}
