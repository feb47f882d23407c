//! The directives that decide the answer to a request, and how a block inherits them from the block around it.
use minicloud_shell::path;

use super::rules::{ErrorPage, Header, Location, Pattern, Reply, Target};
use super::site::Judge;
use super::syntax::Directive;

const NO_VARIABLES: &str = "write the value without variables";
/// The node sets these itself.
const HEADERS_OF_NODE: [&str; 8] = [
    "connection",
    "content-length",
    "host",
    "keep-alive",
    "proxy-connection",
    "te",
    "transfer-encoding",
    "upgrade",
];
const DAY_SECONDS: u64 = 86_400;

#[derive(Clone)]
pub(super) struct Settings {
    pub root: String,
    pub location: Location,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            root: "/etc/nginx/html".to_owned(),
            location: Location {
                index: vec!["index.html".to_owned()],
                reply_type: "text/plain".to_owned(),
                ..Location::default()
            },
        }
    }
}

impl Settings {
    /// The settings inside a block. If it has any directive of a list, it inherits none of that list.
    pub(super) fn within(&self, block: &Directive, judge: &mut Judge<'_>) -> Settings {
        let mut inner = self.clone();
        let (location, has) = (&mut inner.location, |name| {
            block.children(name).next().is_some()
        });
        location.attempts.clear();
        location.fallback = None;
        if has("add_header") {
            location.headers.clear();
        }
        if has("error_page") {
            location.error_pages.clear();
        }
        if has("index") {
            location.index.clear();
        }

        // The first rule that matches a client decides.
        let mut access = block
            .block
            .iter()
            .filter(|it| it.name == "allow" || it.name == "deny");
        if let Some(rule) = access.find(|rule| rule.args == ["all"]) {
            location.is_denied = rule.name == "deny";
        }

        for directive in &block.block {
            if let Err(remedy) = inner.apply(directive) {
                judge.refuse(directive, remedy);
            }
        }
        inner
    }

    /// The error is the remedy.
    fn apply(&mut self, directive: &Directive) -> Result<(), &'static str> {
        let (location, args) = (&mut self.location, directive.args());
        let has_variable = args.iter().any(|arg| arg.contains('$'));
        match (directive.name.as_str(), &args[..]) {
            ("try_files", [attempts @ .., last]) if !attempts.is_empty() => {
                location.attempts = attempts
                    .iter()
                    .map(|it| uri(it))
                    .collect::<Result<_, _>>()?;
                location.fallback = Some(target(last)?);
            }
            ("root" | "index" | "add_header" | "expires" | "return" | "error_page", _)
                if has_variable =>
            {
                return Err(NO_VARIABLES);
            }
            ("root", [folder]) => self.root = path::resolve("/etc/nginx", folder),
            ("index", names) => location
                .index
                .extend(names.iter().map(|name| (*name).to_owned())),
            ("add_header", [name, value, always @ ..]) if matches!(always, [] | ["always"]) => {
                location.headers.extend(header(name, value, always)?);
            }
            ("expires", [time]) => location.cache_control = expires(time)?,
            ("default_type", [name]) => location.reply_type = (*name).to_owned(),
            ("error_page", [codes @ .., page]) => {
                location.error_pages.extend(error_pages(codes, page)?)
            }
            ("return", [code, text @ ..]) if text.len() < 2 => {
                let reply = reply(code, text.first().copied())?;
                location.reply.get_or_insert(reply);
            }
            ("internal", []) => location.is_internal = true,
            ("allow" | "deny", ["all"]) | ("autoindex", ["off"]) => {}
            ("allow" | "deny", _) => return Err("give the route the option allow="),
            ("autoindex", _) => return Err("add an index.html to each folder"),
            ("charset", [name]) if name.eq_ignore_ascii_case("utf-8") || *name == "off" => {}
            ("charset", _) => return Err("save the files as UTF-8"),
            (
                "add_header" | "default_type" | "error_page" | "expires" | "include" | "internal"
                | "return" | "root" | "try_files",
                _,
            ) => return Err("correct its arguments"),
            _ => {}
        }
        Ok(())
    }
}

