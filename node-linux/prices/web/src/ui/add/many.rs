//! Adds several URLs of products: shows a preview of each, and lets the user choose which to track.

use std::{collections::BTreeMap, time::Duration};

use axum::response::{IntoResponse as _, Response};
use futures_util::{StreamExt as _, stream};
use maud::html;
use symphony_adapters::http::Problem;
use symphony_model::preview::SitePreview;
use symphony_web::ui::{
    forms::{
        form::{self, FormData},
        operator::Operator,
        previewer::Previewer,
    },
    frame::{layout::Section, response::Page},
    widgets::value,
};
use tokio::time::{Instant, timeout_at};
use url::Url;

use super::{ADDRESSES, SITE, choices, save, summary, with_choices};
use crate::api::imports::WantedSite;

/// Most URLs that get a preview, and the longest time for all previews. The other URLs can be tracked without one.
const READ_MAX: usize = 40;
const READ_TIME_MAX: Duration = Duration::from_secs(30);

/// Shops that are read at once. The pages of one shop are read one after the other.
const SHOPS_AT_ONCE: usize = 4;

/// Most bytes of pictures that the page embeds. Previews beyond that are shown without their picture.
const PICTURES_SIZE_MAX: usize = 6 << 20;

/// Saves the ticked URLs if the user has asked for that. Otherwise, or if that is refused, shows the previews.
pub(super) async fn respond(operator: &Operator, data: FormData, urls: &[Url]) -> Response {
    let is_saving = data.get("action") == "save";
    let mut refusal = None;
    let is_chosen = |url: &Url| data.all("chosen").any(|chosen| chosen == url.as_str());
    if is_saving {
        let sites =
            urls.iter().filter(|url| is_chosen(url)).map(|url| with_choices(WantedSite::for_product(url), &data, ""));
        let saved = match sites.collect::<Result<Vec<_>, _>>() {
            Ok(sites) if sites.is_empty() => Err(Problem::unprocessable("tick at least one address")),
            Ok(sites) => save(operator, sites).await,
            Err(problem) => Err(problem),
        };
        match saved {
            Ok(response) => return response,
            Err(problem) => refusal = Some(problem),
        }
    }

    let readings = read(operator, urls).await;
    let main = html! {
        div.heading { h1 { "Add " (urls.len()) " products" } }
        (form::refusal(refusal.as_ref(), &SITE))
        form.card.panel method="post" action="/app/add" {
            (operator.csrf)
            (data.hidden(&[ADDRESSES.key]))
            ul.entries.candidates {
                @for url in urls {
                    @let reading = readings.get(url);
                    @let is_ticked = if is_saving { is_chosen(url) } else { !matches!(reading, Some(Err(_))) };
                    li {
                        input.choice type="checkbox" name="chosen" value=(url) checked[is_ticked] aria-label={ "Track " (url) };
                        div {
                            @match reading {
                                Some(Ok(read)) => @for item in read.items.iter().take(1) { (summary(item, read.picture.as_deref())) },
                                Some(Err(reason)) => p.alarm { (value::prose(reason)) " Add it alone to see what you can do." },
                                None => p.muted { "Not read yet. Its first run will show the price." },
                            }
                            p.hint { (value::source(url.as_str())) }
                        }
                    }
                }
            }
            (choices(operator, &data, None).await)
            div.toolbar { button name="action" value="save" { "Track the chosen" } a.button.quiet href="/app/add" { "Other addresses" } }
        }
    };
    Page { shows_pictures: true, ..operator.page(Section::Start, "Add products", main, refusal.as_ref()).await }
        .into_response()
}

/// Returns the product at each URL that there was time for, or why there is none.
async fn read(operator: &Operator, urls: &[Url]) -> BTreeMap<Url, Result<SitePreview, String>> {
    let mut shops: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for url in urls.iter().take(READ_MAX) {
        shops.entry(url.host_str().map(str::to_owned)).or_default().push(url.clone());
    }

    let previewer = &Previewer::new(operator);
    let read_one = |url: Url| async move { (previewer.read(&WantedSite::for_product(&url).site).await, url) };
    let shops: Vec<_> = shops.into_values().map(|urls| stream::iter(urls).then(read_one).boxed()).collect();
    let mut responses = stream::iter(shops).flatten_unordered(SHOPS_AT_ONCE);

    let deadline = Instant::now() + READ_TIME_MAX;
    let mut readings = BTreeMap::new();
    let mut pictures_size = 0;
    while let Ok(Some((response, url))) = timeout_at(deadline, responses.next()).await {
        let reading = response.and_then(|mut preview| {
            pictures_size += preview.picture.as_ref().map_or(0, String::len);
            if pictures_size > PICTURES_SIZE_MAX {
                preview.picture = None;
            }
            match preview.failure.take() {
                Some(failure) => Err(Problem::unprocessable(failure)),
                None => Ok(preview),
            }
        });
        readings.insert(url, reading.map_err(|problem| form::reason(&problem, &[])));
    }
    readings
}
