//! Replaces variables such as `${NAME:-default}` in the values of a file, before files are merged.
//!
//! It supports all forms of
//! <https://github.com/compose-spec/compose-spec/blob/main/12-interpolation.md>, nested ones too.
use std::collections::HashSet;

use crate::limits::{Budget, Size, VARIABLE_DEPTH_MAX};
use crate::place::{Error, Place, Result, Warning};
use crate::tree::{Kind, Node};

/// The values of variables.
pub(crate) struct Variables<'a> {
    pub lookup: &'a dyn Fn(&str) -> Option<String>,
    pub unset: &'a mut Unset,
    pub budget: &'a Budget,
}

/// The variables that were used but are not set, with one warning for each.
#[derive(Default)]
pub(crate) struct Unset {
    names: HashSet<String>,
    pub warnings: Vec<Warning>,
}

impl Variables<'_> {
    /// Replaces the variables in every value of the tree. Keys stay as they are.
    pub(crate) fn interpolate(&mut self, node: &mut Node) -> Result<()> {
        match &mut node.kind {
            Kind::Scalar(scalar) if scalar.text.contains('$') => {
                let text = self.substitute(&scalar.text, &node.at)?;
                if text != scalar.text {
                    // An empty variable gives an empty string. A plain scalar would become a null.
                    scalar.plain = scalar.plain
                        && !text.is_empty()
                        && text != "~"
                        && !text.eq_ignore_ascii_case("null");
                    scalar.text = text;
                }
            }
            Kind::Scalar(_) => {}
            Kind::List(list) => {
                for node in list {
                    self.interpolate(node)?;
                }
            }
            Kind::Map(map) => {
                for entry in &mut map.entries {
                    self.interpolate(&mut entry.value)?;
                }
            }
        }
        Ok(())
    }

    /// Replaces the variables in one text.
    pub(crate) fn substitute(&mut self, text: &str, at: &Place) -> Result<String> {
        self.text(text, at, 0)
    }

    fn text(&mut self, text: &str, at: &Place, depth: usize) -> Result<String> {
        if depth > VARIABLE_DEPTH_MAX {
            return Err(Error::at(
                at,
                format!("variables are nested more than {VARIABLE_DEPTH_MAX} levels deep"),
            ));
        }

        let mut result = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(dollar) = rest.find('$') {
            result.push_str(&rest[..dollar]);
            rest = &rest[dollar + 1..];

            if let Some(after) = rest.strip_prefix('$') {
                result.push('$');
                rest = after;
            } else if let Some(after) = rest.strip_prefix('{') {
                let end = closing_brace(after).ok_or_else(|| {
                    Error::at(
                        at,
                        format!(
                            "missing closing brace in '${{{after}': add it, or use $$ for a dollar sign"
                        ),
                    )
                })?;
                result.push_str(&self.braced(&after[..end], at, depth)?);
                rest = &after[end + 1..];
            } else {
                let length = name_length(rest);
                if length == 0 {
                    result.push('$');
                } else {
                    result.push_str(&self.value(&rest[..length], at)?);
                }
                rest = &rest[length..];
            }
        }
        result.push_str(rest);
        Ok(result)
    }

    /// Replaces one variable. `inner` is the text between the braces.
    fn braced(&mut self, inner: &str, at: &Place, depth: usize) -> Result<String> {
        let invalid = || {
            let message = format!(
                "invalid variable '${{{inner}}}': use ${{NAME}} or ${{NAME:-default}}, or $$ for a dollar sign"
            );
            Err(Error::at(at, message))
        };

        let (name, rest) = inner.split_at(name_length(inner));
        if name.is_empty() {
            return invalid();
        }
        if rest.is_empty() {
            return self.value(name, at);
        }

        // The operator is one character, or two if the first is a colon.
        let first = usize::from(rest.starts_with(':'));
        let length = first + rest[first..].chars().next().map_or(0, char::len_utf8);
        let (operator, word) = rest.split_at(length);

        let value = self.find(name, at)?;
        let not_empty = value.clone().filter(|value| !value.is_empty());
        let mut word = || self.text(word, at, depth + 1);
        match operator {
            ":-" => not_empty.map_or_else(word, Ok),
            "-" => value.map_or_else(word, Ok),
            ":+" if not_empty.is_some() => word(),
            "+" if value.is_some() => word(),
            ":+" | "+" => Ok(String::new()),
            ":?" => not_empty.map_or_else(|| Err(missing(name, &word()?, at)), Ok),
            "?" => value.map_or_else(|| Err(missing(name, &word()?, at)), Ok),
            _ => invalid(),
        }
    }

    /// The value of a variable. If it is not set, the value is empty, and the first use adds a
    /// warning.
    fn value(&mut self, name: &str, at: &Place) -> Result<String> {
        if let Some(value) = self.find(name, at)? {
            return Ok(value);
        }

        if self.unset.names.insert(name.to_owned()) {
            self.budget.charge_at(Size::value(name.len()), at)?;
            let message = format!("variable {name} is not set; it defaults to an empty string");
            self.unset.warnings.push(Warning::at(at, message));
        }
        Ok(String::new())
    }

    fn find(&self, name: &str, at: &Place) -> Result<Option<String>> {
        let value = (self.lookup)(name);
        self.budget
            .charge_at(Size::text(value.as_ref().map_or(0, String::len)), at)?;
        Ok(value)
    }
}

