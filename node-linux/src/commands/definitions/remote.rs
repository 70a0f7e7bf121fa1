//! The API client of `symphony site`, `feed` and `rule`. It retries requests, and follows the leader.

use std::{cell::RefCell, time::Duration};

use symphony_adapters::http::ClientError;
use symphony_client::{DefinitionAction, WebClient};
use symphony_config::Config;
use symphony_model::definition::{DefinitionView, Kind};
use tokio::{
    runtime,
    time::{Instant, sleep},
};

use crate::{
    commands::{
        manager::{self, RequestError},
        node_target::{INTERVAL, NodeTarget},
        server_url::ServerUrl,
    },
    output::{complain, one_line},
};

/// Longest wait for a server's first response.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time after which a command shows what it is waiting for.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// Time after which a command gives up.
const WAIT_MAX: Duration = Duration::from_secs(30);

/// Reads and changes the definitions of one kind: sites, feeds or rules.
pub(super) struct DefinitionClient {
    pub(super) kind: Kind,
    client: WebClient,
    /// Base URL of the server that was found.
    url: String,
    /// Base URL of the leader that a node has named. Requests go there while it is set.
    leader: RefCell<Option<String>>,
}

impl DefinitionClient {
    /// Finds a node, or else a manager on this machine.
    pub(super) async fn connect(kind: Kind, node: &NodeTarget, config: &Config) -> Result<Self, RequestError> {
        let (found, no_node) = match node.connect(config).await {
            Err(error @ RequestError::NoNode(_)) => (manager::client(node.url.as_ref(), config)?, Some(error)),
            found => (found?, None),
        };
        let (client, url) = found;
        let remote = Self::new(kind, client, url);
        // A wrong URL fails at once.
        match remote.client.get_status(&format!("{}/healthz", remote.url), PROBE_TIMEOUT).await {
            Ok(_) => Ok(remote),
            Err(error) => Err(no_node.unwrap_or_else(|| RequestError::at(&remote.url)(error))),
        }
    }

    fn new(kind: Kind, client: WebClient, url: String) -> Self {
        Self { kind, client, url, leader: RefCell::default() }
    }

    /// Returns all definitions, by name.
    pub(super) async fn all(&self) -> Result<Vec<DefinitionView>, RequestError> {
        let mut all = Vec::new();
        let mut next = Some(String::new());
        while let Some(cursor) = next {
            let page =
                self.with_retries(async |url| self.client.definitions(url, self.kind, ("cursor", &cursor)).await);
            let page = page.await.map_err(|error| self.explain(error))?;
            all.extend(page.rows);
            next = page.next;
        }
        Ok(all)
    }

    /// Returns the sites that start on a host.
    pub(super) async fn sites_on_host(&self, host: &str) -> Result<Vec<DefinitionView>, RequestError> {
        let page = self.with_retries(async |url| self.client.definitions(url, self.kind, ("host", host)).await).await;
        page.map(|page| page.rows).map_err(|error| self.explain(error))
    }

    /// Returns the definition of this name, if there is one.
    pub(super) async fn find(&self, name: &str) -> Result<Option<DefinitionView>, RequestError> {
        match self.try_send(name, DefinitionAction::Get).await {
            Err(ClientError::Refused { status: 404, .. }) => Ok(None),
            found => found.map(Some).map_err(|error| self.explain(error)),
        }
    }

    pub(super) async fn send(&self, name: &str, action: DefinitionAction<'_>) -> Result<DefinitionView, RequestError> {
        // In a URL, these names would lead to another route.
        if matches!(name, "" | "." | "..") {
            return Err(RequestError::Refused(format!("{name:?} is not a name")));
        }
        self.try_send(name, action).await.map_err(|error| self.explain(error))
    }

    async fn try_send(&self, name: &str, action: DefinitionAction<'_>) -> Result<DefinitionView, ClientError> {
        self.with_retries(async |url| self.client.definition(url, (self.kind, name), action).await).await
    }

    /// Repeats a request after a temporary error, at the leader if a node names it.
    async fn with_retries<T>(&self, request: impl AsyncFn(&str) -> Result<T, ClientError>) -> Result<T, ClientError> {
        let began = Instant::now();
        let mut has_reported = false;
        loop {
            let url = self.leader.borrow().clone().unwrap_or_else(|| self.url.clone());
            let (leader, error) = match request(&url).await {
                Err(ClientError::NotLeader { term, leader }) => {
                    (leader.clone().and_then(|it| it.url), ClientError::NotLeader { term, leader })
                }
                Err(error @ ClientError::Unavailable(_)) => (None, error),
                result => return result,
            };
            self.leader.replace(leader);
            if began.elapsed() >= WAIT_MAX {
                return Err(error);
            }
            if began.elapsed() >= SILENCE_MAX && !std::mem::replace(&mut has_reported, true) {
                complain(format_args!("waiting: {}", one_line(&error.to_string())));
            }
            sleep(INTERVAL).await;
        }
    }

    fn explain(&self, error: ClientError) -> RequestError {
        let ClientError::Refused { status: status @ (404 | 409 | 412 | 422), problem } = &error else {
            return RequestError::at(&self.url)(error);
        };
        RequestError::Refused(match &problem.detail {
            Some(detail) if *status != 404 || detail.contains(self.kind.name()) => one_line(detail),
            _ => format!("{} has no {}s: name a web node or a manager", self.url, self.kind.name()),
        })
    }
}

/// Returns the definitions that a manager knows; none if it does not answer at once.
pub(in crate::commands) fn stored(kind: Kind, url: Option<&ServerUrl>, config: &Config) -> Vec<DefinitionView> {
    let read = async {
        let (client, url) = manager::client(url, config).ok()?;
        let remote = DefinitionClient::new(kind, client, url);
        // One request without retries comes first, because `all` would wait 30 s for a manager that is not there.
        remote.client.definitions(&remote.url, kind, ("cursor", "")).await.ok()?;
        remote.all().await.ok()
    };
    let runtime = runtime::Builder::new_current_thread().enable_all().build().ok();
    runtime.and_then(|runtime| runtime.block_on(read)).unwrap_or_default()
}
