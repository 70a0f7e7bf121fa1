//! The two precautions of a visit that concern only items with an amount of money, whatever has read it.

use serde_json::json;
use symphony_model::item::{Doubt, Item, Reason};

use super::{Known, VisitContext};
use crate::extract::content::PageContent;

/// Whether the prices of a response can be believed.
pub(super) enum FallCheck {
    /// No price has fallen by more than half, or both responses show the fall.
    Passed,
    /// A price has fallen by more than half, which a second response must confirm.
    NeedsSecondResponse,
    /// The second response shows a fall that the first has not. Those items were taken out of the content.
    Withheld,
}

/// Compares the prices of a response with the stored ones.
pub(super) fn check_falls(context: &VisitContext, known: &Known, content: &mut PageContent) -> FallCheck {
    let Some(steep_falls) = &context.steep_falls else { return FallCheck::Passed };

    if let Known::FirstResponse(first) = known {
        let has_withheld = steep_falls.withhold(first, content);
        return if has_withheld { FallCheck::Withheld } else { FallCheck::Passed };
    }
    if steep_falls.any(content) { FallCheck::NeedsSecondResponse } else { FallCheck::Passed }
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
