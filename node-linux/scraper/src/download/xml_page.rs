//! Finds the products in a page of XML, and the statements beside them.

use std::{borrow::Cow, collections::HashMap, ops::Range};

use quick_xml::{
    Reader,
    escape::unescape,
    events::{BytesStart, Event},
};

use super::{
    list_page::{Part, Structure},
    paging::{Paging, is_about_list},
};

/// Most levels, and most different names of elements, as in the reader of lists.
const LEVELS_MAX: usize = 100;
const NAMES_MAX: usize = 5000;

/// Longest name of an element, in bytes.
const NAME_SIZE_MAX: usize = 256;

/// An open element.
struct Element {
    name: String,
    /// Where its tag begins, and where its content does.
    tag_start: usize,
    start: usize,
    has_attributes: bool,
    has_children: bool,
}

/// All elements with one name.
#[derive(Default)]
struct Occurrences {
    count: usize,
    /// In bytes.
    size: usize,
}

/// Returns none unless the text is one well-formed document, and no web page.
pub(super) fn parse(text: &[u8]) -> Option<Structure> {
    let text = &*as_text(text);
    let mut reader = Reader::from_str(text);
    reader.config_mut().allow_dangling_amp = true;
    reader.config_mut().expand_empty_elements = true;

    let mut paging = Paging::default();
    let mut open = Vec::<Element>::new();
    // The elements that may be products.
    let mut counts = HashMap::<String, Occurrences>::new();
    // From the first such element in the root to the last. A currency before them must not be repeated for each page.
    let mut products: Option<Range<usize>> = None;
    loop {
        let position = usize::try_from(reader.buffer_position()).ok()?;
        match reader.read_event().ok()? {
            Event::Start(tag) => {
                let name = tag.local_name().as_ref().to_owned();
                if open.len() >= LEVELS_MAX || name.len() > NAME_SIZE_MAX || counts.len() > NAMES_MAX {
                    return None;
                }
                note_attributes(&mut paging, &open, &name, &tag);
                open.last_mut().into_iter().for_each(|parent| parent.has_children = true);
                let start = usize::try_from(reader.buffer_position()).ok()?;
                open.push(Element {
                    name,
                    tag_start: position,
                    start,
                    has_attributes: tag.attributes().next().is_some(),
                    has_children: false,
                });
            }
            Event::End(_) => {
                let Element { name, tag_start, start, has_attributes, has_children } = open.pop()?;
                if open.is_empty() {
                    // Of the repeated elements, a product is larger than its parts, such as its images.
                    let largest = counts.into_values().max_by_key(|it| (it.count > 1, it.size));
                    let rows = largest.map_or(0, |it| it.count);
                    let is_page = name.eq_ignore_ascii_case("html");
                    let parts = vec![Part { name: name.into(), range: products.unwrap_or(position..position) }];
                    return (!is_page).then_some(Structure { parts, rows, paging });
                }
                if !has_children && describes_list(&open) {
                    paging.note(&name, &plain(text.get(start..position)?.trim()));
                }
                if has_children || has_attributes {
                    let end = usize::try_from(reader.buffer_position()).ok()?;
                    let occurrences = counts.entry(name).or_default();
                    occurrences.count += 1;
                    occurrences.size += end - tag_start;
                    if open.len() == 1 {
                        products = Some(products.map_or(tag_start, |known| known.start)..end);
                    }
                }
            }
            Event::Eof => return None,
            _ => {}
        }
    }
}

/// Returns a text with the same positions. In an encoding such as ISO-8859-1, the markup is still ASCII.
fn as_text(bytes: &[u8]) -> Cow<'_, str> {
    let ascii = |byte: &u8| if byte.is_ascii() { char::from(*byte) } else { '_' };
    str::from_utf8(bytes).map_or_else(|_| bytes.iter().map(ascii).collect(), Cow::Borrowed)
}

/// Notes the attributes of an element that describes the list, and Atom's `<link rel="next" href="…">`.
fn note_attributes(paging: &mut Paging, around: &[Element], name: &str, tag: &BytesStart<'_>) {
    let attributes = || tag.attributes().map_while(Result::ok);
    if around.is_empty() || (around.len() == 1 && is_about_list(name)) {
        attributes().for_each(|attribute| paging.note(attribute.key.0, &plain(&attribute.value)));
    } else if describes_list(around) && attributes().any(|it| it.key.0 == "rel" && it.value == "next") {
        attributes().filter(|it| it.key.0 == "href").for_each(|target| paging.note("next", &plain(&target.value)));
    }
}

/// Returns whether the children of these open elements are about the list, and not about a product.
fn describes_list(open: &[Element]) -> bool {
    match open {
        [_root] => true,
        [_root, part] => is_about_list(&part.name),
        _ => false,
    }
}

fn plain(text: &str) -> Cow<'_, str> {
    let literal = text.strip_prefix("<![CDATA[").and_then(|rest| rest.strip_suffix("]]>"));
    literal.map_or_else(|| unescape(text).unwrap_or(text.into()), Cow::Borrowed)
}
