//! Helpers that the encodings of messages, states and recordings share.

/// Encodes a number as serde does by default, but with one copy of the code for all fields.
#[inline(never)] // Saves 850 bytes on a Cortex-M3.
pub(crate) fn varint<S: serde::Serializer>(number: &u64, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_u64(*number)
}

/// Computes a hash (FNV-1a, 32 bits). It detects accidents, not attacks.
pub(crate) fn fnv1a<'a>(bytes: impl Iterator<Item = &'a u8>) -> u32 {
    bytes.fold(0x811C_9DC5, |hash: u32, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}
