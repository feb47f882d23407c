//! Health checks. The node checks a task from outside, so the common test commands are
//! translated to requests that the node makes itself.
mod http;
mod shell;

use std::collections::BTreeMap;

use minicloud_keys::Obstacle;

use crate::interpolate::{Unset, Variables};
use crate::limits::Budget;
use crate::model::{At, HealthModel, Test};
use crate::place::{Error, Place, Result};

/// A longer test is not one of the commands that have a translation.
const TEST_BYTES_MAX: usize = 16 << 10;
/// Options of `redis-cli` that take the next word as their value.
const REDIS_OPTIONS: &[&str] = &["-h", "-p", "-a", "--user", "--pass", "-n"];

/// How the node checks whether a task is healthy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    pub probe: Probe,
    pub interval_ms: Option<u64>,
    pub timeout_ms: Option<u64>,
    pub retries: Option<u32>,
    pub start_period_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Probe {
    /// An HTTP request that must succeed. `port` is `None` for the port that the HTTP component is
    /// served at.
    Http {
        port: Option<u16>,
        path: String,
        headers: BTreeMap<String, String>,
    },
    /// A connection that the task must accept.
    Tcp { port: u16 },
}

/// Translates a health check. Returns `None` if the file disables it, or has no test.
///
/// `env` has the variables of the task, which a test for a shell can use.
pub(crate) fn health(
    model: &At<HealthModel>,
    env: &BTreeMap<String, String>,
    skip: &[String],
    budget: &Budget,
) -> Result<Option<Health>> {
    let model = &model.value;
    let Some(test) = model.test.as_ref().filter(|_| !model.disable) else {
        return Ok(None);
    };

    let unsupported = || {
        let shown = match &test.value {
            Test::Shell(text) => text.clone(),
            Test::List(words) => words.join(" "),
        };
        let message = format!(
            "unsupported health check '{shown}': the node checks a task from outside; use a check that minicloud performs itself: curl -f http://localhost/PATH, wget --spider http://localhost/PATH, nc -z localhost PORT or redis-cli ping"
        );
        Error::at(&test.at, message)
    };

    let shell = |text: &str| {
        let words = Some(text)
            .filter(|text| text.len() <= TEST_BYTES_MAX)
            .and_then(shell::command);
        let words = words.ok_or_else(unsupported)?.into_iter();
        Ok(words
            .map(|word| expand(word, env, budget, &test.at))
            .collect::<Vec<_>>())
    };

    let words = match &test.value {
        Test::Shell(text) => shell(text)?,
        Test::List(list) => match list.split_first() {
            None => return Ok(None),
            Some((first, _)) if first == "NONE" => return Ok(None),
            Some((first, rest)) if first == "CMD-SHELL" => shell(&rest.join(" "))?,
            Some((first, rest)) if first == "CMD" => rest.to_vec(),
            Some(_) => {
                return Err(Error::at(
                    &test.at,
                    "a health check test that is a list must start with CMD, CMD-SHELL or NONE",
                ));
            }
        },
    };

    let words = match &words[..] {
        [program, option, text]
            if matches!(file_name(program), "sh" | "bash" | "ash") && option == "-c" =>
        {
            shell(text)?
        }
        _ => words,
    };
    let words: Vec<&str> = words.iter().map(String::as_str).collect();

    // Projects turn their check off with such a test, because a variable cannot set `disable`.
    if let ["true" | "/bin/true" | "/usr/bin/true" | ":"] | ["exit", "0"] = words[..] {
        return Ok(None);
    }

    let mut refused = Vec::new();
    let probe = probe(&words, &mut refused).ok_or_else(unsupported)?;
    if let Some(obstacle) = refused.iter().find(|it| !it.is_skipped(skip)) {
        return Err(Error::at(
            &test.at,
            format!("in the health check, {obstacle}"),
        ));
    }

    // As in Docker, 0 stands for the default.
    Ok(Some(Health {
        probe,
        interval_ms: model
            .interval
            .map(|interval| interval.0)
            .filter(|ms| *ms > 0),
        timeout_ms: model.timeout.map(|timeout| timeout.0).filter(|ms| *ms > 0),
        retries: model.retries.filter(|retries| *retries > 0),
        start_period_ms: model.start_period.map(|period| period.0),
    }))
}

