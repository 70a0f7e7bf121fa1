//! Sets `SYMPHONY_VERSION`, which `--version` prints: the version, and the commit where it is known.

use std::{env, fs, path::Path, process::Command};

/// Hex digits of a commit that are shown.
const DIGITS: usize = 7;

fn main() {
    println!("cargo::rerun-if-env-changed=SYMPHONY_COMMIT");
    let given = env::var("SYMPHONY_COMMIT").ok().filter(|commit| !commit.is_empty());
    let commit = given.or_else(commit_of_package).or_else(commit_of_checkout);
    let commit = commit.map(|commit| format!(" ({})", commit.chars().take(DIGITS).collect::<String>()));
    println!("cargo::rustc-env=SYMPHONY_VERSION={}{}", env!("CARGO_PKG_VERSION"), commit.unwrap_or_default());
}

/// Returns the commit that `cargo package` has noted.
fn commit_of_package() -> Option<String> {
    let noted = fs::read_to_string(".cargo_vcs_info.json").ok()?;
    Some(noted.split('"').skip_while(|text| *text != "sha1").nth(2)?.to_owned())
}

fn commit_of_checkout() -> Option<String> {
    // Sources that were copied into another project's repository must not take its commit.
    if git(&["rev-parse", "--show-prefix"])? != "node-linux/" {
        return None;
    }
    // The log of HEAD grows with every commit and checkout.
    for name in ["HEAD", "logs/HEAD"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
