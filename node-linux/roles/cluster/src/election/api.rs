//! `/v1/election`: the state of the election on this node, and commands of operators.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::{Query, Request, State},
    http::StatusCode,
    middleware::{self, Next},
    response::Response,
};
use serde::{Deserialize, Serialize};
use symphony_adapters::{
    driver::{Commander, DriverError, Status},
    http::{Bearer, Problem, require_token_to_change},
};
use symphony_raft::{Command, NodeId};
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use tokio::sync::watch;

use super::{directory::AddressBook, members, state::Election};

/// Response to `GET /v1/election`.
#[derive(Debug, Serialize, schemars::JsonSchema)]
struct View {
    /// Id of this node.
    id: u16,
    /// Its role in the election, such as `leader` or `follower`.
    role: String,
    /// The latest term that it knows.
    term: u64,
    /// Id of the leader of that term.
    leader: Option<u16>,
    /// Why the node has its role, in words.
    reason: String,
}

/// Query of `POST /v1/election/transfer`.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
struct Successor {
    /// Id of the next leader. By default, the best peer.
    to: Option<u16>,
}

/// Returns the operations of `/v1/election`.
pub fn operations() -> Vec<Operation> {
    routes().into_operations()
}

fn routes() -> Routes<Election> {
    let command = |path, summary| {
        Operation::new(HttpMethod::Post, path, summary)
            .needs_token()
            .responds(202, "The node has accepted the command.")
            .fails(409, "The node cannot do that now.")
    };
    let pause = async |state| send_command(state, Command::Pause).await;
    let resume = async |state| send_command(state, Command::Resume).await;

    Routes::new()
        .route(Operation::get::<View>("/v1/election", "Get the election as this node sees it"), show)
        .route(command("/v1/election/transfer", "Begin to hand the leadership over").query::<Successor>(), transfer)
        .route(command("/v1/election/pause", "Keep this node from leading"), pause)
        .route(command("/v1/election/resume", "Let this node lead again"), resume)
}

/// Returns the routes. Those that change something need the token.
pub(crate) fn router(
    commander: Commander,
    status: watch::Receiver<Status>,
    book: AddressBook,
    bearer: Option<Bearer>,
) -> Router {
    let routes = routes().merge(members::routes()).into_router();
    let routes = match bearer {
        Some(bearer) => require_token_to_change(routes, bearer),
        None => routes.route_layer(middleware::from_fn(refuse_changes)),
    };
    routes.with_state(Election { commander, status, book: Arc::new(book) })
}

/// Lets a node without a token answer questions, because others find the leader through it.
async fn refuse_changes(request: Request, next: Next) -> Result<Response, Problem> {
    if request.method().is_safe() {
        return Ok(next.run(request).await);
    }
    let detail = "this node has no api.token, so it accepts no changes: give the token to every node that can lead";
    Err(Problem::new(StatusCode::FORBIDDEN).with_detail(detail))
}

async fn show(State(election): State<Election>) -> Json<View> {
    let status = election.status.borrow();
    Json(View {
        id: status.id.0,
        role: status.role.to_string(),
        term: status.term,
        leader: status.leader.map(|leader| leader.0),
        reason: status.reason.clone(),
    })
}

async fn transfer(state: State<Election>, Query(Successor { to }): Query<Successor>) -> Result<StatusCode, Problem> {
    send_command(state, Command::Transfer(to.map(NodeId))).await
}

