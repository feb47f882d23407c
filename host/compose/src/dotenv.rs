//! Parses `.env` files and the files of `env_file`: one `NAME=value` per line, with quotes,
//! comments, `export`, and variables in values.
use std::collections::BTreeMap;

use minicloud_core::text::clean;

use crate::interpolate::{Unset, Variables};
use crate::limits::{Budget, Size};
use crate::place::{Error, Place, Result};
use crate::tree::quoted;

/// Both `NAME=value` and `NAME: value` set a variable.
const SEPARATORS: [char; 2] = ['=', ':'];

/// Returns the variables of a file in their order.
///
/// A line with only a name takes the value from `lookup`, and is ignored if `lookup` has none.
pub fn parse(
    file: &str,
    text: &str,
    lookup: &dyn Fn(&str) -> Option<String>,
) -> Result<Vec<(String, String)>> {
    let reader = Reader {
        file,
        lookup,
        budget: &Budget::default(),
    };
    reader.read(&clean(text), &mut BTreeMap::new())
}

/// Reads the clean text of one file.
pub(crate) struct Reader<'a> {
    pub file: &'a str,
    pub lookup: &'a dyn Fn(&str) -> Option<String>,
    pub budget: &'a Budget,
}

impl Reader<'_> {
    /// Adds the variables of the file to `known`, whose values the file can use. Also returns the added
    /// ones in their order.
    pub(crate) fn read(
        &self,
        text: &str,
        known: &mut BTreeMap<String, String>,
    ) -> Result<Vec<(String, String)>> {
        let mut variables = Vec::new();
        let mut rest = text;
        let mut at = self.start();

        while !rest.is_empty() {
            let mut length = rest.find('\n').map_or(rest.len(), |end| end + 1);

            let statement = rest[..length].trim();
            let statement = statement
                .strip_prefix("export ")
                .or_else(|| statement.strip_prefix("export\t"))
                .map_or(statement, str::trim_start);

            let (name, value) = if statement.is_empty() || statement.starts_with('#') {
                ("", None)
            } else if let Some((name, _)) = statement.split_once(SEPARATORS) {
                let name = valid_name(name.trim_end(), &at)?;
                let start = rest.find(SEPARATORS).map_or(length, |index| index + 1);
                let (value, value_length) = value(&rest[start..], &at)?;

                // A value in quotes can span several lines.
                length = start + value_length;
                match value {
                    Value::Literal(text) => (name, Some(text)),
                    Value::Template(text) => (name, Some(self.expand(&text, known, &at)?)),
                }
            } else {
                (valid_name(statement, &at)?, (self.lookup)(statement))
            };

            if let Some(value) = value {
                self.budget.charge_at(Size::value(value.len()), &at)?;
                known.insert(name.to_owned(), value.clone());
                variables.push((name.to_owned(), value));
            }
            at.line += rest[..length].matches('\n').count();
            rest = &rest[length..];
        }
        Ok(variables)
    }

    /// Like [`Reader::read`], for `format: raw`: quotes, `#` and `$` in values have no special meaning.
    pub(crate) fn read_raw(&self, text: &str, known: &mut BTreeMap<String, String>) -> Result<()> {
        let mut at = self.start();
        for (index, line) in text.lines().enumerate() {
            let line = line.trim_start();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }

            let (name, value) = match line.split_once('=') {
                Some((name, value)) => (name, Some(value.to_owned())),
                None => (line, (self.lookup)(line)),
            };
            at.line = index + 1;
            let name = valid_name(name, &at)?;
            if let Some(value) = value {
                self.budget.charge_at(Size::value(value.len()), &at)?;
                known.insert(name.to_owned(), value);
            }
        }
        Ok(())
    }

    fn start(&self) -> Place {
        Place {
            file: self.file.into(),
            line: 1,
            column: 1,
        }
    }

    /// Replaces the variables in a value. `lookup` takes precedence over earlier lines and files.
    fn expand(
        &self,
        template: &str,
        earlier: &BTreeMap<String, String>,
        at: &Place,
    ) -> Result<String> {
        let mut variables = Variables {
            lookup: &|name| (self.lookup)(name).or_else(|| earlier.get(name).cloned()),
            unset: &mut Unset::default(),
            budget: self.budget,
        };
        variables.substitute(template, at)
    }
}

enum Value {
    /// A value in single quotes, which is taken as it is.
    Literal(String),
    /// Any other value. It can contain variables.
    Template(String),
}

fn valid_name<'a>(name: &'a str, at: &Place) -> Result<&'a str> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "_.-[]".contains(c);
    if name.is_empty() || !name.chars().all(is_allowed) {
        return Err(Error::at(
            at,
            format!(
                "invalid variable name {}: use NAME=value, with letters, digits and underscores in NAME",
                quoted(name)
            ),
        ));
    }
    Ok(name)
}

