//! The patterns of the shell.
use regex_lite::{Regex, escape};

/// An expanded word. It remembers which characters were quoted, because those match only themselves.
#[derive(Clone, Default)]
pub(crate) struct Field(pub Vec<(char, bool)>);

impl Field {
    pub(crate) fn of(text: &str, is_quoted: bool) -> Field {
        Field(text.chars().map(|c| (c, is_quoted)).collect())
    }

    pub(crate) fn text(&self) -> String {
        self.0.iter().map(|(c, _)| c).collect()
    }

    pub(crate) fn has_wildcard(&self) -> bool {
        let has = |wanted| self.0.contains(&(wanted, false));
        has('*') || has('?') || has('[') && has(']')
    }

    pub(crate) fn matches(&self, text: &str) -> bool {
        self.whole().is_some_and(|regex| regex.is_match(text))
    }

    /// The pattern as a regular expression for a whole text.
    pub(crate) fn whole(&self) -> Option<Regex> {
        Regex::new(&format!("(?s)^{}$", self.expression())).ok()
    }

    /// The pattern as a regular expression.
    pub(crate) fn expression(&self) -> String {
        let (mut expression, mut rest) = (String::new(), &self.0[..]);
        while let Some((first, after)) = rest.split_first() {
            rest = after;
            match first {
                ('*', false) => expression.push_str(".*"),
                ('?', false) => expression.push('.'),
                ('[', false) if let Some(end) = class_end(rest) => {
                    let class = Field(rest[..end].to_vec()).text().replace('\\', r"\\");
                    let (negation, class) = match class.strip_prefix(['!', '^']) {
                        Some(class) => ("^", class),
                        None => ("", class.as_str()),
                    };
                    expression.push_str(&format!("[{negation}{class}]"));
                    rest = &rest[end + 1..];
                }
                (c, _) => expression.push_str(&escape(&c.to_string())),
            }
        }
        expression
    }

    /// The field as the operand of `=~`.
    pub(crate) fn regex(&self) -> Option<Regex> {
        let part = |(c, is_quoted): &(char, bool)| match is_quoted {
            true => escape(&c.to_string()),
            false => c.to_string(),
        };
        Regex::new(&String::from_iter(self.0.iter().map(part))).ok()
    }
}

/// The position of the `]` that closes a class. One that closes a name such as `[:digit:]` does not count.
fn class_end(rest: &[(char, bool)]) -> Option<usize> {
    (1..rest.len()).find(|&index| {
        let is_of_name = rest[index - 1].0 == ':' && rest[..index].contains(&('[', false));
        rest[index].0 == ']' && !is_of_name
    })
}
