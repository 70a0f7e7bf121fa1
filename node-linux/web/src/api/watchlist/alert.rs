//! The alert of a tracked product as the settings of its rule.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use symphony_model::{item::Money, watchlist::ProductAlert};

/// The conditions of an alert. Those that are left out are off.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct AlertRequest {
    /// A price such as `50`, `€50` or `50 EUR`. It reports the crossing, and each new low below it.
    pub(crate) target: Option<String>,
    /// Reports any fall, but not a flapping cent.
    pub(crate) falls: bool,
    /// Reports any rise.
    pub(crate) rises: bool,
    /// Reports the return to stock.
    pub(crate) back_in_stock: bool,
}

/// Returns a target as a rule and a form have it.
pub(crate) fn target_text(target: &Money) -> String {
    // Three decimals would be taken for thousands.
    let has_three_decimals = target.amount.split_once('.').is_some_and(|(_, decimals)| decimals.len() == 3);
    format!("{}{} {}", target.amount, if has_three_decimals { "0" } else { "" }, target.currency)
}

/// Gives a rule the conditions of an alert. Its recipients stay, and so do the percentages of falls and rises.
pub(crate) fn set_conditions(rule: &mut Map<String, Value>, alert: &ProductAlert) {
    let least_fall = rule.remove("price_fell").filter(|least| alert.falls && !is_zero(least));
    let least_rise = rule.remove("price_rose").unwrap_or(json!(0));
    rule.remove("price_below");

    rule.insert("target".into(), json!(alert.target.as_ref().map(target_text)));
    rule.insert("any_fall".into(), json!(alert.falls && least_fall.is_none()));
    rule.insert("price_fell".into(), json!(least_fall));
    rule.insert("price_rose".into(), json!(alert.rises.then_some(least_rise)));
    rule.insert("back_in_stock".into(), json!(alert.back_in_stock));
}

/// Turns a rule for each item into the alert of a product.
pub(crate) fn make_per_product(rule: &mut Map<String, Value>) {
    if let Some(limit) = rule.remove("price_below") {
        rule.insert("target".into(), limit);
    }
    if rule.get("price_fell").is_some_and(is_zero) {
        rule.remove("price_fell");
        rule.insert("any_fall".into(), true.into());
    }
    rule.insert("per_product".into(), true.into());
}

fn is_zero(percentage: &Value) -> bool {
    percentage == 0 || percentage == "0%"
}
