//! The one reader for PEM (RFC 7468) from users: certificates, authorities and private keys.
//!
//! The parser of rustls skips whatever it does not recognise, so a certificate can get lost without
//! an error. All PEM of users passes through [`clean`] first, which returns text in which that
//! parser finds every block. This module does not look into the content of the blocks.
use std::io::{self, Read};

use crate::text;

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";
const DASHES: &str = "-----";
const CERTIFICATE: &str = "CERTIFICATE";
const LABEL_BYTES_MAX: usize = 64;
/// The ends of the labels of blocks that contain no certificate, so that a reader may skip them.
const OTHER_LABELS: [&str; 4] = [" KEY", " PARAMETERS", " CRL", " REQUEST"];
/// How many bytes of a file can become one byte of clean text: CRLF in UTF-16.
const FILE_BYTES_PER_BYTE: usize = 4;

/// Why a text is not valid PEM. The caller must name the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PemError {
    #[error("line {0} is damaged or not in PEM format: copy the file again")]
    Damaged(usize),
    #[error("the PEM block that begins in line {0} is incomplete: copy the whole block again")]
    Incomplete(usize),
    #[error(
        "the PEM block '{label}' in line {line} is not supported: convert it to 'CERTIFICATE' blocks with openssl"
    )]
    Unsupported { label: String, line: usize },
}

/// Reads all of `source`, and returns it like [`clean`].
///
/// The error is `FileTooLarge` if the clean text has more than `bytes_max` bytes, and `InvalidData`
/// if it is damaged.
pub fn read(source: impl Read, bytes_max: usize) -> io::Result<String> {
    let too_large = || {
        let message = format!("the file is larger than the limit of {bytes_max} bytes");
        io::Error::new(io::ErrorKind::FileTooLarge, message)
    };

    let file_bytes_max = bytes_max.saturating_mul(FILE_BYTES_PER_BYTE) as u64;
    let mut bytes = Vec::new();
    source
        .take(file_bytes_max.saturating_add(1))
        .read_to_end(&mut bytes)?;
    if bytes.len() as u64 > file_bytes_max {
        return Err(too_large());
    }

    // The comments between the blocks can have any encoding.
    let text = text::decode_lossy(&bytes);
    let pem = clean(&text).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
    if pem.len() > bytes_max {
        return Err(too_large());
    }
    Ok(pem)
}

/// Returns the text with each `BEGIN` and `END` marker at the start of a line of its own.
///
/// Correct PEM does not change, so a service whose file is the same needs no update. Text between
/// the blocks stays, and so does a block whose lines all begin with `#`.
pub fn clean(text: &str) -> Result<String, PemError> {
    let text = text::clean(&text.replace('\u{feff}', ""));
    let mut reader = Reader::default();

    for line in text.lines() {
        reader.line += 1;
        if line.is_empty() || (reader.block.is_none() && line.trim_start().starts_with('#')) {
            reader.push(line);
        } else {
            reader.read_line(line)?;
        }
    }

    match reader.block {
        Some(block) => Err(PemError::Incomplete(block.line)),
        None => Ok(reader.cleaned),
    }
}

/// Like [`clean`], for text that the cluster has stored.
///
/// Version 0.3 stored text with damaged blocks too. Such a text stays as it is, so that its other
/// blocks keep working.
pub fn clean_stored(text: &str) -> String {
    clean(text).unwrap_or_else(|_| text.to_owned())
}

#[derive(Default)]
struct Reader<'a> {
    cleaned: String,
    /// The number of the current line.
    line: usize,
    /// The block that has begun and not ended.
    block: Option<Block<'a>>,
}

struct Block<'a> {
    label: &'a str,
    line: usize,
    base64_chars: usize,
}

