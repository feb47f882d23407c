//! Clients that are hostile, idle or silent.
use super::site::{HTTPS_PORT, Site};
use super::streams::deploy;
use crate::run::hostile::peak_memory_kib;
use crate::support::programs::output;
use crate::support::quote;

#[test]
fn hostile_clients_are_refused_and_others_are_served() {
    let Some(site) = Site::start(1) else { return };
    let visitor = &deploy(&site)[0];
    let tasks = || site.ok("service ps -q web") + &site.ok("service ps -q socket");
    let before = tasks();

    visitor.python("hostile.py");

    visitor.h2load(100, "https://web.localhost/");
    assert_eq!(tasks(), before);
}

#[test]
#[ignore = "keeps two cores busy"]
fn a_flood_of_uploads_stays_within_the_memory_limit() {
    let Some(site) = Site::start(1) else { return };
    let visitor = &deploy(&site)[0];
    let node = &site.cluster.nodes[0];
    let before_kib = peak_memory_kib(node);

    // No task reads these uploads. Their windows add up to 6 GiB.
    std::fs::write(site.file("upload"), vec![0; 1 << 20]).unwrap();
    output(&format!(
        "h2load -n 25600 -c 200 -m 128 -T 20 -d {} --connect-to {}:{HTTPS_PORT} https://web.localhost/late?ms=25000",
        quote(site.file("upload")),
        node.ip
    ));

    let growth_mib = (peak_memory_kib(node) - before_kib) >> 10;
    assert!(growth_mib < 1024, "the node has grown by {growth_mib} MiB");
    visitor.wait_for("web.localhost", "200");
}

#[test]
#[ignore = "waits for more than two minutes"]
fn idle_connections_are_closed_but_silent_streams_are_not() {
    let Some(site) = Site::start(2) else { return };
    std::thread::scope(|scope| {
        for visitor in deploy(&site) {
            scope.spawn(move || visitor.python("silence.py"));
        }
    });
}
