//! `/v1/members` and `/v1/value`: the members of the election and the value that they share, and changes of both.
//!
//! The election replicates one *document*: the members and a value of bytes. On Linux, that value is a `Directory` with the
//! members' addresses and the user's text. Only the leader changes the document, and a change is *committed* when a
//! majority has confirmed it. A member with little storage may have no room for a larger document, and then does not
//! confirm it.

use std::time::Duration;

use axum::{
    Json,
    extract::{
        Path, Query, State,
        rejection::{PathRejection, QueryRejection},
    },
    http::StatusCode,
};
use serde::Deserialize;
use symphony_adapters::{
    driver::{ClusterView, DriverError, VALUE_MAX},
    http::Problem,
};
use symphony_config as config;
use symphony_model::api::{LeaderInfo, MemberInfo, Members};
use symphony_raft::{ChangeError, DocumentVersion, Member, MemberChange, MemberKind, NodeId};
use symphony_service::{
    Routes,
    format::request::{self, JsonBody},
    openapi::{HttpMethod, Operation},
};
use tokio::time::{Instant, sleep};

use super::{
    directory::{Address, AddressBook, Directory, USER_VALUE_MAX, ValueError},
    state::Election,
};

/// Longest wait for a majority. Then the client learns what is missing, and can repeat its request.
const CHANGE_TIME_MAX: Duration = Duration::from_secs(2);
/// Time between two checks of a change that is in progress.
const CHANGE_INTERVAL: Duration = Duration::from_millis(10);

const UNCONFIRMED: &str = "no majority has confirmed the latest change yet; if `symphony status` shows that it is too \
                           large for a member, undo it with `symphony member remove` or `symphony value set`";

/// Query of `PUT /v1/value`.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(super) struct ValueCondition {
    /// The value is refused in any other term.
    term: Option<u64>,
}

/// The purpose of a request. Each treats an unreadable shared value differently.
#[derive(Clone, Copy)]
enum Purpose {
    /// Leaves an unreadable value alone.
    Read,
    /// Fails if the value is unreadable, because the member's address must be written into it.
    SetMember,
    /// Changes only the members.
    RemoveMember,
    /// Replaces a damaged value, but fails if the value has the format of a later release. `is_fenced` says that the
    /// request names a term, and must not take effect in another.
    SetValue { is_fenced: bool },
}

impl Purpose {
    /// Returns whether the request may be meant to undo a change that is too large for a member.
    const fn may_undo(self) -> bool {
        matches!(self, Self::RemoveMember | Self::SetValue { .. })
    }
}

/// Returns the operations of `/v1/members` and `/v1/value`.
pub fn operations() -> Vec<Operation> {
    routes().into_operations()
}

pub(super) fn routes() -> Routes<Election> {
    let at_leader = |operation: Operation| {
        operation
            .fails(409, "The cluster refuses it, for the reason in the response.")
            .fails(421, "This node does not lead. The response names the leader that it knows.")
    };
    let change = |method, path, summary| at_leader(Operation::change::<Members>(method, path, summary));
    let change_member =
        |method, summary| change(method, "/v1/members/{id}", summary).segment::<u16>("id", "Id of the member.");

    Routes::new()
        .route(Operation::get::<Members>("/v1/members", "List the members"), list)
        .route(
            change(HttpMethod::Post, "/v1/members", "Add a member under the next free id").takes::<MemberInfo>(),
            add,
        )
        .route(change_member(HttpMethod::Put, "Add or change a member").takes::<MemberInfo>(), set)
        .route(change_member(HttpMethod::Delete, "Remove a member"), remove)
        .route(at_leader(Operation::get::<String>("/v1/value", "Get the value that the members share")), value)
        .route(
            change(HttpMethod::Put, "/v1/value", "Replace the value that the members share")
                .takes::<String>()
                .query::<ValueCondition>(),
            set_value,
        )
}

