//! Parses redirections, and reads here-documents.
use std::cell::OnceCell;
use std::rc::Rc;

use super::word::push;
use super::{Parsed, Parser};
use crate::Write;
use crate::syntax::{Descriptor, Piece, Redirection, Word, plain};

/// The longer ones come first.
const OPERATORS: [&str; 10] = ["&>>", "<<<", "<<-", "&>", "<<", ">>", ">&", ">|", "<", ">"];

pub(super) struct Document {
    delimiter: String,
    is_literal: bool,
    strips_tabs: bool,
    text: Rc<OnceCell<Word>>,
}

impl Parser<'_> {
    /// Returns whether there was one.
    pub(super) fn redirection(&mut self, all: &mut Vec<Redirection>) -> Parsed<bool> {
        self.skip_blanks();
        let after_number = self.rest.trim_start_matches(|c: char| c.is_ascii_digit());
        let number = &self.rest[..self.rest.len() - after_number.len()];
        let mut operators = OPERATORS.into_iter();
        let Some(operator) = operators.find(|operator| after_number.starts_with(operator)) else {
            return Ok(false);
        };

        let descriptor = match (number, operator.contains('>')) {
            ("", _) | ("0", false) | ("1", true) => Descriptor::Output,
            (_, _) if operator.starts_with('&') => return Ok(false),
            ("2", true) => Descriptor::Errors,
            _ => return Err(format!("the descriptor {number} is not supported")),
        };
        self.rest = &after_number[operator.len()..];
        if self.is_at_separator() {
            return Err(self.unexpected());
        }

        let mut word = self.word()?;
        let mode = match operator.ends_with(">>") {
            true => Write::Append,
            false => Write::Replace,
        };
        match (operator, plain(&word)) {
            ("<", _) => all.push(Redirection::Input(word)),
            ("<<<", _) => {
                push(&mut word, "\n", true);
                all.push(Redirection::Text(Rc::new(OnceCell::from(word))));
            }
            ("<<" | "<<-", _) => all.push(self.begin_document(&word, operator)),
            (">&", Some("1")) => all.push(Redirection::Copy(descriptor, Descriptor::Output)),
            (">&", Some("2")) => all.push(Redirection::Copy(descriptor, Descriptor::Errors)),
            (">&", Some(other)) if !other.contains('/') => {
                return Err(format!("the descriptor {other} is not supported"));
            }
            ("&>" | "&>>" | ">&", _) => {
                all.push(Redirection::Output(Descriptor::Output, word, mode));
                all.push(Redirection::Copy(Descriptor::Errors, Descriptor::Output));
            }
            _ => all.push(Redirection::Output(descriptor, word, mode)),
        }
        Ok(true)
    }

    fn begin_document(&mut self, word: &Word, operator: &str) -> Redirection {
        let texts = word.iter().filter_map(|part| match &part.piece {
            Piece::Text(text) => Some(text.as_str()),
            _ => None,
        });
        let text = Rc::new(OnceCell::new());
        self.documents.push(Document {
            delimiter: texts.collect(),
            is_literal: word.iter().any(|part| part.is_quoted),
            strips_tabs: operator == "<<-",
            text: text.clone(),
        });
        Redirection::Text(text)
    }

    /// Reads the documents of the line that has just ended.
    pub(super) fn read_documents(&mut self) -> Parsed<()> {
        for document in std::mem::take(&mut self.documents) {
            let mut text = String::new();
            while !self.rest.is_empty() {
                let (mut line, rest) = self.rest.split_once('\n').unwrap_or((self.rest, ""));
                self.rest = rest;
                if document.strips_tabs {
                    line = line.trim_start_matches('\t');
                }
                if line == document.delimiter {
                    break;
                }
                text.extend([line, "\n"]);
            }

            let mut word = Word::new();
            match document.is_literal {
                true => push(&mut word, &text, true),
                false => word = Parser::new(&text, self.depth).document_text()?,
            }
            document.text.get_or_init(|| word);
        }
        Ok(())
    }
}
