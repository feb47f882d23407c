//! `deploy`: its dry run, its order, and its rollback.
use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use minicloud_client::socket;
use rustix::process::Signal;

use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::{guest, quote};

#[test]
fn a_site_reaches_all_nodes_with_its_files() {
    let Some(site) = Site::start(2) else { return };
    let shop = Shop::from_template(site, "static");
    let text = "a line of text\n".repeat(200);
    shop.write("public/a text.txt", &text);
    shop.write("public/.env", "PASSWORD=sesame");
    shop.write(
        "compose.override.yml",
        "services: {site: {x-routes: [dev.localhost]}}",
    );
    shop.write(
        "compose.production.yml",
        "services: {site: {deploy: {placement: {constraints: [node.role==worker]}}}}",
    );

    let printed = shop.ok("deploy");
    assert_contains(&printed, "Service shop_site  https://shop.localhost:7443\n");
    assert!(!printed.contains("dev.localhost"), "{printed}");
    assert_eq!(
        shop.site.cluster.nodes[0].running("shop_site")[0]["node"],
        "node2"
    );

    let visitor = &shop.site.serving(&["shop.localhost"])[0];
    let url = "shop.localhost/a%20text.txt";
    for encoding in ["br", "gzip"] {
        let request = format!("-i --compressed -H 'Accept-Encoding: {encoding}' {url}");
        let response = visitor.get(&request);
        assert_contains(&response, &format!("content-encoding: {encoding}"));
        assert!(response.ends_with(&text), "{response}");
    }
    assert_eq!(visitor.get(&format!("--range 2-5 {url}")), "line");
    let etag = visitor.get(&format!("-o /dev/null -w %header{{etag}} {url}"));
    let conditional = format!("-H {} {url}", quote(format!("If-None-Match: {etag}")));
    assert_eq!(visitor.status(&conditional), "304");
    assert_eq!(visitor.status("shop.localhost/.env"), "404");

    assert_contains(&shop.ok("deploy"), "Service shop_site  unchanged");
    assert_contains(
        &shop.refused("compose up --watch"),
        "is deployed on this cluster",
    );

    shop.write("public/a text.txt", "new");
    shop.under_load(|| drop(shop.ok("deploy")));
    assert_eq!(visitor.get(&conditional), "new");
    shop.ok("service rollback shop_site");
    assert_eq!(visitor.status(&conditional), "304");
}

#[test]
fn a_failed_deployment_is_taken_back_and_shows_the_log() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    let (web, program) = (guest("test_http3"), guest("test-cli2"));
    shop.write("password", "one");
    shop.write(
        "compose.yml",
        format!(
            "services:
               web: {{image: {web:?}, environment: {{MODE: old}}, secrets: [password]}}
               worker: {{image: {program:?}, command: sleep 600000, depends_on: [web]}}
             secrets:
               password: {{file: password}}"
        )
        .replace("\n             ", "\n"),
    );
    assert_contains(&shop.ok("deploy --dry-run"), "+ service shop_web\n");
    assert_eq!(shop.ok("service ls -q"), "");
    shop.ok("deploy");
    let unchanged = "= service shop_web\n= service shop_worker\n";
    assert_eq!(shop.ok("deploy --dry-run"), unchanged);

    shop.write("password", "two");
    shop.replace("compose.yml", "MODE: old", "MODE: new");
    shop.replace("compose.yml", "sleep 600000", "panic");
    shop.replace(
        "compose.yml",
        "services:",
        "services:\n  added: {image: hasher}",
    );
    let difference = shop.ok("deploy --dry-run");
    for line in [
        "+ service shop_added\n~ service shop_web\n",
        r#"env.MODE: "old" -> "new""#,
        r#""shop_password" -> "shop_password (new content)""#,
    ] {
        assert_contains(&difference, line);
    }

    let printed = shop.refused("deploy");
    for line in [
        "shop_worker.1 | requested by the test",
        "src/main.rs:",
        "Service shop_web  rolled back",
        "Service shop_added  removed",
        "error: the deployment of shop was rolled back",
    ] {
        assert_contains(&printed, line);
    }
    assert_contains(&shop.ok("service inspect shop_web"), "old");
    assert_eq!(shop.site.cluster.nodes[0].running("shop_worker").len(), 1);

    // The old version is unchanged for the cluster, although its last update has failed.
    shop.replace("compose.yml", "command: panic", "command: sleep 600000");
    assert_contains(&shop.ok("deploy"), "Service shop_worker  unchanged");
}