/// Returns the members as the HTTP interface shows them.
pub(crate) fn info(view: &ClusterView, book: &AddressBook) -> Members {
    let directory = directory(view, book);
    let mut members = view.status.members.clone();
    members.sort_by_key(|member| member.id);
    let member = |Member { id, kind, priority }: Member| {
        let address = directory.addresses.get(&id.0);
        let peer = view.peers.iter().find(|peer| peer.id == id);
        let (name, joining) = match kind {
            MemberKind::Voter => ("voter", false),
            MemberKind::JoiningVoter => ("voter", true),
            MemberKind::Witness => ("witness", false),
            MemberKind::JoiningWitness => ("witness", true),
            MemberKind::Observer | MemberKind::NonMember => ("observer", false),
        };
        MemberInfo {
            id: id.0,
            kind: name.to_owned(),
            joining,
            priority,
            address: address.map(|address| address.udp.clone()),
            url: address.map(Address::url),
            met: id == view.status.id || view.met.contains(&id),
            answered_ms_ago: peer.and_then(|peer| peer.answered_ago).map(symphony_raft::Duration::as_millis),
        }
    };
    Members {
        node: view.status.id.0,
        cluster: book.node.cluster.clone(),
        origin: view.origin,
        election_timeout_ms: symphony_raft::Duration::from(book.node.election_timeout_min).as_millis(),
        next_id: directory.highest_id.saturating_add(1),
        term: view.status.term,
        leader: view.status.leader.map(|leader| leader.0),
        version: view.status.document.number,
        committed: view.is_committed(),
        members: members.into_iter().map(member).collect(),
    }
}

async fn list(State(election): State<Election>) -> Result<Json<Members>, Problem> {
    let view = election.commander.view().await.map_err(|error| unavailable(&error))?;
    Ok(Json(info(&view, &election.book)))
}

/// Adds a member under the next free id.
async fn add(
    State(election): State<Election>,
    JsonBody(member): JsonBody<MemberInfo>,
) -> Result<Json<Members>, Problem> {
    put_member(&election, None, &member).await
}

/// Adds or changes the member with an id.
async fn set(
    State(election): State<Election>,
    id: Result<Path<u16>, PathRejection>,
    JsonBody(member): JsonBody<MemberInfo>,
) -> Result<Json<Members>, Problem> {
    put_member(&election, Some(member_id(id)?), &member).await
}

/// Removes a member. Succeeds if it is none, so that a client can repeat the request.
async fn remove(
    State(election): State<Election>,
    id: Result<Path<u16>, PathRejection>,
) -> Result<Json<Members>, Problem> {
    let id = member_id(id)?;
    let view = commit(&election, Purpose::RemoveMember, |members, directory| {
        directory.addresses.remove(&id);
        Ok(members.member(id).map(|_| MemberChange::Remove(NodeId(id))))
    });
    Ok(Json(info(&view.await?, &election.book)))
}

/// Returns the committed value. Only a leader with a lease knows it.
async fn value(State(election): State<Election>) -> Result<Json<String>, Problem> {
    let view = commit(&election, Purpose::Read, |_, _| Ok(None)).await?;
    Ok(Json(Directory::decode(&view.status.value).map_err(unreadable)?.value))
}

async fn set_value(
    State(election): State<Election>,
    condition: Result<Query<ValueCondition>, QueryRejection>,
    JsonBody(value): JsonBody<String>,
) -> Result<Json<Members>, Problem> {
    let term = condition.map_err(|rejection| Problem::bad_request(rejection.body_text()))?.term;
    // The hook gets the value in its environment, which cannot hold a zero byte.
    if value.len() > USER_VALUE_MAX || value.contains('\0') {
        let detail = format!("the value has {} bytes; at most {USER_VALUE_MAX} fit, and none may be zero", value.len());
        return Err(Problem::unprocessable(detail));
    }
    let view = commit(&election, Purpose::SetValue { is_fenced: term.is_some() }, |members, directory| {
        if let Some(term) = term.filter(|term| *term != members.term) {
            return Err(format!("the term is {}, not {term}", members.term));
        }
        directory.value.clone_from(&value);
        Ok(None)
    });
    Ok(Json(info(&view.await?, &election.book)))
}

