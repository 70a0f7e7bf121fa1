//! Checks the sizes in the header against the real types, at compile time.

use crate::{
    config::{sy_keys, sy_member, sy_timing},
    flash::{OpenStore, sy_store},
    node::{Running, sy_node},
    output::sy_event,
    sizes::{Node, SY_DATAGRAM_MAX, SY_NODE_SIZE, SY_STATE_MAX, State},
    status::{sy_peer, sy_reason},
    supervised::{RunningSupervised, sy_supervised},
};

/// cbindgen:ignore
const _: () = {
    assert!(Node::BUFFER_SIZE_MIN <= SY_DATAGRAM_MAX && State::SIZE_MAX <= SY_STATE_MAX);
    assert!(size_of::<Running>() <= size_of::<sy_node>() && align_of::<Running>() <= align_of::<sy_node>());
    assert!(size_of::<RunningSupervised>() <= size_of::<sy_supervised>());
    assert!(align_of::<RunningSupervised>() <= align_of::<sy_supervised>());
    assert!(size_of::<OpenStore>() <= size_of::<sy_store>() && align_of::<OpenStore>() <= align_of::<sy_store>());
    // The end of the header asserts the same.
    assert!(size_of::<sy_node>() == 8 + SY_NODE_SIZE && size_of::<sy_member>() == 4 && size_of::<sy_keys>() == 66);
    assert!(size_of::<sy_timing>() == 32 && size_of::<sy_event>() == 40);
    assert!(size_of::<sy_peer>() == 16 && size_of::<sy_reason>() == 32);
};
