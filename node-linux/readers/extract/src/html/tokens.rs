//! Feeds the tokens of html5gum to the tree builder of html5ever.
//!
//! On real shop pages, this takes less than half the time of html5ever's own tokenizer. The adapter that comes with
//! html5gum needs an older html5ever, and cannot stop at a limit.

use std::mem;

use html5ever::{
    Attribute, QualName, ns,
    tendril::StrTendril,
    tokenizer::{Doctype, Tag, TagKind, Token, TokenSink as _, TokenSinkResult, states::RawKind},
};
use html5gum::{Emitter, State, Tokenizer};

use super::{
    Builder, NODES_MAX, Unreadable,
    strings::{Names, PendingText, tendril},
};

/// Passes all tokens of a page to the builder, until it refuses one.
pub(super) fn feed(text: &str, builder: &mut Builder) -> Result<(), Unreadable> {
    let page = text.strip_prefix('\u{feff}').unwrap_or(text);
    let tokens =
        Tokens { page, shared: page.into(), names: Names::new(), builder, refusal: None, parts: Parts::default() };
    Tokenizer::new_with_emitter(page, tokens).flatten().next().map_or(Ok(()), Err)
}

struct Tokens<'a> {
    page: &'a str,
    /// A copy of the page, which the texts and attributes of the tree share.
    shared: StrTendril,
    names: Names,
    builder: &'a mut Builder,
    refusal: Option<Unreadable>,
    parts: Parts,
}

/// The parts of the next tokens. The tokenizer delivers bytes, and may split a character.
#[derive(Default)]
struct Parts {
    text: PendingText,
    /// The name of a tag or doctype, or the text of a comment.
    name: Vec<u8>,
    last_start_tag: Vec<u8>,
    is_end_tag: bool,
    self_closing: bool,
    attributes: Vec<Attribute>,
    attribute_name: Vec<u8>,
    attribute_value: PendingText,
    public_id: Option<Vec<u8>>,
    system_id: Option<Vec<u8>>,
    force_quirks: bool,
}

impl Tokens<'_> {
    /// Passes a token on, and returns the state in which the tokenizer has to continue.
    fn send(&mut self, token: Token) -> Option<State> {
        if self.refusal.is_some() {
            return None;
        }
        match self.builder.push(token).map_err(|refusal| self.refusal = Some(refusal)).ok()? {
            TokenSinkResult::Continue | TokenSinkResult::Script(_) | TokenSinkResult::EncodingIndicator(_) => None,
            TokenSinkResult::Plaintext => Some(State::PlainText),
            TokenSinkResult::RawData(RawKind::Rcdata) => Some(State::RcData),
            TokenSinkResult::RawData(RawKind::Rawtext) => Some(State::RawText),
            TokenSinkResult::RawData(RawKind::ScriptData | RawKind::ScriptDataEscaped(_)) => Some(State::ScriptData),
        }
    }

    fn send_text(&mut self) {
        if self.parts.text.is_empty() {
            return;
        }
        let text = self.parts.text.take(&self.shared);
        if memchr::memchr(0, text.as_bytes()).is_none() {
            self.send(Token::CharacterTokens(text));
            return;
        }
        for (index, part) in text.split('\0').enumerate() {
            if index > 0 {
                self.send(Token::NullCharacterToken);
            }
            self.send(Token::CharacterTokens(part.into()));
        }
    }

    fn init_tag(&mut self, is_end_tag: bool) {
        self.parts.name.clear();
        self.parts.is_end_tag = is_end_tag;
        self.parts.self_closing = false;
    }

    fn finish_attribute(&mut self) {
        let parts = &mut self.parts;
        if parts.attribute_name.is_empty() {
            return;
        }
        let name = QualName::new(None, ns!(), self.names.get(&parts.attribute_name));
        parts.attributes.push(Attribute { name, value: parts.attribute_value.take(&self.shared) });
        parts.attribute_name.clear();

        let too_many = (parts.attributes.len() > NODES_MAX).then_some(Unreadable::Size);
        self.refusal = self.refusal.or(too_many).or(self.builder.step().err());
    }
}

