//! Pages that list products: the front page, and departments page by page.

use std::{collections::BTreeSet, fmt::Write as _};

use crate::{
    catalogue::{Catalogue, Product},
    clock::Moment,
    page::{escape, frame, grid},
    price::Price,
    supply,
};

/// Products on one page of a department.
const PAGE_SIZE: usize = 24;
/// Pages before and after the current one that have a link, besides the first and the last.
const PAGES_NEARBY: usize = 2;

pub(crate) fn home(catalogue: &Catalogue, now: Moment) -> String {
    let mut main = String::from(
        "<section class=\"hero\"><div><h1>Good things for<br>home and away</h1><p>Pans, lamps, blankets and a tent or \
         two, from small workshops that we know by name.</p>\
         <p><a class=\"button\" href=\"/category/kitchen\">Start in the kitchen</a></p></div>",
    );
    main.push_str("</section>\n<section class=\"departments\">");
    for department in catalogue.shelves().iter().filter(|shelf| shelf.len > 0).map(|shelf| shelf.department) {
        let _ = write!(
            main,
            "<a href=\"/category/{}\"><strong>{}</strong><span>{}</span></a>",
            department.slug,
            escape(department.name),
            escape(department.blurb)
        );
    }
    main.push_str("</section>\n");

    let on_sale = |product: &Product<'_>| {
        let is_available = supply::is_offered(*product, now.season) && supply::stock(*product, now.season) > 0;
        is_available && Price::new(*product, now.period).old_cents.is_some()
    };
    let sales: Vec<_> =
        catalogue.shelves().iter().filter_map(|shelf| shelf.range(0..shelf.len).find(on_sale)).collect();
    if !sales.is_empty() {
        let _ = write!(main, "<section><h2>For a little less this week</h2>{}</section>", grid(&sales, now));
    }
    frame("Good things for home and away", "", None, &main)
}

/// Returns one page of a department with its products; none if there is no such page. A dropped product keeps its
/// place, so that no other moves to another page.
pub(crate) fn category<'a>(
    catalogue: &'a Catalogue,
    slug: &str,
    number: usize,
    now: Moment,
) -> Option<(String, Vec<Product<'a>>)> {
    let shelf = catalogue.shelves().iter().find(|shelf| shelf.department.slug == slug)?;
    let department = shelf.department;
    let pages = shelf.len.div_ceil(PAGE_SIZE).max(1);
    let skipped = number.checked_sub(1).filter(|_| number <= pages)? * PAGE_SIZE;
    let products: Vec<_> = shelf.range(skipped..skipped + PAGE_SIZE).collect();
    let link = |number: usize| match number {
        1 => format!("/category/{slug}"),
        _ => format!("/category/{slug}?page={number}"),
    };
    let mut main = format!(
        "<nav class=\"crumbs\" aria-label=\"Breadcrumb\"><a href=\"/\">Home</a> / <span>{name}</span></nav>\
         <section class=\"title\"><h1>{name}</h1><p>{blurb}</p><p class=\"count\">{first}–{last} of {all} products</p>\
         </section>\n{grid}",
        name = escape(department.name),
        blurb = escape(department.blurb),
        first = skipped + usize::from(!products.is_empty()),
        last = skipped + products.len(),
        all = shelf.len,
        grid = grid(&products, now),
    );
    main.push_str("<nav class=\"pages\" aria-label=\"Pages\">");
    if number > 1 {
        let _ = write!(main, "<a rel=\"prev\" href=\"{}\">← Previous</a>", link(number - 1));
    }

    let nearby = number.saturating_sub(PAGES_NEARBY).max(1)..=(number + PAGES_NEARBY).min(pages);
    let mut previous = 0;
    for page in nearby.chain([1, pages]).collect::<BTreeSet<_>>() {
        if page > previous + 1 {
            main.push('…');
        }
        previous = page;
        if page == number {
            let _ = write!(main, "<span aria-current=\"page\">{page}</span>");
        } else {
            let _ = write!(main, "<a href=\"{}\">{page}</a>", link(page));
        }
    }

    if number < pages {
        let _ = write!(main, "<a rel=\"next\" href=\"{}\">Next →</a>", link(number + 1));
    }
    main.push_str("</nav>");
    let title = if number == 1 { department.name.to_owned() } else { format!("{}, page {number}", department.name) };
    Some((frame(&title, "", Some(slug), &main), products))
}
