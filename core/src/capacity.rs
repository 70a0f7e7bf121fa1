//! The largest document that a node can hold.

/// A node's `PEERS_MAX` in the upper 6 bits, and its `VALUE_MAX` in the lower 10, as handshake requests carry them.
/// Two numbers would make a [`crate::Node`] larger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Capacity(u16);

const VALUE_BITS: u32 = 10;
const VALUE_MASK: usize = (1 << VALUE_BITS) - 1;

impl Capacity {
    /// The capacity of a node that has declared none. It holds no document.
    pub(crate) const UNKNOWN: Self = Self(0);

    /// Returns the capacity for up to 63 peers. Room for a value of more than 1,023 bytes counts as that much.
    pub(crate) fn new(peers_max: usize, value_max: usize) -> Self {
        u16::try_from(peers_max << VALUE_BITS | value_max.min(VALUE_MASK)).map_or(Self::UNKNOWN, Self)
    }

    pub(crate) const fn from_bits(bits: u16) -> Self {
        Self(bits)
    }

    pub(crate) const fn to_bits(self) -> u16 {
        self.0
    }

    /// Returns whether one of so many members can hold them all, and a value of this length.
    pub(crate) fn holds(self, members: usize, value_length: usize) -> bool {
        let bits = usize::from(self.0);
        self != Self::UNKNOWN && members <= (bits >> VALUE_BITS) + 1 && value_length <= bits & VALUE_MASK
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_capacity_never_promises_too_much() {
        assert!(Capacity::new(63, 384).holds(64, 384));
        assert!(!Capacity::new(2, 384).holds(4, 0));
        assert!(!Capacity::new(2, 384).holds(3, 385));
        assert!(!Capacity::new(2, 1024).holds(4, 0));
        assert!(!Capacity::UNKNOWN.holds(1, 0));
    }
}
