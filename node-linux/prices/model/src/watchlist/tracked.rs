//! A tracked product with the two definitions that it owns. A change of both is one decision, and one transaction.

use serde_json::{Value, json};
use symphony_model::definition::{Catalog, Definition, Expected, Kind, Refusal, RuleTable, SiteTable, name_key};
use url::Url;

use super::{site::TrackedSite, target::target_text, view::ProductAlert};
use crate::shop;

/// A tracked product, as the author of a change has seen it.
#[derive(Clone, Copy, Debug)]
pub struct TrackedProduct<'a> {
    /// The product's site.
    pub site: &'a TrackedSite,
    /// All settings of the site, with their secrets.
    pub settings: &'a SiteTable,
    /// Version of the site's settings.
    pub version: u64,
    /// The product's alert, even a paused one. See [`symphony_model::definition::Claim`].
    pub rule: Option<&'a Definition>,
}

impl TrackedProduct<'_> {
    /// Returns the keys of the definitions that a [`Catalog`] needs for a change of the product.
    pub fn keys(&self) -> [String; 2] {
        [name_key(Kind::Site, &self.site.name), name_key(Kind::Rule, self.rule_name())]
    }

    /// Returns the settings of the product's rule with other conditions.
    pub fn rule_with(&self, alert: &ProductAlert) -> RuleTable {
        let mut table = self.rule.map(|rule| RuleTable::from(&rule.settings)).unwrap_or_default();
        table.name = Some(self.rule_name().to_owned());
        table.site = Some(self.site.name.clone());
        set_conditions(&mut table, alert);
        make_per_product(&mut table);
        table
    }

    /// Gives the next `settings` of the site another address. A picked price means nothing at another shop.
    pub fn move_settings(&self, settings: &mut SiteTable, url: &Url) {
        settings.start = Some(vec![url.to_string()]);
        if shop::name(url.as_str()) != self.site.shop {
            settings.remove_pick();
        }
    }

    /// Replaces the settings of the site by checked ones.
    pub fn put_site(&self, catalog: &mut Catalog, settings: Value) -> Result<(), Refusal> {
        catalog.put(Kind::Site, &self.site.name, settings, Expected::Version(self.version)).map(drop)
    }

    /// Replaces the settings of the rule by checked ones, and switches it on.
    pub fn put_rule(&self, catalog: &mut Catalog, settings: Value) -> Result<(), Refusal> {
        let expected = self.rule.map_or(Expected::Absent, |rule| Expected::Version(rule.version));
        catalog.put(Kind::Rule, self.rule_name(), settings, expected)?;
        catalog.set_paused(Kind::Rule, self.rule_name(), false).map(drop)
    }

    /// Removes the site and the rule.
    pub fn remove(&self, catalog: &mut Catalog) -> Result<(), Refusal> {
        catalog.remove(Kind::Site, &self.site.name, Expected::Anything, &[])?;
        self.rule.map_or(Ok(()), |rule| catalog.remove(Kind::Rule, &rule.name, Expected::Anything, &[]).map(drop))
    }

    fn rule_name(&self) -> &str {
        self.rule.map_or(&self.site.name, |rule| &rule.name)
    }
}

/// Gives a rule the conditions of an alert. The recipients stay, and so do the percentages that the alert leaves out.
pub fn set_conditions(rule: &mut RuleTable, alert: &ProductAlert) {
    rule.price_below = None;
    rule.target = alert.target.as_ref().map(target_text);
    rule.price_fell = alert.least_fall.map(|least| json!(format!("{least}%"))).or(rule.price_fell.take());
    rule.price_fell.take_if(|least| !alert.falls || is_zero(least));
    rule.any_fall = Some(alert.falls && rule.price_fell.is_none());
    rule.price_rose = alert.rises.then(|| rule.price_rose.take().unwrap_or(json!(0)));
    rule.back_in_stock = Some(alert.back_in_stock);
}

/// Turns a rule for each item into the alert of a product.
pub fn make_per_product(rule: &mut RuleTable) {
    rule.target = rule.price_below.take().or(rule.target.take());
    if rule.price_fell.take_if(|least| is_zero(least)).is_some() {
        rule.any_fall = Some(true);
    }
    rule.per_product = Some(true);
}

fn is_zero(percentage: &Value) -> bool {
    percentage == 0 || percentage == "0%"
}
