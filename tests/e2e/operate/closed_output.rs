//! A reader that leaves early, as `head` does, ends a stream but no other work.
use crate::support::Cluster;
use crate::support::laptop::Laptop;

/// Runs a line whose standard output has no reader.
fn unread(laptop: &Laptop, line: &str) {
    laptop.ok(&format!("exec > >(:); wait $!; {line}"));
}

#[test]
fn commands_finish_their_changes_and_streams_end() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let laptop = Laptop::of_user(node, "--role administrator admin");

    let compose = "{name: shop, services: {db: {image: sqlite}, web: {image: hasher}}}";
    std::fs::write(laptop.home().join("compose.yml"), compose).unwrap();
    unread(&laptop, "minicloud deploy");
    assert_eq!(node.ok("service ls -q").lines().count(), 2);

    let inserts = "INSERT INTO t VALUES (1) RETURNING a;\n".repeat(1000);
    let statements = format!("CREATE TABLE t (a);\n{inserts}");
    std::fs::write(laptop.home().join("rows.sql"), statements).unwrap();
    unread(&laptop, "minicloud sql db -f rows.sql");
    assert!(
        node.ok("sql shop_db 'SELECT count(*) FROM t'")
            .contains("1000")
    );

    unread(&laptop, "minicloud events --since 1h");
    unread(&laptop, "minicloud stats --format json");
    unread(&laptop, "minicloud stats --format '{{.Name}}'");

    unread(&laptop, "minicloud service rm shop_db shop_web");
    assert_eq!(node.ok("service ls -q"), "");
}
