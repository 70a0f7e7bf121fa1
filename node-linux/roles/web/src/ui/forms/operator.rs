//! The logged-in user who sends a form, and the way from that form to the API.
//!
//! A form changes nothing by itself. It becomes the request that a program would send, and this node or its leader
//! answers that.

use std::time::Duration;

use axum::{
    Form,
    body::{Body, Bytes, to_bytes},
    extract::{FromRequest, FromRequestParts, Multipart, Request},
    http::{self, Extensions, HeaderMap, Method, StatusCode, header, request::Parts},
    response::{IntoResponse, Response},
};
use maud::Markup;
use serde::{Serialize, de::DeserializeOwned};
use symphony_adapters::{
    http::{BodyLimit, Problem},
    task,
};
use symphony_config::Mistake;
use symphony_model::{
    definition::{DefinitionView, Kind, SettingsRequest},
    records::Page as Rows,
};
use symphony_notify::encoded;
use symphony_routes::{
    access::{self, session::Session},
    previews::{SampleRequest, SentSample},
};
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::sleep,
};
use tower_service::Service as _;

use super::{
    console::Console,
    form::{self, FormData},
};
use crate::{
    WebState,
    api::files::CONTENT_SIZE_MAX,
    ui::{
        frame::{
            layout::{self, Section},
            response::Page,
        },
        widgets::list,
    },
};

/// Largest response of the API, in bytes.
const RESPONSE_SIZE_MAX: usize = 16 << 20;
/// Largest text field in a form with a file, in bytes.
const TEXT_SIZE_MAX: usize = 16 << 10;

/// Most text fields in a form with a file. Ours have fewer than ten.
const FORM_FIELDS_MAX: usize = 100;

/// Time for a leader to finish a request after it has lost the leadership.
const LEADER_GRACE_PERIOD: Duration = Duration::from_secs(3);

/// Forms with a file that are in memory at once.
static FILES: Semaphore = Semaphore::const_new(1);

/// A user who is logged in. Others are led to the login.
#[derive(Clone)]
pub struct Operator {
    /// The sources of the pages.
    pub console: Console,
    /// The headers of the user's request.
    pub headers: HeaderMap,
    /// The hidden field that each form needs.
    pub csrf: Markup,
    /// Has the client's IP address, by which wrong passwords are counted.
    extensions: Extensions,
}

/// A form from one of our pages.
pub struct Submitted(pub Operator, pub FormData);

/// A form with the field `file`. The field `csrf` must come before it.
pub struct SubmittedFile {
    /// Who has sent the form.
    pub operator: Operator,
    /// The values beside the file.
    pub data: FormData,
    /// None if no file was chosen.
    pub file: Result<Option<ChosenFile>, Problem>,
}

/// The file of a form.
pub struct ChosenFile {
    pub(crate) name: String,
    content: Bytes,
    /// A permit of [`FILES`], which stays with the content.
    permit: Option<SemaphorePermit<'static>>,
}

impl FromRequestParts<Console> for Operator {
    type Rejection = Response;

    async fn from_request_parts(head: &mut Parts, console: &Console) -> Result<Self, Response> {
        let Some(session) = Session::from_headers(&console.web.bearer, &head.headers) else {
            return Err(access::to_login(&head.method, &head.uri));
        };
        let headers = head.headers.clone();
        let extensions = access::client_of(&head.extensions);
        Ok(Self { console: console.clone(), headers, csrf: session.csrf_field(), extensions })
    }
}

impl FromRequest<Console> for Submitted {
    type Rejection = Response;

    async fn from_request(request: Request, console: &Console) -> Result<Self, Response> {
        let (operator, request) = Operator::authenticate(request, console).await?;
        let Form(fields) = Form::from_request(request, console).await.map_err(IntoResponse::into_response)?;
        let data = FormData(fields);
        operator.check(&data).await?;
        Ok(Self(operator, data))
    }
}

impl FromRequest<Console> for SubmittedFile {
    type Rejection = Response;

