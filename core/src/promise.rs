//! The length of a node's promises, as its persistent state records it.

use crate::time::Duration;

/// The promise that a node assumes if its state does not record one, because an earlier release has written it.
///
/// No timing that the manual suggests has a longer minimum timeout. To assume another one, use
/// [`crate::PersistentState::with_promise`].
pub const PROMISE_ASSUMED: Duration = Duration::from_secs(10);

/// For how long after its end an incarnation may have promised not to vote, or may have reported a lease.
///
/// It counts microseconds in 32 bits. A [`Duration`] would make a [`crate::Node`] larger.
#[derive(Clone, Copy, Debug, Default, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub(crate) struct Promise(pub(crate) u32);

impl Promise {
    pub(crate) const NONE: Self = Self(0);
    pub(crate) const UNKNOWN: Self = Self(u32::MAX);

    /// Returns a promise of this length. The longest is above an hour, and so above every election timeout.
    pub(crate) fn new(length: Duration) -> Self {
        Self(u32::try_from(length.as_micros()).unwrap_or(u32::MAX).min(u32::MAX - 1))
    }

    pub(crate) const fn is_known(self) -> bool {
        self.0 != Self::UNKNOWN.0
    }

    pub(crate) fn length(self) -> Duration {
        if self.is_known() { Duration::from_micros(self.0.into()) } else { PROMISE_ASSUMED }
    }

    /// Returns a promise that also covers an incarnation with this shortest election timeout.
    pub(crate) fn covering(self, timeout: Duration) -> Self {
        if timeout > self.length() { Self::new(timeout) } else { self }
    }
}

/// All promises are equal, so that a state still equals its copy from serde, which lacks the promise.
impl PartialEq for Promise {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
