//! `symphony exec` never runs two copies of a program at once.
//!
//! Every copy takes a file lock, which its children inherit. So the kernel detects overlaps: a copy gets the lock only
//! if every process of the previous copy has ended.

mod edges;
mod hook;
mod watch;

use std::{fs, process::Command};

use libtest_mimic::Trial;
use symphony_test_support::wait_until;
use symphony_tests::{
    nodes::{IDS, NodeCluster, TOKEN},
    runtime::block_on,
    servers::{namespaces, trial},
    symphony::{Symphony, Visitor},
};

use crate::PROGRAM;

const LOCK: &str = "exec 9> lock; flock -n 9 || echo $SYMPHONY_ID >> overlaps";
const REPORT: &str = "echo $SYMPHONY_ID $SYMPHONY_TERM $PPID >> starts";

/// Ignores signals, and has a child that does so too, in another session and without a parent.
const STUBBORN: &str = "trap '' HUP INT TERM; (setsid sleep 300 &)";
/// Without a cgroup, the sentinel reaches only the process group.
const STUBBORN_IN_CGROUP: &str =
    "trap '' HUP INT TERM; if grep -q symphony-exec- /proc/self/cgroup; then (setsid sleep 300 &); fi";
/// Needs a moment to finish.
const POLITE: &str = "trap 'sleep 0.2 && echo >> finished; exit' TERM";
const WORK: &str = "sleep 300 & wait";

type Fault = fn(&mut Copies, Start);

pub(crate) fn trials() -> Vec<Trial> {
    let faults: [(&str, &str, Fault); 8] = [
        ("the node is killed", STUBBORN, |copies, old| copies.signal("KILL", old, false)),
        ("the node is frozen", STUBBORN, |copies, old| copies.signal("STOP", old, false)),
        ("node and guard are killed", STUBBORN_IN_CGROUP, |copies, old| copies.signal("KILL", old, true)),
        ("the guard is killed", STUBBORN_IN_CGROUP, |_, old| {
            Command::new("sh").args(["-c", &format!("kill -s KILL {}", old.guard)]).status().unwrap();
        }),
        ("node and guard are frozen", STUBBORN, |copies, old| copies.signal("STOP", old, true)),
        ("the node is stopped", STUBBORN, |copies, old| copies.cluster.process(old.node).stop()),
        ("the node hands over", STUBBORN, |copies, old| copies.pause(old.node)),
        ("the node is removed", STUBBORN, |copies, old| {
            let _ = copies.cluster.ask(old.node % 3 + 1, &["member", "remove", &old.node.to_string()]);
        }),
    ];
    let others: [(&str, fn()); 5] = [
        ("a program without a majority can finish, and starts again", finishes_without_a_majority),
        ("a program that fails moves to another node", failure_moves_the_program),
        ("a program that is done runs once in each term", success_lasts_for_the_term),
        ("mistakes are reported at the start", mistakes_are_reported),
        ("the example of --help works", help_example_works),
    ];
    let programs = ["flock", "setsid", "timeout"];
    let mut trials = Vec::from(others.map(|(name, test)| trial(&format!("exec: {name}"), &programs, test)));
    trials.extend(watch::TESTS.map(|(name, test)| trial(&format!("exec: {name}"), &programs, test)));
    trials.extend(edges::TESTS.map(|(name, test)| trial(&format!("exec: {name}"), &programs, test)));
    trials.push(namespaces::trial(
        "exec: a container's first process leaves no zombies",
        &[],
        edges::first_process_reaps,
    ));
    trials.extend(hook::TESTS.map(|(name, test)| trial(&format!("hook: {name}"), &programs, test)));
    for (fault_name, prelude, fault) in faults {
        for flags in [&[][..], &["--no-cgroup"]] {
            trials.push(trial(&format!("exec: one copy runs when {fault_name} {flags:?}"), &programs, move || {
                let mut copies = Copies::start(flags, prelude, WORK);
                let old = copies.wait_for(|_| true);
                fault(&mut copies, old);
                copies.wait_for(|new| new.node != old.node && new.term > old.term);
            }));
        }
    }
    trials
}

fn finishes_without_a_majority() {
    let mut copies = Copies::start(&[], POLITE, WORK);
    let mut old = copies.wait_for(|_| true);
    // A busy machine can use up the time to finish, but not every time.
    let has_finished = wait_until(|| {
        let followers = IDS.into_iter().filter(|id| *id != old.node);
        followers.clone().for_each(|id| copies.cluster.process(id).signal("STOP"));
        let lock = copies.cluster.path("lock");
        assert!(wait_until(|| fs::File::open(&lock).unwrap().try_lock().is_ok()), "still running");
        followers.for_each(|id| copies.cluster.process(id).signal("CONT"));
        old = copies.wait_for(|new| new.guard != old.guard);
        copies.cluster.path("finished").exists()
    });
    assert!(has_finished);
}

fn failure_moves_the_program() {
    let mut copies = Copies::start(&[], STUBBORN, "exit 3");
    let old = copies.wait_for(|_| true);
    copies.wait_for(|new| new.node != old.node);
    assert!(wait_until(|| IDS.iter().any(|id| copies.cluster.log(*id).contains("exit status: 3"))));
    assert!(copies.cluster.process(old.node).is_running(), "the node still votes");
}

