//! Single sign-on, with the provider `oidc-provider` from npm, and curl in the place of a browser.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::connect::routes::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::programs::{Background, installed};
use crate::support::{in_repository, quote, wait_until, words};

/// It ends when this is dropped, which closes its input.
struct Provider(Child);

impl Drop for Provider {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        self.0.wait().unwrap();
    }
}

struct Browser<'a> {
    site: &'a Site,
    /// The node at which all host names of the cluster are.
    node: usize,
    jar: &'a str,
}

impl Browser<'_> {
    fn curl(&self, arguments: &str) -> Command {
        let (jar, ip) = (
            quote(self.site.file(self.jar)),
            self.site.cluster.nodes[self.node].ip,
        );
        let mut curl = Command::new("curl");
        curl.args(words(&format!(
            "-sS -m 60 --noproxy * -b {jar} -c {jar} -H 'accept: text/html' --cacert {} --connect-to :{HTTPS_PORT}:{ip}: {arguments}",
            quote(self.site.file("ca.pem"))
        )));
        curl
    }

    /// Returns the status, the last address and the body.
    fn get(&self, arguments: &str) -> (u16, String, String) {
        let output = self
            .curl(&format!(
                "-w '\\n%{{http_code}} %{{url_effective}} %{{redirect_url}}' {arguments}"
            ))
            .output()
            .unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let (body, last) = text.rsplit_once('\n').unwrap();
        let last = Vec::from_iter(last.split_whitespace());
        (
            last[0].parse().unwrap(),
            last[last.len() - 1].to_owned(),
            body.to_owned(),
        )
    }

    /// Fills in the forms of the provider, and returns the address to which it sends the browser back.
    #[track_caller]
    fn consent(&self, start: &str, login: &str) -> String {
        let (_, form, body) = self.get(&format!("-L {start}"));
        assert_contains(&body, "name=\"login\"");
        let (_, form, _) = self.get(&format!(
            "-L -d prompt=login -d password=x --data-urlencode login={login} {form}"
        ));
        let (_, resume, _) = self.get(&format!("-d prompt=consent {form}"));
        quote(self.get(&resume).1)
    }

    #[track_caller]
    fn sign_in(&self, start: &str, login: &str) -> (u16, String, String) {
        self.get(&format!("-L {}", self.consent(start, login)))
    }
}

fn url(host: &str, path: &str) -> String {
    format!("https://{host}:{HTTPS_PORT}{path}")
}

fn start() -> Option<(Site, Provider)> {
    let site = Site::start(2).filter(|_| installed(&["node"]))?;
    let mut node = Command::new("node");
    node.arg(in_repository("web/browser/provider.mjs"))
        .arg(url("dash.test", "/signin/callback"));
    let mut provider = Provider(
        node.stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap(),
    );
    let issuer = BufReader::new(provider.0.stdout.take().unwrap())
        .lines()
        .next()
        .unwrap()
        .unwrap();

    std::fs::write(site.file("secret"), "\u{feff}secret\r\n").unwrap();
    let set = format!(
        "sso set --client-id minicloud --client-secret-file {} --issuer",
        quote(site.file("secret"))
    );
    assert_contains(
        &site.cluster.nodes[0].refused(&format!("{set} {issuer}")),
        "--dashboard-host",
    );
    site.ok("update --dashboard-host dash.test");
    assert_contains(
        &site.cluster.nodes[0].refused(&format!("{set} {issuer}/realm")),
        "cannot read",
    );
    assert_contains(
        &site.ok(&format!("{set} {issuer}/")),
        &url("dash.test", "/signin/callback"),
    );
    Some((site, provider))
}

