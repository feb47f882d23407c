//! Replaces `\n` and its relatives.

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Escapes {
    Echo,
    /// Those of `printf`, `tr` and `$'...'`.
    Format,
}

pub(crate) fn unescaped(text: &str, escapes: Escapes) -> String {
    String::from_utf8_lossy(&unescaped_bytes(text, escapes)).into_owned()
}

pub(crate) fn unescaped_bytes(text: &str, escapes: Escapes) -> Vec<u8> {
    let (mut bytes, mut rest) = (Vec::new(), text.as_bytes());
    while let Some(&first) = rest.split_off_first() {
        let ([next, after @ ..], b'\\') = (rest, first) else {
            bytes.push(first);
            continue;
        };

        let named = b"abefnrtv\\".iter().position(|name| name == next);
        let (value, remaining) = match (named, next) {
            (Some(index), _) => (Some(b"\x07\x08\x1b\x0c\n\r\t\x0b\\"[index].into()), after),
            (_, b'"' | b'\'') if escapes == Escapes::Format => (Some((*next).into()), after),
            (_, b'0') if escapes == Escapes::Echo => number(rest, 8, 4),
            (_, b'0'..=b'7') if escapes == Escapes::Format => number(rest, 8, 3),
            (_, b'x') => number(after, 16, 2),
            (_, b'u') => number(after, 16, 4),
            (_, b'U') => number(after, 16, 8),
            _ => (None, rest),
        };
        match value {
            Some(code) if next.eq_ignore_ascii_case(&b'u') => {
                let c = char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER);
                bytes.extend(c.to_string().bytes());
            }
            Some(code) => bytes.push(code as u8),
            None => {
                bytes.push(first);
                continue;
            }
        }
        rest = remaining;
    }
    bytes
}

/// Returns the value of the first digits, and the text after them.
fn number(text: &[u8], radix: u32, digits_max: usize) -> (Option<u32>, &[u8]) {
    let digits = text
        .iter()
        .take(digits_max)
        .map_while(|byte| char::from(*byte).to_digit(radix));
    let count = digits.clone().count();
    (
        digits.reduce(|value, digit| value * radix + digit),
        &text[count..],
    )
}