    async fn from_request(request: Request, console: &Console) -> Result<Self, Response> {
        let (operator, request) = Operator::authenticate(request, console).await?;
        let mut form = Multipart::from_request(request, console).await.map_err(IntoResponse::into_response)?;
        let mut data = FormData::default();
        let mut file = Ok(None);
        let mut permit = None;
        while let Ok(Some(mut part)) = form.next_field().await {
            let key = part.name().unwrap_or_default().to_owned();
            let name = part.file_name().map(str::to_owned);
            // Check the field `csrf` before a file is read, so that a forged form takes neither the permit nor memory.
            if name.is_some() && permit.is_none() {
                operator.check(&data).await?;
                permit = FILES.acquire().await.ok();
            }
            let mut content = Vec::new();
            let size_max = if name.is_some() { CONTENT_SIZE_MAX } else { TEXT_SIZE_MAX };
            let is_whole = loop {
                match part.chunk().await {
                    Ok(Some(chunk)) if content.len() + chunk.len() <= size_max => content.extend_from_slice(&chunk),
                    Ok(None) => break true,
                    _ => break false,
                }
            };
            match name {
                _ if data.0.len() > FORM_FIELDS_MAX => {
                    file = Err(Problem::unprocessable(format!("the form has more than {FORM_FIELDS_MAX} fields")));
                    break;
                }
                _ if !is_whole => {
                    let reason = format!("it is incomplete, or larger than {}", BodyLimit(size_max));
                    file = Err(Mistake::new(if name.is_some() { "file" } else { &key }, reason).into());
                    break;
                }
                Some(name) => file = Ok((!name.is_empty()).then(|| (name, content.into()))),
                None => data.0.push((key, String::from_utf8_lossy(&content).into_owned())),
            }
        }
        operator.check(&data).await?;
        let file = file.map(|file| file.map(|(name, content)| ChosenFile { name, content, permit }));
        Ok(Self { operator, data, file })
    }
}

impl Operator {
    /// Returns a page. With a `refusal`, it has the status of that.
    pub async fn page(&self, section: Section, title: &str, main: Markup, refusal: Option<&Problem>) -> Page {
        let page = Page::ok(layout::page(&self.console.frames.read(section).await, title, &main));
        Page { status: refusal.map_or(StatusCode::OK, status), is_personal: true, ..page }
    }

    /// Returns a page that has nothing but the reason why a request has failed.
    pub async fn failure(&self, problem: &Problem) -> Page {
        let frame = self.console.frames.read(Section::Other).await;
        Page::error(&frame, status(problem), "That did not work", &form::reason(problem, &[]))
    }

    /// Sends a request without a body.
    pub async fn request<T: DeserializeOwned>(&self, method: Method, path: &str) -> Result<T, Problem> {
        self.call(http::Request::builder().method(method).uri(path), Body::empty()).await
    }

