//! Writes tables of known values in random conventions, and then changes a cell or adds a row. A third list may
//! rename, drop or empty the column.
//!
//! `TABLES=5000` tries more seeds. A failure names its seed and shows both tables.

use std::collections::BTreeSet;

use rand::{RngExt as _, SeedableRng as _, rngs::SmallRng, seq::IndexedRandom as _};
use serde_json::json;
use symphony_model::lists::FeedMemory;
use symphony_model::{
    alert::{LimitSearch, LimitSources, MutedCause, MutedLimits, MutedSearch, NumberLimit, Rule, Rules},
    change::MessageKind,
    item::Item,
    number::{ListNumbers, NumberColumns},
    table::Cell,
    update::Update,
};

use crate::reading::{Read, read_next};

const TABLES: u64 = 120;

/// The limit, in thousandths like all values.
const LEVEL: u32 = 100_000;

/// How a supplier writes numbers.
#[derive(Clone, Copy)]
struct Convention {
    decimal: &'static str,
    thousands: &'static str,
}

#[derive(Clone)]
struct Row {
    /// The true value.
    value: u32,
    cell: String,
    /// Whether the cell states the value, and is neither a bound nor a marker.
    is_exact: bool,
    code: String,
    /// A number in another column.
    neighbour: String,
}

/// Two lists of a feed, which differ in one row.
struct Case {
    field: &'static str,
    delimiter: &'static str,
    setting: Option<&'static str>,
    before: Vec<Row>,
    after: Vec<Row>,
    edited: usize,
    /// Whether the edited cell has the other decimal separator.
    has_slip: bool,
    fate: Fate,
    /// Whether the rule names the feed. Otherwise it also sees another source, which keeps its values.
    has_site: bool,
}

/// What the third list does to the column with the limit.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Fate {
    Kept,
    Renamed,
    Dropped,
    Emptied,
    EmptiedExceptOneCell,
}

impl Convention {
    fn write(self, value: u32, places: usize) -> String {
        let whole = match value / 1000 {
            small @ ..1000 => small.to_string(),
            large => format!("{}{}{:03}", large / 1000, self.thousands, large % 1000),
        };
        let fraction = format!("{:03}", value % 1000);
        if places == 0 { whole } else { format!("{whole}{}{}", self.decimal, &fraction[..places]) }
    }
}

impl Row {
    fn new(random: &mut SmallRng, convention: Convention, code_kind: u32) -> Self {
        let (places, step) = *[(0, 1000), (0, 1000), (1, 100), (2, 10), (3, 1)].choose(random).unwrap();
        let most = *[2000, LEVEL, 200 * LEVEL].choose(random).unwrap();
        let value = random.random_range(0..most) / step * step + step;
        let exact = convention.write(value, places);
        let cell = match random.random_range(0..8) {
            0 => format!("<{}", convention.write(value + 50 * step, places)),
            1 => format!(">{}", convention.write(value / 2, places)),
            2 => (*["n/a", "ERR 7", "TNTC"].choose(random).unwrap()).to_owned(),
            _ => exact.clone(),
        };

        let number = random.random_range(8..13);
        let code = match code_kind {
            0 => format!("192.168.178.{}", number * 10),
            1 => format!("1.{number}"),
            2 => format!("1200.{number:02}"),
            3 => format!("692.7{number:02}"),
            4 => format!("{number:02}.{:02}", random.random_range(9..13)),
            5 => format!("170 1{number:02}"),
            _ => format!("{:04}", number * 100),
        };
        let neighbour = convention.write(20_500, usize::from(random.random_bool(0.2)));
        Self { value, is_exact: cell == exact, cell, code, neighbour }
    }
}

impl Case {
    fn new(seed: u64) -> Self {
        let random = &mut SmallRng::seed_from_u64(seed);
        let (decimal, other) = *[(".", ","), (",", ".")].choose(random).unwrap();
        let convention = Convention { decimal, thousands: [other, other, other, "", " ", "'"].choose(random).unwrap() };
        let code_kind = random.random_range(0..7);
        let before: Vec<_> = (0..random.random_range(2..6)).map(|_| Row::new(random, convention, code_kind)).collect();

        let mut row = Row::new(random, convention, code_kind);
        let has_slip = random.random_bool(0.3);
        if has_slip {
            row.value = row.value / 100 * 100;
            row.cell = Convention { decimal: other, thousands: "" }.write(row.value, 1);
            row.is_exact = true;
        }

        let mut after = before.clone();
        let edited = random.random_range(0..=before.len());
        match after.get_mut(edited) {
            Some(old) => *old = Row { code: old.code.clone(), neighbour: old.neighbour.clone(), ..row },
            None => after.push(row),
        }

        let field = *["level", "weight", "stock"].choose(random).unwrap();
        let delimiter = *[";", ",", "\t"].choose(random).unwrap();
        // The manual asks for the setting here, because the version `1.9` would count as evidence.
        let needs_setting = delimiter == decimal && field != "stock";
        Self {
            field,
            delimiter,
            setting: (random.random_bool(0.3) || needs_setting).then_some(decimal),
            before,
            after,
            edited,
            has_slip,
            fate: *[Fate::Kept, Fate::Renamed, Fate::Dropped, Fate::Emptied, Fate::EmptiedExceptOneCell]
                .choose(random)
                .unwrap(),
            has_site: random.random(),
        }
    }

