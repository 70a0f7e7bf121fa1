//! The page that adds a product: slow shops, robot checks, variants, and shared links.

use axum::response::{Html, IntoResponse as _};
use libtest_mimic::Trial;
use reqwest::{Method, Response};
use serde_json::{Value, json};
use symphony_test_support::until;
use symphony_tests::{fleet::shop::Shop, runtime::block_on, servers::trial};
use tempfile::TempDir;

use super::{PASSWORD, Serve, cookie};

/// Its host is public, so requests are 1 s apart. The shop answers for it as a proxy.
const URL: &str = "http://shop.example/rug";

const RUG: &str = "<h1>Rug</h1><p class=price>€80</p><button>Add to cart</button>\
                   <select name=id><option value=1>Small - €80<option value=2>Large - €120</select>";

pub(super) fn trials() -> Vec<Trial> {
    vec![
        trial("serve::adding_outlasts_a_crawl_delay", &[], || block_on(crawl_delay())),
        trial("serve::adding_outlasts_many_scripts_of_a_shop_without_tls", &["chromium"], || block_on(scripts())),
        trial("serve::adding_offers_no_way_round_a_robot_check", &[], || block_on(robot_check())),
        trial("serve::adding_follows_the_chosen_variant_or_says_that_it_is_gone", &[], || block_on(variant())),
        trial("serve::adding_a_shared_link_survives_the_login_and_fetches_nothing", &[], || block_on(shared())),
        trial("serve::adding_by_a_double_click_leads_to_the_product", &[], || block_on(double_click())),
    ]
}

async fn crawl_delay() {
    let user = User::new(RUG).await;
    user.shop.lock().robots = "User-agent: *\nCrawl-delay: 20".to_owned();
    let settings = json!({"start": [URL], "products_only": true});
    let (job, cancelled) = tokio::join!(user.add(URL, ""), user.add("http://shop.example/mat", ""));
    user.serve.form(location(&cancelled), &user.cookie, &format!("csrf={}", user.csrf)).await;
    assert_eq!(user.get(location(&cancelled)).await.status(), 404);

    let brief = user.serve.send(Method::POST, "/v1/previews/site", &settings).await;
    assert_eq!(brief.json::<Value>().await.unwrap()["is_unreachable"], true);
    let page = user.result(job).await;
    assert!(page.contains("€80") && page.contains("value=\"save\""), "{page}");
    assert!(user.shop.lock().requests.iter().all(|request| request.path != "/mat"));
}

async fn scripts() {
    let scripts: String = (0..20).map(|number| format!("<script src=/{number}.js></script>")).collect();
    let user = User::new(&format!("<div id=app></div>{scripts}<script>app.innerHTML = '{RUG}'</script>")).await;
    let page = user.result(user.add(URL, "").await).await;
    assert!(page.contains("name=\"browser\"") && !page.contains("€80"), "{page}");

    let page = user.result(user.add(URL, "browser=true").await).await;
    assert!(page.contains("€80") && page.contains("value=\"save\""), "{page}");
}

async fn robot_check() {
    let user = User::new("<h1>Are you human?</h1><script src=/check.js></script>").await;
    let page = user.result(user.add(URL, "").await).await;
    assert!(page.contains("challenge") && !page.contains("name=\"browser\""), "{page}");
}

async fn variant() {
    let user = User::new(RUG).await;
    let page = user.result(user.add(URL, "").await).await;
    assert!(page.contains("<option value=\"Rug – Large\">"), "{page}");

    for (url, size, pointer, expected) in [
        (URL, "Large", "/price/amount", "120.00"),
        ("http://other.example/rug", "Huge", "/problem/cause", "variant_gone"),
    ] {
        let added = user.add(url, &format!("action=save&scope=product&variant=Rug – {size}")).await;
        let path = location(&added).split('?').next().unwrap().replace("/app/products", "/v1/watchlist");
        let found = until("the first check", async || user.serve.get(&path).await.pointer(pointer).cloned()).await;
        assert_eq!(found, expected);
    }
}

