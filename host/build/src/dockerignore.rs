//! Reads `.dockerignore` with the rules of Docker.
//!
//! A pattern is relative to the folder of the file, and matches a path or one of its parents. The last line that
//! matches decides, so an exception can bring back a file of an ignored folder. Both differ from `.gitignore`.
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, anyhow, bail};
use minicloud_node_base::text_file;
use regex::Regex;

pub(crate) const FILE: &str = ".dockerignore";
/// Docker prefers this file if it builds the `Dockerfile`.
const FILE_OF_DOCKERFILE: &str = "Dockerfile.dockerignore";

/// The lists of one folder. A path is ignored if one of them says so.
#[derive(Clone, Default)]
pub(crate) struct Dockerignore {
    lists: Vec<Vec<Rule>>,
}

#[derive(Clone)]
pub(crate) struct Rule {
    /// Without `!`, `.`, `..` and outer slashes.
    pub pattern: String,
    pub is_exception: bool,
    regex: Regex,
}

impl Dockerignore {
    pub(crate) fn read(folder: &Path) -> anyhow::Result<Dockerignore> {
        let mut all = Dockerignore::default();
        for name in [FILE, FILE_OF_DOCKERFILE] {
            all.add(&folder.join(name))?;
        }
        Ok(all)
    }

    /// Adds the list in a file, if that exists.
    pub(crate) fn add(&mut self, path: &Path) -> anyhow::Result<()> {
        let text = match text_file::read(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            other => other.with_context(|| path.display().to_string())?,
        };

        let mut rules = Vec::new();
        for (line, number) in text.lines().zip(1..) {
            let rule = Rule::parse(line);
            rules.extend(rule.with_context(|| format!("{}:{number}", path.display()))?);
        }
        self.lists.push(rules);
        Ok(())
    }

    pub(crate) fn ignores(&self, path: &Path) -> bool {
        self.lists.iter().any(|rules| {
            let last = rules.iter().rfind(|rule| rule.depth(path).is_some());
            last.is_some_and(|rule| !rule.is_exception)
        })
    }

    /// Whether a folder can have a file that is not ignored.
    pub(crate) fn enters(&self, folder: &Path) -> bool {
        !self.ignores(folder) || self.exceptions().any(|rule| rule.may_match_inside(folder))
    }

    /// Whether an exception has exactly this path, without wildcards.
    pub(crate) fn asks_for(&self, path: &Path) -> bool {
        let mut patterns = self.exceptions().map(|rule| Path::new(&rule.pattern));
        patterns.any(|pattern| pattern == path)
    }

    pub(crate) fn exceptions(&self) -> impl Iterator<Item = &Rule> {
        self.lists.iter().flatten().filter(|rule| rule.is_exception)
    }

    pub(crate) fn retain(&mut self, is_kept: impl Fn(&Rule) -> bool) {
        for rules in &mut self.lists {
            rules.retain(&is_kept);
        }
    }
}

impl Rule {
    /// Returns `None` for a comment or an empty line.
    pub(crate) fn parse(line: &str) -> anyhow::Result<Option<Rule>> {
        let text = line.trim();
        if line.starts_with('#') || text.is_empty() {
            return Ok(None);
        }
        if text == "!" {
            bail!("invalid pattern '!': add the path that it should keep");
        }

        let exception = text.strip_prefix('!');
        let pattern = clean(exception.unwrap_or(text).trim());
        let regex = expression(&pattern).and_then(|text| Regex::new(&text).ok());
        let regex = regex.ok_or_else(|| {
            anyhow!("invalid pattern '{text}': check its brackets and backslashes")
        })?;
        Ok(Some(Rule {
            pattern,
            is_exception: exception.is_some(),
            regex,
        }))
    }

    /// The number of names in the shortest beginning of `path` that matches, if there is one.
    pub(crate) fn depth(&self, path: &Path) -> Option<usize> {
        let path = path.to_string_lossy();
        let ends = path.match_indices('/').map(|(end, _)| end);
        let mut beginnings = ends.chain([path.len()]).map(|end| &path[..end]);
        let index = beginnings.position(|beginning| self.regex.is_match(beginning))?;
        Some(index + 1)
    }

