//! The HTTP server of all roles, with limits, metrics and graceful shutdown.
//!
//! It has its own loop, because that of axum limits neither the number of connections nor the time for a request's
//! head.

use std::{
    convert::Infallible,
    io,
    net::SocketAddr,
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};

use ::metrics::{SharedString, counter, histogram};
use axum::{
    Router,
    extract::{ConnectInfo, MatchedPath, Request},
    http::{HeaderValue, Method, StatusCode, header},
    middleware::{self, Next},
    response::Response,
    routing::get,
};
use hyper::{
    body::Incoming,
    server::conn::http1,
    service::{Service as _, service_fn},
};
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    task::JoinSet,
    time::{MissedTickBehavior, interval, sleep, timeout},
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tokio_util::sync::CancellationToken;
use tower_http::{limit::RequestBodyLimitLayer, timeout::TimeoutLayer, trace::TraceLayer};
use tracing::{debug, warn};

use super::{
    body_limit::BodyLimit,
    connections::{Activity, Connections, RequestBody, TrackedStream, descriptors_share},
    drain::Drain,
    events::EventStream,
    health::Health,
    hosts::{self, Hosts},
    listener::Listener,
    metrics, problem, to_https,
};

/// Largest body of a request, in bytes: a file of 64 MiB and its form. Most routes have a lower limit.
pub const BODY_SIZE_MAX: usize = (64 + 1) * 1024 * 1024;

/// Most open connections. When there is one more, another is closed ([`Connections::close_one`]). A connection takes up
/// to 200 KB while the proxy sends a file to a slow client, and a role must fit into 192 MiB.
const CONNECTIONS_MAX: usize = 512;
/// Longest wait for a client to send or receive the next byte.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// Most memory for responses that clients have not read for [`UNREAD_AGE_MIN`], in bytes.
const UNREAD_SIZE_MAX: u64 = 32 * 1024 * 1024;
/// A slow client makes progress within this time.
const UNREAD_AGE_MIN: Duration = Duration::from_secs(5);
/// Time between two searches for stalled connections.
const STALL_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Longest TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest wait for the head of a request. This also limits the time that a connection is idle.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// Largest head of a request, in bytes.
const HEAD_SIZE_MAX: usize = 64 * 1024;
/// Most header fields in a request.
const HEADERS_MAX: usize = 64;
/// Longest time for a handler to respond.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Longest wait for running requests when the server stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Time that a stopping server allows from the start of a connection to its first request. It is short, because browsers
/// open connections that they never use.
const FIRST_REQUEST_GRACE: Duration = Duration::from_secs(1);
/// Pause after a connection could not be accepted, because there was no file descriptor or memory left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(200);

/// Returns the routes `/healthz` (always 200), `/readyz` (200 or 503, with all dependencies) and `/metrics`.
pub fn operations(health: &Health) -> Router {
    let measured = health.clone();
    let health = health.clone();
    let metrics = metrics::install();
    Router::new()
        .route("/healthz", get(|| async { ([(header::CACHE_CONTROL, "no-store")], "alive\n") }))
        .route("/readyz", get(move || async move { health.report() }))
        .route(
            "/metrics",
            get(move || async move {
                let text = metrics.render() + &measured.report().metrics();
                ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], text)
            }),
        )
}

