//! One page in the browser: loads it, answers its requests, and reads its elements when it is at rest.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use reqwest::{
    Method, StatusCode,
    header::{CONTENT_SECURITY_POLICY, HeaderMap, HeaderName, HeaderValue, LOCATION},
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
    integrity::{self, IntegrityLinks},
    relay::{Relay, RelayError},
    side_requests::is_about_visitor,
};
use crate::{
    fetch::client::script_request::{ScriptRequest, ScriptResponse},
    memory::PAGE_SIZE_MAX,
    page::FetchedPage,
    urls::{is_within, normalize, origin},
};

/// Most requests of a page that are answered.
const PAGE_REQUESTS_MAX: usize = 250;

/// Most bytes of these requests and their responses.
const PAGE_TRAFFIC_MAX: usize = 32 * 1024 * 1024;

/// Steps by which the page's virtual clock advances, in milliseconds. The page is read after the first step that leaves its
/// HTML unchanged, or after the last.
///
/// That clock skips waits, and stands still during requests. So timers cost no real time, and no script times out while its
/// request waits for the site's delay.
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
        has_declined_https: false,
        session: None,
        frame: String::new(),
        in_flight: JoinSet::new(),
        requests: 0,
        traffic: 0,
        time_left: BROWSER_TIME_MAX,
        warnings: BTreeSet::new(),
        lacks_own_response: false,
        cookies: BTreeMap::new(),
        integrity_links: IntegrityLinks::default(),
        undecided_styles: HashMap::new(),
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
    Ok(Rendered { page, warnings: tab.warnings, lacks_own_response: tab.lacks_own_response, bytes: tab.traffic as u64 })
}

struct Tab<'a> {
    devtools: DevTools,
    relay: &'a Arc<Relay>,
    url: &'a Url,
    /// The page, until the browser has asked for it.
    document: Option<FetchedPage>,
    has_declined_https: bool,
    session: Option<String>,
    frame: String,
    /// The requests on their way.
    in_flight: JoinSet<Relayed>,
    requests: usize,
    traffic: usize,
    /// What is left of `BROWSER_TIME_MAX`. Only the time in which no request is on its way counts.
    time_left: Duration,
    warnings: BTreeSet<String>,
    lacks_own_response: bool,
    /// The cookies that the browser has been given.
    cookies: BTreeMap<String, String>,
    integrity_links: IntegrityLinks,
    /// Requests for style sheets, by the id of the command that asks the page about their links.
    undecided_styles: HashMap<u64, Caught>,
}

/// A request that has ended.
struct Relayed {
    /// The browser's id.
    id: String,
    url: Url,
    is_style: bool,
    response: Result<Arc<ScriptResponse>, RelayError>,
}

