use super::{
    Phase::{Begin, End},
    Receiver::{Destination, Mail, Watcher},
    *,
};
use crate::feed::ListState;

const AT_MS: i64 = 1_790_000_000_000;
const WATCHER: Receiver = Watcher(0x0a1b_2c3d);

fn site(name: &str) -> Subject {
    Subject::Site { site: KeyName::new(name) }
}

fn outage(kind: &str, shop: &str) -> Subject {
    Subject::Outage { kind: kind.into(), shop: KeyName::new(shop) }
}

fn currency(site: &str, shop: &str) -> Subject {
    Subject::Currency { site: KeyName::new(site), shop: KeyName::new(shop) }
}

fn unread(site: &str, recipient: usize) -> Subject {
    Subject::UnreadItems { site: KeyName::new(site), recipient }
}

#[test]
fn keys_are_written_and_read_as_releases_wrote_them() {
    let question = Subject::Question { shop: KeyName::new("my-shop.example") };
    let list = Subject::List { id: 17, state: ListState::Held };
    for (text, subject, phase, receiver) in [
        ("unreadable-Access-1790000000000-a-b.example-0a1b2c3d", outage("Access", "a-b.example"), Begin, WATCHER),
        ("recovered-Page(NoPrice)-1790000000000-a-00000007", outage("Page(NoPrice)", "a"), End, Watcher(7)),
        ("currency-oak-1790000000000-a.example-0a1b2c3d", currency("oak", "a.example"), Begin, WATCHER),
        ("question-my-shop.example-1790000000000-0a1b2c3d", question, Begin, WATCHER),
        ("site-my-shop-1790000000000", site("my-shop"), Begin, Mail),
        ("site-my-shop-1790000000000-end-to-2", site("my-shop"), End, Destination(2)),
        ("unread-my-shop-1790000000000-3-to-1", unread("my-shop", 3), Begin, Destination(1)),
        ("link-9f86d081-1790000000000", Subject::Link { feed_hash: "9f86d081".into() }, Begin, Mail),
        ("muted-1790000000000-to-0", Subject::MutedLimits, Begin, Destination(0)),
        ("overdue-1790000000000-to-0", Subject::Overdue, Begin, Destination(0)),
        ("list-17-held-1790000000000", list, Begin, Mail),
    ] {
        let key = NoticeKey { subject, at_ms: AT_MS, phase, receiver };
        assert_eq!(key.to_string(), text);
        assert_eq!(text.parse(), Ok(key));
    }
}

#[test]
fn a_name_may_look_like_other_parts_of_a_key() {
    let long = "é-".repeat(80);
    for name in ["how-to", "shop-2-to", "a-to-1", "the-end", "lamp-2", "ean-4006381333931", "-", long.as_str()] {
        for (subject, phase, receiver) in [
            (site(name), Begin, Mail),
            (site(name), End, Destination(1)),
            (unread(name, 0), Begin, Mail),
            (outage("Connection", name), Begin, WATCHER),
            (currency(name, "24-7-shop.example"), Begin, WATCHER),
        ] {
            let key = NoticeKey { subject, at_ms: AT_MS, phase, receiver };
            assert_eq!(key.to_string().parse(), Ok(key));
        }
    }
}

#[test]
fn a_key_holds_the_first_hundred_characters_of_a_name() {
    assert_eq!(site(&"é".repeat(150)).key_prefix(), format!("site-{}-", "é".repeat(100)));
}

#[test]
fn a_currency_key_is_read_with_a_clock_of_1970() {
    let key = NoticeKey { subject: currency("lamp-2", "a.example"), at_ms: 60_000, phase: Begin, receiver: WATCHER };
    assert_eq!(key.to_string().parse(), Ok(key));
}

#[test]
fn other_keys_are_unknown() {
    for text in ["", "leader-7", "fault-queue-17", "alert-5", "site-a", "site-a-007", "list-1-new-5", "question-a-5-z"]
    {
        assert_eq!(text.parse::<NoticeKey>(), Err(UnknownKey), "{text}");
    }
}

#[test]
fn a_problem_begins_once_and_only_a_notified_one_has_a_notice_of_its_end() {
    let steps = |kind: NoticeKind, presence| [false, true].map(|is_notified| kind.step(presence, is_notified));
    assert_eq!(steps(NoticeKind::Site, Presence::Present), [Some(NoticeStep::Begin), None]);
    assert_eq!(steps(NoticeKind::Site, Presence::Absent), [None, Some(NoticeStep::End)]);
    assert_eq!(steps(NoticeKind::Link, Presence::Unconfirmed), [None, None]);
    assert_eq!(steps(NoticeKind::Link, Presence::Absent), [Some(NoticeStep::End); 2]);
}