/// Passes a command to the node, and answers 202 without waiting for the outcome. `GET /v1/election` shows that.
async fn send_command(State(election): State<Election>, command: Command) -> Result<StatusCode, Problem> {
    let result = match command {
        Command::Pause | Command::Resume => election.commander.set_paused(command == Command::Pause).await,
        _ => election.commander.command(command).await,
    };
    result.map(|()| StatusCode::ACCEPTED).map_err(|error| {
        let status = match error {
            DriverError::Command(_) => StatusCode::CONFLICT,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        Problem::new(status).with_detail(error.to_string())
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::Value;
    use symphony_adapters::{driver::Driver, http, store::Store, tls::Tls, udp};
    use symphony_raft::{ClusterId, Config, Key, KeyRing, Member, Timing};
    use symphony_test_support::{in_time, until};
    use tokio::net::TcpListener;
    use tokio_util::sync::CancellationToken;

    use super::*;

    const TOKEN: &str = "token-of-the-tests";

    /// Long enough that a leader survives when the machine pauses for half a second.
    const TIMING: Timing = Timing {
        heartbeat_interval: symphony_raft::Duration::from_millis(100),
        election_timeout_min: symphony_raft::Duration::from_millis(1000),
        election_timeout_max: symphony_raft::Duration::from_millis(2000),
        ..Timing::LOCAL
    };

    /// A node with a real socket, state file and HTTP interface.
    struct ApiNode {
        driver: Driver,
        url: String,
        client: reqwest::Client,
    }

    impl ApiNode {
        async fn ask(&self, command: &str, token: Option<&str>) -> u16 {
            let request = self.client.post(format!("{}/v1/election/{command}", self.url));
            let request = token.into_iter().fold(request, reqwest::RequestBuilder::bearer_auth);
            request.send().await.unwrap().status().as_u16()
        }

        async fn view(&self) -> Value {
            self.client.get(format!("{}/v1/election", self.url)).send().await.unwrap().json().await.unwrap()
        }
    }

    async fn cluster(folder: &std::path::Path) -> BTreeMap<u64, ApiNode> {
        let mut sockets = BTreeMap::new();
        for id in 1..=3 {
            sockets.insert(id, udp::bind("127.0.0.1:0".parse().unwrap()).await.unwrap());
        }
        let name =
            |(id, socket): (&u16, &tokio::net::UdpSocket)| (NodeId(*id), socket.local_addr().unwrap().to_string());
        let names: BTreeMap<_, _> = sockets.iter().map(name).collect();
        let mut nodes = BTreeMap::new();
        for (id, socket) in sockets {
            let keys = KeyRing::new(Key::new(1, [1; 32]));
            let members = [1, 2, 3].map(Member::voter);
            let config = Config::new(ClusterId([9; 16]), NodeId(id), &members, TIMING, keys, 1).unwrap();
            let store = Store::open(&folder.join(format!("{id}.state"))).unwrap();
            let driver = Driver::start_with_names(config, store, socket, watch::channel(names.clone()).1).unwrap();
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let url = format!("http://{}", listener.local_addr().unwrap());
            let book = AddressBook::new(&symphony_config::Node::default(), "http", 0, None);
            let router = router(driver.commander(), driver.status(), book, Bearer::new(TOKEN).ok());
            tokio::spawn(http::serve(listener, router, CancellationToken::new()));
            // Installs the provider of TLS that every client needs.
            symphony_client::WebClient::new(&Tls::new(None).unwrap(), Some(Bearer::new(TOKEN).unwrap())).unwrap();
            let client = reqwest::Client::builder().no_proxy().build().unwrap();
            nodes.insert(u64::from(id), ApiNode { driver, url, client });
        }
        nodes
    }

    /// A leader that all nodes report over HTTP.
    #[derive(Clone, Copy)]
    struct Leader {
        id: u64,
        term: u64,
    }

    async fn agreed_leader(nodes: &BTreeMap<u64, ApiNode>) -> Option<Leader> {
        let mut views = BTreeMap::new();
        for (id, node) in nodes {
            views.insert(*id, node.view().await);
        }
        let id = views[&1]["leader"].as_u64()?;
        let term = views[&1]["term"].as_u64()?;
        if !views.values().all(|view| view["leader"] == id && view["term"] == term) {
            return None;
        }
        assert!(views[&id]["id"] == id && views[&id]["role"] == "leader", "{views:?}");
        Some(Leader { id, term })
    }

    /// Moves the leadership to node `to`. Repeats the command, because a successor must have answered the leader first.
    async fn transfer_to(nodes: &BTreeMap<u64, ApiNode>, to: u64) {
        until("the transfer", async || {
            let leader = agreed_leader(nodes).await?;
            if leader.id == to {
                return Some(());
            }
            let status = nodes[&leader.id].ask(&format!("transfer?to={to}"), Some(TOKEN)).await;
            assert!([202, 409].contains(&status), "{status}");
            None
        })
        .await;
    }

    /// Asks a follower to hand over, and returns the status. Asks again if an election may have made it the leader.
    async fn transfer_by_a_follower(nodes: &BTreeMap<u64, ApiNode>) -> u16 {
        until("a request without an election", async || {
            let leader = agreed_leader(nodes).await?;
            let follower = &nodes[&(leader.id % 3 + 1)];
            let status = follower.ask("transfer", Some(TOKEN)).await;
            (follower.view().await["term"] == leader.term).then_some(status)
        })
        .await
    }

    /// The first change makes the value longer, which a leader must not do as it leaves.
    #[tokio::test(flavor = "multi_thread")]
    async fn the_first_change_can_remove_the_leader() {
        let folder = tempfile::tempdir().unwrap();
        let nodes = cluster(folder.path()).await;
        let first = until("a leader", || agreed_leader(&nodes)).await.id;

        let mut status = nodes[&(first % 3 + 1)].driver.status();
        until("the removal of the leader", async || {
            for node in nodes.values() {
                node.client.delete(format!("{}/v1/members/{first}", node.url)).bearer_auth(TOKEN).send().await.unwrap();
            }
            status.borrow().members.len() < 3
        })
        .await;

        let has_successor = status.wait_for(|status| status.leader.is_some_and(|id| u64::from(id.0) != first));
        assert!(!in_time(has_successor).await.unwrap().unwrap().value.is_empty());
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_operator_moves_the_leadership_with_the_token_alone() {
        let folder = tempfile::tempdir().unwrap();
        let nodes = cluster(folder.path()).await;
        let first = until("a leader", || agreed_leader(&nodes)).await.id;
        for command in ["transfer", "pause", "resume"] {
            assert_eq!(nodes[&first].ask(command, None).await, 401);
            assert_eq!(nodes[&first].ask(command, Some("another-token-of-16")).await, 401);
        }
        assert_eq!(transfer_by_a_follower(&nodes).await, 409, "it does not lead");
        assert_eq!(nodes[&first].ask("transfer?to=me", Some(TOKEN)).await, 400);
        let second = first % 3 + 1;
        transfer_to(&nodes, second).await;

        assert_eq!(nodes[&second].ask("pause", Some(TOKEN)).await, 202);
        let third = until("a successor", async || agreed_leader(&nodes).await.filter(|it| it.id != second)).await.id;
        let refused = nodes[&third].ask(&format!("transfer?to={second}"), Some(TOKEN)).await;
        assert_eq!(refused, 409, "it does not campaign");
        assert_eq!(nodes[&second].ask("resume", Some(TOKEN)).await, 202);
        transfer_to(&nodes, second).await;
        for node in nodes.into_values() {
            node.driver.stop().await.unwrap();
        }
    }
}
