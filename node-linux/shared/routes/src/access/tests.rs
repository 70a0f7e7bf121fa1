//! The gate in front of routes that fail, or that report failures.

use axum::{
    Json,
    body::{Body, to_bytes},
    routing::{any, get},
};
use serde_json::Value;
use symphony_adapters::http::{health::Report, operations, problem};
use symphony_faults::{DATABASE, FAULTS_PATH, Fault, FaultList, Subject};
use symphony_model::pipeline::{PipelineReport, Stage, StageName};
use symphony_service::listen::starting_routes;
use tower_service::Service as _;

use super::*;

const RECIPIENT: &str = "owner@example.org";
const DATABASE_HOST: &str = "192.0.2.5:5432";
const LEADER_ERROR: &str = "<node 2> is gone";
const REPORTS: [&str; 3] = ["/readyz", FAULTS_PATH, "/v1/pipeline"];

/// What Chromium sends when it navigates.
const BROWSER: (&str, &str) = ("accept", "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8");
const TOKEN: (&str, &str) = ("authorization", "Bearer token-of-the-tests");

struct Answer {
    status: StatusCode,
    headers: HeaderMap,
    text: String,
}

impl Answer {
    fn is_page(&self) -> bool {
        self.headers[header::CONTENT_TYPE].as_bytes().starts_with(b"text/html")
    }
}

async fn ask(server: &Router, method: Method, path: &str, headers: &[(&str, &str)]) -> Answer {
    let request = Request::builder().method(method).uri(path);
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    let (head, body) = server.clone().call(request.body(Body::empty()).unwrap()).await.unwrap().into_parts();
    let text = String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().into()).unwrap();
    Answer { status: head.status, headers: head.headers, text }
}

fn bearer() -> Bearer {
    Bearer::new("token-of-the-tests").unwrap()
}

/// Returns an authentic cookie that no database knows.
fn cookie() -> String {
    format!("{COOKIE_PREFIX}{}", Session::begin(&bearer(), Duration::from_secs(3600), false).cookie_value())
}

fn config(is_private: bool) -> Config {
    let mut config = Config::default();
    config.api.private = is_private;
    config
}

/// Returns a role that waits for its database. Its mail server has refused the recipient.
fn starting(config: &Config) -> Router {
    let health = Health::new();
    health.dependency(DATABASE).down(DATABASE_HOST);
    health.side_task("mail").down(RECIPIENT);

    let fault = |subject, cause| Fault::new("id", subject, "title", cause, "remedy", 0);
    let faults = vec![fault(Subject::Database, DATABASE_HOST), fault(Subject::Mails, RECIPIENT)];
    let stage = |name, reason| Stage::new(name).failed(reason, "advice");
    let stages = vec![stage(StageName::Database, DATABASE_HOST), stage(StageName::Mails, RECIPIENT)];
    let routes = Router::new()
        .route(FAULTS_PATH, get(async move || Json(FaultList { faults })))
        .route("/v1/pipeline", get(async move || Json(PipelineReport { stages })));
    protect_start(starting_routes(routes, &health), config, bearer(), &health)
}

/// Returns a role whose database works, and whose pages fail.
async fn without_leader(config: &Config, folder: &tempfile::TempDir) -> Router {
    let database = Store::open(&format!("sqlite:{}", folder.path().join("db").display()), None).await.unwrap();
    let health = Health::new();
    let fails = any(async || Problem::new(StatusCode::BAD_GATEWAY).with_detail(LEADER_ERROR));
    let routes = operations(&health).route("/app/{*path}", fails.clone()).route("/v1/items", fails);
    protect(routes, config, database, bearer(), &health)
}

#[tokio::test]
async fn a_visitor_reads_the_error_of_the_database_but_no_recipient() {
    let server = starting(&config(false));
    for path in REPORTS {
        let text = ask(&server, Method::GET, path, &[]).await.text;
        assert!(text.contains(DATABASE_HOST) && !text.contains(RECIPIENT), "{path}: {text}");
    }
}

#[tokio::test]
async fn the_token_reads_every_error() {
    for is_private in [false, true] {
        for path in REPORTS {
            let text = ask(&starting(&config(is_private)), Method::GET, path, &[TOKEN]).await.text;
            assert!(text.contains(DATABASE_HOST) && text.contains(RECIPIENT), "{path}: {text}");
        }
    }
}

