//! What reaches the gateway, and when. The end-to-end tests use real servers.
use std::future::{pending, ready};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};

use futures::FutureExt;
use futures::future::BoxFuture;
use minicloud_core::id::ServiceId;
use minicloud_core::spec::Egress;
use minicloud_net::limits::{EGRESS_LINGER, NEXT_ADDRESS_DELAY, REFUSALS_MAX, REFUSALS_PERIOD};
use minicloud_net::{
    Connection, EgressPermit, FlowReceiver, FlowSender, Gateway, NetError, NoUplink, Switch,
    TaskNet,
};
use tokio::time::{Instant, advance};

use crate::support::{BLUE, LOCAL_NODE, any, attach, ip, loopback, routes};

/// Records its calls. Its IPv6 addresses never answer.
#[derive(Default)]
struct Outside {
    answer: Mutex<Vec<IpAddr>>,
    queries: Mutex<Vec<String>>,
    permits: Mutex<Vec<EgressPermit>>,
}

impl Gateway for Outside {
    fn resolve(
        &self,
        _: Option<ServiceId>,
        name: String,
    ) -> BoxFuture<'static, Result<Vec<IpAddr>, NetError>> {
        self.queries.lock().unwrap().push(name);
        ready(Ok(self.answer.lock().unwrap().clone())).boxed()
    }

    fn is_node(&self, _: IpAddr) -> bool {
        false
    }

    fn connect(
        &self,
        permit: EgressPermit,
        _: Connection,
    ) -> BoxFuture<'static, Result<(), NetError>> {
        if permit.remote().is_ipv6() {
            return pending().boxed();
        }
        self.permits.lock().unwrap().push(permit);
        ready(Ok(())).boxed()
    }

    fn open_flow(&self, _: &EgressPermit, _: FlowReceiver) -> Result<FlowSender, NetError> {
        Ok(Box::new(|_| Ok(())))
    }
}

fn egress(rule: &str) -> Egress {
    Egress::of([rule.parse().unwrap()])
}

fn server(port: u16) -> SocketAddr {
    SocketAddr::from(([192, 0, 2, 1], port))
}

fn set_default(switch: &Switch, rule: &str) {
    let mut routes = routes().build();
    routes.egress = Arc::new(egress(rule));
    switch.set_routes(routes);
}

fn task_with(rule: &str) -> (TaskNet, Switch, Arc<Outside>) {
    let outside = Arc::new(Outside::default());
    outside.answer.lock().unwrap().push(server(0).ip());

    let switch = Switch::new(LOCAL_NODE, Arc::new(NoUplink)).with_gateway(outside.clone());
    set_default(&switch, "public");
    (
        attach(&switch, 1, &[BLUE]).with_egress(egress(rule)),
        switch,
        outside,
    )
}

#[tokio::test]
async fn a_name_rule_covers_only_what_the_same_task_has_looked_up() {
    let (task, switch, _) = task_with("a.example:443");
    let other = attach(&switch, 2, &[BLUE]).with_egress(egress("a.example:443"));
    let denied = Some(NetError::Denied);
    assert_eq!(task.connect(None, server(443)).await.err(), denied);

    task.look_up("A.example.").await.unwrap();
    task.connect(None, server(443)).await.unwrap();
    assert_eq!(task.connect(None, server(80)).await.err(), denied);
    assert_eq!(task.connect_host("192.0.2.1", 443).await.err(), denied);
    assert_eq!(other.connect(None, server(443)).await.err(), denied);
}

#[tokio::test]
async fn invalid_names_and_those_of_missing_services_stay_in_the_cluster() {
    let (task, _, outside) = task_with("public");
    for name in ["db", "tasks.db", "db.blue", "db.green.minicloud"] {
        assert_eq!(
            task.look_up(name).await,
            Err(NetError::NameNotFound),
            "{name}"
        );
    }
    for name in [
        "",
        " ",
        "a.b<&>",
        "127.0.0.1:80",
        "[::]:80",
        "http://a.example/",
        "a\0.example",
    ] {
        assert_eq!(
            task.look_up(name).await,
            Err(NetError::InvalidArgument),
            "{name}"
        );
    }

    task.look_up("münchen.example").await.unwrap();
    assert_eq!(*outside.queries.lock().unwrap(), ["xn--mnchen-3ya.example"]);
}

#[tokio::test]
async fn an_outside_name_leads_neither_to_the_task_nor_to_its_neighbour() {
    let (task, switch, outside) = task_with("public");
    let neighbour = attach(&switch, 2, &[BLUE]);
    let _listeners = [&task, &neighbour].map(|net| net.listen(any(80), 8).unwrap());

    for answer in [
        loopback(0).ip(),
        ip(BLUE, 2).into(),
        ip(BLUE, 2).to_ipv6_mapped().into(),
    ] {
        *outside.answer.lock().unwrap() = vec![answer];
        assert_eq!(task.look_up("a.example").await, Err(NetError::Denied));
        assert_eq!(
            task.connect_host("a.example", 80).await.err(),
            Some(NetError::Denied)
        );
    }
}

#[tokio::test]
async fn a_loopback_port_of_the_task_hides_that_of_the_node() {
    let (task, _, outside) = task_with("127.0.0.1");
    let listener = task.listen(any(80), 8).unwrap();
    task.connect(None, loopback(80)).await.unwrap();
    assert_eq!(outside.permits.lock().unwrap().len(), 0);

    drop(listener);
    task.connect(None, loopback(80)).await.unwrap();
    assert_eq!(outside.permits.lock().unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_family_that_does_not_answer_delays_a_connection_only_once() {
    let (task, _, outside) = task_with("public");
    let answer = ["2001:db8::1", "2001:db8::2", "192.0.2.1"];
    *outside.answer.lock().unwrap() = answer.map(|ip| ip.parse().unwrap()).to_vec();

    let began = Instant::now();
    task.connect_host("a.example", 80).await.unwrap();
    assert_eq!(began.elapsed(), NEXT_ADDRESS_DELAY);
}

#[tokio::test(start_paused = true)]
async fn a_permit_ends_with_its_rule_or_a_while_after_its_connection() {
    let (task, switch, outside) = task_with("default");
    let _plain = task.connect(None, server(80)).await.unwrap();
    let secure = task.connect(None, server(443)).await.unwrap();
    let permits = outside.permits.lock().unwrap().clone();
    let (mut revoked, mut kept) = (permits[0].ended().boxed(), permits[1].ended().boxed());
    assert!((&mut revoked).now_or_never().is_none());

    set_default(&switch, "192.0.2.1:443");
    assert!(revoked.now_or_never().is_some());

    tokio::time::timeout(2 * EGRESS_LINGER, &mut kept)
        .await
        .unwrap_err();

    let began = Instant::now();
    drop(secure);
    kept.await;
    assert_eq!(began.elapsed(), EGRESS_LINGER);
}

#[tokio::test(start_paused = true)]
async fn a_port_scan_fills_no_log() {
    let (task, _, _) = task_with("none");
    let lines = Arc::new(Mutex::new(0));
    let counted = lines.clone();
    task.log_refusals(move |_| *counted.lock().unwrap() += 1);

    for period in 1..=2 {
        for port in 1..1_000 {
            task.connect(None, server(port)).await.unwrap_err();
        }
        assert_eq!(*lines.lock().unwrap(), period * REFUSALS_MAX);
        advance(REFUSALS_PERIOD).await;
    }
}
