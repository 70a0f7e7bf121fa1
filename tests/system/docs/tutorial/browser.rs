//! A browser without scripts, which finds links and buttons by the words that the reader sees.

use reqwest::{RequestBuilder, header};
use scraper::{ElementRef, Html};
use symphony_test_support::PATIENCE;
use symphony_tests::{
    html::{default_entries, select, text},
    runtime::block_on,
    symphony::Visitor,
};
use url::{Url, form_urlencoded};

/// One tab, with its login.
pub(super) struct Browser {
    url: Url,
    page: Html,
    cookie: String,
}

impl Browser {
    /// Opens a URL without a login.
    pub(super) fn new(url: &str) -> Self {
        let mut browser = Self { url: url.parse().unwrap(), page: Html::new_document(), cookie: String::new() };
        browser.open(url);
        browser
    }

    /// Opens a URL, which may be relative to the current page.
    pub(super) fn open(&mut self, url: &str) {
        self.load(Visitor::new().client().get(self.url.join(url).unwrap()));
    }

    /// Follows the link with this text.
    pub(super) fn follow(&mut self, link: &str) {
        let url = find(self.page.root_element(), "a", link).attr("href").unwrap().to_owned();
        self.open(&url);
    }

    /// Fills in fields by their names, and presses the button with this text. Other fields keep their values.
    pub(super) fn press(&mut self, button: &str, entries: &[(&str, &str)]) {
        let button = find(self.page.root_element(), "button", button);
        let form = button.ancestors().filter_map(ElementRef::wrap).find(|it| it.value().name() == "form").unwrap();
        for (name, _) in entries {
            assert!(!select(form, &format!("[name={name}]")).is_empty(), "no field {name} in: {}", form.html());
        }

        let defaults = default_entries(form).into_iter();
        let body = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(defaults.filter(|(name, _)| entries.iter().all(|(entered, _)| entered != name)))
            .extend_pairs(entries)
            .extend_pairs(button.attr("name").zip(button.attr("value")))
            .finish();

        let request = Visitor::new().client().post(self.url.join(form.attr("action").unwrap()).unwrap());
        self.load(request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded").body(body));
    }

    /// Returns the text of the page.
    pub(super) fn text(&self) -> String {
        text(self.page.root_element())
    }

    /// Sends a request, and follows its redirects.
    fn load(&mut self, request: RequestBuilder) {
        let redirect = block_on(async {
            let response = request.header(header::COOKIE, &self.cookie).timeout(PATIENCE).send().await.unwrap();
            let value = |name| response.headers().get(name).map(|value| value.to_str().unwrap());
            if let Some(cookie) = value(header::SET_COOKIE) {
                cookie.split(';').next().unwrap().clone_into(&mut self.cookie);
            }
            let redirect = value(header::LOCATION).map(str::to_owned);

            let status = response.status();
            self.url = response.url().clone();
            self.page = Html::parse_document(&response.text().await.unwrap());
            assert!(status.is_success() || status.is_redirection(), "{}: {status}: {}", self.url, self.text());
            redirect
        });
        if let Some(url) = redirect {
            self.open(&url);
        }
    }
}

fn find<'a>(page: ElementRef<'a>, tag: &str, words: &str) -> ElementRef<'a> {
    let found = select(page, tag).into_iter().find(|element| text(*element).trim() == words);
    found.unwrap_or_else(|| panic!("no <{tag}> says {words:?} in: {}", text(page)))
}
