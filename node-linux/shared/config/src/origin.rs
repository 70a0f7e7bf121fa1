//! The source of a value, and its display in error messages.

use std::{fmt, ops::Range, path::PathBuf, sync::Arc};

use crate::secrecy;

/// The source of a value.
#[derive(Clone, Debug)]
pub(crate) enum Origin {
    /// The default.
    Default,
    /// The configuration file.
    File(Place),
    /// The name of an environment variable.
    Variable(String),
    /// A flag, with the key for `--set`.
    Flag(String),
}

/// A part of the configuration file.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    source: Arc<Source>,
    /// Range in bytes; none for the whole file.
    span: Option<Range<usize>>,
    shown: Shown,
}

/// The part of the line that error messages may show.
#[derive(Clone, Copy, Debug)]
enum Shown {
    All,
    /// Only the part before this byte.
    UpTo(usize),
    Nothing,
}

/// A configuration file.
#[derive(Debug)]
pub(crate) struct Source {
    /// Path as the user wrote it.
    pub(crate) path: PathBuf,
    /// Its content.
    pub(crate) text: String,
}

impl Origin {
    /// Hides the value on the line, which may be a secret.
    #[must_use]
    pub(crate) fn hiding_value(self) -> Self {
        self.hiding(|_, span| span.start)
    }

    /// Hides everything after the key on its line.
    #[must_use]
    pub(crate) fn hiding_what_follows(self) -> Self {
        self.hiding(|text, span| {
            let equals = text.get(span.end..).and_then(|rest| rest.lines().next()).and_then(|rest| rest.find('='));
            // Headers of tables have no value.
            equals.map_or(text.len(), |offset| span.end + offset + 1)
        })
    }

    /// Returns a short form for lists: `symphony.toml:3`, or the name of the variable or flag.
    pub(crate) fn brief(&self) -> String {
        match self {
            Self::File(place) => place.line_and_column().map_or_else(
                || place.source.path.display().to_string(),
                |(line, _)| format!("{}:{line}", place.source.path.display()),
            ),
            other => other.to_string().trim_start_matches([' ', '-', '>']).to_owned(),
        }
    }

    /// Sort key of problems: first the file by position, then variables and flags by name.
    pub(crate) fn rank(&self) -> (u8, usize, &str) {
        match self {
            Self::File(place) => (0, place.start(), ""),
            Self::Variable(name) => (1, 0, name),
            Self::Flag(name) => (2, 0, name),
            Self::Default => (3, 0, ""),
        }
    }

    fn hiding(self, from: impl Fn(&str, &Range<usize>) -> usize) -> Self {
        match self {
            Self::File(mut place) => {
                place.shown =
                    place.span.as_ref().map_or(Shown::Nothing, |span| Shown::UpTo(from(&place.source.text, span)));
                Self::File(place)
            }
            other => other,
        }
    }
}

impl Place {
    /// Returns the range `span` of `source`, in bytes.
    pub(crate) fn new(source: &Arc<Source>, span: Option<Range<usize>>) -> Self {
        Self { source: Arc::clone(source), span, shown: Shown::All }
    }

    /// Hides the line.
    #[must_use]
    pub(crate) fn hiding_line(self) -> Self {
        Self { shown: Shown::Nothing, ..self }
    }

    /// Returns the line.
    pub(crate) fn line(&self) -> &str {
        let rest = self.source.text.get(self.line_start()..).unwrap_or_default();
        rest.lines().next().unwrap_or_default()
    }

    /// Returns the lines above.
    pub(crate) fn lines_before(&self) -> std::str::Lines<'_> {
        self.source.text.get(..self.line_start()).unwrap_or_default().lines()
    }

    /// Returns the first byte.
    fn start(&self) -> usize {
        self.span.as_ref().map_or(0, |span| span.start)
    }

    /// Returns the first byte of the line.
    fn line_start(&self) -> usize {
        let before = self.source.text.get(..self.start()).unwrap_or(&self.source.text);
        before.rfind('\n').map_or(0, |newline| newline + 1)
    }

    /// Returns line and column, from 1. Columns count characters.
    fn line_and_column(&self) -> Option<(usize, usize)> {
        self.span.as_ref()?;
        let before = self.source.text.get(self.line_start()..self.start()).unwrap_or_default();
        Some((self.lines_before().count() + 1, before.chars().count() + 1))
    }

    /// Shows the line with the range underlined.
    fn snippet(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Some(span), Some((line, column))) = (&self.span, self.line_and_column()) else { return Ok(()) };
        let line_start = self.line_start();
        let full = self.line();
        let shown = match self.shown {
            Shown::All => full,
            Shown::UpTo(end) => full.get(..end.saturating_sub(line_start).min(full.len())).unwrap_or_default(),
            Shown::Nothing => return Ok(()),
        };
        let shown = match secrecy::first_value(shown) {
            Some(secret) if line_start + secret < span.start => return Ok(()),
            Some(secret) => shown.get(..secret).unwrap_or_default(),
            None => shown,
        };
        let ellipsis = match shown {
            _ if shown.len() == full.len() => "",
            _ if shown.ends_with('=') => " …",
            _ => "…",
        };
        let end = (span.end - line_start).min(shown.len());
        let marked = shown.get(span.start - line_start..end).map_or(1, |text| text.chars().count().max(1));
        // Replace control characters, which would act on the terminal.
        let shown = shown.replace(|c: char| c.is_control() && c != '\t', "\u{fffd}");
        // Keep tabs, so that the underline is below its text.
        let indent: String = shown.chars().take(column - 1).map(|c| if c == '\t' { '\t' } else { ' ' }).collect();
        let gutter = " ".repeat(line.to_string().len());
        write!(f, "\n{gutter} |\n{line} | {shown}{ellipsis}\n{gutter} | {indent}{}", "^".repeat(marked))
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str(" --> default value"),
            Self::Variable(name) => write!(f, " --> environment variable {name}"),
            Self::Flag(name) => write!(f, " --> flag {name}"),
            Self::File(place) => {
                write!(f, " --> {}", place.source.path.display())?;
                if let Some((line, column)) = place.line_and_column() {
                    write!(f, ":{line}:{column}")?;
                }
                place.snippet(f)
            }
        }
    }
}