#[test]
fn a_private_route_names_its_visitor_on_all_nodes_until_access_is_withdrawn() {
    let Some((site, _provider)) = start() else {
        return;
    };
    site.create(
        "wiki",
        "test_http3",
        "--route wiki.test,access=sso --route open.test --route other.test,access=sso",
    );
    site.create(
        "socket",
        "test_server",
        "--route wiki.test/lines,port=8000,access=sso",
    );
    site.ok("sso allow *@example.com --routes wiki.test");
    site.serving(&["open.test", "dash.test"]);
    let at = |node, jar| Browser {
        site: &site,
        node,
        jar,
    };
    let page = url("wiki.test", "/headers?a=1");
    for node in 0..2 {
        site.visitor(node, HTTPS_PORT).wait_for("wiki.test", "401");
    }

    // Another browser cannot complete the sign-in, and a code works once.
    let callback = at(1, "dana").consent(&page, "Dana@Example.com");
    assert_contains(
        &at(1, "thief").get(&format!("-L {callback}")).2,
        "another browser",
    );
    let (status, last, _) = at(0, "dana").get(&format!("-L {callback}"));
    assert_eq!((status, last), (200, page.clone()));
    let (status, last, _) = at(0, "dana").get(&format!("-L {callback}"));
    assert_eq!((status, last), (200, page.clone()), "the back button");
    let jar = std::fs::read_to_string(site.file("dana")).unwrap();
    let rest = jar
        .lines()
        .filter(|line| !line.contains("__Host-minicloud\t"));
    std::fs::write(site.file("replay"), Vec::from_iter(rest).join("\n")).unwrap();
    assert_contains(
        &at(0, "replay").get(&format!("-L {callback}")).2,
        "invalid_grant",
    );

    // A second tab has replaced the cookie of the first one.
    let first_tab = at(0, "tabs").consent(&page, "dana@example.com");
    at(0, "second").get(&page);
    let is_binder = |line: &&str| line.contains("minicloud-signin");
    let [tabs, second] =
        ["tabs", "second"].map(|jar| std::fs::read_to_string(site.file(jar)).unwrap());
    let merged = tabs
        .lines()
        .filter(|line| !is_binder(line))
        .chain(second.lines().filter(is_binder));
    std::fs::write(site.file("tabs"), Vec::from_iter(merged).join("\n")).unwrap();
    let (status, last, _) = at(0, "tabs").get(&format!("-L {first_tab}"));
    assert_eq!((status, last), (200, page.clone()), "two tabs");

    let (status, _, text) = at(0, "form").get(&format!("-d text=long {page}"));
    assert!(status == 401 && text.contains("nothing was sent"), "{text}");

    let forged = "-H 'X-Forwarded-User: boss' -H 'X_Forwarded_Groups: staff' -H 'Connection: x-forwarded-user' -b theme=dark";
    for node in 0..2 {
        let (_, _, headers) = at(node, "dana").get(&format!("--http1.1 {forged} {page}"));
        assert_contains(&headers, "x-forwarded-user: dana@example.com");
        assert_contains(&headers, "theme=dark");
        assert!(
            !["boss", "staff", "minicloud"]
                .iter()
                .any(|text| headers.contains(text)),
            "{headers}"
        );
        assert!(
            !at(node, "dana")
                .get(&format!("{forged} {}", url("open.test", "/headers")))
                .2
                .contains("boss")
        );
    }

    let jar = std::fs::read_to_string(site.file("dana")).unwrap();
    let token = jar
        .lines()
        .find_map(|line| line.split_once("__Host-minicloud\t"))
        .unwrap()
        .1;
    let visitor = site.visitor(0, HTTPS_PORT);
    assert_eq!(
        visitor.status(&format!("-b __Host-minicloud={token} wiki.test")),
        "200"
    );
    assert_eq!(
        visitor.status(&format!("-b __Host-minicloud={token} other.test")),
        "401"
    );
    assert_eq!(
        visitor.status(&format!(
            "-H 'authorization: Bearer {token}' dash.test/v1/overview"
        )),
        "401"
    );
    for (jar, login, page) in [
        ("a", "unverified@example.com", &page),
        ("b", "dana@example.com.evil.test", &page),
        ("c", "dana@example.com", &url("other.test", "/")),
    ] {
        let (status, _, text) = at(1, jar).sign_in(page, login);
        assert!(
            status == 403
                && text.contains("has no access")
                && text.contains("The provider has sent"),
            "{login}: {text}"
        );
    }

    let mut stream =
        Background::start(at(1, "dana").curl(&format!("-N -i {}", url("wiki.test", "/endless"))));
    stream.line_with("200");
    let upgrade = "-N -i --http1.1 -H 'connection: upgrade' -H 'upgrade: lines'";
    let mut tunnel =
        Background::start(at(1, "dana").curl(&format!("{upgrade} {}", url("wiki.test", "/lines"))));
    tunnel.line_with("hello");
    site.ok("sso rm *@example.com");
    for open in [&mut stream, &mut tunnel] {
        assert_ne!(
            open.code(),
            Some(28),
            "it has lasted until the timeout of curl"
        );
    }
    for node in 0..2 {
        wait_until("the access has ended", || {
            at(node, "dana").get(&page).0 == 403
        });
    }

    site.ok("sso allow dana@example.com --routes wiki.test");
    assert_eq!(at(1, "dana").get(&page).0, 200);
    site.ok("sso revoke dana@example.com");
    wait_until("the session has ended", || {
        at(1, "dana").get(&page).0 == 303
    });
}

