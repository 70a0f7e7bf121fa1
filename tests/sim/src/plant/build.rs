//! Builds the simulator with the planted core, and runs it.

use std::{
    collections::BTreeSet,
    env, fmt, fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    time::Instant,
};

use serde::Serialize;

use super::{Finder, Plant, core_test, edit::planted_sources, plants};
use crate::{arguments::Arguments, batch::batch, invariant::Invariant, report::Report};

/// The environment variable with the number of the active plant.
pub(super) const ACTIVE: &str = "SYMPHONY_PLANT";

/// How many seeds must run alike with the core and with the copy that has no active plant.
const COMPARED_SEEDS: u64 = 30;

/// The part of the copy that chooses the plant.
const CHOICE: &str = r#"
extern crate std;

mod plant {
    static ACTIVE: std::sync::LazyLock<Option<usize>> =
        std::sync::LazyLock::new(|| std::env::var("SYMPHONY_PLANT").ok()?.parse().ok());

    pub(crate) fn is_active(plant: usize, _name: &str) -> bool {
        *ACTIVE == Some(plant)
    }
}
"#;

/// The simulator, built with the planted core.
pub(super) struct Simulator {
    program: PathBuf,
}

/// What has found a plant.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Finding {
    plant: &'static str,
    /// The first seed with a violation.
    seed: Option<u64>,
    /// The invariant, or the attack.
    found_by: String,
    seconds: f64,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seed = self.seed.map_or_else(|| "-".to_owned(), |seed| seed.to_string());
        write!(f, "{:<32} {seed:>6}  {:<26} {:>8.1}", self.plant, self.found_by, self.seconds)
    }
}

impl Simulator {
    /// Builds the simulator, and checks that the copy behaves like the core as long as no plant is active.
    pub(super) fn build(workspace: &Path) -> Result<Self, String> {
        let target = env::var_os("CARGO_TARGET_DIR").map_or_else(|| workspace.join("target"), PathBuf::from);
        let copy = target.join("plants/core");
        write_copy(workspace, &copy).map_err(|error| format!("{}: {error}", copy.display()))?;
        let output = cargo(workspace)
            .args(["build", "--release", "--locked", "--package", "symphony-sim", "--bin", "symphony-sim"])
            // The copy takes the place of the core for this build.
            .args(["--config", &format!("paths = [{:?}]", copy.to_string_lossy())])
            .output()
            .map_err(|error| format!("cargo: {error}"))?;
        if !output.status.success() {
            let errors = String::from_utf8_lossy(&output.stderr).into_owned();
            return Err(format!("{errors}{}", blame(&errors, &copy)));
        }
        // Another build may replace the program meanwhile.
        let program = target.join("plants/symphony-sim");
        fs::copy(target.join("release/symphony-sim"), &program).map_err(|error| format!("{error}"))?;
        let simulator = Self { program };
        simulator.compare_with_core()?;
        Ok(simulator)
    }

    fn compare_with_core(&self) -> Result<(), String> {
        let expected = Report::new(&batch(0, COMPARED_SEEDS, (1, 7), 2, false), 1.0).trace_hash;
        let output = self.run(None, &["--json", "--seeds", &COMPARED_SEEDS.to_string()])?;
        let report = parse(&output)?;
        if report["trace_hash"] == expected.as_str() {
            Ok(())
        } else {
            Err("the copy differs from the core".to_owned())
        }
    }

    /// Looks for the first seed with a violation, or tries the attack.
    pub(super) fn find(&self, plant: &Plant, arguments: &Arguments) -> Result<Finding, String> {
        let number = plants().position(|other| other.name == plant.name);
        let start = Instant::now();
        let skip = if let Finder::Seeds { skip } | Finder::Changes { skip } = plant.finder { skip } else { 0 };
        let (low, high) = arguments.nodes;
        let (nodes, seeds, first) =
            (format!("{low}-{high}"), arguments.seeds.to_string(), arguments.start.saturating_add(skip).to_string());
        let threads = arguments.threads().to_string();
        let options = ["--stop-early", "--nodes", &nodes, "--seeds", &seeds, "--start", &first, "--threads", &threads];
        let search = |mode| self.run(number, &[&[mode], &options[..]].concat());
        let fails = |mode, name: &str| {
            let output = self.run(number, &[mode, name]);
            output.map(|output| output.stdout.starts_with(name.as_bytes()).then(|| name.to_owned()))
        };
        let (seed, found_by) = match plant.finder {
            Finder::Seeds { .. } => first_violation(&parse(&search("--json")?)?),
            Finder::Changes { .. } => first_failure(&search("--changes")?),
            Finder::Memory => first_failure(&search("--memory")?),
            Finder::Model => first_failure(&self.run(number, &["--model"])?),
            Finder::LeaseModel => first_failure(&self.run(number, &["--lease-model"])?),
            Finder::Attack(name) => (None, fails("--attack", name)?),
            Finder::Scenario(name) => (None, fails("--scenario", name)?),
            Finder::CoreTest(name) => {
                let fails = core_test::fails(&arguments.workspace, &self.program.with_file_name("tests"), number, name);
                (None, fails.map_err(|error| error.to_string())?.then(|| name.to_owned()))
            }
        };
        let found_by = found_by.ok_or("not found")?;
        Ok(Finding { plant: plant.name, seed, found_by, seconds: start.elapsed().as_secs_f64() })
    }

