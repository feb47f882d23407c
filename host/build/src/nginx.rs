//! Reads the configuration of nginx, as far as `static` or routes can replace it.
use crate::proxy::{Proxy, Upstream};

/// These change what a client may see or gets, and `static` has nothing like them.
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
/// These only structure the file, or are understood.
const UNDERSTOOD: [&str; 11] = [
    "events",
    "http",
    "include",
    "index",
    "listen",
    "location",
    "root",
    "server",
    "server_name",
    "try_files",
    "upstream",
];

#[derive(Debug, Default)]
pub struct Nginx {
    pub port: Option<u16>,
    pub roots: Vec<String>,
    /// Whether unknown paths get `index.html`.
    pub has_fallback: bool,
    pub proxy: Proxy,
    pub others: Vec<String>,
}

/// The words of a directive, and those of the blocks around it.
struct Directive<'a> {
    words: Vec<&'a str>,
    blocks: Vec<Vec<&'a str>>,
}

impl Nginx {
    pub fn read(text: &str) -> Nginx {
        let (mut nginx, all) = (Nginx::default(), directives(text));
        let find = |name: &str, block: Option<&[&str]>| {
            let fits = |it: &&Directive| {
                block.is_none_or(|block| it.blocks.last().is_some_and(|last| last == block))
            };
            all.iter()
                .filter(fits)
                .find(|it| it.words[0] == name && it.words.len() > 1)
                .map(|it| it.words[1])
        };
        let host = find("server_name", None)
            .filter(|name| name.contains('.'))
            .unwrap_or("HOST");

        for Directive { words, blocks } in &all {
            let location = blocks.iter().rfind(|block| block[0] == "location");
            let location = location
                .and_then(|block| block.last().copied())
                .unwrap_or("/");
            match words[..] {
                ["listen", address, ..] => {
                    nginx.port = address.rsplit(':').next().and_then(|it| it.parse().ok())
                }
                // The root of an error page does not count.
                ["root", folder] if !location.ends_with(".html") => {
                    nginx.roots.push(folder.to_owned())
                }
                ["try_files", .., last] => {
                    nginx.has_fallback |=
                        last.contains("index.html") || words.contains(&"/index.html")
                }
                ["proxy_pass" | "uwsgi_pass", url] => {
                    let address = url.rsplit("://").next().unwrap_or(url);
                    let (address, replacement) =
                        address.split_once('/').map_or((address, None), |it| {
                            (it.0, Some(it.1.trim_end_matches('/')))
                        });
                    let address = find("server", Some(&["upstream", address])).unwrap_or(address);
                    let path = location.trim_end_matches('/');
                    if replacement
                        .is_some_and(|it| !it.is_empty() && it != path.trim_start_matches('/'))
                    {
                        nginx.proxy.add_essential("proxy_pass with another path");
                    }
                    let strip = if replacement == Some("") { path } else { "" };
                    nginx.proxy.add_route(&Upstream {
                        host,
                        path,
                        address,
                        strip,
                    });
                }
                [name, ..] if ESSENTIAL.contains(&name) => nginx.proxy.add_essential(name),
                [name, ..] if !UNDERSTOOD.contains(&name) => nginx.others.push(name.to_owned()),
                _ => {}
            }
        }

        for list in [&mut nginx.roots, &mut nginx.others] {
            list.sort();
            list.dedup();
        }
        nginx
    }
}

fn directives(text: &str) -> Vec<Directive<'_>> {
    let (mut all, mut blocks, mut words) = (Vec::new(), Vec::new(), Vec::new());
    for line in text
        .lines()
        .map(|line| line.split('#').next().unwrap_or_default())
    {
        for piece in line.split_inclusive([';', '{', '}']) {
            let content = piece.trim_end_matches([';', '{', '}']);
            words.extend(
                content
                    .split_whitespace()
                    .map(|word| word.trim_matches(['"', '\''])),
            );
            match piece.chars().last() {
                Some('}') => drop(blocks.pop()),
                Some(end @ (';' | '{')) if !words.is_empty() && blocks.len() < 16 => {
                    let words = std::mem::take(&mut words);
                    all.push(Directive {
                        words: words.clone(),
                        blocks: blocks.clone(),
                    });
                    blocks.extend((end == '{').then_some(words));
                }
                _ => {}
            }
        }
    }
    all
}