#[test]
fn a_group_gets_a_role_and_a_worker_gains_nothing_from_its_session() {
    let Some((site, _provider)) = start() else {
        return;
    };
    site.create(
        "shop_web",
        "test_http3",
        "--mount source=shop_data,target=/data",
    );
    site.ok("sso allow group:staff --role administrator");
    site.serving(&["dash.test"]);
    let at = |node, jar| Browser {
        site: &site,
        node,
        jar,
    };
    assert_eq!(
        at(0, "guest")
            .sign_in(&url("dash.test", "/signin"), "guest@example.com")
            .0,
        403
    );

    let log_in = |node, jar| {
        let browser = at(node, jar);
        let (_, link, _) =
            browser.get(&browser.consent(&url("dash.test", "/signin"), "staff@example.com"));
        let code = link.split_once("#login=").unwrap().1;
        let (_, _, body) = browser.get(&format!(
            "-X POST -H 'authorization: Bearer {code}' {}",
            url("dash.test", "/v1/dashboard/session")
        ));
        serde_json::from_str::<Value>(&body).unwrap()["token"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let ask = |node, token: &str, request: &str| {
        let (options, path) = request.rsplit_once(' ').unwrap_or(("", request));
        at(node, "none").get(&format!(
            "-H 'authorization: Bearer {token}' {options} {}",
            url("dash.test", path)
        ))
    };
    let guarded = [
        "/v1/users",
        "/v1/secrets",
        "/v1/volumes/shop_data/files",
        "/v1/volumes/shop_data/download",
        "--json {} /v1/services/shop_web/sql",
        r#"--json '{"env_add": {"A": "b"}}' /v1/services/shop_web/update"#,
        r#"-X PATCH --json '{"labels_add": {"a": "b"}}' /v1/nodes/node2"#,
    ];

    let exposed = log_in(1, "first");
    for node in 0..2 {
        assert_contains(&ask(node, &exposed, "/v1/overview").2, "staff@example.com");
        assert_eq!(
            ask(
                node,
                &exposed,
                r#"--json '{"replicas": 1}' /v1/services/shop_web/update"#
            )
            .0,
            200
        );
        for request in guarded {
            assert_contains(
                &ask(node, &exposed, request).2,
                "a worker can see this session",
            );
        }
    }

    let rollback = "--json {} /v1/services/shop_web/rollback";
    site.ok("service update --limit-memory 100m shop_web");
    assert_eq!(ask(1, &exposed, rollback).0, 200);
    site.ok("service update --constraint-add node.role==manager shop_web");
    assert_contains(&ask(1, &exposed, rollback).2, "changes more of shop_web");

    site.ok("update --route-nodes node.role==manager");
    let safe = log_in(0, "second");
    for request in guarded {
        assert_eq!(ask(0, &exposed, request).0, 403, "{request}");
        assert_ne!(ask(0, &safe, request).0, 403, "{request}");
    }
    assert_contains(
        &ask(0, &safe, "-i /v1/volumes/shop_data/download").2,
        "content-disposition: attachment",
    );
    assert_eq!(ask(0, &safe, "/v1/join-token/manager").0, 403);

    // A worker that has seen a session once could use it anywhere.
    let seen = log_in(0, "third");
    site.ok("update --route-nodes node.hostname!=none");
    site.serving(&["dash.test"]);
    assert_eq!(ask(1, &seen, "/v1/overview").0, 200);
    site.ok("update --route-nodes node.role==manager");
    assert_eq!(ask(0, &safe, "/v1/users").0, 200);
    wait_until("the session is restricted", || {
        ask(0, &seen, "/v1/users").0 == 403
    });

    site.ok("sso allow group:staff --role viewer");
    assert_eq!(ask(0, &safe, "/v1/users").0, 403);
    site.ok("sso off");
    assert_eq!(ask(0, &safe, "/v1/overview").0, 401);
    assert_contains(
        &site.ok("audit --filter user=staff@example.com"),
        "service update",
    );
}
