//! Serves the pages of a script, and receives the webhooks.
//!
//! A check fetches a new picture between its prices and its result. The shop holds it there, so that a fault can be aimed.

use std::collections::BTreeMap;

use axum::{
    Json, Router,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
    response::Html,
    routing::{get, post},
};
use serde_json::{Value, json};
use tokio::{net::TcpListener, sync::watch};
use tokio_util::task::AbortOnDropHandle;

use super::script::{NAMES, Page, mpn, title};

pub(super) struct Shop {
    pub(super) url: String,
    pub(super) shelves: watch::Sender<Shelves>,
    _server: AbortOnDropHandle<()>,
}

#[derive(Default)]
pub(super) struct Shelves {
    pub(super) pages: Vec<Page>,
    /// The edition of each product's picture.
    pub(super) pictures: [u32; NAMES.len()],
    /// The product whose picture does not come.
    pub(super) held: Option<usize>,
    /// The bodies that the webhook has got, by their idempotency keys.
    pub(super) requests: BTreeMap<String, Value>,
}

type Shared = State<watch::Sender<Shelves>>;

impl Shop {
    pub(super) async fn start(pages: Vec<Page>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let shelves = watch::Sender::new(Shelves { pages, ..Shelves::default() });
        let router = Router::new()
            .route("/", get(async || Html(NAMES.map(|name| format!("<a href=/product/{name}>{name}</a>")).concat())))
            .route("/product/{name}", get(page))
            .route("/pictures/{product}/{file}", get(picture))
            .route("/hook", post(hook))
            .with_state(shelves.clone());
        let server = tokio::spawn(async { axum::serve(listener, router).await.unwrap() });
        Self { url, shelves, _server: AbortOnDropHandle::new(server) }
    }
}

async fn page(State(shelves): Shared, Path(name): Path<String>) -> Html<String> {
    let product = NAMES.iter().position(|own| *own == name).unwrap();
    let shelves = shelves.borrow();
    let page = &shelves.pages[product];
    let variants = page.variants.iter().enumerate().map(|(size, variant)| {
        let stock = variant.in_stock.map(|in_stock| if in_stock { "InStock" } else { "OutOfStock" });
        json!({
            "@type": "Product", "name": title(product, size), "sku": page.sku(product, size), "brand": "Acme",
            "mpn": mpn(product, size), "image": format!("/pictures/{product}/{}.png", shelves.pictures[product]),
            "offers": {"@type": "Offer", "price": variant.euros, "priceCurrency": "EUR", "availability": stock},
        })
    });
    let data = match Vec::from_iter(variants).as_slice() {
        [only] => only.clone(),
        all => json!({"@type": "ProductGroup", "name": format!("Acme {name}"), "hasVariant": all}),
    };
    Html(format!("<h1>{}</h1><script type=\"application/ld+json\">{data}</script>", data["name"].as_str().unwrap()))
}

async fn picture(State(shelves): Shared, Path((product, file)): Path<(usize, String)>) -> StatusCode {
    let is_held = |it: &Shelves| it.held == Some(product) && file == format!("{}.png", it.pictures[product]);
    shelves.subscribe().wait_for(|shelves| !is_held(shelves)).await.unwrap();
    StatusCode::NOT_FOUND
}

async fn hook(State(shelves): Shared, headers: HeaderMap, Json(body): Json<Value>) {
    let key = headers["idempotency-key"].to_str().unwrap().to_owned();
    shelves.send_modify(|shelves| drop(shelves.requests.insert(key, body)));
}