pub(super) fn pattern(location: &Directive, judge: &mut Judge<'_>) -> Option<Pattern> {
    // The modifier needs no blank after it.
    let written = location.args.concat();
    let after = |modifier: &str| written.strip_prefix(modifier).map(str::to_owned);

    let expression = after("~*").map(|it| format!("(?i){it}")).or(after("~"));
    if let Some(expression) = expression {
        if regex_lite::Regex::new(&expression).is_err() {
            judge.refuse(
                location,
                "write the expression without lookaround and backreferences",
            );
            return None;
        }
        return Some(Pattern::Expression(expression));
    }
    let special = (after("=").map(Pattern::Exact))
        .or(after("^~").map(Pattern::FinalPrefix))
        .or(after("@").map(Pattern::Named));
    Some(special.unwrap_or(Pattern::Prefix(written)))
}

/// A path in which only `$uri` varies. The query makes no difference for a file.
fn uri(written: &str) -> Result<String, &'static str> {
    let path = written.replace("$is_args", "?").replace("${uri}", "$uri");
    let path = path.split('?').next().unwrap_or_default();
    match path.replace("$uri", "").contains('$') {
        true => Err("use no other variable than $uri"),
        false => Ok(path.to_owned()),
    }
}

fn target(written: &str) -> Result<Target, &'static str> {
    match (written.strip_prefix('='), written.strip_prefix('@')) {
        (Some(code), _) => status(code).map(Target::Status),
        (_, Some(name)) => Ok(Target::Named(name.to_owned())),
        _ if written.starts_with(['/', '$']) => uri(written).map(Target::Path),
        _ => Err("name a path that begins with a slash"),
    }
}

fn status(code: &str) -> Result<u16, &'static str> {
    match code.parse() {
        // 444 closes the connection.
        Ok(status @ 200..=599) if status != 444 => Ok(status),
        _ => Err("use a status of HTTP, such as 404"),
    }
}

fn header(name: &str, value: &str, always: &[&str]) -> Result<Option<Header>, &'static str> {
    let name = name.to_ascii_lowercase();
    let is_token = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if name.is_empty() || !name.chars().all(is_token) || value.contains(char::is_control) {
        return Err("write a valid header in one line");
    }
    if HEADERS_OF_NODE.contains(&name.as_str()) {
        return Err("remove it, because the node sets this header");
    }

    Ok((!value.is_empty()).then(|| Header {
        name,
        value: value.trim().to_owned(),
        is_for_errors: !always.is_empty(),
    }))
}

/// Returns the value of `Cache-Control`.
fn expires(time: &str) -> Result<Option<String>, &'static str> {
    let seconds = match time {
        "off" => return Ok(None),
        "max" => 3650 * DAY_SECONDS,
        _ if time == "epoch" || time.starts_with('-') => return Ok(Some("no-cache".to_owned())),
        _ => seconds(time.trim_start_matches('+')).ok_or("use a duration such as 30d")?,
    };
    Ok(Some(format!("max-age={seconds}")))
}

fn seconds(time: &str) -> Option<u64> {
    let mut total: u64 = 0;
    for part in time.split_inclusive(char::is_alphabetic) {
        let number = part.trim_end_matches(char::is_alphabetic);
        let unit = match &part[number.len()..] {
            "" | "s" => 1,
            "m" => 60,
            "h" => 3600,
            "d" => DAY_SECONDS,
            "w" => 7 * DAY_SECONDS,
            "M" => 30 * DAY_SECONDS,
            "y" => 365 * DAY_SECONDS,
            _ => return None,
        };
        total = total.checked_add(number.trim().parse::<u64>().ok()?.checked_mul(unit)?)?;
    }
    Some(total)
}

fn error_pages(codes: &[&str], page: &str) -> Result<Vec<ErrorPage>, &'static str> {
    let (codes, replacement) = match codes {
        [codes @ .., last] if let Some(replacement) = last.strip_prefix('=') => {
            (codes, Some(replacement))
        }
        _ => (codes, None),
    };

    let mut pages = Vec::new();
    for code in codes {
        pages.push(ErrorPage {
            error: status(code)?,
            status: match replacement {
                None => Some(status(code)?),
                Some("") => None,
                Some(other) => Some(status(other)?),
            },
            page: target(page)?,
        });
    }
    Ok(pages)
}

fn reply(code: &str, text: Option<&str>) -> Result<Reply, &'static str> {
    let (status, text) = match text {
        None if code.starts_with("http") => (302, Some(code)),
        _ => (status(code)?, text),
    };
    if (300..400).contains(&status) && text.is_some_and(|url| url.contains(char::is_control)) {
        return Err("write the address in one line");
    }
    Ok(Reply {
        status,
        text: text.map(str::to_owned),
    })
}
