//! One page in the browser: loads it, answers its requests, and reads its elements when it is at rest.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use reqwest::{
    Method, StatusCode,
    header::{CONTENT_SECURITY_POLICY, HeaderMap, HeaderName, HeaderValue},
};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use symphony_extract::encoding;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};
use url::Url;

use super::{
    BROWSER_TIME_MAX, NO_BYPASS, NO_PROXY, RenderError, Rendered,
    devtools::{DevTools, Incoming},
    relay::{Relay, RelayError},
};
use crate::{
    fetch::client::script_request::{ScriptRequest, ScriptResponse},
    memory::PAGE_SIZE_MAX,
    page::FetchedPage,
    urls::normalize,
};

/// Most requests of a page that are answered.
const PAGE_REQUESTS_MAX: usize = 250;

/// Most bytes of these requests and their responses.
const PAGE_TRAFFIC_MAX: usize = 32 * 1024 * 1024;

/// Steps by which the page's clock advances, in milliseconds, until one changes nothing. That clock skips waits, and
/// stands still during requests. So timers cost no time, and the pace makes no script give up.
const CLOCK_STEPS_MS: [u32; 6] = [5000, 500, 500, 500, 500, 500];

/// Real time after each step, for workers and animation frames.
const IDLE_TIME: Duration = Duration::from_millis(150);

/// Real time without a request after which a step ends anyway. A response that no script reads can stop the clock.
const STEP_TIME_MAX: Duration = Duration::from_secs(4);

/// Tasks after which the page's clock advances although more are due.
const BUSY_TASKS_MAX: u32 = 1000;

/// Forbids frames, further windows, dialogs and downloads.
const POLICY: &str = "sandbox allow-scripts allow-same-origin allow-forms; frame-src 'none'; object-src 'none'";

/// Forbids WebRTC, which ignores proxies. The flags of a browser at a URL are unknown.
const CONNECTIONS: &str = r#"("*://*:*");redirects=allow;webrtc=block"#;

/// The same for browsers that do not know the header Connection-Allowlist. It misses frames that have a sandbox.
const WITHOUT_WEBRTC: &str = "delete window.RTCPeerConnection; delete window.webkitRTCPeerConnection";

const HTML: &str = "text/html; charset=utf-8";

/// Renders the page that was fetched from `url`.
pub(super) async fn render(
    devtools: DevTools,
    relay: &Arc<Relay>,
    url: &Url,
    page: FetchedPage,
) -> Result<Rendered, RenderError> {
    let mut tab = Tab {
        devtools,
        relay,
        url,
        document: Some(page),
        session: None,
        frame: String::new(),
        in_flight: JoinSet::new(),
        requests: 0,
        traffic: 0,
        time_left: BROWSER_TIME_MAX,
        warnings: BTreeSet::new(),
    };

    tab.open().await?;
    let mut html = String::new();
    for budget in CLOCK_STEPS_MS {
        let policy = "pauseIfNetworkFetchesPending";
        let step = json!({"policy": policy, "budget": budget, "maxVirtualTimeTaskStarvationCount": BUSY_TASKS_MAX});
        tab.send("Emulation.setVirtualTimePolicy", step).await?;
        tab.serve(|message| message.method == "Emulation.virtualTimeBudgetExpired", STEP_TIME_MAX).await?;
        tab.serve(|_| false, IDLE_TIME).await?;
        let before = std::mem::replace(&mut html, tab.html().await?);
        if before == html {
            break;
        }
    }
    let page = FetchedPage::new(html.into_bytes(), Some(HTML.to_owned()));
    Ok(Rendered { page, warnings: tab.warnings, bytes: tab.traffic as u64 })
}

struct Tab<'a> {
    devtools: DevTools,
    relay: &'a Arc<Relay>,
    url: &'a Url,
    /// The page, until the browser has asked for it.
    document: Option<FetchedPage>,
    session: Option<String>,
    frame: String,
    /// The requests on their way, each with the browser's id.
    in_flight: JoinSet<(String, Result<Arc<ScriptResponse>, RelayError>)>,
    requests: usize,
    traffic: usize,
    /// It runs out only while no request is on its way.
    time_left: Duration,
    warnings: BTreeSet<String>,
}

/// The event `Fetch.requestPaused`.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Caught {
    request_id: String,
    frame_id: String,
    resource_type: String,
    request: CaughtRequest,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct CaughtRequest {
    url: String,
    method: String,
    headers: Map<String, Value>,
    post_data_entries: Vec<Value>,
}

