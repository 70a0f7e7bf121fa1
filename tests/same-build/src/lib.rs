//! Turns on the features of the program's libraries that only tests need. It has no code.
//!
//! This is a default member of the workspace, so `cargo run` builds the libraries that `cargo test` takes. The program
//! does not depend on it: `cargo install`, the image and users of the libraries get none of these features.
//! `.ci/run same-build` names a feature that is missing here.
