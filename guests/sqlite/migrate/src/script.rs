//! Splits the text of a migration into statements. Takes out its reverse, and the statements that cannot
//! run inside its transaction.

use crate::marker::{Marker, Style};
use crate::tokens::{begins_with, first_token, is_blank, is_inside_trigger};

const STATEMENTS_MAX: usize = 65_536;
/// Only the first and the last tokens of a statement matter, and one can have millions.
const HEAD_TOKENS: usize = 32;

#[derive(Clone, Debug, Default)]
pub struct Script {
    pub statements: Vec<Statement>,
    /// Whether foreign keys must be off, because dropping the old table would delete the rows that
    /// refer to it. The pragma has no effect inside a transaction, so it has to precede the script.
    pub rebuilds_tables: bool,
    pub(crate) asks_for_foreign_keys: bool,
    /// Whether it drops a table or replaces rows. Foreign keys would take that for a deletion.
    pub(crate) can_cascade_by_accident: bool,
    /// Whether it can leave a row that refers to a missing one.
    pub(crate) changes_rows: bool,
    /// `VACUUM` runs after the commit.
    pub(crate) vacuums: bool,
    pub(crate) style: Option<Style>,
    pub(crate) has_up_marker: bool,
    pub(crate) revisions: Vec<Revision>,
    /// Why it must not run. It begins with the number of a line.
    pub(crate) objection: Option<String>,
}

#[derive(Clone, Debug)]
pub struct Statement {
    pub line: usize,
    pub sql: String,
}

/// A step of Alembic.
#[derive(Clone, Debug)]
pub(crate) struct Revision {
    pub id: String,
    pub parents: Vec<String>,
    /// The index of its first statement.
    pub start: usize,
}

#[derive(Default)]
struct Parser<'a> {
    script: Script,
    text: &'a str,
    /// The statement so far: its tokens, its place in the text, and its open parentheses.
    tokens: Vec<&'a str>,
    start: usize,
    end: usize,
    first_line: usize,
    depth: isize,
    is_in_reverse: bool,
    /// The line of a comment that may be the heading of the reverse.
    doubtful_line: Option<usize>,
    has_dropped_table: bool,
    has_new_table: bool,
}

impl Script {
    /// An error begins with the number of its line.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut parser = Parser {
            text,
            ..Parser::default()
        };
        let (mut position, mut line, mut is_line_start) = (0, 1, true);

        while position < text.len() {
            let token = first_token(&text[position..]);
            if token == ";" && !is_inside_trigger(&parser.tokens) {
                parser.end_statement()?;
            } else if !is_blank(token) {
                parser.push(token, position, line);
            } else if let Some(marker) = Marker::of(token)
                && (is_line_start || !is_prose(&marker))
            {
                parser.mark(marker, line)?;
            }

            position += token.len();
            line += token.matches('\n').count();
            is_line_start = token.ends_with('\n') || (is_line_start && is_blank(token));
        }

        parser.end_statement()?;
        parser.script.rebuilds_tables |= parser.has_dropped_table && parser.has_new_table;
        Ok(parser.script)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.statements.is_empty() && !self.vacuums
    }
}

/// Whether an ordinary comment can look like this marker.
fn is_prose(marker: &Marker) -> bool {
    matches!(
        marker,
        Marker::Up(Style::Words) | Marker::Down(Style::Words) | Marker::PerhapsDown
    )
}

impl<'a> Parser<'a> {
    fn push(&mut self, token: &'a str, position: usize, line: usize) {
        if self.tokens.is_empty() {
            (self.start, self.first_line, self.depth) = (position, line, 0);
        }
        if self.tokens.len() > HEAD_TOKENS + 1 {
            self.tokens.remove(HEAD_TOKENS);
        }

        self.tokens.push(token);
        self.end = position + token.len();
        self.depth += isize::from(token == "(") - isize::from(token == ")");
    }