impl Tab<'_> {
    /// Opens the page in a context of its own, which ends with the connection.
    async fn open(&mut self) -> Result<(), RenderError> {
        let context = json!({"disposeOnDetach": true, "proxyServer": NO_PROXY, "proxyBypassList": NO_BYPASS});
        let context = text(self.call("Target.createBrowserContext", context).await?, "/browserContextId")?;
        let target = json!({"url": "about:blank", "browserContextId": context, "width": 1280, "height": 2000});
        self.frame = text(self.call("Target.createTarget", target).await?, "/targetId")?;
        let session = self.call("Target.attachToTarget", json!({"targetId": self.frame, "flatten": true})).await?;
        self.session = Some(text(session, "/sessionId")?);
        for (method, params) in [
            ("Inspector.enable", json!({})),
            ("Page.enable", json!({})),
            ("Page.addScriptToEvaluateOnNewDocument", json!({"source": WITHOUT_WEBRTC})),
            ("Target.setAutoAttach", json!({"autoAttach": true, "waitForDebuggerOnStart": true, "flatten": true})),
            ("Fetch.enable", json!({})),
        ] {
            self.call(method, params).await?;
        }
        // Scripts read tokens from cookies. What they write there is never sent.
        for (name, value) in self.relay.fetcher.cookies.for_scripts(self.url) {
            self.send("Network.setCookie", json!({"name": name, "value": value, "url": self.url, "path": "/"})).await?;
        }
        let navigation = self.call("Page.navigate", json!({"url": self.url})).await?;
        text(navigation, "/errorText").map_or(Ok(()), |error| Err(RenderError::Failed(error)))
    }

    async fn html(&mut self) -> Result<String, RenderError> {
        let expression = format!(
            "(document.compatMode == 'BackCompat' ? '' : '<!doctype html>') + \
             document.documentElement.outerHTML.slice(0, {PAGE_SIZE_MAX} + 1).toWellFormed()"
        );
        let html = text(self.call("Runtime.evaluate", json!({"expression": expression})).await?, "/result/value")?;
        if html.len() > PAGE_SIZE_MAX { Err(RenderError::Limit(PAGE_SIZE_MAX as u64, "bytes")) } else { Ok(html) }
    }

    async fn send(&mut self, method: &str, params: Value) -> Result<u64, RenderError> {
        self.devtools.send(self.session.as_deref(), method, params).await
    }

    async fn call(&mut self, method: &str, params: Value) -> Result<Value, RenderError> {
        let id = self.send(method, params).await?;
        let reply = self.serve(|message| message.id == Some(id), BROWSER_TIME_MAX).await?;
        match reply.ok_or_else(RenderError::too_slow)? {
            Incoming { error: Value::Null, result, .. } => Ok(result),
            Incoming { error, .. } => Err(RenderError::Failed(format!("{method}: {error}"))),
        }
    }

    /// Answers requests until a message is the wanted one, or until there has been none for the time `idle_time`.
    async fn serve(
        &mut self,
        is_wanted: impl Fn(&Incoming) -> bool,
        idle_time: Duration,
    ) -> Result<Option<Incoming>, RenderError> {
        let mut idle_left = idle_time;
        loop {
            let since = Instant::now();
            let is_idle = self.in_flight.is_empty();
            let message = tokio::select! {
                message = self.devtools.receive() => Some(message?),
                () = sleep(idle_left.min(self.time_left)), if is_idle => None,
                Some(joined) = self.in_flight.join_next() => {
                    let (id, response) = joined.map_err(RenderError::failed)?;
                    self.respond(id, response).await?;
                    idle_left = idle_time;
                    continue;
                }
            };
            if is_idle {
                idle_left = idle_left.saturating_sub(since.elapsed());
                self.time_left = self.time_left.checked_sub(since.elapsed()).ok_or_else(RenderError::too_slow)?;
            }
            match message {
                Some(message) if !is_wanted(&message) => self.handle(message).await?,
                wanted => return Ok(wanted),
            }
        }
    }

    async fn handle(&mut self, Incoming { method, params, .. }: Incoming) -> Result<(), RenderError> {
        let says = |pointer: &str| params.pointer(pointer).and_then(Value::as_str);
        match method.as_str() {
            "Fetch.requestPaused" => self.catch(serde_json::from_value(params).map_err(RenderError::failed)?).await,
            // The requests of a worker are caught like those of its page. Other targets never start.
            "Target.attachedToTarget" if says("/targetInfo/type") == Some("worker") => {
                self.devtools.send(says("/sessionId"), "Runtime.runIfWaitingForDebugger", json!({})).await.map(drop)
            }
            "Inspector.targetCrashed" => Err(RenderError::failed("the page has crashed, perhaps for lack of memory")),
            _ => Ok(()),
        }
    }

    async fn catch(
        &mut self,
        Caught { request_id, frame_id, resource_type, request }: Caught,
    ) -> Result<(), RenderError> {
        match resource_type.as_str() {
            "Document" if frame_id == self.frame => match (self.document.take(), normalize(self.url, &request.url)) {
                (Some(page), _) => {
                    let body = encoding::decode(&page.body, page.content_type.as_deref(), self.url).text.into_owned();
                    let mut response = local_response(HTML, body.into_bytes());
                    response.headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
                    response.headers.insert("connection-allowlist", HeaderValue::from_static(CONNECTIONS));
                    self.fulfill(request_id, &response).await
                }
                (None, Some(to)) if to != *self.url && request.method == "GET" => Err(RenderError::Leaves(to)),
                (None, _) => Err(RenderError::Reloads),
            },
            // Styles do not change the elements, but scripts wait for them.
            "Stylesheet" => self.fulfill(request_id, &local_response("text/css", Vec::new())).await,
            "Script" | "XHR" | "Fetch" | "Preflight" | "Other" => {
                let size = request.url.len();
                let Some(script_request) = request.into_script_request() else { return self.refuse(request_id).await };
                self.requests += 1;
                self.count(size + script_request.body.len())?;
                let relay = Arc::clone(self.relay);
                let page = self.url.clone();
                let is_script = resource_type == "Script";
                self.in_flight.spawn(async move { (request_id, relay.send(&page, script_request, is_script).await) });
                Ok(())
            }
            _ => self.refuse(request_id).await,
        }
    }

    async fn respond(
        &mut self,
        id: String,
        response: Result<Arc<ScriptResponse>, RelayError>,
    ) -> Result<(), RenderError> {
        match response {
            Ok(response) => {
                self.count(response.size())?;
                self.fulfill(id, &response).await
            }
            Err(RelayError { reason, fails_page: true }) => Err(RenderError::Request(reason)),
            Err(RelayError { reason, fails_page: false }) => {
                self.warnings.insert(format!("a page is read without the answer to a script's request to {reason}"));
                self.refuse(id).await
            }
        }
    }

    fn count(&mut self, bytes: usize) -> Result<(), RenderError> {
        self.traffic += bytes;
        if self.requests > PAGE_REQUESTS_MAX {
            return Err(RenderError::Limit(PAGE_REQUESTS_MAX as u64, "requests"));
        }
        if self.traffic > PAGE_TRAFFIC_MAX {
            return Err(RenderError::Limit(PAGE_TRAFFIC_MAX as u64, "bytes of requests and answers"));
        }
        Ok(())
    }

    async fn fulfill(
        &mut self,
        id: String,
        ScriptResponse { status, headers, body }: &ScriptResponse,
    ) -> Result<(), RenderError> {
        let headers = headers.iter().filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)));
        let params = Value::from_iter([
            ("requestId", id.into()),
            ("responseCode", status.as_u16().into()),
            ("responsePhrase", status.canonical_reason().unwrap_or("Unknown").into()),
            ("responseHeaders", headers.map(|(name, value)| json!({"name": name, "value": value})).collect()),
            ("body", Value::String(STANDARD.encode(body))),
        ]);
        self.send("Fetch.fulfillRequest", params).await.map(drop)
    }

    async fn refuse(&mut self, id: String) -> Result<(), RenderError> {
        self.send("Fetch.failRequest", json!({"requestId": id, "errorReason": "BlockedByClient"})).await.map(drop)
    }
}