    fn text(&self, rows: &[Row]) -> String {
        self.text_with(rows, Fate::Kept)
    }

    fn text_with(&self, rows: &[Row], fate: Fate) -> String {
        let join = |mut cells: Vec<String>| {
            if fate == Fate::Dropped {
                cells.remove(2);
            }
            cells.join(self.delimiter)
        };
        let heading = if fate == Fate::Renamed { "reading" } else { self.field };
        let spared = rows.iter().position(|row| row.is_exact).filter(|_| fate == Fate::EmptiedExceptOneCell);

        let mut lines = vec![join(["sku", "name", heading, "drawing_number", "wind"].map(str::to_owned).into())];
        for (place, row) in rows.iter().enumerate() {
            let is_empty = matches!(fate, Fate::Emptied | Fate::EmptiedExceptOneCell) && spared != Some(place);
            let value = if is_empty { "" } else { &row.cell };
            let cells = [&format!("A{place}"), &format!("Well {place}"), value, &row.code, &row.neighbour];
            lines.push(join(cells.map(|cell| format!("{cell:?}")).into()));
        }
        lines.join("\n")
    }

    fn read(&self, rows: &[Row], memory: &FeedMemory) -> Read {
        self.read_text(&self.text(rows), memory)
    }

    fn read_text(&self, text: &str, memory: &FeedMemory) -> Read {
        let stock = if self.field == "stock" { "stock" } else { "" };
        let settings = json!({"columns": {"price": "", "availability": stock}, "decimal": self.setting});
        read_next(text, settings, memory)
    }

    fn number(&self, list: &Read, place: usize) -> Option<f64> {
        columns(list).number(self.field, list.items[place].fields.get(self.field)?)
    }

    fn has_problem(&self, list: &Read) -> bool {
        columns(list).problems().any(|(field, _)| field == self.field)
    }
}

fn columns(list: &Read) -> &NumberColumns {
    list.report.reading.as_ref().unwrap().numbers.as_ref().unwrap()
}

/// Stores two lists, and returns the places of the rows of the second that raise an alert.
fn alerts(limit: &NumberLimit, first: &Read, second: &Read) -> Vec<usize> {
    let rules = Rules::from_iter([Rule { limits: vec![limit.clone()], ..Rule::default() }]);
    let mut update = Update::new(Vec::new(), &[], &rules, 0, 10);
    first.items.iter().for_each(|item| update.apply(item.clone(), MessageKind::New));

    let mut old = columns(first).clone();
    old.date_problems(NumberColumns::NONE, 0);
    update.list.numbers = ListNumbers { old, new: columns(second).clone() };
    let raises_alert = |place: &usize| {
        update.alerts.clear();
        update.apply(Item { scraped_at_ms: 1, ..second.items[*place].clone() }, MessageKind::New);
        !update.alerts.is_empty()
    };
    (0..second.items.len()).filter(raises_alert).collect()
}

fn check_numbers(case: &Case, first: &Read, second: &Read, story: &str) {
    assert!(case.setting.is_none() || !case.has_problem(first), "the setting does not count: {story}");
    for (place, row) in case.after.iter().enumerate().filter(|(_, row)| row.is_exact) {
        let value = Some(f64::from(row.value) / 1000.0);
        if place != case.edited && !case.has_problem(first) {
            assert_eq!([case.number(first, place), case.number(second, place)], [value; 2], "row {place}: {story}");
        }
        // A slip that is the first evidence of a column cannot be recognised.
        if !case.has_problem(second) && !case.has_slip {
            assert_eq!(case.number(second, place), value, "row {place}: {story}");
        }
    }
}