    fn run(&self, plant: Option<usize>, arguments: &[&str]) -> Result<Output, String> {
        let mut command = Command::new(&self.program);
        command.args(arguments).env_remove(ACTIVE);
        if let Some(plant) = plant {
            command.env(ACTIVE, plant.to_string());
        }
        command.output().map_err(|error| format!("{}: {error}", self.program.display()))
    }
}

/// Returns a quiet cargo that runs in `folder`.
pub(super) fn cargo(folder: &Path) -> Command {
    let mut command = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.arg("--quiet").current_dir(folder);
    command
}

/// Returns the plants whose code does not compile, from the places in the compiler's errors.
fn blame(errors: &str, copy: &Path) -> String {
    let places = errors.lines().filter_map(|line| {
        let mut parts = line.trim_start().strip_prefix("--> ")?.split(':');
        Some((parts.next()?, parts.next()?.parse::<usize>().ok()?))
    });
    let plants: BTreeSet<_> = places
        .filter_map(|(file, line)| {
            let text = fs::read_to_string(copy.join(file)).ok()?;
            let active = text.lines().take(line).filter_map(|line| line.split_once("is_active(")).last()?.1;
            Some(active.split('"').nth(1)?.to_owned())
        })
        .collect();
    plants.iter().map(|plant| format!("plant {plant} no longer fits the function above\n")).collect()
}

/// Formats a file, so that the compiler's errors show single lines.
fn format(source: String) -> String {
    let formatted = || {
        let mut rustfmt = Command::new("rustfmt")
            .args(["--edition", "2024"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .ok()?;
        rustfmt.stdin.take()?.write_all(source.as_bytes()).ok()?;
        let output = rustfmt.wait_with_output().ok().filter(|output| output.status.success())?;
        String::from_utf8(output.stdout).ok()
    };
    formatted().unwrap_or(source)
}

/// Writes the planted core as a package, with the tests of the original.
pub(super) fn write_copy(workspace: &Path, copy: &Path) -> io::Result<()> {
    let sources = planted_sources(&workspace.join("core/src")).map_err(io::Error::other)?;
    for (path, source) in sources {
        let source =
            if path == Path::new("lib.rs") { format!("#![allow(warnings)]\n{source}{CHOICE}") } else { source };
        write_if_changed(&copy.join("src").join(path), &format(source))?;
    }
    let manifest = fs::read_to_string(workspace.join("core/Cargo.toml"))?;
    let tests = workspace.join("core/tests/main.rs").canonicalize()?;
    let manifest = manifest.replace(r#""tests/main.rs""#, &format!("{:?}", tests.to_string_lossy()));
    write_if_changed(&copy.join("Cargo.toml"), &manifest)
}

/// Keeps the time of a file that does not change, so that cargo does not build it again.
fn write_if_changed(path: &Path, text: &str) -> io::Result<()> {
    if fs::read_to_string(path).is_ok_and(|present| present == text) {
        return Ok(());
    }
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::write(path, text)
}

fn parse(output: &Output) -> Result<serde_json::Value, String> {
    serde_json::from_slice(&output.stdout)
        .map_err(|error| format!("no report: {error}\n{}", String::from_utf8_lossy(&output.stderr)))
}

/// Returns the seed and the invariant of the first violation in a report.
fn first_violation(report: &serde_json::Value) -> (Option<u64>, Option<String>) {
    let first = &report["violations"][0];
    if first.is_null() && report["elects_soon"] == false {
        return (report["slow_seeds"][0].as_u64(), Some(Invariant::LeaderUsuallySooner.to_string()));
    }
    (first["seed"].as_u64(), first["invariant"].as_str().map(str::to_owned))
}

/// Returns the seed and the invariant from the first line of the form `seed 7: invariant: …` or
/// `violated: invariant: …`.
fn first_failure(output: &Output) -> (Option<u64>, Option<String>) {
    let text = String::from_utf8_lossy(&output.stdout);
    let line = text.lines().find(|line| line.starts_with("seed ") || line.starts_with("violated: "));
    let mut parts = line.unwrap_or_default().split(": ");
    let seed = parts.next().and_then(|first| first.strip_prefix("seed ")?.parse().ok());
    (seed, parts.next().map(str::to_owned))
}
