//! The page `/app/import`: URLs from a file, and the report on an import.

use maud::html;
use symphony_adapters::http::Problem;
use symphony_model::text::shorten;
use symphony_notify::many;
use symphony_web::ui::{
    forms::{
        form::{self, Control, FormData, INTERVALS, Input},
        operator::{Operator, SubmittedFile},
    },
    frame::{layout::Section, response::Page},
    widgets::{list, value},
};

use crate::{api::imports::ImportReport, tracked::Tracked as _, wording::health::product_page};

const INPUTS: [Input; 2] = [
    Input::new("every", "How often", Control::Choice(INTERVALS), "The watches of a backup keep their own times."),
    Input::new(
        "alerts",
        "Tell me when a price falls, or a product is back in stock",
        Control::Checkbox,
        "The watches of a backup keep their own alerts.",
    ),
];

/// `GET /app/import`.
pub(crate) async fn page(operator: Operator) -> Page {
    show(&operator, &FormData::from_settings(&serde_json::json!({"every": "1h", "alerts": true}), &INPUTS), None).await
}

/// `POST /app/import`.
pub(crate) async fn submit(SubmittedFile { operator, data, file }: SubmittedFile) -> Page {
    let imported = async {
        let file = file?.ok_or_else(|| Problem::unprocessable("choose a file"))?;
        let query = INPUTS.iter().filter_map(|input| Some((input.key, data.filled(input.key)?)));
        operator.upload(&list::url("/v1/imports/file", query.chain([("per_product", "true")])), file).await
    };
    match imported.await {
        Ok(imported) => report(&operator, &imported).await,
        Err(problem) => show(&operator, &data, Some(&problem)).await,
    }
}

async fn show(operator: &Operator, data: &FormData, refusal: Option<&Problem>) -> Page {
    let main = html! {
        div.heading { h1 { "Import" } }
        (form::refusal(refusal, &INPUTS))
        form.card.panel method="post" action="/app/import" enctype="multipart/form-data" {
            (operator.csrf)
            div.field {
                label for="file" { "File" }
                input #file type="file" name="file" required aria-describedby="file-hint";
                p.hint #file-hint {
                    (value::prose("A text file with the address of a product on each line, a CSV file with the columns `url`, \
                                   `title` and `tags`, or the ZIP file that changedetection.io makes under Backups."))
                }
            }
            (form::inputs(&INPUTS, data))
            div.toolbar { button { "Import" } }
        }
    };
    operator.page(Section::Start, "Import", main, refusal).await
}

/// Returns the page that tells what was added, and what was left out.
pub(crate) async fn report(operator: &Operator, ImportReport { added, left_out }: &ImportReport) -> Page {
    let title = format!("{} added", many(added.len() as u64, "product"));
    let defined = operator.console.web.definitions.current().await.unwrap_or_default();
    let main = html! {
        div.heading { h1 { (title) } a.button href="/app/" { "Watchlist" } }
        @if !left_out.is_empty() {
            section.part #left-out {
                h2 { "Left out" }
                div.card.panel { ul.entries {
                    @for omission in left_out {
                        li { div {
                            b { (omission.what) }
                            @match omission.tracked_by.as_ref().and_then(|name| defined.product(name)) {
                                Some(product) => p { "It is " a href=(product_page(&product.name)) { "on the watchlist" } " already." },
                                None => p { (value::prose(&value::capitalized(&omission.reason))) "." },
                            }
                        } }
                    }
                } }
            }
        }
        @if !added.is_empty() {
            section.part #added {
                h2 { "Added" }
                ul.chips {
                    @for product in added.iter().filter_map(|name| defined.product(name)) {
                        li { a href=(product_page(&product.name)) { (shorten(&product.url, value::SHORT_CHARS_MAX)) } }
                    }
                }
            }
        }
    };
    operator.page(Section::Start, &title, main, None).await
}
