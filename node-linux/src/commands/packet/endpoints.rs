//! Finds the incarnations of sender and receiver in the state file of one of them.

use std::path::Path;

use symphony_adapters::store::{self, State};
use symphony_raft::{
    Incarnation, NodeId, Session,
    secure::{Endpoints, Header, Kind},
};

/// Returns the incarnations that a datagram is encrypted for, or says what is missing.
pub(super) fn find(header: &Header, state: Option<&Path>) -> Result<Endpoints, String> {
    if header.kind == Kind::HandshakeRequest {
        return Ok(Endpoints::default());
    }
    let Some(path) = state else {
        return Err(format!(
            "messages and handshake replies need the state file of node {} or node {}: add --state FILE",
            header.from.0, header.to.0
        ));
    };
    let state = store::read(path).map_err(|error| error.to_string())?;
    find_in(&state, header).map_err(|reason| format!("{}: {reason}", path.display()))
}

fn find_in(state: &State, header: &Header) -> Result<Endpoints, String> {
    let own = Incarnation { salt: state.salt(), boot: state.boot(), session: Session(0) };
    let known = |id: NodeId| state.peers().iter().find(|peer| peer.id == id).map(|peer| peer.incarnation);
    match (known(header.from), known(header.to)) {
        (None, Some(receiver)) => {
            check(header.to, receiver, header.to_session)?;
            Ok(Endpoints { sender: own, receiver })
        }
        (Some(sender), None) => {
            // The header of a handshake has the sender's incarnation.
            if header.kind == Kind::Message {
                check(header.from, sender, header.from_session)?;
            }
            Ok(Endpoints { sender, receiver: own })
        }
        (Some(_), Some(_)) => Err(format!(
            "it belongs to a third node, which has both node {} and node {} as peers",
            header.from.0, header.to.0
        )),
        (None, None) => Err(format!("its node has neither node {} nor node {} as a peer", header.from.0, header.to.0)),
    }
}

/// Checks that the datagram belongs to the run of the peer that the state knows.
fn check(peer: NodeId, known: Incarnation, session: Session) -> Result<(), String> {
    if known.session == Session(0) {
        Err(format!("its node has never met node {}", peer.0))
    } else if known.session != session {
        Err(format!(
            "the datagram belongs to another run of node {}: the latest one known is boot {}, session {:08x}",
            peer.0, known.boot.0, known.session.0
        ))
    } else {
        Ok(())
    }
}
