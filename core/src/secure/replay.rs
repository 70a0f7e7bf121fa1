//! The replay window (RFC 6479): which counters of a peer were received.

/// How many counters behind the highest one are remembered. Older ones count as received.
pub(crate) const SIZE: u32 = 64;

/// The counters received, from 1.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Window {
    highest: u32,
    /// Bit `n` is set if `highest - n` was received.
    received: u64,
}

impl Window {
    /// Returns the window after a first datagram.
    pub(crate) const fn starting_with(counter: u32) -> Self {
        Self { highest: counter, received: 1 }
    }

    /// Returns the highest counter received; 0 before the first.
    pub(crate) const fn highest(&self) -> u32 {
        self.highest
    }

    /// Returns whether a counter was certainly not received before.
    pub(crate) fn is_new(&self, counter: u32) -> bool {
        if counter > self.highest {
            return true;
        }
        let age = self.highest - counter;
        counter > 0 && age < SIZE && self.received & 1 << age == 0
    }

    /// Records a counter. Call it only after the datagram was authenticated.
    pub(crate) fn insert(&mut self, counter: u32) {
        if counter > self.highest {
            let shift = counter - self.highest;
            self.received = self.received.checked_shl(shift).unwrap_or(0) | 1;
            self.highest = counter;
        } else if self.highest - counter < SIZE {
            self.received |= 1 << (self.highest - counter);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn every_counter_passes_once_and_only_within_the_window() {
        let mut window = Window::default();
        assert!(!window.is_new(0));
        for (counter, new) in [
            (1, true),
            (1, false),
            (3, true),
            (2, true),
            (2, false),
            (3, false),
            (66, true),
            (3, false),
            (4, true),
            (2, false),
            (u32::MAX, true),
            (66, false),
            (u32::MAX, false),
            (u32::MAX - 63, true),
            (u32::MAX - 64, false),
        ] {
            assert_eq!(window.is_new(counter), new, "{counter}");
            if new {
                window.insert(counter);
                window.insert(counter);
                assert!(!window.is_new(counter), "{counter} has been seen");
            }
        }
    }

    /// What was sent before the first datagram that came is late, not seen.
    #[test]
    fn a_window_begins_with_one_counter_seen() {
        let window = Window::starting_with(70);
        for (counter, new) in [(6, false), (7, true), (69, true), (70, false), (71, true)] {
            assert_eq!(window.is_new(counter), new, "{counter}");
        }
    }

    proptest! {
        #[test]
        fn it_agrees_with_a_set(counters in prop::collection::vec(1_u32..300, 0..400)) {
            let (mut window, mut seen) = (Window::default(), BTreeSet::new());
            for counter in counters {
                let highest = seen.last().copied().unwrap_or(0);
                let new = !seen.contains(&counter) && counter + SIZE > highest;
                prop_assert_eq!(window.is_new(counter), new);
                if new {
                    window.insert(counter);
                    seen.insert(counter);
                }
            }
        }
    }
}
