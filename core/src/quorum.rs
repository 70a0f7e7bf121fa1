//! Sets of voters, and majorities.

/// A set of voters: a bit for each. A reply that arrives twice counts once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct VoterSet(u64);

/// The bit of this node. Peers have the bits of their index in the configuration, at most 62.
const OWN_BIT: usize = 63;

impl VoterSet {
    pub(crate) const EMPTY: Self = Self(0);

    /// This node alone.
    pub(crate) const OWN: Self = Self(1 << OWN_BIT);

    pub(crate) fn insert(&mut self, peer: usize) {
        self.0 |= 1 << (peer % 64);
    }

    pub(crate) fn insert_own(&mut self) {
        self.insert(OWN_BIT);
    }

    pub(crate) fn contains(self, peer: usize) -> bool {
        self.0 & 1 << (peer % 64) != 0
    }

    pub(crate) fn contains_own(self) -> bool {
        self.contains(OWN_BIT)
    }

    #[inline(never)] // Saves 240 bytes on a Cortex-M3.
    pub(crate) fn count(self) -> u32 {
        self.0.count_ones()
    }

    #[cfg(feature = "record")]
    pub(crate) const fn from_bits(bits: u64) -> Self {
        Self(bits)
    }

    #[cfg(any(feature = "messages", feature = "record"))]
    pub(crate) const fn bits(self) -> u64 {
        self.0
    }
}

/// Returns the size of a majority: any two majorities share a voter (thesis, section 3.4).
pub(crate) const fn majority(voters: u32) -> u32 {
    voters / 2 + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_vote_that_arrives_twice_counts_once() {
        let mut voters = VoterSet::EMPTY;
        voters.insert(2);
        voters.insert(2);
        voters.insert_own();
        assert_eq!(voters.count(), 2);
        assert!(voters.contains(2) && voters.contains_own() && !voters.contains(3));
    }

    #[test]
    fn majorities() {
        for (voters, quorum) in [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4), (63, 32), (64, 33)] {
            assert_eq!(majority(voters), quorum, "{voters} voters");
        }
    }
}