impl Emitter for Tokens<'_> {
    /// The tokens go to the builder, so the tokenizer only ever yields the reason to stop.
    type Token = Unreadable;

    fn pop_token(&mut self) -> Option<Unreadable> {
        self.refusal
    }

    fn should_emit_errors(&mut self) -> bool {
        false
    }

    fn emit_error(&mut self, _: html5gum::Error) {}

    fn emit_eof(&mut self) {
        self.send_text();
        self.send(Token::EOFToken);
    }

    fn emit_string(&mut self, text: &[u8]) {
        self.parts.text.push(self.page, text);
    }

    fn init_start_tag(&mut self) {
        self.init_tag(false);
    }

    fn init_end_tag(&mut self) {
        self.init_tag(true);
    }

    fn push_tag_name(&mut self, name: &[u8]) {
        self.parts.name.extend_from_slice(name);
    }

    fn set_self_closing(&mut self) {
        self.parts.self_closing = true;
    }

    fn init_attribute(&mut self) {
        self.finish_attribute();
    }

    fn push_attribute_name(&mut self, name: &[u8]) {
        self.parts.attribute_name.extend_from_slice(name);
    }

    fn push_attribute_value(&mut self, value: &[u8]) {
        self.parts.attribute_value.push(self.page, value);
    }

    fn emit_current_tag(&mut self) -> Option<State> {
        self.send_text();
        self.finish_attribute();
        let parts = &mut self.parts;
        // The first attribute of each name counts. Sorting finds the others without comparing all pairs.
        let mut attrs = mem::take(&mut parts.attributes);
        let count = attrs.len();
        attrs.sort_by(|a, b| a.name.local.cmp(&b.name.local));
        attrs.dedup_by(|a, b| a.name.local == b.name.local);
        if !parts.is_end_tag {
            parts.last_start_tag.clone_from(&parts.name);
        }

        let tag = Tag {
            kind: if parts.is_end_tag { TagKind::EndTag } else { TagKind::StartTag },
            name: self.names.get(&parts.name),
            self_closing: parts.self_closing,
            had_duplicate_attributes: attrs.len() < count,
            attrs,
        };
        self.send(Token::TagToken(tag))
    }

    fn set_last_start_tag(&mut self, name: Option<&[u8]>) {
        self.parts.last_start_tag = name.unwrap_or_default().to_vec();
    }

    fn current_is_appropriate_end_tag_token(&mut self) -> bool {
        self.parts.is_end_tag && !self.parts.name.is_empty() && self.parts.name == self.parts.last_start_tag
    }

    fn adjusted_current_node_present_but_not_in_html_namespace(&mut self) -> bool {
        self.send_text();
        self.builder.tree.adjusted_current_node_present_but_not_in_html_namespace()
    }

    fn init_comment(&mut self) {
        self.parts.name.clear();
    }

    fn push_comment(&mut self, text: &[u8]) {
        self.parts.name.extend_from_slice(text);
    }

    fn emit_current_comment(&mut self) {
        self.send_text();
        self.send(Token::CommentToken(tendril(&self.parts.name)));
    }

    // html5ever takes a processing instruction for a comment.
    fn init_processing_instruction(&mut self) {
        self.init_comment();
    }

    fn push_processing_instruction_target(&mut self, target: &[u8]) {
        self.push_comment(&[b"?", target, b" "].concat());
    }

    fn push_processing_instruction_data(&mut self, data: &[u8]) {
        self.push_comment(data);
    }

    fn emit_current_processing_instruction(&mut self) {
        self.emit_current_comment();
    }

    fn init_doctype(&mut self) {
        self.parts.name.clear();
    }

    fn push_doctype_name(&mut self, name: &[u8]) {
        self.parts.name.extend_from_slice(name);
    }

    fn set_doctype_public_identifier(&mut self, id: &[u8]) {
        self.parts.public_id = Some(id.to_vec());
    }

    fn push_doctype_public_identifier(&mut self, id: &[u8]) {
        self.parts.public_id.get_or_insert_default().extend_from_slice(id);
    }

    fn set_doctype_system_identifier(&mut self, id: &[u8]) {
        self.parts.system_id = Some(id.to_vec());
    }

    fn push_doctype_system_identifier(&mut self, id: &[u8]) {
        self.parts.system_id.get_or_insert_default().extend_from_slice(id);
    }

    fn set_force_quirks(&mut self) {
        self.parts.force_quirks = true;
    }

    fn emit_current_doctype(&mut self) {
        self.send_text();
        let parts = &mut self.parts;
        let doctype = Doctype {
            name: Some(tendril(&parts.name)).filter(|name| !name.is_empty()),
            public_id: parts.public_id.take().as_deref().map(tendril),
            system_id: parts.system_id.take().as_deref().map(tendril),
            force_quirks: mem::take(&mut parts.force_quirks),
        };
        self.send(Token::DoctypeToken(doctype));
    }
}
