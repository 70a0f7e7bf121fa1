//! Aligned tables, coloured on a terminal.

use std::{
    env,
    fmt::{self, Display, Write as _},
    io::{self, IsTerminal as _},
    sync::LazyLock,
};

use clap::builder::styling::{AnsiColor, Style};

use crate::output::one_line;

pub(super) const GOOD: Style = AnsiColor::Green.on_default().bold();
pub(super) const WARNING: Style = AnsiColor::Yellow.on_default();
pub(super) const BAD: Style = AnsiColor::Red.on_default().bold();
pub(super) const BOLD: Style = Style::new().bold();

/// Whether standard output is a terminal that understands escape sequences.
pub(super) static IS_TERMINAL: LazyLock<bool> =
    LazyLock::new(|| io::stdout().is_terminal() && env::var_os("TERM").is_none_or(|name| name != "dumb"));
static HAS_COLOURS: LazyLock<bool> =
    LazyLock::new(|| *IS_TERMINAL && env::var_os("NO_COLOR").is_none_or(|value| value.is_empty()));

/// Text on one line, with a style. It may come from outside.
pub(super) struct Cell(String, Style);

impl Cell {
    pub(super) fn styled(text: impl Display, style: Style) -> Self {
        Self(one_line(&text.to_string()), style)
    }

    pub(super) fn plain(text: impl Display) -> Self {
        Self::styled(text, Style::new())
    }

    pub(super) fn optional(text: Option<impl Display>) -> Self {
        text.map_or_else(|| Self::plain("-"), Self::plain)
    }

    fn width(&self) -> usize {
        self.0.chars().count()
    }
}

impl Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(text, style) = self;
        if *HAS_COLOURS { write!(f, "{style}{text}{style:#}") } else { f.write_str(text) }
    }
}

/// Formats a table whose columns are as wide as their widest cells. A column without a name is left out.
pub(super) fn format<const COLUMNS: usize>(
    head: [&str; COLUMNS],
    rows: impl Iterator<Item = [Cell; COLUMNS]>,
) -> String {
    let rows: Vec<_> = [head.map(|name| Cell::styled(name, BOLD))].into_iter().chain(rows).collect();
    let width = |column| rows.iter().filter_map(|row| row.get(column)).map(Cell::width).max().unwrap_or(0);
    let widths: [usize; COLUMNS] = std::array::from_fn(width);
    let mut text = String::new();
    for row in &rows {
        for ((cell, width), _) in row.iter().zip(widths).zip(head).filter(|(_, name)| !name.is_empty()) {
            let _ = write!(text, "{cell}{}", " ".repeat(width - cell.width() + 2));
        }
        text.truncate(text.trim_end().len());
        text.push('\n');
    }
    text
}
