//! The user and the password in a URL: hides them, and makes a site send them.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use percent_encoding::percent_decode_str;
pub use symphony_model::secret::without_accounts;
use url::Url;

use crate::Site;

impl Site {
    /// Moves the account in `start` into the header `Authorization` (RFC 7617). Returns a warning if it cannot be sent,
    /// because that header goes to all hosts of the site.
    pub fn take_account(&mut self) -> Option<String> {
        let account = |url: &Url| format!("{}:{}", url.username(), url.password().unwrap_or_default());
        let urls: Vec<_> = self.start.iter().filter_map(|start| Url::parse(start).ok()).collect();
        let first = urls.iter().find(|url| account(url) != ":")?;
        let fits = |url: &Url| url.origin() == first.origin() && [":", &account(first)].contains(&&*account(url));
        for start in &mut self.start {
            if let Some(mut url) = Url::parse(start).ok().filter(|url| account(url) != ":") {
                // Both succeed for a URL that has an account.
                let _ = (url.set_username(""), url.set_password(None));
                *start = url.into();
            }
        }
        if !urls.iter().all(fits) || self.headers.keys().any(|name| name.eq_ignore_ascii_case("authorization")) {
            return Some(format!(
                "the user and password in `start` of the site {:?} are not sent, because it has other hosts or accounts: \
                 give each a site of its own",
                self.name
            ));
        }
        let account: Vec<_> = percent_decode_str(&account(first)).collect();
        self.headers.insert("Authorization".into(), format!("Basic {}", STANDARD.encode(account)).into());
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_account_of_a_url_is_hidden() {
        let text = r#"a = ["https://me:hush@a.example/@me", "ftp://me:hu/sh@b.example", "http://c.example:81/@me"]"#;
        let hidden = r#"a = ["https://[secret]@a.example/@me", "ftp://[secret]@b.example", "http://c.example:81/@me"]"#;
        assert_eq!(without_accounts(text), hidden);
    }

    #[test]
    fn an_account_is_sent_only_to_its_own_host() {
        let taken = |other: &str| {
            let mut site = Site::new("a".into(), vec!["https://me:p%40ss@a.example/".into(), other.into()]);
            let has_warning = site.take_account().is_some();
            assert_eq!(site.start[0], "https://a.example/");
            (site.headers.get("Authorization").map(|value| value.expose().to_owned()), has_warning)
        };
        assert_eq!(taken("https://a.example/more"), (Some("Basic bWU6cEBzcw==".into()), false));
        assert_eq!(taken("https://b.example/"), (None, true));
        assert_eq!(taken("https://you:other@a.example/"), (None, true));
    }
}
