//! Forms for the keys of a site, a feed, a rule or a setting: their inputs, what was typed, and why it was refused.

use maud::{Markup, html};
use serde_json::{Map, Value};
use symphony_adapters::http::Problem;
use symphony_config::Mistake;

use crate::ui::widgets::value;

/// The usual times between runs.
pub const INTERVALS: &[(&str, &str)] = &[
    ("15m", "Every 15 minutes"),
    ("1h", "Every hour"),
    ("6h", "Every 6 hours"),
    ("1day", "Every day"),
    ("7days", "Every week"),
];

/// The fields of a form, as they were typed.
#[derive(Clone, Default)]
pub struct FormData(pub Vec<(String, String)>);

/// The input for one key.
#[derive(Clone, Copy)]
pub struct Input {
    /// The key of the setting, which is also the name of the input.
    pub key: &'static str,
    pub(crate) label: &'static str,
    /// Parts between backticks are code.
    pub(crate) hint: &'static str,
    pub(crate) control: Control,
}

/// How a value is typed. An empty input removes its key.
#[derive(Clone, Copy)]
pub enum Control {
    /// One line of text.
    Text,
    /// Text that is neither shown nor trimmed.
    Secret,
    /// A number.
    Number,
    /// A list with an element on each line.
    Lines,
    /// A table with `NAME: VALUE` on each line.
    Pairs,
    /// A list with commas between its elements.
    Words,
    /// The same with numbers.
    Numbers,
    /// Yes or no.
    Checkbox,
    /// Values with their labels. Another present value is offered too.
    Choice(&'static [(&'static str, &'static str)]),
}

impl FormData {
    /// Returns the fields that show some settings.
    pub fn from_settings(settings: &Value, inputs: &[Input]) -> Self {
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let field = |input: &Input| {
            let separator = if matches!(input.control, Control::Lines) { "\n" } else { ", " };
            let data = match settings.get(input.key)? {
                Value::Null | Value::Bool(false) => return None,
                Value::Array(values) if values.is_empty() && matches!(input.control, Control::Numbers) => {
                    "none".to_owned()
                }
                Value::Array(values) => values.iter().map(text).collect::<Vec<_>>().join(separator),
                Value::Object(pairs) if matches!(input.control, Control::Pairs) => {
                    pairs.iter().map(|(name, value)| format!("{name}: {}", text(value))).collect::<Vec<_>>().join("\n")
                }
                value => text(value),
            };
            Some((input.key.to_owned(), data))
        };
        Self(inputs.iter().filter_map(field).collect())
    }

    /// Returns a field without the spaces around it; empty if it is missing.
    pub fn get(&self, key: &str) -> &str {
        self.verbatim(key).trim()
    }

    /// Returns a value as it was sent, with its spaces.
    pub fn verbatim(&self, key: &str) -> &str {
        self.all(key).next().unwrap_or_default()
    }

    /// Returns a value, unless it is blank.
    pub fn filled(&self, key: &str) -> Option<&str> {
        Some(self.get(key)).filter(|text| !text.is_empty())
    }

    /// Returns whether a value is not blank.
    pub fn has(&self, key: &str) -> bool {
        self.filled(key).is_some()
    }

    /// Returns all fields of one name.
    pub fn all<'a>(&'a self, key: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        let key = key.to_owned();
        self.0.iter().filter(move |(own, _)| *own == key).map(|(_, text)| text.as_str())
    }

    /// Replaces a value.
    pub fn set(&mut self, key: &str, text: impl Into<String>) {
        self.0.retain(|(own, _)| own != key);
        self.0.push((key.to_owned(), text.into()));
    }

    /// Returns hidden fields that pass some values on to the next request.
    pub fn hidden(&self, keys: &[&str]) -> Markup {
        html! { @for key in keys.iter().filter(|key| self.has(key)) { input type="hidden" name=(key) value=(self.get(key)); } }
    }

    /// Returns the settings `before` with the values of the inputs that the user has changed. The API checks them.
    pub fn apply_to(&self, before: &Value, inputs: &[Input]) -> Map<String, Value> {
        let number = |text: &str| text.parse::<u64>().map_or_else(|_| text.into(), Value::from);
        // The API refuses the name of a line without a colon.
        let pair = |line: &str| {
            let (name, value) = line.split_once(':').unwrap_or(("", line));
            (name.trim().to_owned(), value.trim().to_owned())
        };
        let mut keys = before.as_object().cloned().unwrap_or_default();
        // Inputs that are as they were shown keep their value. Parsing their text could change it, for example if an element
        // of a list has a comma.
        let shown = Self::from_settings(before, inputs);
        for &Input { key, control, .. } in inputs.iter().filter(|it| self.verbatim(it.key) != shown.verbatim(it.key)) {
            keys.remove(key);
            let Some(text) = self.filled(key) else { continue };
            let parts =
                |separators: &'static [char]| text.split(separators).map(str::trim).filter(|part| !part.is_empty());
            let value = match control {
                Control::Text | Control::Choice(_) => text.into(),
                Control::Secret => self.verbatim(key).into(),
                Control::Number => number(text),
                Control::Lines => parts(&['\n']).collect(),
                Control::Pairs => parts(&['\n']).map(pair).collect(),
                Control::Words => parts(&[',']).collect(),
                Control::Numbers => parts(&[',', ' ']).filter(|part| *part != "none").map(number).collect(),
                Control::Checkbox => true.into(),
            };
            keys.insert(key.to_owned(), value);
        }
        keys
    }
}

