//! The form with the alert and the settings of a tracked product.

use maud::{Markup, html};
use serde_json::json;
use symphony_adapters::http::Problem;
use symphony_model::{item::Item, stock::Stock};
use symphony_prices_model::watchlist::{ProductView, target_text};
use symphony_web::ui::forms::form::{Control, FormData, INTERVALS, Input};

use crate::{
    api::watchlist::edit::{AlertRequest, ProductPatch, parse_least_fall},
    wording::health::product_page,
};

const TARGET: Input = Input::new("price_below", "Target", Control::Text, "");

pub(crate) const FALLS: Input = Input::new("falls", "the price falls", Control::Checkbox, "");
pub(crate) const LEAST_FALL: Input = Input::new("least_fall", "Least fall", Control::Text, "");

const EVENTS: [Input; 2] = [
    Input::new("rises", "the price rises", Control::Checkbox, ""),
    Input::new("back", "it is back in stock", Control::Checkbox, ""),
];

const INPUTS: [Input; 3] = [
    Input::new("title", "Your own title", Control::Text, "Empty for the title of the shop."),
    Input::new("every", "How often", Control::Choice(INTERVALS), ""),
    Input::new("tags", "Tags", Control::Words, "With commas between them."),
];

/// Returns the inputs of the form.
pub(super) fn all_inputs() -> Vec<Input> {
    [&[TARGET, FALLS, LEAST_FALL][..], &EVENTS, &INPUTS].concat()
}

/// Returns the fields that show a product as it is stored.
pub(super) fn stored(product: &ProductView) -> FormData {
    let alert = &product.alert;
    let settings = json!({
        "price_below": alert.target.as_ref().map(target_text),
        "falls": alert.falls,
        "least_fall": alert.least_fall.map(|least| least.to_string()),
        "rises": alert.rises,
        "back": alert.back_in_stock,
        "title": product.own_title,
        "every": product.every,
        "tags": product.tags,
    });
    let mut data = FormData::from_settings(&settings, &all_inputs());
    data.set("variant", product.variant.clone().unwrap_or_default());
    data
}

/// Returns the request for a form that was sent.
pub(super) fn patch(data: &FormData) -> Result<ProductPatch, Problem> {
    let sent = |key: &str| data.all(key).next().map(|text| text.trim().to_owned());
    let split =
        |tags: String| tags.split(',').map(str::trim).filter(|tag| !tag.is_empty()).map(str::to_owned).collect();
    let alert = AlertRequest {
        target: sent(TARGET.key),
        falls: data.has("falls"),
        least_fall: sent(LEAST_FALL.key).map(|text| parse_least_fall(&text)).transpose()?,
        rises: data.has("rises"),
        back_in_stock: data.has("back"),
    };
    Ok(ProductPatch {
        title: sent("title"),
        variant: sent("variant"),
        every: sent("every"),
        tags: sent("tags").map(split),
        alert: Some(alert),
        ..ProductPatch::default()
    })
}

/// Returns the checkbox for falls, with their least percentage.
pub(crate) fn falls(data: &FormData) -> Markup {
    html! {
        (FALLS.render(data))
        span.amount.least {
            label for=(LEAST_FALL.key) { "by at least" }
            input id=(LEAST_FALL.key) type="text" name=(LEAST_FALL.key) value=(data.verbatim(LEAST_FALL.key))
                inputmode="decimal" autocomplete="off" maxlength="8" aria-describedby="fall-hint";
            "%"
        }
        span.hint #fall-hint { "Without a percentage, a product tells you when it becomes a deal." }
    }
}

/// Returns the form. `recipients` says who gets the alert.
pub(super) fn form(
    product: &ProductView,
    variants: &[Item],
    data: &FormData,
    csrf: &Markup,
    recipients: &Markup,
) -> Markup {
    html! {
        form.panel method="post" action=(product_page(&product.name)) {
            (csrf)
            fieldset {
                legend { "Tell me when…" }
                div.sentence {
                    label for=(TARGET.key) { "the price is at most" }
                    span.amount {
                        input id=(TARGET.key) type="text" name=(TARGET.key) value=(data.verbatim(TARGET.key)) inputmode="decimal"
                            placeholder=[product.price.as_ref().map(|price| &price.currency)] autocomplete="off" maxlength="30"
                            aria-describedby="target-hint";
                    }
                    span.hint #target-hint { "and again at each new low below that" }
                }
                div.sentence { (falls(data)) }
                div.sentence { @for event in &EVENTS { (event.render(data)) } }
                (recipients)
            }
            div.inputs {
                @if variants.len() > 1 || product.variant.is_some() { (variant_choice(variants, data.get("variant"))) }
                @for input in &INPUTS { (input.render(data)) }
            }
            div.toolbar { button { "Save" } }
        }
    }
}

fn variant_choice(variants: &[Item], chosen: &str) -> Markup {
    html! {
        div.field {
            label for="variant" { "Variant" }
            select #variant name="variant" {
                option value="" { "Any: the cheapest in stock" }
                @if !chosen.is_empty() && variants.iter().all(|item| item.id != chosen) {
                    option value=(chosen) selected { "The one that is gone" }
                }
                @for item in variants {
                    option value=(item.id) selected[item.id == chosen] {
                        (item.title)
                        @if let Some((_, price)) = item.price() { ", " (price) }
                        @if Stock::from_item(item) == Some(Stock::OutOfStock) { ", sold out" }
                    }
                }
            }
        }
    }
}