/// Serves requests until `shutdown`, and then waits up to ten seconds for running ones. If the listener has a
/// certificate, serves HTTPS only, and redirects plain HTTP there.
///
/// Errors without a body or in plain text are sent as a [`problem::Problem`].
///
/// # Errors
/// An error of the listening socket. Errors of single connections are logged.
pub async fn serve(listener: impl Into<Listener>, router: Router, shutdown: CancellationToken) -> io::Result<()> {
    let Listener { socket: listener, tls, hosts } = listener.into();
    listener.local_addr()?;
    let tls = tls.map(TlsAcceptor::from);
    let service = TowerToHyperService::new(layered(router, hosts));
    let connections_max = descriptors_share(CONNECTIONS_MAX);
    let mut connections = Connections::default();
    let mut tasks = JoinSet::new();
    let mut stall_check = interval(STALL_CHECK_INTERVAL);
    stall_check.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            // Accept last: after `shutdown`, a new connection belongs to the next server on this socket.
            biased;
            () = shutdown.cancelled() => break,
            Some(ended) = tasks.join_next_with_id() => connections.remove(match ended {
                Ok((task, ())) => task,
                Err(error) => error.id(),
            }),
            // A server without connections sleeps.
            _ = stall_check.tick(), if !tasks.is_empty() => {
                connections.close_stalled(STALL_TIMEOUT);
                connections.limit_unread(UNREAD_SIZE_MAX, UNREAD_AGE_MIN);
            }
            accepted = listener.accept() => match accepted {
                Ok((stream, remote)) => {
                    let remote = crate::dual_stack::canonical(remote);
                    if connections.is_full(connections_max) {
                        connections.close_one();
                    }
                    let activity = Activity::new(remote);
                    let serving = serve_client(stream, remote, activity.clone(), tls.clone(), service.clone(), shutdown.clone());
                    connections.insert(tasks.spawn(serving).id(), activity);
                }
                Err(error) if is_of_one_connection(&error) => debug!(%error, "a connection was closed before it was accepted"),
                Err(error) => {
                    warn!(%error, connections = connections.len(), "cannot accept a connection: closing others");
                    // Close several, because the rest of the process needs file descriptors, too.
                    for _ in 0..connections.len().div_ceil(8) {
                        connections.close_one();
                    }
                    sleep(ACCEPT_PAUSE).await;
                }
            },
        }
    }
    drop(listener);
    if timeout(DRAIN_TIMEOUT, async { while tasks.join_next().await.is_some() {} }).await.is_err() {
        warn!(connections = tasks.len(), "closing connections whose requests did not finish in time");
    }
    tasks.shutdown().await;
    Ok(())
}

/// Adds the layers of all servers, the outermost last.
fn layered(router: Router, hosts: Hosts) -> Router {
    router
        .layer(middleware::from_fn_with_state(hosts, hosts::check))
        .layer(RequestBodyLimitLayer::new(BODY_SIZE_MAX))
        .layer(middleware::from_fn_with_state(BodyLimit(BODY_SIZE_MAX), BodyLimit::check_length))
        .layer(TimeoutLayer::with_status_code(StatusCode::SERVICE_UNAVAILABLE, REQUEST_TIMEOUT))
        .layer(middleware::map_response(problem::from_plain))
        .layer(middleware::from_fn(measure))
        // No extra log line for a 5xx status: the code that returns it logs the reason.
        .layer(TraceLayer::new_for_http().on_failure(()))
}

fn is_of_one_connection(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset)
}

/// Serves one connection until it ends or is closed.
async fn serve_client(
    stream: TcpStream,
    remote: SocketAddr,
    activity: Arc<Activity>,
    tls: Option<TlsAcceptor>,
    service: TowerToHyperService<Router>,
    shutdown: CancellationToken,
) {
    // Responses are small, so waiting for more data would only delay them.
    let _ = stream.set_nodelay(true);
    let stream = TrackedStream::new(stream, activity.clone());
    let drain = Drain::new(shutdown, FIRST_REQUEST_GRACE);
    let serving = async {
        match tls {
            None => serve_connection(stream, remote, &activity, service, &drain).await,
            Some(tls) => match shake_hands(&tls, stream, remote, &drain).await {
                Some(Accepted::Tls(stream)) => serve_connection(stream, remote, &activity, service, &drain).await,
                Some(Accepted::Plain(stream)) => {
                    let redirect = TowerToHyperService::new(to_https::router());
                    serve_connection(stream, remote, &activity, redirect, &drain).await;
                }
                None => {}
            },
        }
    };
    if !activity.run(serving).await {
        debug!(%remote, "connection closed: the client made no progress");
    }
}

/// A connection to a port for HTTPS.
enum Accepted {
    Tls(Box<TlsStream<TrackedStream>>),
    Plain(TrackedStream),
}

/// Performs the TLS handshake, unless the client sends plain HTTP. Returns none if it fails or takes too long, or if
/// the server stops.
async fn shake_hands(tls: &TlsAcceptor, stream: TrackedStream, remote: SocketAddr, drain: &Drain) -> Option<Accepted> {
    let handshake = timeout(HANDSHAKE_TIMEOUT, async {
        if stream.peek().await?.is_some_and(to_https::is_plain) {
            return Ok(Accepted::Plain(stream));
        }
        tls.accept(stream).await.map(|stream| Accepted::Tls(Box::new(stream)))
    });
    let outcome = tokio::select! {
        outcome = handshake => outcome,
        () = drain.due() => return None,
    };
    match outcome {
        Ok(Ok(stream)) => Some(stream),
        Ok(Err(error)) => {
            debug!(%remote, %error, "the TLS handshake failed");
            None
        }
        Err(_) => {
            debug!(%remote, "the TLS handshake timed out");
            None
        }
    }
}

