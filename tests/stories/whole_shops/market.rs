//! A whole shop on a loopback address of its own: a start page, a list of several pages, and perhaps two sitemaps.

use std::sync::{Arc, Mutex, MutexGuard};

use axum::{
    Router,
    extract::State,
    http::{HeaderMap, StatusCode, Uri, header},
    response::{Html, IntoResponse as _, Redirect, Response},
};
use serde_json::json;
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

pub(super) const PRODUCTS_PER_PAGE: usize = 4;

/// The products with lower numbers are in the first sitemap.
const FIRST_SITEMAP_END: usize = 6;

/// Stops when it is dropped.
pub(super) struct Market {
    pub(super) host: String,
    pub(super) url: String,
    shelves: Arc<Mutex<Shelves>>,
    _server: AbortOnDropHandle<()>,
}

#[derive(Debug, Default)]
pub(super) struct Shelves {
    pub(super) has_sitemaps: bool,
    /// Whether the validators of its pages never change.
    pub(super) always_answers_304: bool,
    /// The price of each product, in euros; none while it is deleted.
    pub(super) prices: Vec<Option<u32>>,
    pub(super) disturbance: Disturbance,
    /// Whether a link has switched the currency, which the shop keeps on its side.
    pub(super) shows_dollars: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Disturbance {
    #[default]
    None,
    SecondSitemapIsEmpty,
    SecondSitemapIsMissing,
    SecondSitemapBreaksOff,
    SecondSitemapIsNotInIndex,
    SitemapsHaveStatus404,
    RobotsIsRefused,
    ListIsMissing,
    SecondPageIsMissing,
    SecondPageFindsNothing,
    LoadMore,
    NextPageOnlyInHeader,
    OtherPageIsRefused,
    ProductFails(usize),
    ProductShowsMaintenance(usize),
}

impl Disturbance {
    pub(super) fn all(product: usize) -> [Self; 15] {
        [
            Self::None,
            Self::SecondSitemapIsEmpty,
            Self::SecondSitemapIsMissing,
            Self::SecondSitemapBreaksOff,
            Self::SecondSitemapIsNotInIndex,
            Self::SitemapsHaveStatus404,
            Self::RobotsIsRefused,
            Self::ListIsMissing,
            Self::SecondPageIsMissing,
            Self::SecondPageFindsNothing,
            Self::LoadMore,
            Self::NextPageOnlyInHeader,
            Self::OtherPageIsRefused,
            Self::ProductFails(product),
            Self::ProductShowsMaintenance(product),
        ]
    }
}

impl Market {
    pub(super) async fn start(host: String, shelves: Shelves) -> Self {
        let listener = TcpListener::bind((host.as_str(), 0)).await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let shelves = Arc::new(Mutex::new(shelves));
        let router = Router::new().fallback(answer).with_state(Arc::clone(&shelves));
        let server = tokio::spawn(async { axum::serve(listener, router).await.unwrap() });
        Self { host, url, shelves, _server: AbortOnDropHandle::new(server) }
    }

    pub(super) fn shelves(&self) -> MutexGuard<'_, Shelves> {
        self.shelves.lock().unwrap()
    }
}

impl Shelves {
    /// Returns the products that are not deleted.
    pub(super) fn on_sale(&self) -> Vec<usize> {
        (0..self.prices.len()).filter(|product| self.prices[*product].is_some()).collect()
    }

    fn respond(&mut self, path: &str) -> Response {
        let number = |prefix| path.strip_prefix(prefix)?.parse::<usize>().ok();
        match (path, self.disturbance) {
            ("/robots.txt", Disturbance::RobotsIsRefused) | ("/about", Disturbance::OtherPageIsRefused) => {
                StatusCode::FORBIDDEN.into_response()
            }
            ("/robots.txt", _) if self.has_sitemaps => "Sitemap: /index.xml".into_response(),
            ("/index.xml" | "/1.xml" | "/2.xml", _) => self.sitemap(path),
            ("/", _) => page("Welcome", "").into_response(),
            ("/about", _) => page("About us", "").into_response(),
            ("/?shop-currency=USD", _) => {
                self.shows_dollars = true;
                Redirect::to("/").into_response()
            }
            ("/range", _) => self.list(1),
            _ => match (number("/range?page="), number("/product/")) {
                (Some(number), _) => self.list(number),
                (_, Some(product)) => self.product(product),
                _ => StatusCode::NOT_FOUND.into_response(),
            },
        }
    }

