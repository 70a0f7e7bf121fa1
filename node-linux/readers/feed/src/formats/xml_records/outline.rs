//! Collects the distinct paths of an XML document, such as `shop/offer/price`, and walks through their values.
//!
//! A path is known by its index in `Outline::paths`. A *variation* of a path has the same name and a *label*, and so gets
//! a column of its own. `<price type="net">` has the label `net`, and the second plain `<price>` of a product has the
//! label `2`.

use std::{borrow::Cow, collections::BTreeMap, io::Read, iter::successors};

use super::names;
use crate::{
    cell::{Step, Stop},
    formats::{
        memory_budget::append,
        xml::{self, Tag, Token},
    },
    refusal::{Refusal, excerpt},
};

/// Most different paths to the elements and attributes of a document.
const XML_PATHS_MAX: usize = 5000;

/// Once a document has more paths than this, elements with a new label, such as `<param name="Colour">`, are left out.
/// Prices are not.
const PARAMETERS_MAX: usize = 1000;

/// Most prices with one name in a product that get columns of their own.
const SAME_PRICES_MAX: u32 = 9;

/// The paths of a document, in the order in which they first occur. The first is the document itself.
pub(super) struct Outline {
    pub(super) paths: Vec<Path>,
    /// The number of elements and attributes that have been read.
    serial: u64,
}

/// All elements or attributes that have the same name and the same parent path.
#[derive(Default)]
pub(super) struct Path {
    pub(super) parent: usize,
    pub(super) name: String,
    /// The name, or the label of a field, in the form of [`names`].
    pub(super) plain: String,
    /// What tells it from others of its name, such as `net` in `<price type="net">`.
    pub(super) label: String,
    pub(super) has_prefix: bool,
    /// Its first text.
    pub(super) sample: Option<String>,
    pub(super) is_repeated: bool,
    pub(super) children: Vec<usize>,
    pub(super) count: u64,
    pub(super) has_digits: bool,
    pub(super) is_price: bool,
    is_prose: bool,
    /// The attributes that can give it a label.
    labels: &'static [&'static str],
    /// The paths of the children, by name.
    by_name: BTreeMap<String, usize>,
    /// The variations of this path, by label.
    by_label: BTreeMap<String, usize>,
    /// The serial number of the parent in which the path last occurred.
    last_parent: u64,
    /// How often the path has occurred in that parent.
    count_in_parent: u32,
}

/// What a walk through the document meets, with the number of its path.
#[derive(Clone, Copy)]
pub(super) enum Event<'a> {
    Open(usize),
    /// The text of an element or attribute, unless it is empty.
    Value(usize, &'a str),
    Close(usize),
}

/// An open element.
#[derive(Default)]
struct Element {
    path: usize,
    serial: u64,
    text: String,
    /// The open elements within it that count as its text.
    markup: usize,
    /// Whether it is left out with all that it holds.
    is_ignored: bool,
}

impl Outline {
    pub(super) fn read(text: impl Read) -> Result<Self, Refusal> {
        let mut outline = Self { paths: vec![Path::default()], serial: 0 };
        outline.walk(text, |_| Ok(()))?;
        Ok(outline)
    }

