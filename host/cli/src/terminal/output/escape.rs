//! Replaces the characters that control a terminal with text such as `\x1b`. `output` decides when
//! this is needed.
//!
//! DEL, C1 and the bidirectional controls become `\u007f` and so on. JSON can contain only these
//! unescaped, so escaped JSON still has the same value.
use std::fmt::Write;

const RESET: &str = "\x1b[0m";
/// Maximum length of a sequence that sets a colour. A longer one is shown as text.
const COLOUR_BYTES_MAX: usize = 64;
/// Maximum length of the colour sequences that are repeated when a line continues.
const ACTIVE_BYTES_MAX: usize = 512;

/// Escapes all control characters except line feeds and tabs.
pub(crate) fn escaped(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        push(&mut shown, c);
    }
    shown
}

fn push(shown: &mut String, c: char) {
    // Writing to a string does not fail.
    let _ = match c {
        '\n' | '\t' => shown.write_char(c),
        '\r' => shown.write_str("\\r"),
        '\0'..='\x1f' => write!(shown, "\\x{:02x}", u32::from(c)),
        '\x7f'..='\u{9f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
            write!(shown, "\\u{:04x}", u32::from(c))
        }
        _ => shown.write_char(c),
    };
}

/// Escapes a stream of bytes, but keeps its colours (SGR sequences of ECMA-48).
///
/// A colour ends with its line. It is also reset after each chunk and set again before the next
/// one, so that it never applies to what others write to the terminal in between.
#[derive(Default)]
pub(super) struct ColourFilter {
    /// The end of the last chunk, if it can be the start of a character, a colour or CRLF.
    pending: Vec<u8>,
    /// The colour sequences of the current line since the last reset.
    active: String,
}

/// What an escape character starts.
enum Sequence {
    /// A colour of this length in bytes.
    Colour(usize),
    Incomplete,
    Other,
}

impl ColourFilter {
    /// Returns the text for the next chunk of the stream.
    pub(super) fn push(&mut self, chunk: &[u8]) -> String {
        let mut bytes = std::mem::take(&mut self.pending);
        bytes.extend_from_slice(chunk);
        self.pending = bytes.split_off(bytes.len() - incomplete_len(&bytes));
        self.convert(&bytes)
    }

    /// Returns the text for the bytes that are left at the end of the stream.
    pub(super) fn finish(&mut self) -> String {
        let bytes = std::mem::take(&mut self.pending);
        self.convert(&bytes)
    }

    fn convert(&mut self, bytes: &[u8]) -> String {
        if bytes.is_empty() {
            return String::new();
        }

        let mut shown = self.active.clone();
        for part in bytes.utf8_chunks() {
            self.convert_text(part.valid(), &mut shown);
            for byte in part.invalid() {
                let _ = write!(shown, "\\x{byte:02x}");
            }
        }
        if !self.active.is_empty() {
            shown.push_str(RESET);
        }
        shown
    }

    fn convert_text(&mut self, mut text: &str, shown: &mut String) {
        while let Some(c) = text.chars().next() {
            if let Sequence::Colour(length) = sequence(text.as_bytes()) {
                let (colour, rest) = text.split_at(length);
                self.remember(colour);
                shown.push_str(colour);
                text = rest;
                continue;
            }

            text = &text[c.len_utf8()..];
            if c == '\n' && !self.active.is_empty() {
                self.active.clear();
                shown.push_str(RESET);
            }
            if c != '\r' || !text.starts_with('\n') {
                push(shown, c);
            }
        }
    }

    fn remember(&mut self, colour: &str) {
        let is_reset = colour == RESET || colour == "\x1b[m";
        if is_reset || self.active.len() > ACTIVE_BYTES_MAX {
            self.active.clear();
        }
        if !is_reset {
            self.active.push_str(colour);
        }
    }
}