impl CaughtRequest {
    /// Returns none for an icon, for another scheme than HTTP, and for a method that only changes things.
    fn into_script_request(self) -> Option<ScriptRequest> {
        let mut url = Url::parse(&self.url).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
        url.set_fragment(None);
        let methods = [Method::GET, Method::HEAD, Method::OPTIONS, Method::POST];
        let method = methods.into_iter().find(|method| *method == *self.method)?;
        let headers =
            self.headers.iter().filter_map(|(name, value)| Some((name.parse().ok()?, value.as_str()?.parse().ok()?)));
        let headers: HeaderMap = headers.collect();
        let parts = self.post_data_entries.iter().map(|entry| STANDARD.decode(entry.get("bytes")?.as_str()?).ok());
        let body = parts.collect::<Option<Vec<_>>>()?.concat().into();
        let is_image = headers.get("accept").is_some_and(|accept| accept.as_bytes().starts_with(b"image/"));
        (!is_image).then_some(ScriptRequest { method, url, headers, body })
    }
}

fn local_response(content_type: &'static str, body: Vec<u8>) -> ScriptResponse {
    let headers = [("content-type", content_type), ("access-control-allow-origin", "*")];
    let headers = headers.map(|(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value)));
    ScriptResponse { status: StatusCode::OK, headers: HeaderMap::from_iter(headers), body }
}

/// Returns a text in a reply.
fn text(mut reply: Value, pointer: &str) -> Result<String, RenderError> {
    match reply.pointer_mut(pointer).map(Value::take) {
        Some(Value::String(text)) => Ok(text),
        _ => Err(RenderError::Failed(format!("a reply lacks {pointer}"))),
    }
}
