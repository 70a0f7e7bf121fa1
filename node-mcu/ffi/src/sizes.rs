//! Sizes. C computes them from the formulas in the header, and `layout` checks the formulas against the real types.

/// The longest datagram, in bytes. Heartbeats and votes have fewer than 100.
pub const SY_DATAGRAM_MAX: usize = 96 + 4 * SY_MEMBERS_MAX + SY_VALUE_MAX;

/// The longest state, in bytes. Only the used part of the shared value is saved.
pub const SY_STATE_MAX: usize = 96 + 24 * SY_MEMBERS_MAX + SY_VALUE_MAX;

/// The most alarms that an sy_status lists.
pub const SY_ALARMS_MAX: usize = 3 * SY_MEMBERS_MAX;

/// The private bytes of an sy_node.
pub const SY_NODE_SIZE: usize = 8 * (56 + 30 * SY_MEMBERS_MAX + SY_VALUE_MAX / 8);

/// The private bytes of an sy_supervised. They include a reserve for later versions of the library.
pub const SY_SUPERVISED_SIZE: usize = SY_NODE_SIZE + 8 * (128 + 24 * SY_MEMBERS_MAX + SY_VALUE_MAX / 4);

/// The bytes of each of the two sy_slots.
pub const SY_SLOT_SIZE: usize = 16 + SY_STATE_MAX;

// `cbindgen.toml` has the same defaults.
/// cbindgen:ignore
pub const SY_MEMBERS_MAX: usize = setting(option_env!("SY_MEMBERS_MAX"), 5);
/// cbindgen:ignore
pub const SY_VALUE_MAX: usize = setting(option_env!("SY_VALUE_MAX"), 384);

pub(crate) type Config = symphony_raft::Config<{ SY_MEMBERS_MAX - 1 }>;
pub(crate) type Node = symphony_raft::Node<{ SY_MEMBERS_MAX - 1 }, SY_VALUE_MAX>;
pub(crate) type Setup = symphony_raft::supervised::Setup<{ SY_MEMBERS_MAX - 1 }, SY_VALUE_MAX>;
pub(crate) type Supervised = symphony_raft::SupervisedNode<{ SY_MEMBERS_MAX - 1 }, SY_VALUE_MAX>;
pub(crate) type State = symphony_raft::PersistentState<{ SY_MEMBERS_MAX - 1 }, SY_VALUE_MAX>;

#[allow(clippy::panic, reason = "it runs in the compiler")]
const fn setting(text: Option<&str>, default: usize) -> usize {
    let Some(text) = text else { return default };
    let Ok(number) = usize::from_str_radix(text, 10) else { panic!("SY_MEMBERS_MAX and SY_VALUE_MAX must be numbers") };
    number
}
