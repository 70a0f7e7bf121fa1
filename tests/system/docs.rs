//! Checks the documentation: its commands run, its links resolve, and the files and functions that it names exist.

mod alerts;
mod api_reference;
mod commands;
mod feeds;
mod generated;
mod limits;
mod markdown;
mod reader;
mod settings;
mod tutorial;

use std::{collections::BTreeSet, fs};

use libtest_mimic::Trial;
use symphony_tests::{
    board,
    servers::{trial, trial_at},
};

use markdown::{Page, Section, repository};

/// The test or script that runs the commands of a section.
enum Runner {
    /// A trial of this file, which needs these programs.
    Here(&'static [&'static str], fn(&[Section])),
    /// As [`Runner::Here`], with an emulated board.
    Board(fn(&[Section])),
    /// [`tutorial::follow`], which runs all such sections in one folder, and compares their output.
    Tutorial,
    /// These scripts of CI contain every command.
    Scripts(&'static [&'static str]),
    /// This script of CI reads the commands from the page, and fails if it has not run one.
    Reads(&'static str),
}

use Runner::{Board, Here, Reads, Scripts, Tutorial};

/// Page, section title (`""` for all sections without a row of their own), and the runner of its commands.
const RUNNERS: &[(&str, &str, Runner)] = &[
    ("README.md", "Try it", Here(&["curl"], reader::tries_it)),
    ("README.md", "The Compose cluster", Reads("tests/browser/compose.py")),
    ("README.md", "The core in firmware", Scripts(&[".ci/steps/firmware"])),
    ("README.md", "Fuzzed packets", Scripts(&[".ci/steps/features"])),
    ("README.md", "Install the program", Scripts(&[".ci/steps/install"])),
    (
        "CONTRIBUTING.md",
        "",
        Scripts(&[".ci/steps/newcomer", ".ci/steps/test", ".ci/steps/timed", ".ci/steps/format", ".ci/steps/lint"]),
    ),
    ("docs/alerts.md", "A first rule", Here(&["aiosmtpd", "python3"], alerts::on_sqlite)),
    ("docs/cluster.md", "Install the Debian package", Scripts(&["tests/debian/boot", "tests/debian/package"])),
    ("docs/cluster.md", "Start the services", Scripts(&["tests/debian/boot", "tests/debian/package"])),
    ("docs/cluster.md", "", Here(&["openssl"], reader::founds_a_cluster)),
    ("docs/compose.md", "Stop or remove", Reads("tests/browser/compose.py")),
    ("docs/compose.md", "Log in", Reads("tests/browser/compose.py")),
    ("docs/compose.md", "Add a product", Reads("tests/browser/compose.py")),
    ("docs/compose.md", "Send real mail", Reads("tests/browser/compose.py")),
    ("docs/compose.md", "Upload a price list", Reads("tests/browser/compose.py")),
    ("docs/compose.md", "Without the demonstration", Reads("tests/compose/no-demo")),
    ("docs/compose.md", "Look into the servers", Reads("tests/compose/no-demo")),
    ("docs/compose.md", "Your own servers", Reads("tests/compose/own-servers")),
    ("docs/compose.md", "", Reads("tests/compose/run")),
    ("docs/troubleshooting.md", "A broken RabbitMQ", Reads("tests/compose/faults")),
    ("docs/configuration.md", "", Here(&["curl", "openssl"], reader::configures)),
    (
        "docs/development.md",
        "",
        Scripts(&[".ci/run", ".ci/steps/chaos", ".ci/steps/simulate", ".ci/steps/soak", ".github/workflows/ci.yml"]),
    ),
    ("docs/feeds.md", "Lists by FTP", Here(&["curl"], feeds::uploads_workbooks)),
    ("docs/feeds.md", "Lists by URL", Here(&[], feeds::fetches_a_link)),
    ("docs/firmware.md", "Watch it in the browser", Scripts(&["tests/firmware/simulator.py"])),
    ("docs/own-firmware.md", "On your embassy stack", Scripts(&[".ci/steps/firmware"])),
    ("docs/two-controllers.md", "", Scripts(&[".ci/steps/firmware"])),
    ("docs/own-firmware.md", "In C", Scripts(&["tests/firmware/c-library"])),
    ("docs/firmware.md", "Try it without a board", Board(reader::emulates_a_board)),
    ("docs/firmware.md", "Make a board the witness", Reads("tests/firmware/witness.py")),
    ("docs/exec.md", "Two servers and a witness", Scripts(&["tests/debian/package"])),
    ("docs/api.md", "Reports", Here(&[], reader::reads_a_report)),
    ("docs/own-data.md", "", Reads("tests/browser/own_data.py")),
    ("docs/performance.md", "", Scripts(&[".ci/steps/benchmarks"])),
    ("docs/tracking.md", "", Here(&["curl"], reader::tracks_prices)),
    ("docs/tracking.md", "With Docker", Scripts(&["tests/compose/serve"])),
    ("docs/tracking.md", "With Debian", Scripts(&["tests/debian/package"])),
    (
        "docs/tracking.md",
        "Move to PostgreSQL",
        Here(&["aiosmtpd", "python3", "initdb", "postgres"], alerts::on_postgresql),
    ),
    ("docs/servers.md", "", Here(&[], reader::tries_servers)),
    ("docs/tracking.md", "Start", Here(&["curl"], reader::serves)),
    // In this order: the tutorial's own commands, and then the tasks, which build on each other.
    ("docs/tracking.md", "From the command line", Tutorial),
    ("docs/feeds.md", "A first list", Tutorial),
    ("docs/tracking.md", "Export the comparison", Tutorial),
    ("docs/configuration.md", "Sites, feeds and rules", Tutorial),
    ("docs/api.md", "", Tutorial),
    ("docs/exec.md", "Run a hook", Here(&[], reader::runs_a_hook)),
    // The test `exec` runs this example of `--help`.
    ("docs/exec.md", "", Scripts(&["node-linux/src/cli/exec.rs"])),
    ("docs/data.md", "Backup", Here(&[], reader::backs_up)),
    ("docs/data.md", "With PostgreSQL's tools", Here(reader::BACKUP_PROGRAMS, reader::saves_and_restores)),
    ("docs/data.md", "Backup of serve in Docker", Scripts(&["tests/compose/serve"])),
    ("docs/data.md", "Backup of serve on Debian", Scripts(&["tests/debian/package"])),
    ("docs/data.md", "Backup in Kubernetes", Reads("tests/deploy/cluster/scenario.py")),
    ("docs/data.md", "Backup in Docker Swarm", Reads("tests/deploy/swarm")),
    ("docs/data.md", "Backup under Compose", Reads("tests/compose/run")),
    ("docs/data.md", "Dead letters", Here(&[], reader::looks_at_dead_letters)),
    ("docs/members.md", "Status and history", Here(&[], reader::operates)),
    ("docs/members.md", "Moving the leadership", Here(&[], reader::operates)),
    ("docs/members.md", "Replaying a failover", Here(&[], reader::operates)),
    ("docs/members.md", "Adding and removing nodes", Reads("tests/operations/run")),
    ("docs/members.md", "A lost majority", Reads("tests/operations/run")),
    ("docs/members.md", "The shared value", Reads("tests/operations/run")),
    ("docs/members.md", "Change the key", Here(&[], reader::changes_the_key)),
    ("docs/operations.md", "Install", Here(&["openssl"], reader::creates_secrets)),
    ("docs/operations.md", "Kubernetes", Reads("tests/deploy/kubernetes.py")),
    ("docs/operations.md", "Docker Swarm", Reads("tests/deploy/swarm")),
    ("docs/operations.md", "First steps in Kubernetes", Reads("tests/deploy/cluster/scenario.py")),
    ("docs/operations.md", "First steps in Docker Swarm", Reads("tests/deploy/swarm")),
    ("docs/operations.md", "Members in Kubernetes", Reads("tests/deploy/kubernetes.py")),
    ("docs/operations.md", "Members in Docker Swarm", Reads("tests/deploy/swarm")),
    ("docs/operations.md", "Upgrades", Reads("tests/deploy/swarm")),
    ("docs/operations.md", "New keys in Kubernetes", Reads("tests/deploy/kubernetes.py")),
    ("docs/operations.md", "New keys in Docker Swarm", Reads("tests/deploy/swarm")),
];

