//! The shared value, the members, the keys and the commands of a supervised node.

use core::task::Poll;

use symphony_raft::{Command, Instant, MemberError, ValueError};

use super::{running, running_mut, sy_supervised};
use crate::{
    Error, bytes, bytes_mut, code,
    codes::sy_error::*,
    commands::checked_term,
    config::{sy_keys, sy_member},
    fill, optional_id, required,
};

/// Copies the shared value, and returns its size or an error. The size is 0 until the first write. While the work runs, a new
/// value shows only when a majority has saved it.
///
/// Errors: SY_ERROR_ARGUMENT if the value is longer than `capacity`. Nothing was copied.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn sy_supervised_read_value(
    node: Option<&sy_supervised>,
    value: *mut u8,
    capacity: usize,
) -> i32 {
    let copied = running(node).and_then(|node| {
        // SAFETY: the caller passes that many bytes.
        let buffer = unsafe { bytes_mut(value, capacity) }?;
        let place = required(buffer.get_mut(..node.value().len()))?;
        Ok(fill(place, node.value().iter().copied()))
    });
    copied.map_or_else(|error| error.0, u32::cast_signed)
}

/// Begins to write the shared value, in place of a write that still runs. Only the leader can do that. Each new value wears
/// the flash of all members. Do not call it in a cluster with Symphony's Linux nodes, which keep addresses there.
///
/// Errors: SY_ERROR_CHANGE_*, if the write has failed at once.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn sy_supervised_write_value(
    node: Option<&mut sy_supervised>,
    now_us: u64,
    value: *const u8,
    size: usize,
) -> i32 {
    code(|| {
        // SAFETY: the caller passes that many bytes.
        let value = unsafe { bytes(value, size) }?;
        Ok(running_mut(node)?.write_value(Instant::from_micros(now_us), value)?)
    })
}

/// Returns SY_PENDING while the latest write runs, for at most 20 election timeouts, and then its result. After SY_OK, the
/// work of every later leader starts with that value.
///
/// Errors: SY_ERROR_CHANGE_*, SY_ERROR_VALUE_UNCONFIRMED.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_write_status(node: Option<&sy_supervised>) -> i32 {
    code(|| finished(running(node)?.write_status()))
}

/// Begins to add or change the member `add` unless that is NULL, and to remove the id `remove` unless that is SY_NOBODY.
///
/// With both, it is a replacement: the old member is removed when the new one has its vote. Make that call on every member.
/// Each remembers it even after an error, so that a later leader can finish it. To give up, remove the new member.
///
/// Errors: SY_ERROR_CHANGE_*, SY_ERROR_SAME_ID, if the change has failed at once.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_change_members(
    node: Option<&mut sy_supervised>,
    now_us: u64,
    add: Option<&sy_member>,
    remove: i32,
) -> i32 {
    code(|| {
        let add = add.map(|member| member.check()).transpose()?;
        Ok(running_mut(node)?.change_members(Instant::from_micros(now_us), add, optional_id(remove)?)?)
    })
}

/// Returns SY_PENDING while the latest change of members runs, for at most 20 election timeouts, and then its result.
///
/// Errors: SY_ERROR_CHANGE_*, SY_ERROR_SAME_ID, SY_ERROR_NO_ANSWER.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_members_status(node: Option<&sy_supervised>) -> i32 {
    code(|| finished(running(node)?.members_status()))
}

/// Hands the work over to the node `to`, or to the best voter if `to` is SY_NOBODY. If three leases in a row end that way
/// within two election timeouts each, it counts as failed work.
///
/// Errors: SY_ERROR_COMMAND_*.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_transfer(node: Option<&mut sy_supervised>, now_us: u64, to: i32) -> i32 {
    code(|| command(node, now_us, Command::Transfer(optional_id(to)?)))
}

/// Keeps the node from leading, or ends that. It still votes. Before a shutdown, pause it, and go on until another node leads.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_set_paused(node: Option<&mut sy_supervised>, now_us: u64, is_paused: bool) -> i32 {
    code(|| command(node, now_us, if is_paused { Command::Pause } else { Command::Resume }))
}

/// Does what sy_raise_term() does.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_raise_term(node: Option<&mut sy_supervised>, now_us: u64, term: u64) -> i32 {
    code(|| command(node, now_us, Command::RaiseTerm(checked_term(term)?)))
}

/// Does what sy_set_keys() does.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_set_keys(node: Option<&mut sy_supervised>, keys: Option<&sy_keys>) -> i32 {
    code(|| Ok(running_mut(node)?.set_keys(required(keys)?.check()?)?))
}

fn command(node: Option<&mut sy_supervised>, now_us: u64, command: Command) -> Result<(), Error> {
    Ok(running_mut(node)?.handle_command(Instant::from_micros(now_us), command)?)
}

fn finished<E: Into<Error>>(status: Poll<Result<(), E>>) -> Result<(), Error> {
    match status {
        Poll::Ready(result) => result.map_err(Into::into),
        Poll::Pending => Err(SY_PENDING.into()),
    }
}

impl From<ValueError> for Error {
    fn from(error: ValueError) -> Self {
        match error {
            ValueError::NotLeader => SY_ERROR_CHANGE_NOT_LEADER.into(),
            ValueError::Refused(error) => error.into(),
            ValueError::Unconfirmed => SY_ERROR_VALUE_UNCONFIRMED.into(),
            _ => SY_ERROR_ARGUMENT.into(),
        }
    }
}

impl From<MemberError> for Error {
    fn from(error: MemberError) -> Self {
        match error {
            MemberError::NotLeader => SY_ERROR_CHANGE_NOT_LEADER.into(),
            MemberError::NoAnswer(_) => SY_ERROR_NO_ANSWER.into(),
            MemberError::SameId => SY_ERROR_SAME_ID.into(),
            MemberError::Refused(error) => error.into(),
            _ => SY_ERROR_ARGUMENT.into(),
        }
    }
}
