//! The input of the YAML parser. It makes the parser accept three forms that YAML 1.2 forbids, but that
//! Docker Compose reads: a comment without a space before it, a single `-` in a list in brackets, and
//! `\'` in double quotes.
//!
//! The text stays as it is. Only the answers to some questions of the parser differ.
use granit_parser::input::{SkipTabs, WhitespaceResult, is_flow};
use granit_parser::{BorrowedInput, Input, StrInput};

/// The parser reads `\'` as `\x27`.
const APOSTROPHE_DIGITS: [char; 2] = ['2', '7'];

pub(super) struct Lenient<'a> {
    text: StrInput<'a>,
    /// Whether the parser reads [`APOSTROPHE_DIGITS`] next.
    is_in_apostrophe: bool,
}

impl<'a> Lenient<'a> {
    pub(super) fn new(text: &'a str) -> Lenient<'a> {
        Lenient {
            text: StrInput::new(text),
            is_in_apostrophe: false,
        }
    }

    /// The parser looks past a backslash, and skips both characters at once, only in double quotes.
    fn is_at_escaped_apostrophe(&self) -> bool {
        self.text.peek() == '\\' && self.text.peek_nth(1) == '\''
    }
}

impl Input for Lenient<'_> {
    /// Reports a space before every comment, as in `"one"# note`.
    fn skip_ws_to_eol_blanks(&mut self, skip_tabs: SkipTabs) -> (usize, WhitespaceResult) {
        let (skipped, found) = self.text.skip_ws_to_eol_blanks(skip_tabs);
        if skipped == 0 && self.text.look_ch() == '#' {
            return (0, WhitespaceResult::new(false, true));
        }
        (skipped, found)
    }

    /// Hides the bracket or comma after a dash, as in `[tail, -]`, until the dash is read.
    fn peek_nth(&self, n: usize) -> char {
        if self.is_in_apostrophe
            && let Some(digit) = APOSTROPHE_DIGITS.get(n)
        {
            return *digit;
        }

        let next = self.text.peek_nth(n);
        let is_dash = || is_flow(next) && self.text.peek() == '-';
        if n == 1 && (is_dash() || self.is_at_escaped_apostrophe()) {
            'x'
        } else {
            next
        }
    }

    fn lookahead(&mut self, count: usize) {
        self.text.lookahead(count);
    }

    fn buflen(&self) -> usize {
        self.text.buflen()
    }

    fn bufmaxlen(&self) -> usize {
        self.text.bufmaxlen()
    }

    fn raw_read_ch(&mut self) -> char {
        self.text.raw_read_ch()
    }

    fn raw_read_non_breakz_ch(&mut self) -> Option<char> {
        self.text.raw_read_non_breakz_ch()
    }

    fn skip(&mut self) {
        self.text.skip();
    }

    fn skip_n(&mut self, count: usize) {
        if std::mem::take(&mut self.is_in_apostrophe) {
            return;
        }
        self.is_in_apostrophe = count == 2 && self.is_at_escaped_apostrophe();
        self.text.skip_n(count);
    }

    fn peek(&self) -> char {
        self.text.peek()
    }

    fn skip_while_non_breakz(&mut self) -> usize {
        self.text.skip_while_non_breakz()
    }

    fn fetch_plain_scalar_chunk(
        &mut self,
        out: &mut String,
        count: usize,
        in_flow: bool,
    ) -> (bool, usize) {
        self.text.fetch_plain_scalar_chunk(out, count, in_flow)
    }
}

impl<'a> BorrowedInput<'a> for Lenient<'a> {
    fn slice_borrowed(&self, _: usize, _: usize) -> Option<&'a str> {
        None
    }
}
