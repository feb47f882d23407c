//! Splits a text into SQL statements, with the same tokens as the job for migrations.
#[expect(unreachable_pub, reason = "the file belongs to a guest")]
#[path = "../../../../../guests/sqlite/migrate/src/tokens.rs"]
mod tokens;

use anyhow::bail;
use tokens::{begins_with, first_token, is_blank, is_inside_trigger};

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Statement<'a> {
    pub line: usize,
    /// With its semicolon, unless it ends with the text.
    pub sql: &'a str,
    is_complete: bool,
}

impl Statement<'_> {
    /// Refuses what only `sqlite3` can run, so that a file does not stop halfway.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        let (line, mut rest, mut words) = (self.line, self.sql, Vec::new());
        while words.len() < 3 && !rest.is_empty() {
            let token = first_token(rest);
            rest = &rest[token.len()..];
            words.extend(Some(token).filter(|token| !is_blank(token)));
        }

        if let [".", command, ..] = words[..] {
            bail!(
                "line {line}: .{command} is a command of sqlite3, not SQL; remove it. \
                 Only .tables and .schema work, each alone; see also --format and --export"
            );
        }
        if begins_with(&words, &["PRAGMA", "writable_schema", "="]) {
            bail!(
                "line {line}: the server does not allow writable_schema, which a dump of virtual tables \
                 needs; load the file with 'sqlite3 new.db < FILE', and use --import new.db"
            );
        }
        Ok(())
    }
}

pub(super) fn split(text: &str) -> Vec<Statement<'_>> {
    let (mut statements, mut tokens) = (Vec::new(), Vec::new());
    let (mut position, mut line) = (0, 1);
    let (mut start, mut first_line) = (0, 1);

    while position < text.len() {
        let token = first_token(&text[position..]);
        if tokens.is_empty() {
            (start, first_line) = (position, line);
        }
        position += token.len();
        line += token.matches('\n').count();

        let is_complete = token == ";" && !is_inside_trigger(&tokens);
        if !is_complete && !is_blank(token) {
            tokens.push(token);
        }
        if (is_complete || position == text.len()) && !tokens.is_empty() {
            let (line, sql) = (first_line, &text[start..position]);
            statements.push(Statement {
                line,
                sql,
                is_complete,
            });
            tokens.clear();
        }
    }
    statements
}

/// Whether a prompt need not wait for another line.
pub(super) fn is_complete(text: &str) -> bool {
    split(text).last().is_none_or(|last| last.is_complete)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_semicolon_ends_a_statement_except_in_quotes_comments_and_triggers() {
        let trigger = "CREATE TRIGGER t AFTER INSERT ON a BEGIN\n  SELECT 1;\nEND;";
        let text = format!("-- a; comment\nSELECT ';' /* ; */;;\n{trigger}\nSELECT 'ü'");
        let found = Vec::from_iter(split(&text).iter().map(|found| (found.line, found.sql)));
        assert_eq!(
            found,
            [(2, "SELECT ';' /* ; */;"), (3, trigger), (6, "SELECT 'ü'")]
        );

        assert!(is_complete(trigger) && is_complete(" -- nothing\n"));
        assert!(!is_complete("SELECT ';\n") && !is_complete(trigger.trim_end_matches("END;")));
    }
}
