//! The user, who fills in forms as a browser without scripts does.

use reqwest::{RequestBuilder, Response, StatusCode, header};
use scraper::{ElementRef, Html};
use serde_json::{Value, json};
use symphony_test_support::{PATIENCE, until};
use symphony_tests::{
    html::{default_entries, select},
    symphony::Visitor,
};
use tokio::sync::Semaphore;
use url::form_urlencoded;

use crate::{Outcome, page::Price};

const PASSWORD: &str = "a long password";

/// The browser's requests that are on their way at once. Many stories share the user, and the program keeps only eight slow readings.
const REQUESTS_AT_ONCE: usize = 4;

pub(crate) struct User {
    base_url: String,
    browser: Visitor,
    /// Has the API token.
    api: Visitor,
    cookie: String,
    csrf: String,
    requests: Semaphore,
}

/// A form with the values that a browser would send.
#[derive(Default)]
pub(crate) struct Form {
    action: String,
    values: Vec<(String, String)>,
    /// The amounts that can be picked, with the values of their radio buttons.
    amounts: Vec<(Price, String)>,
}

impl User {
    pub(crate) fn new(address: &str, token: &str) -> Self {
        Self {
            base_url: format!("http://{address}"),
            browser: Visitor::new(),
            api: Visitor::bearing(token),
            cookie: String::new(),
            csrf: String::new(),
            requests: Semaphore::new(REQUESTS_AT_ONCE),
        }
    }

    /// Follows the link that the program has `printed`.
    pub(crate) async fn choose_password(&self, printed: &str) -> Outcome {
        let link = printed.split_whitespace().find_map(|word| word.get(word.find("/app/password")?..));
        let form = self.open(link.ok_or("no link sets the password")?, "password").await?;
        self.submit(form.with("password", PASSWORD)).await.map(drop)
    }

    pub(crate) async fn log_in(&mut self) -> Outcome {
        let response = self.submit(self.blank("/app/login").with("password", PASSWORD)).await?;
        let cookie = response.headers()[header::SET_COOKIE].to_str()?;
        self.cookie = cookie.split(';').next().unwrap().to_owned();

        let form = self.open("/app/add", "addresses").await?;
        self.csrf = form.values.into_iter().find(|(name, _)| name == "csrf").ok_or("the form has no csrf")?.1;
        Ok(())
    }

    pub(crate) async fn name_mail_server(&self, port: u16) -> Outcome {
        let server = json!({"host": "127.0.0.1", "port": port, "encryption": "none", "to": ["owner@example.org"]});
        self.put("/v1/settings/mail", &server).await
    }

    /// Pastes a text, and presses "Read it".
    pub(crate) async fn paste(&self, text: &str) -> Outcome<Response> {
        self.submit(self.blank("/app/add").with("addresses", text)).await
    }

    /// Presses a button of the watchlist for some products, and confirms it.
    pub(crate) async fn press(&self, action: &str, names: &[String]) -> Outcome {
        let mut form = self.blank("/app/watchlist").with("action", action).with("confirmed", "true");
        form.values.extend(names.iter().map(|name| ("product".to_owned(), name.clone())));
        self.submit(form).await.map(drop)
    }

    /// Returns the rows of the watchlist for a shop.
    pub(crate) async fn watchlist(&self, host: &str) -> Outcome<Vec<Value>> {
        let mut page = self.get(&format!("/v1/watchlist?shop={host}")).await?;
        Ok(serde_json::from_value(page["rows"].take())?)
    }

    pub(crate) async fn get(&self, path: &str) -> Outcome<Value> {
        let request = self.api.client().get(format!("{}{path}", self.base_url));
        Ok(send_patiently(request).await?.json().await?)
    }

    pub(crate) async fn put(&self, path: &str, body: &Value) -> Outcome {
        let request = self.api.client().put(format!("{}{path}", self.base_url));
        send_patiently(request.json(body)).await.map(drop)
    }

    pub(crate) async fn post(&self, path: &str) -> Outcome {
        let request = self.api.client().post(format!("{}{path}", self.base_url));
        send_patiently(request).await.map(drop)
    }

    /// Opens a page, and returns its form with this control.
    pub(crate) async fn open(&self, path: &str, control: &str) -> Outcome<Form> {
        Form::parse(&self.browse(|| self.page(path)).await?.text().await?, control)
    }

