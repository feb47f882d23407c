//! The host and the path that a request names.
use http::HeaderValue;
use http::header::HOST;
use http::request::Parts;
use http::uri::{Authority, PathAndQuery};
use minicloud_core::spec::{RoutePorts, is_host_name};
use percent_encoding::percent_decode_str;

use crate::https::refusal::Refusal;

pub(super) struct Target {
    /// As the client wrote it.
    pub authority: Authority,
    /// In lower case, without a port or a trailing dot.
    pub host: String,
    pub path: PathAndQuery,
}

impl Target {
    pub(super) fn of(head: &Parts) -> Result<Target, Refusal> {
        let authority = authority(head).ok_or(Refusal::InvalidHost)?;
        let host = authority.host();
        let host = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
        if !is_host_name(&host) {
            return Err(Refusal::NoRoute);
        }

        let path = head
            .uri
            .path_and_query()
            .filter(|path| path.path().starts_with('/'));
        let path = path.cloned().ok_or(Refusal::InvalidPath)?;
        Ok(Target {
            authority,
            host,
            path,
        })
    }

    /// Removes the start of the path, and returns it as the value of a header.
    pub(super) fn strip(&mut self, prefix: &str) -> Result<HeaderValue, Refusal> {
        let rest = self.path.as_str().strip_prefix(prefix);
        let rest = rest.ok_or(Refusal::InvalidPath)?;

        // A redirect to a path with two slashes at its start would lead to another host.
        let path = format!("/{}", rest.trim_start_matches(['/', '\\']));
        self.path = path.parse().map_err(|_| Refusal::InvalidPath)?;
        prefix.parse().map_err(|_| Refusal::InvalidPath)
    }

    /// Whether some server would take a segment of the path for `..`.
    pub(super) fn has_parent_segment(&self) -> bool {
        let path = percent_decode_str(self.path.path()).decode_utf8_lossy();
        path.split(['/', '\\', ';']).any(|segment| segment == "..")
    }

    /// Returns the path as a lenient server would read it, or `None` if all servers read it alike.
    pub(super) fn lenient_path(&self) -> Option<String> {
        let path = self.path.path();
        if !path.contains(['%', '\\', ';']) && !path.contains("//") && !path.contains("/.") {
            return None;
        }

        let decoded = percent_decode_str(path).decode_utf8_lossy();
        let mut segments = Vec::new();
        for segment in decoded.split(['/', '\\']) {
            match segment.split_once(';').map_or(segment, |(name, _)| name) {
                "" | "." => {}
                name => segments.push(name),
            }
        }
        Some(format!("/{}", segments.join("/")))
    }

    /// Returns the same address with HTTPS. `ports` are those of this node. A client that has used another
    /// port is behind a router, which probably forwards the standard ports.
    pub(super) fn https_url(&self, ports: RoutePorts) -> String {
        self.https_url_at(&self.host, ports)
    }

    /// Returns the same with another host.
    pub(super) fn https_url_at(&self, host: &str, ports: RoutePorts) -> String {
        let path = &self.path;
        let used = self
            .authority
            .port_u16()
            .unwrap_or(RoutePorts::STANDARD.http);

        if ports.contains(used) && ports.https != RoutePorts::STANDARD.https {
            format!("https://{host}:{}{path}", ports.https)
        } else {
            format!("https://{host}{path}")
        }
    }
}

/// Applications build links from the authority, so it may contain only a host and a port.
fn authority(head: &Parts) -> Option<Authority> {
    let mut headers = head.headers.get_all(HOST).iter();
    let authority = match (head.uri.authority(), headers.next(), headers.next()) {
        (Some(authority), _, None) => authority.clone(),
        (None, Some(header), None) => Authority::try_from(header.as_bytes()).ok()?,
        _ => return None,
    };

    let rest = authority.as_str().strip_prefix(authority.host())?;
    let port = rest.strip_prefix(':').unwrap_or(rest);
    port.bytes()
        .all(|c| c.is_ascii_digit())
        .then_some(authority)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(host: &str, path: &str) -> Result<Target, Refusal> {
        let request = http::Request::get(path).header(HOST, host).body(());
        Target::of(&request.unwrap().into_parts().0)
    }

    #[test]
    fn an_authority_has_only_a_host_and_a_port() {
        assert_eq!(target("Shop.Test.:8443", "/").unwrap().host, "shop.test");
        for host in [
            "evil@shop.test",
            "shop.test:1@shop.test",
            "shop.test:evil",
            "a'b.shop.test",
            "",
        ] {
            assert!(target(host, "/").is_err(), "{host}");
        }
    }

    #[test]
    fn parent_segments_are_found_in_every_spelling() {
        let leaves = |path| target("a", path).unwrap().has_parent_segment();
        for path in [
            "/a/../b",
            "/a/..",
            "/a/%2E%2e/b",
            "/a/..%2fb",
            "/a/..%5Cb",
            "/a/..;/b",
        ] {
            assert!(leaves(path), "{path}");
        }
        assert!(!leaves("/a/b..c/...?next=/../"));
    }

    #[test]
    fn a_stripped_path_starts_with_one_slash() {
        for (path, rest) in [
            ("/api", "/"),
            ("/api?a=/api", "/?a=/api"),
            ("/api/api/", "/api/"),
            ("/api//evil.test", "/evil.test"),
        ] {
            let mut target = target("a", path).unwrap();
            assert_eq!(target.strip("/api").unwrap(), "/api");
            assert_eq!(target.path, rest);
        }
    }

    #[test]
    fn a_redirect_names_the_port_that_the_client_can_reach() {
        let url = |host, ports| target(host, "/a?b").unwrap().https_url(ports);
        assert_eq!(url("shop", RoutePorts::STANDARD), "https://shop/a?b");
        assert_eq!(
            url("shop:8080", RoutePorts::UNPRIVILEGED),
            "https://shop:8443/a?b"
        );
        assert_eq!(url("shop", RoutePorts::UNPRIVILEGED), "https://shop/a?b");
    }
}
