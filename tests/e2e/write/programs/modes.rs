//! The modes of files that the shell creates and changes.
use super::{cluster, sh, with_image};
use crate::connect::routes::site::assert_contains;
use crate::run::copies::{wait_for_copies, wait_for_successor};
use crate::run::volume_data::shell;
use crate::support::{Cluster, quote};

const SCRIPT: &str = "echo a > plain; echo a > key; chmod 600 key; cp key copy; cp plain old; cp key old; \
    mkdir -m 750 folder; mkdir -m 1777 sticky; chmod g-w sticky; mkdir -p tree/inner; touch tree/inner/file; chmod -R go-rx tree; cp -r tree again; \
    (umask 077; echo a > masked; mkdir private; cp -p plain kept; sh -c 'touch nested'); touch later; \
    umask 027; chmod +x later; echo a >> plain; touch /tmp/moved; chmod 604 /tmp/moved; mv /tmp/moved .";
const LIST: &str = "find . -mindepth 1 -printf '%p %m\\n' | sort";

#[test]
fn files_get_the_modes_that_they_get_on_linux() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let native = SCRIPT.replace("/tmp/moved", "../moved");
    let expected = shell(
        node,
        &format!("umask 022; mkdir own native; cd native; {native}; {LIST}"),
    );
    assert_contains(&expected, "./masked 600");

    let own = cluster.folder().join("own");
    let mount = |more: &str| {
        quote(format!(
            "type=bind,source={},target=/out{more}",
            own.display()
        ))
    };
    let script = format!("set -e; chmod 666 /dev/null /dev/stdout /var/run; cd /out; {SCRIPT}");
    sh(node, &format!("--mount {}", mount("")), &script);
    assert_eq!(shell(node, &format!("cd own; {LIST}")), expected);

    sh(node, &format!("--mount {}", mount("")), "cp /app/page /out");
    assert_eq!(shell(node, "stat -c %a own/page").trim(), "600");

    let read_only = format!("--mount {}", mount(",readonly"));
    let printed = sh(
        node,
        &read_only,
        "chmod 666 /out/key /out/absent 2>&1 || true",
    );
    assert_contains(&printed, "/out/key: Read-only");
    assert_contains(&printed, "/out/absent: No such file");
}

#[test]
fn a_copy_that_takes_over_has_the_modes() {
    let cluster = with_image(Cluster::with_workers(2));
    let manager = &cluster.nodes[0];
    let flags =
        "--share-volumes --constraint node.role==worker --mount source=data,target=/data,copies=2";
    manager.ok(&format!("service create --name web {flags} app"));
    let leader = wait_for_copies(manager, 2);
    let script = "cd /data; touch key; mkdir folder; chmod 600 key; chmod 750 folder; umask 027; touch masked";
    sh(manager, flags, script);

    // Draining waits until the other copy has all changes.
    manager.ok(&format!(
        "node update --availability drain node{}",
        leader + 1
    ));
    wait_for_successor(manager, leader);
    let script = format!("minicloud volume cp data:/ out; cd out; {LIST}");
    assert_eq!(
        shell(manager, &script).trim(),
        "./folder 750\n./key 600\n./masked 640"
    );
}
