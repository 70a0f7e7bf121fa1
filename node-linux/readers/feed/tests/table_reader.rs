//! An application reads the tables that it claims, and no others.

use serde_json::json;
use symphony_feed::{PlainTables, Refusal, Scope, SheetPlan, TableReader, check, columns::survey::SheetSurvey};
use symphony_model::feed::FeedSettings;

use crate::reading::read;

/// Claims the feed `own`, and refuses its sheets.
struct Refusing;

impl TableReader for Refusing {
    fn claims(&self, settings: &FeedSettings) -> bool {
        settings.name == "own"
    }

    fn plan(&self, _sheet: SheetSurvey<'_>) -> Result<SheetPlan, Refusal> {
        Err(Refusal("by the application".to_owned()))
    }
}

#[test]
fn a_table_that_is_not_claimed_is_read_as_without_an_application() {
    let report = |application: &dyn TableReader, feed: &str| {
        let settings = FeedSettings { name: feed.to_owned(), ..FeedSettings::default() };
        check(application, "sku;price\nA1;4.50\n".into(), &settings, Scope::Whole).0
    };
    assert_eq!(report(&Refusing, "own").refusal.unwrap(), "by the application");
    assert_eq!(report(&Refusing, "other"), report(&PlainTables, "other"));
}

#[test]
fn without_an_application_a_column_of_money_is_a_text() {
    let table = read("sku;name;Net price|A1;Cup;4,50 €|A2;Bowl;on request");
    assert_eq!((table.prices(), table.field("net_price")), ("- -".to_owned(), json!(["4,50 €", "on request"])));
}
