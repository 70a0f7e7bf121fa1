//! Chooses a board's node id. A board keeps its id until its state is erased, and never gets another node's id.
//!
//! The board's `status` tells its `state` and its `id`. Once it has met a cluster, it also tells that cluster's `origin`,
//! a digest that differs between clusters.
//!
//! - A board that is erased, or is about to be, gets the next free id. If a witness or an observer is listed at its
//!   address and has never been met, the board gets that member's id instead.
//! - A board with a saved state keeps its id. It is refused if the state is from another cluster, or if the id has gone
//!   to another node.

use symphony_model::api::{MemberInfo, Members};
use thiserror::Error;

use super::console::Status;

#[derive(Debug, PartialEq, Eq, Error)]
pub(super) enum IdentityError {
    #[error("node {0} has this address; if it is dead or to be erased, run `symphony member remove {0}` first")]
    AddressTaken(u16),
    #[error("the board is node {0} of this cluster: run `symphony member remove {0}` before you erase it")]
    StillMember(u16),
    #[error("the board has the state of another cluster, or of another node {0}: use --erase")]
    Foreign(u16),
    #[error("the board's node has retired, or its flash holds other data: use --erase")]
    Unusable,
    #[error("a later firmware has written the board's state: flash that version again")]
    Later,
    #[error("the board has a state of release 0.0, which names no id: give it the address that it has as a member")]
    UnknownId,
}

/// Returns the member that a board at `address` will be.
pub(super) fn choose(
    status: &Status,
    members: &Members,
    address: &str,
    erases: bool,
) -> Result<MemberInfo, IdentityError> {
    let at_address = members.member_at(address);
    let is_foreign = status.get("origin").is_some_and(|origin: u32| origin != members.origin);
    let known = status.get("id").and_then(|id| members.member(id)).filter(|_| !is_foreign);
    // The member with the board's id is this board if the board has met the cluster. Before that, the id may have gone to
    // another node, so the member must have the board's new or present address.
    let own = known.filter(|member| {
        status.get::<u32>("origin").is_some() || at_address == Some(member) || member.address == status.get("address")
    });
    let id = match (status.get::<String>("state").as_deref(), own) {
        (_, Some(own)) if erases => return Err(IdentityError::StillMember(own.id)),
        (state, _) if erases || state == Some("erased") => match at_address {
            // It is listed among the first members, or was added by hand.
            Some(listed) if !listed.met && listed.id != members.node && listed.kind != "voter" => listed.id,
            _ => members.next_id,
        },
        (Some("saved"), _) => match status.get("id") {
            Some(id) if is_foreign || known != own => return Err(IdentityError::Foreign(id)),
            Some(id) => id,
            None => at_address.ok_or(IdentityError::UnknownId)?.id,
        },
        (Some("later"), _) => return Err(IdentityError::Later),
        _ => return Err(IdentityError::Unusable),
    };
    if let Some(other) = at_address.filter(|other| other.id != id) {
        return Err(IdentityError::AddressTaken(other.id));
    }
    let (kind, priority) = members.member(id).map_or(("witness", 0), |member| (&member.kind, member.priority));
    Ok(MemberInfo { id, kind: kind.to_owned(), priority, address: Some(address.to_owned()), ..MemberInfo::default() })
}

#[cfg(test)]
mod tests {
    use super::{IdentityError::*, *};

    /// Node 1 leads, node 2 is a server that never ran, node 3 is a board, and node 4 is a witness that never ran.
    fn members() -> Members {
        let kinds = [(1, "voter", false), (2, "voter", false), (3, "witness", true), (4, "witness", false)];
        let members = kinds.map(|(id, kind, met)| {
            let address = Some(format!("host{id}"));
            MemberInfo { id, kind: kind.into(), met, address, ..MemberInfo::default() }
        });
        Members {
            node: 1,
            cluster: "symphony".into(),
            origin: 77,
            election_timeout_ms: 1000,
            next_id: 6,
            term: 1,
            leader: Some(1),
            version: 1,
            committed: true,
            members: members.into(),
        }
    }

    #[test]
    fn a_board_never_gets_the_id_of_another_node() {
        let cases = [
            ("state = erased", "new", false, Ok(6)),
            ("state = erased", "host4", false, Ok(4)),
            ("state = erased", "host3", false, Err(AddressTaken(3))),
            ("state = erased", "host2", false, Err(AddressTaken(2))),
            ("state = erased", "host1", false, Err(AddressTaken(1))),
            ("state = saved,id = 3,origin = 77", "host3", false, Ok(3)),
            ("state = saved,id = 3,origin = 77", "new", false, Ok(3)),
            ("state = saved,id = 3,origin = 77", "host4", false, Err(AddressTaken(4))),
            ("state = saved,id = 3,origin = 77", "new", true, Err(StillMember(3))),
            ("state = saved,id = 3,origin = 78", "host3", false, Err(Foreign(3))),
            ("state = saved,id = 3,origin = 78", "new", true, Ok(6)),
            ("state = saved,id = 2,address = new", "new", false, Err(Foreign(2))),
            ("state = saved,id = 4,address = host4", "new", false, Ok(4)),
            ("state = saved,id = 6,address = new", "new", false, Ok(6)),
            ("state = saved", "host3", false, Ok(3)),
            ("state = saved", "new", false, Err(UnknownId)),
            ("state = retired,id = 5", "new", false, Err(Unusable)),
            ("state = unreadable", "new", true, Ok(6)),
            ("state = later", "new", false, Err(Later)),
        ];
        for (lines, address, erases, expected) in cases {
            let status = Status(lines.split(',').map(str::to_owned).collect());
            let id = choose(&status, &members(), address, erases).map(|member| member.id);
            assert_eq!(id, expected, "{lines} at {address}");
        }
    }
}
