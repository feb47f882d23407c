//! One Python image as script, worker and server, with the project in `tests/e2e/frameworks/programs`.
use std::net::SocketAddr;

use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::run::copies::wait_for_copies;
use crate::support::programs::installed;
use crate::support::{http, wait_for, wait_until};

const PORT: u16 = 8000;
const DATA: &str = "--mount source=data,target=/data";

fn built() -> Option<Shop> {
    built_on(1)
}

fn built_on(nodes: usize) -> Option<Shop> {
    let site = Site::start(nodes).filter(|_| installed(&["python3"]))?;
    let shop = Shop::copy_of(site, "tests/e2e/frameworks/programs");
    shop.ok("build -t app .");
    Some(shop)
}

fn address(shop: &Shop, port: u16) -> SocketAddr {
    SocketAddr::new(shop.site.cluster.nodes[0].ip, port)
}

/// Starts the service `web-PORT`, and returns its answer for the path.
fn serve(shop: &Shop, port: u16, flags: &str, command: &str, path: &str) -> String {
    shop.ok(&format!(
        "service create --name web-{port} --publish {port}:8000 {flags} app {command}"
    ));
    let (status, body) = wait_for(command, || http(address(shop, port), path));
    assert_eq!(status, 200, "{command}: {body}");
    body
}

fn wait_for_log(shop: &Shop, service: &str, text: &str) {
    wait_until(text, || {
        shop.ok(&format!("service logs {service}")).contains(text)
    });
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn scripts_and_workers() {
    let Some(shop) = built() else { return };
    shop.ok("run --rm app python -m unittest inside");

    for (code, status) in [
        ("raise SystemExit(3)", 3),
        ("import os; os._exit(4)", 4),
        ("1 / 0", 1),
    ] {
        let mut command = shop.command(&format!("run --rm app python -c '{code}'"));
        assert_eq!(command.output().unwrap().status.code(), Some(status));
    }
    assert_contains(
        &shop.refused("run --rm app python missing.py"),
        "can't open file '/app/missing.py'",
    );

    shop.ok("service create --name worker app python worker.py");
    wait_for_log(&shop, "worker", "worker has started");
    shop.ok("service update --force worker");
    wait_for_log(&shop, "worker", "worker has ended");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn wsgi_servers() {
    let Some(shop) = built() else { return };
    let servers = [
        ("gunicorn -w 2 -e WHO=gunicorn web:app", "gunicorn"),
        ("uwsgi uwsgi.ini", "uwsgi"),
        ("flask --app web run --port 8000", "nobody"),
        ("waitress-serve --port=8000 web:app", "nobody"),
        ("python web.py", "nobody"),
    ];
    for (port, (command, who)) in (PORT..).zip(servers) {
        assert_eq!(serve(&shop, port, "", command, "/"), format!("hello {who}"));
    }
    assert_contains(
        &shop.refused("run --rm app uwsgi uwsgi.ini --chroot /"),
        "add 'uwsgi:chroot' to 'skip'",
    );
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn uvicorn_keeps_one_event_loop() {
    let Some(shop) = built() else { return };
    serve(&shop, PORT, "", "uvicorn live:app --workers 2", "/");
    shop.shell(&format!("python3 check.py live {}", address(&shop, PORT)));

    shop.ok("service update --force web-8000");
    wait_for_log(&shop, "web-8000", "live has shut down");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn django_with_sqlite_on_a_volume() {
    let Some(shop) = built() else { return };
    let manage = format!(
        "run --rm {DATA} --env DJANGO_SUPERUSER_PASSWORD=s3cret-enough app python manage.py"
    );
    shop.ok(&format!("{manage} migrate"));
    shop.ok(&format!(
        "{manage} createsuperuser --no-input --username ada --email ada@example.com"
    ));
    assert_contains(
        &shop.ok(&format!("{manage} collectstatic --no-input")),
        "static files copied",
    );

    let servers = [
        ("python manage.py runserver", "/static/admin/css/base.css"),
        ("gunicorn -w 3 shop.wsgi", "/groups"),
        ("uvicorn shop.asgi:application", "/groups"),
    ];
    for (port, (command, path)) in (PORT..).zip(servers) {
        serve(&shop, port, DATA, command, path);
        shop.shell(&format!("python3 check.py django {}", address(&shop, port)));
        shop.ok(&format!("service rm web-{port}"));
    }
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn the_locks_of_sqlite_hold_while_writers_and_their_node_are_killed() {
    let Some(shop) = built_on(3) else { return };
    let flags = format!("--share-volumes --constraint node.role==worker {DATA},copies=2");
    let rows_and_writers = || {
        let text = shop.ok(&format!("run --rm {flags} app python counter.py check"));
        let numbers = text.split_whitespace().map(|it| it.parse::<u32>().unwrap());
        <[u32; 2]>::try_from(Vec::from_iter(numbers)).unwrap()
    };

    for (name, replicas) in [("steady", 1), ("killed", 2)] {
        shop.ok(&format!(
            "service create --name {name} --replicas {replicas} --stop-grace-period 0s {flags} app python counter.py"
        ));
    }
    for round in 1..=5 {
        wait_until("the new tasks write", || rows_and_writers()[1] > 2 * round);
        shop.ok("service update --force killed");
    }

    let nodes = &shop.site.cluster.nodes;
    let leader = wait_for_copies(&nodes[0], 2);
    let [rows, writers] = rows_and_writers();
    nodes[leader].kill();
    crate::run::copies::wait_for_successor(&nodes[0], leader);
    assert!(rows_and_writers()[0] >= rows);
    wait_until("all tasks write again", || {
        rows_and_writers()[1] >= writers + 3
    });
}
