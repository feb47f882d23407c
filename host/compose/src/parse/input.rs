//! The input of the YAML parser. It makes the parser accept two forms that YAML 1.2 forbids, but that
//! Docker Compose reads: a comment without a space before it, and a single `-` in a list in brackets.
//!
//! The text and its positions stay as they are. Only the answers to two questions of the parser differ.
use granit_parser::input::{SkipTabs, WhitespaceResult, is_flow};
use granit_parser::{BorrowedInput, Input, StrInput};

pub(super) struct Lenient<'a>(pub(super) StrInput<'a>);

impl Input for Lenient<'_> {
    /// Reports a space before every comment, as in `"one"# note`.
    fn skip_ws_to_eol_blanks(&mut self, skip_tabs: SkipTabs) -> (usize, WhitespaceResult) {
        let (skipped, found) = self.0.skip_ws_to_eol_blanks(skip_tabs);
        if skipped == 0 && self.0.look_ch() == '#' {
            return (0, WhitespaceResult::new(false, true));
        }
        (skipped, found)
    }

    /// Hides the bracket or comma after a dash, as in `[tail, -]`, until the dash is read.
    fn peek_nth(&self, n: usize) -> char {
        let next = self.0.peek_nth(n);
        if n == 1 && is_flow(next) && self.0.peek() == '-' {
            'x'
        } else {
            next
        }
    }

    fn lookahead(&mut self, count: usize) {
        self.0.lookahead(count);
    }

    fn buflen(&self) -> usize {
        self.0.buflen()
    }

    fn bufmaxlen(&self) -> usize {
        self.0.bufmaxlen()
    }

    fn raw_read_ch(&mut self) -> char {
        self.0.raw_read_ch()
    }

    fn raw_read_non_breakz_ch(&mut self) -> Option<char> {
        self.0.raw_read_non_breakz_ch()
    }

    fn skip(&mut self) {
        self.0.skip();
    }

    fn skip_n(&mut self, count: usize) {
        self.0.skip_n(count);
    }

    fn peek(&self) -> char {
        self.0.peek()
    }

    fn skip_while_non_breakz(&mut self) -> usize {
        self.0.skip_while_non_breakz()
    }

    fn fetch_plain_scalar_chunk(
        &mut self,
        out: &mut String,
        count: usize,
        in_flow: bool,
    ) -> (bool, usize) {
        self.0.fetch_plain_scalar_chunk(out, count, in_flow)
    }
}

impl<'a> BorrowedInput<'a> for Lenient<'a> {
    fn slice_borrowed(&self, _: usize, _: usize) -> Option<&'a str> {
        None
    }
}
