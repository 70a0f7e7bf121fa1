//! Hides a secret that a server repeats in its reply.
//!
//! A server may repeat only a part, such as the first 40 characters of a token. So each piece of the secret is hidden that
//! has at least eight bytes. With the secret `s3cr3t-0123456789`, `bad secret s3cr3t-012…` becomes `bad secret [secret]…`.

use symphony_model::secret::PLACEHOLDER;

/// Shortest piece of a secret that is hidden, in bytes. Shorter ones occur in ordinary words.
const PIECE_SIZE_MIN: usize = 8;

/// Returns `reply` without the `secrets` and their pieces. The caller must have bounded its length.
pub(crate) fn hide(reply: &str, secrets: &[String]) -> String {
    let mut hidden = String::new();
    let mut rest = reply;
    while let Some(first) = rest.chars().next() {
        let size = secrets.iter().filter_map(|secret| piece_size(rest, secret)).max();
        match size {
            Some(_) => hidden.push_str(PLACEHOLDER),
            None => hidden.push(first),
        }
        rest = rest.get(size.unwrap_or(first.len_utf8())..).unwrap_or_default();
    }
    hidden
}

/// Returns the size of the piece of `secret` with which `text` begins, if that is to be hidden.
fn piece_size(text: &str, secret: &str) -> Option<usize> {
    let ends = text.char_indices().map(|(start, char)| start + char.len_utf8());
    let size = ends.take_while(|end| text.get(..*end).is_some_and(|piece| secret.contains(piece))).last()?;
    (size >= PIECE_SIZE_MIN.min(secret.len())).then_some(size)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_and_its_long_pieces_are_hidden() {
        let secrets = ["s3cr3t-0123456789", "hüsh", ""].map(String::from);
        for (reply, expected) in [
            ("'s3cr3t-0123456789' is wrong", "'[secret]' is wrong"),
            ("s3cr3t-012… …23456789", "[secret]… …[secret]"),
            ("hüsh, hü", "[secret], hü"),
            ("error 0123456", "error 0123456"),
        ] {
            assert_eq!(hide(reply, &secrets), expected);
        }
    }
}