async fn serve_connection(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    remote: SocketAddr,
    activity: &Arc<Activity>,
    service: TowerToHyperService<Router>,
    drain: &Drain,
) {
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        drain.note_request();
        // A handler that waits can end when the server stops.
        request.extensions_mut().insert(drain.shutdown.clone());
        request.extensions_mut().insert(ConnectInfo(remote));
        let answer = service.call(request.map(|body| RequestBody::new(body, activity.clone())));
        async move {
            let Ok(mut answer) = answer.await;
            match answer.extensions().get::<EventStream>() {
                Some(EventStream) => activity.streams_events(HEAD_SIZE_MAX as u64),
                None => activity.responds(answer.body()),
            }
            if drain.shutdown.is_cancelled() {
                answer.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
            }
            Ok::<_, Infallible>(answer)
        }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT)
        .max_headers(HEADERS_MAX)
        .max_buf_size(HEAD_SIZE_MAX)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    let result = tokio::select! {
        result = connection.as_mut() => result,
        () = drain.due() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = result {
        debug!(%remote, %error, "connection ended");
    }
}

/// Measures requests by method, route and status. All unknown paths count as one route.
async fn measure(request: Request, next: Next) -> Response {
    let started = Instant::now();
    let route = request.extensions().get::<MatchedPath>().map_or("other", MatchedPath::as_str).to_owned();
    let method = method_label(request.method());
    let mut response = next.run(request).await;
    let labels = [
        ("method", SharedString::const_str(method)),
        ("route", SharedString::from(route)),
        ("status", SharedString::from(response.status().as_u16().to_string())),
    ];
    counter!("symphony_http_requests_total", &labels).increment(1);
    histogram!("symphony_http_request_duration_seconds", &labels).record(started.elapsed());
    response.headers_mut().entry(header::X_CONTENT_TYPE_OPTIONS).or_insert(HeaderValue::from_static("nosniff"));
    response
}

/// Returns the label of a method. All others share one label, because clients can invent any number of methods.
fn method_label(method: &Method) -> &'static str {
    match *method {
        Method::GET => "GET",
        Method::HEAD => "HEAD",
        Method::POST => "POST",
        Method::PUT => "PUT",
        Method::PATCH => "PATCH",
        Method::DELETE => "DELETE",
        _ => "other",
    }
}