fn success_lasts_for_the_term() {
    let copies = Copies::start(&[], ":", "exit 0");
    let old = copies.wait_for(|_| true);
    assert!(wait_until(|| copies.run(old.node, &["status"]).0 == 4), "the program runs nowhere");
    // Long enough for a second start.
    let has_led_long = |id| block_on(copies.cluster.get(id, "/leader?for=11s")).is_some_and(|(code, _)| code == 200);
    assert!(wait_until(|| IDS.into_iter().any(has_led_long)));
    let finishes = |line: &&str| line.contains("has finished") && line.ends_with(&format!("term={}", old.term));
    assert!(copies.cluster.log(old.node).lines().filter(finishes).count() <= 1);
    copies.pause(old.node);
    copies.wait_for(|new| new.term > old.term);
}

fn mistakes_are_reported() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("node2.toml"), "").unwrap();
    for (command, advice) in [
        ("exec -- no-such-program", "no-such-program is not an executable file"),
        ("exec --json --set node.heartbeat=100ms -- true", "\"message\":\"node.heartbeat must be at most a quarter"),
        ("node --hook ./no-such-hook", "node.hook: ./no-such-hook is not an executable file"),
        ("init --nodes 3 --out .", "node2.toml exists"),
    ] {
        let mut process = Symphony::start(PROGRAM, folder.path(), "mistake", command.split(' '), &[]);
        assert_eq!(process.wait(), Some(1));
        assert!(process.log().contains(advice), "{}", process.log());
    }
}

fn help_example_works() {
    let help = String::from_utf8(Command::new(PROGRAM).arg("--help").output().unwrap().stdout).unwrap();
    let example = help.lines().skip_while(|line| !line.starts_with("Start a cluster of three")).skip(1);
    let mut script = "PATH=$PWD:$PATH\n".to_owned();
    for line in example.take_while(|line| !line.starts_with("Sources of")).filter(|line| !line.is_empty()) {
        let wait = |nodes| format!("until [ $(grep -o 'node . works' ../help.out | sort -u | wc -l) -ge {nodes} ]");
        script += &match line.strip_prefix("  ") {
            None => format!("{}; do sleep 0.2; done\n", wait(1)),
            Some(stop) if stop.starts_with("kill") => format!("{}; do sleep 0.2; done\n{stop}\nwait\n", wait(2)),
            // Retry, because an election may interrupt the command.
            Some(question) if question.contains('#') => format!("until {question}\ndo sleep 1; done\n"),
            Some(command) => format!("{command}\n"),
        };
    }
    let folder = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(PROGRAM, folder.path().join("symphony")).unwrap();
    let mut shell = Symphony::start("bash", folder.path(), "help", ["-ec", &script], &[]);
    shell.succeed();
    assert!(shell.output().contains("works in term"), "{}", shell.output());
}

/// One start of the program.
#[derive(Clone, Copy)]
struct Start {
    node: u16,
    term: u64,
    guard: u32,
}

/// Three nodes with the same program.
struct Copies {
    cluster: NodeCluster,
}

impl Copies {
    fn start(flags: &[&str], prelude: &str, work: &str) -> Self {
        let script = format!("{LOCK}; {prelude}; {REPORT}; {work}");
        // A stubborn program outlasts the lease of 4 s.
        let times = ["exec", "--set", "node.heartbeat=250ms", "--set", "node.stop_timeout=5s"];
        let command = [&times, flags, &["--", "sh", "-c", &script]].concat();
        let mut cluster = NodeCluster::new(PROGRAM).with_command(&command);
        for id in IDS {
            cluster.start(id);
        }
        Self { cluster }
    }

    /// Waits until the latest start satisfies `is_wanted`, and asserts that no two copies have overlapped.
    fn wait_for(&self, is_wanted: impl Fn(&Start) -> bool) -> Start {
        let latest = || {
            let starts = fs::read_to_string(self.cluster.path("starts")).ok()?;
            let [node, term, guard] = starts.lines().last()?.split(' ').collect::<Vec<_>>()[..] else { return None };
            Some(Start { node: node.parse().ok()?, term: term.parse().ok()?, guard: guard.parse().ok()? })
        };
        let mut start = None;
        let has_started = wait_until(|| {
            start = latest().filter(&is_wanted);
            start.is_some()
        });
        let logs = || IDS.map(|id| self.cluster.log(id)).join("\n");
        assert!(!self.cluster.path("overlaps").exists(), "two copies ran at once:\n{}", logs());
        assert!(has_started, "the program does not start:\n{}", logs());
        start.unwrap()
    }

    /// Sends a signal to the node's whole process group, as a terminal does.
    fn signal(&mut self, name: &str, start: Start, with_guard: bool) {
        let guard = if with_guard { start.guard.to_string() } else { String::new() };
        let kill = format!("kill -s {name} -- {guard} -{}", self.cluster.process(start.node).id());
        Command::new("sh").args(["-c", &kill]).status().unwrap();
    }

    /// Runs a command that asks node `id`, and returns its exit code and its output.
    fn run(&self, id: u16, arguments: &[&str]) -> (i32, String) {
        // All commands append to one log.
        let _ = fs::remove_file(self.cluster.path("command.log"));
        let mut command = self.cluster.command(id, arguments);
        (command.wait().unwrap(), command.output() + &command.log())
    }

    fn pause(&self, id: u16) {
        let url = format!("{}/v1/election/pause", self.cluster.url(id));
        let response = block_on(async { Visitor::bearing(TOKEN).client().post(url).send().await });
        response.unwrap().error_for_status().unwrap();
    }
}
