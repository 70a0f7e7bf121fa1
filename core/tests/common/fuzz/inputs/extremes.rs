//! Messages with the numbers at which arithmetic overflows. Random ones rarely get past all the other checks.

use symphony_raft::NodeId;

use super::messages::Fields;
use crate::common::{
    TIMEOUT_MAX,
    fuzz::{Subject, setup::Stage},
    ms,
};

const EXTREMES: [u64; 5] = [0, 1 << 32, 1 << 63, u64::MAX - 1, u64::MAX];

/// With the node, they are a quorum.
const SENDERS: [NodeId; 2] = [NodeId(2), NodeId(3)];

/// Every kind of message reaches a node, valid but for one extreme number, and at its longest.
/// The input is the index of a stage.
pub fn extremes(input: &[u8]) {
    let subject = Subject::at(Stage::ALL[usize::from(input[0])]);
    let usual = subject.fields(SENDERS[0]);
    let places = usual.with_number(0).len();
    let longest = (0..places).fold(usual, |fields, place| fields.with_number(u64::MAX)[place]);
    let fields = EXTREMES.into_iter().flat_map(|number| usual.with_number(number)).chain([longest]);

    for message in fields.flat_map(Fields::all_messages).filter(|message| !usual.all_messages().contains(message)) {
        subject.on_copy(|copy| {
            for from in SENDERS {
                copy.receive(from, message);
                copy.save();
            }
            copy.wait(ms(TIMEOUT_MAX));
        });
    }
}
