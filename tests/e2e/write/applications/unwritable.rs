//! The bundled servers answer reads while they cannot write.
use std::time::Duration;

use redis::Commands;

use crate::connect::routes::site::assert_contains;
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, Node, wait_for, wait_until};

const REPLY_TIMEOUT: Duration = Duration::from_secs(30);
const INSERT: &str = "sql db 'INSERT INTO t VALUES (zeroblob(3000000))'";

#[test]
fn on_a_volume_at_its_size_limit() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    start(node, ",size=2m");

    check(node);
}

#[test]
fn on_a_full_disk() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let Some(disk) = SmallDisk::mount(&node.data_dir.join("volumes"), 16) else {
        return;
    };
    start(node, "");

    let filler = disk.fill();
    check(node);

    std::fs::remove_file(filler).unwrap();
    wait_until("redis accepts writes", || {
        connect(node).set::<_, _, ()>("later", 1).is_ok()
    });
    node.ok(INSERT);

    node.ok("service update --force cache");
    assert_eq!(connect(node).strlen::<_, u32>("large").unwrap(), 3_000_000);
}

#[test]
fn without_room_for_the_wal_of_sqlite() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("service create --name db --mount source=db,target=/data,size=2m sqlite");
    node.ok(
        "sql db 'CREATE TABLE t (a); INSERT INTO t VALUES (1); PRAGMA wal_checkpoint(TRUNCATE)'",
    );
    node.ok("service scale db=0");

    let id = node.rows("volume ls")[0]["id"].clone();
    let folder = node.data_dir.join("volumes").join(id.as_str().unwrap());
    std::fs::remove_file(folder.join("sqlite.db-wal")).unwrap();
    std::fs::write(folder.join("filler"), vec![1; 3 << 20]).unwrap();
    node.ok("service scale db=1");

    let insert = "sql db 'INSERT INTO t VALUES (2)'";
    assert_eq!(node.ok("sql db 'SELECT a FROM t'"), "a\n1\n");
    assert_contains(&node.refused(insert), "full");
    assert!(!folder.join("sqlite.db-wal").exists());

    std::fs::remove_file(folder.join("filler")).unwrap();
    wait_until("sqlite accepts writes", || {
        node.command(insert).output().unwrap().status.success()
    });
    node.ok("service update --force db");
    assert_eq!(node.ok("sql db 'SELECT a FROM t'"), "a\n1\n2\n");
}

#[test]
fn at_maxmemory() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("service create --name cache -p 6379:6379 redis --maxmemory 2mb");
    let mut redis = connect(node);

    let value = "x".repeat(500_000);
    let error = (0..10).find_map(|key| redis.set::<_, _, ()>(key, &value).err());
    assert_eq!(error.unwrap().code(), Some("OOM"));
    assert_eq!(redis.get::<_, String>(0).unwrap(), value);
}

fn start(node: &Node, size: &str) {
    let mount = |name| format!("--name {name} --mount source={name},target=/data{size}");
    node.ok(&format!("service create {} sqlite", mount("db")));
    node.ok(&format!(
        "service create {} -p 6379:6379 redis",
        mount("cache")
    ));

    node.ok("sql db 'CREATE TABLE t (a); INSERT INTO t VALUES (1)'");
    connect(node).set::<_, _, ()>("kept", 1).unwrap();
}

/// Both servers must also start while they cannot write.
fn check(node: &Node) {
    for is_restarted in [false, true] {
        if is_restarted {
            node.ok("service update --force db");
            node.ok("service update --force cache");
        }

        assert_contains(&node.refused(INSERT), "full");
        assert_eq!(node.ok("sql db 'SELECT a FROM t'"), "a\n1\n");

        let mut writer = connect(node);
        let error = writer
            .set::<_, _, ()>("large", "x".repeat(3_000_000))
            .unwrap_err();
        assert_contains(&error.to_string(), "only in memory");
        assert_eq!(writer.get::<_, u32>("kept").unwrap(), 1);

        let error = connect(node).del::<_, ()>("kept").unwrap_err();
        assert_contains(&error.to_string(), "No space left on device");
        assert_eq!(connect(node).get::<_, u32>("kept").unwrap(), 1);
    }
}

fn connect(node: &Node) -> redis::Connection {
    wait_for("redis answers", || {
        let client = redis::Client::open(format!("redis://{}:6379/", node.ip)).ok()?;
        let mut redis = client.get_connection_with_timeout(REPLY_TIMEOUT).ok()?;
        redis.set_read_timeout(Some(REPLY_TIMEOUT)).ok()?;
        redis::cmd("PING").exec(&mut redis).ok()?;
        Some(redis)
    })
}
