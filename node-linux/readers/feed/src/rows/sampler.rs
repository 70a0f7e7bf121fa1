//! Keeps an even part of a sequence whose length is unknown.

/// Most values that are kept.
const SAMPLED_MAX: usize = 1000;

/// The number of neighbours that are kept together. Names that have moved by a few rows show only among neighbours.
const RUN_LEN: usize = 8;

/// All values of a short sequence, or evenly spread runs of a long one.
pub(super) struct Sampler<T> {
    /// Each value with the number of its run.
    kept: Vec<(usize, T)>,
    seen: usize,
    /// With 4, every fourth run is kept.
    pub(super) interval: usize,
}

impl<T> Default for Sampler<T> {
    fn default() -> Self {
        Self { kept: Vec::new(), seen: 0, interval: 1 }
    }
}

impl<T> Sampler<T> {
    /// Takes the next value, which is made only if it is kept.
    pub(super) fn add(&mut self, is_required: bool, make: impl FnOnce() -> T) {
        let run = if is_required { 0 } else { self.seen / RUN_LEN };
        self.seen += 1;
        if run.is_multiple_of(self.interval) {
            self.kept.push((run, make()));
        }
        if self.kept.len() > SAMPLED_MAX {
            self.interval = self.interval.saturating_mul(2);
            self.kept.retain(|(run, _)| run.is_multiple_of(self.interval));
        }
    }

    pub(super) fn into_values(self) -> impl Iterator<Item = T> {
        self.kept.into_iter().map(|(_, value)| value)
    }
}
