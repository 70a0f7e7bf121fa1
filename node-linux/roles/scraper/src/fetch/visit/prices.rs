//! The two precautions of a visit that concern only items with a price.

use serde_json::json;
use symphony_model::item::{Doubt, Item, Reason};

use super::{Known, VisitContext};
use crate::extract::content::PageContent;

/// Whether the prices of a response can be believed.
pub(super) enum DropCheck {
    /// No price has fallen by more than half, or both responses show the fall.
    Passed,
    /// A price has fallen by more than half, which a second response must confirm.
    NeedsSecondResponse,
    /// The second response shows a fall that the first has not. Those items were taken out of the content.
    Withheld,
}

/// Compares the prices of a response with the stored ones.
pub(super) fn check_drops(context: &VisitContext, known: &Known, content: &mut PageContent) -> DropCheck {
    let Some(price_drops) = &context.price_drops else { return DropCheck::Passed };

    if let Known::FirstResponse(first) = known {
        let has_withheld = price_drops.withhold(first, content);
        return if has_withheld { DropCheck::Withheld } else { DropCheck::Passed };
    }
    if price_drops.any(content) { DropCheck::NeedsSecondResponse } else { DropCheck::Passed }
}

/// Notes that the price of an item may be wrong, unless the price has a doubt already.
pub(super) fn add_doubt(item: &mut Item) {
    let Some((name, price)) = item.price() else { return };
    let name = name.to_owned();

    let doubts = item.fields.entry(Item::DOUBTS.to_owned()).or_insert_with(|| json!({}));
    if let Some(doubts) = doubts.as_object_mut() {
        doubts.entry(name).or_insert_with(|| json!(Doubt::new(Reason::Unclear, json!(price), None)));
    }
}
