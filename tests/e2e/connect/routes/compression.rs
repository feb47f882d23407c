//! Routes with the option `compress`.
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use super::site::{Site, VERSIONS, assert_contains};

const GZIP: &str = "-H accept-encoding:gzip";

#[test]
fn a_route_compresses_pages_constants_and_streams() {
    let Some(site) = Site::start(1) else { return };
    let routes = "--route shop.localhost,compress=gzip --route plain.localhost";
    site.create("web", "test_http3", routes);
    let visitor = &site.serving(&["shop.localhost", "plain.localhost"])[0];
    let size = |arguments: &str| -> usize {
        visitor
            .variable("size_download", arguments)
            .parse()
            .unwrap()
    };

    let page = "shop.localhost/bytes?n=300000";
    for version in VERSIONS {
        let text = visitor.get(&format!("{version} --compressed {page}"));
        assert!(text == "x".repeat(300_000), "{text:.200}");
        assert!(size(&format!("{version} {GZIP} {page}")) < 10_000);

        let head = visitor.get(&format!("{version} {GZIP} --head {page}"));
        assert_contains(&head, "content-encoding: gzip");
        assert!(!head.contains("content-length"), "{head}");

        // The task sends one line, and then waits for an hour.
        let mut curl = visitor.curl(&format!(
            "{version} --compressed -N -i shop.localhost/lines"
        ));
        let mut curl = curl.stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(curl.stdout.take().unwrap())
            .lines()
            .map(Result::unwrap);
        let head = Vec::from_iter(lines.by_ref().take_while(|line| !line.is_empty()));
        let first = lines.next();
        curl.kill().and_then(|()| curl.wait()).unwrap();
        assert_contains(&head.join("\n"), "content-encoding: gzip");
        assert_eq!(first.as_deref(), Some("start"));
    }

    assert_eq!(size(page), 300_000);
    assert_eq!(size(&format!("{GZIP} --range 0- {page}")), 300_000);
    assert_eq!(
        size(&format!("{GZIP} plain.localhost/bytes?n=300000")),
        300_000
    );
    assert_contains(
        &visitor.get(&format!("--head {page}")),
        "vary: accept-encoding",
    );

    let constant = "shop.localhost/constant?is=page";
    let first = visitor.get(&format!("--compressed {constant}"));
    assert!(first.len() > 2_000 && size(&format!("--compressed {constant}")) < 200);
    assert_eq!(visitor.get(&format!("--compressed {constant}")), first);
    assert!(size(constant) > 2_000);

    // The task stays, and so would its constant response.
    site.ok("service update --route-add shop.localhost web");
    crate::support::wait_until("the route is plain", || {
        size(&format!("--compressed {constant}")) > 2_000
    });
}
