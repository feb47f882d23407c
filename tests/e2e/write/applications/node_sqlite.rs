//! SQLite in a Node.js application, with the scripts in `tests/e2e/frameworks/node/sqlite`.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::run::copies::{wait_for_copies, wait_for_successor};
use crate::support::programs::installed;
use crate::support::wait_until;

fn project(nodes: usize) -> Option<Shop> {
    let site = Site::start(nodes).filter(|_| installed(&["python3"]))?;
    Some(Shop::copy_of(site, "tests/e2e/frameworks/node"))
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn calls_give_what_node_gives_and_a_file_with_a_wal_opens_whole() {
    let Some(shop) = project(1) else { return };
    // The process ends without a checkpoint, so the table is only in the WAL.
    shop.write(
        "wal.py",
        "import os, sqlite3\ndb = sqlite3.connect('old.db')\n\
         db.executescript('PRAGMA journal_mode = WAL; CREATE TABLE kept AS SELECT 6 * 7 AS answer')\nos._exit(0)\n",
    );
    shop.shell("python3 wal.py && test -s old.db-wal");
    shop.write(
        "old.js",
        "const db = new (require('node:sqlite').DatabaseSync)('old.db');\n\
         console.log('found ' + db.prepare('SELECT * FROM kept').get().answer);",
    );
    shop.ok("build -t app .");

    assert_contains(
        &shop.ok("run --rm app node sqlite/calls.js"),
        shop.shell("cat sqlite/calls.txt").trim(),
    );
    assert_contains(&shop.ok("run --rm app node old.js"), "found 42");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn transactions_stay_whole_while_writers_and_their_node_are_killed() {
    let Some(shop) = project(3) else { return };
    shop.ok("build -t app .");

    let flags =
        "--share-volumes --constraint node.role==worker --mount source=data,target=/data,copies=2";
    let rows_and_writers = || {
        let text = shop.ok(&format!("run --rm {flags} app node sqlite/writer.js check"));
        let numbers = text.split_whitespace().map(|it| it.parse::<u32>().unwrap());
        <[u32; 2]>::try_from(Vec::from_iter(numbers)).unwrap()
    };

    for (name, replicas) in [("steady", 1), ("killed", 2)] {
        shop.ok(&format!(
            "service create --name {name} --replicas {replicas} --stop-grace-period 0s {flags} app node sqlite/writer.js"
        ));
    }
    for round in 1..=3 {
        wait_until("the new tasks write", || rows_and_writers()[1] > 2 * round);
        shop.ok("service update --force killed");
    }

    let nodes = &shop.site.cluster.nodes;
    let leader = wait_for_copies(&nodes[0], 2);
    let [rows, writers] = rows_and_writers();
    nodes[leader].kill();
    wait_for_successor(&nodes[0], leader);
    assert!(rows_and_writers()[0] >= rows);
    wait_until("all tasks write again", || {
        rows_and_writers()[1] >= writers + 3
    });
}
