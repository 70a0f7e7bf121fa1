//! The page of one product.

use crate::{
    catalogue::Product,
    clock::Moment,
    json_ld,
    page::{escape, frame, price_tags, stars},
    price::Price,
    supply,
};

/// Returns the page. `base` is the URL of the shop.
pub(crate) fn page(product: Product<'_>, now: Moment, base: &str) -> String {
    let department = product.shelf.department;
    let name = product.name();
    let description = escape(&product.description());
    let price = Price::new(product, now.period);
    let stock_count = supply::stock(product, now.season);
    let saving = price.percent_off().map(|percent| format!("<span class=\"badge\">−{percent}%</span>"));
    let (stock_class, stock) = match stock_count {
        0 => ("none", "Sold out".to_owned()),
        1..=3 => ("low", format!("Only {stock_count} left")),
        some => ("some", format!("{some} in stock")),
    };
    let disabled = if stock_count == 0 { " aria-disabled=\"true\"" } else { "" };
    let main = format!(
        "<nav class=\"crumbs\" aria-label=\"Breadcrumb\"><a href=\"/\">Home</a> / \
         <a href=\"/category/{department_slug}\">{department}</a> / <span>{name}</span></nav>\n\
         <article class=\"product\" itemscope itemtype=\"https://schema.org/Product\">\n\
         <img src=\"/image/{slug}.svg\" alt=\"\" width=\"400\" height=\"400\">\n\
         {saving}\n<div class=\"facts\">\n<p class=\"department\" itemprop=\"category\">{department}</p>\n\
         <h1 itemprop=\"name\">{name}</h1>\n\
         <p class=\"meta\" itemprop=\"aggregateRating\" itemscope itemtype=\"https://schema.org/AggregateRating\">{stars}\
         <span><span itemprop=\"ratingValue\">{rating}</span> (<span itemprop=\"reviewCount\">{reviews}</span> reviews)\
         </span></p>\n<p class=\"line\">{price}</p>\n<p class=\"tax\">incl. VAT, plus delivery</p>\n\
         <p class=\"description\" itemprop=\"description\">{description}</p>\n\
         <p class=\"stock {stock_class}\" data-stock=\"{stock_count}\">{stock}</p>\n\
         <p><a class=\"button\" href=\"/cart?add={sku}\" rel=\"nofollow\"{disabled}>Add to basket</a></p>\n\
         <dl><dt>Article no.</dt><dd itemprop=\"sku\">{sku}</dd>\
         <dt>EAN</dt><dd itemprop=\"gtin13\">{gtin}</dd><dt>Delivery</dt><dd>2–4 working days</dd>\
         <dt>Returns</dt><dd>30 days, free of charge</dd></dl>\n</div>\n</article>\n\
         <section><h2>Goes well with</h2>{related}</section>",
        department_slug = department.slug,
        department = escape(department.name),
        name = escape(&name),
        sku = product.sku(),
        gtin = product.gtin(),
        slug = product.slug(),
        saving = saving.unwrap_or_default(),
        stars = stars(product),
        rating = product.rating(),
        reviews = product.reviews(),
        price = price_tags(price),
        related = related(product),
    );
    let head = format!(
        "<meta name=\"description\" content=\"{description}\">\n{}",
        json_ld::script(product, price, stock_count, base)
    );
    frame(&name, &head, Some(department.slug), &main)
}

/// Returns other products of the department, dropped ones too and without prices, so the page changes only with its own
/// product.
fn related(product: Product<'_>) -> String {
    let shelf = product.shelf;
    let others = (1..shelf.len).take(4).filter_map(|step| shelf.get((product.index + step) % shelf.len));
    let links: Vec<String> = others
        .map(|other| format!("<a href=\"/product/{}\"><strong>{}</strong></a>", other.slug(), escape(&other.name())))
        .collect();
    format!("<div class=\"departments related\">{}</div>", links.concat())
}
