//! Versions of the header, the library and the state.

use crate::{Error, codes::sy_error::SY_ERROR_STATE_LATER_FORMAT, sizes::State};

/// The first number of this header's version.
pub const SY_VERSION_MAJOR: u32 = 0;

/// The second number. A new function does not raise it: the linker names one that an older library lacks.
pub const SY_VERSION_MINOR: u32 = 4;

/// Both numbers in one. A program works with a library of this version, and with every later one.
pub const SY_VERSION: u32 = SY_VERSION_MAJOR * 1000 + SY_VERSION_MINOR;

/// Returns the SY_VERSION of the library. sy_start() compares it with that of your header.
#[unsafe(no_mangle)]
pub extern "C" fn sy_library_version() -> u32 {
    SY_VERSION
}

/// Decodes a stored state, and tells a later format from other bytes, such as erased flash.
pub(crate) fn decode_state(bytes: &[u8]) -> Result<State, Error> {
    if State::is_of_later_format(bytes) {
        return Err(SY_ERROR_STATE_LATER_FORMAT.into());
    }
    Ok(State::decode(bytes)?)
}