/// Replaces the variables in a word, as in `localhost:$PORT`. If one is not set, the word stays as it is.
fn expand(word: String, env: &BTreeMap<String, String>, budget: &Budget, at: &Place) -> String {
    let mut unset = Unset::default();
    let mut variables = Variables {
        lookup: &|name| match name {
            "HOSTNAME" => Some("localhost".to_owned()),
            name => env.get(name).cloned(),
        },
        unset: &mut unset,
        budget,
    };

    match variables.substitute(&word, at) {
        Ok(expanded) if unset.warnings.is_empty() => expanded,
        _ => word,
    }
}

fn file_name(program: &str) -> &str {
    program.rsplit('/').next().unwrap_or(program)
}

/// Translates a command to the request that it makes. Adds the options that this request lacks to `refused`.
fn probe(mut words: &[&str], refused: &mut Vec<Obstacle>) -> Option<Probe> {
    while let ["timeout", _, rest @ ..] | ["exec" | "busybox" | "/bin/busybox", rest @ ..] = words {
        words = rest;
    }

    let (program, rest) = words.split_first()?;
    match file_name(program) {
        "curl" => http::CURL.probe(rest, refused),
        "wget" => http::WGET.probe(rest, refused),
        "nc" | "ncat" | "netcat" => tcp(rest),
        "redis-cli" | "valkey-cli" => redis(rest),
        name if name.starts_with("python") => python(rest),
        "pg_isready" => {
            let port = port_option(rest, &["-p", "--port"], 5432)?;
            Some(Probe::Tcp { port })
        }
        _ => None,
    }
}

/// The words that are neither options nor the values of `options_with_value`.
fn arguments<'a>(words: &[&'a str], options_with_value: &[&str]) -> Vec<&'a str> {
    let mut arguments = Vec::new();
    let mut words = words.iter();
    while let Some(word) = words.next() {
        if options_with_value.contains(word) {
            words.next();
        } else if !word.starts_with('-') {
            arguments.push(*word);
        }
    }
    arguments
}

/// The value of an option that has one of `names`.
fn option<'a>(words: &[&'a str], names: &[&str]) -> Option<&'a str> {
    let at = words.iter().position(|word| names.contains(word))?;
    words.get(at + 1).copied()
}

/// The port that an option sets, or `default` without the option. `None`: the value is not a port.
fn port_option(words: &[&str], names: &[&str], default: u16) -> Option<u16> {
    match option(words, names) {
        Some(port) => port.parse().ok(),
        None => Some(default),
    }
}

fn is_localhost(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || matches!(
            host,
            "127.0.0.1" | "0.0.0.0" | "[::1]" | "::1" | "[::]" | "$HOSTNAME" | "${HOSTNAME}"
        )
}

fn tcp(words: &[&str]) -> Option<Probe> {
    let is_udp = words
        .iter()
        .any(|word| word.starts_with('-') && word.contains('u'));
    match arguments(words, &["-w", "-i"]).as_slice() {
        [host, port] if is_localhost(host) && !is_udp => Some(Probe::Tcp {
            port: valid_port(port)?,
        }),
        _ => None,
    }
}

fn redis(words: &[&str]) -> Option<Probe> {
    let is_local = option(words, &["-h"]).is_none_or(is_localhost);
    let is_ping = arguments(words, REDIS_OPTIONS)
        .iter()
        .any(|word| word.eq_ignore_ascii_case("ping"));
    if !is_local || !is_ping {
        return None;
    }

    let port = port_option(words, &["-p"], 6379)?;
    Some(Probe::Tcp { port })
}

/// Images without curl check themselves with a line of Python. Only these lines fail for an error status.
fn python(words: &[&str]) -> Option<Probe> {
    let ["-c", code] = words else {
        return None;
    };
    let mut urls = code
        .split(['"', '\''])
        .filter(|text| text.starts_with("http://"));
    let url = urls.next().filter(|_| urls.next().is_none())?;
    let checks_status = code.contains("urlopen(") || code.contains(".raise_for_status()");
    let is_plain = ["headers", "add_header", "data=", "auth=", "post(", " in "]
        .iter()
        .all(|it| !code.contains(it));
    http::CURL
        .probe(&["-f", url], &mut Vec::new())
        .filter(|_| checks_status && is_plain)
}

fn valid_port(text: &str) -> Option<u16> {
    text.parse().ok().filter(|port| *port > 0)
}

#[cfg(test)]
mod tests;
