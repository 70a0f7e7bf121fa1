use crate::feed::FeedSettings;

use super::*;
use crate::lists::ListEffect;

const NO_KEY: &str = "it is empty, so the item cannot be told from others";
const NO_PRICE: &str = r#""ask 1" is no price"#;

/// Returns a stored list with a bad row for each of the `problems`.
fn stored(problems: &[&str]) -> ReceivedList {
    let problem = |(row, text): (u32, &&str)| RowProblem { sheet: None, row, column: None, text: (*text).to_owned() };
    let problems: Vec<_> = (2..).zip(problems).map(problem).collect();
    ReceivedList {
        id: 1,
        settings: FeedSettings::default(),
        path: "/a.csv".into(),
        sha256: String::new(),
        modified_at_ms: 0,
        state: ListState::Stored,
        attempts: 0,
        started_at_ms: 0,
        stored_row: 0,
        effect: ListEffect::default(),
        report: ListReport { bad_rows: problems.len() as u64, problems, ..ListReport::default() },
        doubts: Vec::new(),
    }
}

fn refused(reason: &str) -> ReceivedList {
    let report = ListReport { refusal: Some(reason.into()), ..ListReport::default() };
    ReceivedList { state: ListState::Refused, report, ..stored(&[]) }
}

fn held(doubts: &[&str]) -> ReceivedList {
    ReceivedList { state: ListState::Held, doubts: doubts.iter().map(ToString::to_string).collect(), ..stored(&[]) }
}

/// Returns for each of a feed's lists whether it has a notice. The feed's memory passes through JSON, as at a restart.
fn notices<const N: usize>(lists: [ReceivedList; N]) -> [bool; N] {
    let mut last: Option<LastList> = None;
    let mut preceding = None;
    lists.map(|list| {
        let news = EarlierLists { last: last.as_ref(), preceding: preceding.as_ref() }.news(&list);
        if list.state == ListState::Stored {
            let json = serde_json::to_string(&LastList::new(&list, last.as_ref())).unwrap();
            last = serde_json::from_str(&json).unwrap();
        }
        preceding = Some(list);
        news.is_some()
    })
}

#[test]
fn a_bad_row_that_moves_has_one_notice() {
    let mut moved = stored(&["row 12 has the same key"]);
    moved.report.problems[0].row = 13;
    assert_eq!(notices([stored(&["row 7 has the same key"]), moved]), [true, false]);
}

#[test]
fn a_second_bad_row_has_a_notice_even_with_the_same_fault() {
    let lists = [&[NO_KEY][..], &[NO_KEY, NO_PRICE], &[NO_KEY, NO_KEY], &[NO_KEY]].map(stored);
    assert_eq!(notices(lists), [true, true, true, false]);
}

#[test]
fn another_bad_cell_in_the_place_of_a_repaired_one_has_a_notice() {
    assert_eq!(notices([stored(&[r#""5\" 1" is no price"#]), stored(&[r#""5\" 2" is no price"#])]), [true, true]);
}

#[test]
fn a_row_that_is_repaired_and_breaks_again_has_another_notice() {
    assert_eq!(notices([&[NO_KEY][..], &[], &[NO_KEY], &[NO_KEY]].map(stored)), [true, false, true, false]);
}

#[test]
fn a_new_bad_row_behind_many_known_ones_has_a_notice_that_names_it_first() {
    let last = LastList::new(&stored(&[NO_KEY; 31]), None);
    let earlier = EarlierLists { last: Some(&last), preceding: None };
    let list = stored(&[&[NO_KEY; 30][..], &[NO_PRICE]].concat());
    assert_eq!(earlier.news(&list), Some(ListNews::BadRows));

    let problems = earlier.new_problems_first(&list);
    assert_eq!((problems[0].text.as_str(), problems.len()), (NO_PRICE, 31));
}

#[test]
fn the_bad_rows_that_release_0_2_4_remembers_have_no_further_notice() {
    let last = LastList { bad_rows: 30, problems: vec![NO_KEY.to_owned(); 20], ..LastList::default() };
    let earlier = EarlierLists { last: Some(&last), preceding: None };
    assert_eq!(earlier.news(&stored(&[NO_KEY; 30])), None);
    assert_eq!(earlier.news(&stored(&[NO_KEY; 31])), Some(ListNews::BadRows));
}

#[test]
fn in_a_feed_of_changes_a_good_file_repairs_no_row_of_another() {
    let last = LastList::new(&stored(&[]), None);
    for (changes_only, news) in [(true, None), (false, Some(ListNews::BadRows))] {
        let list =
            ReceivedList { settings: FeedSettings { changes_only, ..FeedSettings::default() }, ..stored(&[NO_KEY]) };
        assert_eq!(EarlierLists { last: Some(&last), preceding: Some(&list) }.news(&list), news);
    }
}

#[test]
fn a_list_that_is_refused_for_the_same_cause_has_one_notice() {
    let lists = [
        refused(r#"no row can be read; row 2: "Monday" is no price"#),
        refused(r#"no row can be read; row 3: "Tuesday" is no price"#),
        refused("the file is damaged"),
        stored(&[]),
        refused("the file is damaged"),
    ];
    assert_eq!(notices(lists), [true, false, true, false, true]);
}

#[test]
fn a_held_list_has_another_notice_only_for_a_further_cause() {
    let effect = ListEffect { before: 10, missing: 9, ..ListEffect::default() };
    let short = ReceivedList { effect, ..held(&[]) };
    let lists = [held(&["net"]), held(&["net"]), held(&["net", "cut off"]), held(&["cut off"]), short.clone(), short];
    assert_eq!(notices(lists), [true, false, true, false, true, false]);
}

#[test]
fn the_error_pages_of_a_link_have_one_notice() {
    let lists = ["it is a web page", "it is empty"].map(|it| ReceivedList { path: "url:a/b".into(), ..refused(it) });
    assert_eq!(notices(lists), [true, false]);
}

#[test]
fn an_upload_has_a_notice_for_each_new_cause() {
    let reasons = ["it is a web page", "it is empty", "it is empty"];
    assert_eq!(
        notices(reasons.map(|it| ReceivedList { path: "upload:a/b".into(), ..refused(it) })),
        [true, true, false]
    );
}

#[test]
fn in_a_feed_of_changes_each_refused_file_has_a_notice() {
    let file = |path: &str| ReceivedList {
        settings: FeedSettings { changes_only: true, ..FeedSettings::default() },
        path: path.to_owned(),
        ..refused("no row can be read")
    };
    assert_eq!(notices(["/a.csv", "/a.csv", "/b.csv"].map(file)), [true, false, true]);
}
