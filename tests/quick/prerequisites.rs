//! The tests need no more than the README names.

use std::fs;

use symphony_tests::{servers::programs::BASIC, sources::rust_files};

/// Files that name another program, with the names.
const EXCEPTIONS: [(&str, &str); 8] = [
    // These work without their program.
    ("node-linux/build.rs", "git"),
    ("tests/sim/src/plant/build.rs", "rustfmt"),
    // These name no other program.
    ("node-linux/roles/cluster/src/exec/guard.rs", "/proc/self/exe"),
    ("node-linux/src/cli/groups.rs", "group"),
    // The README names Rust.
    ("tests/harness/board.rs", "rustc"),
    // Only root needs this, to start PostgreSQL.
    ("tests/harness/servers/postgres.rs", "setpriv"),
    // `cargo test` does not run these.
    ("tests/bench/footprint.rs", "make"),
    ("tests/bench/footprint/image.rs", "arm-none-eabi-nm arm-none-eabi-objdump"),
];

#[test]
fn no_test_starts_a_program_without_declaring_it() {
    let files = rust_files(&["adapters", "core", "model", "node-linux", "tests"], "target");
    assert!(files.len() > 100, "{files:?}");
    for file in files.iter().filter(|file| !file.ends_with(file!())) {
        let exception = EXCEPTIONS.iter().find(|(path, _)| file.ends_with(path));
        let source = fs::read_to_string(file).unwrap();
        let is_bare_trial = source.contains("Trial::test(") && !file.ends_with("tests/harness/servers.rs");
        assert!(!is_bare_trial, "{}: declare the programs of a test with `servers::trial`", file.display());

        for program in started_programs(&source) {
            let is_basic = BASIC.contains(&program.trim_start_matches("/bin/"));
            let is_excepted = exception.is_some_and(|(_, names)| names.split(' ').any(|name| name == program));
            assert!(
                is_basic || is_excepted,
                "{} starts {program}, which a machine may lack: put the test into tests/system, name the \
                 program in its `trial`, and start it with `programs::command`",
                file.display()
            );
        }
    }
}

#[test]
fn programs_are_found_as_literals_and_through_names() {
    let source = r#"
        const TOOL: &str = "jq";
        let python = "python3";
        Command::new("curl").arg("x");
        Command::new(TOOL);
        Command::new(&python);
        Symphony::start("perl", folder);
        Command::new(env!("CARGO_BIN_EXE_symphony"));
    "#;
    assert_eq!(started_programs(source), ["curl", "jq", "python3", "perl"]);
}

/// Returns the programs that a file starts by name. The name may stand in a constant or variable of the same file.
fn started_programs(source: &str) -> Vec<&str> {
    let calls = ["Command::new(", "Symphony::start("].into_iter().flat_map(|call| source.split(call).skip(1));
    let arguments = calls.filter_map(|rest| rest.split([',', ')']).next());
    arguments.filter_map(|argument| literal(argument).or_else(|| value_of(argument, source))).collect()
}

fn value_of<'a>(name: &str, source: &'a str) -> Option<&'a str> {
    let name = name.trim().trim_start_matches('&');
    let definitions = [format!("const {name}: &str ="), format!("let {name} =")];
    definitions.iter().find_map(|definition| literal(source.split_once(definition)?.1))
}

fn literal(code: &str) -> Option<&str> {
    code.trim_start().strip_prefix('"')?.split('"').next()
}
