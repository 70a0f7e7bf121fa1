//! The wording of a limit that cannot judge a value, for its mail and the Problems page.

use symphony_model::alert::{MutedLimit, Notice};

use crate::{
    Notices,
    draft::{Draft, Note},
    many,
};

/// What the user can do about a muted limit.
pub const MUTED_LIMIT_REMEDY: &str = "Such a value raises no alert, so check it yourself. Let the source send a number without a \
                                      unit, or nothing. If a list has numbers such as 1.250, set its decimal separator.";

/// Most limits that a mail names.
const LIMITS_MAX: usize = 20;

/// Returns which values a limit cannot judge, in a sentence.
pub fn describe_muted_limit(MutedLimit { limit, items, title, value, .. }: &MutedLimit) -> String {
    let others =
        if *items > 1 { format!(", nor the value of {}", many(items - 1, "other item")) } else { String::new() };
    format!("The limit “{limit}” cannot judge the value “{value}” of “{title}”{others}.")
}

impl Notices {
    /// Returns the notice about limits that are newly muted.
    pub fn muted_limits(&self, limits: &[MutedLimit]) -> Notice {
        let subject = match limits {
            [muted] => format!("The rule “{}” cannot judge a value", muted.rule),
            _ => format!("{} cannot judge their values", many(limits.len() as u64, "limit")),
        };
        let describe = |muted: &MutedLimit| format!("Rule “{}”: {}", muted.rule, describe_muted_limit(muted));
        let mut paragraphs: Vec<_> = limits.iter().take(LIMITS_MAX).map(describe).collect();
        paragraphs.push(MUTED_LIMIT_REMEDY.to_owned());

        let notes = vec![Note { text: String::new(), label: "Problems", url: self.link("/app/problems") }];
        let reason = "Symphony sends this once. The Problems page shows it for as long as it lasts.".to_owned();
        Draft { subject, paragraphs, notes, reason, ..Draft::default() }.into_notice()
    }
}
