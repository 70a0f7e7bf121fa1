//! Generates the tables of docs/settings.md.
//!
//! The program names its keys and their types in its errors, and prints their defaults with `config show`. Meanings and
//! roles are the comments of the example file. A key without a comment there fails the test.

mod example;

use std::{collections::BTreeMap, fs, process::Command};

use super::generated::{self, one_of, table};
use crate::PROGRAM;
use example::Example;

/// A table whose keys are not `SECTION.KEY`, and so have no variable.
struct Nested {
    /// Its path in the example file.
    name: &'static str,
    /// A configuration with one such table. `KEYS` stands for its keys.
    frame: &'static str,
    /// Where `config show` prints that table, as a JSON pointer.
    pointer: &'static str,
    /// The keys that it must have.
    required: &'static [&'static str],
    /// A key without a default that makes the table valid, where one of several is needed.
    filler: Option<&'static str>,
}

const NESTED: [Nested; 5] = [
    Nested {
        name: "node.members",
        frame: "[[node.members]]\nKEYS",
        pointer: "/node/members/0",
        required: &["id = 1", "address = 'web1:7400'"],
        filler: None,
    },
    Nested {
        name: "scraper.sites",
        frame: "[[scraper.sites]]\nKEYS",
        pointer: "/scraper/sites/0",
        required: &["name = 'shop'", "start = ['https://shop.example/']"],
        filler: None,
    },
    Nested {
        name: "scraper.sites.fields",
        frame: "[[scraper.sites]]\nname = 'shop'\nstart = ['https://shop.example/']\n[scraper.sites.fields.sku]\nKEYS",
        pointer: "/scraper/sites/0/fields/sku",
        required: &[],
        filler: None,
    },
    Nested {
        name: "feeds",
        frame: "[[feeds]]\nKEYS",
        pointer: "/feeds/0",
        required: &["name = 'acme'"],
        filler: Some("url = 'https://acme.example/'"),
    },
    Nested {
        name: "alerts",
        frame: "[[alerts]]\nKEYS",
        pointer: "/alerts/0",
        required: &[],
        filler: Some("price_fell = 1"),
    },
];

/// How the program's errors begin to describe a type, and the page's name for it.
const TYPES: [(&str, &str); 13] = [
    ("a duration such as", "duration or `\"forever\"`"),
    ("a duration", "duration"),
    ("a percentage", "percentage"),
    ("a price", "price"),
    ("a size such as \"500MB\" or \"2GB\" or 0", "size"),
    ("a size", "size or `\"forever\"`"),
    ("a table", "table"),
    ("a whole number", "integer"),
    ("IP address", "IP address"),
    ("IPv4 address", "IPv4 address"),
    ("socket address", "socket address"),
    ("text", "text"),
    ("true or false", "boolean"),
];

/// Neither a key nor a choice of any key.
const UNKNOWN: &str = "zzzzzzzz";

pub(crate) fn the_settings_are_those_of_the_program() {
    let program = Program { folder: tempfile::tempdir().unwrap() };
    let example = Example::read();

    let mut blocks = BTreeMap::new();
    for name in program.keys("KEYS") {
        if NESTED.iter().all(|nested| nested.name != name) {
            blocks.insert(name.clone(), section(&program, &example, &name));
        }
    }
    blocks.insert("mail.oauth".to_owned(), section(&program, &example, "mail.oauth"));
    for nested in &NESTED {
        blocks.insert(nested.name.to_owned(), nested_table(&program, &example, nested));
    }
    blocks.insert("feeds.columns".to_owned(), columns(&program, &example));
    generated::check("docs/settings.md", "cargo test --workspace --test settings", blocks);
}

fn section(program: &Program, example: &Example, name: &str) -> String {
    let frame = format!("[{name}]\nKEYS");
    let defaults = &program.show("")[name];
    let heading = example.comment(name);

    let mut rows = Vec::new();
    // That subsection has a table of its own.
    for key in program.keys(&frame).into_iter().filter(|key| key != "oauth") {
        let comment = example.comment(&format!("{name}.{key}"));
        let kind = program.kind(&frame, &key);
        let default = default(comment, &kind, defaults.get(&key));
        let roles = comment.roles.as_ref().or(heading.roles.as_ref()).unwrap_or_else(|| panic!("{name}: no roles"));
        let variable = format!("SYMPHONY_{name}__{key}").replace('.', "__").to_uppercase();
        let meaning = meaning(comment, &default);
        rows.push([format!("`{name}.{key}`<br>`{variable}`"), kind, default, roles.clone(), meaning]);
    }
    format!("{}\n\n{}", heading.text, table(["key and variable", "type", "default", "roles", "meaning"], &rows))
}

