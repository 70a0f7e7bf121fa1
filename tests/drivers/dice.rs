//! Random numbers that follow from a seed.

use std::ops::RangeInclusive;

/// A linear congruential generator, of which only the high bits are used.
#[derive(Clone)]
pub(crate) struct Dice(pub(crate) u64);

impl Dice {
    pub(crate) fn next(&mut self) -> u64 {
        let mut half = || {
            self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            self.0 >> 32
        };
        half() << 32 | half()
    }

    pub(crate) fn within(&mut self, range: RangeInclusive<u64>) -> u64 {
        range.start() + (self.next() >> 16) % (range.end() - range.start() + 1)
    }

    pub(crate) fn chance(&mut self, per_mille: u64) -> bool {
        self.within(0..=999) < per_mille
    }
}
