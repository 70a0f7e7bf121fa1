//! The text of elements.

use symphony_extract::text::{released_text_of, text_of};

use crate::Page;

#[test]
fn text_is_what_a_reader_sees_and_the_released_text_stays() {
    for (markup, expected, released) in [
        ("a<b>b</b><p>c</p>d<br>e", "ab c d e", "ab c d e"),
        ("a <script>b</script><style>c</style><noscript>d</noscript>e", "a e", "a e"),
        ("<svg><title>a</title><desc>b</desc><text>c</text></svg> d", "c d", "abc d"),
        ("<i class=material-icons>star</i> a", "a", "star a"),
        ("a<template><b>b</b></template>", "a", "ab"),
        ("a<b hidden>b</b><b style=display:none>c</b>", "a", "abc"),
        ("<b hidden>a</b>", "a", "a"),
    ] {
        let page = Page::around(markup);
        let element = page.matches()[0];
        assert_eq!([text_of(element), released_text_of(element)], [expected, released], "{markup}");
    }
}

#[test]
fn a_selected_script_has_its_text() {
    assert_eq!(text_of(Page::new("<script class=v>a</script>").matches()[0]), "a");
}
