//! Reads a Caddyfile, as far as routes can replace it.
use super::{Proxy, Upstream};

/// These change what a client may see or gets.
const ESSENTIAL: &str =
    "abort basic_auth basicauth error forward_auth import php_fastcgi redir respond rewrite uri";
const NESTING_MAX: usize = 16;

impl Proxy {
    pub fn of_caddy(caddyfile: &str) -> Proxy {
        let (mut proxy, mut blocks) = (Proxy::default(), Vec::<Vec<&str>>::new());
        let mut is_first = true;
        for line in caddyfile.lines() {
            let words = line
                .split_whitespace()
                .take_while(|word| !word.starts_with('#'));
            let words = Vec::from_iter(words);

            match words[..] {
                [] => continue,
                ["}"] => drop(blocks.pop()),
                ["reverse_proxy", ref rest @ ..] => proxy.add_caddy_route(&blocks, rest),
                [name, ..] if ESSENTIAL.split(' ').any(|it| it == name) => {
                    proxy.add_essential(name)
                }
                _ => {}
            }
            // The only site of a file needs no braces.
            if (words.last() == Some(&"{") || is_first) && blocks.len() < NESTING_MAX {
                blocks.push(words);
            }
            is_first = false;
        }
        proxy
    }

    fn add_caddy_route(&mut self, blocks: &[Vec<&str>], words: &[&str]) {
        let (matcher, address) = match words {
            [matcher, address, ..] if is_matcher(matcher) => (Some(*matcher), *address),
            [address, ..] if !is_matcher(address) && *address != "{" => (None, *address),
            _ => return self.add_essential("reverse_proxy with a block"),
        };

        let outer = blocks
            .iter()
            .skip(1)
            .filter_map(|block| Some((block[0], *block.get(1)?)));
        let outer = Vec::from_iter(outer.filter(|(_, word)| is_matcher(word)));
        let (path, is_stripped) = match (&outer[..], matcher) {
            ([], path) => (path.unwrap_or(""), false),
            ([(directive, path)], None) => (*path, *directive == "handle_path"),
            _ => return self.add_essential("reverse_proxy with several matchers"),
        };
        let path = path.trim_end_matches(['*', '/']);
        if path.contains(['@', '*']) {
            return self.add_essential(&format!("reverse_proxy for {path:.40}"));
        }

        let site = blocks.first().map_or("", |block| without_scheme(block[0]));
        let host = site.trim_end_matches(',').split(':').next();
        self.add_route(&Upstream {
            host: host
                .filter(|it| it.contains('.') && !it.contains('{'))
                .unwrap_or("HOST"),
            path,
            address: without_scheme(address),
            strip: if is_stripped { path } else { "" },
        });
    }
}

fn is_matcher(word: &str) -> bool {
    word.starts_with(['/', '@', '*'])
}

fn without_scheme(address: &str) -> &str {
    address.rsplit("://").next().unwrap_or(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_gives_its_routes_and_names_what_they_lack() {
        let proxy = Proxy::of_caddy(
            "{\n admin off\n}\n# the shop\nhttps://shop.example.com, www.example.com {\n\
             handle_path /api/* {\n reverse_proxy http://api:8000\n }\n\
             basic_auth /admin/* {\n ops HASH\n }\n\
             reverse_proxy @sockets chat:81\n reverse_proxy web {\n flush_interval -1\n }\n}\n",
        );
        assert_eq!(
            proxy.routes,
            [
                "'x-routes: [\"shop.example.com/api,port=8000,strip=/api\"]' on api",
                "'x-routes: [\"shop.example.com,port=80\"]' on web"
            ]
        );
        assert!(
            proxy
                .advice()
                .contains("NOT replace basic_auth, reverse_proxy for @sockets,")
        );

        let single = Proxy::of_caddy(":80\nreverse_proxy /v1/* web:3000\n}\n}\nreverse_proxy");
        assert_eq!(
            single.routes,
            ["'x-routes: [\"HOST/v1,port=3000\"]' on web"]
        );
    }
}
