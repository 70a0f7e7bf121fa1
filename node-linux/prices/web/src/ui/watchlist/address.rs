//! The form that gives a tracked product its new address.

use axum::{
    extract::Path,
    http::Method,
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use serde::de::IgnoredAny;
use symphony_model::run::check::ProblemCause;
use symphony_notify::encoded;
use symphony_prices_model::watchlist::ProductView;
use symphony_web::ui::forms::{
    form::{self, Control, FormData, Input},
    operator::Submitted,
};

use super::{done::Done, product::ProductPage};
use crate::{
    api::{self, watchlist::edit::ProductPatch},
    wording::health::product_page,
};

const URL: Input = Input::new(
    "url",
    "New address",
    Control::Text,
    "Its history and its alert stay. If the page there seems to show another product, you are asked.",
);

/// Returns the form. It is open if the product may have moved.
pub(super) fn form(csrf: &Markup, product: &ProductView) -> Markup {
    let cause = product.problem.as_ref().map(|problem| problem.cause);
    html! {
        details.moved open[matches!(cause, Some(ProblemCause::Missing | ProblemCause::NoItem))] {
            summary { "Has the product moved?" }
            form.panel method="post" action={ (product_page(&product.name)) "/address" } {
                (csrf)
                (URL.render(&FormData::default()))
                div.toolbar { button.small { "This is its new address" } }
            }
        }
    }
}

/// `POST /app/products/{name}/address`.
pub(crate) async fn submit(Path(name): Path<String>, Submitted(operator, data): Submitted) -> Response {
    let path = format!("{}/{}", api::watchlist::PATH, encoded(&name));
    let patch = ProductPatch { url: Some(data.get(URL.key).to_owned()), ..ProductPatch::default() };
    let Err(problem) = operator.send::<IgnoredAny>(Method::PATCH, &path, &patch).await else {
        return Done::Moved.redirect(&product_page(&name));
    };

    let reason = form::reason(&problem, &[URL]);
    let problem = problem.with_detail(reason);
    let page = ProductPage::new(&operator.console.frames, &operator.headers, &name);
    ProductPage { refusal: Some(&problem), ..page }.render().await.into_response()
}
