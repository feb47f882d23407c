//! Decides what a path leads to as nginx would, for an image that was built from a Dockerfile with nginx.
//!
//! A request goes to the location that matches its path. `try_files`, `index` and `error_page` can send it on with
//! another path, which is matched again. The last location adds its headers.

pub mod format;

use crate::answer::Answer;
use crate::folder::{Entry, Folder};
use format::{Location, Pattern, Reply, Rules, Target};
use regex_lite::Regex;
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::rc::Rc;

/// As in nginx, a request that is sent on more often gets status 500.
const INTERNAL_REDIRECTS_MAX: usize = 10;
/// The statuses that get all headers of their location.
const SUCCESSES: [u16; 10] = [200, 201, 204, 206, 301, 302, 303, 304, 307, 308];

pub struct Locations {
    all: Vec<(Location, Option<Regex>)>,
    own_copies: BTreeSet<String>,
}

pub struct Decision<'a> {
    pub outcome: Outcome<'a>,
    /// The status of an error page.
    pub status: Option<u16>,
    pub location: &'a Location,
    /// The path after all changes.
    pub path: String,
}

pub enum Outcome<'a> {
    File(Rc<Entry>),
    /// The path lacks the slash at the end of a folder.
    Folder,
    Text(u16, &'a str),
    Status(u16),
}

/// What one location does with a request.
enum Step<'a> {
    Done(Outcome<'a>),
    Redirect(Target),
}

impl Locations {
    /// Returns `None` for a site without rules. `variable` returns the value of an environment variable.
    pub fn read(
        root: &Path,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Option<Self>, String> {
        let invalid =
            |error: &dyn std::fmt::Display| format!("cannot read {}: {error}", format::FILE);
        let rules: Rules = match std::fs::read(root.join(format::FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(invalid(&error)),
            Ok(json) => serde_json::from_slice(&json).map_err(|error| invalid(&error))?,
        };

        for (name, value) in &rules.variables {
            if variable(name).as_ref() != Some(value) {
                return Err(format!(
                    "the image was built with another value of the variable {name}: build it again"
                ));
            }
        }

        let mut all = Vec::new();
        for location in rules.locations {
            let expression = match &location.pattern {
                Pattern::Expression(text) => {
                    Some(Regex::new(text).map_err(|error| invalid(&error))?)
                }
                _ => None,
            };
            all.push((location, expression));
        }
        Ok(Some(Self {
            all,
            own_copies: rules.own_copies,
        }))
    }

    /// `path` is decoded, and has no empty parts. Returns `None` if no location matches.
    pub fn decide(
        &self,
        mut path: String,
        folder: &mut Folder,
    ) -> io::Result<Option<Decision<'_>>> {
        let Some(mut location) = self.find(&path) else {
            return Ok(None);
        };
        let (mut status, mut has_failed) = (None, false);

        for count in 0.. {
            let mut step = match count {
                0 if location.is_internal => Step::Done(Outcome::Status(404)),
                ..=INTERNAL_REDIRECTS_MAX => {
                    let files = Files {
                        folder: location.has_files.then_some(&mut *folder),
                        own_copies: &self.own_copies,
                    };
                    step(location, &mut path, files)?
                }
                _ => break,
            };

            // The error of an error page is the answer.
            if let Step::Done(Outcome::Status(error)) = step {
                status = None;
                let page = location.error_pages.iter().find(|page| page.error == error);
                if let Some(page) = page.filter(|_| !has_failed) {
                    (status, has_failed) = (page.status, true);
                    step = Step::Redirect(page.page.clone());
                }
            }

            let next = match step {
                Step::Done(outcome) => {
                    return Ok(Some(Decision {
                        outcome,
                        status,
                        location,
                        path,
                    }));
                }
                Step::Redirect(Target::Path(next)) => {
                    path = next.replace("$uri", &path);
                    self.find(&path)
                }
                Step::Redirect(Target::Named(name)) => self.with(&Pattern::Named(name)),
                Step::Redirect(Target::Status(_)) => None,
            };
            let Some(next) = next else { break };
            location = next;
        }

        Ok(Some(Decision {
            outcome: Outcome::Status(500),
            status: None,
            location,
            path,
        }))
    }

    /// An exact match wins. Then the first expression does, unless the longest prefix is a final one.
    fn find(&self, path: &str) -> Option<&Location> {
        let mut longest: Option<(usize, &Location)> = None;
        for (location, _) in &self.all {
            match &location.pattern {
                Pattern::Exact(exact) if exact == path => return Some(location),
                Pattern::Prefix(prefix) | Pattern::FinalPrefix(prefix)
                    if path.starts_with(prefix)
                        && longest.is_none_or(|(length, _)| prefix.len() > length) =>
                {
                    longest = Some((prefix.len(), location));
                }
                _ => {}
            }
        }

        let longest = longest.map(|(_, location)| location);
        if longest.is_some_and(|it| matches!(it.pattern, Pattern::FinalPrefix(_))) {
            return longest;
        }
        let matches =
            |expression: &Option<Regex>| expression.as_ref().is_some_and(|it| it.is_match(path));
        let first = self.all.iter().find(|(_, expression)| matches(expression));
        first.map(|(location, _)| location).or(longest)
    }

    fn with(&self, pattern: &Pattern) -> Option<&Location> {
        let mut locations = self.all.iter().map(|(location, _)| location);
        locations.find(|location| location.pattern == *pattern)
    }
}

/// A file that `try_files` finds changes the path, but not the location.
fn step<'a>(
    location: &'a Location,
    path: &mut String,
    mut files: Files<'_>,
) -> io::Result<Step<'a>> {
    match &location.reply {
        Some(Reply {
            status,
            text: Some(text),
        }) => return Ok(Step::Done(Outcome::Text(*status, text))),
        Some(Reply { status, text: None }) => return Ok(Step::Done(Outcome::Status(*status))),
        None if location.is_denied => return Ok(Step::Done(Outcome::Status(403))),
        None => {}
    }

    if let Some(fallback) = &location.fallback {
        match (files.first(&location.attempts, path)?, fallback) {
            (Some(found), _) => *path = found,
            (None, Target::Status(status)) => return Ok(Step::Done(Outcome::Status(*status))),
            (None, other) => return Ok(Step::Redirect(other.clone())),
        }
    }

    if !path.ends_with('/') {
        return Ok(Step::Done(match files.file(path)? {
            Some(entry) => Outcome::File(entry),
            None if files.has_folder(path) => Outcome::Folder,
            None => Outcome::Status(404),
        }));
    }

    for name in &location.index {
        if name.starts_with('/') {
            return Ok(Step::Redirect(Target::Path(name.clone())));
        }
        if files.file(&format!("{path}{name}"))?.is_some() {
            return Ok(Step::Redirect(Target::Path(format!("$uri{name}"))));
        }
    }
    let status = if files.has_folder(path) { 403 } else { 404 };
    Ok(Step::Done(Outcome::Status(status)))
}

