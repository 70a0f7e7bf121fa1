//! Runs a test of the core against the planted copy.

use std::{fs, io, path::Path};

use super::build::{ACTIVE, cargo, write_copy};

/// Returns whether the test with this name fails with a plant. Builds in `folder`.
pub(super) fn fails(workspace: &Path, folder: &Path, plant: Option<usize>, name: &str) -> io::Result<bool> {
    write_workspace(workspace, folder)?;
    let output = cargo(folder)
        .args(["test", "--locked", "--target-dir", "target", "--test", "core", "--", "--exact", name])
        .envs(plant.map(|plant| (ACTIVE, plant.to_string())))
        .env("PROPTEST_DISABLE_FAILURE_PERSISTENCE", "1")
        .output()?;
    if !String::from_utf8_lossy(&output.stdout).contains("running 1 test") {
        return Err(io::Error::other(format!("{name} has not run\n{}", String::from_utf8_lossy(&output.stderr))));
    }
    Ok(!output.status.success())
}

/// Writes a workspace whose only member is the copy, because cargo cannot override the package that it tests.
fn write_workspace(workspace: &Path, folder: &Path) -> io::Result<()> {
    write_copy(workspace, &folder.join("core"))?;

    let manifest = fs::read_to_string(workspace.join("Cargo.toml"))?;
    let shared = manifest.find("[workspace.package]").ok_or_else(|| io::Error::other("no [workspace.package]"))?;
    let members = "[workspace]\nmembers = [\"core\"]\nresolver = \"3\"\n";
    fs::write(folder.join("Cargo.toml"), [members, &manifest[shared..]].concat())?;

    // This drops the packages that the core does not need, and keeps the versions of the others.
    fs::copy(workspace.join("Cargo.lock"), folder.join("Cargo.lock"))?;
    let status = cargo(folder).args(["update", "--workspace"]).status()?;
    if status.success() { Ok(()) } else { Err(io::Error::other(format!("cargo update: {status}"))) }
}
