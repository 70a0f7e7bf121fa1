//! Reads any bytes as a price list, in all formats.

#![no_main]

#[path = "../../../node-linux/feed/tests/samples/mod.rs"]
mod samples;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| samples::fuzz(bytes));
