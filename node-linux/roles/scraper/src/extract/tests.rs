use serde_json::{Value, json};
use symphony_config::Site;
use symphony_model::{item::Item, run::check::Expectation};

use super::*;
use crate::{
    extract::content::{FoundItem, Obstacle},
    hash::Hash128,
    page_reader::{CrawlCheck, Draft, LinkFilter, Page, PageReader, PageReading, SelectorsOnly},
};

const PAGE: &str = r#"<!doctype html><title> The  page </title><base href="/shop/">
    <a href="p/1#top">1</a><a href="p/1">1 again</a><a href="/other">o</a><a href="mailto:p/">m</a>
    <a href="http://elsewhere.example/p/9">9</a><link rel=next href="?page=2"><a rel=next href="?page=2">next</a>
    <ul><li class=item id=a><b>Tea<br>pot</b><i>€ 1.234,50</i><img src="a.png"><script>var x = 1</script></li>
    <li class=item id=b><b>Mug</b><i>n/a</i><em>4,6 of 5</em></li>
    <li class=item><b>No key</b><i>£5</i></li><li class=item id=c><i>£6</i></li></ul>"#;

fn content(toml: &str, url: &str, body: &str) -> PageContent {
    content_with(&SelectorsOnly, toml, url, body)
}

fn content_with(reader: &'static dyn PageReader, toml: &str, url: &str, body: &str) -> PageContent {
    let site: Site = toml::from_str(&format!("name='s'\nstart=['{url}']\n{toml}")).unwrap();
    let plan = SitePlan::compile(&site, reader).unwrap();
    let url = Url::parse(url).unwrap();
    let page = FetchedPage::new(body.into(), None);
    let request = Request { plan: &plan, url: &url, page_url: &url, explore: true, scraped_at_ms: 7 };
    // The result must not depend on the machine's speed.
    let never = Deadline::after(Duration::from_hours(24));
    extract_until(&request, &page, never).unwrap()
}

fn items(content: &PageContent) -> Vec<&Item> {
    content.items.iter().map(|found| &found.item).collect()
}

/// Returns the fields of all items.
fn fields(toml: &str, body: &str) -> Value {
    items(&content(toml, "http://h.example/x", body)).iter().map(|item| json!(item.fields)).collect()
}

fn item_id(site: &str, key: &str) -> String {
    Hash128::from_key(site, key).to_string()
}

fn urls(urls: &[Url]) -> Vec<&str> {
    urls.iter().map(Url::as_str).collect()
}

#[test]
fn items_carry_typed_fields_and_what_lacks_a_required_one_is_counted() {
    let page = content(
        "item='.item'\nkey='id'\ntitle='name'\n[fields]\nid={attribute='id'}\nname={selector='b',required=true}\n\
         price={selector='i',type='money'}\nrating={selector='em',type='number'}\nimage={selector='img',type='url'}",
        "http://h.example/",
        PAGE,
    );
    assert_eq!((page.incomplete.len(), page.keyless), (1, 1));
    let [pot, mug] = items(&page)[..] else { panic!("{page:?}") };
    assert_eq!(pot.title, "Tea pot");
    assert_eq!(pot.id, item_id("s", "a"));
    assert_eq!((pot.url.as_str(), pot.scraped_at_ms), ("http://h.example/", 7));
    assert_eq!(
        json!(pot.fields),
        json!({"id": "a", "name": "Tea pot", "price": {"amount": "1234.50", "currency": "EUR"},
               "image": "http://h.example/shop/a.png"})
    );
    assert_eq!(json!(mug.fields), json!({"id": "b", "name": "Mug", "rating": 4.6}));
}

#[test]
fn links_are_absolute_unique_and_match_the_pattern() {
    let page = content("follow='/p/'\nnext='[rel=next]'\n[fields]", "http://h.example/", PAGE);
    assert_eq!(urls(&page.links), ["http://h.example/shop/p/1", "http://elsewhere.example/p/9"]);
    assert_eq!(urls(&page.next), ["http://h.example/shop/?page=2"]);
    assert_eq!(urls(&content("[fields]", "http://h.example/", PAGE).links), Vec::<&str>::new());
}

#[test]
fn a_whole_page_is_one_item_with_the_pages_title() {
    let page = content("[fields]\nscript={selector='script'}", "http://h.example/x", PAGE);
    assert_eq!(page.items.len(), 1);
    assert_eq!(page.items[0].item.title, "The page");
    assert_eq!(page.items[0].item.id, item_id("s", "http://h.example/x"));
    assert_eq!(page.items[0].item.fields["script"], "var x = 1");
    assert!(content("items_on='/y'\n[fields]", "http://h.example/x", PAGE).items.is_empty());
}

#[test]
fn only_a_single_item_of_a_page_needs_no_key() {
    for (item, items, keyless) in [(".item", 0, 4), ("#a", 1, 0)] {
        let page = content(&format!("item='{item}'\n[fields]"), "http://h.example/x", PAGE);
        assert_eq!((page.items.len(), page.keyless), (items, keyless), "{item}");
    }
}

