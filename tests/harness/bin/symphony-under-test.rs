//! The program `symphony`, linked in this package so that tests never run a stale build of it.

fn main() -> std::process::ExitCode {
    symphony::main()
}
