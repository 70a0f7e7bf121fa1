//! Names the fields of the columns without a role: "Weight (kg)" becomes `weight_kg`.
//!
//! "Fill" and "Fill %" would both become `fill`, so the longer heading gets `fill_2`. A feed remembers the field of each
//! heading, also of one that has left its lists. So no column takes over the field of another.

use std::collections::{BTreeMap, HashSet};

use symphony_model::lists::{FeedMemory, HeadingField};
use symphony_model::{feed::ColumnRole, text::fold};

use super::{key::Roles, roles::letter};

/// Longest name of a field, in characters.
const NAME_LEN_MAX: usize = 60;

/// Longest heading that is remembered, in characters.
const HEADING_LEN_MAX: usize = 120;

/// The names that have a meaning, also for alerts.
const RESERVED: [&str; 5] = ["sku", "gtin", "name", "price", "availability"];

/// Returns the field of each column. `columns` has their headings, which may be empty.
pub(super) fn choose(
    columns: &BTreeMap<usize, &str>,
    roles: &Roles,
    memory: &FeedMemory,
) -> BTreeMap<usize, HeadingField> {
    let mut taken: HashSet<_> = RESERVED.map(str::to_owned).into();
    taken.extend(roles.contains_key(&ColumnRole::Availability).then(|| "stock".to_owned()));
    let known = memory.reading().and_then(|last| last.fields.as_deref());

    // The exact headings come first, because "Fill" and "Fill*" may stand side by side.
    let mut fields = BTreeMap::new();
    let mut open: Vec<_> = columns.iter().map(|(column, heading)| (*column, *heading)).collect();
    let tests: [fn(&HeadingField, &str) -> bool; 2] =
        [|known, heading| known.heading == heading, HeadingField::has_heading];
    for is_match in tests {
        open.retain(|&(column, heading)| {
            let heading = remembered_form(column, heading);
            let mut free = known.into_iter().flatten().filter(|known| !taken.contains(&known.field));
            let Some(field) = free.find(|known| is_match(known, &heading)).map(|it| it.field.clone()) else {
                return true;
            };
            taken.insert(field.clone());
            fields.insert(column, HeadingField { heading, field });
            false
        });
    }

    // The items of a feed from release 0.2.7 or before have fields that are numbered from left to right.
    if known.is_some() || *memory == FeedMemory::New {
        open.sort_by_key(|(_, heading)| (heading.len(), *heading));
    }
    taken.extend(known.into_iter().flatten().map(|known| known.field.clone()));
    for (column, heading) in open {
        let name = name_of(heading);
        let numbered = (2..).map(|number| format!("{name}_{number}"));
        let field = [name.clone()].into_iter().chain(numbered).find(|name| !taken.contains(name)).unwrap_or_default();
        taken.insert(field.clone());
        fields.insert(column, HeadingField { heading: remembered_form(column, heading), field });
    }
    fields
}

/// Returns a name that is the same whatever the case and punctuation of a heading.
fn name_of(heading: &str) -> String {
    let heading = fold(heading);
    let words: Vec<_> = heading.split(|char: char| !char.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    if words.is_empty() { "unnamed".into() } else { words.join("_").chars().take(NAME_LEN_MAX).collect() }
}

fn remembered_form(column: usize, heading: &str) -> String {
    if heading.is_empty() { format!("#{}", letter(column)) } else { heading.chars().take(HEADING_LEN_MAX).collect() }
}
