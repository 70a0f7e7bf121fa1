//! The page `/app/watchlist`: what got cheaper, what is near its target, and what is broken.

use std::{collections::BTreeSet, sync::Arc};

use axum::{
    Extension,
    extract::{Query, State},
    http::HeaderMap,
};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_model::health::Health;
use symphony_prices_model::watchlist::{Order, ProductView, Show};
use symphony_prices_store::Prices as _;
use symphony_routes::access::session::Session;
use symphony_store::DatabaseError;
use symphony_web::{
    WebState,
    ui::{
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        widgets::{list, value},
    },
};

use super::{
    actions::{self, PATH},
    done::DoneQuery,
    row,
};
use crate::{
    api::watchlist::WatchlistQuery,
    watchlist::{self, Products},
};

/// The parts of the list, each with its label and the class of its number.
const PARTS: [(Show, &str, &str); 4] = [
    (Show::All, "All", "plain"),
    (Show::Deals, "Deals", "good"),
    (Show::Near, "Near target", "wait"),
    (Show::Problems, "Problems", "bad"),
];

/// The orders of the list, each with its label.
const ORDERS: [(Order, &str); 8] = [
    (Order::Deals, "Deals first"),
    (Order::Title, "By title"),
    (Order::Shop, "By shop"),
    (Order::Price, "Lowest price"),
    (Order::PriceDescending, "Highest price"),
    (Order::Change, "Largest fall"),
    (Order::Target, "Nearest to target"),
    (Order::Changed, "Latest change"),
];

/// Query of the URL. Unknown parameters are ignored, because links from other sites may add some.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct ListQuery {
    show: Show,
    shop: Option<String>,
    tag: Option<String>,
    search: Option<String>,
    sort: Order,
    cursor: Option<String>,
    /// Whether all rows are ticked. A link can do that without a script.
    select_all: bool,
}

/// `GET /app/watchlist`.
pub(crate) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    headers: HeaderMap,
    Query(query): Query<ListQuery>,
    Query(done): Query<DoneQuery>,
) -> Page {
    let [shop, tag, search, cursor] = [query.shop, query.tag, query.search, query.cursor].map(list::filled);
    let ListQuery { show, sort, select_all, .. } = query;
    let query = WatchlistQuery { show, shop, tag, search, sort, cursor, best: true, limit: None };
    let csrf = Session::from_headers(&web.bearer, &headers).map(|session| session.csrf_field());

    let (frame, content) =
        tokio::join!(frames.read(Section::Start), Box::pin(content(&web, &query, csrf.as_ref(), select_all, done)));
    match content {
        Ok(Content { main, reloads }) => {
            Page { reloads, is_personal: csrf.is_some(), ..Page::ok(layout::page(&frame, "Watchlist", &main)) }
        }
        Err(error) => Page::database_error(&frame, &error),
    }
}

struct Content {
    main: Markup,
    reloads: bool,
}

async fn content(
    web: &WebState,
    query: &WatchlistQuery,
    csrf: Option<&Markup>,
    select_all: bool,
    done: DoneQuery,
) -> Result<Content, DatabaseError> {
    let products = watchlist::all(web).await?;
    let now_ms = products.now_ms;
    let is_empty = products.views.is_empty();
    let filters = html! { div.filters { (parts(query, &products)) (filter_form(query, &products.views)) } };

    let page = query.page(&web.database, products).await?;
    let names: Vec<_> = page.rows.iter().map(|product| product.name.as_str()).collect();
    let steps = web.database.prices().latest_product_steps(&names, row::STEPS_DRAWN).await?;
    let table = row::table(&page.rows, &steps, csrf.map(|_| select_all), now_ms);
    let parameters = || query.parameters().into_iter().chain(query.cursor.as_deref().map(|it| ("cursor", it)));
    let own_url = list::url(PATH, parameters());
    let has_pages = query.cursor.is_some() || page.next.is_some();
    let is_check_pending =
        page.rows.iter().any(|product| product.is_check_pending && product.health != Health::Overdue);

    let main = html! {
        div.heading.compact { h1 { "Watchlist" } a.button href="/app/add" { "Add a product" } }
        (done.notice(is_check_pending))
        @if !is_empty { (filters) }
        @if is_empty {
            div.notice { h2 { "No products yet" } p { "Paste the address of a product, and hear when it gets cheaper." } }
        } @else if page.rows.is_empty() {
            div.notice { h2 { (nothing(query.show)) } p { a.button href=(PATH) { "All products" } } }
        } @else if let Some(csrf) = csrf {
            p.select-all {
                @if select_all {
                    a href=(own_url) { "Select none" }
                } @else {
                    a href=(list::url(PATH, parameters().chain([("select_all", "true")]))) {
                        "Select all" @if has_pages { " on this page" }
                    }
                }
            }
            (actions::list_form(csrf, &own_url, &table))
        } @else {
            (table)
            p.legend { a href=(list::url("/app/login", [("next", own_url.as_str())])) { "Log in" } " to check, pause, tag or remove products." }
        }
        @if has_pages {
            (list::pages(PATH, &query.parameters(), query.cursor.is_none(), page.next.as_deref()))
        }
    };
    Ok(Content { main, reloads: is_check_pending && done.awaits_check() })
}

/// Returns a link to each part of the list, with the number of its products.
fn parts(query: &WatchlistQuery, products: &Products) -> Markup {
    let filter = query.filter();
    let chosen: Vec<_> = products.views.iter().filter(|product| filter.has(product)).collect();
    html! {
        nav.parts aria-label="Parts of the watchlist" {
            @for (show, label, tone) in PARTS {
                @let count = chosen.iter().filter(|product| show.has(product)).count();
                @let url = list::url(PATH, WatchlistQuery { show, ..query.clone() }.parameters());
                a href=(url) aria-current=[(show == query.show).then_some("true")] {
                    (label) " " b.(if count > 0 { tone } else { "plain" }) { (value::count(count as u64)) }
                }
            }
        }
    }
}

fn filter_form(query: &WatchlistQuery, products: &[Arc<ProductView>]) -> Markup {
    let shops: BTreeSet<_> = products.iter().map(|product| &product.shop).chain(&query.shop).collect();
    let tags: BTreeSet<_> = products.iter().flat_map(|product| &product.tags).chain(&query.tag).collect();
    let choice = |name: &str, values: &BTreeSet<&String>, chosen: Option<&String>| {
        html! {
            select name=(name) aria-label=(value::capitalized(name)) {
                option value="" { (value::capitalized(name)) }
                @for value in values { option value=(value) selected[chosen == Some(value)] { (value) } }
            }
        }
    };
    html! {
        form role="search" action=(PATH) method="get" {
            input type="hidden" name="show" value=(query.show.name());
            input type="search" name="search" value=[&query.search] placeholder="Search" aria-label="Search" maxlength="200";
            (choice("shop", &shops, query.shop.as_ref()))
            @if !tags.is_empty() { (choice("tag", &tags, query.tag.as_ref())) }
            select name="sort" aria-label="Sort" {
                @for (order, label) in ORDERS { option value=(order.name()) selected[order == query.sort] { (label) } }
            }
            button.small { "Show" }
        }
    }
}

fn nothing(show: Show) -> &'static str {
    match show {
        Show::All => "Nothing matches",
        Show::Deals => "No deal at present",
        Show::Near => "Nothing is near its target",
        Show::Problems => "No product has a problem",
    }
}
