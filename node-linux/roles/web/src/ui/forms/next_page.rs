//! The page to which a login or a button leads afterwards.

/// The page after a login that names no other.
pub(crate) const DEFAULT_PAGE: &str = "/app/problems";

/// Returns `next` if it is one of our pages, so that a link cannot send a user elsewhere.
pub fn own_page(next: Option<&str>) -> &str {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && byte != b'\\';
    // The query may have the URL of a shared product.
    let has_own_path =
        |next: &str| next.split('?').take(1).all(|path| path.starts_with("/app/") && !path.contains("//"));
    next.filter(|next| has_own_path(next) && next.bytes().all(is_plain)).unwrap_or(DEFAULT_PAGE)
}
