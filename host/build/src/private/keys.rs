//! Recognises files with a private key. A page or a program that only quotes one does not count.
use std::path::Path;
use std::sync::LazyLock;

use regex::bytes::Regex;

/// The formats of key stores, whose content is binary.
const STORES: [&str; 4] = ["jks", "keystore", "p12", "pfx"];
/// A key with its chain of certificates is smaller.
const KEY_FILE_BYTES_MAX: usize = 64 << 10;

/// PEM after nothing but attributes and other blocks; the keys of age and PuTTY; a service account.
static KEY: LazyLock<Regex> = LazyLock::new(|| {
    let forms = [
        r"\A(?:\xEF\xBB\xBF)?\s*(?:(?:-----BEGIN |Bag Attributes).*\n)?-----BEGIN [A-Z0-9 ]*PRIVATE KEY",
        r"\A(?:#[^\n]*\n)*AGE-SECRET-KEY-1",
        r"\APuTTY-User-Key-File-",
        r#"\A(?:\xEF\xBB\xBF)?\s*\{[^{]*"private_key"\s*:\s*"-----BEGIN "#,
    ];
    Regex::new(&format!("(?s-u){}", forms.join("|"))).expect("the expression is valid")
});

pub(super) fn is_key(path: &Path, content: &[u8]) -> bool {
    let extension = path.extension().unwrap_or_default();
    STORES.iter().any(|end| extension.eq_ignore_ascii_case(end))
        || content.len() <= KEY_FILE_BYTES_MAX && KEY.is_match(content)
}