impl Input {
    /// Returns an input with a `hint` below it.
    pub const fn new(key: &'static str, label: &'static str, control: Control, hint: &'static str) -> Self {
        Self { key, label, hint, control }
    }

    /// Returns the input with its label, its hint and its value in `data`.
    pub fn render(&self, data: &FormData) -> Markup {
        let Self { key, label, hint, control } = *self;
        let text = data.verbatim(key);
        let described = (!hint.is_empty()).then(|| format!("{key}-hint"));
        let described = described.as_deref();
        html! {
            div.field.wide[matches!(control, Control::Lines | Control::Pairs | Control::Checkbox)] {
                @if !matches!(control, Control::Checkbox) { label for=(key) { (label) } }
                @match control {
                    Control::Checkbox => label.check {
                        input type="checkbox" name=(key) value="true" checked[data.has(key)] aria-describedby=[described];
                        (label)
                    },
                    Control::Lines | Control::Pairs => textarea id=(key) name=(key) rows="3" spellcheck="false" autocapitalize="none"
                        aria-describedby=[described] { (text) },
                    Control::Choice(choices) => select id=(key) name=(key) aria-describedby=[described] {
                        @if choices.iter().all(|(value, _)| *value != text) {
                            option value=(text) selected { @if text.is_empty() { "As usual" } @else { (text) } }
                        }
                        @for (value, label) in choices { option value=(value) selected[*value == text] { (label) } }
                    },
                    Control::Secret => input id=(key) type="password" name=(key) value=(text) autocomplete="new-password"
                        aria-describedby=[described];,
                    _ => input id=(key) type="text" name=(key) value=(text) autocomplete="off" autocapitalize="none"
                        inputmode=[matches!(control, Control::Number).then_some("numeric")] aria-describedby=[described];,
                }
                @if let Some(id) = described { p.hint id=(id) { (value::prose(hint)) } }
            }
        }
    }
}

/// Returns inputs side by side, as far as they fit.
pub fn inputs(inputs: &[Input], data: &FormData) -> Markup {
    html! { div.inputs { @for input in inputs { (input.render(data)) } } }
}

/// Returns the reason of a refusal as a sentence. The API names a key, but people know the label of its input.
pub fn reason(problem: &Problem, inputs: &[Input]) -> String {
    let mut mistake = Mistake::from_problem(problem);
    // The key `start[1]` is an element of the input `start`.
    let key = mistake.key.as_deref().and_then(|key| key.split('[').next());
    if let Some(input) = inputs.iter().find(|input| key == Some(input.key)) {
        mistake.key = Some(input.label.to_owned());
    } else if key == Some("start") {
        // The forms that add a product make this key from the address.
        mistake.key = Some("Address".to_owned());
    }
    format!("{}.", value::capitalized(&mistake.to_string()).trim_end_matches('.'))
}

/// Returns the notice of a refusal, if there is one.
pub fn refusal(problem: Option<&Problem>, inputs: &[Input]) -> Markup {
    html! { @if let Some(problem) = problem { p.banner.bad role="alert" { (value::prose(&reason(problem, inputs))) } } }
}

/// Returns the notice of a success.
pub fn success(text: &str) -> Markup {
    html! { p.banner.good role="status" { (text) } }
}

/// Adds to the reason why a test has failed that the form was saved all the same.
pub(crate) fn saved_but_not_sent(problem: Problem) -> Problem {
    let detail = format!("saved, but the test has failed: {}", problem.detail.as_ref().unwrap_or(&problem.title));
    problem.with_detail(detail)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_refusal_names_the_input_of_its_key() {
        let inputs = [Input::new("start", "Start pages", Control::Lines, "")];
        let reason = |mistake: Mistake| reason(&mistake.into(), &inputs);

        assert_eq!(reason(Mistake::new("start[1]", "no URL")), "Start pages: no URL.");
        assert_eq!(reason(Mistake::new("every", "too short")), "Every: too short.");
        assert_eq!(reason(Mistake::without_key("start: a word of the reason")), "Start: a word of the reason.");
        assert_eq!(super::reason(&Mistake::new("start", "private").into(), &[]), "Address: private.");
    }

    #[test]
    fn a_form_gives_back_what_it_shows_and_keeps_other_keys() {
        let input = |key, control| Input::new(key, "", control, "");
        let inputs = [
            input("start", Control::Lines),
            input("tags", Control::Words),
            input("rows", Control::Numbers),
            input("no_rows", Control::Numbers),
            input("port", Control::Number),
            input("browser", Control::Checkbox),
            input("password", Control::Secret),
        ];
        let settings = json!({
            "start": ["https://a.example/1,2", "https://a.example/3"], "tags": ["living room", "oak, oiled"], "rows": [3, 4],
            "no_rows": [], "port": 25, "browser": true, "password": " spaced ", "retries": 1,
        });
        assert_eq!(json!(FormData::from_settings(&settings, &inputs).apply_to(&settings, &inputs)), settings);
        assert_eq!(json!(FormData::default().apply_to(&settings, &inputs)), json!({"retries": 1}));
    }
}
