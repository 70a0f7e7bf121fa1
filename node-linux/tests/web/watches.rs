//! Watches: the form "Tell me when…" on the page of an item, and `/v1/items/{id}/watches`.

use reqwest::{Method, Response};
use serde_json::{Value, json};
use symphony_adapters::unix_time::now_ms;
use symphony_test_support::until;

use crate::{Node, bearer, browser, fields::texts, offers::offer, signed};

const WATCHES: &str = "/v1/items/1/watches";

/// The cookie and the field `csrf` of a user who has logged in.
struct Visitor {
    cookie: String,
    csrf: String,
}

impl Visitor {
    fn new() -> Self {
        let ends_at_ms = now_ms() + 3_600_000;
        let sign = |purpose| bearer().sign(&format!("{purpose} {ends_at_ms}"));
        Self { cookie: format!("symphony_session={ends_at_ms}.{}", sign("session")), csrf: sign("form") }
    }

    async fn post(&self, node: &Node, action: &str, fields: &[(&str, &str)]) -> Response {
        let mut form = url::form_urlencoded::Serializer::new(String::new());
        form.extend_pairs(fields).append_pair("csrf", &self.csrf).append_pair("currency", "EUR");
        let request = browser().post(format!("{}/app/items/1/{action}", node.url)).header("cookie", &self.cookie);
        request.header("content-type", "application/x-www-form-urlencoded").body(form.finish()).send().await.unwrap()
    }

    async fn sees(&self, node: &Node, selector: &str) -> Vec<String> {
        let request = browser().get(format!("{}/app/items/1", node.url)).header("cookie", &self.cookie);
        texts(&request.send().await.unwrap().text().await.unwrap(), selector)
    }
}

async fn leader_with_an_item() -> Node {
    let leader = Node::start_leader(1).await;
    leader.store(1, &[offer(1, "249 EUR", "out_of_stock", 1)]).await.unwrap();
    leader
}

#[tokio::test]
async fn a_watch_is_set_replaced_and_removed() {
    let (leader, visitor) = (leader_with_an_item().await, Visitor::new());
    let ann = ("recipient", "a@example.org");
    assert_eq!(visitor.post(&leader, "watch", &[("price_below", " 199,90 "), ann]).await.status(), 303);
    assert_eq!(visitor.sees(&leader, "#alerts li b, .remark").await, ["a@example.org", "€199.90"]);
    assert!(!leader.html("/app/items/1").await.contains("a@example.org"));

    visitor.post(&leader, "watch", &[("price_below", "€300"), ann]).await;
    visitor.post(&leader, "watch", &[("back_in_stock", "true")]).await;
    assert_eq!(visitor.sees(&leader, "#alerts li b").await, ["the usual recipients", "a@example.org", "€300"]);
    assert!(
        matches!(visitor.sees(&leader, ".remark").await.as_slice(), [one] if one.contains("below the limit already"))
    );

    assert_eq!(visitor.post(&leader, "unwatch", &[ann]).await.status(), 303);
    assert_eq!(visitor.sees(&leader, "#alerts li b").await, ["the usual recipients"]);
}

#[tokio::test]
async fn a_form_with_a_mistake_sets_nothing_and_keeps_its_values() {
    let (leader, visitor) = (leader_with_an_item().await, Visitor::new());
    for (price, recipient, advice) in [
        ("", "", "Enter a price"),
        ("1.299", "", "ambiguous"),
        ("cheap", "", "no amount"),
        ("0", "", "No price can fall"),
        ("200 USD", "", "must be in EUR"),
        ("200", "ann", "no mail address"),
        ("200", "a@example.org, b@example.org", "no mail address"),
        ("200", "a@example.org\nb@example.org", "no mail address"),
    ] {
        let response = visitor.post(&leader, "watch", &[("price_below", price), ("recipient", recipient)]).await;
        assert_eq!(response.status(), 422, "{price} {recipient}");
        let page = response.text().await.unwrap();
        assert!(texts(&page, "[role=alert]")[0].contains(advice), "{price} {recipient}: {page}");
        assert!(page.contains(&format!("name=\"price_below\" value=\"{price}\"")), "{page}");
    }
    assert!(visitor.sees(&leader, "#alerts li").await.is_empty());
}

