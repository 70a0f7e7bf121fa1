//! The form of a feed: the first rows of its list, and the choice of its columns.

use axum::{
    extract::{Path, Query},
    http::Method,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde_json::Value;
use symphony_adapters::http::Problem;
use symphony_model::lists::{ListColumn, ListReport};
use symphony_model::{
    definition::{DefinitionView, FeedTable, Kind},
    feed::ColumnRole,
};
use symphony_notify::{list_page, many};
use symphony_routes::previews::Upload;

use super::{LINK, file_input, url};
use crate::{
    api::previews::ListRequest,
    ui::lists::rows,
    ui::{
        forms::{
            actions::{self, Action, Done},
            form::{self, Control, FormData, INTERVALS, Input},
            operator::{Operator, Submitted},
        },
        frame::{layout::Section, response::Page},
        widgets::{list, value},
    },
};

/// The choice for a role that no column has.
const NO_COLUMN: &str = "-";

const ROLES: [(ColumnRole, &str); 11] = [
    (ColumnRole::Price, "Price"),
    (ColumnRole::Name, "Product name"),
    (ColumnRole::Sku, "Article number"),
    (ColumnRole::Gtin, "EAN"),
    (ColumnRole::Availability, "Availability"),
    (ColumnRole::Stock, "Pieces in stock"),
    (ColumnRole::SalePrice, "Sale price"),
    (ColumnRole::PriceUnit, "Pieces that a price is for"),
    (ColumnRole::Currency, "Column of currencies"),
    (ColumnRole::Url, "Product page"),
    (ColumnRole::ExportTime, "Time of export"),
];

const NAME: [Input; 1] = [Input::new("name", "Name of the list", Control::Text, "It cannot be changed later.")];
const EVERY: [Input; 1] = [Input::new("every", "How often", Control::Choice(INTERVALS), "")];

const READING: [Input; 14] = [
    Input::new("currency", "Currency", Control::Text, "For prices that name none, such as EUR."),
    Input::new(
        "decimal",
        "Decimal separator",
        Control::Choice(&[("", "As each column suggests"), (".", "Point"), (",", "Comma")]),
        "",
    ),
    Input::new(
        "export_cells",
        "Numbers in exports",
        Control::Choice(&[("", "As before"), ("numbers", "As numbers"), ("texts", "As the list writes them")]),
        "A new list exports numbers.",
    ),
    Input::new(
        "number_columns",
        "Columns that are always numbers",
        Control::Words,
        "If an export has them as texts. Headings or letters, with commas between them. For a heading with a comma, use its letter.",
    ),
    Input::new("price_per", "Divide all prices by", Control::Number, "Such as `100` for cents, or `1` to keep them."),
    Input::new("heading_rows", "Rows with the headings", Control::Numbers, "Such as `3`, or `none`."),
    Input::new(
        "key",
        "Columns that identify an item",
        Control::Words,
        "Headings or letters. Another choice makes new items.",
    ),
    Input::new("ignore", "Columns to leave out", Control::Words, "Headings or letters, with commas between them."),
    Input::new("sheet", "Sheet of the workbook", Control::Text, "Its name, or `*` for all sheets."),
    Input::new("encoding", "Encoding", Control::Text, "Such as `windows-1250`, if letters look wrong."),
    Input::new("file", "File in the ZIP file", Control::Text, ""),
    Input::new(
        "changes_only",
        "A list has only the items that have changed",
        Control::Checkbox,
        "Missing items are not gone then.",
    ),
    Input::new(
        "rows_come_and_go",
        "Rows come and go",
        Control::Checkbox,
        "As in a table of open alarms. No list is held for its missing rows then.",
    ),
    Input::new(
        "trailing_separator",
        "Rows end with a separator",
        Control::Checkbox,
        "For a text file whose headings lack that last separator.",
    ),
];

fn all_inputs() -> Vec<Input> {
    [&NAME[..], &LINK, &EVERY, &READING].concat()
}

fn field(role: ColumnRole) -> String {
    format!("column_{}", role.name())
}

/// `GET /app/lists/{name}`.
pub(crate) async fn edit(operator: Operator, Path(name): Path<String>, Query(done): Query<Done>) -> Page {
    let feed = match operator.definition(Kind::Feed, &name).await {
        Ok(feed) => feed,
        Err(problem) => return operator.failure(&problem).await,
    };
    let mut data = FormData::from_settings(&feed.settings, &all_inputs());
    data.set("version", feed.version.to_string());
    let columns = FeedTable::from(&feed.settings).columns.unwrap_or_default();
    for (role, _) in ROLES {
        if let Some(column) = columns.get(role.name()) {
            data.set(&field(role), if column.is_empty() { NO_COLUMN } else { column });
        }
    }
    if let Ok(Some(list)) = operator.console.web.database.latest_received_list(&name).await {
        data.set("sha256", list.sha256);
    }
    Box::pin(show(&operator, &data, Some(&feed), Ok(done.notice()))).await
}

/// `POST /app/list`.
pub(crate) async fn submit(Submitted(operator, data): Submitted) -> Response {
    let mut stored = None;
    let outcome = async {
        if data.has("version") {
            stored = Some(operator.definition(Kind::Feed, data.get("name")).await?);
        }
        if data.get("action") == "save" { save(&operator, &data, stored.as_ref()).await.map(Some) } else { Ok(None) }
    };
    match Box::pin(outcome).await {
        Ok(Some(response)) => response,
        outcome => Box::pin(show(&operator, &data, stored.as_ref(), outcome.map(|_| html! {}))).await.into_response(),
    }
}

async fn save(operator: &Operator, data: &FormData, stored: Option<&DefinitionView>) -> Result<Response, Problem> {
    let name = data.get("name");
    let keys = keys(data, stored);
    if stored.is_none() && report(operator, data, None).await?.refusal.is_some() {
        return Err(Problem::unprocessable("nothing is saved, because the list cannot be read like this"));
    }
    operator.save(Kind::Feed, name, data.filled("version"), &keys.into()).await?;
    // Only a new feed without a link needs its file uploaded to it. The manager fetches a link, and a feed with new settings
    // reads its last list again.
    if stored.is_some() || data.has("url") {
        return Ok(Action::Save.redirect("/app/lists"));
    }
    let query = [("feed", name), ("name", data.get("file_name")), ("sha256", data.get("sha256"))];
    let Upload { sha256, .. } = operator.request(Method::POST, &list::url("/v1/uploads", query)).await?;
    Ok(Redirect::to(&list_page(&sha256)).into_response())
}

fn keys(data: &FormData, stored: Option<&DefinitionView>) -> FeedTable {
    let mut keys = FeedTable::from(data.apply_to(stored.map_or(&Value::Null, |feed| &feed.settings), &all_inputs()));
    let columns = keys.columns.get_or_insert_default();
    for (role, _) in ROLES {
        columns.remove(role.name());
        let chosen = data.filled(&field(role)).map(|column| if column == NO_COLUMN { "" } else { column });
        columns.extend(chosen.map(|column| (role.name().to_owned(), column.into())));
    }
    if !data.has("url") {
        keys.every = None;
        keys.user = None;
        keys.password = None;
        keys.upload = Some(keys.path.is_none());
    }
    keys
}

async fn report(operator: &Operator, data: &FormData, stored: Option<&DefinitionView>) -> Result<ListReport, Problem> {
    let request = ListRequest { sha256: data.get("sha256").to_owned(), settings: keys(data, stored).into() };
    operator.send(Method::POST, "/v1/previews/list", &request).await
}

pub(super) async fn show(
    operator: &Operator,
    data: &FormData,
    stored: Option<&DefinitionView>,
    outcome: Result<Markup, Problem>,
) -> Page {
    let read = if data.has("sha256") { report(operator, data, stored).await.map(Some) } else { Ok(None) };
    let report = read.as_ref().ok().and_then(Option::as_ref);
    let title = stored.map_or("New list", |feed| &feed.name);
    let is_unread = report.is_some_and(|report| report.refusal.is_some());
    let main = html! {
        nav.path aria-label="Breadcrumb" { a href="/app/lists" { "Lists" } }
        div.heading { h1 { (title) } p.muted { (data.get("file_name")) } }
        @match &outcome { Ok(notice) => (notice), Err(problem) => (form::refusal(Some(problem), &all_inputs())) }
        @if let Some(feed) = stored {
            (actions::toolbar(&operator.csrf, &url(&feed.name), feed, &html! {}))
            form.card.panel method="post" action=(url(&feed.name)) enctype="multipart/form-data" {
                (operator.csrf)
                (file_input("Upload the next list"))
                div.toolbar { button.quiet { "Upload" } }
            }
        }
        (form::refusal(read.as_ref().err().filter(|_| outcome.is_ok()), &all_inputs()))
        @if let Some(report) = report { (verdict(report)) (rows::rows(report, false)) }
        form.card.panel.part method="post" action="/app/list" {
            (operator.csrf)
            (data.hidden(&["version", "sha256", "file_name"]))
            fieldset { legend { "Columns" } div.inputs { @for (role, label) in ROLES { (choice(role, label, data, report)) } } }
            details open[is_unread || READING.iter().any(|input| data.has(input.key))] {
                summary { "More about reading it" }
                (form::inputs(&READING, data))
            }
            @if data.has("url") || stored.is_some() { (form::inputs(&[&LINK[..], &EVERY].concat(), data)) }
            @if stored.is_some() { (data.hidden(&["name"])) } @else { (form::inputs(&NAME, data)) }
            div.toolbar {
                @if stored.is_none_or(|feed| feed.declared_by.is_empty()) { button name="action" value="save" { "Save" } }
                @if data.has("sha256") { button.quiet name="action" value="show" { "Show the rows again" } }
            }
        }
    };
    operator.page(Section::Lists, title, main, outcome.as_ref().err()).await
}

fn verdict(report: &ListReport) -> Markup {
    html! {
        @match &report.refusal {
            Some(refusal) => p.banner.bad { "The list cannot be read yet: " (value::prose(refusal)) "." },
            None => p.banner.good { "It has " (many(report.items, "item")) "." },
        }
    }
}

/// Returns the choice of the column for a role.
fn choice(role: ColumnRole, label: &str, data: &FormData, report: Option<&ListReport>) -> Markup {
    let key = field(role);
    let columns = report.map(columns).unwrap_or_default();
    let chosen = data.get(&key);
    // In a refused list without headings, the "headings" are the cells of an item.
    let needs_letters =
        report.is_some_and(|report| report.columns.is_empty()) && columns.iter().any(|it| is_amount(&it.heading));
    // A column is named by its heading if possible, because that still fits when the supplier moves the column.
    let name = |column: &ListColumn| {
        let is_unique = columns.iter().filter(|other| other.heading == column.heading).count() == 1;
        let is_whole = !column.heading.is_empty() && !column.heading.ends_with('…');
        if is_unique && is_whole && !needs_letters { column.heading.clone() } else { column.letter.clone() }
    };
    let found = columns.iter().find(|column| column.field == role.name()).filter(|_| chosen.is_empty());
    html! {
        div.field {
            label for=(key) { (label) }
            select id=(key) name=(key) {
                option value="" { "Automatic" @if let Some(column) = found { ": " (name(column)) } }
                option value=(NO_COLUMN) selected[chosen == NO_COLUMN] {
                    "None" @if role == ColumnRole::Price { ": a table without prices" }
                }
                @if !matches!(chosen, "" | NO_COLUMN) && columns.iter().all(|column| name(column) != chosen) {
                    option selected { (chosen) }
                }
                @for column in &columns {
                    option value=(name(column)) selected[name(column) == chosen] { (column.letter) " " (column.heading) }
                }
            }
        }
    }
}

/// Returns the columns of a list. If it was refused before they were found, they are those of its widest row.
fn columns(report: &ListReport) -> Vec<ListColumn> {
    if !report.columns.is_empty() {
        return report.columns.clone();
    }
    let filled = |cells: &&Vec<String>| cells.iter().filter(|cell| !cell.is_empty()).count();
    // `max_by_key` returns the last of equal rows, so `rev` makes it the first.
    let widest = report.first_rows.iter().map(|row| &row.cells).rev().max_by_key(filled).into_iter().flatten();
    let column = |(column, cell): (usize, &String)| ListColumn {
        letter: symphony_feed::column_letter(column),
        heading: cell.clone(),
        field: String::new(),
    };
    widest.enumerate().map(column).collect()
}

/// Returns whether a cell starts with a number, perhaps after a sign such as `$`.
fn is_amount(cell: &str) -> bool {
    cell.chars().find(|char| char.is_alphanumeric()).is_some_and(char::is_numeric)
}
