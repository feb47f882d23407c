//! Translates the configuration to the rules of the server `static`, and finds what those cannot express.
use minicloud_keys::Verdict;
use minicloud_shell::path;

use super::location::{self, Settings};
use super::rules::{Location, Pattern, Rules};
use super::syntax::Directive;
use super::{Configuration, KEYS};
use crate::Findings;
use crate::programs::tree::Tree;

/// The options of `listen` that change nothing for a client.
const HARMLESS_LISTEN: [&str; 6] = [
    "backlog=",
    "default",
    "deferred",
    "http2",
    "ipv6only=",
    "reuseport",
];

pub(crate) struct Site {
    pub port: u16,
    /// The folder of the stage that has the files.
    pub root: String,
    /// The folders in which any location looks for files.
    pub folders: Vec<String>,
    pub rules: Rules,
}

/// Collects the obstacles.
pub(super) struct Judge<'a> {
    findings: &'a mut Findings,
    skip: &'a [String],
}

/// Returns `None` if there is no server.
pub(crate) fn translate(
    configuration: &Configuration,
    tree: &Tree,
    findings: &mut Findings,
    skip: &[String],
) -> Option<Site> {
    let mut judge = Judge { findings, skip };
    judge.check_names(&configuration.directives);

    let http = configuration
        .directives
        .iter()
        .find(|it| it.name == "http")?;
    let mut servers = Vec::from_iter(http.children("server"));
    // The server of the image would only get the requests for unknown hosts, and would bypass the project's rules.
    if servers.len() > 1 {
        servers.retain(|server| !configuration.is_of_image(server));
    }
    let (server, others) = servers.split_first()?;
    for other in others {
        judge.refuse(other, "an image has one server, so give each a service");
    }

    let of_http = Settings::default().within(http, &mut judge);
    let of_server = of_http.within(server, &mut judge);
    let mut found = Vec::new();
    for directive in server.children("location") {
        for nested in directive.children("location") {
            judge.refuse(nested, "move it out of the other location");
        }
        if let Some(pattern) = location::pattern(directive, &mut judge) {
            found.push((directive, pattern, of_server.within(directive, &mut judge)));
        }
    }
    let everything = Pattern::Prefix("/".to_owned());
    if found.iter().all(|(_, pattern, _)| *pattern != everything) {
        found.push((server, everything.clone(), of_server.clone()));
    }

    // Locations often lack a root, and then have that of nginx, which is empty.
    let has_files = |root: &&String| tree.below(root).next().is_some();
    let main = found
        .iter()
        .filter(|(_, pattern, _)| *pattern == everything);
    let mut roots = main.chain(&found).map(|(_, _, settings)| &settings.root);
    let root = roots.clone().find(has_files).or(roots.next())?.clone();

    let folders = Vec::from_iter(found.iter().map(|(_, _, settings)| settings.root.clone()));
    let mut locations = Vec::new();
    for (directive, pattern, settings) in found {
        let is_error_page = matches!(&pattern, Pattern::Exact(page) if page.starts_with("/50"));
        if settings.root != root && has_files(&&settings.root) && !is_error_page {
            let written = format!("root {}", settings.root);
            let obstacle = KEYS.refuse("root", &written, &format!("copy all files below {root}"));
            judge.findings.refuse(&directive.at, &obstacle, skip);
        }
        locations.push(Location {
            pattern,
            has_files: settings.root == root,
            ..settings.location
        });
    }

    // A `return` in the server comes before every location.
    if of_server.location.reply.is_some() {
        locations = vec![Location {
            pattern: everything,
            ..of_server.location
        }];
    }
    Some(Site {
        port: port(server, &mut judge),
        root: path::resolve("/", &root),
        folders,
        rules: Rules {
            locations,
            variables: configuration.variables.clone(),
            ..Rules::default()
        },
    })
}

fn port(server: &Directive, judge: &mut Judge<'_>) -> u16 {
    let mut first = None;
    for listen in server.children("listen") {
        let (address, options) = listen
            .args
            .split_first()
            .map_or(("", &[][..]), |it| (it.0, it.1));
        let any = ["0.0.0.0:", "*:", "[::]:"]
            .iter()
            .find_map(|it| address.strip_prefix(it));
        let is_harmless = |option: &String| HARMLESS_LISTEN.iter().any(|it| option.starts_with(it));

        match any.unwrap_or(address).parse::<u16>() {
            Ok(_) if !options.iter().all(is_harmless) => {
                judge.refuse(listen, "remove its options, and let a route provide TLS");
            }
            Ok(port @ 1..) if *first.get_or_insert(port) == port => {}
            _ if address.contains('$') => judge.refuse(
                listen,
                "set its variable, and keep the file in /etc/nginx/templates",
            ),
            _ => judge.refuse(listen, "use one port, without an address"),
        }
    }
    first.unwrap_or(80)
}

impl Judge<'_> {
    pub(super) fn refuse(&mut self, directive: &Directive, remedy: &str) {
        let obstacle = KEYS.refuse(&directive.name, &directive.to_string(), remedy);
        self.findings.refuse(&directive.at, &obstacle, self.skip);
    }

    /// The block of a directive that is harmless or refused has no effect, and can have another syntax.
    fn check_names(&mut self, directives: &[Directive]) {
        for directive in directives {
            match KEYS.check(&directive.name) {
                Err(obstacle) => self.findings.refuse(&directive.at, &obstacle, self.skip),
                Ok(()) if KEYS.verdict(&directive.name) == Verdict::Honoured => {
                    self.check_names(&directive.block);
                }
                Ok(()) => {}
            }
        }
    }
}
