//! The form "Tell me when…" on the page of an item, and its watches.
//!
//! Both need a login: a watch sends mails, and shows a mail address.

use std::cmp::Ordering;

use axum::http::{HeaderMap, StatusCode};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_model::{
    alert::{Watch, destination},
    item::Money,
    listing::ListedItem,
    stock::Stock,
};
use symphony_routes::access::session::Session;
use symphony_store::DatabaseError;
use symphony_web::{
    WebState,
    leadership::Leadership,
    ui::{
        stored_items::{item, items},
        widgets::{list, rule_summary, value},
    },
};

use crate::api::watches::watch_id;

/// The fields of the form, as they were typed.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct WatchForm {
    pub(crate) csrf: String,
    pub(crate) price_below: String,
    /// The currency that the form has shown.
    pub(crate) currency: String,
    pub(crate) back_in_stock: bool,
    pub(crate) recipient: String,
}

/// A form that was not carried out, and why.
pub(crate) struct Refusal {
    pub(crate) status: StatusCode,
    pub(crate) reason: String,
    pub(crate) form: WatchForm,
}

/// The section of an item's page.
pub(crate) struct WatchSection<'a> {
    pub(crate) web: &'a WebState,
    pub(crate) headers: &'a HeaderMap,
    pub(crate) item: &'a ListedItem,
    /// Whether the item is or was an offer. Only rules report on other records.
    pub(crate) is_offer: bool,
    /// The latest price, whose currency a limit has. The item may show none at present.
    pub(crate) price: Option<&'a Money>,
    pub(crate) refusal: Option<&'a Refusal>,
}

