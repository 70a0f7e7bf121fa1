//! Reads XML as a stream of tokens, in little memory. It reads no document type, so it expands and fetches no entity.

use std::{
    borrow::Cow,
    io::{BufReader, Read},
    str::FromStr,
};

use quick_xml::{
    Reader,
    escape::{resolve_xml_entity, unescape},
    events::{BytesRef, BytesStart, Event},
};

use super::memory_budget::{LINE_SIZE_MAX, long_text};
use crate::{
    cell::{Step, finish},
    refusal::{Refusal, excerpt},
};

/// Most elements within each other.
const XML_LEVELS_MAX: usize = 100;

/// Longest name of an element, in bytes.
const NAME_LEN_MAX: usize = 256;

/// A piece of a document. Names have no prefix. An empty element opens and closes, and a text may come in pieces.
#[derive(Clone, Copy)]
pub(crate) enum Token<'a> {
    Open(&'a str, Tag<'a>),
    Text(&'a str),
    Close(&'a str),
}

/// The attributes of an element.
#[derive(Clone, Copy)]
pub(crate) struct Tag<'a>(&'a BytesStart<'a>);

/// Passes over elements with all that is in them.
#[derive(Default)]
pub(crate) struct Skipper {
    levels: usize,
}

/// Visits the tokens of a document in UTF-8.
pub(crate) fn read(text: impl Read, mut visit: impl FnMut(Token<'_>) -> Step) -> Result<(), Refusal> {
    finish(visit_all(Box::new(text), &mut visit))
}

fn visit_all(text: Box<dyn Read + '_>, visit: &mut dyn FnMut(Token<'_>) -> Step) -> Step {
    let mut reader = Reader::from_reader(BufReader::with_capacity(32 << 10, text).take(0));
    // Feeds are often put together from strings: "Black & Decker".
    reader.config_mut().allow_dangling_amp = true;
    reader.config_mut().expand_empty_elements = true;

    let mut buffer = Vec::new();
    let mut levels = 0;
    let mut line = 1;
    loop {
        line += memchr::memchr_iter(b'\n', &buffer).count();
        buffer.clear();
        reader.get_mut().set_limit(LINE_SIZE_MAX as u64);
        let event = reader.read_event_into(&mut buffer);
        if reader.get_ref().limit() == 0 {
            return Err(long_text().into());
        }

        let invalid = |cause: &str| Refusal::damaged(format_args!("its XML is not valid in line {line}: {cause}"));
        match event {
            Ok(Event::Start(tag)) => {
                levels += 1;
                if levels > XML_LEVELS_MAX || tag.name().0.len() > NAME_LEN_MAX {
                    return Err(invalid("it has a huge name, or more than 100 levels").into());
                }
                visit(Token::Open(local(tag.name().0), Tag(&tag)))?;
            }
            Ok(Event::End(tag)) => {
                levels = levels.saturating_sub(1);
                visit(Token::Close(local(tag.name().0)))?;
            }
            Ok(Event::Text(text)) => visit(Token::Text(&text))?,
            Ok(Event::CData(text)) => visit(Token::Text(&text))?,
            Ok(Event::GeneralRef(name)) => visit(Token::Text(&entity(&name)))?,
            Ok(Event::Eof) if levels > 0 => return Err(invalid("it ends too early").into()),
            Ok(Event::Eof) => return Ok(()),
            Ok(_) => {}
            Err(quick_xml::Error::Io(error)) => {
                let refusal = error.get_ref().and_then(|cause| cause.downcast_ref::<Refusal>()).cloned();
                return Err(refusal.unwrap_or_else(|| Refusal::damaged(&error)).into());
            }
            Err(error) => return Err(invalid(&excerpt(&error.to_string())).into()),
        }
    }
}

impl<'a> Tag<'a> {
    /// Returns the names and values of the attributes, without the declarations of namespaces.
    pub(crate) fn attributes(self) -> impl Iterator<Item = (&'a str, Cow<'a, str>)> {
        let mut all = self.0.attributes();
        all.with_checks(false);
        all.map_while(Result::ok).filter(|it| !it.key.0.starts_with("xmlns")).map(|attribute| {
            let plain = attribute.value.contains('&').then(|| unescape(&attribute.value).ok().map(Cow::into_owned));
            (local(attribute.key.0), plain.flatten().map_or(attribute.value, Cow::Owned))
        })
    }

    pub(crate) fn get(self, name: &str) -> Option<Cow<'a, str>> {
        self.attributes().find(|(own, _)| *own == name).map(|(_, value)| value)
    }

    /// Returns several attributes, in one pass over all.
    pub(crate) fn get_all<const N: usize>(self, names: [&str; N]) -> [Option<Cow<'a, str>>; N] {
        let mut values = [const { None }; N];
        for (name, value) in self.attributes() {
            if let Some((_, place)) = names.iter().zip(&mut values).find(|(wanted, _)| **wanted == name) {
                place.get_or_insert(value);
            }
        }
        values
    }

    pub(crate) fn number<T: FromStr>(self, name: &str) -> Option<T> {
        self.get(name)?.trim().parse().ok()
    }

    /// Returns whether an attribute is true.
    pub(crate) fn is(self, name: &str) -> bool {
        matches!(self.get(name).as_deref(), Some("1" | "true"))
    }

    /// Returns whether the name of the element has the prefix of a namespace.
    pub(crate) fn has_prefix(self) -> bool {
        self.0.name().0.contains(':')
    }
}

impl Skipper {
    /// Returns whether a token is part of an element whose name `is_skipped`.
    pub(crate) fn skips(&mut self, token: Token<'_>, is_skipped: impl Fn(&str) -> bool) -> bool {
        match token {
            Token::Open(name, _) if self.levels > 0 || is_skipped(name) => self.levels += 1,
            Token::Close(_) if self.levels > 0 => self.levels -= 1,
            _ => return self.levels > 0,
        }
        true
    }
}

fn local(name: &str) -> &str {
    name.bytes().position(|byte| byte == b':').and_then(|colon| name.get(colon + 1..)).unwrap_or(name)
}

/// Returns the text of an entity of XML or HTML, and any other as it is written.
fn entity(name: &BytesRef<'_>) -> Cow<'static, str> {
    resolve_xml_entity(name).map_or_else(
        || {
            let written = format!("&{};", excerpt(name));
            let texts = html5gum::Tokenizer::new(written.as_str()).flatten().filter_map(|token| match token {
                html5gum::Token::String(text) => Some(String::from_utf8_lossy(&text).into_owned()),
                _ => None,
            });
            texts.collect()
        },
        Cow::Borrowed,
    )
}
