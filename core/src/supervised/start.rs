//! Starts a supervised node, and refuses keys and random numbers that were never written.

use core::fmt;

use super::{LatestLease, OwnLoop, SupervisedNode};
use crate::{Boot, Config, Duration, Instant, KeyRing, Node, PersistentState, Term, supervisor::Supervisor};

/// All that a [`SupervisedNode`] starts with, checked.
// With a `Result` around the node itself, its start takes 12 KiB of stack on a Cortex-M3, for four copies.
#[derive(Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Setup<const PEERS_MAX: usize, const VALUE_MAX: usize = 0> {
    config: Config<PEERS_MAX>,
    state: PersistentState<PEERS_MAX, VALUE_MAX>,
    stop_time: Duration,
}

/// Why a [`Setup`] or new keys were refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum SetupError {
    /// A key is all 0xff or all zeros, like erased flash.
    BlankKey,
    /// The seed, or the salt of a new node, is all 0xff or all zeros.
    NotRandom,
    /// The stop time is more than half of what remains of a lease when the next heartbeat is due.
    StopTimeTooLong,
}

impl<const P: usize, const V: usize> Setup<P, V> {
    /// Checks a configuration, and the state that [`crate::flash::Store::load`] has returned. Leases are always exclusive.
    ///
    /// `stop_time` is how long the output takes to go off, such as the time in which a relay opens. Add a tick of your
    /// clock, and one of your timer. No successor begins before it has passed.
    ///
    /// # Errors
    /// [`SetupError`].
    pub fn new(config: Config<P>, state: PersistentState<P, V>, stop_time: Duration) -> Result<Self, SetupError> {
        check_keys(&config.settings.keys)?;

        // The salt of a node that has run cannot be changed, because its peers know it.
        let has_blank_salt = state.boot == Boot(0) && is_blank(&state.salt);
        if has_blank_salt || is_blank(&config.seed.to_le_bytes()) {
            return Err(SetupError::NotRandom);
        }

        // The other half is for the round trip, and for the turns of the loop.
        if stop_time * 2 > super::pace::lease_reserve(&config.settings.timing) {
            return Err(SetupError::StopTimeTooLong);
        }
        Ok(Self { config: config.with_exclusive_leases(), state, stop_time })
    }
}

impl<const P: usize, const V: usize> SupervisedNode<P, V> {
    /// Starts a node. To spare the stack, call it where the node stays, such as in `StaticCell::init_with`.
    #[must_use]
    pub fn new(setup: Setup<P, V>, now: Instant) -> Self {
        Self::start(setup.config, setup.state, Some(setup.stop_time), now)
    }

    /// Replaces the keys, from the next datagram on. [`KeyRing`] has the three steps of a change.
    ///
    /// # Errors
    /// [`SetupError::BlankKey`]: the keys are as before.
    pub fn set_keys(&mut self, keys: KeyRing) -> Result<(), SetupError> {
        check_keys(&keys)?;
        self.node.set_keys(keys);
        Ok(())
    }

    /// Only a program with its own loop has a `stop_time`.
    pub(super) fn start(
        config: Config<P>,
        state: PersistentState<P, V>,
        stop_time: Option<Duration>,
        now: Instant,
    ) -> Self {
        let timing = config.settings.timing;
        let is_new_node = state.boot == Boot(0);
        Self {
            supervisor: Supervisor::from_settings(&config.settings),
            node: Node::new(config, state, now),
            lease: LatestLease { number: 0, term: Term(0), is_ending: true },
            committed: None,
            has_save_failed: false,
            is_sending: false,
            has_own_loop: stop_time.is_some(),
            own_loop: OwnLoop::new(&timing, stop_time.unwrap_or_default(), is_new_node, now),
        }
    }
}

fn check_keys(keys: &KeyRing) -> Result<(), SetupError> {
    if keys.has_blank_key() { Err(SetupError::BlankKey) } else { Ok(()) }
}

fn is_blank(bytes: &[u8; 8]) -> bool {
    matches!(u64::from_le_bytes(*bytes), 0 | u64::MAX)
}

impl fmt::Display for SetupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::BlankKey => "a key is all 0xff or all zeros; write the cluster's key to this device",
            Self::NotRandom => "the seed or the salt is all 0xff or all zeros; draw both from a random generator",
            Self::StopTimeTooLong => "the stop time leaves too little of a lease; lengthen the election timeouts",
        })
    }
}

impl core::error::Error for SetupError {}
