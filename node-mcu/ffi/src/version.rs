//! Versions of the header, the library and the state.

use symphony_raft::StateError;

use crate::{Error, codes::sy_error::SY_ERROR_STATE_LATER_FORMAT, sizes::State};

/// The first number of the release that last changed this header.
pub const SY_VERSION_MAJOR: u32 = 0;

/// The second number of that release.
pub const SY_VERSION_MINOR: u32 = 2;

/// Both numbers in one. A program works with a library of this version, and with every later one.
pub const SY_VERSION: u32 = SY_VERSION_MAJOR * 1000 + SY_VERSION_MINOR;

/// The format of the states that the core writes.
/// cbindgen:ignore
const STATE_FORMAT: u8 = 2;

/// Returns the SY_VERSION of the library. sy_start() compares it with that of your header.
#[unsafe(no_mangle)]
pub extern "C" fn sy_library_version() -> u32 {
    SY_VERSION
}

/// Decodes a stored state, and tells a later format from other bytes, such as erased flash.
pub(crate) fn decode_state(bytes: &[u8]) -> Result<State, Error> {
    State::decode(bytes).map_err(|error| {
        if error == StateError::UnknownFormat && is_later(bytes) {
            SY_ERROR_STATE_LATER_FORMAT.into()
        } else {
            error.into()
        }
    })
}

/// Every format begins with its number and the FNV-1a hash of the rest.
fn is_later(bytes: &[u8]) -> bool {
    let Some(([format, checksum @ ..], body)) = bytes.split_first_chunk::<5>() else { return false };
    let hash = body.iter().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
    *format > STATE_FORMAT && u32::from_le_bytes(*checksum) == hash
}