#[test]
fn a_title_is_not_cut_in_silence() {
    for (len, doubts) in [(1000, 0), (2000, 1)] {
        let page = content("title='all'\n[fields]\nall={}", "http://h.example/x", &"x".repeat(len));
        assert_eq!((page.items[0].item.fields["all"].as_str().unwrap().len(), page.doubts.len()), (len, doubts));
    }
}

#[test]
fn no_page_makes_it_stumble() {
    let deep = "<div>".repeat(400);
    let long = format!("<title>{}</title>", "ä".repeat(100_000));
    for body in ["", "\0", "<", "<base href='::'>", "<a href=", "<svg><title>x", &deep, &long] {
        let page = content("follow='.'\n[fields]\nall={}", "http://h.example/x", body);
        assert_eq!(page.items.len(), 1);
        assert!(page.items[0].item.title.len() <= 1024);
    }
}

#[test]
fn a_page_gives_no_more_items_and_links_than_there_is_room_for() {
    let nested = "<p class=item>x</p><div class=item>".repeat(300) + &"word ".repeat(6_000);
    let page = content("item='.item'\nkey='all'\n[fields]\nall={}", "http://h.example/", &nested);
    assert!(page.cut && page.items.len() > 100, "{}", page.items.len());
    assert!(page.items.iter().map(FoundItem::size).sum::<usize>() <= items::ITEMS_SIZE_MAX);

    let links: String = (0..5_000).map(|id| format!("<a href={id}>")).collect();
    let body = format!("<base href='/{}/'>{links}", "x".repeat(1_900));
    let page = content("follow='.'\n[fields]", "http://h.example/", &body);
    assert!(page.cut && page.links.len() > 1_000, "{}", page.links.len());

    // Ignore a base that is too long for a URL.
    let body = format!("<base href='/{}/'>{links}", "x".repeat(100_000));
    let page = content("follow='.'\n[fields]\nlink={selector='a',type='url'}", "http://h.example/", &body);
    assert_eq!((page.cut, page.links.len()), (false, 5_000));
    assert_eq!(page.items[0].item.fields["link"], "http://h.example/0");
}

#[test]
fn a_json_answer_is_read_by_jsonpath() {
    let site = "item='$.hits[*]'\nkey='id'\nnext='$.more'\nfollow='/p/'\ncurrency='CHF'\n[fields]\nid={selector='$.id'}\n\
                price={selector='$.price',type='money'}\ntags={selector='$.tags',list=true}\n\
                stock={selector='$.stock',type='number'}";
    let body = r#" {"more": "?page=2", "hits": [{"id": 7, "price": 1.125, "tags": ["a", "b"], "stock": 3, "url": "/p/7"},
                   {"id": "x", "price": {"amount": "5", "currencyCode": "EUR"}, "tags": []}]}"#;
    assert_eq!(
        fields(site, body),
        json!([{"id": "7", "price": {"amount": "1.125", "currency": "CHF"}, "tags": ["a", "b"], "stock": 3},
               {"id": "x", "price": {"amount": "5.00", "currency": "EUR"}}])
    );
    let page = content(site, "http://h.example/x", body);
    assert_eq!(
        (urls(&page.next), urls(&page.links)),
        (vec!["http://h.example/x?page=2"], vec!["http://h.example/p/7"])
    );
}

