//! The one reader for the text files of users: compose files, env files, passphrases, tokens, PEM
//! and settings.
//!
//! Editors save the same text in many ways. This module turns all of them into UTF-8 without a byte
//! order mark, in which every line ends with LF. Secrets and configs do not pass through it, because
//! tasks get them byte for byte.
use std::io::{self, Read};

use crate::units::format_size;

const MARK: char = '\u{feff}';

/// Reads all of `source`, and returns it as clean text.
///
/// The error is `FileTooLarge` if the source has more than `bytes_max` bytes, and `InvalidData` if
/// it is not text. Its message says what to do, but the caller must name the file.
pub fn read(source: impl Read, bytes_max: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    source
        .take(bytes_max.saturating_add(1))
        .read_to_end(&mut bytes)?;

    if bytes.len() as u64 > bytes_max {
        let message = format!(
            "the file is larger than the limit of {}",
            format_size(bytes_max)
        );
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    decode(&bytes)
}

/// Returns the content of a file in UTF-8 or UTF-16 as clean text. See [`read`] for the error.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    // Without a mark, the zero byte of the first character shows UTF-16, as in YAML 1.2, section 5.2.
    match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => Err(invalid("the file is in UTF-32")),
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => utf16(bytes, u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => utf16(bytes, u16::from_be_bytes),
        _ => utf8(bytes),
    }
}

/// Removes byte order marks, and ends every line with LF.
///
/// A mark can start any line, because people join files with `cat`.
pub fn clean(text: &str) -> String {
    let mut cleaned = String::with_capacity(text.len() + 1);
    let mut rest = text.trim_start_matches(MARK);

    while !rest.is_empty() {
        let (line, end) = rest.split_at(rest.find(['\r', '\n']).unwrap_or(rest.len()));
        cleaned.push_str(line);
        cleaned.push('\n');

        let next = end.strip_prefix("\r\n").or_else(|| end.get(1..));
        rest = next.unwrap_or_default().trim_start_matches(MARK);
    }
    cleaned
}

fn utf8(bytes: &[u8]) -> io::Result<String> {
    match std::str::from_utf8(bytes) {
        Ok(text) => Ok(clean(text)),
        Err(error) => {
            let before = String::from_utf8_lossy(&bytes[..error.valid_up_to()]);
            Err(invalid_after(&before, "UTF-8"))
        }
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> io::Result<String> {
    let (pairs, half) = bytes.as_chunks();
    let mut text = String::with_capacity(pairs.len());

    for character in char::decode_utf16(pairs.iter().copied().map(unit)) {
        match character {
            Ok(character) => text.push(character),
            Err(_) => return Err(invalid_after(&text, "UTF-16")),
        }
    }

    if !half.is_empty() {
        return Err(invalid_after(&text, "UTF-16"));
    }
    Ok(clean(&text))
}

/// The error for the bytes that follow the valid text `before`.
fn invalid_after(before: &str, encoding: &str) -> io::Error {
    let line = clean(&format!("{before}?")).lines().count();
    invalid(&format!("line {line} is not valid {encoding}"))
}

fn invalid(problem: &str) -> io::Error {
    let message = format!("{problem}: save the file as UTF-8");
    io::Error::new(io::ErrorKind::InvalidData, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLEAN: &str = "A=é\n\nB=😀\n";

    fn in_utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_way_to_save_a_text_gives_the_same_result() {
        for mark in ["", "\u{feff}"] {
            for line_end in ["\n", "\r\n", "\r"] {
                for text in [CLEAN, CLEAN.trim_end()] {
                    let text = format!("{mark}{}", text.replace('\n', line_end));
                    for bytes in [
                        text.clone().into_bytes(),
                        in_utf16(&text, u16::to_le_bytes),
                        in_utf16(&text, u16::to_be_bytes),
                    ] {
                        assert_eq!(decode(&bytes).unwrap(), CLEAN, "{bytes:?}");
                    }
                }
            }
        }
    }

    #[test]
    fn joined_files_lose_all_marks() {
        assert_eq!(clean("\u{feff}a\r\n\u{feff}b\r\n"), "a\nb\n");
    }

    #[test]
    fn an_empty_file_has_no_line() {
        for bytes in [&b""[..], b"\xef\xbb\xbf", b"\xff\xfe"] {
            assert_eq!(decode(bytes).unwrap(), "");
        }
    }

    #[test]
    fn another_encoding_is_refused_with_its_line() {
        for (bytes, problem) in [
            (&b"a\r\nb\r\xe9"[..], "line 3 is not valid UTF-8"),
            (b"\xff\xfea\0\n\0b", "line 2 is not valid UTF-16"),
            (b"\xff\xfe\0\xd8a\0", "line 1 is not valid UTF-16"),
            (b"\xff\xfe\0\0a\0\0\0", "the file is in UTF-32"),
        ] {
            let error = decode(bytes).unwrap_err().to_string();
            assert_eq!(error, format!("{problem}: save the file as UTF-8"));
        }
    }

    #[test]
    fn a_file_past_the_limit_is_refused_instead_of_cut() {
        assert_eq!(read(&[b'a'; 1024][..], 1024).unwrap().len(), 1025);

        let error = read(io::repeat(b'a'), 1024).unwrap_err();
        assert_eq!(
            error.to_string(),
            "the file is larger than the limit of 1 KiB"
        );
    }
}
