//! A planned move compiles the image on the new node while the old task still runs.
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::run::copies::client::LineClient;
use crate::run::copies::{ask, start_files};
use crate::support::programs::output;
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, quote, wait_until};

/// Without the wait for the compiler, the task stops within this time.
const WATCH_TIME: Duration = Duration::from_secs(4);

#[test]
fn a_task_with_a_volume_runs_until_the_next_node_has_its_code() {
    let mut cluster = Cluster::with_workers(1);
    let caches = cluster.folder().join("caches");
    let Some(_disk) = SmallDisk::mount(&caches, 1024) else {
        return;
    };
    // Code that cannot be mapped from its file must still come from the cache.
    output(&format!("mount -o remount,noexec {}", quote(&caches)));

    cluster.add_node();
    let (manager, next) = (&cluster.nodes[0], &cluster.nodes[2]);
    start_files(manager, "");
    assert_eq!(ask(manager, "put /data/kept text"), "ok");
    let mut join = next.command(&format!(
        "join --listen-addr {} --dns-addr off --hostname node3 --token {} {}",
        next.ip,
        manager.ok("join-token -q worker"),
        manager.ip
    ));
    join.env("MINICLOUD_CACHE_DIR", &caches);
    assert!(join.output().unwrap().status.success());

    // Whoever has the lock of an entry is its compiler.
    let cache = fs::read_dir(&caches).unwrap().next().unwrap().unwrap();
    let service = &manager.rows("service inspect files")[0];
    let digest = service["spec"]["task"]["image"]["digest"].as_str().unwrap();
    let name = |extension: &str| format!("{}.{extension}", digest.replace(':', "-"));
    let lock = File::create(cache.path().join(name("lock"))).unwrap();
    lock.lock().unwrap();

    let mut client = LineClient::connect(manager).unwrap();
    manager.ok("node update -d --availability drain node2");
    let began = Instant::now();
    while began.elapsed() < WATCH_TIME {
        assert_eq!(client.ask("put /data/kept text").unwrap(), "ok");
        std::thread::sleep(Duration::from_millis(100));
    }
    let tasks = manager.running("files");
    assert_eq!(tasks.len(), 1, "the old task has been stopped");

    let shared = std::env::var_os("MINICLOUD_CACHE_DIR").unwrap_or("/var/cache/minicloud".into());
    let shared = Path::new(&shared).join(cache.file_name());
    for file in [name("cwasm"), name("sum")] {
        fs::copy(shared.join(&file), cache.path().join(&file)).unwrap();
    }
    let inode = || cache.path().join(name("cwasm")).metadata().unwrap().ino();
    let copied = inode();
    drop((lock, client));

    wait_until("the task has moved", || {
        let tasks = manager.running("files");
        tasks.len() == 1 && tasks[0]["node"] == "node3"
    });
    assert_eq!(ask(manager, "exists /data/kept"), "true");
    assert_eq!(inode(), copied, "the node has compiled the code again");
}
