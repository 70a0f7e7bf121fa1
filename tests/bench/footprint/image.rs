//! Reads linked images with binutils.

use std::{collections::BTreeMap, error::Error, path::Path, process::Command};

/// Functions of the compiler's runtime that copy, move, fill and compare memory. Nearly every program has them anyway.
const MEMORY_FUNCTIONS: [&str; 6] = ["memcpy", "memmove", "memset", "memclr", "memcmp", "bcmp"];

/// A linked image. Sizes are in bytes.
pub(super) struct Image {
    /// Code and constants.
    pub(super) code: u64,
    /// The part of `code` that is in [`MEMORY_FUNCTIONS`].
    pub(super) memory_functions: u64,
    /// The names of all functions and variables.
    pub(super) symbols: Vec<String>,
}

impl Image {
    pub(super) fn read(path: &Path) -> Result<Self, Box<dyn Error>> {
        // `size` would also count the padding and the stack of an ESP32, which are not loaded.
        let sections = output(Command::new("arm-none-eabi-objdump").args(["--section-headers", "--wide"]).arg(path))?;
        let mut code = 0;
        for line in sections.lines().filter(|line| line.contains(" LOAD,") && line.contains(" READONLY")) {
            code += u64::from_str_radix(line.split_whitespace().nth(2).ok_or("a section without a size")?, 16)?;
        }
        let arguments = ["--demangle", "--defined-only", "--print-size", "--size-sort"];
        let table = output(Command::new("arm-none-eabi-nm").args(arguments).arg(path))?;
        let mut symbols = Vec::new();
        // By address, because one function can have several names.
        let mut memory_functions = BTreeMap::new();
        for line in table.lines() {
            let [address, size, _, name] = *line.splitn(4, ' ').collect::<Vec<_>>() else { continue };
            let function = name.rsplit("::").next().unwrap_or_default().trim_start_matches("__aeabi_");
            if MEMORY_FUNCTIONS.contains(&function.trim_end_matches(['4', '8'])) {
                memory_functions.insert(address.to_owned(), u64::from_str_radix(size, 16)?);
            }
            symbols.push(name.to_owned());
        }
        Ok(Self { code, memory_functions: memory_functions.values().sum(), symbols })
    }

    /// Returns the size of the code without [`MEMORY_FUNCTIONS`].
    pub(super) fn own_code(&self) -> u64 {
        self.code - self.memory_functions
    }
}

/// Runs a program, and returns what it prints.
pub(super) fn output(command: &mut Command) -> Result<String, Box<dyn Error>> {
    let program = command.get_program().display().to_string();
    let output = command.output().map_err(|error| format!("{program}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{program}: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok(String::from_utf8(output.stdout)?)
}
