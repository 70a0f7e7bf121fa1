//! The two ways to say "cheaper" in the form of a rule: by a percentage, and below a price.
//!
//! A rule has two keys for each way: `price_fell` and `any_fall`, and `target` and `price_below`. The form shows the key that
//! the rule has, so saving the form changes no webhook's events.

use serde_json::Value;

use crate::ui::forms::form::{Control, FormData, Input};

const FALL: Input = Input::new(
    "price_fell",
    "The price falls by at least",
    Control::Text,
    "In percent, such as 10. With 0, any fall counts.",
);
const TARGET: Input = Input::new(
    "target",
    "The price is below",
    Control::Text,
    "With its currency, such as 200 EUR. Each new low below it counts too.",
);
const CROSSING: Input = Input::new(
    "price_below",
    "The price comes below",
    Control::Text,
    "With its currency, such as 200 EUR. Further falls below it do not count.",
);
const ANY_FALL: Input = Input::new("any_fall", "Smaller falls count too", Control::Checkbox, "");

pub(crate) const INPUTS: [Input; 4] = [FALL, TARGET, CROSSING, ANY_FALL];

/// Returns the inputs to show. They are two, unless the rule has both keys of one way.
pub(crate) fn shown(data: &FormData) -> impl Iterator<Item = Input> {
    let is_offered = |input: &Input| input.key == FALL.key || (input.key == TARGET.key && !data.has(CROSSING.key));
    INPUTS.into_iter().filter(move |input| is_offered(input) || data.has(input.key))
}

/// Shows `any_fall` as a fall by at least 0 %.
pub(crate) fn fold_any_fall(data: &mut FormData) {
    if data.has(ANY_FALL.key) && !data.has(FALL.key) {
        data.set(FALL.key, "0");
        data.set(ANY_FALL.key, "");
    }
}

/// Takes a fall by 0 % for `any_fall`, which ignores a flapping cent, unless the rule has had that percentage `before`.
pub(crate) fn unfold_any_fall(typed: &FormData, before: &Value) -> FormData {
    let is_zero = |data: &FormData| data.get(FALL.key).trim_end_matches([' ', '%']).parse() == Ok(0.0);
    let mut data = typed.clone();
    if is_zero(typed) && !is_zero(&FormData::from_settings(before, &[FALL])) {
        data.set(FALL.key, "");
        data.set(ANY_FALL.key, "true");
    }
    data
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the fields that a browser sends for the form of a rule.
    fn form(rule: &Value) -> FormData {
        let mut data = FormData::from_settings(rule, &INPUTS);
        fold_any_fall(&mut data);
        FormData(shown(&data).map(|input| (input.key.to_owned(), data.get(input.key).to_owned())).collect())
    }

    fn saved(data: &FormData, rule: &Value) -> Value {
        unfold_any_fall(data, rule).apply_to(rule, &INPUTS).into()
    }

    #[test]
    fn a_form_has_two_inputs_and_keeps_what_the_rule_has() {
        for (rule, inputs) in [
            (json!({}), 2),
            (json!({"any_fall": true, "target": "90 EUR", "per_product": true}), 2),
            (json!({"price_fell": 0, "price_below": "90 EUR"}), 2),
            (json!({"price_fell": "0%", "any_fall": true}), 3),
            (json!({"price_fell": 10, "any_fall": true, "price_below": "90 EUR", "target": "80 EUR"}), 4),
        ] {
            assert_eq!(form(&rule).0.len(), inputs, "{rule}");
            assert_eq!(saved(&form(&rule), &rule), rule);
        }
    }

    #[test]
    fn a_typed_percentage_replaces_the_one_before() {
        for (rule, typed, expected) in [
            (json!({"any_fall": true}), "10", json!({"price_fell": "10"})),
            (json!({"any_fall": true}), "", json!({})),
            (json!({"price_fell": 10}), "0 %", json!({"any_fall": true})),
        ] {
            let mut data = form(&rule);
            data.set(FALL.key, typed);
            assert_eq!(saved(&data, &rule), expected);
        }
    }
}
