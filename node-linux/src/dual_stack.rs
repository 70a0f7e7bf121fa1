//! Lets a node listen on IPv6 too, unless its addresses are set.

use symphony_adapters::dual_stack::widen;
use symphony_config::Loaded;

/// Replaces `0.0.0.0` by `[::]` in the defaults of the addresses at which members reach each other.
pub(crate) fn widen_defaults(loaded: &mut Loaded) {
    if !loaded.is_set("node", "listen") {
        loaded.config.node.listen = widen(loaded.config.node.listen);
    }
    if !loaded.is_set("node", "operations") {
        loaded.config.node.operations = widen(loaded.config.node.operations);
    }
    if !loaded.is_set("web", "listen") {
        loaded.config.web.listen = widen(loaded.config.web.listen);
    }
}
