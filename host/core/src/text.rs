//! The one reader for the text files of users: compose files, env files, passphrases, tokens, PEM
//! and settings.
//!
//! Editors save the same text in many ways. This module turns all of them into UTF-8 without a byte
//! order mark, in which every line ends with LF. Secrets and configs do not pass through it, because
//! tasks get them byte for byte.
use std::io::{self, Read};

use encoding_rs::UTF_8;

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

/// Returns the content of a file as clean text. It is in UTF-8, or in UTF-16 with a byte order mark. See [`read`]
/// for the error.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    let (text, encoding, has_errors) = UTF_8.decode(bytes);
    let text = clean(&text);

    // No text has a zero, and a file in UTF-32, or in UTF-16 without a mark, has many.
    let is_invalid = |c: char| c == '\0' || (has_errors && c == char::REPLACEMENT_CHARACTER);
    let Some(index) = text.lines().position(|line| line.contains(is_invalid)) else {
        return Ok(text);
    };
    let message = format!(
        "line {} is not text in {}: save the file as UTF-8",
        index + 1,
        encoding.name()
    );
    Err(io::Error::new(io::ErrorKind::InvalidData, message))
}

/// Like [`decode`], but replaces invalid bytes. It is for files whose comments can have any encoding.
pub fn decode_lossy(bytes: &[u8]) -> String {
    clean(&UTF_8.decode(bytes).0)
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

#[cfg(test)]
mod tests {
    use super::*;

    const CLEAN: &str = "A=é\n\nB=😀\n";

    fn in_utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_way_to_save_a_text_gives_the_same_result() {
        for line_end in ["\n", "\r\n", "\r"] {
            for text in [CLEAN, CLEAN.trim_end()] {
                let text = text.replace('\n', line_end);
                let marked = format!("{MARK}{text}");
                for bytes in [
                    in_utf16(&marked, u16::to_le_bytes),
                    in_utf16(&marked, u16::to_be_bytes),
                    marked.into_bytes(),
                    text.into_bytes(),
                ] {
                    assert_eq!(decode(&bytes).unwrap(), CLEAN, "{bytes:?}");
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
            (&b"a\r\nb\r\xe9"[..], "line 3 is not text in UTF-8"),
            (b"\xff\xfea\0\n\0b", "line 2 is not text in UTF-16LE"),
            (b"\xff\xfe\0\xd8a\0", "line 1 is not text in UTF-16LE"),
            (b"\xff\xfe\0\0a\0\0\0", "line 1 is not text in UTF-16LE"),
            (b"a\0=\0b\0", "line 1 is not text in UTF-8"),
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