#[tokio::test]
async fn only_a_session_at_the_leader_changes_watches() {
    let (leader, visitor) = (leader_with_an_item().await, Visitor::new());
    let follower = leader.start_peer(2).await;
    follower.follow(1, 1);
    until("the follower knows the leader", async || follower.leadership.current().leader_url.is_some()).await;
    for action in ["watch", "unwatch"] {
        for (node, visitor, status) in [
            (&leader, Visitor { cookie: String::new(), ..Visitor::new() }, 403),
            (&leader, Visitor { csrf: String::new(), ..Visitor::new() }, 403),
            (&follower, Visitor::new(), 421),
        ] {
            assert_eq!(visitor.post(node, action, &[("price_below", "200")]).await.status(), status);
        }
    }
    assert!(visitor.sees(&leader, "#alerts li").await.is_empty());
    assert!(follower.html("/app/items/1").await.contains(&format!("href=\"{}/app/items/1#alerts\"", leader.url)));
}

#[tokio::test]
async fn a_program_sets_replaces_and_removes_a_watch() {
    let leader = leader_with_an_item().await;
    for amount in ["199.90", "150"] {
        let request = json!({"recipient": "a@example.org", "price_below": {"amount": amount, "currency": "EUR"}});
        let watch: Value = leader.post(WATCHES).json(&request).send().await.unwrap().json().await.unwrap();
        assert_eq!(watch["mail"], request["recipient"]);
        assert_eq!(watch["price_below"], request["price_below"]);
        assert_eq!(leader.private_json(WATCHES).await, json!([watch]));
    }

    let watches = leader.private_json(WATCHES).await;
    let url = format!("{}{WATCHES}/{}", leader.url, watches[0]["id"].as_str().unwrap());
    for status in [204, 404] {
        assert_eq!(signed(browser().delete(&url)).send().await.unwrap().status(), status);
    }
    assert_eq!(leader.private_json(WATCHES).await, json!([]));
}

#[tokio::test]
async fn no_response_has_the_url_of_a_channel() {
    let leader = leader_with_an_item().await;
    let url = "ntfy://127.0.0.1/hidden-topic";
    for (request, status) in [
        (json!({"recipient": url, "back_in_stock": true}), 200),
        (json!({"recipient": "unknown://hidden-topic", "back_in_stock": true}), 422),
        (json!({"back_in_stock": url}), 422),
    ] {
        let response = leader.post(WATCHES).json(&request).send().await.unwrap();
        assert_eq!(response.status(), status, "{request}");
        assert!(!response.text().await.unwrap().contains("hidden-topic"), "{request}");
    }
    let watches = leader.private_json(WATCHES).await;
    assert_eq!(watches[0]["service"], "ntfy");
    assert!(!watches.to_string().contains("hidden-topic"));

    // The form needs only the id, too.
    Visitor::new().post(&leader, "unwatch", &[("recipient", watches[0]["id"].as_str().unwrap())]).await;
    assert_eq!(leader.private_json(WATCHES).await, json!([]));
}

#[tokio::test]
async fn a_watch_that_could_never_alert_is_refused() {
    let leader = leader_with_an_item().await;
    let limit = |amount, currency| json!({"price_below": {"amount": amount, "currency": currency}});
    for request in [json!({}), limit("1,299", "EUR"), limit("-1", "EUR"), limit("200", "USD")] {
        assert_eq!(leader.post(WATCHES).json(&request).send().await.unwrap().status(), 422, "{request}");
    }
    assert_eq!(leader.post("/v1/items/2/watches").json(&limit("200", "EUR")).send().await.unwrap().status(), 404);
    assert_eq!(leader.private_json(WATCHES).await, json!([]));
}

#[tokio::test]
async fn watches_need_the_token_even_for_reading() {
    let leader = leader_with_an_item().await;
    for (method, end) in [(Method::GET, ""), (Method::POST, ""), (Method::DELETE, "/1")] {
        let response = browser().request(method, format!("{}{WATCHES}{end}", leader.url)).send().await.unwrap();
        assert_eq!(response.status(), 401);
    }
}
