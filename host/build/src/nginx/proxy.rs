//! Finds the routes that replace nginx as a proxy. They are advice for the user, and nothing applies them.
use super::syntax::{Directive, parse};
use crate::proxy::{Proxy, Upstream};

/// These change what a client may see or gets, and a route does not replace them by itself.
const ESSENTIAL: [&str; 9] = [
    "alias",
    "allow",
    "auth_basic",
    "auth_request",
    "deny",
    "fastcgi_pass",
    "return",
    "rewrite",
    "ssl_certificate",
];

/// A directive, and the location around it.
type Placed<'a> = (&'a Directive, Option<&'a Directive>);

impl Proxy {
    /// A text with a mistake gives no routes.
    pub fn of_nginx(configuration: &str) -> Proxy {
        of(&parse("", configuration).unwrap_or_default())
    }
}

pub(crate) fn of(directives: &[Directive]) -> Proxy {
    let mut all = Vec::new();
    flatten(directives, None, &mut all);
    let named = |name: &'static str| all.iter().map(|it| it.0).filter(move |it| it.name == name);
    let host =
        named("server_name").find_map(|it| it.args.first().filter(|name| name.contains('.')));

    let mut proxy = Proxy::default();
    for (directive, location) in &all {
        let url = match (directive.name.as_str(), &directive.args[..]) {
            ("proxy_pass" | "uwsgi_pass", [url]) => url,
            (name, _) if ESSENTIAL.contains(&name) => {
                proxy.add_essential(name);
                continue;
            }
            _ => continue,
        };
        let path = match location.map(Directive::args).as_deref() {
            None => "",
            Some([path] | ["^~", path]) if path.starts_with('/') => path.trim_end_matches('/'),
            Some(_) => {
                proxy.add_essential("a location that is no prefix");
                continue;
            }
        };

        let address = url.rsplit("://").next().unwrap_or(url);
        let (address, replacement) = match address.split_once('/') {
            Some((address, rest)) => (address, Some(rest.trim_end_matches('/'))),
            None => (address, None),
        };
        if replacement.is_some_and(|it| !it.is_empty() && it != path.trim_start_matches('/')) {
            proxy.add_essential("proxy_pass with another path");
        }

        let group = named("upstream").find(|it| it.args == [address]);
        let servers = group.into_iter().flat_map(|it| it.children("server"));
        let mut addresses =
            Vec::from_iter(servers.filter_map(|it| Some(it.args.first()?.as_str())));
        if addresses.is_empty() {
            addresses.push(address);
        }
        for address in addresses {
            proxy.add_route(&Upstream {
                host: host.map_or("HOST", String::as_str),
                path,
                address,
                strip: if replacement == Some("") { path } else { "" },
            });
        }
    }
    proxy
}

fn flatten<'a>(
    directives: &'a [Directive],
    location: Option<&'a Directive>,
    all: &mut Vec<Placed<'a>>,
) {
    for directive in directives {
        all.push((directive, location));
        let inner = (directive.name == "location").then_some(directive);
        flatten(&directive.block, inner.or(location), all);
    }
}