impl<'a> Reader<'a> {
    fn read_line(&mut self, mut rest: &'a str) -> Result<(), PemError> {
        while let Some((start, marker)) = find_marker(rest) {
            self.read_text(&rest[..start])?;

            let (label, after) = rest[start + marker.len()..]
                .split_once(DASHES)
                .filter(|(label, _)| is_label(label))
                .ok_or(PemError::Damaged(self.line))?;
            if marker == BEGIN {
                self.begin(label)?;
            } else {
                self.end(label)?;
            }
            self.push(&format!("{marker}{label}{DASHES}"));
            rest = after;
        }
        self.read_text(rest)
    }

    fn begin(&mut self, label: &'a str) -> Result<(), PemError> {
        if let Some(block) = &self.block {
            return Err(PemError::Incomplete(block.line));
        }
        if label != CERTIFICATE && !OTHER_LABELS.iter().any(|end| label.ends_with(end)) {
            return Err(PemError::Unsupported {
                label: label.to_owned(),
                line: self.line,
            });
        }

        self.block = Some(Block {
            label,
            line: self.line,
            base64_chars: 0,
        });
        Ok(())
    }

    fn end(&mut self, label: &str) -> Result<(), PemError> {
        let block = self.block.take().filter(|block| block.label == label);
        let block = block.ok_or(PemError::Damaged(self.line))?;

        if block.base64_chars == 0 || !block.base64_chars.is_multiple_of(4) {
            return Err(PemError::Incomplete(block.line));
        }
        Ok(())
    }

    /// Reads a part of a line that has no marker.
    fn read_text(&mut self, text: &str) -> Result<(), PemError> {
        // Programs in C sometimes write the zero at the end of their string.
        if text.chars().all(|c| c.is_whitespace() || c == '\0') {
            return Ok(());
        }

        match &mut self.block {
            None if is_rest_of_block(text) => return Err(PemError::Damaged(self.line)),
            None => self.push(text),
            // A header, as in a key with a passphrase.
            Some(block) if block.label != CERTIFICATE && text.contains(": ") => self.push(text),
            Some(block) => {
                let base64: String = text.split_whitespace().collect();
                if !base64.bytes().all(is_base64) {
                    return Err(PemError::Damaged(self.line));
                }
                block.base64_chars += base64.len();
                self.push(&base64);
            }
        }
        Ok(())
    }

    fn push(&mut self, line: &str) {
        self.cleaned.push_str(line);
        self.cleaned.push('\n');
    }
}

/// Returns the position of the first marker, and [`BEGIN`] or [`END`].
fn find_marker(text: &str) -> Option<(usize, &'static str)> {
    text.match_indices('-').find_map(|(start, _)| {
        let mut markers = [BEGIN, END].into_iter();
        let marker = markers.find(|marker| text[start..].starts_with(marker))?;
        Some((start, marker))
    })
}

fn is_label(text: &str) -> bool {
    text.len() <= LABEL_BYTES_MAX && text.bytes().all(|c| c == b' ' || c.is_ascii_graphic())
}

fn is_base64(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"+/=".contains(&byte)
}

