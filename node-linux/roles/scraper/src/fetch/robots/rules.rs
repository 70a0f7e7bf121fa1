//! The rules of a robots.txt file and how they match a URL (RFC 9309, 2.2).
//!
//! Every line is accepted: no rule fails to compile, and none is skipped because of its bytes.
//!
//! The crate `texting_robots` allows everything if one rule does not compile, and skips rules that are not UTF-8.

use std::time::Duration;

use url::{Position, Url};

/// Longest Crawl-delay. A longer one is probably a mistake.
const CRAWL_DELAY_MAX: Duration = Duration::from_secs(3600);

/// Disallow and its common misspellings.
const DISALLOW: &[&str] = &["disallow", "dissallow", "dissalow", "disalow", "diasllow", "disallaw"];

/// The rules for one crawler. The default allows everything.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    rules: Vec<Rule>,
    /// Minimum time between requests.
    pub(crate) crawl_delay: Option<Duration>,
    /// The values of the `Sitemap` lines, which apply to every crawler.
    pub(crate) sitemaps: Vec<String>,
}

#[derive(Debug)]
struct Rule {
    allow: bool,
    /// The pattern in canonical form. `*` matches any text.
    pattern: String,
    /// Whether the pattern must match up to the end of the URL (`$`).
    anchored: bool,
}

/// The crawlers of a group of rules. The greater value is more specific.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Audience {
    Others,
    Everybody,
    Us,
}

impl Rules {
    /// Parses the rules for the crawler `agent`: those of all groups with its name, or else those for `*`. Rules before
    /// the first `User-agent` line apply to every crawler.
    pub(crate) fn parse(text: &[u8], agent: &str) -> Self {
        let mut ours: Option<Self> = None;
        let mut everybodys = Self::default();
        let mut audience = Audience::Everybody;
        // Consecutive User-agent lines start one group.
        let mut group_begins = true;
        let mut sitemaps = Vec::new();
        let text = text.strip_prefix(b"\xef\xbb\xbf").unwrap_or(text);
        for (key, value) in text.split(|byte| matches!(byte, b'\n' | b'\r' | 0)).filter_map(key_and_value) {
            if matches!(key.as_str(), "user-agent" | "user agent" | "useragent") {
                let named = Audience::parse(value, agent);
                audience = if group_begins { named } else { audience.max(named) };
                group_begins = false;
                if audience == Audience::Us {
                    ours.get_or_insert_default();
                }
                continue;
            }
            if key == "sitemap" {
                sitemaps.push(String::from_utf8_lossy(value).into_owned());
                continue;
            }
            let mut unheeded = Self::default();
            let group = match audience {
                Audience::Others => &mut unheeded,
                Audience::Everybody => &mut everybodys,
                Audience::Us => ours.get_or_insert_default(),
            };
            if key == "allow" {
                group.rules.extend(Rule::new(true, value));
                group_begins = true;
            } else if DISALLOW.contains(&key.as_str()) {
                group.rules.extend(Rule::new(false, value));
                group_begins = true;
            } else if matches!(key.as_str(), "crawl-delay" | "crawl delay" | "crawldelay") {
                group.crawl_delay = group.crawl_delay.or_else(|| duration(value));
            }
        }
        Self { sitemaps, ..ours.unwrap_or(everybodys) }
    }

    /// Returns whether a URL may be fetched: the longest matching rule decides. If two have the same length, the
    /// allowing one does.
    pub(crate) fn allow(&self, url: &Url) -> bool {
        let path = canonical(url[Position::BeforePath..Position::AfterQuery].as_bytes(), false);
        let matching = self.rules.iter().filter(|rule| rule.matches(&path));
        matching.max_by_key(|rule| (rule.length(), rule.allow)).is_none_or(|rule| rule.allow)
    }

