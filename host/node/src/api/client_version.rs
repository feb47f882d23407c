//! Finds out which version of the client library has sent a request, so that a response contains
//! nothing that the client cannot read.
//!
//! From version 0.4 on, the library names itself in `User-Agent`, and skips the lines of a stream
//! that it does not know. The older versions differ only in their headers.
use std::convert::Infallible;

use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE, HOST, TE, USER_AGENT};
use axum::http::request::Parts;
use minicloud_core::event::Subject;
use minicloud_core::spec::{HttpRoute, RouteRules};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ClientVersion {
    /// The library of version 0.2 or earlier.
    V0_2,
    V0_3,
    V0_4,
    /// A later library, or another program such as curl.
    Current,
}

impl ClientVersion {
    fn of(headers: &HeaderMap) -> ClientVersion {
        let of_old_library = [HOST, CONTENT_TYPE, CONTENT_LENGTH, TE];
        let is_old_library = headers.get(HOST).is_some_and(|host| host == "minicloud")
            && headers.keys().all(|name| of_old_library.contains(name));

        let agent = headers.get(USER_AGENT);
        if agent.is_some_and(|agent| agent.as_bytes().starts_with(b"minicloud/0.4.")) {
            ClientVersion::V0_4
        } else if !is_old_library {
            ClientVersion::Current
        } else if headers.contains_key(TE) {
            ClientVersion::V0_3
        } else {
            ClientVersion::V0_2
        }
    }

    /// Whether the client can read events of this type.
    pub(super) fn knows(self, subject: Subject) -> bool {
        let first = match subject {
            Subject::Cluster
            | Subject::Node
            | Subject::Service
            | Subject::Task
            | Subject::Network
            | Subject::Volume
            | Subject::Secret
            | Subject::Config => ClientVersion::V0_2,
            Subject::Certificate => ClientVersion::V0_3,
        };
        self >= first
    }

    /// Gives routes the rules that the client has not seen. It would otherwise make them public.
    pub(super) fn restore_rules(self, routes: &mut [HttpRoute], stored: &[HttpRoute]) {
        for route in routes.iter_mut().filter(|_| self < ClientVersion::Current) {
            if let Some(old) = stored.iter().find(|old| old.name() == route.name()) {
                if self < ClientVersion::V0_4 {
                    route.rules = old.rules.clone();
                }
                route.rules.compress = old.rules.compress;
                route.rules.access = old.rules.access;
                route.rules.strip.clone_from(&old.rules.strip);
                route.rules.sticky.clone_from(&old.rules.sticky);
            }
        }
    }

    /// Removes the rules from routes if the client could not read them.
    pub(super) fn adapt_routes(self, routes: &mut [HttpRoute]) {
        for route in routes.iter_mut().filter(|_| self < ClientVersion::Current) {
            if self < ClientVersion::V0_4 {
                route.rules = RouteRules::default();
            }
            route.rules.compress = false;
            route.rules.strip.clear();
            route.rules.sticky = None;
            route.rules.access = None;
        }
    }
}

impl<S: Send + Sync> FromRequestParts<S> for ClientVersion {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(ClientVersion::of(&parts.headers))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_client_neither_sees_nor_removes_the_rules_of_a_route() {
        let stored: [HttpRoute; 1] = ["team.test,allow=192.0.2.7".parse().unwrap()];
        let mut routes = stored.clone();
        ClientVersion::V0_3.adapt_routes(&mut routes);
        assert_eq!(routes[0].to_string(), "team.test");

        ClientVersion::Current.restore_rules(&mut routes, &stored);
        assert!(routes[0].rules.is_empty());
        ClientVersion::V0_3.restore_rules(&mut routes, &stored);
        assert_eq!(routes, stored);
    }

    #[test]
    fn a_client_of_0_4_changes_only_the_rules_that_it_knows() {
        let agent = "minicloud/0.4.0".parse().unwrap();
        let client = ClientVersion::of(&HeaderMap::from_iter([(USER_AGENT, agent)]));
        let stored: [HttpRoute; 1] = ["team.test/a,strip=/a,compress=gzip,sticky=cookie,allow=::1"
            .parse()
            .unwrap()];
        let mut routes = stored.clone();
        client.adapt_routes(&mut routes);
        assert_eq!(routes[0].to_string(), "team.test/a,allow=::1");

        routes[0].rules.allow.clear();
        client.restore_rules(&mut routes, &stored);
        assert_eq!(
            routes[0].to_string(),
            "team.test/a,strip=/a,compress=gzip,sticky=cookie"
        );
    }
}
