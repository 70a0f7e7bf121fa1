//! Lets a form go on in the background while its preview takes long. The user sees a page that reloads itself.
//!
//! A job lives in the memory of the node that has received the form. Its URL names that node, so others can forward to it.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use axum::{
    Extension,
    body::{Body, Bytes, to_bytes},
    extract::{Path, Query, Request},
    http::{HeaderValue, Method, StatusCode, Uri, header},
    response::{IntoResponse as _, Redirect, Response},
};
use futures_util::future::BoxFuture;
use maud::{Markup, html};
use serde::Deserialize;
use symphony_adapters::{
    http::Problem,
    secret::{TOKEN_SIZE, random_secret},
};
use symphony_model::preview::PreviewProgress;
use symphony_notify::many;
use symphony_service::preview_events::ProgressSender;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};
use url::form_urlencoded::Serializer;

use super::previewer::Previewer;
use crate::ui::{
    forms::{
        form,
        next_page::own_page,
        operator::{Operator, Submitted},
    },
    frame::{
        layout::{self, Section},
        response::Page,
    },
    widgets::list,
};

pub(crate) const ROUTE: &str = "/app/add/reading/{node}/{id}";

/// Time after which a form goes on in the background.
const FOREGROUND_TIME_MAX: Duration = Duration::from_secs(10);

/// Time for which the result is kept. A phone does not reload a page that is out of sight.
const RESULT_LIFETIME: Duration = Duration::from_secs(1800);

/// Most jobs of a node.
const PREVIEW_JOBS_MAX: usize = 8;
/// Largest result of a job, in bytes.
const RESULT_SIZE_MAX: usize = 8 << 20;

/// Seconds between two loads of the page.
const RELOAD_SECONDS: u32 = 2;

/// Shortest pause that the page explains. It is above our own pace of 1 s.
const NOTABLE_WAIT_MS: u64 = 1500;

/// Marks a request that a node has forwarded, so that it cannot go round in circles.
const FORWARDED: &str = "symphony-job-forwarded";

/// The jobs of this node. Cheap to clone.
#[derive(Clone)]
pub struct Jobs {
    by_id: Arc<Mutex<HashMap<String, Job>>>,
    stop: CancellationToken,
}

struct Job {
    began: Instant,
    progress: ProgressSender,
    /// The response, with the time at which the work has ended.
    result: Option<(Instant, Response<Bytes>)>,
    _cancel_on_drop: DropGuard,
}

#[derive(Deserialize)]
pub(crate) struct JobPath {
    node: u16,
    id: String,
}

#[derive(Deserialize)]
pub(crate) struct JobQuery {
    /// The page from which the user can begin again.
    back: Option<String>,
}

impl Jobs {
    pub(crate) fn new(stop: &CancellationToken) -> Self {
        Self { by_id: Arc::default(), stop: stop.clone() }
    }

    /// Returns the response of `work` if that comes soon, and else leads to its progress.
    pub async fn respond<F>(&self, operator: &Operator, back: &str, work: impl FnOnce(Previewer) -> F) -> Response
    where
        F: Future<Output = Response> + Send + 'static,
    {
        let began = Instant::now();
        let previewer = Previewer::new(operator);
        let progress = previewer.progress.clone();
        let mut work = Box::pin(work(previewer));
        if let Ok(response) = timeout(FOREGROUND_TIME_MAX, &mut work).await {
            return response;
        }

        let cancel = self.stop.child_token();
        let id = match self.insert(Job { began, progress, result: None, _cancel_on_drop: cancel.clone().drop_guard() })
        {
            Ok(id) => id,
            Err(problem) => return operator.failure(&problem).await.into_response(),
        };
        let path = format!("/app/add/reading/{}/{id}", operator.console.web.leadership.current().me);
        tokio::spawn(cancel.run_until_cancelled_owned(self.clone().finish(id, work)));
        Redirect::to(&list::url(&path, [("back", back)])).into_response()
    }

    /// Adds a job, if need be in the place of the one that has ended first. Returns its id.
    fn insert(&self, job: Job) -> Result<String, Problem> {
        let unavailable = |detail: &str| Problem::new(StatusCode::SERVICE_UNAVAILABLE).with_detail(detail);
        let id = random_secret(TOKEN_SIZE).map_err(|error| unavailable(&error.to_string()))?;
        let mut jobs = self.lock();
        if jobs.len() >= PREVIEW_JOBS_MAX {
            let ended = jobs.iter().filter_map(|(id, job)| Some((job.result.as_ref()?.0, id)));
            let oldest = ended.min().map(|(_, id)| id.clone());
            let busy =
                || unavailable(&format!("{PREVIEW_JOBS_MAX} pages are being read already; try again in a minute"));
            jobs.remove(&oldest.ok_or_else(busy)?);
        }
        jobs.insert(id.clone(), job);
        Ok(id)
    }