    /// Returns the size of the rules in memory, in bytes.
    pub(crate) fn size(&self) -> usize {
        let rules = self.rules.iter().map(|rule| size_of::<Rule>() + rule.pattern.len());
        rules.chain(self.sitemaps.iter().map(|sitemap| size_of::<String>() + sitemap.len())).sum()
    }
}

impl Rule {
    /// Compiles a pattern. Returns none for an empty one, which matches nothing.
    fn new(allow: bool, pattern: &[u8]) -> Option<Self> {
        let (pattern, anchored) = pattern.strip_suffix(b"$").map_or((pattern, false), |pattern| (pattern, true));
        let mut pattern = canonical(pattern, true);
        if pattern.is_empty() {
            return None;
        }
        if !pattern.starts_with(['/', '*']) {
            pattern.insert(0, '/');
        }
        Some(Self { allow, pattern, anchored })
    }

    fn length(&self) -> usize {
        self.pattern.len() + usize::from(self.anchored)
    }

    /// Matches in time proportional to the lengths of pattern and path.
    fn matches(&self, path: &str) -> bool {
        let mut parts = self.pattern.split('*');
        let Some(mut rest) = parts.next().and_then(|first| path.strip_prefix(first)) else { return false };
        let last = parts.next_back();
        for part in parts {
            let Some((_, after)) = rest.split_once(part) else { return false };
            rest = after;
        }
        match last {
            None => !self.anchored || rest.is_empty(),
            Some(last) if self.anchored => rest.ends_with(last),
            Some(last) => rest.contains(last),
        }
    }
}

impl Audience {
    /// Compares product tokens (RFC 9309, 2.2.1): `Symphony/1.0` names `symphony`.
    fn parse(value: &[u8], agent: &str) -> Self {
        let token = value.split(|byte| !(byte.is_ascii_alphabetic() || matches!(byte, b'-' | b'_'))).next();
        if token.is_some_and(|token| token.eq_ignore_ascii_case(agent.as_bytes())) {
            Self::Us
        } else if value.split(u8::is_ascii_whitespace).next() == Some(b"*") {
            Self::Everybody
        } else {
            Self::Others
        }
    }
}

/// Returns the key in lower case, and the value. The colon may be missing, as in `Disallow /x`.
fn key_and_value(line: &[u8]) -> Option<(String, &[u8])> {
    let line = line.split(|&byte| byte == b'#').next()?.trim_ascii();
    let at = line.iter().position(|&byte| byte == b':').or_else(|| line.iter().position(u8::is_ascii_whitespace))?;
    let (key, value) = line.split_at_checked(at)?;
    let key = str::from_utf8(key.trim_ascii()).ok()?.to_ascii_lowercase();
    Some((key, value.get(1..)?.trim_ascii()))
}

fn duration(seconds: &[u8]) -> Option<Duration> {
    let seconds = str::from_utf8(seconds).ok()?.parse().ok()?;
    Duration::try_from_secs_f32(seconds).ok().map(|delay| delay.min(CRAWL_DELAY_MAX))
}

