//! Pages that list products: the front page, departments page by page, the sitemap.

use std::fmt::Write as _;

use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{
    catalogue::{Catalogue, Product},
    page::{SHOP_NAME, escape, frame, grid},
    price::{Period, Price},
    words::DEPARTMENTS,
};

/// Products on one page of a department.
const PAGE_SIZE: usize = 24;

pub(super) fn home(catalogue: &Catalogue, now: Period) -> String {
    let mut main = String::from(
        "<section class=\"hero\"><div><h1>Good things for<br>home and away</h1><p>Pans, lamps, blankets and a tent or \
         two, from small workshops that we know by name.</p>\
         <p><a class=\"button\" href=\"/category/kitchen\">Start in the kitchen</a></p></div>",
    );
    main.push_str("</section>\n<section class=\"departments\">");
    for department in DEPARTMENTS {
        if catalogue.of_department(department).is_empty() {
            continue;
        }
        let _ = write!(
            main,
            "<a href=\"/category/{}\"><strong>{}</strong><span>{}</span></a>",
            department.slug,
            escape(department.name),
            escape(department.blurb)
        );
    }
    main.push_str("</section>\n");
    let on_sale = |product: &&Product| product.stock > 0 && Price::of(product, now).old_cents.is_some();
    let mut sales: Vec<&Product> = catalogue.products().iter().filter(on_sale).collect();
    sales.sort_by_key(|product| product.seed);
    sales.truncate(8);
    if !sales.is_empty() {
        let _ = write!(main, "<section><h2>For a little less this week</h2>{}</section>", grid(&sales, now));
    }
    frame("Good things for home and away", "", None, &main)
}

/// Returns one page of a department with the products on it; none if there is no such page.
pub(super) fn category<'a>(
    catalogue: &'a Catalogue,
    slug: &str,
    number: usize,
    now: Period,
) -> Option<(String, Vec<&'a Product>)> {
    let department = DEPARTMENTS.iter().find(|department| department.slug == slug)?;
    let all = catalogue.of_department(department);
    let pages = all.len().div_ceil(PAGE_SIZE).max(1);
    let skipped = number.checked_sub(1).filter(|_| number <= pages)? * PAGE_SIZE;
    let products: Vec<&Product> = all.iter().copied().skip(skipped).take(PAGE_SIZE).collect();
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
        all = all.len(),
        grid = grid(&products, now),
    );
    main.push_str("<nav class=\"pages\" aria-label=\"Pages\">");
    if number > 1 {
        let _ = write!(main, "<a rel=\"prev\" href=\"{}\">← Previous</a>", link(number - 1));
    }
    for page in 1..=pages {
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

pub(super) fn sitemap(catalogue: &Catalogue, base: &str, changed_at: impl Fn(&Product) -> OffsetDateTime) -> String {
    let mut xml = String::from(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<urlset xmlns=\"http://www.sitemaps.org/schemas/sitemap/0.9\">\n",
    );
    let _ = writeln!(xml, "<!-- {} --><url><loc>{base}/</loc></url>", escape(SHOP_NAME));
    for department in DEPARTMENTS {
        let _ = writeln!(xml, "<url><loc>{base}/category/{}</loc></url>", department.slug);
    }
    for product in catalogue.products() {
        let date = changed_at(product).replace_nanosecond(0).ok().and_then(|date| date.format(&Rfc3339).ok());
        let _ = writeln!(
            xml,
            "<url><loc>{base}/product/{}</loc><lastmod>{}</lastmod></url>",
            product.slug,
            date.unwrap_or_default()
        );
    }
    xml.push_str("</urlset>\n");
    xml
}
