//! Authentic datagrams of present and earlier runs reach a node, any number of times and in any order.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| symphony_fuzz::traffic(bytes));