/// Returns the canonical form of a path (RFC 9309, 2.2.2): letters, digits and `-._~` are plain, delimiters stay as
/// they are, and everything else is percent-encoded. In a pattern, `*` stays a wildcard.
fn canonical(text: &[u8], is_pattern: bool) -> String {
    let mut output = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((&byte, after)) = rest.split_first() {
        let encoded = after.get(..2).filter(|_| byte == b'%').and_then(|digits| hex::decode(digits).ok());
        let (byte, is_plain) = match encoded.as_deref() {
            Some(&[byte]) => {
                rest = after.get(2..).unwrap_or_default();
                (byte, false)
            }
            _ => {
                rest = after;
                (byte, b"/?&=+,;:@!()".contains(&byte) || (is_pattern && byte == b'*'))
            }
        };
        if is_plain || byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            output.push(char::from(byte));
        } else {
            output.push_str(&format!("%{byte:02X}"));
        }
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allows(text: &[u8], path: &str) -> bool {
        Rules::parse(text, "symphony").allow(&Url::parse("http://h.example").unwrap().join(path).unwrap())
    }

    #[test]
    fn the_longest_matching_rule_wins() {
        let text = b"User-agent: *\nDisallow: /a\nAllow: /a/b\nDisallow: /a/b/*.pdf$\nDisallow: /x\nAllow: /x\n\
            Disallow: /*?sort=*&page=\nDisallow: /end$\nDisallow: /s*t*p";
        for (path, allowed) in [
            ("/", true),
            ("/a", false),
            ("/about", false),
            ("/a/b", true),
            ("/a/b/c.pdf", false),
            ("/a/b/c.pdf?x", true),
            ("/x", true),
            ("/list?sort=up&page=2", false),
            ("/list?sort=up", true),
            ("/end", false),
            ("/ending", true),
            ("/stop", false),
            ("/spot", true),
        ] {
            assert_eq!(allows(text, path), allowed, "{path}");
        }
    }

    #[test]
    fn our_groups_count_together_and_beat_those_for_all() {
        let text = b"User-agent: *\nDisallow: /\n\nUser-agent: Symphony/2.0\nUser-agent: other\nDisallow: /cart\n\
            Sitemap: /x\nUser-agent: symphonybot\nDisallow: /bot\n\nuser-agent : SYMPHONY # us\nDisallow: /b\nCrawl-delay: 2.5";
        for (path, allowed) in [("/", true), ("/cart?add=1", false), ("/b", false), ("/a/cart", true)] {
            assert_eq!(allows(text, path), allowed, "{path}");
        }
        assert_eq!(Rules::parse(text, "symphony").crawl_delay, Some(Duration::from_millis(2500)));
        assert!(!allows(b"User-agent: other\nAllow: /\nUser-agent: *\nDisallow: /", "/"));
    }

    #[test]
    fn a_rule_closes_whatever_its_bytes_and_spelling() {
        let long = format!("Disallow: /{}*$\nDisallow: /p", "a*".repeat(50_000));
        let cases: [(&[u8], &str); 12] = [
            (b"Disallow: /caf\xe9", "/caf%e9"),
            ("Disallow: /é".as_bytes(), "/é"),
            (b"Disallow: /%7Euser", "/~user"),
            (b"Disallow: /~user", "/%7euser"),
            (b"Disallow: /a%2Ab", "/a*b"),
            (b"Disallow: /a{b|c}", "/a{b|c}"),
            (b"Disallow: /$x", "/$x"),
            (b"Disalow /p", "/p"),
            (b"Disallow: p", "/p"),
            (b"Disallow:\nDisallow: /", "/p"),
            (b"Disallow: /p\rAllow: /\0", "/p"),
            (long.as_bytes(), "/p"),
        ];
        for (text, path) in cases {
            let shown = String::from_utf8_lossy(text.get(..40).unwrap_or(text)).into_owned();
            assert!(!allows(text, path), "{shown}");
            assert!(!allows(&[b"User-agent: *\n".as_slice(), text].concat(), path), "{shown}");
            assert!(allows(text, "/other") || text.ends_with(b" /"), "{shown}");
        }
        assert!(!allows(b"\xef\xbb\xbfDisallow: /", "/"), "byte order mark");
    }

    #[test]
    fn what_is_no_rule_changes_nothing() {
        for (text, delay) in [
            ("User-agent: *\nCrawl-delay: 99999999999", Some(CRAWL_DELAY_MAX)),
            ("User-agent: *\nCrawl-delay: -1", None),
            ("User-agent: *\nCrawl-delay: NaN", None),
            ("\u{feff}<html>not found</html>", None),
            ("Disallow:", None),
            ("", None),
        ] {
            assert!(allows(text.as_bytes(), "/x"), "{text:?}");
            assert_eq!(Rules::parse(text.as_bytes(), "symphony").crawl_delay, delay, "{text:?}");
        }
    }
}