    fn may_match_inside(&self, folder: &Path) -> bool {
        let literal = self.pattern.split(['*', '?', '[', '\\']).next();
        let literal = literal.unwrap_or_default();
        let folder = format!("{}/", folder.display());
        literal.starts_with(&folder) || folder.starts_with(literal)
    }
}

fn clean(pattern: &str) -> String {
    let mut names = Vec::new();
    for name in pattern.split('/') {
        match name {
            "" | "." => {}
            ".." if names.last().is_some_and(|last| *last != "..") => drop(names.pop()),
            ".." if pattern.starts_with('/') => {}
            _ => names.push(name),
        }
    }
    names.join("/")
}

/// Returns `None` if a bracket or an escape is not complete.
fn expression(pattern: &str) -> Option<String> {
    let literal = |c: char| regex::escape(c.encode_utf8(&mut [0; 4]));

    // Before plain text, as in `**.log`, the stars also match a part of a name.
    if let Some(end) = pattern.strip_prefix("**")
        && !end.starts_with('/')
        && !end.contains(['*', '?', '[', ']', '\\'])
    {
        return Some(format!("(?s)^.*{}$", regex::escape(end)));
    }

    let mut text = String::from("(?s)^");
    let mut chars = pattern.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '*' if chars.next_if_eq(&'*').is_some() => {
                chars.next_if_eq(&'/');
                text += chars.peek().map_or(".*", |_| "(?:.*/)?");
            }
            '*' => text += "[^/]*",
            '?' => text += "[^/]",
            '\\' => text += &literal(chars.next()?),
            '[' => {
                text.push('[');
                text.extend(chars.next_if_eq(&'^'));
                loop {
                    match chars.next()? {
                        ']' => break,
                        '-' => text.push('-'),
                        '\\' => text += &literal(chars.next()?),
                        other => text += &literal(other),
                    }
                }
                text.push(']');
            }
            other => text += &literal(other),
        }
    }
    Some(text + "$")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: impl AsRef<[u8]>) -> anyhow::Result<Dockerignore> {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE), text).unwrap();
        Dockerignore::read(folder.path())
    }

    #[test]
    fn patterns_mean_what_they_mean_in_docker() {
        for (lines, ignored, kept) in [
            ("vendor", "vendor vendor/a/b", "js/vendor/a vendors"),
            ("  /a/./x/../b/ ", "a/b a/b/c", "a/x/b b"),
            ("*.md", "a.md .md a.md/b", "docs/a.md"),
            ("*/tmp?", "a/tmp1 a/tmpé/b", "tmp1 a/b/tmp1 a/tmp"),
            ("**/*.log", "a.log a/b/c.log", "a.logs"),
            ("**.log", "a.log a/b.log", "alog"),
            ("a/**/z", "a/z a/b/c/z", "a/bz"),
            ("a/**", "a/b a/b/c", "a ab"),
            ("x[0-9][^a]", "x1b", "x1a xab"),
            ("[!a]", "! a", "b"),
            ("{a,b}+\n\\*", "{a,b}+ *", "a b"),
            ("#a\n #b\n.", "#b", "#a c"),
            (
                "*\n! css\ncss/*.map",
                "a css/a.map",
                "css/a.css css/b/a.map",
            ),
            ("!a\na", "a", "b"),
        ] {
            let list = read(lines).unwrap();
            for (paths, expected) in [(ignored, true), (kept, false)] {
                for path in paths.split(' ') {
                    assert_eq!(list.ignores(Path::new(path)), expected, "{lines}: {path}");
                }
            }
        }
    }

    #[test]
    fn the_file_can_come_from_any_editor() {
        for file in text_file::as_editors_save("a\n!a/b\n") {
            let list = read(&file).unwrap();
            let ignored = ["a/b", "a/c"].map(|path| list.ignores(Path::new(path)));
            assert_eq!(ignored, [false, true], "{file:?}");
        }
    }

    #[test]
    fn an_invalid_pattern_is_reported_with_its_line() {
        for pattern in ["!", "[a", "a\\", "[]", "[z-a]"] {
            let error = format!("{:#}", read(format!("a\n{pattern}")).err().unwrap());
            assert!(error.contains(":2: invalid pattern"), "{error}");
        }
    }
}
