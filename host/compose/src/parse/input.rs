//! The input of the YAML parser. It makes the parser accept three forms that YAML 1.2 forbids, but that
//! Docker Compose reads: a comment without a space before it, a single `-` in a list in brackets, and
//! `\'` in double quotes.
//!
//! The text stays as it is. Only the answers to some questions of the parser differ.
use std::cell::Cell;

use granit_parser::input::{SkipTabs, WhitespaceResult, is_flow};
use granit_parser::{BorrowedInput, Input, StrInput};

/// The parser reads `\'` as `\x27`.
const APOSTROPHE_DIGITS: [char; 2] = ['2', '7'];

pub(super) struct Lenient<'a> {
    text: StrInput<'a>,
    /// The last two characters that the parser has skipped one by one.
    skipped: [char; 2],
    /// The number of [`APOSTROPHE_DIGITS`] that the parser has yet to skip.
    digits_left: Cell<usize>,
}

impl<'a> Lenient<'a> {
    pub(super) fn new(text: &'a str) -> Lenient<'a> {
        Lenient {
            text: StrInput::new(text),
            skipped: ['\0'; 2],
            digits_left: Cell::new(0),
        }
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

    /// Hides the bracket or comma after a dash, as in `[tail, -]`, until the dash is read. Turns `\'`
    /// into `\x27`.
    fn peek_nth(&self, n: usize) -> char {
        // The parser passes 0 only for the digits of an escape.
        if n == 0 && self.skipped == ['\\', '\''] {
            self.digits_left.set(APOSTROPHE_DIGITS.len());
        }
        if let Some(digit) = APOSTROPHE_DIGITS[..self.digits_left.get()].get(n) {
            return *digit;
        }

        let (first, next) = (self.text.peek(), self.text.peek_nth(n));
        if n == 1 && (first == '-' && is_flow(next) || first == '\\' && next == '\'') {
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
        let digits_left = self.digits_left.get_mut();
        if *digits_left > 0 {
            *digits_left -= 1;
            return;
        }
        self.skipped = [self.skipped[1], self.text.peek()];
        self.text.skip();
    }

    fn skip_n(&mut self, count: usize) {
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