fn sequence(bytes: &[u8]) -> Sequence {
    let parameters = match bytes {
        [0x1b] => return Sequence::Incomplete,
        [0x1b, b'[', parameters @ ..] => parameters,
        _ => return Sequence::Other,
    };

    for (length, byte) in (3..=COLOUR_BYTES_MAX).zip(parameters) {
        match byte {
            b'm' => return Sequence::Colour(length),
            b'0'..=b'9' | b';' | b':' => {}
            _ => return Sequence::Other,
        }
    }
    if bytes.len() < COLOUR_BYTES_MAX {
        Sequence::Incomplete
    } else {
        Sequence::Other
    }
}

/// The number of bytes at the end whose meaning depends on the next chunk.
fn incomplete_len(bytes: &[u8]) -> usize {
    for length in 1..=bytes.len().min(COLOUR_BYTES_MAX) {
        let end = &bytes[bytes.len() - length..];
        let is_part_of_character = std::str::from_utf8(end)
            .is_err_and(|error| error.valid_up_to() == 0 && error.error_len().is_none());

        if end == b"\r" || is_part_of_character || matches!(sequence(end), Sequence::Incomplete) {
            return length;
        }
    }
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filtered(chunks: &[&[u8]]) -> String {
        let mut filter = ColourFilter::default();
        let shown: String = chunks.iter().map(|chunk| filter.push(chunk)).collect();
        shown + &filter.finish()
    }

    #[test]
    fn control_characters_become_text() {
        assert_eq!(
            escaped("a\rb\x1b[31m\x07\x08\x7f\u{9b}\u{202e}\u{2066}"),
            r"a\rb\x1b[31m\x07\x08\u007f\u009b\u202e\u2066"
        );
        let ordinary = "ünï 日本語 שלום 👩‍💻\tC:\\x1b\n";
        assert_eq!(escaped(ordinary), ordinary);
    }

    #[test]
    fn escaped_json_has_the_same_value() {
        let text: String = ('\0'..='\u{2070}').collect();
        let json = escaped(&serde_json::to_string(&text).unwrap());
        assert!(!json.contains(char::is_control));
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), text);
    }

    #[test]
    fn only_colours_stay_and_they_end_with_their_line() {
        for (written, shown) in [
            ("\x1b[1;31ma\x1b[0m b\n", "\x1b[1;31ma\x1b[0m b\n"),
            ("\x1b[38:5:9ma\nb\n", "\x1b[38:5:9ma\x1b[0m\nb\n"),
            ("\x1b[8ma", "\x1b[8ma\x1b[0m"),
            ("a\r\nb\rc\r", "a\nb\\rc\\r"),
            ("\x1b[2K\x1b]0;title\x07", r"\x1b[2K\x1b]0;title\x07"),
            // This one ends like a colour, but changes the keyboard of xterm.
            ("\x1b[>4;2m", r"\x1b[>4;2m"),
            ("\u{9b}31m\x1b[3", r"\u009b31m\x1b[3"),
        ] {
            assert_eq!(filtered(&[written.as_bytes()]), shown);
        }
        assert_eq!(filtered(&[b"\x9b2K\xff\xc3"]), r"\x9b2K\xff\xc3");
    }

    #[test]
    fn chunks_can_end_anywhere() {
        let written = "ü日\u{202e}\u{9b}\r\n\x1b[2K\r👩".as_bytes();
        let bytes: Vec<&[u8]> = written.chunks(1).collect();
        assert_eq!(filtered(&bytes), filtered(&[written]));

        assert_eq!(
            filtered(&[b"\x1b[3", b"1ma", b"b\n", b"c"]),
            "\x1b[31ma\x1b[0m\x1b[31mb\x1b[0m\nc"
        );
    }

    #[test]
    fn endless_sequences_use_bounded_memory() {
        let mut filter = ColourFilter::default();
        let mut shown = filter.push(b"\x1b[");
        for _ in 0..1_000 {
            shown += &filter.push(b"1;");
            assert!(filter.pending.len() < COLOUR_BYTES_MAX);
        }
        assert!(shown.starts_with(r"\x1b[1;1;"));

        filter.push(&b"\x1b[31m".repeat(1_000));
        assert!(filter.active.len() <= ACTIVE_BYTES_MAX + COLOUR_BYTES_MAX);
    }
}