pub(crate) fn trials() -> Vec<Trial> {
    let check = |name: &str, check: fn()| trial(name, &[], check);
    let mut trials = vec![
        check("every command is run by something", every_command_is_run_by_something),
        check("every command of symphony exists", every_command_of_symphony_exists),
        check("the list of commands is that of the help", commands::the_list_is_that_of_the_help),
        trial("the tutorial and its tasks work in one folder", &["curl", "jq", "python3"], || {
            tutorial::follow(&tutorial_sections());
        }),
        check("generated settings are those of the program", settings::the_settings_are_those_of_the_program),
        check("generated routes are those of the program", api_reference::the_routes_are_those_of_the_program),
        check("no command writes straight onto a backup", no_command_writes_straight_onto_a_backup),
        check("every link leads somewhere", every_link_leads_somewhere),
        check("every file that is named exists", every_file_that_is_named_exists),
        check("every function of a walk exists", every_function_of_a_walk_exists),
        check("every limit is that of the source", limits::every_limit_is_that_of_the_source),
        check("the program of the library's page is the example", the_program_of_the_librarys_page_is_the_example),
    ];
    for (page, title, runner) in RUNNERS {
        let board_programs;
        let (programs, run) = match runner {
            Here(programs, run) => (*programs, *run),
            Board(run) => {
                board_programs = [board::programs(), vec!["curl"]].concat();
                (board_programs.as_slice(), *run)
            }
            Tutorial | Scripts(_) | Reads(_) => continue,
        };
        let name = format!("the commands of {page}, {title:?}");
        let address = if *page == "docs/cluster.md" { "127.0.75.1" } else { "127.0.0.1" };
        trials.push(trial_at(address, &name, programs, move || run(&sections(page, title))));
    }
    trials
}

