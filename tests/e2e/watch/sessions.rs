//! The login of the dashboard on its three ways, with curl in the place of a browser.
use serde_json::Value;

use super::create;
use crate::connect::routes::site::{HTTP_PORT, HTTPS_PORT, Site};
use crate::support::laptop::Laptop;
use crate::support::programs::{Background, installed, output};
use crate::support::{Cluster, quote, wait_for, wait_until, words};

/// The address of a dashboard, with the options that curl needs for it, and a code or a token.
#[derive(Clone)]
struct Browser {
    origin: String,
    secret: String,
}

impl Browser {
    fn of_link(options: &str, link: &str) -> Browser {
        let (origin, code) = link.trim().split_once("/#login=").unwrap();
        Browser {
            origin: format!("{options} {origin}"),
            secret: code.to_owned(),
        }
    }

    fn curl(&self, path: &str, options: &str) -> String {
        let Browser { origin, secret } = self;
        format!("curl -sN --noproxy * -H 'authorization: Bearer {secret}' {options} {origin}{path}")
    }

    fn ask(&self, method: &str, path: &str, body: &str) -> (u16, Value) {
        let options = format!("-X {method} --json {} -w %{{http_code}}", quote(body));
        let text = output(&self.curl(path, &options));
        let (body, status) = text.split_at(text.len() - 3);
        (
            status.parse().unwrap(),
            serde_json::from_str(body).unwrap_or_default(),
        )
    }

    #[track_caller]
    fn log_in(&self) -> Browser {
        let (status, body) = self.ask("POST", "/v1/dashboard/session", "");
        assert_eq!(status, 200, "{body}");
        Browser {
            secret: body["token"].as_str().unwrap().to_owned(),
            ..self.clone()
        }
    }

    fn status(&self, path: &str) -> u16 {
        self.ask("GET", path, "").0
    }
}

