//! What a task leaves behind: temporary files, and the locks of SQLite.
use crate::run::copies::ask;
use crate::run::copies::client::PORT;
use crate::support::{Cluster, guest, quote, wait_until};

#[test]
fn temporary_folders_are_limited_and_end_with_their_task() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create --name files -p {PORT}:{PORT} --mount type=tmpfs,target=/cache,tmpfs-size=1m {}",
        quote(guest("test-files"))
    ));
    assert_eq!(ask(node, "write /tmp/file 0 2000000 1"), "ok");
    assert!(ask(node, &format!("write /tmp/file {} 1 1", 1 << 30)).starts_with("error"));
    assert_eq!(ask(node, "put /cache/file text"), "ok");
    assert!(ask(node, "write /cache/file 0 2000000 1").starts_with("error"));

    node.ok("service update --mount-rm /cache --update-order stop-first files");
    assert_eq!(ask(node, "exists /tmp/file"), "false");
    assert!(ask(node, "put /cache/file text").starts_with("error"));

    ask(node, "put /tmp/file text");
    node.kill();
    node.ok("start");
    assert_eq!(ask(node, "exists /tmp/file"), "false");
    node.ok("service rm files");
    wait_until("the temporary files are removed", || {
        std::fs::read_dir(node.data_dir.join("task-tmp"))
            .unwrap()
            .count()
            == 0
    });
}

#[test]
fn only_the_locks_of_databases_are_removed() {
    let cluster = Cluster::new();
    let (node, host) = (&cluster.nodes[0], cluster.folder().join("host"));
    std::fs::create_dir_all(host.join("foreign.lock")).unwrap();
    std::fs::write(host.join("foreign"), "").unwrap();
    node.ok(&format!(
        "service create --name files -p {PORT}:{PORT} --mount source=data,target=/data \
         --mount type=bind,source={},target=/host {}",
        host.display(),
        quote(guest("test-files"))
    ));

    let create = |folder: &str| {
        for command in [
            "mkdir {}/db.lock",
            "put {}/db SQLite format 3\0",
            "mkdir {}/text.lock",
            "put {}/text words",
        ] {
            assert_eq!(ask(node, &command.replace("{}", folder)), "ok");
        }
    };
    let check = |folder: &str| {
        assert_eq!(ask(node, &format!("exists {folder}/db.lock")), "false");
        assert_eq!(ask(node, &format!("exists {folder}/text.lock")), "true");
    };

    // Only the end of its instance removes a lock in a folder of the host.
    create("/host/own");
    node.ok("service update --force files");
    check("/host/own");
    assert_eq!(ask(node, "exists /host/foreign.lock"), "true");

    create("/data/a/b");
    node.kill();
    node.ok("start");
    check("/data/a/b");
}

#[test]
fn a_tmpfs_of_a_compose_file_does_not_hide_secrets() {
    let cluster = Cluster::new();
    let (node, file) = (&cluster.nodes[0], cluster.folder().join("compose.yml"));
    std::fs::write(cluster.folder().join("key"), "hidden").unwrap();
    std::fs::copy(guest("test-files"), cluster.folder().join("files.wasm")).unwrap();
    let text = format!(
        "services:
  files:
    image: ./files.wasm
    ports: ['{PORT}:{PORT}']
    secrets: [key]
    tmpfs: ['/run:mode=755,size=1m']
    volumes: [{{type: tmpfs, target: /tmp, tmpfs: {{size: 1m}}}}]
secrets: {{key: {{file: key}}}}"
    );
    std::fs::write(&file, text).unwrap();
    node.ok(&format!("stack deploy -d -c {} app", quote(&file)));

    assert_eq!(ask(node, "get /run/secrets/key"), "hidden");
    for folder in ["/run", "/tmp"] {
        assert_eq!(ask(node, &format!("put {folder}/file text")), "ok");
        assert!(ask(node, &format!("write {folder}/file 0 2000000 1")).starts_with("error"));
    }
}
