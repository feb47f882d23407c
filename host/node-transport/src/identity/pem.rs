//! Writes PEM, the text format of keys and certificates.
//!
//! `Identity::to_pem` calls it.
use base64::prelude::{BASE64_STANDARD, Engine};

pub(super) fn pem(label: &str, der: &[u8]) -> String {
    use std::fmt::Write;
    const LINE_CHARS: usize = 64;

    let mut text = format!("-----BEGIN {label}-----\n");
    let encoded = BASE64_STANDARD.encode(der);
    for line in encoded.as_bytes().chunks(LINE_CHARS) {
        writeln!(text, "{}", String::from_utf8_lossy(line))
            .expect("writing to a string never fails");
    }
    text + &format!("-----END {label}-----\n")
}