/// Whether text between the blocks is what remains of a block, and not a comment.
fn is_rest_of_block(text: &str) -> bool {
    // Word processors replace hyphens with dashes.
    let is_dash = |c: char| matches!(c, '-' | '\u{2010}'..='\u{2015}');
    let has_marker = text.split(is_dash).skip(1).any(|part| {
        let part = part.trim_start();
        part.starts_with("BEGIN CERT") || part.starts_with("END CERT")
    });

    // DER has zeros, and so has UTF-16 in a file in UTF-8. In a file in UTF-16, two hyphens of UTF-8
    // are U+2D2D.
    has_marker || text.contains(['\0', '\u{2d2d}'])
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: &str = "-----BEGIN CERTIFICATE-----\nAAAA\nBB==\n-----END CERTIFICATE-----\n";
    const SECOND: &str = "-----BEGIN CERTIFICATE-----\nCCCC\n-----END CERTIFICATE-----\n";

    fn in_utf16(text: &str) -> Vec<u8> {
        let marked = format!("\u{feff}{text}");
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
    }

    #[test]
    fn every_way_to_join_two_files_keeps_both_blocks() {
        let both = format!("{FIRST}{SECOND}");
        let glued = format!("{}{SECOND}", FIRST.trim_end());

        for file in [
            glued.clone().into_bytes(),
            in_utf16(&glued),
            [in_utf16(FIRST.trim_end()), in_utf16(SECOND)].concat(),
            format!("\u{feff}{}\u{feff}{SECOND}", FIRST.trim_end()).into_bytes(),
            format!("{} {}", FIRST.trim_end(), SECOND.trim_end()).into_bytes(),
            format!("{FIRST}\0{SECOND}\0").into_bytes(),
            both.replace('\n', "\r").into_bytes(),
            both.replace('\n', " \r\n    ").into_bytes(),
        ] {
            assert_eq!(read(&file[..], 1000).unwrap(), both, "{file:?}");
        }

        let one_line = clean(&both.replace('\n', " ")).unwrap();
        assert_eq!(one_line, both.replace("AAAA\n", "AAAA"));
    }

    #[test]
    fn correct_text_does_not_change() {
        let disabled: String = SECOND.lines().map(|line| format!("# {line}\n")).collect();
        let key = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nAAAA\n-----END RSA PRIVATE KEY-----\n";
        let text = format!("Bag Attributes\n    name: é\n{FIRST}\n---\n{disabled}{key}");

        assert_eq!(clean(&text).unwrap(), text);
    }

    #[test]
    fn a_comment_can_have_another_encoding() {
        let file = [&b"caf\xe9\n"[..], FIRST.as_bytes()].concat();
        assert!(read(&file[..], 1000).unwrap().ends_with(FIRST));
    }

    #[test]
    fn a_damaged_block_is_refused_with_its_line() {
        use PemError::{Damaged, Incomplete};

        for (from, to, error) in [
            ("-----BEGIN", "----BEGIN", Damaged(5)),
            ("-----BEGIN CERTIFICATE-----\n", "", Damaged(6)),
            ("-----END CERTIFICATE-----\n", "", Incomplete(5)),
            ("END CERTIFICATE-----", "END CERTIFICATE---", Damaged(7)),
            ("END CERTIFICATE", "END PRIVATE KEY", Damaged(7)),
            ("-----", "\u{2014}\u{2013}", Damaged(5)),
            ("CCCC", "CC*C", Damaged(6)),
            ("CCCC", "CCC", Incomplete(5)),
            ("CCCC", "", Incomplete(5)),
            ("\n", "\\n", Damaged(5)),
        ] {
            let text = format!("{FIRST}{}{FIRST}", SECOND.replace(from, to));
            assert_eq!(clean(&text), Err(error), "{text}");
            assert_eq!(clean_stored(&text), text);
        }
        assert_eq!(clean(&FIRST[..35]), Err(Incomplete(1)));
    }

    #[test]
    fn certificates_in_another_format_are_refused() {
        for label in ["PKCS7", "TRUSTED CERTIFICATE", "CERTIFICAT"] {
            let text = format!("{FIRST}{}", SECOND.replace(CERTIFICATE, label));
            let (label, line) = (label.to_owned(), 5);
            assert_eq!(clean(&text), Err(PemError::Unsupported { label, line }));
        }

        let even = format!("{SECOND}{SECOND}");
        for file in [
            [FIRST.as_bytes(), &in_utf16(SECOND)].concat(),
            [&in_utf16(FIRST)[..], even.as_bytes()].concat(),
            [FIRST.as_bytes(), b"\x30\x82\x01\x00\x30"].concat(),
        ] {
            let error = read(&file[..], 1000).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{file:?}");
        }
    }

    #[test]
    fn the_limit_counts_the_clean_text() {
        let file = in_utf16(&FIRST.replace('\n', "\r\n"));
        assert_eq!(read(&file[..], FIRST.len()).unwrap(), FIRST);

        for error in [
            read(&file[..], FIRST.len() - 1).unwrap_err(),
            read(io::repeat(0), 1000).unwrap_err(),
        ] {
            assert_eq!(error.kind(), io::ErrorKind::FileTooLarge);
        }
    }
}