    /// Sends a request with JSON.
    pub async fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: &(impl Serialize + Sync),
    ) -> Result<T, Problem> {
        self.with_json(http::Request::builder().method(method).uri(path), body).await
    }

    /// Posts JSON, and returns the body of the response while it arrives.
    pub(crate) async fn stream(&self, path: &str, body: &(impl Serialize + Sync)) -> Result<Body, Problem> {
        let request = http::Request::post(path).header(header::CONTENT_TYPE, "application/json");
        Box::pin(self.dispatch(request, json_body(body)?)).await
    }

    /// Sends a test alert, and returns where it went, in words.
    pub(crate) async fn send_sample(&self, request: SampleRequest) -> Result<String, Problem> {
        let SentSample { outcome } = self.send(Method::POST, "/v1/samples", &request).await?;
        Ok(outcome)
    }

    /// Posts a file.
    pub async fn upload<T: DeserializeOwned + Send + 'static>(
        &self,
        path: &str,
        file: ChosenFile,
    ) -> Result<T, Problem> {
        let operator = self.clone();
        let request = http::Request::post(path);
        // The API keeps the content if the browser goes away, so the permit must outlive the form's request, too.
        let upload = async move {
            let _permit = file.permit;
            operator.call(request, file.content.into()).await
        };
        task::spawn(upload).await.map_err(|error| unreachable(&error))?
    }

    /// Asks the API for a site, a feed or a rule.
    pub async fn definition(&self, kind: Kind, name: &str) -> Result<DefinitionView, Problem> {
        self.request(Method::GET, &definition_path(kind, name)).await
    }

    /// Returns a page of definitions.
    pub(crate) async fn definitions(&self, kind: Kind, cursor: Option<&str>) -> Result<Rows<DefinitionView>, Problem> {
        self.request(Method::GET, &list::url(&kind.path(), cursor.map(|cursor| ("cursor", cursor)))).await
    }

    /// Replaces the definition that has this `version`, or else adds one.
    pub async fn save(
        &self,
        kind: Kind,
        name: &str,
        version: Option<&str>,
        settings: &SettingsRequest,
    ) -> Result<DefinitionView, Problem> {
        if matches!(name, "" | "." | "..") {
            return Err(Mistake::new("name", "give it a name").into());
        }
        let request = http::Request::put(definition_path(kind, name));
        let request = match version {
            Some(version) => request.header(header::IF_MATCH, version),
            None => request.header(header::IF_NONE_MATCH, "*"),
        };
        self.with_json(request, settings).await
    }

    async fn authenticate(request: Request, console: &Console) -> Result<(Self, Request), Response> {
        let (mut head, body) = request.into_parts();
        Ok((Self::from_request_parts(&mut head, console).await?, Request::from_parts(head, body)))
    }

    /// Refuses a form that another site has sent. Its values are not shown, so that nobody is lured into saving them.
    async fn check(&self, data: &FormData) -> Result<(), Response> {
        match Session::check(&self.console.web.bearer, &self.headers, data.get("csrf")) {
            Ok(()) => Ok(()),
            Err(reason) => {
                Err(self.failure(&Problem::new(StatusCode::FORBIDDEN).with_detail(reason)).await.into_response())
            }
        }
    }

    async fn with_json<T: DeserializeOwned>(
        &self,
        request: http::request::Builder,
        body: &(impl Serialize + Sync),
    ) -> Result<T, Problem> {
        self.call(request.header(header::CONTENT_TYPE, "application/json"), json_body(body)?).await
    }

    async fn call<T: DeserializeOwned>(&self, request: http::request::Builder, body: Body) -> Result<T, Problem> {
        let body = Box::pin(self.dispatch(request, body)).await?;
        let body = to_bytes(body, RESPONSE_SIZE_MAX).await.map_err(|error| unreachable(&error))?;
        serde_json::from_slice(if body.is_empty() { b"null" } else { &body }).map_err(|error| unreachable(&error))
    }

    /// Returns the body of a successful response.
    async fn dispatch(&self, request: http::request::Builder, body: Body) -> Result<Body, Problem> {
        let Console { web, api, managers, .. } = &self.console;
        let request = request.header(header::AUTHORIZATION, web.bearer.header()).body(body);
        let mut request = request.map_err(|error| Problem::bad_request(error.to_string()))?;
        let leadership = web.leadership.current();
        let response = match leadership.leader_url.filter(|_| leadership.leader != Some(leadership.me)) {
            Some(url) => tokio::select! {
                response = managers.proxy.forward(&url, request) => response.map_err(|error| unreachable(&error))?,
                () = leader_lost(web, leadership.leader) => return Err(unreachable(&"it does not lead any more")),
            },
            None => {
                *request.extensions_mut() = self.extensions.clone();
                let Ok(response) = api.clone().call(request).await;
                response
            }
        };
        let status = response.status();
        if status.is_success() {
            return Ok(response.into_body());
        }

        let body = to_bytes(response.into_body(), RESPONSE_SIZE_MAX).await.map_err(|error| unreachable(&error))?;
        match status {
            StatusCode::MISDIRECTED_REQUEST => Err(unreachable(&"no node leads at this moment")),
            _ => Err(serde_json::from_slice(&body)
                .unwrap_or_else(|_| Problem::new(status).with_detail(String::from_utf8_lossy(&body)))),
        }
    }
}

/// Returns the path of a definition in the API.
pub(crate) fn definition_path(kind: Kind, name: &str) -> String {
    format!("{}/{}", kind.path(), encoded(name))
}

/// Returns the HTTP status of a problem.
pub fn status(problem: &Problem) -> StatusCode {
    StatusCode::from_u16(problem.status).unwrap_or(StatusCode::BAD_GATEWAY)
}

/// Waits until `leader` has lost the leadership, and has had time to finish a request. A frozen one never answers.
async fn leader_lost(web: &WebState, leader: Option<u16>) {
    let mut election = web.leadership.election.clone();
    // If the election has ended, this node stops as well.
    let _ = election.wait_for(|status| status.leader.map(|node| node.0) != leader).await;
    sleep(LEADER_GRACE_PERIOD).await;
}

fn json_body(value: &impl Serialize) -> Result<Body, Problem> {
    serde_json::to_vec(value).map(Body::from).map_err(|error| Problem::bad_request(error.to_string()))
}

fn unreachable(cause: &dyn std::fmt::Display) -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE)
        .with_detail(format!("the leader does not answer ({cause}); try again"))
}
