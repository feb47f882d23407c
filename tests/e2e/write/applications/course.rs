//! The steps of a course on Docker Swarm, with the four languages in `tests/e2e/frameworks/course`.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::start::dockercoins_speed::hashes_per_second;
use crate::support::programs::{has_go, output};
use crate::support::wait_until;

const SERVICES: [&str; 4] = ["judge", "dice", "board", "player"];

/// The delays of the application set the upper limits. The lower ones only tell the stages apart.
#[test]
#[ignore = "builds four languages; cargo xtask test --full runs it"]
fn from_compose_on_one_node_to_services_on_three() {
    let Some(site) = Site::start(1).filter(|_| has_go()) else {
        return;
    };
    let mut shop = Shop::copy_of(site, "tests/e2e/frameworks/course");
    let Some(_source) = shop.use_gems() else {
        return;
    };
    let speed = |shop: &Shop| hashes_per_second(&shop.site.cluster.nodes[0]);

    shop.ok("compose up -d");
    let one = speed(&shop);
    assert!(one > 0.0 && one < 3.5, "{one}");
    shop.ok("compose up -d --scale player=2");
    let two = speed(&shop);
    assert!((1.7..2.3).contains(&(two / one)), "{one} {two}");
    shop.ok("compose up -d --scale player=10");
    let ten = speed(&shop);
    assert!(ten > two && ten < 10.3, "{ten}");

    for port in [8001, 8002] {
        let ip = shop.site.cluster.nodes[0].ip;
        assert_contains(&output(&format!("httping -c 3 {ip}:{port}")), "3 ok");
    }
    wait_until("the bottleneck is named", || {
        let why = shop.command("why").output().unwrap();
        String::from_utf8_lossy(&why.stdout).contains("shop_dice")
    });
    shop.ok("compose down");

    shop.site.cluster.join("worker");
    shop.site.cluster.join("worker");
    shop.ok("service create --name registry --publish 5000:5000 registry");
    for service in SERVICES {
        shop.ok(&format!(
            "build -t 127.0.0.1:5000/{service}:v0.1 ./{service}"
        ));
        shop.ok(&format!("push 127.0.0.1:5000/{service}:v0.1"));
    }
    shop.ok("network create --driver overlay game");
    shop.ok("service create --network game --name redis redis");
    for service in SERVICES {
        let mode = if service == "dice" {
            "global"
        } else {
            "replicated"
        };
        shop.ok(&format!(
            "service create --network game --name {service} --mode {mode} 127.0.0.1:5000/{service}:v0.1"
        ));
    }
    shop.ok("service update board --publish-add 8000:80");
    shop.ok("service update player --replicas 10");

    let spread = speed(&shop);
    eprintln!("{one:.2}, {two:.2}, {ten:.2} and {spread:.2} throws per second");
    assert!(spread > 1.5 * ten, "{ten} {spread}");
}
