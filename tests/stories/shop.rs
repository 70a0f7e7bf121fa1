//! A shop on a loopback address of its own. It notes which products were visited.

use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, Mutex},
};

use axum::{
    Router,
    extract::{Path, State},
    http::StatusCode,
    response::{Html, IntoResponse as _, Redirect, Response},
    routing::get,
};
use tokio::{net::TcpListener, task::JoinHandle};

use crate::page::{self, Fault, Page};

/// Stops when it is dropped.
pub(crate) struct Shop {
    pub(crate) host: String,
    port: u16,
    shelves: Arc<Mutex<Shelves>>,
    server: JoinHandle<()>,
}

#[derive(Default)]
struct Shelves {
    pages: BTreeMap<usize, Page>,
    visited: Vec<usize>,
}

impl Shop {
    pub(crate) async fn start(host: String) -> Self {
        let listener = TcpListener::bind((host.as_str(), 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let shelves = Arc::default();
        let router = Router::new()
            .route("/p/{product}", get(product))
            .route("/p/{product}/", get(product))
            .route("/successor/{product}", get(successor))
            .route("/category", get(async || Html(page::category())))
            .with_state(Arc::clone(&shelves));
        let server = tokio::spawn(async { axum::serve(listener, router).await.unwrap() });
        Self { host, port, shelves, server }
    }

    pub(crate) fn url(&self, product: usize) -> String {
        format!("http://{}:{}/p/{product}", self.host, self.port)
    }

    pub(crate) fn publish(&self, product: usize, page: &Page) {
        self.shelves.lock().unwrap().pages.insert(product, page.clone());
    }

    /// Returns the products that were visited since the last call, each once, in the order of their visits.
    pub(crate) fn take_visited(&self) -> Vec<usize> {
        mem::take(&mut self.shelves.lock().unwrap().visited)
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        self.server.abort();
    }
}

async fn product(State(shelves): State<Arc<Mutex<Shelves>>>, Path(product): Path<usize>) -> Response {
    let mut shelves = shelves.lock().unwrap();
    if !shelves.visited.contains(&product) {
        shelves.visited.push(product);
    }
    let page = &shelves.pages[&product];
    match page.fault {
        Some(Fault::Status(status)) => StatusCode::from_u16(status).unwrap().into_response(),
        Some(Fault::RedirectToCategory) => Redirect::to("/category").into_response(),
        None if page.is_replaced => Redirect::to(&page.final_url()).into_response(),
        None => Html(page.html()).into_response(),
    }
}

async fn successor(State(shelves): State<Arc<Mutex<Shelves>>>, Path(product): Path<usize>) -> Html<String> {
    Html(shelves.lock().unwrap().pages[&product].html())
}