async fn put_member(election: &Election, id: Option<u16>, new: &MemberInfo) -> Result<Json<Members>, Problem> {
    let kind = match new.kind.as_str() {
        "voter" => MemberKind::Voter,
        "witness" => MemberKind::Witness,
        "observer" => MemberKind::Observer,
        kind => return Err(Problem::unprocessable(format!("the kind {kind:?} is not voter, witness or observer"))),
    };
    let udp = new.address.as_deref().unwrap_or_default();
    config::host_and_port(udp).map_err(Problem::unprocessable)?;
    new.url.as_deref().map(config::http_url).transpose().map_err(Problem::unprocessable)?;

    let view = commit(election, Purpose::SetMember, |members, directory| {
        let id = id.or(directory.highest_id.checked_add(1)).ok_or("the highest id is taken: choose an id yourself")?;
        check_address(members, id, udp)?;
        let kept = directory.addresses.get(&id).filter(|_| new.url.is_none()).map(|old| old.moved_to(udp));
        directory.addresses.insert(id, kept.unwrap_or_else(|| election.book.address(udp, new.url.as_deref())));
        directory.highest_id = directory.highest_id.max(id);
        let is_same = members.member(id).is_some_and(|old| old.kind == new.kind && old.priority == new.priority);
        Ok((!is_same).then_some(MemberChange::Set(Member { id: NodeId(id), kind, priority: new.priority })))
    });
    Ok(Json(info(&view.await?, &election.book)))
}

/// Refuses an address for member `id` that would cut a member off.
fn check_address(members: &Members, id: u16, udp: &str) -> Result<(), String> {
    let free = members.next_id;
    for member in &members.members {
        let old = member.id;
        return Err(match member.address.as_deref() {
            Some(address) if old != id && address == udp => {
                format!("node {old} has this address: use `symphony member replace {old} {free} {udp}`")
            }
            Some(address) if old == id && address != udp && members.answers(member) => {
                format!("node {id} runs at {address}: stop it before you move it, or give a new member the id {free}")
            }
            None if members.member(id).is_none() => {
                format!("the address of node {old} is unknown: run `symphony member add {old} HOST:PORT` first")
            }
            _ => continue,
        });
    }
    Ok(())
}

/// Makes the change that `plan` derives from the present document, and returns when it is committed. If `plan` changes
/// nothing, returns when the present document is committed.
async fn commit(
    election: &Election,
    purpose: Purpose,
    plan: impl Fn(&Members, &mut Directory) -> Result<Option<MemberChange>, String>,
) -> Result<ClusterView, Problem> {
    let deadline = Instant::now() + CHANGE_TIME_MAX;
    // The version that this request has written. From then on, the loop only waits until it is committed.
    let mut written: Option<DocumentVersion> = None;
    loop {
        let view = election.commander.view().await.map_err(|error| unavailable(&error))?;
        if written.zip(view.committed).is_some_and(|(own, latest)| latest.term == own.term && latest >= own) {
            return Ok(view);
        }

        let members = info(&view, &election.book);
        let mut obstacle = None;
        if let Some(written) = written {
            if view.status.leader != Some(view.status.id) || view.status.term != written.term.0 {
                return Err(unavailable(&"the leader has changed, so the change may or may not take effect"));
            }
        } else if view.status.leader == Some(view.status.id) {
            let version = view.status.document;
            let before = directory(&view, &election.book);
            let mut after = before.clone();
            let member = plan(&members, &mut after).map_err(conflict)?;
            let writes_value = must_write_value(&view, purpose, member.is_some() || after != before)?;
            // If the document is still not committed after half of the time, try to shrink it: see `is_dispensable`.
            let is_late = Instant::now() + CHANGE_TIME_MAX / 2 >= deadline;
            let clears_value = purpose.may_undo()
                && member.is_none()
                && !writes_value
                && is_late
                && is_dispensable(&view, &election.book, &after);
            let is_change = member.is_some() || writes_value || clears_value;
            if !is_change && view.is_committed() && view.has_lease {
                return Ok(view);
            }

            // An empty change makes a new leader commit the document that it has inherited.
            if is_change || version.term.0 < view.status.term {
                let value = if writes_value { encode(&after, member)? } else { clears_value.then(Vec::new) };
                match election.commander.change(version, member, value.clone()).await {
                    Ok(version) => written = is_change.then_some(version),
                    // The first change writes all addresses, so the value grows. That is refused in a change that also
                    // takes the leader's vote. So write the value alone now, and change the member in a later pass.
                    Err(DriverError::Change(ChangeError::GrowsWhileLeaving)) if is_voter(&view) => {
                        let result = election.commander.change(version, None, value).await;
                        obstacle = result.err().map(|error| error.to_string());
                    }
                    Err(error) => obstacle = retry_or_refuse(error, purpose, deadline)?,
                }
            }
        } else {
            let url = members.leader_url().map(str::to_owned);
            let leader = members.leader.map(|node| LeaderInfo { term: members.term, node, url });
            return Err(Problem::not_leader(members.term, leader.as_ref()));
        }
        if Instant::now() >= deadline {
            return Err(unavailable(&obstacle.as_deref().unwrap_or(UNCONFIRMED)));
        }
        sleep(CHANGE_INTERVAL).await;
    }
}