#[test]
fn a_link_works_once_and_its_session_has_the_role_of_its_user() {
    if !installed(&["curl"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    create(node, "shop_web", "", "cli2 sleep 600000");
    create(node, "bank_web", "", "cli2 sleep 600000");

    let link = Browser::of_link("", &node.ok("dashboard"));
    assert_eq!(link.status("/v1/overview"), 401, "a code is no session");
    let owner = link.log_in();
    assert_eq!(link.ask("POST", "/v1/dashboard/session", "").0, 401);
    assert_eq!(
        owner.ask("POST", "/v1/dashboard/session", "").0,
        401,
        "a session is no code"
    );
    assert_eq!(owner.status("/v1/overview"), 200);
    for path in ["/v1/join-token/manager", "/v1/configs", "/v1/images"] {
        assert_eq!(owner.status(path), 403, "{path}");
    }
    let page = output(&owner.curl("/", "-i"));
    assert!(
        page.contains("default-src 'none'")
            && page.contains("<html")
            && !page.contains("set-cookie"),
        "{page}"
    );

    let laptop = Laptop::of_user(node, "--role deployer --stack shop dana");
    let tunnel = Background::start(laptop.command("exec minicloud dashboard"));
    let dana = Browser::of_link("", &tunnel.next_line().unwrap()).log_in();
    let scale = |name: &str| {
        dana.ask(
            "POST",
            "/v1/services/scale",
            &format!(r#"{{"services": {{"{name}": 2}}}}"#),
        )
        .0
    };
    assert_eq!([scale("shop_web"), scale("bank_web")], [200, 403]);
    assert_eq!(dana.status("/v1/services/bank_web/logs"), 403);
    assert_eq!(
        dana.ask("PATCH", "/v1/nodes/node1", r#"{"availability": "drain"}"#)
            .0,
        403
    );
    let audit = node.ok("audit");
    assert!(
        audit
            .lines()
            .any(|line| line.contains("dana") && line.contains("dashboard login")),
        "{audit}"
    );

    // The tunnel would end with the login of its user anyway.
    let dana = Browser {
        origin: owner.origin.clone(),
        ..dana
    };
    let command = words(&dana.curl("/v1/events?since_ms=0", ""));
    let mut curl = std::process::Command::new(&command[0]);
    curl.args(&command[1..]);
    let mut events = Background::start(curl);
    events.line_with("shop_web");
    node.ok("user update --revoke dana");
    assert_eq!(events.code(), Some(0));
    assert_eq!(dana.status("/v1/overview"), 401);

    let graph = || {
        owner
            .ask("GET", "/v1/history?service=shop_web&seconds=600", "")
            .1["tasks"]
            .clone()
    };
    let has_point = || {
        let is_running = |tasks: &Value| tasks.as_f64() > Some(0.0);
        graph().as_array().unwrap().iter().any(is_running)
    };
    wait_until("the graph has a point", has_point);
    node.ok("service scale shop_web=0");
    node.ok("stop");
    node.ok("start");
    wait_until("the session and the graph survive a restart", has_point);

    assert_eq!(owner.ask("DELETE", "/v1/dashboard/session", "").0, 204);
    assert_eq!(owner.status("/v1/overview"), 401);
}

#[test]
fn the_dashboard_has_its_host_name_alone_on_every_node() {
    let Some(site) = Site::start(2) else {
        return;
    };
    let [manager, worker] = &site.cluster.nodes[..] else {
        unreachable!()
    };
    site.ok("update --dashboard-host Dash.Apps.Test");
    create(
        manager,
        "all",
        "--route *.apps.test --route shop.apps.test",
        "http3",
    );

    for (command, reason) in [
        (
            "service update --route-add dash.apps.test/api all",
            "carries no other route",
        ),
        (
            "update --dashboard-host shop.apps.test",
            "a host name of its own",
        ),
        (
            "update --dashboard-host https://dash.apps.test",
            "invalid host name",
        ),
        ("update --dashboard-host *.apps.test", "invalid host name"),
        (
            &format!("service update --publish-add {HTTPS_PORT}:80 all"),
            "port",
        ),
    ] {
        let error = manager.refused(command);
        assert!(
            error.contains(reason) && error.lines().count() == 1,
            "{command}: {error}"
        );
    }

    let link = manager.ok("dashboard");
    assert!(
        link.starts_with(&format!("https://dash.apps.test:{HTTPS_PORT}/#login=")),
        "{link}"
    );
    let visitors = site.serving(&["dash.apps.test", "other.apps.test"]);
    let at = |ip| {
        format!(
            "--cacert {} --connect-to ::{ip}:",
            quote(site.file("ca.pem"))
        )
    };

    let session = Browser::of_link(&at(worker.ip), &link).log_in();
    let at_manager = Browser {
        secret: session.secret.clone(),
        ..Browser::of_link(&at(manager.ip), &link)
    };
    for browser in [&session, &at_manager] {
        let overview = wait_for("an overview", || {
            Some(browser.ask("GET", "/v1/overview", "")).filter(|(status, _)| *status == 200)
        });
        assert_eq!(overview.1["routes"].as_array().unwrap().len(), 2);
    }
    assert_eq!(visitors[1].status("dash.apps.test/headers"), "404");
    assert_eq!(visitors[1].status("dash.apps.test/v1/overview"), "401");
    assert_eq!(
        site.visitor(1, HTTP_PORT).status("http://dash.apps.test"),
        "308"
    );

    site.ok("update --dashboard-host off");
    visitors[1].wait_for("dash.apps.test/headers", "200");
}

#[test]
fn a_paused_copy_of_a_backup_has_no_sessions_and_sends_nothing() {
    if !installed(&["curl"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let (ip, passphrase) = (node.ip, cluster.folder().join("passphrase"));
    std::fs::write(&passphrase, "correct horse battery staple").unwrap();
    let backup = format!(
        "{} --passphrase-file {}",
        quote(cluster.folder().join("backup")),
        quote(&passphrase)
    );
    node.ok(&format!(
        "update --notify http://{ip}:9/hook --otlp-endpoint http://{ip}:9"
    ));
    let owner = Browser::of_link("", &node.ok("dashboard")).log_in();
    node.ok(&format!("backup create {backup}"));

    for (options, sends) in [("", 2), ("--availability pause", 0)] {
        node.ok("leave --force");
        node.ok(&format!("init --from-backup {backup} --without-workers {options} --listen-addr {ip}:2377 --dns-addr off"));
        let info = node.ok("info");
        let targets = info
            .split([' ', ',', '\n'])
            .filter(|word| word.trim_end_matches('/') == format!("http://{ip}:9"));
        assert_eq!(targets.count(), sends, "{info}");
        assert_eq!(owner.status("/v1/overview"), 401);
    }
}
