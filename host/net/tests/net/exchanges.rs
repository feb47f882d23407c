//! What the monitor learns from the connections that tasks read and write themselves.
use std::sync::Arc;

use minicloud_core::http_table::HttpTarget;
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::spec::HttpVersion;
use minicloud_net::monitor::{Flow, Interest, Watch};
use minicloud_net::{Connection, Listener, NoUplink, Switch, TaskNet};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{BLUE, INGRESS, LOCAL_NODE, addresses, any, routes, vip};

const WEB: ServiceId = ServiceId(1);
const CALLER: ServiceId = ServiceId(2);
const CALL: Flow = Flow::Call {
    from: CALLER,
    to: Some(WEB),
};

struct World {
    switch: Switch,
    caller: TaskNet,
    listener: Listener,
    watch: Watch,
    _web: TaskNet,
}

impl World {
    fn new() -> World {
        let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink));
        let services = routes()
            .service(1, "web", &[BLUE, INGRESS], &[(1, LOCAL_NODE)])
            .service(2, "caller", &[BLUE], &[(2, LOCAL_NODE)]);
        switch.set_routes(services.build());

        let web = switch.attach(TaskId(1), Some(WEB), addresses(&[BLUE, INGRESS], 1));
        World {
            caller: switch.attach(TaskId(2), Some(CALLER), addresses(&[BLUE], 2)),
            listener: web.listen(any(80), 8).unwrap(),
            watch: switch.monitor().watch(Interest::Service {
                id: WEB,
                per_second: 100,
            }),
            switch,
            _web: web,
        }
    }

    /// Plays a connection from the other service, and closes it.
    async fn call(&self, script: &[&str]) {
        let client = self.caller.connect(None, vip(BLUE, 1, 80)).await.unwrap();
        self.play(client, script).await;
    }

    /// The client sends the pieces that start with `>`, and the server the others.
    async fn play(&self, mut client: Connection, script: &[&str]) {
        let mut server = self.listener.accept().await.unwrap();
        for piece in script {
            let (from, to, text) = match piece.strip_prefix('>') {
                Some(text) => (&mut client, &mut server, text),
                None => (&mut server, &mut client, *piece),
            };
            from.write_all(text.as_bytes()).await.unwrap();
            to.read_exact(&mut vec![0; text.len()]).await.unwrap();
        }
    }

    fn tapped(&mut self) -> Vec<String> {
        let records = self.watch.take(100).into_iter();
        let lines = records.map(|it| format!("{} {} {:?}", it.method, it.path, it.status));
        lines.map(|line| line.trim().to_owned()).collect()
    }

    /// Returns the requests and the errors.
    fn counted(&self, flow: Flow) -> (u64, u64) {
        let counts = self.switch.monitor().meter(flow).counts();
        (counts.requests(), counts.errors)
    }
}

#[tokio::test]
async fn each_request_of_http_counts_once_with_its_status() {
    let mut world = World::new();
    let large = format!("HTTP/1.1 503 Busy\r\n\r\n{}", "x".repeat(20_000));
    let script = [
        ">GET /a?secret HTTP/1.1\r\n\r\n",
        "HTTP/1.1 200 OK\r\n\r\n",
        "HTTP/1.1 500 is the body",
        ">PUT /early HTTP/1.1\r\n\r\n",
        "HTTP/1.1 413 Large\r\n\r\n",
        ">the rest of the upload",
        ">PO",
        ">ST /pie",
        ">ces HTTP/1.1\r\nexpect: 100-continue\r\n\r\n",
        "HTTP/1.1 100 Continue\r\n\r\n",
        ">GET /is/the/body",
        &large,
        ">GET /\u{1b}never HTTP/1.1\r\n\r\n",
    ];
    world.call(&script).await;

    let expected = [
        "GET /a Some(200)",
        "PUT /early Some(413)",
        "POST /pieces Some(503)",
        "GET /%1Bnever None",
    ];
    assert_eq!(world.tapped(), expected);
    assert_eq!(world.counted(Flow::Served(WEB)), (4, 2));
    assert_eq!(world.counted(CALL), (4, 2));
}

#[tokio::test]
async fn other_protocols_show_no_content_and_have_no_errors() {
    for script in [
        &[">*1\r\n$4\r\nPING\r\n", "+PONG\r\n", ">*1\r\n"][..],
        &[">GET /key\r\n", "$-1\r\n", ">GET /key\r\n"],
        &["220 hello\r\n", ">GET /a", "HTTP/1.1 500 ", ">GET /a"],
    ] {
        let mut world = World::new();
        world.call(script).await;
        assert_eq!(world.tapped(), ["None"], "{script:?}");
        assert_eq!(world.counted(Flow::Served(WEB)), (1, 0), "{script:?}");
    }
}

#[tokio::test]
async fn an_upgrade_ends_http() {
    let mut world = World::new();
    let script = [
        ">GET /ws HTTP/1.1\r\n\r\n",
        "HTTP/1.1 101 Switching\r\n\r\n",
        ">GET /message",
        "HTTP/1.1 500 ",
    ];
    world.call(&script).await;
    assert_eq!(world.tapped(), ["GET /ws Some(101)", "None"]);
}

#[tokio::test]
async fn a_request_of_a_route_counts_but_only_the_route_reports_it() {
    let mut world = World::new();
    let target = HttpTarget {
        service: WEB,
        port: 80,
        follows_http_port: false,
        protocol: None,
    };
    let switch = &world.switch;
    let connecting = switch.connect_http_target(target, HttpVersion::Http1, None);
    let (client, _lease) = connecting.await.unwrap();

    let script = [">GET / HTTP/1.1\r\n\r\n", "HTTP/1.1 500 Oops\r\n\r\n"];
    world.play(client, &script).await;
    assert!(world.tapped().is_empty());
    assert_eq!(world.counted(Flow::Served(WEB)), (1, 1));
}
