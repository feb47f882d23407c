//! Parses the rule of a Traefik router, such as ``Host(`a.example`) && PathPrefix(`/api`)``.
//!
//! The syntax is that of Traefik 2 and 3. A part that routes cannot express counts as matching all
//! requests, so the result also says which requests an unsupported rule may concern.
use minicloud_core::limits::ROUTES_PER_SERVICE_MAX;

use super::scope::Scope;

/// The maximum depth of parentheses and negations.
const DEPTH_MAX: usize = 16;
/// The maximum length of a rule.
const BYTES_MAX: usize = 16 << 10;
const INVALID: &str = "its rule is invalid";
const TOO_COMPLEX: &str = "its rule is too complex";

pub(super) struct Rule {
    /// Every request that matches the rule is in one of these scopes.
    pub scopes: Vec<Scope>,
    /// Why the scopes contain other requests too.
    pub problem: Option<String>,
}

struct Parser<'a> {
    rest: &'a str,
    problem: Option<String>,
}

type Parsed<T> = Result<T, &'static str>;

impl Rule {
    pub(super) fn parse(text: &str) -> Rule {
        let mut parser = Parser {
            rest: text,
            problem: None,
        };
        let parsed = if text.len() > BYTES_MAX {
            Err(TOO_COMPLEX)
        } else {
            parser.alternatives(0)
        };
        match parsed {
            Ok(scopes) if parser.rest.trim().is_empty() => Rule {
                scopes,
                problem: parser.problem,
            },
            other => Rule {
                scopes: vec![Scope::ALL],
                problem: Some(other.err().unwrap_or(INVALID).to_owned()),
            },
        }
    }
}

impl<'a> Parser<'a> {
    /// Parses `a || b`.
    fn alternatives(&mut self, depth: usize) -> Parsed<Vec<Scope>> {
        let mut scopes = self.conditions(depth)?;
        while self.accept("||") {
            scopes.extend(self.conditions(depth)?);
            check_count(scopes.len())?;
        }
        Ok(scopes)
    }

    /// Parses `a && b`.
    fn conditions(&mut self, depth: usize) -> Parsed<Vec<Scope>> {
        let mut scopes = self.operand(depth)?;
        while self.accept("&&") {
            let others = self.operand(depth)?;
            check_count(scopes.len() * others.len())?;

            for scope in std::mem::take(&mut scopes) {
                scopes.extend(others.iter().filter_map(|other| scope.intersection(other)));
            }
        }
        Ok(scopes)
    }

    fn operand(&mut self, depth: usize) -> Parsed<Vec<Scope>> {
        if depth > DEPTH_MAX {
            return Err(TOO_COMPLEX);
        }

        if self.accept("!") {
            self.note_unsupported("!");
            self.operand(depth + 1)?;
            Ok(vec![Scope::ALL])
        } else if self.accept("(") {
            let scopes = self.alternatives(depth + 1)?;
            self.accept(")").then_some(scopes).ok_or(INVALID)
        } else {
            self.matcher()
        }
    }

    /// Parses ``Name(`a`, `b`)``. Only Traefik 2 allows several values.
    fn matcher(&mut self) -> Parsed<Vec<Scope>> {
        let name = self.until('(')?.trim();
        if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphabetic()) {
            return Err(INVALID);
        }

        let mut scopes = Vec::new();
        while scopes.is_empty() || self.accept(",") {
            let value = self.string()?;
            scopes.push(self.scope(name, value));
            check_count(scopes.len())?;
        }
        self.accept(")").then_some(scopes).ok_or(INVALID)
    }

    fn scope(&mut self, matcher: &str, value: &str) -> Scope {
        if value.contains(['{', '*', '\\', '%']) {
            self.note_unsupported(&format!("{matcher}(`{value}`)"));
            return Scope::ALL;
        }

        match matcher.to_ascii_lowercase().as_str() {
            "host" | "hostheader" => Scope::of_host(value),
            "pathprefix" => Scope::of_prefix(value),
            "path" => {
                self.note_unsupported(matcher);
                Scope::of_prefix(value)
            }
            _ => {
                self.note_unsupported(matcher);
                Scope::ALL
            }
        }
    }

    fn string(&mut self) -> Parsed<&'a str> {
        if self.accept("`") {
            self.until('`')
        } else if self.accept("\"") {
            self.until('"')
        } else {
            Err(INVALID)
        }
    }

    /// Returns the text before `end`, and continues after it.
    fn until(&mut self, end: char) -> Parsed<&'a str> {
        let (text, rest) = self.rest.split_once(end).ok_or(INVALID)?;
        self.rest = rest;
        Ok(text)
    }

    /// Skips the token if it comes next.
    fn accept(&mut self, token: &str) -> bool {
        let rest = self.rest.trim_start().strip_prefix(token);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn note_unsupported(&mut self, part: &str) {
        self.problem
            .get_or_insert_with(|| format!("'{part}' in its rule is not supported"));
    }
}

fn check_count(scopes: usize) -> Parsed<()> {
    if scopes > ROUTES_PER_SERVICE_MAX {
        return Err(TOO_COMPLEX);
    }
    Ok(())
}