/// The event `Fetch.requestPaused`.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Caught {
    request_id: String,
    frame_id: String,
    resource_type: String,
    redirected_request_id: Option<String>,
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
        self.share_language_and_agent().await?;
        self.share_cookies().await?;
        let navigation = self.call("Page.navigate", json!({"url": self.url})).await?;
        text(navigation, "/errorText").map_or(Ok(()), |error| Err(RenderError::Failed(error)))
    }

    /// Makes `navigator` and `Intl` agree with the configured headers.
    async fn share_language_and_agent(&mut self) -> Result<(), RenderError> {
        let languages = self.relay.fetcher.configured_languages();
        let user_agent = self.relay.fetcher.configured_user_agent().unwrap_or_default();
        // An empty text keeps the browser's own value.
        let navigator = json!({"userAgent": user_agent, "acceptLanguage": languages.join(",")});
        self.send("Emulation.setUserAgentOverride", navigator).await?;
        if let Some(language) = languages.first() {
            self.send("Emulation.setLocaleOverride", json!({"locale": language})).await?;
        }
        Ok(())
    }

    /// Gives the browser the cookies that are new to it. What scripts write there is never sent.
    async fn share_cookies(&mut self) -> Result<(), RenderError> {
        let cookies = self.relay.fetcher.cookies_for_scripts(self.url);
        for (name, value) in &cookies {
            if self.cookies.get(name) != Some(value) {
                let cookie = json!({"name": name, "value": value, "url": self.url, "path": "/"});
                self.send("Network.setCookie", cookie).await?;
            }
        }
        self.cookies = cookies;
        Ok(())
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

    /// Answers the page's requests until a message from the browser `is_wanted`, and returns that message. Returns none when
    /// no request has been on its way for `idle_time`.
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
                    self.respond(joined.map_err(RenderError::failed)?).await?;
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

    async fn handle(&mut self, Incoming { id, method, params, result, .. }: Incoming) -> Result<(), RenderError> {
        if let Some(style) = id.and_then(|id| self.undecided_styles.remove(&id)) {
            let has_integrity = result.pointer("/result/value") == Some(&Value::Bool(true));
            return if has_integrity { self.forward(style).await } else { self.skip_style(style.request_id).await };
        }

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

    async fn catch(&mut self, caught: Caught) -> Result<(), RenderError> {
        let request = &caught.request;
        match caught.resource_type.as_str() {
            "Document" if self.is_try_of_https(request) => self.decline_https(caught.request_id).await,
            "Document" if caught.frame_id == self.frame => {
                match (self.document.take(), normalize(self.url, &request.url)) {
                    (Some(page), _) => {
                        let body =
                            encoding::decode(&page.body, page.content_type.as_deref(), self.url).text.into_owned();
                        self.integrity_links = IntegrityLinks::from_html(&body);
                        let mut response = local_response(HTML, body.into_bytes());
                        response.headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
                        response.headers.insert("connection-allowlist", HeaderValue::from_static(CONNECTIONS));
                        self.fulfill(caught.request_id, &response).await
                    }
                    (None, Some(to)) if to != *self.url && request.method == "GET" => Err(RenderError::Leaves(to)),
                    (None, _) => Err(RenderError::Reloads),
                }
            }
            "Stylesheet" => self.catch_style(caught).await,
            "Script" | "XHR" | "Fetch" | "Preflight" | "Other" if !request.is_for_image() => self.forward(caught).await,
            _ => self.refuse(caught.request_id).await,
        }
    }

    /// Returns whether Chromium asks for a public `http://` page by `https://`, as it does at first.
    fn is_try_of_https(&self, request: &CaughtRequest) -> bool {
        let is_first = self.document.is_some() && !self.has_declined_https;
        is_first && self.url.scheme() == "http" && request.url.starts_with("https:")
    }

    /// Redirects to the page's own URL. Otherwise its scripts would be requested by `https://`, which the shop may lack.
    async fn decline_https(&mut self, id: String) -> Result<(), RenderError> {
        self.has_declined_https = true;
        let mut response = local_response(HTML, Vec::new());
        response.status = StatusCode::TEMPORARY_REDIRECT;
        response.headers.insert(LOCATION, HeaderValue::try_from(self.url.as_str()).map_err(RenderError::failed)?);
        self.fulfill(id, &response).await
    }

    /// Fetches a style sheet only if its link has the attribute `integrity`, for which the browser would refuse an empty
    /// substitute. If the HTML does not tell, asks the page, and `handle` acts on the reply.
    async fn catch_style(&mut self, style: Caught) -> Result<(), RenderError> {
        if style.redirected_request_id.is_some() || self.integrity_links.mention(&style.request.url) {
            return self.forward(style).await;
        }
        if self.undecided_styles.len() >= PAGE_REQUESTS_MAX {
            return self.skip_style(style.request_id).await;
        }
        self.count(style.request.url.len())?;
        let expression = integrity::expression(&style.request.url);
        let command = self.send("Runtime.evaluate", json!({"expression": expression})).await?;
        self.undecided_styles.insert(command, style);
        Ok(())
    }

    /// Answers with an empty style sheet. Styles do not change the elements, but scripts wait for them.
    async fn skip_style(&mut self, id: String) -> Result<(), RenderError> {
        self.fulfill(id, &local_response("text/css", Vec::new())).await
    }

    /// Passes a request on to the relay.
    async fn forward(
        &mut self,
        Caught { request_id: id, resource_type, request, .. }: Caught,
    ) -> Result<(), RenderError> {
        let Some(url) = request.http_url() else { return self.refuse(id).await };
        let Some(script_request) = request.into_script_request(url.clone()) else {
            if self.is_own(&url) {
                self.note_failure(&url, &format!("{}: the scraper does not send such a method or body", origin(&url)));
            }
            return self.refuse(id).await;
        };
        self.requests += 1;
        self.count(url.as_str().len() + script_request.body.len())?;

        let relay = Arc::clone(self.relay);
        let page = self.url.clone();
        let is_style = resource_type == "Stylesheet";
        let is_reusable = is_style || resource_type == "Script";
        self.in_flight.spawn(async move {
            let response = relay.send(&page, script_request, is_reusable).await;
            Relayed { id, url, is_style, response }
        });
        Ok(())
    }

    async fn respond(&mut self, Relayed { id, url, is_style, response }: Relayed) -> Result<(), RenderError> {
        match response {
            Ok(response) => {
                self.count(response.size())?;
                if response.status.is_client_error() && self.is_own(&url) {
                    self.note_failure(&url, &format!("{}: {}", origin(&url), response.status));
                }
                self.share_cookies().await?;
                self.fulfill(id, &response).await
            }
            Err(RelayError { reason, fails_page: true }) if !is_style => Err(RenderError::Request(reason)),
            Err(RelayError { reason, .. }) => {
                self.note_failure(&url, &reason);
                self.refuse(id).await
            }
        }
    }

    fn note_failure(&mut self, url: &Url, reason: &str) {
        if is_about_visitor(url) {
            return;
        }
        self.warnings.insert(format!("a page is read without the answer to a script's request to {reason}"));
        self.lacks_own_response |= self.is_own(url);
    }

    /// Returns whether a URL belongs to the shop of the page.
    fn is_own(&self, url: &Url) -> bool {
        is_within(self.url, url) || is_within(url, self.url) || self.relay.fetcher.starts_at(url)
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
    fn is_for_image(&self) -> bool {
        let accept = self.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("accept"));
        accept.and_then(|(_, value)| value.as_str()).is_some_and(|accept| accept.starts_with("image/"))
    }

    /// Returns the URL without its fragment; none for another scheme than HTTP.
    fn http_url(&self) -> Option<Url> {
        let mut url = Url::parse(&self.url).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
        url.set_fragment(None);
        Some(url)
    }

    /// Returns none for a method that only changes things, and for a body that the browser does not hand over.
    fn into_script_request(self, url: Url) -> Option<ScriptRequest> {
        let methods = [Method::GET, Method::HEAD, Method::OPTIONS, Method::POST];
        let method = methods.into_iter().find(|method| *method == *self.method)?;
        let headers =
            self.headers.iter().filter_map(|(name, value)| Some((name.parse().ok()?, value.as_str()?.parse().ok()?)));
        let headers: HeaderMap = headers.collect();
        let parts = self.post_data_entries.iter().map(|entry| STANDARD.decode(entry.get("bytes")?.as_str()?).ok());
        let body = parts.collect::<Option<Vec<_>>>()?.concat().into();
        Some(ScriptRequest { method, url, headers, body })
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
