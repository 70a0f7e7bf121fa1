//! The path of a value in the configuration: `scraper.sites[0].name`.

use std::fmt;

/// Keys and indexes, from the root.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Path(Vec<Segment>);

/// A part of a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Segment {
    /// A key of a table.
    Key(String),
    /// An index of a list, from 0.
    Index(usize),
}

impl Path {
    /// A key of a section.
    pub(crate) fn new(section: &str, key: &str) -> Self {
        Self::default().key(section).key(key)
    }

    /// Returns the path of `key` in this table.
    #[must_use]
    pub(crate) fn key(&self, key: &str) -> Self {
        self.then(Segment::Key(key.to_owned()))
    }

    /// Returns the path of the element at `index`, from 0.
    #[must_use]
    pub(crate) fn index(&self, index: usize) -> Self {
        self.then(Segment::Index(index))
    }

    /// Prefixes this path with `outer`.
    pub(crate) fn prepend(&mut self, outer: Segment) {
        self.0.insert(0, outer);
    }

    /// Returns the parts, from the root.
    pub(crate) fn segments(&self) -> &[Segment] {
        &self.0
    }

    fn then(&self, segment: Segment) -> Self {
        let mut path = self.clone();
        path.0.push(segment);
        path
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, segment) in self.0.iter().enumerate() {
            match segment {
                Segment::Key(key) if position == 0 => f.write_str(key)?,
                Segment::Key(key) => write!(f, ".{key}")?,
                Segment::Index(index) => write!(f, "[{index}]")?,
            }
        }
        Ok(())
    }
}
