//! The picture of a product: a parcel in a colour of its own.

use crate::catalogue::{Product, mix};

pub(crate) fn svg(product: Product<'_>) -> String {
    let hue = mix(product.seed, 17) % 360;
    format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="400" height="400" viewBox="0 0 40 40">
<rect width="40" height="40" fill="hsl({hue},30%,92%)"/>
<path d="M20 9l11 5-11 5-11-5z" fill="hsl({hue},32%,70%)"/>
<path d="M9 14l11 5v13l-11-5z" fill="hsl({hue},30%,56%)"/>
<path d="M31 14l-11 5v13l11-5z" fill="hsl({hue},30%,44%)"/>
<path d="M14.5 11.5l11 5v13" fill="none" stroke="ivory" stroke-width="1.2"/>
</svg>
"#
    )
}
