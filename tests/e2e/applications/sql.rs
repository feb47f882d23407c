//! The image `sqlite` with `minicloud sql`, migrations, and the clients of libSQL.
use super::{Shop, in_repository};
use crate::routes::site::{Site, assert_contains};
use crate::support::programs::{in_target, installed, output, skip};
use crate::support::{quote, wait_for, wait_until};

const COMPOSE_FILE: &str = "
services:
  migrate:
    build: migrations
    environment: {DATABASE_URL: 'http://db', DATABASE_TOKEN_FILE: /run/secrets/token}
    secrets: [token]
    depends_on: [db]
    restart: 'no'
    deploy: {mode: replicated-job}
  web:
    image: hasher
    depends_on: {migrate: {condition: service_completed_successfully}}
  db:
    image: sqlite
    environment: {SQLITE_TOKEN_FILE: /run/secrets/token}
    secrets: [token]
    volumes: ['data:/data']
    deploy: {placement: {constraints: [node.role==worker]}}
secrets:
  token: {file: token}
volumes:
  data: {x-minicloud: {copies: 2}}
";
const SQL: &str = "sql --token-file token db";

#[test]
fn a_database_is_migrated_queried_exported_and_survives_its_node() {
    let Some(site) = Site::start(3).filter(|_| installed(&["python3"])) else {
        return;
    };
    let shop = Shop::empty(site);
    shop.write("compose.yml", COMPOSE_FILE);
    shop.write("token", "sesame\n");
    shop.write(
        "migrations/1.sql",
        "CREATE TABLE t (n INTEGER, v);\nINSERT INTO t VALUES (1, 'one');",
    );
    shop.ok("deploy");
    assert_contains(&shop.ok("deploy"), "Service shop_migrate  runs again");
    assert_contains(&shop.refused("sql db 'SELECT 1'"), "needs the right token");
    assert_contains(&shop.refused("sql web 'SELECT 1'"), "is not a database");

    assert_contains(&shop.ok(&format!("{SQL} .schema")), "CREATE TABLE t ");
    let heading = shop.ok(&format!("{SQL} 'SELECT 1 +\n2'"));
    assert_eq!(heading.lines().count(), 2, "{heading}");

    // The application stays as it is if its migration fails.
    shop.write(
        "migrations/2.sql",
        "INSERT INTO t VALUES (2, 'two');\nSELEKT;",
    );
    shop.replace("compose.yml", "image: hasher", "image: rng");
    assert_contains(&shop.refused("deploy"), "2.sql:2");
    assert_contains(&shop.ok("service ls"), "hasher");

    let file = "\u{feff}BEGIN;\r\nINSERT INTO t VALUES (9223372036854775807, x'00ff');\r\nCOMMIT;\r\n\
                BEGIN; INSERT INTO t VALUES (3, 'lost');\r\nSELECT * FROM missing;";
    shop.write("seed.sql", file);
    assert_contains(
        &shop.refused(&format!("{SQL} -f seed.sql")),
        "seed.sql: line 5: ",
    );
    assert_contains(
        &shop.refused(&format!("{SQL} 'BEGIN; DELETE FROM t'")),
        "no COMMIT",
    );

    let select = format!("{SQL} --format json 'SELECT * FROM t'");
    let rows = "{\"n\":1,\"v\":\"one\"}\n{\"n\":9223372036854775807,\"v\":\"x'00ff'\"}\n";
    assert_eq!(shop.ok(&select), rows);

    shop.ok(&format!("{SQL} --export out.db"));
    let script = "import sqlite3, sys; db = sqlite3.connect(sys.argv[1]); \
                  print(db.execute('DELETE FROM t WHERE n > 1').rowcount); db.commit(); db.close()";
    let exported = quote(shop.folder.join("out.db"));
    assert_eq!(
        output(&format!("python3 -c {} {exported}", quote(script))),
        "1\n"
    );
    assert_contains(
        &shop.refused(&format!("{SQL} --import seed.sql")),
        "not a SQLite database",
    );
    shop.ok(&format!("{SQL} --import out.db"));

    let cluster = &shop.site.cluster;
    wait_until("two copies", || shop.ok("volume ls").contains("2/2"));
    let node = cluster.nodes[0].running("shop_db")[0]["node"].clone();
    cluster.nodes[if node == "node2" { 1 } else { 2 }].kill();
    let found = wait_for("the database is back", || {
        let output = shop.command(&select).output().unwrap();
        output.status.success().then_some(output.stdout)
    });
    assert_eq!(found, b"{\"n\":1,\"v\":\"one\"}\n");
}

#[test]
fn libsql_drizzle_and_the_driver_for_python_work() {
    let Some(site) = Site::start(1) else { return };
    site.ok("service create --name db --publish 8000:80 sqlite");
    assert_eq!(
        site.ok("sql db 'SELECT 1e999 AS a, NULL AS b'"),
        "a       b\n1e999   NULL\n"
    );

    let id = site.ok("service ls -q");
    let by_prefix = format!("sql {} 'SELECT 1'", &id[..2]);
    if !id.starts_with("db") {
        assert_contains(
            &site.cluster.nodes[0].refused(&by_prefix),
            "no such service",
        );
    }

    let clients = in_target("projects/tests/e2e/sql/clients/clients.mjs");
    if !clients.is_file() {
        return skip("the clients from npm are not installed: cargo xtask test installs them");
    }
    let url = format!("http://{}:8000", site.cluster.nodes[0].ip);
    output(&format!("node {} {url}", quote(clients)));
    if installed(&["python3"]) {
        let driver = quote(in_repository("tests/e2e/frameworks/python/check_hrana.py"));
        output(&format!("python3 -B {driver} {url}"));
    }
}
