//! Describes the sheets of a workbook that have amounts, whether they are read or not.

use std::collections::HashSet;

use symphony_model::lists::outline::{AmountSource, Standing};

use super::{EXAMPLES_MAX, quote, stem};
use crate::{
    cell::Row,
    columns::{layout::Context, sheets},
    formats::table::Table,
    values::money::has_amount,
};

/// Returns the sheets that are `read`, and the visible ones with amounts. `goods` are the [`labels`] of the first.
pub(crate) fn describe(
    table: &mut Table,
    read: &[&str],
    goods: &HashSet<String>,
    context: Context<'_>,
) -> Vec<AmountSource> {
    let source = |name: &str, standing| AmountSource {
        name: name.to_owned(),
        stem: stem(name),
        standing,
        ..AmountSource::default()
    };
    let known = context.memory.reading().and_then(|last| last.outline.as_ref()).map_or(&[][..], |it| &it.sheets);

    let mut sources: Vec<_> = read.iter().map(|name| source(name, Standing::Read)).collect();
    for name in table.visible_sheets().into_iter().filter(|name| !read.contains(&name.as_str())) {
        // Even the first rows of a sheet cost a pass over all of it.
        if let Some(same) = known.iter().find(|sheet| sheet.name == name && sheet.standing != Standing::Read) {
            sources.push(same.clone());
            continue;
        }
        let Some(rows) = sheets::rows_with_amounts(table, &name) else { continue };

        let own = labels(&rows);
        let has_same_goods = 2 * own.intersection(goods).count() > own.len();
        let standing = if has_same_goods {
            Standing::Alternative
        } else if sheets::is_freight(&name) {
            Standing::Minor
        } else {
            Standing::Unclear
        };
        let examples =
            rows.iter().take(EXAMPLES_MAX).map(|row| format!("Sheet {name:?}, row {}: {}", row.number, quote(row)));
        sources.push(AmountSource { examples: examples.collect(), ..source(&name, standing) });
    }
    sources
}

/// Returns the first two cells of each row with an amount, but never its last. They mostly tell its article.
pub(crate) fn labels(rows: &[Row]) -> HashSet<String> {
    let label = |row: &Row| {
        let cells = row.filled().take(row.filled().count().saturating_sub(1).min(2));
        cells.map(|(_, cell)| cell.text.as_str()).collect()
    };
    rows.iter().filter(|row| has_amount(row)).map(label).collect()
}