fn sections(page: &str, title: &str) -> Vec<Section> {
    Page::read(page).sections().into_iter().filter(|section| is_in(title, section)).collect()
}

fn tutorial_sections() -> Vec<Section> {
    let rows = RUNNERS.iter().filter(|(_, _, runner)| matches!(runner, Tutorial));
    rows.flat_map(|(page, title, _)| sections(page, title)).collect()
}

/// Returns whether a section belongs to the row of its page in [`RUNNERS`] that has this title.
fn is_in(title: &str, section: &Section) -> bool {
    let has_own_row = RUNNERS.iter().any(|(page, named, _)| *page == section.page && *named == section.title);
    if has_own_row { title == section.title } else { title.is_empty() }
}

fn every_command_is_run_by_something() {
    let mut used = BTreeSet::new();
    for page in Page::all() {
        for section in page.sections() {
            let runs = |(name, title, _): &&(&str, &str, Runner)| *name == page.name && is_in(title, &section);
            let found = RUNNERS.iter().enumerate().find(|(_, runner)| runs(runner));
            let place = format!("{}, {:?}", page.name, section.title);
            let Some((index, (_, title, runner))) = found else {
                panic!("{place}: nothing runs these commands: {:#?}", section.commands)
            };
            used.insert(index);
            match runner {
                Here(..) | Board(_) | Tutorial => {}
                Scripts(scripts) => {
                    let text: String = scripts.iter().map(|script| plain(&read(script))).collect();
                    for command in &section.commands {
                        assert!(text.contains(&plain(command)), "{place}: none of {scripts:?} runs {command:?}");
                    }
                }
                Reads(script) => {
                    let reads = [page.name.as_str(), title].iter().all(|name| read(script).contains(name));
                    assert!(reads, "{place}: {script} does not read this section");
                    let steps = repository().join(".ci/steps").read_dir().unwrap();
                    let is_run = steps.flatten().any(|step| fs::read_to_string(step.path()).unwrap().contains(script));
                    assert!(is_run, "{place}: no step of CI runs {script}");
                }
            }
        }
    }
    let unused = RUNNERS.iter().enumerate().filter(|(index, _)| !used.contains(index));
    let unused: Vec<_> = unused.map(|(_, (page, title, _))| (page, title)).collect();
    assert!(unused.is_empty(), "no such commands: {unused:?}");
}

