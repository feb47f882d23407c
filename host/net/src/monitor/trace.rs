//! The header `traceparent` of W3C Trace Context.
use http::{HeaderMap, HeaderName, HeaderValue};
use serde::{Deserialize, Serialize};

const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");
const SAMPLED: u128 = 1;

/// The trace of a request, and the span that has sent it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceContext {
    pub(super) trace: u128,
    pub(super) span: u64,
    pub(super) is_sampled: bool,
}

/// The ids of a request in a trace that is recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    pub trace: [u8; 16],
    pub id: u64,
    pub parent: Option<u64>,
}

impl TraceContext {
    /// Returns `None` unless the header is valid.
    pub(super) fn read(headers: &HeaderMap) -> Option<TraceContext> {
        let mut fields = headers.get(TRACEPARENT)?.to_str().ok()?.split('-');
        let mut number = |digits: usize| {
            let is_hex = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
            let field = fields.next();
            let field = field.filter(|field| field.len() == digits && field.bytes().all(is_hex))?;
            u128::from_str_radix(field, 16).ok()
        };
        let (version, trace, span, flags) = (number(2)?, number(32)?, number(16)?, number(2)?);

        // Later versions can add fields.
        let has_version = version != 0xff && (version > 0 || fields.next().is_none());
        (has_version && trace != 0 && span != 0).then_some(TraceContext {
            trace,
            span: u64::try_from(span).ok()?,
            is_sampled: flags & SAMPLED != 0,
        })
    }

    pub(super) fn write(self, headers: &mut HeaderMap) {
        let flags = u8::from(self.is_sampled);
        let text = format!("00-{:032x}-{:016x}-{flags:02x}", self.trace, self.span);
        let value = HeaderValue::try_from(text).expect("digits and hyphens are a header value");

        // A guest can have filled the map.
        headers.try_insert(TRACEPARENT, value).ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Option<TraceContext> {
        TraceContext::read(&HeaderMap::from_iter([(
            TRACEPARENT,
            text.parse().unwrap(),
        )]))
    }

    #[test]
    fn only_a_valid_header_continues_a_trace() {
        let (trace, span) = ("000000000000000000000000000000ab", "00000000000000cd");
        let valid = format!("00-{trace}-{span}-01");
        let mut headers = HeaderMap::new();
        read(&valid).unwrap().write(&mut headers);
        assert_eq!(headers[TRACEPARENT], valid);

        assert!(!read(&format!("00-{trace}-{span}-02")).unwrap().is_sampled);
        assert!(read(&format!("01-{trace}-{span}-01-later")).is_some());
        for invalid in [
            String::new(),
            format!("{valid}-later"),
            valid.to_uppercase(),
            valid.replace("ab", "00"),
            valid.replace("cd", "00"),
            valid.replace("-0000000000000", "-+000000000000"),
            format!("ff-{trace}-{span}-01"),
        ] {
            assert_eq!(read(&invalid), None, "{invalid}");
        }
    }
}
