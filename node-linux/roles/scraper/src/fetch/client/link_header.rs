//! Reads the header `Link` (RFC 8288), with which APIs and some shops name the next page of a list.

use reqwest::header::{HeaderMap, LINK};

/// Returns the target of the relation `next`, as it is written.
pub(super) fn next(headers: &HeaderMap) -> Option<String> {
    let lines = headers.get_all(LINK).iter().filter_map(|line| str::from_utf8(line.as_bytes()).ok());
    lines.filter_map(next_in).map(str::to_owned).next()
}

fn next_in(mut line: &str) -> Option<&str> {
    loop {
        let (target, rest) = line.split_once('<')?.1.split_once('>')?;
        let parameters = split_outside_quotes(rest, ',').next()?;
        if split_outside_quotes(parameters, ';').any(is_next_relation) {
            return Some(target);
        }
        line = rest.get(parameters.len()..)?;
    }
}

fn is_next_relation(parameter: &str) -> bool {
    let Some((name, value)) = parameter.split_once('=') else { return false };
    let mut relations = value.trim().trim_matches(['"', '\'']).split_whitespace();
    name.trim().eq_ignore_ascii_case("rel") && relations.any(|relation| relation.eq_ignore_ascii_case("next"))
}

fn split_outside_quotes(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    text.split(move |c| {
        is_quoted ^= c == '"';
        c == separator && !is_quoted
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_relation_next_counts() {
        for (line, expected) in [
            ("</2>; rel=next", Some("/2")),
            (r#"</0>; rel="prev", </?ids=1,2;3>;REL = "last Next""#, Some("/?ids=1,2;3")),
            (r#"</a>; title="x, <y>; rel=next"; rel=preload, </2>; rel="next""#, Some("/2")),
            (r#"</a>; rel="next-archive", </b>; title=next"#, None),
            ("</2; rel=next", None),
        ] {
            assert_eq!(next_in(line), expected, "{line}");
        }
    }
}