/// The error for a variable that the file requires. `why` comes from the file and may be empty.
fn missing(name: &str, why: &str, at: &Place) -> Error {
    let why = if why.is_empty() {
        "set it in the environment or in .env"
    } else {
        why
    };
    Error::at(
        at,
        format!("required variable {name} is missing a value: {why}"),
    )
}

/// Length in bytes of the variable name at the beginning of `text`.
fn name_length(text: &str) -> usize {
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        return 0;
    }
    text.bytes()
        .take_while(|c| c.is_ascii_alphanumeric() || *c == b'_')
        .count()
}

/// Returns the index of the brace that closes the variable whose opening brace is just before
/// `text`. Braces in between count in pairs. If one stays open, the last brace closes the variable.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 1;
    for (at, c) in text.char_indices() {
        match c {
            '{' => open += 1,
            '}' => open -= 1,
            _ => {}
        }
        if open == 0 {
            return Some(at);
        }
    }
    text.rfind('}')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place() -> Place {
        Place {
            file: "f.yml".into(),
            line: 2,
            column: 3,
        }
    }

    fn substitute(text: &str) -> Result<String> {
        let lookup = |name: &str| match name {
            "FOO" => Some("first".to_owned()),
            "BAR" => Some(String::new()),
            _ => None,
        };
        Variables {
            lookup: &lookup,
            unset: &mut Unset::default(),
            budget: &Budget::default(),
        }
        .substitute(text, &place())
    }

    #[test]
    fn all_forms_of_the_specification() {
        for (text, expected) in [
            ("ok $FOO", "ok first"),
            ("ok ${FOO}!", "ok first!"),
            ("$$FOO", "$FOO"),
            ("$${FOO}", "${FOO}"),
            ("${BAR:-x}", "x"),
            ("${BAR-x}", ""),
            ("${NO:-x}", "x"),
            ("${NO-x}", "x"),
            ("${FOO:-x}", "first"),
            ("${FOO:+x}", "x"),
            ("${BAR:+x}", ""),
            ("${BAR+x}", "x"),
            ("${NO+x}", ""),
            ("${FOO?no}", "first"),
            ("${BAR?no}", ""),
            ("${NO:-${FOO}}", "first"),
            ("${NO:-${NONE:-deep}}", "deep"),
            ("${NO:-a-b:c}", "a-b:c"),
            ("${NO:-/path/${FOO}}/x", "/path/first/x"),
            ("${NO-{\"a\": 1}", "{\"a\": 1"),
            ("cost $5 and $", "cost $5 and $"),
            ("$FOO-$FOO.${FOO}", "first-first.first"),
            ("", ""),
        ] {
            assert_eq!(substitute(text).as_deref(), Ok(expected), "{text}");
        }
    }

    #[test]
    fn errors_name_the_variable() {
        assert_eq!(
            substitute("${BAR:?say $FOO}").unwrap_err().to_string(),
            "f.yml:2:3: required variable BAR is missing a value: say first"
        );
        assert_eq!(
            substitute("${NO?}").unwrap_err().to_string(),
            "f.yml:2:3: required variable NO is missing a value: set it in the environment or in .env"
        );

        for wrong in [
            "${FOO",
            "${}",
            "${1}",
            "${FOO/a/b}",
            "${FOO:x}",
            "${FOO bar}",
            "${ü}",
            "${FOO:ü}",
        ] {
            assert!(
                substitute(wrong).unwrap_err().to_string().contains("use $"),
                "{wrong}"
            );
        }

        assert!(substitute(&"${A:-".repeat(50)).is_err());
        assert!(
            substitute(&format!("{}{}", "${A:-".repeat(50), "}".repeat(50)))
                .unwrap_err()
                .to_string()
                .contains("more than 16")
        );
    }
}
