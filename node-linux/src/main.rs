//! The `symphony` program.
//!
//! The program keeps the system's allocator. mimalloc and jemalloc make storing no cheaper, and exports by up to a
//! quarter. But with either, the largest valid request exceeds the memory of a web node.

fn main() -> std::process::ExitCode {
    symphony::main()
}