fn check_limit(case: &Case, first: &Read, second: &Read, side: &str, story: &str) {
    let limit = format!("{} {side} {}", case.field, LEVEL / 1000).parse().unwrap();
    let alerts = alerts(&limit, first, second);
    assert!(alerts.iter().all(|place| *place == case.edited), "an unchanged cell is {side}: {story}");

    let is_beyond = |row: &Row| if side == "above" { row.value > LEVEL } else { row.value < LEVEL };
    let has_problem = case.has_problem(first) || case.has_problem(second);
    if !is_beyond(&case.after[case.edited]) {
        assert!(alerts.is_empty() || has_problem, "a false alarm, {side}: {story}");
    } else if !case.before.get(case.edited).is_some_and(is_beyond) {
        let value = second.items[case.edited].fields.get(case.field);
        let is_muted = value.is_some_and(|value| limit.is_muted_by(value, columns(second)));
        assert!(!alerts.is_empty() || has_problem || is_muted, "a silent crossing, {side}: {story}");
    }
}

/// The feed's lists are the second, the third twice, and the second again. The oracle knows only the column's fate.
fn check_lost_column(case: &Case, second: &Read, story: &str) {
    let story = format!("{:?}, {story}", case.fate);
    let is_lost = matches!(case.fate, Fate::Renamed | Fate::Dropped | Fate::Emptied);
    let third = case.read_text(&case.text_with(&case.after, case.fate), &second.memory());
    if third.report.refusal.is_some() {
        // The settings name the column of the stock. A refusal has a notice of its own.
        assert!(is_lost && case.field == "stock", "{:?}: {story}", third.report.refusal);
        return;
    }

    let limit = format!("{} above {}", case.field, LEVEL / 1000).parse().unwrap();
    let rule = Rule { site: case.has_site.then(|| "acme".to_owned()), limits: vec![limit], ..Rule::default() };
    let fields = [(case.field.to_owned(), json!(1))].into();
    let other = Item { site: "other".to_owned(), fields, ..second.items[0].clone() };
    let mut sources = LimitSources::default();
    let mut muted = MutedLimits::default();
    let mut notices = 0;
    for (hour, (list, lacks_values)) in
        (0..).zip([(second, false), (&third, is_lost), (&third, is_lost), (second, false)])
    {
        let mut searches: Vec<_> = LimitSearch::for_rule(&rule).collect();
        list.items.iter().for_each(|item| searches[0].examine(item, columns(list)));
        searches[0].examine(&other, NumberColumns::NONE);
        let found = MutedSearch::new(&searches, &sources, |_| false);
        notices += muted.update(&found, hour * 3_600_000).iter().filter(|it| it.cause == MutedCause::NoValue).count();
        sources = found.sources;

        let is_problem = muted.present().any(|it| it.cause == MutedCause::NoValue);
        assert_eq!(is_problem, lacks_values, "hour {hour}: {story}");
    }
    assert_eq!(notices, usize::from(is_lost), "{story}");
}

/// A workbook shows a number with the decimal places that are written here.
fn check_codes(rows: &[Row], list: &Read, story: &str) {
    for (row, cell) in rows.iter().zip(list.exported("drawing_number")) {
        assert_eq!(cell.into_csv(), row.code, "{story}");
    }
}

fn check_types(case: &Case, rows: &[Row], list: &Read, story: &str) {
    let assert_one_type = |field: &str, is_plain: fn(&Row) -> bool| {
        let plain = rows.iter().zip(list.exported(field)).filter(|(row, _)| is_plain(row));
        let types: BTreeSet<_> = plain.map(|(_, cell)| matches!(cell, Cell::Text(_))).collect();
        assert!(types.len() <= 1, "{field} has numbers and texts: {story}");
    };
    assert_one_type(case.field, |row| row.is_exact);
    assert_one_type("drawing_number", |row| !row.code.starts_with('0'));
    assert_one_type("wind", |_| true);
}

#[test]
fn cells_keep_their_numbers_no_crossing_is_silent_codes_keep_their_characters_and_no_column_is_mixed() {
    let tables = std::env::var("TABLES").map_or(TABLES, |count| count.parse().unwrap());
    for seed in 0..tables {
        let case = Case::new(seed);
        let story = format!(
            "seed {seed}, decimal {:?}\n{}\n\n{}",
            case.setting,
            case.text(&case.before),
            case.text(&case.after)
        );
        let first = case.read(&case.before, &FeedMemory::New);
        let second = case.read(&case.after, &first.memory());
        assert_eq!([first.items.len(), second.items.len()], [case.before.len(), case.after.len()], "{story}");

        check_numbers(&case, &first, &second, &story);
        check_limit(&case, &first, &second, "above", &story);
        check_limit(&case, &first, &second, "below", &story);
        // A stock that has only words may have no column of numbers, and so nothing to lose.
        if case.after.iter().any(|row| row.is_exact) {
            check_lost_column(&case, &second, &story);
        }
        check_codes(&case.before, &first, &story);
        check_codes(&case.after, &second, &story);
        check_types(&case, &case.before, &first, &story);
        check_types(&case, &case.after, &second, &story);
    }
}