#[test]
fn a_rollback_passes_over_the_version_of_an_interrupted_deployment() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    let services = |command: &str, constraint: &str| {
        let program = guest("test-cli2");
        let deploy = format!("deploy: {{placement: {{constraints: [{constraint}]}}}}");
        let worker = format!("worker: {{image: {program:?}, command: {command}, {deploy}}}");
        shop.write("compose.yml", format!("services: {{{worker}}}"));
    };

    services("sleep 600000", "");
    shop.ok("deploy");

    services("sleep 700000", "node.hostname==none");
    let mut stuck = shop.start("deploy");
    stuck.line_with("Service shop_worker  updated");
    stuck.signal(Signal::INT);
    stuck.code();
    shop.ok("stack cancel -d shop");

    services("panic", "");
    assert_contains(&shop.refused("deploy"), "of shop was rolled back");
    services("sleep 600000", "");
    assert_eq!(shop.ok("deploy --dry-run"), "= service shop_worker\n");
}

#[test]
fn a_deployment_whose_answer_is_lost_is_made_once() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    shop.write("compose.yml", "services: {web: {image: hasher}}");

    let public = socket::path(&shop.site.cluster.nodes[0].data_dir);
    let real = public.with_extension("real");
    std::fs::rename(&public, &real).unwrap();
    let listener = UnixListener::bind(public).unwrap();
    std::thread::spawn(move || {
        for client in listener.incoming().map_while(Result::ok) {
            let Ok(node) = UnixStream::connect(&real) else {
                return;
            };
            std::thread::spawn(move || relay_without_first_answer(&client, &node));
        }
    });

    assert_contains(&shop.ok("deploy"), "Deployed shop");
    assert!(HAS_LOST_ANSWER.load(SeqCst));
    assert_eq!(
        shop.site.cluster.nodes[0].rows("stack history shop").len(),
        1
    );
}

static HAS_LOST_ANSWER: AtomicBool = AtomicBool::new(false);

fn relay_without_first_answer(mut client: &UnixStream, mut node: &UnixStream) {
    let is_declared = &AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(length @ 1..) = client.read(&mut buffer) {
                let request = &buffer[..length];
                if request.starts_with(b"POST /v1/stacks/") && !HAS_LOST_ANSWER.swap(true, SeqCst) {
                    is_declared.store(true, SeqCst);
                }
                node.write_all(request).ok();
            }
            node.shutdown(Shutdown::Both).ok();
        });

        let mut buffer = [0; 4096];
        while let Ok(length @ 1..) = node.read(&mut buffer)
            && !is_declared.load(SeqCst)
        {
            client.write_all(&buffer[..length]).ok();
        }
        client.shutdown(Shutdown::Both).ok();
    });
}

/// This is how files for Docker write a migration.
#[test]
fn an_awaited_service_runs_once_for_each_deployment_and_can_stop_it() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    let services = |command: &str, image: &str| {
        let program = guest("test-cli2");
        let needs = "depends_on: {setup: {condition: service_completed_successfully}}";
        let setup = format!("setup: {{image: {program:?}, command: {command}}}");
        shop.write(
            "compose.yml",
            format!("services: {{{setup}, web: {{image: {image}, {needs}}}}}"),
        );
    };

    services("hello", "hasher");
    shop.ok("deploy");
    shop.ok("deploy");
    assert_eq!(shop.ok("service logs --raw shop_setup"), "hello\nhello\n");

    services("exit 1", "rng");
    assert!(!shop.refused("deploy").contains("shop_web"));
}
