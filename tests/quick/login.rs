//! Who gets into `symphony serve`. `tests/system/prices/serve/access.rs` tries every route, and the end of a login.

use reqwest::{Response, StatusCode};
use symphony_test_support::{free_port, wait_until};
use symphony_tests::symphony::{Symphony, Visitor};

use crate::PROGRAM;

#[tokio::test(flavor = "multi_thread")]
async fn only_the_right_password_opens_a_private_server() {
    let folder = tempfile::tempdir().unwrap();
    let address = format!("127.0.0.1:{}", free_port());
    let arguments = ["serve", "--listen", &address, "--set=manager.listen=127.0.0.1:0"];
    let mut serve = Symphony::start(PROGRAM, folder.path(), "serve", arguments, &[]);
    assert!(wait_until(|| !serve.is_running() || serve.output().contains("Ctrl-C")));
    assert!(serve.is_running(), "{}", serve.log());

    let browser = Visitor::new();
    let get = async |path: &str, header: &str, value: &str| {
        browser.client().get(format!("http://{address}{path}")).header(header, value).send().await.unwrap().status()
    };
    let post = async |path: &str, cookie: &str, fields: &str| {
        let request = browser.client().post(format!("http://{address}{path}")).header("cookie", cookie);
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        request.body(fields.to_owned()).send().await.unwrap()
    };

    // Only the printed link sets the password, and only once.
    let printed = serve.output();
    let code = printed.split_once("code=").unwrap().1.split_whitespace().next().unwrap();
    assert_refused(&post("/app/password", "", "code=guessed&password=a-wrong-one").await);
    cookie(&post("/app/password", "", &format!("code={code}&password=the-right-one")).await);
    assert_refused(&post("/app/password", "", &format!("code={code}&password=a-wrong-one")).await);

    assert_refused(&post("/app/login", "", "password=a-wrong-one").await);
    let login = cookie(&post("/app/login", "", "password=the-right-one").await);
    assert_eq!(get("/v1/items", "cookie", &login).await, StatusCode::OK);

    let (session, signature) = login.split_once('.').unwrap();
    let forged = format!("{session}.{}", "0".repeat(signature.len()));
    for (header, value) in [
        ("cookie", ""),
        ("cookie", &forged),
        ("authorization", "Bearer guessed"),
        ("authorization", "Bearer symphony_guessed"),
    ] {
        assert_eq!(get("/v1/items", header, value).await, StatusCode::UNAUTHORIZED, "{header}: {value}");
        assert_eq!(get("/app/changes", header, value).await, StatusCode::SEE_OTHER, "{header}: {value}");
    }

    // Another site can make the browser send the cookie, but does not know the form's hidden field.
    assert_refused(&post("/app/settings", &login, "action=add_token&name=a&csrf=00").await);
    serve.stop();
}

#[track_caller]
fn assert_refused(response: &Response) {
    assert_eq!(response.status(), StatusCode::FORBIDDEN);
    assert!(!response.headers().contains_key("set-cookie"));
}

#[track_caller]
fn cookie(response: &Response) -> String {
    assert_eq!(response.status(), StatusCode::SEE_OTHER);
    response.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned()
}
