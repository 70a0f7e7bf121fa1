//! Reads any bytes as a price list. With `FUZZ_READER`, such as `xls`, only the reader of that format runs.

#![no_main]

#[path = "../../../node-linux/readers/feed/tests/samples/mod.rs"]
mod samples;

use std::{env, sync::LazyLock};

use libfuzzer_sys::{Corpus, fuzz_target};
use samples::fuzzing;

/// The application with which `samples` reads the inputs.
const APPLICATION: &dyn symphony_feed::TableReader = &symphony_prices_feed::PriceLists;

static READER: LazyLock<String> = LazyLock::new(|| env::var("FUZZ_READER").unwrap_or_default());

fuzz_target!(|input: &[u8]| -> Corpus {
    match READER.as_str() {
        "" => fuzzing::read_list(input),
        reader if reader == fuzzing::reader(input) => fuzzing::read_cells(input),
        _ => return Corpus::Reject,
    }
    Corpus::Keep
});