/// Removes flags that may differ between a page and CI, which locks dependencies and optimises only for measurements.
fn plain(text: &str) -> String {
    text.replace(" --locked", "").replace(" --release", "").replace("target/release/", "target/debug/")
}

fn every_command_of_symphony_exists() {
    let commands: BTreeSet<_> = Page::all()
        .iter()
        .flat_map(Page::code)
        .filter_map(|code| {
            let words = code.strip_prefix("symphony ")?.split(' ');
            let is_name = |word: &&str| word.chars().all(|letter| letter.is_ascii_lowercase());
            Some(words.take_while(is_name).collect::<Vec<_>>().join(" "))
        })
        .collect();
    assert!(commands.len() > 5, "{commands:?}");
    for command in commands {
        reader::Place::new().run(&format!("symphony {command} --help"));
    }
}

/// A redirection empties its file before the command runs, and so does the option `--file` of `pg_dump`.
fn no_command_writes_straight_onto_a_backup() {
    let mut checked = 0;
    for line in Page::all().iter().flat_map(|page| page.text.lines()) {
        let is_saving = ["symphony backup", "pg_dump", "tar "].iter().any(|command| line.contains(command));
        let target = [" > ", "--file"].iter().find_map(|mark| line.split_once(mark)).filter(|_| is_saving);
        let Some((_, target)) = target else { continue };

        let words: Vec<_> = target.trim_end_matches(')').split(' ').collect();
        assert!(matches!(words[..], [new, "&&", "mv", moved, last] if new == moved && new != last), "{line}");
        checked += 1;
    }
    assert!(checked > 5, "{checked}");
}

fn every_link_leads_somewhere() {
    for page in Page::all() {
        for link in page.links().into_iter().filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((&link, ""));
            let path = if file.is_empty() { page.path() } else { page.path().parent().unwrap().join(file) };
            assert!(path.exists(), "{}: {link}", page.name);
            if !anchor.is_empty() {
                let text = fs::read_to_string(&path).unwrap();
                assert!(markdown::anchors(&text).any(|other| other == anchor), "{}: no heading {link}", page.name);
            }
        }
    }
}

fn every_file_that_is_named_exists() {
    for page in Page::all() {
        for (folder, file) in page.files() {
            let exists = ["", &folder].iter().any(|folder| repository().join(folder).join(&file).exists());
            assert!(exists, "{}: there is no {file}", page.name);
        }
    }
}

/// The documentation of these modules has tables whose rows begin with some functions and their file.
fn every_function_of_a_walk_exists() {
    let modules = ["model/src/alert.rs", "node-linux/prices/model/src/watchlist.rs"];
    let steps: Vec<_> = modules.into_iter().flat_map(|module| Page::read(module).walk_steps()).collect();
    assert!(steps.len() > 15, "{steps:?}");
    for (functions, file) in steps {
        let text = read(&file);
        for function in functions.split("`, `") {
            let is_there = ["(", "<"].iter().any(|after| text.contains(&format!("fn {function}{after}")));
            assert!(is_there, "{file} has no function {function}");
        }
    }
}

/// `cargo test` compiles the example.
fn the_program_of_the_librarys_page_is_the_example() {
    let example = read("adapters/examples/leader.rs");
    let (_comment, code) = example.split_once("\n\n").unwrap();
    assert_eq!(Page::read("docs/library.md").block("rust"), code);
}

fn read(file: &str) -> String {
    fs::read_to_string(repository().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}
