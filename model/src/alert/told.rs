//! Keeps a person from hearing of one event twice, whichever rules and sites report it. Webhooks are not concerned.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;
use url::Url;

use super::Channel;
use crate::{
    change::{Change, ChangeKind},
    page_url,
    stock::Stock,
    text::{fnv, fold},
};

/// What a change tells a person. The database stores this as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct News {
    /// Id of the change.
    pub change_id: i64,
    /// The thing that has changed. It is the same for all sites that read its page.
    pub subject: String,
    /// The state after the change.
    outcome: String,
    site: String,
    /// The event has happened after the first of these times, and not after the second.
    after_ms: Option<i64>,
    at_ms: i64,
}

/// Some receivers of a channel, and the news that none of them has had.
#[derive(Debug, PartialEq, Eq)]
pub struct Share {
    /// Their places among all receivers.
    pub receivers: Vec<usize>,
    /// The places of the news.
    pub news: Vec<usize>,
}

impl News {
    /// Returns the news of a change.
    pub fn new(change: &Change) -> Self {
        let Change { id, kind, item_id, site, at_ms, values, .. } = change;
        let page = Url::parse(&values.url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let subject = page.map_or_else(|| item_id.clone(), |url| page_url::key(&url) + " " + &fold(&values.title));

        let price = values.price.as_ref().map(|price| (price.micros(), &price.currency));
        let stock = values.implied_stock().unwrap_or(Stock::InStock);
        let has_offer_moved = values.prices().is_some() || stock != values.old_stock.unwrap_or(Stock::InStock);
        let outcome = match kind {
            ChangeKind::Gone => json!("gone"),
            ChangeKind::New => json!({"new": price}),
            ChangeKind::Changed if !has_offer_moved => {
                let fields: BTreeMap<_, _> = values.fields.iter().map(|(name, field)| (name, &field.new)).collect();
                json!({"fields": fnv(json!(fields).to_string().as_bytes())})
            }
            ChangeKind::Changed | ChangeKind::Back => json!({"offer": price, "stock": stock}),
        };
        let outcome = outcome.to_string();
        Self { change_id: *id, subject, outcome, site: site.clone(), after_ms: values.old_at_ms, at_ms: *at_ms }
    }

    /// Returns whether both are one change, or two sites have seen the same outcome come about in the same time.
    fn is_same_event(&self, other: &Self) -> bool {
        let do_times_overlap = self.after_ms < Some(other.at_ms) && other.after_ms < Some(self.at_ms);
        self.subject == other.subject
            && self.outcome == other.outcome
            && (self.change_id == other.change_id || (self.site != other.site && do_times_overlap))
    }
}

impl Channel {
    /// Returns the mail addresses of a [split](Channel::split) channel. `usual` are those of the usual recipients, if they are
    /// known.
    pub fn addresses<'a>(&'a self, usual: &'a [String]) -> &'a [String] {
        match &self.destination {
            Some(_) => &[],
            None if self.to.is_empty() => usual,
            None => &self.to,
        }
    }

    /// Returns a text for each of its [addresses](Channel::addresses) that all spellings share. Without addresses, the channel
    /// is one receiver. The text of a destination has its secrets.
    pub fn receivers(&self, usual: &[String]) -> Vec<String> {
        let without_name = |address: &String| {
            let bare = address.rsplit('<').next().unwrap_or(address);
            bare.trim().trim_end_matches('>').to_lowercase()
        };
        match self.addresses(usual) {
            [] => vec![json!(self.destination).to_string()],
            addresses => addresses.iter().map(without_name).collect(),
        }
    }
}

/// Returns who gets which `news`. `told` has for each receiver the news that it has had. A receiver who has had all is left out.
pub fn share(news: &[News], told: &[Vec<&News>]) -> Vec<Share> {
    let mut shares: Vec<Share> = Vec::new();
    for (receiver, told) in told.iter().enumerate() {
        let mut known = told.clone();
        let mut fresh = Vec::new();
        for (place, news) in news.iter().enumerate() {
            if !known.iter().any(|known| known.is_same_event(news)) {
                known.push(news);
                fresh.push(place);
            }
        }

        match shares.iter_mut().find(|share| share.news == fresh) {
            Some(share) => share.receivers.push(receiver),
            None if fresh.is_empty() => {}
            None => shares.push(Share { receivers: vec![receiver], news: fresh }),
        }
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::ChangedValues;

    /// Returns the news that a site has seen €249 on one day, and another price on a later one.
    fn fall(id: i64, site: &str, price: &str, [old_at_ms, at_ms]: [i64; 2]) -> News {
        let values = ChangedValues {
            title: "Table".into(),
            url: format!("https://shop.example/table?utm_source={site}"),
            old_price: "€249".parse().ok(),
            price: price.parse().ok(),
            old_at_ms: Some(old_at_ms),
            ..ChangedValues::default()
        };
        let kind = ChangeKind::Changed;
        News::new(&Change { id, kind, item_id: format!("{site}-1"), site: site.into(), at_ms, stored_at_ms: 0, values })
    }

    #[test]
    fn a_fall_is_one_event_for_all_sites_and_the_next_sale_is_another() {
        let told = fall(1, "product", "€199", [0, 10]);
        for (news, is_same) in [
            (told.clone(), true),
            (fall(2, "shop", "€199.00", [3, 17]), true),
            (fall(2, "shop", "€189", [3, 17]), false),
            (fall(2, "shop", "€199", [12, 17]), false),
            (fall(2, "product", "€199", [3, 17]), false),
            (News { subject: "another variant".into(), ..told.clone() }, false),
        ] {
            assert_eq!(share(std::slice::from_ref(&news), &[vec![&told]]).is_empty(), is_same, "{news:?}");
        }
    }

    #[test]
    fn each_receiver_gets_only_the_news_that_it_lacks() {
        let news =
            [fall(1, "product", "€199", [0, 10]), fall(2, "shop", "€199", [0, 11]), fall(3, "shop", "€9", [11, 12])];
        let told = [vec![], vec![&news[1]], vec![&news[0], &news[2]], vec![]];
        let expected = [Share { receivers: vec![0, 3], news: vec![0, 2] }, Share { receivers: vec![1], news: vec![2] }];
        assert_eq!(share(&news, &told), expected);
    }

    #[test]
    fn a_usual_recipient_is_the_same_receiver_under_its_own_address() {
        let own = Channel { to: vec!["Owner <Owner@example.org>".into()], ..Channel::default() };
        let usual = ["owner@example.org".to_owned()];
        assert_eq!(own.receivers(&usual), Channel::default().receivers(&usual));
        assert_ne!(own.receivers(&[]), Channel::default().receivers(&[]));
    }
}