#[cfg(test)]
pub(super) mod tests {
    use axum::{Json, routing::post};
    use serde_json::Value;
    use symphony_test_support::in_time;
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex},
        net::TcpListener,
        sync::oneshot,
    };

    use super::*;

    pub(crate) struct Running {
        pub(crate) url: String,
        shutdown: CancellationToken,
        ended: tokio::task::JoinHandle<io::Result<()>>,
    }

    pub(crate) async fn start(router: Router) -> Running {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let shutdown = CancellationToken::new();
        let ended = tokio::spawn(serve(listener, router, shutdown.clone()));
        Running { url, shutdown, ended }
    }

    pub(crate) fn client() -> reqwest::Client {
        crate::tls::install_provider();
        reqwest::Client::builder().no_proxy().build().unwrap()
    }

    #[tokio::test]
    async fn every_error_is_a_problem() {
        async fn takes(Json(value): Json<Vec<u8>>) -> String {
            value.len().to_string()
        }
        let server = start(Router::new().route("/numbers", post(takes).layer(BodyLimit(100).layer()))).await;
        let numbers = format!("{}/numbers", server.url);
        let json = |body: &'static str| client().post(&numbers).header("content-type", "application/json").body(body);
        let long = client().post(&numbers).json(&vec![1_u8; 1000]);
        for (request, status) in [
            (client().get(format!("{}/nowhere", server.url)), 404),
            (client().get(&numbers), 405),
            (long, 413),
            (client().post(&numbers).body("1"), 415),
            (json("[1"), 400),
            (json("[\"one\"]"), 422),
        ] {
            let response = request.send().await.unwrap();
            assert_eq!(response.status(), status);
            assert_eq!(response.headers()["content-type"], problem::CONTENT_TYPE, "{status}");
            let problem: problem::Problem = response.json().await.unwrap();
            assert_eq!(problem.status, status);
            assert!(!problem.title.is_empty());
            assert_eq!(problem.detail.is_some_and(|detail| detail.contains("100 bytes")), status == 413);
        }
        assert_eq!(json("[1,2]").send().await.unwrap().text().await.unwrap(), "2");
    }

    #[tokio::test]
    async fn operations_report_liveness_readiness_and_metrics() {
        let health = Health::new();
        let database = health.dependency("database");
        let server = start(operations(&health)).await;
        let get = |path: &str| client().get(format!("{}{path}", server.url)).send();
        assert_eq!(get("/healthz").await.unwrap().status(), 200);
        let not_ready = get("/readyz").await.unwrap();
        assert_eq!(not_ready.status(), 503);
        let report: Value = not_ready.json().await.unwrap();
        assert_eq!(report["dependencies"][0]["name"], "database");
        assert_eq!(report["dependencies"][0]["status"], "down");
        database.up();
        assert_eq!(get("/readyz").await.unwrap().status(), 200);
        let figures = get("/metrics").await.unwrap().text().await.unwrap();
        assert!(figures.contains("symphony_http_requests_total"), "{figures}");
        assert!(figures.contains("\nsymphony_dependency_up{dependency=\"database\"} 1\n"), "{figures}");
        assert!(figures.ends_with("\nsymphony_ready 1\n"), "{figures}");
        database.down("away");
        let figures = get("/metrics").await.unwrap().text().await.unwrap();
        assert!(figures.contains("\nsymphony_dependency_up{dependency=\"database\"} 0\n"), "{figures}");
        assert!(figures.ends_with("\nsymphony_ready 0\n"), "{figures}");
    }

    #[tokio::test]
    async fn metrics_name_the_methods_of_the_api_and_no_invented_one() {
        let server = start(operations(&Health::new())).await;
        let named = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];
        for name in named.into_iter().chain(["INVENTED"]) {
            let method = Method::from_bytes(name.as_bytes()).unwrap();
            client().request(method, format!("{}/healthz", server.url)).send().await.unwrap();
        }

        let figures = client().get(format!("{}/metrics", server.url)).send().await.unwrap().text().await.unwrap();
        for label in named.into_iter().chain(["other"]) {
            let series = format!("symphony_http_requests_total{{method=\"{label}\",route=\"/healthz\",");
            assert!(figures.contains(&series), "{series}: {figures}");
        }
        assert!(!figures.contains("INVENTED"), "{figures}");
    }

    #[tokio::test]
    async fn a_running_request_finishes_before_the_server_ends() {
        let (arrived, wait_for_arrival) = oneshot::channel::<()>();
        let (release, wait_for_release) = oneshot::channel::<()>();
        let hooks = Arc::new(std::sync::Mutex::new(Some((arrived, wait_for_release))));
        let handler = move || async move {
            let (arrived, release) = hooks.lock().unwrap().take().unwrap();
            arrived.send(()).unwrap();
            release.await.unwrap();
            "done"
        };
        let server = start(Router::new().route("/slow", get(handler))).await;
        let answer = tokio::spawn(client().get(format!("{}/slow", server.url)).send());
        wait_for_arrival.await.unwrap();
        server.shutdown.cancel();
        let closed = async { while TcpStream::connect(server.url.trim_start_matches("http://")).await.is_ok() {} };
        in_time(closed).await.expect("still accepts connections");
        release.send(()).unwrap();
        assert_eq!(answer.await.unwrap().unwrap().text().await.unwrap(), "done");
        server.ended.await.unwrap().unwrap();
    }

    /// Returns the client's end of a connection in memory, which the server has accepted just before it stops.
    async fn connect_to_stopping_server(grace: Duration) -> DuplexStream {
        let (client, server) = duplex(1024);
        let remote = SocketAddr::from(([127, 0, 0, 1], 1));
        let service = TowerToHyperService::new(Router::new().route("/", get(|| async { "done" })));
        let drain = Drain::new(CancellationToken::new(), grace);
        drain.shutdown.cancel();
        tokio::spawn(async move { serve_connection(server, remote, &Activity::new(remote), service, &drain).await });
        // The server sees the shutdown before the client writes.
        tokio::task::yield_now().await;
        client
    }

    async fn read_until_closed(mut client: DuplexStream) -> String {
        let mut text = String::new();
        timeout(HEAD_TIMEOUT / 2, client.read_to_string(&mut text)).await.expect("the connection stays open").unwrap();
        text
    }

    #[tokio::test]
    async fn a_stopping_server_answers_the_first_request_of_a_new_connection() {
        let mut client = connect_to_stopping_server(HEAD_TIMEOUT).await;
        client.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").await.unwrap();

        let response = read_until_closed(client).await;
        assert!(response.starts_with("HTTP/1.1 200") && response.ends_with("done"), "{response}");
        assert!(response.contains("connection: close"), "{response}");
    }

    #[tokio::test]
    async fn a_stopping_server_closes_a_silent_connection_after_its_grace() {
        let client = connect_to_stopping_server(Duration::ZERO).await;
        assert_eq!(read_until_closed(client).await, "");
    }
}
