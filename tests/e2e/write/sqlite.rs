//! Real SQLite in a task. `tests/nemesis/bank.rs` runs it on a volume with copies.
use crate::run::copies::ask;
use crate::run::copies::client::{LineClient, PORT};
use crate::support::{Cluster, guest, quote};

#[test]
#[ignore = "needs 'cargo xtask sqlite'; cargo xtask test --full runs it"]
fn a_database_opens_after_an_update_or_a_kill_and_can_be_vacuumed() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create --name db -p {PORT}:{PORT} --mount source=data,target=/data {} /data/db \
         'pragma cache_size=20' 'pragma temp_store=file' 'create table if not exists t(a)'",
        quote(guest("test-sqlite"))
    ));
    assert_eq!(ask(node, "begin; insert into t values (1); commit"), "ok");

    for is_killed in [false, true] {
        let mut client = LineClient::connect(node).unwrap();
        assert_eq!(
            client
                .ask("begin; insert into t select zeroblob(1000000)")
                .unwrap(),
            "ok"
        );
        if is_killed {
            node.kill();
            node.ok("start");
        } else {
            node.ok("service update --force db");
        }
        assert_eq!(ask(node, "select count(*) from t"), "ok 1");
    }

    let rows = "with recursive n(i) as (select 1 union all select i + 1 from n limit 20000)";
    for statement in [
        &format!("{rows} insert into t select randomblob(200) from n"),
        "create index large on t(a)",
        "vacuum",
    ] {
        assert_eq!(ask(node, statement), "ok", "{statement}");
    }
    assert_eq!(ask(node, "pragma integrity_check"), "ok ok");
}