    async fn finish(self, id: String, work: BoxFuture<'static, Response>) {
        let (head, body) = work.await.into_parts();
        if let Ok(body) = to_bytes(body, RESULT_SIZE_MAX).await {
            let result = (Instant::now(), Response::from_parts(head, body));
            self.lock().entry(id.clone()).and_modify(|job| job.result = Some(result));
            sleep(RESULT_LIFETIME).await;
        }
        self.lock().remove(&id);
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Job>> {
        self.by_id.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `GET`: shows the progress of a job, and then its result.
pub(crate) async fn page(
    operator: Operator,
    Extension(jobs): Extension<Jobs>,
    Path(JobPath { node, id }): Path<JobPath>,
    Query(JobQuery { back }): Query<JobQuery>,
    uri: Uri,
) -> Response {
    if let Some(response) = forward(&operator, node, Method::GET, &uri, Body::empty()).await {
        return response;
    }
    let progress = match jobs.lock().get(&id) {
        Some(Job { result: Some((_, result)), .. }) => return result.clone().map(Body::from),
        job => job.map(|job| describe(*job.progress.borrow(), job.began.elapsed())),
    };
    let Some(progress) = progress else { return lost(&operator, own_page(back.as_deref())).await.into_response() };

    let main = html! {
        div.heading { h1 { "Reading the page" } }
        form.card.panel.waiting method="post" action=(uri) {
            (operator.csrf)
            progress aria-label="Reading" {}
            p role="status" { (progress) }
            p.hint {
                "Symphony leaves time between its requests to a shop, so a page with many scripts can take a few minutes. "
                "The result will appear here."
            }
            div.toolbar { button.quiet { "Cancel" } }
        }
    };
    let reload = html! { meta http-equiv="refresh" content=(RELOAD_SECONDS); };
    let frame = operator.console.frames.read(Section::Start).await;
    Page { is_personal: true, ..Page::ok(layout::page_with_head(&frame, "Reading the page", &reload, &main)) }
        .into_response()
}

/// `POST`: ends a job, and its requests to the shop.
pub(crate) async fn cancel(
    Extension(jobs): Extension<Jobs>,
    Path(JobPath { node, id }): Path<JobPath>,
    Query(JobQuery { back }): Query<JobQuery>,
    uri: Uri,
    Submitted(operator, data): Submitted,
) -> Response {
    let form = Serializer::new(String::new()).extend_pairs(&data.0).finish();
    forward(&operator, node, Method::POST, &uri, form.into()).await.unwrap_or_else(|| {
        jobs.lock().remove(&id);
        Redirect::to(own_page(back.as_deref())).into_response()
    })
}

/// Returns the response of the job's node; none if that is this node, or does not answer.
async fn forward(operator: &Operator, node: u16, method: Method, uri: &Uri, body: Body) -> Option<Response> {
    let Operator { console, headers, .. } = operator;
    if node == console.web.leadership.current().me || headers.contains_key(FORWARDED) {
        return None;
    }
    let url = console.cluster.member_url(node).await.ok()?;
    let mut request = Request::builder().method(method).uri(uri).body(body).ok()?;
    request.headers_mut().clone_from(headers);
    request.headers_mut().remove(header::CONTENT_LENGTH);
    request.headers_mut().insert(FORWARDED, HeaderValue::from_static("1"));
    console.managers.proxy.forward(&url, request).await.ok()
}

fn describe(PreviewProgress { requests, wait_ms }: PreviewProgress, elapsed: Duration) -> Markup {
    html! {
        @if requests == 0 { "Waiting to begin" } @else { b { (many(requests, "request")) } " sent" }
        ", after " (elapsed.as_secs()) " s."
        @if wait_ms >= NOTABLE_WAIT_MS { " The shop asks for a pause: the next request follows in " (wait_ms.div_ceil(1000)) " s." }
    }
}

async fn lost(operator: &Operator, back: &str) -> Page {
    let problem = Problem::not_found("this reading was cancelled or is out of date, or its server has stopped");
    let main = html! {
        div.heading { h1 { "The reading has ended" } }
        (form::refusal(Some(&problem), &[]))
        p { a.button href=(back) { "Begin again" } }
    };
    operator.page(Section::Start, "The reading has ended", main, Some(&problem)).await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a job that begins and ends after these seconds.
    fn job(begin_s: u64, end_s: Option<u64>) -> Job {
        let after = |seconds| Instant::now() + Duration::from_secs(seconds);
        Job {
            began: after(begin_s),
            progress: ProgressSender::default(),
            result: end_s.map(|end_s| (after(end_s), Response::default())),
            _cancel_on_drop: CancellationToken::new().drop_guard(),
        }
    }

    #[test]
    fn a_new_job_replaces_the_result_that_was_ready_first_and_no_running_job() {
        let jobs = Jobs::new(&CancellationToken::new());
        let long = jobs.insert(job(0, Some(9000))).unwrap();
        let short = jobs.insert(job(1000, Some(2000))).unwrap();
        for _ in 2..=PREVIEW_JOBS_MAX {
            jobs.insert(job(3000, None)).unwrap();
        }
        assert_eq!([long, short].map(|id| jobs.lock().contains_key(&id)), [true, false]);

        jobs.insert(job(3000, None)).unwrap();
        jobs.insert(job(3000, None)).unwrap_err();
    }
}