    fn mark(&mut self, marker: Marker, line: usize) -> Result<(), String> {
        let has_words = self.script.style == Some(Style::Words);
        let has_other_style = self.script.style.is_some() && !has_words;
        if is_prose(&marker) && !self.tokens.is_empty() {
            let can_end = has_words && self.depth == 0 && !is_inside_trigger(&self.tokens);
            if !can_end || marker != Marker::Down(Style::Words) {
                return Ok(());
            }
        }
        self.end_statement()?;

        match marker {
            Marker::Up(Style::Words) if has_other_style => {}
            Marker::Down(Style::Words) if has_other_style => self.doubt(line),
            Marker::PerhapsDown => self.doubt(line),
            Marker::Up(style) => {
                let is_first = self.script.style.is_none() && style != Style::Words;
                if is_first && !self.script.is_empty() {
                    self.object(line, "statements precede this comment: move them below it");
                }
                (self.script.style, self.script.has_up_marker) = (Some(style), true);
                (self.is_in_reverse, self.doubtful_line) = (false, None);
            }
            Marker::Down(style) => {
                self.script.style.get_or_insert(style);
                self.is_in_reverse = true;
            }
            Marker::Variables if !self.is_in_reverse => {
                self.object(
                    line,
                    "the job does not replace variables: write their values",
                );
            }
            Marker::Revision { parents, id } => {
                let start = self.script.statements.len();
                self.script.revisions.push(Revision { id, parents, start });
            }
            Marker::End | Marker::Variables => {}
        }
        Ok(())
    }

    fn doubt(&mut self, line: usize) {
        if !self.is_in_reverse && !self.script.is_empty() {
            self.doubtful_line = Some(line);
        }
    }

    fn object(&mut self, line: usize, reason: &str) {
        let objection = || format!("{line}: {reason}");
        self.script.objection.get_or_insert_with(objection);
    }

    fn end_statement(&mut self) -> Result<(), String> {
        let tokens = std::mem::take(&mut self.tokens);
        let begins = |words: &[&str]| begins_with(&tokens, words);
        let has = |word: &str| tokens.iter().any(|token| token.eq_ignore_ascii_case(word));

        // The whole file is one transaction.
        if tokens.is_empty() || begins(&["BEGIN"]) || begins(&["COMMIT"]) || begins(&["END"]) {
            return Ok(());
        }
        if self.is_in_reverse {
            return Ok(());
        }

        let line = self.first_line;
        if begins(&["ROLLBACK"]) && !has("TO") {
            return Err(format!(
                "{line}: a migration cannot use ROLLBACK: remove it"
            ));
        }
        if begins(&["VACUUM"]) && !has("INTO") {
            self.script.vacuums = true;
        } else if begins(&["PRAGMA"]) && has("foreign_keys") {
            let has_value = |values: [&str; 4]| {
                let mut words = tokens.iter().map(|token| token.trim_matches(['\'', '"']));
                words.any(|word| values.contains(&word.to_ascii_lowercase().as_str()))
            };
            self.script.rebuilds_tables |= has_value(["off", "0", "false", "no"]);
            self.script.asks_for_foreign_keys |= has_value(["on", "1", "true", "yes"]);
        } else if self.script.statements.len() == STATEMENTS_MAX {
            let reason = format!("the file has more than {STATEMENTS_MAX} statements: split it");
            self.object(line, &reason);
        } else {
            self.note_effects(&tokens);
            let sql = self.text[self.start..self.end].to_owned();
            self.script.statements.push(Statement { line, sql });
        }
        Ok(())
    }

    fn note_effects(&mut self, tokens: &[&str]) {
        let begins = |words: &[&str]| begins_with(tokens, words);
        let has = |words: &[&str]| (0..tokens.len()).any(|at| begins_with(&tokens[at..], words));
        let (drops_table, alters) = (begins(&["DROP", "TABLE"]), begins(&["ALTER", "TABLE"]));

        self.has_dropped_table |= drops_table;
        self.has_new_table |= (alters && has(&["RENAME", "TO"]))
            || (self.has_dropped_table && begins(&["CREATE", "TABLE"]));

        let replaces = has(&["OR", "REPLACE"]) || has(&["REPLACE", "INTO"]);
        let writes = ["INSERT", "UPDATE", "DELETE", "REPLACE", "WITH"].map(|word| begins(&[word]));
        let writes = writes.contains(&true);
        self.script.can_cascade_by_accident |= drops_table || (writes && replaces);
        self.script.changes_rows |= drops_table || writes || (alters && has(&["REFERENCES"]));

        let removes = begins(&["DROP"]) || begins(&["DELETE"]) || (alters && has(&["DROP"]));
        if let Some(line) = self.doubtful_line.filter(|_| removes) {
            let reason = "what follows this comment may undo the migration: \
                remove these statements if it does, and otherwise reword the comment";
            self.object(line, reason);
        }
    }
}
