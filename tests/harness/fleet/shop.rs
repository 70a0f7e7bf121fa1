//! A shop with a list in pages. It notes every request.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard},
    time::{Duration, Instant},
};

use axum::{
    Router,
    extract::ConnectInfo,
    http::{HeaderMap, Uri},
    response::{Html, IntoResponse as _, Response},
};
use serde_json::{Value, json};
use symphony_model::change::{Change, ChangeKind};
use symphony_test_support::until;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

/// Items on a page of the list.
const PAGE_LEN: usize = 10;

/// The price of each item in euros, by its title.
pub type Prices = BTreeMap<String, i32>;

/// Sees a request before it is answered. It may change the shop, and answer in its place.
pub type Hook = Box<dyn FnMut(&mut Shelves, &Request) -> Option<Response> + Send>;

/// A running shop.
pub struct Shop {
    /// Its base URL.
    pub url: String,
    shelves: Arc<Mutex<Shelves>>,
    _server: AbortOnDropHandle<()>,
}

/// What a shop serves, and what it was asked.
#[derive(Default)]
pub struct Shelves {
    /// Its items.
    pub prices: Prices,
    /// Its robots.txt.
    pub robots: String,
    /// Time for each page.
    pub slowness: Duration,
    /// See [`Hook`].
    pub hook: Option<Hook>,
    /// All requests so far.
    pub requests: Vec<Request>,
}

/// A request to a shop.
#[derive(Clone, Debug)]
pub struct Request {
    /// When it arrived.
    pub at: Instant,
    /// Its path.
    pub path: String,
    /// Its `User-Agent`.
    pub agent: String,
    /// The other end of its connection.
    pub peer: SocketAddr,
}

impl Request {
    /// Returns whether it asks for the first page of a site.
    #[must_use]
    pub fn begins_crawl(&self) -> bool {
        self.path.ends_with("/1")
    }
}

impl Shop {
    /// Starts a shop whose items are called `A00` and so on, and cost 100 euros.
    pub async fn start(items: usize) -> Self {
        let prices = (0..items).map(|number| (format!("A{number:02}"), 100)).collect();
        let shelves = Arc::new(Mutex::new(Shelves { prices, ..Shelves::default() }));
        let served = Arc::clone(&shelves);
        let answer = async move |ConnectInfo(peer), uri: Uri, headers: HeaderMap| {
            let agent = headers["user-agent"].to_str().expect("text").to_owned();
            let request = Request { at: Instant::now(), path: uri.path().to_owned(), agent, peer };
            let (response, slowness) = {
                let mut shelves = served.lock().unwrap();
                let slowness = if request.path == "/robots.txt" { Duration::ZERO } else { shelves.slowness };
                (shelves.answer(request), slowness)
            };
            sleep(slowness).await;
            response
        };
        let (url, server) = crate::servers::serve_router(Router::new().fallback(answer)).await;
        Self { url, shelves, _server: server }
    }

    /// Gives access to the shop.
    pub fn lock(&self) -> MutexGuard<'_, Shelves> {
        self.shelves.lock().unwrap()
    }

    /// Returns the settings of a site that reads the list below `/NAME/`.
    #[must_use]
    pub fn site(&self, name: &str) -> Value {
        json!({
            "name": name, "start": [format!("{}/{name}/1", self.url)], "next": "a", "item": "p", "key": "sku", "title": "sku",
            "fields": {"sku": {"selector": "b"}, "price": {"selector": "i", "type": "money"}, "availability": {"selector": "u"}},
        })
    }

    /// Returns the requests with which crawls have begun. A second look is a crawl, too.
    #[must_use]
    pub fn crawls(&self) -> Vec<Request> {
        self.lock().requests.iter().filter(|request| request.begins_crawl()).cloned().collect()
    }

    /// Waits until a run has begun and ended from now on.
    pub async fn whole_run(&self) {
        let enough = self.crawls().len() + 3;
        until("a whole run", async || (self.crawls().len() >= enough).then_some(())).await;
    }
}

impl Shelves {
    fn answer(&mut self, request: Request) -> Response {
        let mut hook = self.hook.take();
        let hooked = hook.as_mut().and_then(|hook| hook(self, &request));
        self.hook = hook;
        let response =
            hooked.unwrap_or_else(|| match request.path.rsplit('/').next().and_then(|page| page.parse().ok()) {
                Some(page) => Html(self.page(page)).into_response(),
                None => self.robots.clone().into_response(),
            });
        self.requests.push(request);
        response
    }

    fn page(&self, page: usize) -> String {
        let shown = self.prices.iter().skip((page - 1) * PAGE_LEN).take(PAGE_LEN);
        let items = shown.map(|(title, price)| format!("<p><b>{title}</b> <i>{price}.00 EUR</i> <u>in stock</u></p>"));
        let next = (page * PAGE_LEN < self.prices.len()).then(|| format!("<a href={}>next</a>", page + 1));
        items.chain(next).collect()
    }
}

/// Describes a change, as in `A01 changed 70`. A gone item has no price.
#[must_use]
pub fn words(Change { kind, values, .. }: &Change) -> String {
    let price = values.price.as_ref().filter(|_| *kind != ChangeKind::Gone);
    let price = price.map(|price| format!(" {}", price.amount.trim_end_matches(".00"))).unwrap_or_default();
    format!("{} {}{price}", values.title, kind.name())
}
