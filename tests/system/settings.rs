//! Checks docs/settings.md, or renews it with `UPDATE_PAGES=1`.
//!
//! The test `system` does that too, but Cargo builds all benchmarks and tools for it. This test needs only the program.

mod docs {
    mod generated;
    #[expect(dead_code, reason = "the other tests of the manual use the rest")]
    mod markdown;
    pub(crate) mod settings;
}

/// Built from the same sources as this test.
const PROGRAM: &str = env!("CARGO_BIN_EXE_symphony-under-test");

#[test]
fn the_settings_are_those_of_the_program() {
    docs::settings::the_settings_are_those_of_the_program();
}