/// Reads the value at the beginning of `text`. Also returns the length in bytes up to the end of
/// its last line.
fn value(text: &str, at: &Place) -> Result<(Value, usize)> {
    let blanks = text.len() - text.trim_start_matches([' ', '\t']).len();
    let inner = &text[blanks..];
    let line_end = |from: usize| {
        text[from..]
            .find('\n')
            .map_or(text.len(), |end| from + end + 1)
    };

    // If text follows a quote on a later line, that quote opens the value of another variable.
    let length_with_quote_at = |quote: usize| {
        let after = text[quote + 1..line_end(quote)].trim_end();
        let is_comment = after.starts_with([' ', '\t']) && after.trim_start().starts_with('#');
        if text[..quote].contains('\n') && !after.is_empty() && !is_comment {
            return Err(Error::at(
                at,
                "unterminated quoted value: add a closing quote that no backslash escapes",
            ));
        }
        Ok(line_end(quote))
    };

    if let Some(quoted) = inner.strip_prefix('\'') {
        let end = closing_single_quote(quoted)
            .ok_or_else(|| Error::at(at, "unterminated quoted value: add the closing '"))?;
        let value = Value::Literal(quoted[..end].replace("\\'", "'"));
        return Ok((value, length_with_quote_at(blanks + 1 + end)?));
    }
    if let Some(quoted) = inner.strip_prefix('"') {
        let (text, end) = unescape(quoted)
            .ok_or_else(|| Error::at(at, "unterminated quoted value: add the closing \""))?;
        return Ok((
            Value::Template(text),
            length_with_quote_at(blanks + 1 + end)?,
        ));
    }

    let line = inner.split('\n').next().unwrap_or_default();
    let comment = line
        .find(" #")
        .or_else(|| line.find("\t#"))
        .or_else(|| (blanks > 0 && line.starts_with('#')).then_some(0));
    let value = line[..comment.unwrap_or(line.len())].trim_end();
    Ok((Value::Template(value.to_owned()), line_end(blanks)))
}

/// Returns the index of the first single quote that no backslash escapes.
fn closing_single_quote(quoted: &str) -> Option<usize> {
    let mut is_escaped = false;
    for (at, c) in quoted.char_indices() {
        if c == '\'' && !is_escaped {
            return Some(at);
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    None
}

/// Reads the text up to the closing double quote. Also returns the index of that quote.
fn unescape(quoted: &str) -> Option<(String, usize)> {
    let mut text = String::new();
    let mut chars = quoted.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '"' => return Some((text, at)),
            '\\' => match chars.next()?.1 {
                'n' => text.push('\n'),
                'r' => text.push('\r'),
                't' => text.push('\t'),
                // An escaped dollar sign does not start a variable. Interpolation turns the doubled
                // sign into a single one.
                '$' => text.push_str("$$"),
                c @ ('"' | '\\') => text.push(c),
                c => text.extend(['\\', c]),
            },
            c => text.push(c),
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Vec<(String, String)> {
        parse(".env", text, &|name| {
            (name == "HERE").then(|| "outside".to_owned())
        })
        .unwrap()
    }

    fn pairs(expected: &[(&str, &str)]) -> Vec<(String, String)> {
        expected
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect()
    }

    #[test]
    fn lines_are_read_as_docker_compose_reads_them() {
        let text = "# comment\n\nA=1\nexport B = two words # and a comment\nC='$A # as is'\nD=\"x\\ty $A\"\nE=\nF=${A}-${NO:-z}\nHERE\nGONE\nG=a#b\n";
        let expected = [
            ("A", "1"),
            ("B", "two words"),
            ("C", "$A # as is"),
            ("D", "x\ty 1"),
            ("E", ""),
            ("F", "1-z"),
        ];
        let expected = [&expected[..], &[("HERE", "outside"), ("G", "a#b")]].concat();
        assert_eq!(read(text), pairs(&expected));
        assert_eq!(read("A=1\r\nB=\"2\"\r\n"), pairs(&[("A", "1"), ("B", "2")]));
    }

    #[test]
    fn marks_and_line_ends_make_no_difference() {
        assert_eq!(
            read("\u{feff}A=1\rB=\"x\r\ny\"\r\u{feff}C=3"),
            pairs(&[("A", "1"), ("B", "x\ny"), ("C", "3")])
        );
    }

    #[test]
    fn quoted_values_can_span_several_lines() {
        assert_eq!(
            read("A=\"one\ntwo\" # x\nB='three\nfour'\nC=5"),
            pairs(&[("A", "one\ntwo"), ("B", "three\nfour"), ("C", "5")])
        );
    }

    #[test]
    fn an_unterminated_value_does_not_hide_the_next_variable() {
        for text in [
            "DIR='C:\\data\\'\nPW='x'\n",
            "DIR='C:\\data\\'\r\nPW='#x'",
            "DIR=\"C:\\data\\\"\nPW=\"x\"",
            "DIR='data\nPW=''",
        ] {
            let error = parse(".env", text, &|_| None).unwrap_err().to_string();
            assert!(error.starts_with(".env:1:1: unterminated"), "{error}");
        }
    }

    #[test]
    fn errors_name_their_line() {
        let error = |text| parse(".env", text, &|_| None).unwrap_err().to_string();
        assert_eq!(
            error("A=1\nB\u{e9}=2"),
            ".env:2:1: invalid variable name 'B\u{e9}': use NAME=value, with letters, digits and underscores in NAME"
        );
        assert_eq!(
            error("A=\"one\ntwo\"\nB='x"),
            ".env:3:1: unterminated quoted value: add the closing '"
        );
    }
}