    pub(crate) async fn submit(&self, form: Form) -> Outcome<Response> {
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(&form.values).finish();
        self.browse(|| {
            let request = self.browser.client().post(format!("{}{}", self.base_url, form.action)).timeout(PATIENCE);
            let request = request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
            request.header(header::COOKIE, &self.cookie).body(body.clone())
        })
        .await
    }

    /// Sends a request of the browser. On a busy machine, the program reads a shop's page in the background.
    async fn browse(&self, request: impl Fn() -> RequestBuilder) -> Outcome<Response> {
        let _turn = self.requests.acquire().await?;
        patiently(|| async {
            let response = request().send().await?;
            let location = response.headers().get(header::LOCATION).and_then(|location| location.to_str().ok());
            match location.filter(|path| path.starts_with("/app/add/reading/")) {
                Some(path) => self.wait_for_reading(path).await,
                None => Ok(response),
            }
        })
        .await
    }

    /// Reloads the page about a reading until it shows the result.
    async fn wait_for_reading(&self, path: &str) -> Outcome<Response> {
        let has_ended = async || Some(!self.page(path).send().await.ok()?.text().await.ok()?.contains("<progress"));
        until("the end of the reading", async || has_ended().await == Some(true)).await;
        Ok(self.page(path).send().await?)
    }

    fn page(&self, path: &str) -> RequestBuilder {
        let request = self.browser.client().get(format!("{}{path}", self.base_url)).timeout(PATIENCE);
        request.header(header::COOKIE, &self.cookie)
    }

    fn blank(&self, action: &str) -> Form {
        Form { action: action.to_owned(), ..Form::default() }.with("csrf", &self.csrf)
    }
}

impl Form {
    /// Returns the form of a page that has this control.
    pub(crate) fn parse(page: &str, control: &str) -> Outcome<Self> {
        let html = Html::parse_document(page);
        let has_control = |form: &ElementRef<'_>| !select(*form, &format!("[name={control}]")).is_empty();
        let form = select(html.root_element(), "form").into_iter().find(has_control);
        let form = form.ok_or_else(|| format!("no form has the control {control}: {}", complaint(page)))?;

        let amount = |label: ElementRef<'_>| {
            let value = select(label, "[name=price]").first()?.attr("value").filter(|value| !value.is_empty())?;
            Some((Price::find(&label.text().collect::<String>())?, value.to_owned()))
        };
        Ok(Self {
            action: form.attr("action").ok_or("the form has no action")?.to_owned(),
            values: default_entries(form),
            amounts: select(form, "label").into_iter().filter_map(amount).collect(),
        })
    }

    pub(crate) fn with(self, name: &str, value: &str) -> Self {
        let mut form = self.without(name);
        form.values.push((name.to_owned(), value.to_owned()));
        form
    }

    pub(crate) fn with_checkbox(self, name: &str, is_checked: bool) -> Self {
        if is_checked { self.with(name, "true") } else { self.without(name) }
    }

    pub(crate) fn with_pick(self, price: Price) -> Outcome<Self> {
        let offered = self.amounts.iter().find(|(amount, _)| *amount == price).cloned();
        let (_, value) = offered.ok_or_else(|| format!("{price:?} is not among {:?}", self.amounts))?;
        Ok(self.with("price", &value))
    }

    fn without(mut self, name: &str) -> Self {
        self.values.retain(|(other, _)| other != name);
        self
    }
}

async fn send_patiently(request: RequestBuilder) -> Outcome<Response> {
    patiently(|| {
        let sending = request.try_clone().expect("the body is no stream").send();
        async move { Ok(sending.await?) }
    })
    .await
}

/// Repeats a request while the program asks for that, as it does when many runs keep its database busy.
async fn patiently<F: Future<Output = Outcome<Response>>>(send: impl Fn() -> F) -> Outcome<Response> {
    let is_busy =
        |sent: &Outcome<Response>| sent.as_ref().is_ok_and(|it| it.status() == StatusCode::SERVICE_UNAVAILABLE);
    let attempt = || {
        let sending = send();
        async move { Some(sending.await).filter(|sent| !is_busy(sent)) }
    };
    accepted(until("the program takes a request", attempt).await?).await
}

async fn accepted(response: Response) -> Outcome<Response> {
    match response.error_for_status_ref() {
        Ok(_) => Ok(response),
        Err(error) => Err(format!("{error}: {}", complaint(&response.text().await?)).into()),
    }
}

/// Returns the error on a page, or else all of its text.
fn complaint(page: &str) -> String {
    let html = Html::parse_document(page);
    let root = html.root_element();
    select(root, ".banner.bad").first().unwrap_or(&root).text().collect()
}
