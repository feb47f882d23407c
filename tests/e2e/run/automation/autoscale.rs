//! `--autoscale`.
use super::events;
use crate::start::dockercoins::wait_for_mining;
use crate::support::{Cluster, Node, deploy_dockercoins, quote, wait_until};
use crate::watch::why::says;
use crate::watch::{Clients, create};

fn replicas(node: &Node, service: &str) -> u64 {
    node.json(&format!("service inspect {service}")).unwrap()[0]["replicas_desired"]
        .as_u64()
        .unwrap()
}

#[test]
fn dockercoins_loses_its_bottleneck() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    deploy_dockercoins(node);
    node.ok("service update -q --autoscale 1:20 rng");
    wait_for_mining(node);
    assert_eq!(replicas(node, "rng"), 1);

    node.ok("service scale -d worker=10");
    wait_until("rng grows", || node.running("rng").len() >= 4);
    assert!(events(node, "rng", "scaled")[0].contains("requests wait for a task"));
    assert!(node.ok("service ls").contains("(auto 1:20)"));
    says(
        node,
        "rng",
        &["It autoscales between 1 and 20 tasks.", "It was scaled"],
    );

    assert!(
        node.refused("service scale rng=21")
            .contains("autoscales between 1 and 20")
    );
    node.ok("service update -q --autoscale 1:2 rng");
    says(
        node,
        "rng",
        &[
            "It does not grow, because its upper bound is 2.",
            "--autoscale 1:",
        ],
    );
}

#[test]
fn a_service_says_why_more_tasks_would_not_help() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("network create back");
    create(node, "db", "--network back --concurrency 1", "http3");
    create(
        node,
        "web",
        "--network back --concurrency 3 -p 8000:80 --autoscale 1:9",
        "http3",
    );
    create(
        node,
        "tight",
        "--concurrency 1 -p 8001:80 --autoscale 1:9 --replicas-max-per-node 2",
        "http3",
    );
    let _clients = (
        Clients::start(8, node, 8000, "/get?url=http://db/slow?ms=50"),
        Clients::start(8, node, 8001, "/slow?ms=100"),
    );

    says(
        node,
        "web",
        &["It does not grow, because it waits for db, which is overloaded."],
    );
    says(
        node,
        "tight",
        &["It does not grow, because no node has room for another task."],
    );
    assert_eq!([replicas(node, "web"), replicas(node, "tight")], [1, 2]);
    assert_eq!(events(node, "web", "scaling_blocked").len(), 1);
}

#[test]
fn a_compose_file_has_the_keys_and_a_new_deployment_keeps_the_size() {
    let cluster = Cluster::new();
    let (node, file) = (&cluster.nodes[0], cluster.folder().join("shop.yml"));
    let deploy = format!("stack deploy -c {} shop", quote(&file));
    let write = |keys: &str| {
        let job = "{image: worker, deploy: {mode: replicated-job}, x-minicloud: {schedule: '0 3 29 2 *', timezone: Asia/Tokyo, \
                   overlap: queue, time_limit: 1h, catch_up: false}}";
        let text = format!(
            "services:\n  report: {job}\n  web:\n    image: rng\n    x-minicloud:\n      {keys}\n"
        );
        std::fs::write(&file, text).unwrap();
    };

    write(
        "autoscale: 2:8\n      autoscale_cpu: 70%\n      idle_timeout: 5m\n      update_max_error_rate: 0.5%",
    );
    node.ok(&deploy);
    assert_eq!(replicas(node, "shop_web"), 2);
    let shown = node.ok("service inspect --pretty shop_web shop_report");
    for part in [
        "2:8, CPU 70%",
        "300s",
        "0.5%",
        "0 3 29 2 * (Asia/Tokyo)",
        "-02-28T18:00:00",
        "queue",
    ] {
        assert!(shown.contains(part), "{part}: {shown}");
    }

    node.ok("service scale -q shop_web=6");
    node.ok(&deploy);
    assert_eq!(
        (
            replicas(node, "shop_web"),
            node.rows("service ps shop_report").len()
        ),
        (6, 0)
    );

    for (keys, problem) in [
        ("autoscale: 8", "shop.yml:6:18: invalid bounds '8'"),
        (
            "schedule: '@daily'",
            "only a job can have a schedule; set deploy.mode",
        ),
        ("timezone: UTC", "need a schedule"),
    ] {
        write(keys);
        let error = node.refused(&deploy);
        assert!(error.contains(problem), "{error}");
    }
}
