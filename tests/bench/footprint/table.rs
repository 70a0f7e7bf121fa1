//! The tables of measurements in `docs/performance.md`.

use std::{error::Error, fmt};

use super::Measurement;

/// The lines before and after the table.
const BEGIN: &str = "<!-- from footprint -->";
const END: &str = "<!-- end -->";

/// The allowed difference in per cent. Compilers differ, and a small change should not need a new table.
const TOLERANCE: u64 = 5;

/// A name, and the function that returns the value of a processor. Sizes are in bytes.
type Row = (&'static str, fn(&Measurement) -> u64);

const ROWS: [Row; 20] = [
    ("code: election without authentication", |measured| measured.election),
    ("code: the whole core", |measured| measured.core),
    ("code: `memcpy` and similar functions", |measured| measured.memory_functions),
    ("code: a complete firmware, with network and log", |measured| measured.firmware),
    ("RAM: a node with 4 peers", |measured| measured.node),
    ("stack: the deepest call", |measured| measured.stack),
    ("flash: the state of a node with 4 peers", |measured| measured.state),
    ("instructions: build a heartbeat", |measured| measured.build),
    ("instructions: handle a heartbeat", |measured| measured.handle),
    ("instructions: refuse a forged heartbeat", |measured| measured.refuse),
    ("supervised node: code, with the core and the store", |measured| measured.supervised),
    ("supervised node: RAM", |measured| measured.supervised_run.memory),
    ("supervised node: stack of the start", |measured| measured.supervised_run.start_stack),
    ("supervised node: stack of a turn", |measured| measured.supervised_run.stack),
    ("C library: code and texts of all functions", |measured| measured.c_code),
    ("C library: RAM of `sy_node` and `sy_output`", |measured| measured.c_run.memory),
    ("C library: stack of `sy_start`", |measured| measured.c_run.start_stack),
    ("C library: stack of later calls", |measured| measured.c_run.stack),
    ("C library: RAM of `sy_supervised` and `sy_output`", |measured| measured.c_supervised.memory),
    ("C library: stack of `sy_supervised_start`", |measured| measured.c_supervised.start_stack),
];

/// A table with a column for each processor, and one with a row for each capacity of a node.
#[derive(Debug)]
pub struct Table<'a>(pub &'a [Measurement]);

impl fmt::Display for Table<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let processors: Vec<_> = self.0.iter().map(|measured| measured.processor).collect();
        writeln!(f, "| sizes in bytes | {} |\n|---|{}", processors.join(" | "), "---|".repeat(processors.len()))?;
        for (name, value) in ROWS {
            let values: Vec<_> = self.0.iter().map(|measured| group_digits(value(measured))).collect();
            writeln!(f, "| {name} | {} |", values.join(" | "))?;
        }

        writeln!(f, "\n| `PEERS_MAX` | node in RAM | state in flash |\n|---|---|---|")?;
        self.0.first().iter().flat_map(|measured| &measured.capacities).try_for_each(|row| writeln!(f, "{row}"))
    }
}

impl Table<'_> {
    /// Compares this table with the one in `page`.
    ///
    /// # Errors
    /// The page has no such table, or one with other numbers.
    pub fn check(&self, page: &str) -> Result<(), Box<dyn Error>> {
        let table = page.split_once(BEGIN).and_then(|(_, after)| after.split_once(END));
        let (table, _) = table.ok_or_else(|| format!("no table between {BEGIN} and {END}"))?;
        let measured = self.to_string();
        let has_capacities = self.0.iter().flat_map(|measured| &measured.capacities).all(|row| table.contains(row));
        let is_equal = has_capacities
            && table.trim().lines().count() == measured.lines().count()
            && table.trim().lines().zip(measured.lines()).all(|(line, measured)| agree(line, measured));
        if is_equal { Ok(()) } else { Err(format!("the table should be\n{measured}").into()) }
    }
}

/// Returns whether two lines have the same texts and nearly the same numbers.
fn agree(line: &str, measured: &str) -> bool {
    let (cells, measured): (Vec<_>, Vec<_>) = (line.split('|').collect(), measured.split('|').collect());
    let number = |cell: &str| cell.trim().replace(',', "").parse::<u64>().ok();
    cells.len() == measured.len()
        && cells.iter().zip(measured).all(|(cell, measured)| match (number(cell), number(measured)) {
            (Some(cell), Some(measured)) => cell.abs_diff(measured) * 100 <= measured * TOLERANCE,
            _ => cell.trim() == measured.trim(),
        })
}

/// Formats a number with commas between groups of three digits.
fn group_digits(number: u64) -> String {
    if number < 1000 { number.to_string() } else { format!("{},{:03}", group_digits(number / 1000), number % 1000) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_are_grouped() {
        for (number, text) in [(0, "0"), (999, "999"), (1_000, "1,000"), (1_234_056, "1,234,056")] {
            assert_eq!(group_digits(number), text);
        }
    }

    #[test]
    fn other_numbers_are_found() {
        let measured = "| code | 12,345 | 416 |";
        for (line, agrees) in [
            ("| code | 12,345 | 416 |", true),
            ("| code | 12,900 | 416 |", true),
            ("| code | 13,000 | 416 |", false),
            ("| code | 12,345 |", false),
            ("| text | 12,345 | 416 |", false),
        ] {
            assert_eq!(agree(line, measured), agrees, "{line}");
        }
    }
}
