//! Finds the data in a script without running it: JSON, object literals, and JSON in strings.

use std::collections::HashMap;

use serde_json::{Map, Value};
use symphony_extract::html::{Deadline, Unreadable};

use crate::structured::json_ld::{WEIGHT_MAX, WEIGHT_OF_OBJECT};

/// Deepest nesting of values.
const DEPTH_MAX: usize = 100;

/// Most levels of JSON inside a string. At level 2, the JSON in a string has another string with JSON.
const LEVELS_MAX: usize = 2;

/// Longest string that is kept, in bytes. Longer ones are descriptions.
const STRING_SIZE_MAX: usize = 500;

/// Passes each outermost object or list of a script to `take`. Returns false if one is cut for its size.
pub(crate) fn scan(script: &str, deadline: Deadline, take: &mut dyn FnMut(Value)) -> Result<bool, Unreadable> {
    scan_level(script, 0, deadline, take)
}

/// Returns the string that a text starts with, in JavaScript's notation.
pub(crate) fn string(text: &str) -> Option<String> {
    Parser::new(text).string()
}

/// Restores the tree that Nuxt 3 writes as a flat list, in which numbers refer to other entries.
pub(crate) fn unflatten(entries: &[Value]) -> Value {
    fn entry(entries: &[Value], at: &Value, path: &mut Vec<u64>, budget: &mut usize) -> Option<Value> {
        let index = at.as_u64().filter(|index| path.len() < DEPTH_MAX && !path.contains(index))?;
        let flat = entries.get(usize::try_from(index).ok()?)?;
        let keys =
            flat.as_object().map_or(0, |map| WEIGHT_OF_OBJECT + map.keys().map(|it| 1 + it.len() / 64).sum::<usize>());
        let length = flat.as_array().map_or(0, Vec::len) + flat.as_str().map_or(0, |it| it.len() / 64);
        *budget = budget.checked_sub(1 + keys + length)?;
        path.push(index);

        let mut inner = |at| entry(entries, at, path, budget).unwrap_or_default();
        let value = match flat {
            Value::Object(map) => Value::Object(map.iter().map(|(key, at)| (key.clone(), inner(at))).collect()),
            Value::Array(list) => match list.as_slice() {
                // A wrapper, such as `["Reactive", 7]`.
                [Value::String(_), at] => inner(at),
                list => list.iter().map(inner).collect(),
            },
            plain => plain.clone(),
        };
        path.pop();
        Some(value)
    }
    entry(entries, &0.into(), &mut Vec::new(), &mut { WEIGHT_MAX }).unwrap_or_default()
}

fn scan_level(text: &str, level: usize, deadline: Deadline, take: &mut dyn FnMut(Value)) -> Result<bool, Unreadable> {
    let mut parser = Parser::new(text);
    parser.variables = arguments(text).unwrap_or_default();
    let mut is_whole = true;
    while let Some(at) = parser.rest.bytes().position(|byte| matches!(byte, b'{' | b'[' | b'(' | b'=')) {
        deadline.check()?;
        parser.skip(at);
        parser.budget = WEIGHT_MAX;
        parser.is_broken = false;
        if parser.eat('(') || parser.eat('=') {
            // `JSON.parse("…")`
            parser.skip_space();
            if parser.rest.starts_with(['"', '\'', '`']) {
                parser.value(0);
            }
        } else if let Some(value) = parser.value(0) {
            take(value);
        }

        is_whole &= parser.budget > 0;
        for inner in parser.inner.drain(..).filter(|_| level < LEVELS_MAX) {
            is_whole &= scan_level(&inner, level + 1, deadline, take)?;
        }
    }
    Ok(is_whole)
}

/// Returns the values of `a` and `b` in `(function(a,b){return {…}}(1,"x"))`, which is how Nuxt 2 writes its state.
fn arguments(script: &str) -> Option<HashMap<&str, Value>> {
    let start = script.trim_start().strip_prefix("window.__NUXT__=(function(")?;
    let (names, body) = start.split_once(')')?;
    let call = body.rfind("}(").map(|at| at + 2).max(body.rfind("})(").map(|at| at + 3))?;
    let mut parser = Parser::new(body.get(call..)?);
    let values = names.split(',').map_while(|name| {
        let value = parser.value(0)?;
        parser.eat(',');
        Some((name, value))
    });
    Some(values.filter(|(_, value)| !value.is_object() && !value.is_array()).collect())
}

