//! The page `/app/products/{name}` of a tracked product.

use axum::{
    Extension,
    extract::{Path, Query},
    http::{HeaderMap, Method, StatusCode},
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use serde::de::IgnoredAny;
use symphony_adapters::http::Problem;
use symphony_model::{
    definition::{Definition, RuleTable, State},
    health::Health,
    listing::ListedItem,
};
use symphony_notify::encoded;
use symphony_prices_model::watchlist::ProductView;
use symphony_prices_store::Prices as _;
use symphony_routes::access::session::Session;
use symphony_store::DatabaseError;
use symphony_web::{
    problems,
    ui::{
        account,
        forms::{
            form::{self, FormData},
            operator::{self, Submitted},
        },
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        stored_items::{
            chart::{Chart, ChartView, OtherLines, Subject},
            item, items,
        },
        widgets::{fields, list, rule_summary, time, value},
    },
};

use super::{
    actions, address,
    done::{Done, DoneQuery},
    facts, picture, prices, settings,
};
use crate::{
    api,
    ui::{item::other_lines, same_product, watch::WatchSection},
    watchlist,
    wording::health::product_page,
};

/// A request for the page.
pub(super) struct ProductPage<'a> {
    pub(super) frames: &'a Frames,
    pub(super) headers: &'a HeaderMap,
    pub(super) name: &'a str,
    pub(super) view: ChartView,
    pub(super) done: DoneQuery,
    /// A form that was refused, and why.
    pub(super) typed: Option<&'a FormData>,
    pub(super) refusal: Option<&'a Problem>,
}

/// The parts of the page that tell of the variant whose price counts.
#[derive(Default)]
struct ItemParts {
    doubts: Markup,
    other_lines: OtherLines,
    offers: Markup,
    changes: Markup,
    details: Markup,
}

/// `GET /app/products/{name}`.
pub(crate) async fn page(
    Extension(frames): Extension<Frames>,
    Path(name): Path<String>,
    Query(done): Query<DoneQuery>,
    Query(view): Query<ChartView>,
    headers: HeaderMap,
) -> Page {
    ProductPage { view, done, ..ProductPage::new(&frames, &headers, &name) }.render().await
}

/// `POST /app/products/{name}`.
pub(crate) async fn submit(Path(name): Path<String>, Submitted(operator, data): Submitted) -> Response {
    let path = format!("{}/{}", api::watchlist::PATH, encoded(&name));
    let price_patch = prices::patch(&data);
    let typed = price_patch.is_none().then_some(&data);
    let saved = async {
        let patch = price_patch.map_or_else(|| settings::patch(&data), Ok)?;
        operator.send::<IgnoredAny>(Method::PATCH, &path, &patch).await
    };
    let Err(problem) = saved.await else { return Done::Saved.redirect(&product_page(&name)) };

    let page = ProductPage::new(&operator.console.frames, &operator.headers, &name);
    ProductPage { typed, refusal: Some(&problem), ..page }.render().await.into_response()
}

impl<'a> ProductPage<'a> {
    pub(super) fn new(frames: &'a Frames, headers: &'a HeaderMap, name: &'a str) -> Self {
        Self {
            frames,
            headers,
            name,
            view: ChartView::default(),
            done: DoneQuery::default(),
            typed: None,
            refusal: None,
        }
    }

    pub(super) async fn render(&self) -> Page {
        let frame = self.frames.read(Section::Start).await;
        let page = async {
            let Some(product) = watchlist::one(&self.frames.web, self.name).await? else {
                let advice = "It is not on the watchlist. If you add its address again, it has its history.";
                return Ok(Page::error(&frame, StatusCode::NOT_FOUND, "Product not found", advice));
            };
            Ok(Page {
                status: self.refusal.map_or(StatusCode::OK, operator::status),
                reloads: product.is_check_pending && self.done.awaits_check(),
                is_personal: true,
                ..Page::ok(layout::page(&frame, &product.title, &self.content(&product).await?))
            })
        };
        Box::pin(page).await.unwrap_or_else(|error| Page::database_error(&frame, &error))
    }

