//! Detects fields that vanish because a site's layout has changed, and restores their stored values. So a broken
//! selector erases nothing.
//!
//! A field counts as lost if it vanishes from more than half of the known items. `old_price`, the automatic
//! `availability`, and the price of a sold-out product may always vanish. On a site with one item, only the price is
//! restored.

use std::collections::BTreeMap;

use symphony_config::FieldKind;
use symphony_model::item::{Item, Money, kind};

use super::ledger::Published;
use crate::{
    extract::content::{FoundItem, Placement},
    hash::Hash128,
    plan::{FieldPlan, SitePlan},
    progress::findings::{Findings, Severity},
};

/// Counts the known items of a run that have lost a field.
#[derive(Default)]
pub(crate) struct LostFields {
    /// Known items that the run has found.
    known: u64,
    by_field: BTreeMap<String, u64>,
}

impl LostFields {
    /// Counts a known item. Returns whether it has lost a field.
    pub(crate) fn count(&mut self, plan: &SitePlan, id: Hash128, found: &FoundItem, before: &Published) -> bool {
        self.known += 1;
        let lost = lost(plan, id, found, before);
        for name in &lost {
            *self.by_field.entry((*name).to_owned()).or_default() += 1;
        }
        !lost.is_empty()
    }

    /// Gives an item the stored values of the fields that have vanished from most items. Returns false if the item must
    /// stay as it is stored: its page shows something else, or the stored values are not at hand.
    pub(crate) fn restore_fields(
        &self,
        plan: &SitePlan,
        id: Hash128,
        before: &Published,
        found: &mut FoundItem,
        stored: Option<Item>,
        findings: &mut Findings,
    ) -> bool {
        let lost = lost(plan, id, found, before);
        if lost.is_empty() {
            return true;
        }
        let lost_price = lost.iter().any(|name| Some(*name) == price_field(plan));
        let item = &mut found.item;
        let is_renamed = stored.as_ref().is_some_and(|stored| {
            let differs = |name: &str| item.fields.get(name).is_some_and(|now| stored.fields.get(name) != Some(now));
            differs("name") || (stored.title != item.title && !lost.contains(&title_field(plan)))
        });

        // Only a key proves that a page still shows the same item, and not a notice of maintenance.
        let is_other_page =
            found.placement == Placement::Page && (item.fields.is_empty() || (lost_price && is_renamed));
        let mut is_whole = !is_other_page;
        for name in lost {
            let setting = plan.field(name).map_or_else(|| format!("the automatic field {name}"), FieldPlan::setting);
            let is_price = Some(name) == price_field(plan);
            let count = self.by_field.get(name).copied().unwrap_or_default();
            // One item alone says nothing about the layout, unless it is its price that is missing.
            let is_broken = count * 2 > self.known && (count > 1 || is_price);
            if is_broken && !stored.as_ref().is_some_and(|stored| is_end_of_sale(name, stored, item)) {
                let sentence = format!(
                    "{setting} has vanished from {count} of {} items, and their stored values stay: check it with \
                     `symphony preview`",
                    self.known
                );
                findings.add_at(Severity::Broken, sentence, &item.url);
                is_whole &= stored.as_ref().is_some_and(|stored| restore(plan, name, stored, item));
            } else if is_price && !is_other_page {
                findings.warn(format!("{setting} has vanished from an item, which has no price now"), &item.url);
            }
        }
        is_whole
    }
}

/// Returns the fields that an item had and lacks now, except for those that come and go.
fn lost<'a>(plan: &'a SitePlan, id: Hash128, found: &FoundItem, before: &'a Published) -> Vec<&'a str> {
    let is_sold_out = found.item.fields.get("availability").is_some_and(|value| value == "out_of_stock");
    let is_lasting = |name: &&str| match plan.field(name) {
        _ if *name == "price" && is_sold_out => false,
        _ if *name == "old_price" => false,
        Some(field) => !field.optional,
        // A variant may have had the identifiers of another.
        None if found.is_variant && ["sku", "gtin"].contains(name) => false,
        None => plan.is_automatic() && ["name", "price", "sku", "gtin", "brand", "image"].contains(name),
    };
    let is_lost = |name: &&str| !found.item.fields.contains_key(*name) && is_lasting(name);
    match &before.sighting {
        Some(sighting) => sighting.fields.iter().map(String::as_str).filter(is_lost).collect(),
        // Release 0.1 has not recorded the fields. An item that has changed is taken to have had its price.
        None => {
            let has_changed =
                |_: &&str| Hash128::from_content(&Item { id: id.to_string(), ..found.item.clone() }) != before.content;
            price_field(plan).filter(is_lost).filter(has_changed).into_iter().collect()
        }
    }
}

/// Returns whether a second amount, such as the regular price, has vanished while the price has changed.
fn is_end_of_sale(name: &str, stored: &Item, item: &Item) -> bool {
    let was_money = stored.fields.get(name).and_then(Money::of).is_some();
    was_money && item.price().is_some_and(|(price, _)| stored.fields.get(price) != item.fields.get(price))
}

/// Copies a field with its source, and the title if it comes from that field.
fn restore(plan: &SitePlan, name: &str, stored: &Item, item: &mut Item) -> bool {
    let Some(value) = stored.fields.get(name) else { return false };
    item.fields.insert(name.to_owned(), value.clone());
    if name == title_field(plan) {
        item.title.clone_from(&stored.title);
    }
    let source = stored.fields.get(Item::SOURCES).and_then(|sources| sources.get(name));
    if let (Some(source), Some(sources)) =
        (source, item.fields.get_mut(Item::SOURCES).and_then(|it| it.as_object_mut()))
    {
        sources.insert(name.to_owned(), source.clone());
    }
    true
}

/// Returns the field `price`, or else the only one that is money.
fn price_field(plan: &SitePlan) -> Option<&str> {
    if plan.is_automatic() || plan.field("price").is_some() {
        return Some("price");
    }
    let amounts = plan.fields.iter().filter(|field| field.kind == FieldKind::Money);
    kind::price_field(amounts.map(|field| field.name.as_str()))
}

fn title_field(plan: &SitePlan) -> &str {
    plan.title.as_deref().unwrap_or(if plan.fields.is_empty() { "name" } else { "" })
}