/// The files of one location.
struct Files<'a> {
    folder: Option<&'a mut Folder>,
    own_copies: &'a BTreeSet<String>,
}

impl Files<'_> {
    /// An attempt that ends with a slash asks for a folder.
    fn first(&mut self, attempts: &[String], path: &str) -> io::Result<Option<String>> {
        for attempt in attempts {
            let candidate = attempt
                .strip_suffix('/')
                .unwrap_or(attempt)
                .replace("$uri", path);
            let exists = match attempt.ends_with('/') {
                true => self.has_folder(&candidate),
                false => self.file(&candidate)?.is_some(),
            };
            if exists {
                return Ok(Some(candidate));
            }
        }
        Ok(None)
    }

    fn file(&mut self, path: &str) -> io::Result<Option<Rc<Entry>>> {
        let is_of_site =
            |name: &String| !format::is_compressed(name) || self.own_copies.contains(name);
        match (
            &mut self.folder,
            crate::url_path::name(path).filter(is_of_site),
        ) {
            (Some(folder), Some(name)) if !path.ends_with('/') => folder.find(&name),
            _ => Ok(None),
        }
    }

    fn has_folder(&self, path: &str) -> bool {
        let name = crate::url_path::name(path);
        (self.folder.as_ref().zip(name)).is_some_and(|(folder, name)| folder.has_folder(&name))
    }
}

/// The headers of the location replace ours with the same names.
pub fn add_headers(location: &Location, answer: &mut Answer) {
    let is_success = SUCCESSES.contains(&answer.status);
    let headers = location
        .headers
        .iter()
        .filter(|header| is_success || header.is_for_errors);
    let expires = location.cache_control.iter().filter(|_| is_success);

    let mut added = Vec::from_iter(expires.map(|value| ("cache-control", value)));
    added.extend(headers.map(|header| (header.name.as_str(), &header.value)));
    (answer.headers)
        .retain(|(ours, _)| ours == "vary" || added.iter().all(|(name, _)| name != ours));
    for (name, value) in added {
        answer
            .headers
            .push((name.to_owned().into(), value.clone().into()));
    }
}