    fn sitemap(&self, path: &str) -> Response {
        let entries = |is_first: bool| {
            let products = self.on_sale().into_iter().filter(|product| (*product < FIRST_SITEMAP_END) == is_first);
            products.map(|product| format!("<url><loc>/product/{product}</loc></url>")).collect::<String>()
        };
        let index = |paths: &[&str]| {
            let entries: String = paths.iter().map(|path| format!("<sitemap><loc>{path}</loc></sitemap>")).collect();
            format!("<sitemapindex>{entries}</sitemapindex>")
        };
        let body = match (path, self.disturbance) {
            ("/index.xml", Disturbance::SecondSitemapIsNotInIndex) => index(&["/1.xml"]),
            ("/index.xml", _) => index(&["/1.xml", "/2.xml"]),
            ("/2.xml", Disturbance::SecondSitemapIsMissing) => return StatusCode::NOT_FOUND.into_response(),
            ("/2.xml", Disturbance::SecondSitemapIsEmpty) => "<urlset></urlset>".to_owned(),
            ("/2.xml", Disturbance::SecondSitemapBreaksOff) => "<urlset><url>".to_owned(),
            _ => format!("<urlset>{}</urlset>", entries(path == "/1.xml")),
        };
        let has_error = self.disturbance == Disturbance::SitemapsHaveStatus404;
        let status = if has_error { StatusCode::NOT_FOUND } else { StatusCode::OK };
        (status, [(header::CONTENT_TYPE, "application/xml")], body).into_response()
    }

    fn list(&self, number: usize) -> Response {
        let on_sale = self.on_sale();
        let shown = on_sale.iter().skip((number - 1) * PRODUCTS_PER_PAGE).take(PRODUCTS_PER_PAGE);
        let links: String = shown.map(|product| format!("<a href=/product/{product}>Lamp {product}</a>")).collect();
        let next = format!("/range?page={}", number + 1);
        match (number, self.disturbance) {
            (1, Disturbance::ListIsMissing) | (2, Disturbance::SecondPageIsMissing) => {
                StatusCode::NOT_FOUND.into_response()
            }
            (2, Disturbance::SecondPageFindsNothing) => page("Nothing found", "").into_response(),
            _ if on_sale.len() <= number * PRODUCTS_PER_PAGE => page("Range", &links).into_response(),
            (_, Disturbance::LoadMore) => page("Range", &format!("{links}<button>Load more</button>")).into_response(),
            (_, Disturbance::NextPageOnlyInHeader) => {
                ([(header::LINK, format!("<{next}>; rel=next"))], page("Range", &links)).into_response()
            }
            _ => page("Range", &format!("{links}<a href='{next}'>Next</a>")).into_response(),
        }
    }

    fn product(&self, product: usize) -> Response {
        if self.disturbance == Disturbance::ProductFails(product) {
            return StatusCode::BAD_GATEWAY.into_response();
        }
        let Some(price) = self.prices[product] else { return StatusCode::NOT_FOUND.into_response() };
        if self.disturbance == Disturbance::ProductShowsMaintenance(product) {
            return page("Back soon", "").into_response();
        }

        let name = format!("Lamp {product}");
        let currency = if self.shows_dollars { "USD" } else { "EUR" };
        let offer = json!({"price": price, "priceCurrency": currency, "availability": "InStock"});
        let data = json!({"@type": "Product", "name": name, "sku": format!("L-{product}"), "offers": offer});
        page(&name, &format!("<script type='application/ld+json'>{data}</script>")).into_response()
    }
}

async fn answer(State(shelves): State<Arc<Mutex<Shelves>>>, uri: Uri, headers: HeaderMap) -> Response {
    let mut shelves = shelves.lock().unwrap();
    let response = shelves.respond(uri.path_and_query().unwrap().as_str());
    if !shelves.always_answers_304 || response.status() != StatusCode::OK {
        response
    } else if headers.contains_key(header::IF_MODIFIED_SINCE) {
        StatusCode::NOT_MODIFIED.into_response()
    } else {
        ([(header::LAST_MODIFIED, "Mon, 03 Mar 2025 10:00:00 GMT")], response).into_response()
    }
}

fn page(title: &str, body: &str) -> Html<String> {
    let menu = "<a href='/?shop-currency=USD'>Dollars</a> <a href=/range>Range</a> <a href=/about>About us</a>";
    Html(format!("<title>{title}</title><nav>{menu}</nav><main><h1>{title}</h1>{body}</main>"))
}
