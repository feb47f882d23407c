//! Which service gets an HTTP request. The tests build their clusters with the commands of the scenarios.
mod script;
mod world;

use std::collections::BTreeMap;

use minicloud_core::http_table::HttpTable;
use minicloud_core::view;

use world::World;

/// Runs commands that print nothing, each until the cluster has converged.
#[track_caller]
fn run(world: &mut World, commands: &[&str]) {
    for command in commands {
        assert_eq!(script::run(world, command), "", "{command}");
        world.settle();
    }
    world.check();
}

fn cluster(commands: &[&str]) -> World {
    let mut world = World::new();
    run(&mut world, &["add-nodes 1"]);
    run(&mut world, commands);
    world
}

fn table(world: &World) -> HttpTable {
    HttpTable::new(&view::routes(&world.state))
}

#[test]
fn a_name_comes_before_a_wildcard_and_a_long_path_before_a_short_one() {
    let mut world = cluster(&[
        "create-service api route=shop.test/api route=docs.test/api",
        "create-service web route=shop.test",
        "create-service admin route=shop.test/api/admin route=shop.test/api-2 route=*.test/admin",
        "create-service any route=*.test",
    ]);

    for (url, expected) in [
        ("shop.test/", "web:80 100%"),
        ("shop.test/apis", "web:80 100%"),
        ("shop.test/API", "web:80 100%"),
        ("shop.test/admin", "web:80 100%"),
        ("shop.test/api", "api:80 100%"),
        ("shop.test/api/administer", "api:80 100%"),
        ("shop.test/api/admin/", "admin:80 100%"),
        ("shop.test/api-2/x", "admin:80 100%"),
        ("docs.test/admin", "admin:80 100%"),
        ("docs.test/", "any:80 100%"),
        ("test/", "no route"),
        ("a.shop.test/", "no route"),
    ] {
        assert_eq!(
            script::run(&mut world, &format!("route {url}")),
            expected,
            "{url}"
        );
    }
}

#[test]
fn shares_follow_weights_and_available_tasks() {
    let mut world = cluster(&["create-service new", "create-service old route=a.test"]);

    for (command, expected) in [
        ("update-service new route=a.test", "old:80 100%"),
        ("update-service old image=v2", "old:80 100%"),
        ("update-service new weight=10", "new:80 10%, old:80 90%"),
        ("scale new=0", "old:80 100%"),
        ("scale new=5 old=0", "new:80 100%"),
        ("scale old=1", "new:80 10%, old:80 90%"),
        ("update-service old weight=30", "new:80 25%, old:80 75%"),
        ("update-service new weight=90", "new:80 75%, old:80 25%"),
        ("update-service new weight=0", "old:80 100%"),
        ("update-service old weight=0", "nobody 100%"),
        ("remove-service old", "new:80 100%"),
    ] {
        run(&mut world, &[command]);
        assert_eq!(
            script::run(&mut world, "route a.test/"),
            expected,
            "{command}"
        );
    }
}

#[test]
fn a_weight_holds_for_short_series_and_for_clients_that_take_turns() {
    let world = cluster(&[
        "create-service old route=a.test",
        "create-service new route=a.test,port=81 weight=10",
    ]);
    let table = table(&world);
    let route = table.find("a.test", "/").unwrap();

    for first in [0, 12_345, u64::MAX - 50] {
        for clients in [1, 2, 4, 10] {
            let mut counts: BTreeMap<u16, u32> = BTreeMap::new();
            for turn in 0..100 {
                let target = route.target(first.wrapping_add(turn * clients)).unwrap();
                *counts.entry(target.port).or_default() += 1;
            }
            assert!(
                (7..=13).contains(&counts[&81]),
                "{first} {clients}: {counts:?}"
            );
        }
    }
}

#[test]
fn hosts_do_not_depend_on_paths() {
    let mut world = cluster(&["create-service web route=a.test/x"]);
    let before = table(&world);
    assert!(before.has_host("a.test") && !before.has_host("b.test"));

    run(&mut world, &["update-service web route=a.test/y"]);
    assert!(table(&world).has_same_hosts(&before));

    run(&mut world, &["create-service any route=*.test/z"]);
    assert!(!table(&world).has_same_hosts(&before));
    assert!(table(&world).has_host("b.test"));
}
