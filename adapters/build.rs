//! Stops a build for Windows with one message. Every crate that needs Unix depends on this one.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var_os("CARGO_CFG_UNIX").is_none() {
        println!(
            "cargo::error=Symphony's program and its tokio library need Linux or macOS. On Windows, run this command \
             in WSL, or start the cluster with Docker Compose: `docker compose up --build --wait`. The core and its \
             fuzzing need neither: `cargo test -p symphony-raft`."
        );
    }
}
