//! Counts what a JSONPath would match, before it is evaluated.
//!
//! The library collects all matches of each step, and does not show the steps of a path. A path that descends twice, or
//! has a union or a query in a filter, can match each value a huge number of times.
//!
//! For example, `$..*..*` matches a value ten levels deep nine times. So this module parses the path into an
//! `Outline`, and walks that over the JSON with a budget: looking at a value costs 1, and a match costs `VISITS_PER_MATCH`.

use serde_json::Value;
use serde_json_path::JsonPath;

/// Most matches of a path, summed over its steps and filters.
pub(crate) const JSON_MATCHES_MAX: usize = 1_000_000;

/// Values that a path may look at for each match that it may have.
const VISITS_PER_MATCH: usize = 4;

/// The steps of a path.
pub(crate) struct Outline {
    /// Whether it starts at `$` instead of `@`.
    is_absolute: bool,
    segments: Vec<Segment>,
}

struct Segment {
    descends: bool,
    selectors: Vec<Selector>,
}

enum Selector {
    /// A name, an index, a slice or the wildcard.
    Plain(JsonPath),
    /// The queries in a filter. It is taken to match every value.
    Filter(Vec<Outline>),
}

impl Outline {
    /// Returns the outline of a valid JSONPath; none if it matches no value twice, and so needs no check.
    pub(crate) fn from_path(mut path: &str) -> Option<Self> {
        let outline = Self::parse(&mut path);
        let descents = outline.segments.iter().filter(|segment| segment.descends).count();
        (descents > 1 || !outline.segments.iter().all(Segment::is_simple)).then_some(outline)
    }

    /// Returns whether the path stays within [`JSON_MATCHES_MAX`] on this value.
    pub(crate) fn fits(&self, root: &Value) -> bool {
        Count { root, visits_left: JSON_MATCHES_MAX * VISITS_PER_MATCH }.walk(&self.segments, root).is_some()
    }

    /// Consumes the query with which the text starts.
    fn parse(text: &mut &str) -> Self {
        let is_absolute = next(text) == Some('$');
        let mut segments = Vec::new();
        while text.trim_start().starts_with(['.', '[']) {
            let descends = text.trim_start().starts_with("..");
            *text = text.trim_start().trim_start_matches('.').trim_start();
            let selectors = if text.starts_with('[') {
                bracket(text)
            } else {
                let ends_name = |c: char| c.is_ascii() && !c.is_ascii_alphanumeric() && !matches!(c, '_' | '*');
                let (name, rest) = text.split_at(text.find(ends_name).unwrap_or(text.len()));
                *text = rest;
                vec![Selector::plain(&format!("$.{name}"))]
            };
            segments.push(Segment { descends, selectors });
        }
        Self { is_absolute, segments }
    }
}

impl Segment {
    /// Returns whether it has one selector, and no filter that searches.
    fn is_simple(&self) -> bool {
        let is_local =
            |query: &Outline| !query.is_absolute && query.segments.iter().all(|it| !it.descends && it.is_simple());
        match self.selectors.as_slice() {
            [Selector::Plain(_)] => true,
            [Selector::Filter(queries)] => queries.iter().all(is_local),
            _ => false,
        }
    }
}

impl Selector {
    fn plain(path: &str) -> Self {
        JsonPath::parse(path).map_or(Self::Filter(Vec::new()), Self::Plain)
    }
}

/// Consumes the selectors in brackets.
fn bracket(text: &mut &str) -> Vec<Selector> {
    next(text);
    let mut selectors = Vec::new();
    let mut queries = Vec::new();
    let mut start = *text;
    let mut depth = 0_usize;
    loop {
        if text.starts_with(['$', '@']) {
            queries.push(Outline::parse(text));
            continue;
        }
        let selector = start.get(..start.len() - text.len()).unwrap_or_default().trim();
        match next(text) {
            Some(quote @ ('"' | '\'')) => {
                while let Some(c) = next(text).filter(|c| *c != quote) {
                    if c == '\\' {
                        next(text);
                    }
                }
            }
            Some('(') => depth += 1,
            Some(')') => depth = depth.saturating_sub(1),
            end @ (Some(',' | ']') | None) if depth == 0 || end.is_none() => {
                selectors.push(match selector.starts_with('?') {
                    true => Selector::Filter(std::mem::take(&mut queries)),
                    false => Selector::plain(&format!("$[{selector}]")),
                });
                if end != Some(',') {
                    return selectors;
                }
                start = text;
            }
            _ => {}
        }
    }
}

fn next(text: &mut &str) -> Option<char> {
    let mut chars = text.chars();
    let first = chars.next();
    *text = chars.as_str();
    first
}

/// Follows a path depth first, and keeps no match.
struct Count<'a> {
    root: &'a Value,
    visits_left: usize,
}

impl Count<'_> {
    /// Returns none beyond the limit.
    fn walk(&mut self, segments: &[Segment], value: &Value) -> Option<()> {
        let Some((segment, rest)) = segments.split_first() else { return Some(()) };
        if !value.is_array() && !value.is_object() {
            return self.spend(1);
        }
        let members = || value.as_object().into_iter().flat_map(serde_json::Map::values);
        let children = || value.as_array().into_iter().flatten().chain(members());
        for selector in &segment.selectors {
            self.spend(1)?;
            let (matches, queries) = match selector {
                Selector::Plain(path) => (path.query(value).all(), [].as_slice()),
                Selector::Filter(queries) => (children().collect(), queries.as_slice()),
            };
            self.spend(matches.len() * VISITS_PER_MATCH)?;
            for child in matches {
                for query in queries {
                    self.walk(&query.segments, if query.is_absolute { self.root } else { child })?;
                }
                self.walk(rest, child)?;
            }
        }
        if segment.descends { children().try_for_each(|child| self.walk(segments, child)) } else { Some(()) }
    }

    fn spend(&mut self, visits: usize) -> Option<()> {
        self.visits_left = self.visits_left.checked_sub(visits)?;
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_path_that_multiplies_its_matches_is_refused() {
        let value = (0..60).fold(json!(vec![1; 30_000]), |inner, _| json!({"a": inner, "]'$..*": 1}));
        let unions = format!("${}", "['a', \"a\"]".repeat(30));
        for (path, fits) in [
            ("$..*", true),
            ("$.a..a.a[0, 1]", true),
            ("$..b..*", true),
            (r"$..[']\'$..*']..*", true),
            ("$..[?@.a == '$..*..*' || match(@.b, 'x,y')]", true),
            ("$..a..*", false),
            ("$..[ 'a' ]..[0:]", false),
            ("$[?@..a..*]", false),
            ("$[?count(@..a..*) > 1, 'b']", false),
            ("$..[?$..b]", false),
            (&unions, false),
        ] {
            JsonPath::parse(path).unwrap();
            assert_eq!(Outline::from_path(path).is_none_or(|outline| outline.fits(&value)), fits, "{path}");
        }
    }
}
