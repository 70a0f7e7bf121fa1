//! The page on which a user says which sources are their own, competitors or suppliers.

use axum::{
    http::Method,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use symphony_adapters::http::Problem;
use symphony_notify::encoded;
use symphony_prices_model::sources::{ListedSource, SourceRole};
use symphony_web::ui::{
    forms::{
        form::FormData,
        operator::{Operator, Submitted},
    },
    frame::{layout::Section, response::Page},
    widgets::value,
};

use crate::api::comparison::{RoleRequest, SOURCES_PATH, SourceList};

pub(crate) const PATH: &str = "/app/compare/roles";

/// `GET /app/compare/roles`.
pub(crate) async fn page(operator: Operator) -> Page {
    let SourceList { rows } = match operator.request(Method::GET, SOURCES_PATH).await {
        Ok(list) => list,
        Err(problem) => return operator.failure(&problem).await,
    };
    let main = html! {
        nav.path aria-label="Breadcrumb" { a href=(super::PATH) { "Compare" } }
        div.heading { h1 { "Roles" } p.muted { "Only competitors undercut you, in the comparison and in alerts." } }
        form method="post" action=(PATH) {
            (operator.csrf)
            div.roles { @for (number, source) in rows.iter().enumerate() { (choice(number, source)) } }
            p.action { button { "Save" } }
        }
    };
    operator.page(Section::Application, "Roles", main, None).await
}

/// `POST /app/compare/roles`.
pub(crate) async fn submit(Submitted(operator, data): Submitted) -> Response {
    match Box::pin(save(&operator, &data)).await {
        Ok(()) => Redirect::to(super::PATH).into_response(),
        Err(problem) => operator.failure(&problem).await.into_response(),
    }
}

async fn save(operator: &Operator, data: &FormData) -> Result<(), Problem> {
    let SourceList { rows } = operator.request(Method::GET, SOURCES_PATH).await?;
    for source in rows {
        let sent = data.get(&control_name(&source));
        let Some(role) = SourceRole::ALL.into_iter().find(|role| role.name() == sent) else { continue };
        // Alerts take a feed for a supplier only once that is chosen.
        let confirms_supplier = role == SourceRole::Supplier && !source.is_chosen;
        if role != source.role || confirms_supplier {
            let path = format!("{SOURCES_PATH}/{}", encoded(&source.name));
            operator.send::<()>(Method::PUT, &path, &RoleRequest { role }).await?;
        }
    }
    Ok(())
}

fn choice(number: usize, source: &ListedSource) -> Markup {
    let id = format!("role-{number}");
    html! {
        div.field {
            label for=(id) { (source.name) }
            select id=(id) name=(control_name(source)) {
                @for role in SourceRole::ALL {
                    option value=(role.name()) selected[role == source.role] { (value::capitalized(role.name())) }
                }
            }
        }
    }
}

fn control_name(source: &ListedSource) -> String {
    format!("role:{}", source.name)
}
