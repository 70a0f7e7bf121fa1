//! The features for firmware cover what their documentation says.

use std::{fs, path::Path};

use symphony_raft::{Duration, Instant};

#[test]
fn times_are_converted_in_both_directions_and_a_wait_is_never_shortened() {
    // A tick has 30.5 microseconds here.
    assert_eq!(embassy_time::Instant::from(Instant::from_micros(1_000_001)).as_ticks(), 32_769);
    assert_eq!(embassy_time::Duration::from(Duration::from_micros(1_000_001)).as_ticks(), 32_769);
    assert_eq!(Instant::from(embassy_time::Instant::from_ticks(32_769)), Instant::from_micros(1_000_030));
    assert_eq!(Duration::from(embassy_time::Duration::from_ticks(32_769)), Duration::from_micros(1_000_030));
    assert_eq!(embassy_time::Instant::from(Instant::MAX), embassy_time::Instant::MAX);
    assert_eq!(Duration::from(embassy_time::Duration::MAX), Duration::MAX);
}

/// Reads the sources, because a program with `defmt` links only on a board.
#[test]
fn every_public_type_can_be_formatted_with_defmt() {
    let mut source = String::new();
    read_all(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &mut source);
    let mut types = 0;
    for item in source.split("\n\n") {
        let name = item.lines().find_map(|line| line.strip_prefix("pub struct ").or(line.strip_prefix("pub enum ")));
        if let Some(name) = name.and_then(|name| name.split(|letter: char| !letter.is_alphanumeric()).next()) {
            let is_formatted = item.contains("derive(defmt::Format)") || source.contains(&format!("Format for {name}"));
            assert!(is_formatted, "{name}");
            types += 1;
        }
    }
    assert!(types > 50, "{types}");
}

fn read_all(folder: &Path, source: &mut String) {
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            read_all(&path, source);
        } else {
            *source += &fs::read_to_string(path).unwrap();
        }
    }
}
