//! The demonstration shop behind a gate, so that a test need not outrun the scraper.

use std::{sync::Arc, time::Duration};

use axum::{
    Router,
    http::{HeaderMap, Uri},
};
use symphony_config as config;
use symphony_shop as shop;
use tokio::{net::TcpListener, sync::Semaphore};
use tokio_util::{
    sync::{CancellationToken, DropGuard},
    task::AbortOnDropHandle,
};

use crate::{servers::serve_router, symphony::Visitor};

/// A shop with constant prices. It serves half of its product pages, and holds the requests for the rest.
#[derive(Debug)]
pub struct HeldShop {
    /// Its base URL.
    pub url: String,
    pages_left: Arc<Semaphore>,
    _gate: AbortOnDropHandle<()>,
    _shop: DropGuard,
}

impl HeldShop {
    /// Starts a shop with this many products.
    pub async fn start(products: usize) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let price_change_every = Duration::from_secs(24 * 3600);
        let settings = config::Shop { products, price_change_every, ..config::Shop::default() };
        let shutdown = CancellationToken::new();
        tokio::spawn(shop::serve(listener, settings, shutdown.clone()));

        let pages_left = Arc::new(Semaphore::new(products / 2));
        let permits = Arc::clone(&pages_left);
        let visitor = Visitor::new();
        let forward = async move |uri: Uri, headers: HeaderMap| {
            // A closed semaphore lets every request pass.
            if uri.path().starts_with("/product/")
                && let Ok(permit) = permits.acquire().await
            {
                permit.forget();
            }
            let request = visitor.client().get(format!("http://{address}{uri}")).headers(headers);
            let response = request.send().await.expect("a response of the shop");
            (response.status(), response.headers().clone(), response.bytes().await.expect("a page"))
        };
        let (url, gate) = serve_router(Router::new().fallback(forward)).await;
        Self { url, pages_left, _gate: gate, _shop: shutdown.drop_guard() }
    }

    /// Serves the second half.
    pub fn release(&self) {
        self.pages_left.close();
    }
}
