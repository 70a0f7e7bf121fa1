//! The check of the incarnation that a peer claims to have.

use crate::types::Incarnation;

/// How the incarnation that a peer claims to have compares with the known one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Claim {
    /// The known one.
    Known,
    /// A later one, or the first one ever.
    New,
    /// Another device with the peer's id.
    Impostor,
    /// An earlier one, or a second one with the same boot: a copy of the peer's state is in use.
    RolledBack,
}

impl Claim {
    pub(super) const fn is_accepted(self) -> bool {
        matches!(self, Self::Known | Self::New)
    }
}

pub(super) fn check_claim(known: &Incarnation, claimed: &Incarnation) -> Claim {
    if claimed == known {
        Claim::Known
    } else if known.is_known() && claimed.salt != known.salt {
        Claim::Impostor
    } else if claimed.boot <= known.boot {
        Claim::RolledBack
    } else {
        Claim::New
    }
}
