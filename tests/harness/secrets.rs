//! Searches the output of a program for secrets.

use base64::{Engine as _, engine::general_purpose::STANDARD};

/// Returns the lines that show `secret`: as it is, as a list of bytes, in hexadecimal, or as a part of something in
/// base64.
#[must_use]
pub fn lines_with<'a>(text: &'a str, secret: &str) -> Vec<&'a str> {
    let bytes: Vec<_> = secret.bytes().map(|byte| byte.to_string()).collect();
    let mut forms = vec![secret.to_owned(), bytes.join(", "), hex::encode(secret)];
    // Base64 writes 3 bytes as 4 characters, so a prefix shifts the secret by 0, 1 or 2 bytes.
    for (moved, mixed) in [(0, 0), (1, 2), (2, 3)] {
        let padded = [&vec![0; moved], secret.as_bytes()].concat();
        forms.push(STANDARD.encode(&padded[..padded.len() / 3 * 3])[mixed..].to_owned());
    }
    text.lines().filter(|line| forms.iter().any(|form| line.contains(form))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_found_in_every_form() {
        for before in ["", "a", "ab", "abc", "\0user\0"] {
            let login = format!("{before}purple-monkey!");
            let text = [login.clone(), format!("{:?}", login.as_bytes()), hex::encode(&login), STANDARD.encode(&login)];
            assert_eq!(lines_with(&text.join("\n"), "purple-monkey").len(), 4, "{login:?}");
        }
        assert!(lines_with("purple monkey", "purple-monkey").is_empty());
    }
}