#[tokio::test]
async fn a_stranger_learns_what_is_down_but_not_why() {
    let answer = ask(&starting(&config(true)), Method::GET, "/readyz", &[]).await;
    assert_eq!(answer.status, StatusCode::SERVICE_UNAVAILABLE);
    assert!(!answer.text.contains(DATABASE_HOST) && !answer.text.contains(RECIPIENT), "{}", answer.text);

    // Managers ask without the token, and take a detail for a failure.
    let report: Report = serde_json::from_str(&answer.text).unwrap();
    assert!(report.error_of(DATABASE).is_some());
}

#[tokio::test]
async fn a_private_server_is_private_from_its_start() {
    let server = starting(&config(true));
    for (path, status) in [(FAULTS_PATH, 401), ("/metrics", 401), ("/healthz", 200), ("/v1/members", 503), ("/", 503)] {
        assert_eq!(ask(&server, Method::GET, path, &[]).await.status, status, "{path}");
    }
}

#[tokio::test]
async fn a_browser_gets_a_page_with_the_cause_during_the_start() {
    let server = starting(&config(false));
    for path in ["/", "/app", "/app/", "/app/items/1"] {
        let page = ask(&server, Method::GET, path, &[BROWSER]).await;
        assert!(page.is_page() && page.status == StatusCode::SERVICE_UNAVAILABLE, "{path}");
        assert!(page.text.contains(DATABASE_HOST) && page.text.contains(r#"href="/app/problems""#), "{}", page.text);
    }
}

#[tokio::test]
async fn programs_and_the_api_keep_their_json() {
    let server = starting(&config(false));
    for (path, accept) in [("/app/", ("accept", "*/*")), ("/v1/items", BROWSER)] {
        let answer = ask(&server, Method::GET, path, &[accept]).await;
        assert_eq!(answer.headers[header::CONTENT_TYPE], problem::CONTENT_TYPE, "{path}");
        assert_eq!(serde_json::from_str::<Value>(&answer.text).unwrap()["status"], 503);
    }
}

#[tokio::test]
async fn the_page_keeps_the_status_and_escapes_the_error() {
    let folder = tempfile::tempdir().unwrap();
    let page = ask(&without_leader(&config(false), &folder).await, Method::GET, "/app/items", &[BROWSER]).await;
    assert_eq!(page.status, StatusCode::BAD_GATEWAY);
    assert!(page.text.contains("&lt;node 2&gt;"), "{}", page.text);
}

#[tokio::test]
async fn a_page_is_loaded_again_but_the_answer_to_a_form_is_not() {
    let server = starting(&config(false));
    for (method, refreshes) in [(Method::GET, true), (Method::POST, false)] {
        let page = ask(&server, method, "/app/settings", &[BROWSER]).await;
        assert!(page.is_page());
        assert_eq!(page.headers.contains_key(header::REFRESH), refreshes);
    }
}

#[tokio::test]
async fn without_the_database_a_private_page_has_the_cause_only_for_an_authentic_cookie() {
    let server = starting(&config(true));
    for (cookie, has_cause) in [(cookie(), true), (cookie() + "00", false)] {
        let page = ask(&server, Method::GET, "/app/", &[BROWSER, ("cookie", &cookie)]).await;
        assert!(page.is_page());
        assert_eq!(page.text.contains(DATABASE_HOST), has_cause);
    }
}

#[tokio::test]
async fn without_the_database_the_login_page_opens_and_sees_no_cookie() {
    // With a cookie, it would redirect to a page that redirects back.
    let login = get(async |headers: HeaderMap| headers.contains_key(header::COOKIE).to_string());
    let server = protect_start(Router::new().route("/app/login", login), &config(true), bearer(), &Health::new());
    assert_eq!(ask(&server, Method::GET, "/app/login", &[("cookie", &cookie())]).await.text, "false");
}

#[tokio::test]
async fn a_login_that_has_ended_gets_no_cause() {
    let folder = tempfile::tempdir().unwrap();
    let server = without_leader(&config(true), &folder).await;
    let page = ask(&server, Method::GET, "/app/login", &[BROWSER, ("cookie", &cookie())]).await;
    assert!(page.is_page() && !page.text.contains("node 2"), "{}", page.text);
}

#[tokio::test]
async fn the_link_of_the_page_stays_below_the_base_path() {
    let mut config = config(true);
    config.web.public_url = Some("https://example.org/prices".to_owned());
    for path in ["/prices", "/prices/app/", "/app/"] {
        let page = ask(&starting(&config), Method::GET, path, &[BROWSER]).await;
        assert!(page.text.contains(r#"href="/prices/app/problems""#), "{path}: {}", page.text);
    }
}
