//! Declares each route once, for both the router and the OpenAPI document.
//!
//! ```text
//! Routes::new()
//!     .route(Operation::get::<Page<Item>>("/v1/items", "List items"), list)
//!     .route(Operation::change::<Item>(HttpMethod::Post, "/v1/items", "Store an item"), store)
//! ```

use std::collections::BTreeSet;

use axum::{
    Router,
    handler::Handler,
    routing::{MethodFilter, on},
};

use crate::openapi::{HttpMethod, Operation};

/// Handlers that need the state `S`, with the descriptions of their operations.
#[must_use]
pub struct Routes<S = ()> {
    router: Router<S>,
    operations: Vec<Operation>,
    paths: BTreeSet<String>,
}

impl<S: Clone + Send + Sync + 'static> Routes<S> {
    /// Returns an empty set of routes.
    pub fn new() -> Self {
        Self { router: Router::new(), operations: Vec::new(), paths: BTreeSet::new() }
    }

    /// Serves the method and the path of `operation` with `handler`.
    pub fn route<T: 'static>(mut self, operation: Operation, handler: impl Handler<T, S>) -> Self {
        let method = match operation.method {
            HttpMethod::Get => MethodFilter::GET,
            HttpMethod::Post => MethodFilter::POST,
            HttpMethod::Put => MethodFilter::PUT,
            HttpMethod::Patch => MethodFilter::PATCH,
            HttpMethod::Delete => MethodFilter::DELETE,
            HttpMethod::Options => MethodFilter::OPTIONS,
        };
        self.router = self.router.route(&operation.path, on(method, handler));
        self.paths.insert(operation.path.clone());
        self.operations.push(operation);
        self
    }

    /// Adds all routes of `other`.
    pub fn merge(mut self, other: Self) -> Self {
        self.router = self.router.merge(other.router);
        self.operations.extend(other.operations);
        self.paths.extend(other.paths);
        self
    }

    /// Adds operations to the document only. Another router serves them, because their handlers need another state.
    pub fn also_document(mut self, operations: Vec<Operation>) -> Self {
        self.operations.extend(operations);
        self
    }

    /// Changes the router of the routes so far, for example to add a layer.
    pub fn map_router(mut self, change: impl FnOnce(Router<S>) -> Router<S>) -> Self {
        self.router = change(self.router);
        self
    }

    /// Changes each operation so far, for example to add a response that all of them have.
    pub fn map_operations(mut self, change: impl FnMut(Operation) -> Operation) -> Self {
        self.operations = self.operations.into_iter().map(change).collect();
        self
    }

    /// Returns each path that has a handler here.
    pub fn paths(&self) -> &BTreeSet<String> {
        &self.paths
    }

    /// Returns the router. It checks no token: the caller adds that layer.
    pub fn into_router(self) -> Router<S> {
        self.router
    }

    /// Returns the operations for the OpenAPI document.
    pub fn into_operations(self) -> Vec<Operation> {
        self.operations
    }
}

impl<S: Clone + Send + Sync + 'static> Default for Routes<S> {
    fn default() -> Self {
        Self::new()
    }
}