/// Returns whether a request writes the shared value. Refuses a request that would overwrite an unreadable value.
fn must_write_value(view: &ClusterView, purpose: Purpose, has_changes: bool) -> Result<bool, Problem> {
    Ok(match (Directory::decode(&view.status.value), purpose) {
        (Ok(_), _) => has_changes,
        (Err(_), Purpose::Read | Purpose::RemoveMember) => false,
        (Err(ValueError::Damaged), Purpose::SetValue { .. }) => true,
        (Err(error), Purpose::SetMember | Purpose::SetValue { .. }) => return Err(unreadable(error)),
    })
}

/// Returns an error if a failed change must not be retried. Otherwise returns what to tell the client at the deadline.
fn retry_or_refuse(error: DriverError, purpose: Purpose, deadline: Instant) -> Result<Option<String>, Problem> {
    let DriverError::Change(error) = error else { return Err(unavailable(&error)) };
    match error {
        ChangeError::InProgress { .. } | ChangeError::HandingOver { .. } | ChangeError::NotLeader => {
            Ok(Some(error.to_string()))
        }
        // The next leader can make the change, unless it is only for this term.
        ChangeError::GrowsWhileLeaving if !matches!(purpose, Purpose::SetValue { is_fenced: true }) => {
            Ok(Some(error.to_string()))
        }
        // The member may only have a slow disk.
        ChangeError::MayLackRoom(_) if Instant::now() < deadline => Ok(None),
        // A new leader has not heard from all voters yet.
        ChangeError::NoQuorum if Instant::now() + CHANGE_TIME_MAX / 2 < deadline => Ok(None),
        _ => Err(conflict(error.to_string())),
    }
}

fn is_voter(view: &ClusterView) -> bool {
    view.status.members.iter().any(|member| member.id == view.status.id && member.kind == MemberKind::Voter)
}

/// Returns whether the document is not committed, and its value says nothing that `node.members` does not.
///
/// The first change writes all addresses into the value. If they are too much for a member, only an empty value can
/// undo that change.
fn is_dispensable(view: &ClusterView, book: &AddressBook, directory: &Directory) -> bool {
    let status = &view.status;
    let listed = &book.node.members;
    !view.is_committed()
        && status.document.term.0 == status.term
        && !status.value.is_empty()
        && Directory::decode(&status.value).is_ok()
        && directory.value.is_empty()
        && listed.len() == status.members.len()
        && listed
            .iter()
            .all(|own| directory.addresses.get(&own.id) == Some(&book.address(&own.address, own.url.as_deref())))
}

/// Returns the value that goes with a change; none to keep the present one.
fn encode(directory: &Directory, member: Option<MemberChange>) -> Result<Option<Vec<u8>>, Problem> {
    let value = directory.encode();
    // The addresses in the configuration may never have fitted. That must not keep a dead member in the cluster.
    if value.is_none() && !matches!(member, Some(MemberChange::Remove(_))) {
        return Err(conflict(format!(
            "the addresses of the members and the value need more than {VALUE_MAX} bytes: remove a member, or shorten \
             the value or the host names"
        )));
    }
    Ok(value)
}

fn directory(view: &ClusterView, book: &AddressBook) -> Directory {
    book.directory(view.status.id, view.status.members.iter().copied(), &view.status.value)
}

fn member_id(id: Result<Path<u16>, PathRejection>) -> Result<u16, Problem> {
    id.ok().map(|id| id.0).filter(|id| *id > 0).ok_or_else(|| Problem::bad_request("an id is a number from 1 to 65535"))
}

fn unreadable(error: ValueError) -> Problem {
    match error {
        ValueError::Later(later) => request::refusal(StatusCode::CONFLICT, "the shared value", later),
        ValueError::Damaged => conflict(error.to_string()),
    }
}

fn conflict(detail: String) -> Problem {
    Problem::new(StatusCode::CONFLICT).with_detail(detail)
}

fn unavailable(error: &impl ToString) -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE).with_detail(error.to_string())
}
