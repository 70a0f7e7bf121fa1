//! Takes a URL from a bookmarklet or a phone's share menu.
//!
//! Any site can link to such a page, so the URL only fills in the form. Nothing is fetched until the user sends that.

use maud::{Markup, html};
use serde_json::json;
use symphony_web::ui::{
    account::login,
    forms::{form::FormData, operator::Operator},
};
use url::Url;

use crate::api::imports::urls;

/// The parameters of `share_target` in the manifest. Android's apps put the URL into the text, and some into the title.
const PARAMETERS: [&str; 3] = ["url", "text", "title"];

/// Returns the URLs in a query, one on each line. A text without any is returned as it is, so that the user can edit it.
pub(super) fn addresses(query: &FormData) -> Option<String> {
    let texts = || PARAMETERS.into_iter().filter_map(|name| query.filled(name));
    match texts().find_map(|text| urls::find_all(text).ok()) {
        Some(urls) => Some(urls.iter().map(Url::as_str).collect::<Vec<_>>().join("\n")),
        None => texts().next().map(str::to_owned),
    }
}

/// Returns the bookmarklet, and how to get into the share menu.
pub(super) fn shortcuts(operator: &Operator) -> Markup {
    let Operator { console, headers, .. } = operator;
    let base = console.web.config.web.public_url.clone().or_else(|| login::own_url(console, headers));
    let target = format!("{}/app/add?url=", base.unwrap_or_default().trim_end_matches('/'));
    // A browser decodes the script before it runs it.
    let literal = json!(target).to_string().replace('%', "%25");
    html! {
        details.part.shortcuts {
            summary { "Add from a shop’s page, or from your phone" }
            p {
                "Drag this link to your bookmarks, and click it on a product’s page: "
                a href={ "javascript:void(location.href=" (literal) "+encodeURIComponent(location.href))" } { "Track with Symphony" }
            }
            p { "On Android, open Symphony by HTTPS in Chrome, and install it from the menu. It is then in the share menu." }
            p { "On an iPhone, make a shortcut for the share sheet that opens " code { (target) } " with the encoded link after it." }
        }
    }
}