    async fn content(&self, product: &ProductView) -> Result<Markup, DatabaseError> {
        let web = &self.frames.web;
        let session = Session::from_headers(&web.bearer, self.headers);
        let history =
            web.database.prices().product_histories(&[self.name]).await?.remove(self.name).unwrap_or_default();
        let item = web.database.item(product.item_id.as_deref().unwrap_or_default()).await?;
        let parts = self.item_parts(item.as_ref()).await?;
        let alert = self.alert(product, session.as_ref()).await?;

        let now_ms = time::now_ms();
        let steps = history.drawn_steps();
        let range = product.checked_at_ms.and_then(|at_ms| history.recent_range(at_ms));
        let chart = Chart {
            subject: Subject::Price,
            source: &product.shop,
            steps: &steps,
            others: &parts.other_lines,
            target: product.alert.target.as_ref(),
            usual: range.as_ref().map(|range| &range.usual),
            page: &product_page(self.name),
            view: &self.view,
            end_ms: product.checked_at_ms,
        };
        Ok(html! {
            nav.path aria-label="Breadcrumb" {
                a href="/app/" { "Watchlist" } " / " a href=(list::url(actions::PATH, [("shop", &*product.shop)])) { (product.shop) }
            }
            (self.done.notice(product.is_check_pending))
            (form::refusal(self.refusal, &settings::all_inputs()))
            article.item.tracked {
                (heading(product, now_ms))
                @if let Some(problem) = &product.problem { p.banner.bad #problem { b { (problem.text) } " " (problem.remedy) } }
                @if product.health == Health::Current { (parts.doubts) }
                @if let Some(verdict) = &product.verdict { (facts::verdict(verdict)) }
                @if let Some(session) = &session { (actions::toolbar(&session.csrf_field(), product)) }
                @if let Some(session) = &session { (address::form(&session.csrf_field(), product)) }
                (chart.render(now_ms))
                @if let Some(session) = &session { (prices::section(product, &history, &session.csrf_field(), now_ms)) }
                section #alerts aria-labelledby="alerts-heading" { h2 #alerts-heading { "Alert and settings" } (alert) }
                (parts.offers)
                (parts.changes)
                details.technical {
                    summary { "Technical details" }
                    (parts.details)
                    p { a href={ "/app/sites/" (encoded(self.name)) } { "Its runs and further settings" } }
                }
            }
        })
    }

    async fn item_parts(&self, row: Option<&ListedItem>) -> Result<ItemParts, DatabaseError> {
        let Some(row) = row else { return Ok(ItemParts::default()) };
        let web = &self.frames.web;
        let item = &row.stored.item;
        let (offers, _) = same_product::read(&web.database, item).await?;
        let origin = item::origin(web, row).await?;
        Ok(ItemParts {
            doubts: fields::doubts(item),
            other_lines: other_lines(web, item, &offers, &self.view).await?,
            offers: same_product::section(&offers, item, time::now_ms()),
            changes: item::latest_changes(web, item).await?,
            details: html! { (item::field_list(item)) (origin) },
        })
    }

    /// Returns the form, and the watches that it does not replace.
    async fn alert(&self, product: &ProductView, session: Option<&Session<'_>>) -> Result<Markup, DatabaseError> {
        let Some(session) = session else {
            let login = list::url("/app/login", [("next", &*format!("{}#alerts", product_page(self.name)))]);
            return Ok(html! { p.action { a.button href=(login) { "Log in to change them" } } });
        };
        let web = &self.frames.web;
        let mut variants = web.database.prices().product_variants(self.name).await?;
        variants.sort_by(|one, other| one.title.cmp(&other.title));

        let ids: Vec<_> = variants.iter().map(|item| item.id.as_str()).collect();
        let mut other_watches = Vec::new();
        for watch in web.database.watches_of(&ids).await? {
            let Some(item) = web.database.item(&watch.item_id).await?.filter(|_| !watch.recipient.is_empty()) else {
                continue;
            };
            let price = item.stored.item.price().map(|(_, price)| price);
            let section = WatchSection {
                web,
                headers: self.headers,
                item: &item,
                is_offer: true,
                price: price.as_ref(),
                refusal: None,
            };
            let path = items::item_url(&watch.item_id);
            other_watches.push(section.watches(&[watch], session, &path));
        }

        let defined = web.definitions.current().await?;
        let recipients = defined.own_rule(self.name).map(recipients).unwrap_or_default();
        let has_channel = web.database.usual_channels().await?.iter().any(|channel| channel.alerts);
        let reaches_nobody = !has_channel && problems::lacks_mail_server(web).await?;
        let recipients = html! { (recipients) @if reaches_nobody { (account::settings::no_recipient()) } };
        let data = self.typed.cloned().unwrap_or_else(|| settings::stored(product));
        Ok(html! {
            (settings::form(product, &variants, &data, &session.csrf_field(), &recipients))
            @for watch in other_watches { (watch) }
        })
    }
}

fn heading(product: &ProductView, now_ms: i64) -> Markup {
    html! {
        header {
            (picture::thumbnail(product))
            div {
                h1 { (product.title) }
                p.source { (value::source(&product.url)) }
                p.now { span.price { (facts::price(product)) } " " (facts::change(product)) " " (facts::state(product)) }
                p.muted {
                    @if let Some(target) = &product.alert.target { "Target " (target) " " (facts::distance(product)) " · " }
                    @match product.checked_at_ms { Some(at_ms) => { "Last read " (time::ago(at_ms, now_ms)) }, None => "Not read yet" }
                }
            }
        }
    }
}

/// Says who gets the alert, and where the rule differs from what the form shows.
fn recipients(rule: &Definition) -> Markup {
    let table = RuleTable::from(&rule.settings);
    html! {
        @if rule.state == State::Paused {
            p.remark { "This alert is paused. Saving the form switches it on." }
        } @else if !table.is_for_whole_site() {
            p.remark { "At present, for each variant: " (rule_summary::events(&rule.settings)) " Saving the form replaces that." }
        }
        p.hint {
            @if table.has_recipients() { "It has recipients of its own. " } @else { "It goes to the " a href="/app/settings" { "usual recipients" } ". " }
            a href=(rule_summary::url(&rule.name)) { "Choose others" }
        }
    }
}
