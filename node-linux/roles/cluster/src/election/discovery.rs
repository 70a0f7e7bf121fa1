//! A node without state asks the others in `node.members` whether their cluster runs already.

use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

use futures_util::future::join_all;
use symphony_adapters::http::ClientError;
use symphony_client::WebClient;
use symphony_config as config;
use symphony_model::api::Members;

use super::{directory::AddressBook, first_members, origin_of};

/// Longest wait for a member. A first start takes this long if a firewall drops the request, or a machine is off.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);
/// The same with `node.address`. Such a node runs in a container, whose network may be slow to come up.
const RESPONSE_TIMEOUT_WITH_ADDRESS: Duration = Duration::from_secs(3);

/// Asks the other members, and returns whether a node that will serve HTTP at `listen` may found its cluster.
///
/// Call it before that socket is open: then nodes that start together do not wait for each other's responses. If it
/// returns false, [`super::launch`] decides.
pub async fn may_found(config: &config::Config, listen: SocketAddr) -> bool {
    let node = &config.node;
    if node.may_join() || node.state.exists() {
        return false;
    }
    if node.members.len() < 2 {
        return true;
    }

    let Some(client) = config.tls.client().ok().and_then(|tls| WebClient::new(&tls, config.api.bearer().ok()).ok())
    else {
        return false;
    };
    let book = AddressBook::new(node, config.tls.scheme(), listen.port(), None);
    let mut discovery = Discovery::new(&book, &client);
    discovery.ask().await;
    discovery.founder_id().is_some()
}

/// The latest response of each member.
pub(super) struct Discovery<'a> {
    book: &'a AddressBook,
    client: WebClient,
    /// The origin of a cluster that is founded with `node.members`.
    origin: Option<u32>,
    /// By base URL.
    responses: BTreeMap<String, Members>,
}

impl<'a> Discovery<'a> {
    pub(super) fn new(book: &'a AddressBook, client: &WebClient) -> Self {
        let origin = origin_of(&first_members(&book.node));
        Self { book, client: client.clone(), origin, responses: BTreeMap::new() }
    }

    /// Asks all others. One that does not answer may be down, still starting, or a board. Its earlier response stays.
    pub(super) async fn ask(&mut self) {
        let book = self.book;
        let client = &self.client;
        let has_address = book.node.address.is_some();
        let timeout = if has_address { RESPONSE_TIMEOUT_WITH_ADDRESS } else { RESPONSE_TIMEOUT };
        let asked = book.listed_others().map(|(member, url)| async move {
            let mut response = client.without_token().get_json::<Members>(&url, "/v1/members", timeout).await;
            // A node that is private, or does not know its host name, answers only with the token.
            if matches!(response, Err(ClientError::Refused { status: 401 | 403, .. })) {
                response = client.get_json(&url, "/v1/members", timeout).await;
            }

            match response {
                Ok(response) => {
                    // The URL may be a guess that reaches an unrelated node, whose response must not keep this node from
                    // founding. With `node.address`, every response counts, whatever its cluster and id, and so can object.
                    let counts =
                        has_address || is_from(&response, &book.node.cluster, member.id, Some(&member.address));
                    return counts.then_some((url, response));
                }
                Err(error @ ClientError::Refused { status: 401 | 403, .. }) => {
                    tracing::warn!(url, "cannot ask a member whether its cluster runs already: {error}");
                }
                Err(error) => tracing::debug!(url, %error, "a member does not answer"),
            }
            None
        });
        self.responses.extend(join_all(asked).await.into_iter().flatten());
    }

    /// Returns this node's id if it is one of the first members of its cluster, or none if it must join.
    pub(super) fn founder_id(&self) -> Option<u16> {
        let node = &self.book.node;
        let id = if node.members.is_empty() { node.id } else { self.book.node.listed_self()?.id };
        self.objections().is_empty().then_some(id)
    }

    /// Returns the base URL and the response of each member that keeps this node from founding, the latest term first.
    ///
    /// A member objects if its cluster began with other members, or does not list this node.
    ///
    /// A first member that has lost its state file looks like one that has never run. With `node.address`, a member
    /// that has met the former incarnation objects too, so this node joins and replaces its former self. Without
    /// `node.address`, the handshake finds out, and the node retires.
    pub(super) fn objections(&self) -> Vec<(&String, &Members)> {
        let replaces_itself = self.book.node.address.is_some();
        let objects = |response: &Members| {
            let own = self.book.node.listed_self().and_then(|own| response.member(own.id));
            // The origin 0 means that the member is still joining, and has no origin yet.
            let has_other_origin = response.origin != 0 && self.origin.is_some_and(|origin| origin != response.origin);
            has_other_origin || own.is_none_or(|own| own.met && replaces_itself)
        };
        let mut objections: Vec<_> = self.responses.iter().filter(|(_, response)| objects(response)).collect();
        objections.sort_by_key(|(_, response)| std::cmp::Reverse(response.term));
        objections
    }
}

/// Returns whether a response comes from the machine of the member with this id and address.
///
/// The member's URL may be only a guess, so another node may have answered. The member's machine may also run a node with a new
/// id. So a node of this cluster is ruled out only if it has another id and reports another address for itself. One that
/// reports no address cannot be ruled out.
pub(super) fn is_from(response: &Members, cluster: &str, id: u16, address: Option<&str>) -> bool {
    let theirs = response.member(response.node).and_then(|member| member.address.as_deref());
    response.cluster == cluster && (response.node == id || theirs.is_none() || theirs == address)
}
