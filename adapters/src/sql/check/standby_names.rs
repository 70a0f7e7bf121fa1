//! Reads PostgreSQL's setting `synchronous_standby_names`: `db2, db3`, `FIRST 2 (db2, db3, db4)` or `ANY 1 (*)`.

/// Returns whether as many of the named standbys are connected as each commit waits for.
pub(super) fn are_connected(setting: &str, connected: &[&str]) -> bool {
    let (needed, list) = match setting.trim().strip_suffix(')').and_then(|rest| rest.split_once('(')) {
        Some((method, list)) => (method.split_whitespace().last().and_then(|count| count.parse().ok()), list),
        None => (None, setting),
    };
    let names = split(list);

    // PostgreSQL ignores the case of a name, even in quotes.
    let is_named = |standby: &&&str| names.iter().any(|name| name == "*" || name.eq_ignore_ascii_case(standby));
    connected.iter().filter(is_named).count() >= needed.unwrap_or(1)
}

/// Returns the names in a list, without their quotes. A comma in quotes belongs to its name.
fn split(list: &str) -> Vec<String> {
    let mut is_quoted = false;
    let is_separator = |character| {
        is_quoted ^= character == '"';
        character == ',' && !is_quoted
    };
    list.split(is_separator).map(|name| name.trim().trim_matches('"').replace("\"\"", "\"")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_enough_standbys_of_the_named_ones_let_a_commit_end() {
        for (setting, connected, expected) in [
            ("db2", &["walreceiver"][..], false),
            ("db2, db3", &["walreceiver", "DB3"], true),
            ("*", &["walreceiver"], true),
            ("FIRST 2 (db2, db3, db4)", &["db2", "db5"], false),
            ("2(db2, db3, db4)", &["db2", "db4"], true),
            ("any 2 (*)", &["db2"], false),
            ("ANY 1 (\"15/main\", \"a, b\")", &["a, b"], true),
            ("\"db (2)\"", &["db (2)"], true),
        ] {
            assert_eq!(are_connected(setting, connected), expected, "{setting}");
        }
    }
}
