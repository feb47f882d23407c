//! The image `sqlite` with `minicloud sql`, migrations, and the clients of libSQL.
use super::{Shop, in_repository};
use crate::connect::routes::site::{Site, assert_contains};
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
    site.ok("service create --name db --publish 8000:80 -e SQLITE_PUBLIC=1 sqlite");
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

/// `live.db` has its second row only in its WAL. `closed.db` has a journal without changes.
const DATABASES: &str = "
import os, sqlite3
live = sqlite3.connect('live.db', isolation_level=None)
live.executescript('PRAGMA journal_mode=WAL; CREATE TABLE t (x); INSERT INTO t VALUES (1); PRAGMA wal_checkpoint')
live.execute('INSERT INTO t VALUES (2)')
os.symlink('live.db', 'link.db')
sqlite3.connect('closed.db').executescript('PRAGMA journal_mode=PERSIST; CREATE TABLE t (x); INSERT INTO t VALUES (3)')
os._exit(0)
";

#[test]
fn the_files_of_sqlite3_are_loaded_or_explained() {
    let Some(site) = Site::start(1).filter(|_| installed(&["python3"])) else {
        return;
    };
    let shop = Shop::empty(site);
    shop.ok("service create --name db sqlite");
    shop.shell(&format!("python3 -c {}", quote(DATABASES)));

    assert_contains(
        &shop.refused("sql db --import link.db"),
        "live.db-wal has changes",
    );
    assert_contains(
        &shop.refused("sql db --export link.db"),
        "live.db-wal would damage",
    );
    assert_contains(&shop.refused("sql db -f closed.db"), "use --import");
    shop.shell("test -s closed.db-journal");
    shop.ok("sql db --import closed.db");

    shop.write("shell.sql", "DELETE FROM t;\n.headers on\nSELECT 1;\n");
    assert_contains(
        &shop.refused("sql db -f shell.sql"),
        "shell.sql: line 2: .headers ",
    );
    shop.write("dump.sql", "DELETE FROM t;\nPRAGMA writable_schema=ON;\n");
    assert_contains(&shop.refused("sql db -f dump.sql"), "use --import");

    let select =
        r#"SELECT x, NULL AS "a b", '' AS c, 'say "tea",' || char(10) AS d, 1.5 AS e FROM t"#;
    assert_eq!(
        shop.ok(&format!("sql db --format csv {}", quote(select))),
        "x,\"a b\",c,d,e\n3,,\"\",\"say \"\"tea\"\",\n\",1.5\n"
    );

    // Together, the rows exceed the 16 MiB of a response.
    let many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20000) \
                SELECT hex(zeroblob(450)) AS text, i FROM n";
    let rows = shop.ok(&format!("sql db --format json '{many}'"));
    assert_eq!(rows.lines().count(), 20_000);
    assert!(rows.ends_with("\"i\":20000}\n"));
}