async fn shared() {
    let user = User::new(RUG).await;
    let stranger = async |path: &str| user.serve.request(Method::GET, path).send().await.unwrap();
    let manifest: Value = stranger("/app/manifest.json").await.json().await.unwrap();
    let target = &manifest["share_target"];
    for parameter in ["url", "text", "title"].map(|name| target["params"][name].as_str().unwrap()) {
        let link = format!("/app/{}?action=save&{parameter}=Look+at+{URL}!", target["action"].as_str().unwrap());
        let refused = stranger(&link).await;
        let (login, next) = location(&refused).split_once('?').unwrap();
        let admitted = user.serve.form(login, "", &format!("password={PASSWORD}&{next}")).await;
        let page = user.get(location(&admitted)).await.text().await.unwrap();
        assert!(page.contains(&format!(">{URL}</textarea>")), "{page}");
    }
    assert_eq!(user.serve.get("/v1/sites").await["rows"], json!([]));
    assert!(user.shop.lock().requests.is_empty());
}

async fn double_click() {
    let user = User::new(RUG).await;
    let click = || user.add(URL, "action=save&scope=product");

    let (first, second) = tokio::join!(click(), click());

    let pages = tokio::join!(user.destination(first), user.destination(second));
    assert!(pages.0.starts_with("/app/products/") && pages.0 == pages.1, "{pages:?}");
    assert_eq!(user.serve.get("/v1/sites").await["rows"].as_array().unwrap().len(), 1);
}

/// Somebody who is logged in, and a shop with one page.
struct User {
    serve: Serve,
    shop: Shop,
    cookie: String,
    csrf: String,
    _folder: TempDir,
}

impl User {
    async fn new(page: &str) -> Self {
        let shop = Shop::start(0).await;
        let page = Html(page.to_owned());
        shop.lock().hook =
            Some(Box::new(move |_, request| (request.path == "/rug").then(|| page.clone().into_response())));

        let folder = tempfile::tempdir().unwrap();
        let mut variables = ["HTTP_PROXY", "HTTPS_PROXY"].map(|name| (name, shop.url.clone())).to_vec();
        variables.push(("NO_PROXY", "127.0.0.1".to_owned()));
        let serve = Serve::start_with(folder.path(), &[], &variables);
        let cookie = cookie(&serve.choose_password(&serve.process.output(), PASSWORD).await);
        let mut user = Self { serve, shop, cookie, csrf: String::new(), _folder: folder };

        let form = user.get("/app/add").await.text().await.unwrap();
        user.csrf = form.split_once("name=\"csrf\"").unwrap().1.split('"').nth(1).unwrap().to_owned();
        user
    }

    async fn get(&self, path: &str) -> Response {
        self.serve.request(Method::GET, path).header("cookie", &self.cookie).send().await.unwrap()
    }

    async fn add(&self, url: &str, fields: &str) -> Response {
        self.serve.form("/app/add", &self.cookie, &format!("csrf={}&addresses={url}&{fields}", self.csrf)).await
    }

    /// Returns the page at which a form ends.
    async fn result(&self, response: Response) -> String {
        if response.status() != 303 {
            return response.text().await.unwrap();
        }
        until("the preview", async || {
            let page = self.get(location(&response)).await.text().await.unwrap();
            (!page.contains("http-equiv=\"refresh\"")).then_some(page)
        })
        .await
    }

    /// Returns the path to which a form leads, also if it goes on in the background.
    async fn destination(&self, response: Response) -> String {
        let mut target = location(&response).to_owned();
        if target.starts_with("/app/add/reading/") {
            self.result(response).await;
            target = location(&self.get(&target).await).to_owned();
        }
        target.split('?').next().unwrap().to_owned()
    }
}

fn location(response: &Response) -> &str {
    assert_eq!(response.status(), 303);
    response.headers()["location"].to_str().unwrap()
}
