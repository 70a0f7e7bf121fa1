//! Exports of whole lists as CSV, XLSX and JSON Lines.
//!
//! An export reads its list in batches and is as fast as its client. It holds no connection to the database between two
//! batches.

mod body;
pub mod cells;
mod format;
mod history;
mod item_columns;
mod lists;
mod xlsx;

use std::time::Duration;

use axum::{
    Extension,
    extract::{FromRef, Path, Query, State},
    http::header,
    response::{IntoResponse as _, Response},
};
use serde::de::DeserializeOwned;
use symphony_adapters::http::Problem;
use symphony_model::{change::table::HistorySelection, listing::ItemSelection};
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use symphony_store::Store;
use time::OffsetDateTime;
use tokio::{sync::Semaphore, time::timeout};

use self::lists::{ChangeSelection, FileSelection, SiteSelection};
pub use self::{body::Output, format::ExportFormat, lists::List};
use crate::{access::disclosure::Reader, problem::read_failed};

/// Exports that a process writes at once. Each has a thread, and some megabytes of memory.
const EXPORTS_MAX: usize = 3;
static EXPORTS: Semaphore = Semaphore::const_new(EXPORTS_MAX);

/// Longest wait for other exports to end.
const PERMIT_WAIT_MAX: Duration = Duration::from_secs(10);

/// Returns the routes of the lists that managers export too, below a prefix.
pub fn routes<S: Clone + Send + Sync + 'static>(prefix: &str) -> Routes<S>
where
    Store: FromRef<S>,
{
    Routes::new()
        .merge(route::<ItemSelection, S>(prefix))
        .merge(route::<ChangeSelection, S>(prefix))
        .merge(route::<HistorySelection, S>(prefix))
        .merge(route::<SiteSelection, S>(prefix))
        .merge(route::<FileSelection, S>(prefix))
}

/// Returns the route of one list.
pub fn route<L, S>(prefix: &str) -> Routes<S>
where
    L: List + DeserializeOwned + schemars::JsonSchema,
    S: Clone + Send + Sync + 'static,
    Store: FromRef<S>,
{
    let path = format!("{prefix}/export/{}.{{format}}", L::NAME);
    let mut operation = Operation::new(HttpMethod::Get, &path, &format!("Export the whole list `{}`", L::NAME))
        .parameter::<ExportFormat>("path", "format", "`csv`, `xlsx` or `jsonl`.")
        .query::<L>();
    for format in ExportFormat::ALL {
        operation = operation.returns_media(format.media_type());
    }
    Routes::new().route(operation, export::<L>)
}

async fn export<L: List + DeserializeOwned>(
    State(database): State<Store>,
    Path(format): Path<ExportFormat>,
    Query(list): Query<L>,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    let database = database.for_reader(matches!(reader, Some(Extension(Reader::Owner))));

    // After the head of the response, an error has no status.
    list.check(&database).await.map_err(|error| read_failed(&error))?;
    let Ok(Ok(permit)) = timeout(PERMIT_WAIT_MAX, EXPORTS.acquire()).await else {
        return Err(Problem::unavailable(format!("{EXPORTS_MAX} other exports are running"), PERMIT_WAIT_MAX));
    };
    let name = format!("{}-{}.{}", L::NAME, OffsetDateTime::now_utc().date(), format.extension());
    let headers = [
        (header::CONTENT_TYPE, format.media_type().to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}\"")),
        (header::CACHE_CONTROL, "no-store".to_owned()),
    ];
    let body = body::written_by(move |output| {
        let _permit = permit;
        list.export(&database, format, output)
    });
    Ok((headers, body).into_response())
}
