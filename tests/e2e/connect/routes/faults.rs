//! Nodes that stop or die during requests, and tasks that answer early.
use std::io::Read;
use std::process::Stdio;

use rustix::process::{Signal, kill_process};

use super::site::{ON_NODE1, Site, VERSIONS, assert_contains};
use crate::support::{quote, wait_until};

#[test]
fn a_stopping_node_finishes_the_responses_of_remote_tasks() {
    let Some(site) = Site::start(2) else { return };
    site.create(
        "web",
        "test_streams",
        &format!("--route web.localhost {ON_NODE1}"),
    );
    let visitor = &site.serving(&["web.localhost"])[1];

    let clients = VERSIONS.map(|version| {
        let mut curl = visitor.curl(&format!(
            "{version} --no-buffer web.localhost/events?ms=1500"
        ));
        let mut client = curl.stdout(Stdio::piped()).spawn().unwrap();
        client
            .stdout
            .as_mut()
            .unwrap()
            .read_exact(&mut [0])
            .unwrap();
        client
    });
    site.cluster.nodes[1].ok("stop");

    for client in clients {
        let output = client.wait_with_output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}

#[test]
fn get_requests_survive_the_death_of_a_node_with_tasks() {
    let Some(site) = Site::start(2) else { return };
    site.create("web", "test_streams", "--route web.localhost --mode global");
    let visitor = &site.serving(&["web.localhost"])[0];

    // The first run leaves connections to the other node in the pool.
    visitor.h2load(100, "https://web.localhost/");
    site.cluster.nodes[1].kill();
    visitor.h2load(100, "https://web.localhost/");
}

/// The unit tests of `upstream` check the times.
#[test]
fn routes_avoid_a_silent_node_until_it_answers_again() {
    let Some(site) = Site::start(2) else { return };
    site.create("web", "test_streams", "--route web.localhost --mode global");
    let visitor = &site.serving(&["web.localhost"])[0];
    let signal = |signal| kill_process(site.cluster.nodes[1].pid().unwrap(), signal).unwrap();

    visitor.h2load(20, "https://web.localhost/");
    signal(Signal::STOP);
    visitor.h2load(20, "https://web.localhost/");
    wait_until("the node is avoided", || {
        site.log(0).contains("routes avoid its tasks")
    });
    assert_contains(&visitor.get("-d body web.localhost/echo"), "body");

    signal(Signal::CONT);
    wait_until("the node answers a probe", || {
        site.log(0).contains("routes use its tasks")
    });
}

#[test]
fn a_response_before_the_end_of_an_upload_reaches_the_client() {
    let Some(site) = Site::start(2) else { return };
    site.create(
        "web",
        "test_streams",
        &format!("--route web.localhost --route h2c.localhost,protocol=h2c {ON_NODE1}"),
    );

    std::fs::write(site.file("upload"), vec![0; 4_000_000]).unwrap();
    let upload = format!("--http2 --data-binary @{}", quote(site.file("upload")));

    for visitor in site.serving(&["web.localhost", "h2c.localhost"]) {
        visitor.python("early.py");

        for url in ["web.localhost/unread", "h2c.localhost/unread"] {
            assert_eq!(visitor.get(&format!("{upload} {url}")), "web-1 /unread");
        }
        assert_eq!(
            visitor.status(&format!("{upload} web.localhost/empty")),
            "204"
        );
    }
}
