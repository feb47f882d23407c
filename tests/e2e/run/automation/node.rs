//! A Node.js server, which listens on its own sockets, under `tap` and `--autoscale`.
use super::events;
use crate::support::programs::{Background, installed};
use crate::support::{Cluster, TIMEOUT, quote, wait_at_most, wait_until};
use crate::watch::Clients;

const SERVER: &str = "require('http').createServer((request, response) => {
  if (request.url === '/work') for (let round = 0; round < 1e6; round++);
  response.statusCode = request.url.startsWith('/fail') ? 500 : 200;
  response.end('done');
}).listen(3000);";

#[test]
#[ignore = "compiles an interpreter, and waits a minute; cargo xtask test --full runs it"]
fn a_server_shows_its_requests_grows_and_shrinks() {
    if !installed(&["node", "npm"]) {
        return;
    }
    let cluster = Cluster::new();
    let (node, project) = (&cluster.nodes[0], cluster.folder().join("app"));
    let manifest = r#"{"name": "app", "scripts": {"start": "node server.js"}}"#;
    std::fs::create_dir(&project).unwrap();
    std::fs::write(project.join("package.json"), manifest).unwrap();
    std::fs::write(project.join("server.js"), SERVER).unwrap();
    node.ok(&format!("build -t app {}", quote(&project)));
    node.ok("service create -q --name web -p 8000:3000 --limit-cpu 0.2 app");
    wait_until("the server answers", || node.http(8000, "/").is_some());

    let tap = Background::start(node.command("tap web"));
    tap.line_with("CALLER");
    node.http(8000, "/fail?secret");
    let line = tap.next_line().unwrap();
    assert!(
        line.contains(" 500 ") && line.ends_with("GET /fail"),
        "{line}"
    );
    drop(tap);

    node.ok("service update -q --autoscale 1:2 web");
    let clients = Clients::start(4, node, 8000, "/work");
    wait_until("the service grows", || node.running("web").len() == 2);
    assert!(events(node, "web", "scaled")[0].contains("of their CPU"));
    drop(clients);

    let _few = Clients::start(1, node, 8000, "/");
    wait_at_most(2 * TIMEOUT, "the service shrinks", || {
        (node.running("web").len() == 1).then_some(())
    });
}