struct Parser<'a> {
    rest: &'a str,
    /// The weight that further values may have.
    budget: usize,
    /// Whether code has interrupted the data. The open objects and lists end there.
    is_broken: bool,
    variables: HashMap<&'a str, Value>,
    /// The strings so far that may hold a price in JSON.
    inner: Vec<String>,
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Self {
        Self { rest: text, budget: WEIGHT_MAX, is_broken: false, variables: HashMap::new(), inner: Vec::new() }
    }

    /// Reads a value, or stops at the first thing that is none. A name without a known value is null.
    fn value(&mut self, depth: usize) -> Option<Value> {
        self.spend(1).filter(|()| depth < DEPTH_MAX)?;
        if self.eat('{') {
            self.spend(WEIGHT_OF_OBJECT)?;
            let mut map = Map::new();
            while !self.is_broken && !self.eat('}') {
                let key = self.string().or_else(|| Some(self.word()?.to_owned())).filter(|_| self.eat(':'));
                self.is_broken = key.is_none();
                map.extend(key.and_then(|key| Some((key, self.member(depth, '}')?))));
            }
            return Some(map.into());
        }

        if self.eat('[') {
            let mut list = Vec::new();
            while !self.is_broken && !self.eat(']') {
                list.extend(self.member(depth, ']'));
            }
            return Some(list.into());
        }
        if let Some(text) = self.string() {
            // The string looks like JSON with "price" or "Price", so `scan_level` parses it afterwards.
            if text.contains("\":") && text.contains("rice") {
                self.inner.push(text);
                return Some(Value::Null);
            }
            return Some(if text.len() <= STRING_SIZE_MAX { text.into() } else { Value::Null });
        }

        let value = match self.word()? {
            "true" | "!0" => true.into(),
            "false" | "!1" => false.into(),
            "void" => self.word().map(|_| Value::Null)?,
            word => {
                word.parse().map(Value::Number).ok().or_else(|| self.variables.get(word).cloned()).unwrap_or_default()
            }
        };
        self.spend(value.as_str().map_or(0, |it| it.len() / 64))?;
        // A call with a plain argument, such as `Array(3)` or `JSON.parse("…")`.
        if self.eat('(') && !self.eat(')') {
            let argument = self.value(depth + 1)?;
            return self.eat(')').then_some(argument).map(|it| if it.is_object() { it } else { Value::Null });
        }
        Some(value)
    }

    /// Reads a value in an object or a list, and the comma after it. The start of an expression is no value.
    fn member(&mut self, depth: usize, end: char) -> Option<Value> {
        let value = self.value(depth + 1);
        self.is_broken = self.is_broken || value.is_none() || !(self.eat(',') || self.rest.starts_with(end));
        value.filter(|it| !self.is_broken || it.is_object() || it.is_array())
    }

    fn word(&mut self) -> Option<&'a str> {
        self.skip_space();
        let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || b"_$.!+-".contains(byte);
        let (word, rest) = self.rest.split_at(self.rest.bytes().take_while(is_part).count());
        self.rest = rest;
        Some(word).filter(|word| !word.is_empty())
    }

    fn string(&mut self) -> Option<String> {
        let quote = self.rest.bytes().next().filter(|byte| b"\"'`".contains(byte))?;
        self.skip(1);
        let mut text = String::new();
        loop {
            let at = memchr::memchr2(quote, b'\\', self.rest.as_bytes()).unwrap_or(self.rest.len());
            let (plain, rest) = self.rest.split_at(at);
            text.push_str(plain);
            let mut chars = rest.chars();
            let escaped = if chars.next() == Some('\\') { chars.next() } else { None };
            self.rest = chars.as_str();
            match escaped {
                None => return Some(text),
                Some('u') => text.extend(self.escaped_char(4)),
                Some('x') => text.extend(self.escaped_char(2)),
                Some('n' | 'r' | 't') => text.push(' '),
                Some(char) => text.push(char),
            }
        }
    }

    /// Reads the digits of an escape. Surrogates, which shops use for emoji, are dropped.
    fn escaped_char(&mut self, digits: usize) -> Option<char> {
        let code = u32::from_str_radix(self.rest.get(..digits)?, 16).ok()?;
        self.skip(digits);
        char::from_u32(code)
    }

    fn spend(&mut self, weight: usize) -> Option<()> {
        self.budget = self.budget.saturating_sub(weight);
        (self.budget > 0).then_some(())
    }

    /// Skips white space, and a character if it is next.
    fn eat(&mut self, char: char) -> bool {
        self.skip_space();
        self.rest.strip_prefix(char).map(|rest| self.rest = rest).is_some()
    }

    fn skip_space(&mut self) {
        self.rest = self.rest.trim_ascii_start();
    }

    fn skip(&mut self, bytes: usize) {
        self.rest = self.rest.get(bytes..).unwrap_or_default();
    }
}
