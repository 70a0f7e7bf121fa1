//! `POST /app/watchlist`: the buttons that check, pause, tag or remove tracked products, also several at once.

use axum::{
    http::Method,
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use serde::Deserialize as _;
use serde_json::json;
use symphony_adapters::http::Problem;
use symphony_model::{health::Health, run::check::ProblemCause};
use symphony_notify::{encoded, many};
use symphony_prices_model::watchlist::ProductView;
use symphony_routes::problem::read_failed;
use symphony_web::ui::{
    forms::{
        form::FormData,
        next_page::own_page,
        operator::{Operator, Submitted},
    },
    frame::layout::Section,
};

use super::done::Done;
use crate::{
    api::watchlist::actions::{ActionReport, ActionRequest, PRODUCTS_MAX, ProductAction},
    watchlist,
    wording::health::product_page,
};

/// The path of the watchlist, and of its buttons.
pub(super) const PATH: &str = "/app/watchlist";

/// Returns a form around the table of the watchlist. It leads to the page `next`.
pub(super) fn list_form(csrf: &Markup, next: &str, table: &Markup) -> Markup {
    html! {
        form.chosen method="post" action=(PATH) {
            (csrf)
            input type="hidden" name="next" value=(next);
            (table)
            div.toolbar {
                // Enter in the input presses the first button.
                span.tagging {
                    input type="text" name="tag" placeholder="Tag" aria-label="Tag for the chosen products" autocomplete="off";
                    (button("tag", "Add tag"))
                    (button("untag", "Remove tag"))
                }
                (button("check", "Check now")) (button("pause", "Pause")) (button("resume", "Resume")) (button("remove", "Remove"))
            }
        }
    }
}

/// Returns the buttons for one product.
pub(super) fn toolbar(csrf: &Markup, product: &ProductView) -> Markup {
    let shows_other = product.problem.as_ref().is_some_and(|problem| problem.cause == ProblemCause::OtherItem);
    html! {
        form.toolbar method="post" action=(PATH) {
            (csrf)
            input type="hidden" name="next" value=(product_page(&product.name));
            input type="hidden" name="product" value=(product.name);
            @if shows_other {
                (button("same", "This is the same product"))
                (button("accept", "Track the successor instead"))
            }
            @if product.health == Health::Paused { (button("resume", "Resume")) }
            @else { (button("check", "Check now")) (button("pause", "Pause")) }
            a.button.small href={ "/app/sites/" (encoded(&product.name)) "/price" } { "Pick the price" }
            (button("remove", "Remove"))
        }
    }
}

/// Returns the name of the hidden fields with the other offers in the row of a product.
pub(super) fn other_offers_key(name: &str) -> String {
    format!("with:{name}")
}

fn button(action: &str, label: &str) -> Markup {
    html! { button.small name="action" value=(action) { (label) } }
}

/// `POST /app/watchlist`.
pub(crate) async fn submit(Submitted(operator, data): Submitted) -> Response {
    match Box::pin(run(&operator, &data)).await {
        Ok(response) => response,
        Err(problem) => operator.failure(&problem).await.into_response(),
    }
}

async fn run(operator: &Operator, data: &FormData) -> Result<Response, Problem> {
    let next = own_page(data.filled("next").or(Some(PATH)));
    let action = ProductAction::deserialize(json!(data.get("action")))
        .map_err(|_| Problem::bad_request("there is no such button"))?;
    let products: Vec<_> = ticked(data).map(str::to_owned).collect();
    if products.is_empty() {
        return Err(Problem::unprocessable("tick at least one product first"));
    }
    if action == ProductAction::Remove && !data.has("confirmed") {
        return question(operator, &products, next).await;
    }

    let mut done = Vec::new();
    for products in products.chunks(PRODUCTS_MAX) {
        let request = ActionRequest { action, products: products.to_vec(), tag: data.filled("tag").map(str::to_owned) };
        let report: ActionReport = operator.send(Method::POST, "/v1/watchlist/actions", &request).await?;
        done.extend(report.products);
    }
    if done.is_empty() {
        return Err(Problem::unprocessable("a paused product is not checked; resume it, and it is checked at once"));
    }
    Ok(match action {
        ProductAction::Check | ProductAction::Accept | ProductAction::Same => Done::Check.redirect(next),
        ProductAction::Pause => Done::Paused.redirect(next),
        ProductAction::Resume => Done::Resumed.redirect(next),
        ProductAction::Tag | ProductAction::Untag => Done::Saved.redirect(next),
        ProductAction::Remove => Done::Removed.redirect(if next.starts_with(PATH) { next } else { PATH }),
    })
}

/// Returns the products of the ticked rows, with their offers at other shops.
fn ticked(data: &FormData) -> impl Iterator<Item = &str> {
    data.all("product").flat_map(|name| [name].into_iter().chain(data.all(&other_offers_key(name))))
}

/// Asks before products are removed.
async fn question(operator: &Operator, names: &[String], next: &str) -> Result<Response, Problem> {
    let mut products = watchlist::all(&operator.console.web).await.map_err(|error| read_failed(&error))?.views;
    products.retain(|product| names.contains(&product.name));
    let title = format!("Remove {}", many(products.len() as u64, "product"));
    let main = html! {
        div.heading { h1 { (title) } }
        form.card.panel method="post" action=(PATH) {
            (operator.csrf)
            input type="hidden" name="next" value=(next);
            input type="hidden" name="confirmed" value="true";
            ul {
                @for product in &products {
                    li { (product.title) " " span.muted { (product.shop) } input type="hidden" name="product" value=(product.name); }
                }
            }
            p { "Checks and alerts end. A product that you add again has its history." }
            div.toolbar { button name="action" value="remove" { "Remove" } a.button.quiet href=(next) { "Cancel" } }
        }
    };
    Ok(operator.page(Section::Start, &title, main, None).await.into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tick_covers_the_other_offers_of_its_row_only() {
        let mut data = FormData::default();
        data.set("product", "drill");
        data.set(&other_offers_key("drill"), "dearer drill");
        data.set(&other_offers_key("saw"), "dearer saw");
        assert_eq!(Vec::from_iter(ticked(&data)), ["drill", "dearer drill"]);
    }
}