fn nested_table(program: &Program, example: &Example, nested: &Nested) -> String {
    let given: Vec<_> = nested.required.iter().copied().chain(nested.filler).collect();
    let shown = program.show(&nested.frame.replace("KEYS", &given.join("\n")));
    let defaults = shown.pointer(nested.pointer).unwrap();

    let mut rows = Vec::new();
    for key in program.keys(nested.frame) {
        let sets_key = |line: &&str| line.starts_with(&format!("{key} = "));
        let comment = example.comment(&format!("{}.{key}", nested.name));
        let kind = program.kind(nested.frame, &key);
        let default = if nested.required.iter().any(sets_key) {
            "required".to_owned()
        } else {
            default(comment, &kind, defaults.get(&key).filter(|_| !given.iter().any(sets_key)))
        };
        let meaning = meaning(comment, &default);
        rows.push([format!("`{key}`"), kind, default, meaning]);
    }

    let keys = table(["key", "type", "default", "meaning"], &rows);
    match example.heading(nested.name) {
        Some(heading) => {
            format!("{} The role `{}` reads these tables.\n\n{keys}", heading.text, heading.roles.as_ref().unwrap())
        }
        None => keys,
    }
}

fn columns(program: &Program, example: &Example) -> String {
    let error = program.error(&format!("[[feeds]]\ncolumns.{UNKNOWN} = 'A'"));
    let row = |name: &str| [format!("`{name}`"), example.comment(&format!("feeds.columns.{name}")).text.clone()];
    table(["key", "column"], &choices(&error).into_iter().map(row).collect::<Vec<_>>())
}

/// Returns the default of a key. `shown` is its value in `config show`, which leaves out what is unset, false or empty.
fn default(comment: &example::Comment, kind: &str, shown: Option<&serde_json::Value>) -> String {
    match (shown, &comment.default) {
        (Some(value), Some(words)) => panic!("the default is {value}, but the example file says {words:?}"),
        // The test `the_example_is_the_default` of the crate `config` checks this value.
        (Some(value), None) if value == "[secret]" => format!("`{}`", comment.value.as_ref().unwrap()),
        (Some(value), None) => format!("`{value}`"),
        (None, Some(words)) => words.clone(),
        (None, None) if kind == "boolean" => "`false`".to_owned(),
        (None, None) => "none".to_owned(),
    }
}

/// Returns the comment, with the value in the example file if that says more than the default.
fn meaning(comment: &example::Comment, default: &str) -> String {
    let is_telling = |value: &&String| !default.contains(*value) && !["true", "false", "["].contains(&value.as_str());
    match comment.value.as_ref().filter(is_telling) {
        Some(value) => format!("{} Example: `{value}`", comment.text),
        None => comment.text.clone(),
    }
}

/// Returns `a` and `b` from the error `expected "a" or "b", found "c"`.
fn choices(error: &str) -> Vec<&str> {
    let expected = error.split_once(": expected \"").and_then(|(_, rest)| rest.split_once("\", found "));
    expected.into_iter().flat_map(|(list, _)| list.split('"').step_by(2)).collect()
}

/// Asks `symphony config show` about configurations. In a `frame`, `KEYS` stands for the keys of the table in question.
struct Program {
    folder: tempfile::TempDir,
}

impl Program {
    fn keys(&self, frame: &str) -> Vec<String> {
        let error = self.error(&frame.replace("KEYS", &format!("{UNKNOWN} = 1")));
        let (_, keys) = error.split_once("the keys are ").expect(&error);
        keys.split(", ").map(str::to_owned).collect()
    }

    /// Returns the type of a key, from the error about a value that no key accepts.
    fn kind(&self, frame: &str, key: &str) -> String {
        let error = self.error(&frame.replace("KEYS", &format!("{key} = [[1]]")));
        let (path, expected) = error.split_once(": expected ").expect(&error);
        let (_, kind) = TYPES.iter().find(|(words, _)| expected.starts_with(words)).expect(&error);
        if path.ends_with("[0]") {
            return format!("list of {kind}{}", if kind.ends_with('s') { "es" } else { "s" });
        }

        let error = self.run(&frame.replace("KEYS", &format!("{key} = '{UNKNOWN}'"))).err().unwrap_or_default();
        let choices: Vec<_> = choices(&error).iter().map(|choice| format!("`\"{choice}\"`")).collect();
        if choices.is_empty() { (*kind).to_owned() } else { one_of(&choices) }
    }

    fn show(&self, settings: &str) -> serde_json::Value {
        toml::from_str(&self.run(settings).unwrap()).unwrap()
    }

    fn error(&self, settings: &str) -> String {
        self.run(settings).expect_err(settings)
    }

    /// Returns the output, or the first line of the error.
    fn run(&self, settings: &str) -> Result<String, String> {
        fs::write(self.folder.path().join("symphony.toml"), settings).unwrap();
        let mut command = Command::new(PROGRAM);
        let output = command.args(["config", "show"]).current_dir(&self.folder).env_clear().output().unwrap();
        if output.status.success() {
            return Ok(String::from_utf8(output.stdout).unwrap());
        }
        Err(String::from_utf8(output.stderr).unwrap().lines().next().unwrap_or_default().to_owned())
    }
}