#[test]
fn json_in_a_script_is_read_beside_the_markup() {
    let site = "script='script'\n[fields]\nname={selector='h1'}\nstock={selector='$.product.stock',type='number'}";
    for script in [r#"{"product":{"stock":4}}"#, r#"window.s = window.s || {}; s.data = {"product":{"stock":4}}; go()"#]
    {
        let body = format!("<script>start()</script><h1>Mug</h1><script>{script}</script>");
        assert_eq!(fields(site, &body), json!([{"name": "Mug", "stock": 4}]), "{script}");
    }
}

#[test]
fn a_field_can_be_a_list_and_can_be_cut_out() {
    let site = "[fields]\nsizes={selector='li',list=true}\nsku={selector='p',regex='No\\. (\\S+)'}\n\
                sides={selector='p',regex='\\d+ cm',type='number',list=true}\nnone={selector='p',regex='EAN'}";
    assert_eq!(
        fields(site, "<li>S<li><li>M</li><p>No. A-7 is 20 cm by 35 cm"),
        json!([{"sizes": ["S", "M"], "sku": "A-7", "sides": [20, 35]}])
    );
}

#[test]
fn a_site_without_settings_follows_no_link_that_acts_or_leaves() {
    let links = [
        "/shoes?page=2",
        "/cart",
        "/logout.php",
        "/?add-to-cart=1",
        "/?route=account/logout",
        "/a.PDF",
        "//b.example/",
    ];
    let body: String = links.iter().map(|link| format!("<a href='{link}'>x</a>")).collect();
    let page = content("", "http://h.example/", &(body + "<a href=/x rel=nofollow>x</a>"));
    assert_eq!(urls(&page.links), ["http://h.example/shoes?page=2"]);
}

#[test]
fn a_pattern_matches_other_letters_and_the_twins_of_its_host() {
    let body = "<a href=/bücher/1>1</a><a href=http://www.h.example/bücher/2>2</a><a href=//b.example/bücher/3>3</a>";
    let page = content("follow='^https://h.example/bücher/'\n[fields]", "https://h.example/", body);
    assert_eq!(urls(&page.links), ["https://h.example/b%C3%BCcher/1", "https://h.example/b%C3%BCcher/2"]);
}

#[test]
fn next_may_select_the_parent_or_a_child_of_the_link() {
    for next in ["li", "i"] {
        let page = content(&format!("next='{next}'\n[fields]"), "http://h.example/", "<li><a href=/2><i>more</i></a>");
        assert_eq!(urls(&page.next), ["http://h.example/2"], "{next}");
    }
}

#[test]
fn a_refresh_redirects_unless_it_reloads_a_page_with_items() {
    for (refresh, body, expected) in [
        ("0; URL='/en/?a=b'", "<h1>Wait</h1>", Some("http://h.example/en/?a=b")),
        ("5;/en/", "", Some("http://h.example/en/")),
        ("900; url=/expired", "<h1>Mug</h1>", None),
        ("0; url=/", "", None),
        ("30", "", None),
    ] {
        let body = format!("<meta http-equiv=Refresh content=\"{refresh}\">{body}");
        let page = content("fields.name={selector='h1'}", "http://h.example/", &body);
        assert_eq!(page.refresh.as_ref().map(Url::as_str), expected, "{refresh}");
    }
}

#[test]
fn a_page_without_items_may_show_why() {
    for (body, expected) in [
        ("<div id=app></div><script src=app.js></script>", Some(Obstacle::Script)),
        ("<title>Just a moment...</title><script>test()</script>", Some(Obstacle::Block)),
        ("<h1>About us</h1>", None),
    ] {
        assert_eq!(content("", "http://h.example/", body).obstacle, expected, "{body}");
    }
}

#[test]
fn only_a_value_that_may_be_wrong_gives_a_doubt() {
    let site = "fields.name={selector='h1'}\nfields.price={selector='p',type='money'}";
    let long = format!("<h1>{}</h1>", "é".repeat(20_000));
    for (body, doubts) in [("<h1>Mug</h1><p>€5", 0), ("<h1>M\u{fffd}g</h1>", 1), (&long, 1), ("<p>199 kr", 1)] {
        assert_eq!(content(site, "http://h.example/", body).doubts.len(), doubts, "{body:.20}");
    }
}

/// Finds one item on each page, and refuses the links with the text "No".
struct OneItem;

impl PageReader for OneItem {
    fn read_page<'a>(&self, _: &Page<'a>) -> Result<PageReading<'a>, Unreadable> {
        let draft = Draft { suffix: "#new".to_owned(), former_suffixes: vec!["#old".to_owned()], ..Draft::default() };
        let complete = |draft: &mut Draft, is_alone| drop(draft.fields.insert("alone".to_owned(), json!(is_alone)));
        Ok(PageReading { drafts: vec![draft], complete: Some(Box::new(complete)), ..PageReading::default() })
    }

    fn link_filter(&self, _: &[Url], _: &[&str], _: &dyn Fn(&str) -> Option<Url>) -> LinkFilter {
        Box::new(|_, text| !text.contains("No"))
    }

    fn check(&self, _: &Expectation) -> Option<Box<dyn CrawlCheck>> {
        None
    }
}

#[test]
fn the_page_of_an_item_leads_only_to_pages_like_itself() {
    let body = "<a href=cup>1</a><a href=/product/jug>2</a><a href=/help/returns>3</a>";
    let page = content_with(&OneItem, "", "http://h.example/kitchen/mug", body);
    assert_eq!(urls(&page.links), ["http://h.example/kitchen/cup", "http://h.example/product/jug"]);
}

#[test]
fn the_search_follows_no_link_that_the_application_refuses() {
    let page = content_with(&OneItem, "", "http://h.example/mug", "<a href=cup>Yes</a><a href=jug>No</a>");
    assert_eq!(urls(&page.links), ["http://h.example/cup"]);
}

#[test]
fn a_former_suffix_of_a_draft_gives_an_alias() {
    let [found] = &content_with(&OneItem, "", "http://h.example/mug", "").items[..] else { panic!("not one item") };
    assert_eq!(found.item.id, item_id("s", "http://h.example/mug#new"));
    assert_eq!(found.aliases, [Hash128::from_key("s", "http://h.example/mug#old")]);
}

#[test]
fn a_site_with_selectors_needs_the_application_only_on_request() {
    for (toml, expected) in [("[fields]", json!({})), ("auto=true\n[fields]", json!({"alone": true}))] {
        let page = content_with(&OneItem, toml, "http://h.example/mug", "");
        assert_eq!(json!(page.items[0].item.fields), expected, "{toml}");
    }
}
