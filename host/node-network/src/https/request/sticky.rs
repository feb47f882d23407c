//! Reads and sets the cookie of a route with the option `sticky`.
//!
//! The cookie holds the id of a task. Ids are random, and all nodes know them, so the nodes share no further state.
//! The cookie needs no signature: it only chooses among the tasks that could get the request anyway.
use http::header::SET_COOKIE;
use http::{HeaderMap, HeaderValue};
use minicloud_core::http_table::{HttpTarget, PathRoute};
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::spec::StickyCookie;
use minicloud_net::RouteTable;

use crate::https::headers::cookie_values;
use crate::https::response::caching;
use crate::limits::HTTPS_STICKY_COOKIES_MAX;

/// Returns the task that a cookie of the request names, if it still gets requests of this route.
pub(super) fn find(
    cookie: &StickyCookie,
    request: &HeaderMap,
    route: &PathRoute,
    table: &RouteTable,
) -> Option<(HttpTarget, TaskId)> {
    for (target, _) in &route.targets {
        let name = cookie.name(target.service);
        for value in cookie_values(request, &name).take(HTTPS_STICKY_COOKIES_MAX) {
            let task = str::from_utf8(value).ok().and_then(|id| id.parse().ok());
            if let Some(task) = task.filter(|task| table.can_lease(target.service, *task)) {
                return Some((*target, task));
            }
        }
    }
    None
}

/// A shared cache must not store the response, or it would send all visitors to this task.
pub(super) fn set(
    cookie: &StickyCookie,
    service: ServiceId,
    task: TaskId,
    response: &mut HeaderMap,
) {
    let value = HeaderValue::try_from(cookie.header(service, task));
    response.append(SET_COOKIE, value.expect("the cookie is printable ASCII"));
    caching::mark_private(response);
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use http::header::COOKIE;
    use minicloud_core::id::NodeId;
    use minicloud_net::{NoUplink, Switch};

    use super::*;
    use crate::test_routes::{WEB, routes};

    /// The tasks 1 and 2 belong to `WEB`.
    fn found(service: ServiceId, headers: &[&[u8]]) -> Option<u64> {
        let switch = Switch::new(NodeId(1), Arc::new(NoUplink));
        switch.set_routes(routes(&[(1, 1), (2, 2)], Vec::new()));
        let target = HttpTarget {
            service,
            port: 80,
            follows_http_port: true,
            protocol: None,
        };
        let route = PathRoute {
            path: String::new(),
            targets: vec![(target, 100)],
        };

        let mut cookie = StickyCookie::default();
        cookie.set("name", "io").unwrap();
        let values = headers.iter().map(|it| HeaderValue::from_bytes(it));
        let request = HeaderMap::from_iter(values.map(|value| (COOKIE, value.unwrap())));
        find(&cookie, &request, &route, &switch.routes()).map(|(_, task)| task.0)
    }

    #[test]
    fn the_cookie_is_found_among_others() {
        assert_eq!(found(WEB, &[b"io=000000000002"]), Some(2));
        assert_eq!(found(WEB, &[b"a=\xff;io=000000000001 ; b"]), Some(1));
        assert_eq!(found(WEB, &[b"a=1", b"io=000000000002"]), Some(2));
        assert_eq!(found(WEB, &[b"io=old; io=000000000002"]), Some(2));
    }

    #[test]
    fn only_a_task_of_the_route_counts() {
        assert_eq!(found(ServiceId(8), &[b"io=000000000002"]), None);
        for header in [
            &b""[..],
            b"io",
            b"io=",
            b"io=\xff",
            b"io=000000000003",
            b"io=zzzzzzzzzzzzzzzzzzzz",
            b"radio=000000000002",
            b"io2=000000000002",
        ] {
            assert_eq!(found(WEB, &[header]), None, "{}", header.escape_ascii());
        }
    }
}