impl WatchSection<'_> {
    pub(crate) async fn render(&self) -> Result<Markup, DatabaseError> {
        let leadership = self.web.leadership.current();
        let path = items::item_url(&self.item.stored.item.id);
        let elsewhere = leadership.promoted.is_none().then(|| at_the_leader(&leadership, self.headers, &path));
        let content = match Session::from_headers(&self.web.bearer, self.headers) {
            Some(session) => {
                let watches = self.web.database.watches(&self.item.stored.item.id).await?;
                let defined = self.web.definitions.current().await?;
                html! {
                    @for rule in defined.rules_for(&self.item.stored.item) { p.action { (rule_summary::link(rule)) } }
                    (self.watches(&watches, &session, &path))
                    @if !self.is_offer {
                        (item::new_rule(&self.item.stored.item))
                    } @else if elsewhere.is_none() || self.refusal.is_some() {
                        (self.form(&session, &path))
                    }
                }
            }
            None if !self.is_offer => item::new_rule(&self.item.stored.item),
            None => html! {
                p {
                    "Get an alert " @if self.price.is_some() { "when the price is below your limit, or " }
                    "when the item is back in stock."
                }
                @if elsewhere.is_none() {
                    p.action { a.button href=(list::url("/app/login", [("next", format!("{path}#alerts").as_str())])) { "Log in to set an alert" } }
                }
            },
        };
        Ok(html! {
            section #alerts aria-labelledby="alerts-heading" {
                h2 #alerts-heading { "Alerts" }
                @if let Some(refusal) = self.refusal { p.banner.bad role="alert" { (refusal.reason) } }
                (content)
                @if let Some(elsewhere) = elsewhere { p.action { (elsewhere) } }
            }
        })
    }

    pub(crate) fn watches(&self, watches: &[Watch], session: &Session<'_>, path: &str) -> Markup {
        html! {
            @if !watches.is_empty() {
                form method="post" action={ (path) "/unwatch#alerts" } {
                    (session.csrf_field())
                    ul.entries {
                        @for watch in watches {
                            @let who = who(watch);
                            li {
                                div {
                                    @if watch.has_url() || watch.recipient.is_empty() { "An alert" } @else { "A mail" } " goes to " b { (who) } " when "
                                    @if let Some(limit) = &watch.price_below { "the price falls below " b { (limit) } }
                                    @if watch.price_below.is_some() && watch.back_in_stock { ", or when " }
                                    @if watch.back_in_stock { "the item is back in stock" }
                                    "."
                                    @for remark in self.remarks(watch) { p.remark { (remark) } }
                                }
                                button.small name="recipient" value=(label(watch)) aria-label={ "Remove the alert for " (who) } { "Remove" }
                            }
                        }
                    }
                }
            }
        }
    }

    /// Returns the reasons why a watch sends no mail now.
    fn remarks(&self, watch: &Watch) -> impl Iterator<Item = String> {
        let price = self.price.zip(watch.price_below.as_ref()).and_then(|(price, limit)| match price.compare(limit) {
            Some(Ordering::Less) => Some(format!(
                "The price is {price}, which is below the limit already. A mail comes only after it has risen and falls \
                 below {limit} again."
            )),
            Some(_) => None,
            None => Some(format!("The price is {price} now, which cannot be compared with the limit.")),
        });
        let stock = match self.item.stock {
            _ if !watch.back_in_stock || self.item.gone_at_ms.is_some() => None,
            Some(Stock::InStock) => Some("The item is in stock now. A mail comes after it has run out and is back."),
            Some(_) => None,
            None => Some("No field tells the item's stock. A mail comes only if it leaves its site and returns."),
        };
        let no_price = (!self.is_offer && watch.price_below.is_some())
            .then_some("The item has no price. Among several amounts, only a field with the name price counts.");
        price.into_iter().chain(no_price.into_iter().chain(stock).map(str::to_owned))
    }

    fn form(&self, session: &Session<'_>, path: &str) -> Markup {
        let empty = WatchForm { back_in_stock: self.item.stock == Some(Stock::OutOfStock), ..WatchForm::default() };
        let data = self.refusal.map_or(&empty, |refusal| &refusal.form);
        html! {
            form.watch method="post" action={ (path) "/watch#alerts" } {
                (session.csrf_field())
                p.sentence {
                    @if let Some(price) = self.price {
                        label for="price-below" { "Tell me when the price is below" }
                        span.amount {
                            input #price-below type="text" name="price_below" value=(data.price_below) inputmode="decimal"
                                autocomplete="off" maxlength="30" aria-describedby="currency";
                            span #currency { @if price.currency != "XXX" { (price.currency) } }
                        }
                        input type="hidden" name="currency" value=(price.currency);
                    }
                    label.check {
                        input type="checkbox" name="back_in_stock" value="true" checked[data.back_in_stock];
                        @if self.price.is_some() { "or it is back in stock" } @else { "Tell me when it is back in stock" }
                    }
                }
                div.search {
                    div.field.grows {
                        label for="recipient" { "Mail address or channel (optional)" }
                        // A URL has a token, and is not shown again.
                        input #recipient type="text" name="recipient" value=[(!data.recipient.contains("://")).then_some(&data.recipient)]
                            inputmode="email" autocomplete="off" autocapitalize="none" maxlength="512" aria-describedby="recipient-hint";
                    }
                    button { "Set alert" }
                }
                p.legend #recipient-hint {
                    (value::prose("A channel is a URL such as `ntfy://TOPIC`. Without either, the alert goes to the usual \
                                   recipients. A new alert replaces the earlier one for the same recipient."))
                }
            }
        }
    }
}

/// Returns the recipient of a watch in words.
fn who(watch: &Watch) -> &str {
    match watch.recipient.as_str() {
        "" => "the usual recipients",
        url if watch.has_url() => destination::service_of(url).map_or("a channel", |service| service.name()),
        address => address,
    }
}

/// Returns the recipient by which a form names a watch: a hash stands for a URL.
fn label(watch: &Watch) -> String {
    if watch.has_url() { watch_id(&watch.recipient) } else { watch.recipient.clone() }
}

/// Explains on a follower where alerts are set.
fn at_the_leader(leadership: &Leadership, headers: &HeaderMap, path: &str) -> Markup {
    // A browser that comes through a proxy may not reach the leader's own URL. The proxy finds the leader by itself.
    let url = leadership.leader_url.as_deref().filter(|_| !headers.contains_key("x-forwarded-host"));
    html! {
        "Only the leader can save an alert. "
        @match url.filter(|_| leadership.leader != Some(leadership.me)) {
            Some(url) => a href={ (url) (path) "#alerts" } { "Open this item at the leader" },
            None => { a href=(path) { "Reload this page" } " in a moment, or open it through the manager." }
        }
    }
}