    /// Reads the document. Every walk gives its elements the same paths.
    pub(super) fn walk(&mut self, text: impl Read, mut visit: impl FnMut(Event<'_>) -> Step) -> Result<(), Refusal> {
        self.serial += 1;
        let mut open = vec![Element { serial: self.serial, ..Element::default() }];
        xml::read(text, |token| {
            let level = open.len();
            let Some(current) = open.last_mut() else { return Ok(()) };
            match token {
                Token::Text(text) if current.is_ignored || (current.text.is_empty() && text.trim().is_empty()) => {}
                Token::Text(text) => append(&mut current.text, if level > 1 { text } else { "" })?,
                Token::Open(name, _) if current.is_ignored || current.markup > 0 || self.is_markup(current, name) => {
                    current.markup += 1;
                    append(&mut current.text, " ")?;
                }
                Token::Close(_) if current.markup > 0 => current.markup -= 1,
                Token::Open(name, tag) => {
                    // Every open element may hold text beside its children, so only the start of that text stays in
                    // memory.
                    current.text.truncate(current.text.floor_char_boundary(4096));
                    current.text.shrink_to(4096);
                    let element = self.open(current, name, tag, level, &mut visit)?;
                    open.push(element);
                }
                Token::Close(_) => {
                    let Some(element) = open.pop().filter(|it| !it.is_ignored) else { return Ok(()) };
                    self.value(element.path, &element.text, &mut visit)?;
                    visit(Event::Close(element.path))?;
                }
            }
            Ok(())
        })
    }

    /// Returns a path and those around it, the innermost first, without the document.
    pub(super) fn ancestors(&self, path: usize) -> impl Iterator<Item = usize> {
        successors(Some(path), |path| Some(self.path(*path).parent)).take_while(|path| *path > 0)
    }

    pub(super) fn path(&self, path: usize) -> &Path {
        static NONE: std::sync::LazyLock<Path> = std::sync::LazyLock::new(Path::default);
        self.paths.get(path).unwrap_or(&NONE)
    }

    fn is_markup(&self, parent: &Element, name: &str) -> bool {
        self.path(parent.path).is_prose
            && names::is_in("p div span br b i u a ul ol li strong em h1 h2 h3 h4 table", name)
    }

    fn open(
        &mut self,
        parent: &Element,
        name: &str,
        tag: Tag<'_>,
        level: usize,
        visit: &mut impl FnMut(Event<'_>) -> Step,
    ) -> Result<Element, Stop> {
        let key = if tag.has_prefix() { Cow::Owned(format!(":{name}")) } else { name.into() };
        let mut path = self.child(parent.path, &key)?;
        // The children of the root may be products, whose names are no labels.
        let labels = if level > 2 { self.path(path).labels } else { &[] };
        let label = labels.iter().find_map(|name| Some((*name, excerpt(tag.get(name)?.trim()))));
        let label = label.filter(|(name, value)| !names::is_data_type(name, value));
        if let Some((_, label)) = &label {
            let is_new = !self.path(path).by_label.contains_key(label);
            if is_new && self.paths.len() > PARAMETERS_MAX && !self.path(path).is_price {
                return Ok(Element { is_ignored: true, ..Element::default() });
            }
            path = self.variation(path, label)?;
        }

        let occurrence = self.count(path, parent.serial);
        if occurrence > 1 && level > 2 && self.path(path).is_price && !self.has_number(path) {
            path = self.variation(path, &occurrence.min(SAME_PRICES_MAX).to_string())?;
        }
        self.serial += 1;
        visit(Event::Open(path))?;
        let is_label = |name: &str| label.as_ref().is_some_and(|(own, _)| *own == name);
        for (name, value) in
            tag.attributes().filter(|(name, value)| !is_label(name) && !names::is_data_type(name, value))
        {
            let attribute = self.child(path, &format!("@{}", excerpt(name)))?;
            self.count(attribute, self.serial);
            self.value(attribute, &value, visit)?;
        }
        Ok(Element { path, serial: self.serial, ..Element::default() })
    }

    /// Returns whether a path has an article number, as a row of a list that is called `price` does.
    pub(super) fn has_number(&self, path: usize) -> bool {
        let is_number = |name: &str| names::is_key(name) && !matches!(name, "name" | "id" | "code");
        self.path(path).children.iter().any(|child| is_number(&self.path(*child).plain))
    }

    /// Counts an occurrence of a path. Returns which one it is in its parent, from 1.
    fn count(&mut self, path: usize, parent: u64) -> u32 {
        let Some(own) = self.paths.get_mut(path) else { return 1 };
        own.count_in_parent = if own.last_parent == parent { own.count_in_parent.saturating_add(1) } else { 1 };
        own.last_parent = parent;
        own.count += 1;
        own.is_repeated |= own.count_in_parent > 1;
        own.count_in_parent
    }

    fn value(&mut self, path: usize, text: &str, visit: &mut impl FnMut(Event<'_>) -> Step) -> Step {
        let text = text.trim();
        let Some(own) = self.paths.get_mut(path).filter(|_| !text.is_empty()) else { return Ok(()) };
        own.sample.get_or_insert_with(|| excerpt(text));
        own.has_digits = own.has_digits || text.bytes().any(|byte| byte.is_ascii_digit());
        visit(Event::Value(path, text))
    }

    /// Returns the path of a child. Its key starts with `@` for an attribute, and with `:` if its name has a prefix.
    fn child(&mut self, parent: usize, key: &str) -> Result<usize, Refusal> {
        if let Some(path) = self.path(parent).by_name.get(key) {
            return Ok(*path);
        }
        let name = key.trim_start_matches(['@', ':']);
        let path = self.add(parent, name, "", key.starts_with(':'))?;
        self.paths.get_mut(parent).map(|parent| parent.by_name.insert(key.to_owned(), path));
        Ok(path)
    }

    /// Returns the path that is like this one, with a further label.
    fn variation(&mut self, base: usize, label: &str) -> Result<usize, Refusal> {
        let own = self.path(base);
        if let Some(path) = own.by_label.get(label) {
            return Ok(*path);
        }
        let labels = format!("{} {label}", own.label);
        let path = self.add(own.parent, &own.name.clone(), labels.trim(), own.has_prefix)?;
        self.paths.get_mut(base).map(|base| base.by_label.insert(label.to_owned(), path));
        Ok(path)
    }

    fn add(&mut self, parent: usize, name: &str, label: &str, has_prefix: bool) -> Result<usize, Refusal> {
        let path = self.paths.len();
        if path > XML_PATHS_MAX {
            return Err(Refusal("the XML has more than the limit of 5,000 different elements: ask for CSV".to_owned()));
        }

        let own = names::plain(name);
        let labels = names::labels(&own);
        let is_field = names::is_field(&own) && !label.is_empty();
        let plain = if is_field { names::plain(label) } else { own };
        let is_amount = names::is_value(&plain) || names::is_in("net gross netto brutto", &plain);
        let is_price = names::is_price(&plain) || (is_amount && self.path(parent).is_price);
        let name = name.to_owned();
        let label = label.to_owned();
        let is_prose = names::is_prose(&plain);
        self.paths.push(Path { parent, name, plain, label, has_prefix, is_price, is_prose, labels, ..Path::default() });
        self.paths.get_mut(parent).into_iter().for_each(|parent| parent.children.push(path));
        Ok(path)
    }
}
