//! `init --from-backup` for a cluster whose volume has a continuous backup.
use super::{URL, backup, cluster_with, curl, fails, objects, read, run, wait_until_saved, write};
use crate::run::copies::ask;
use crate::run::copies::client::PORT;
use crate::support::s3::S3;
use crate::support::{Cluster, Node, guest, quote, wait_until};
use crate::watch::why::says;

fn restore_cluster(s3: &S3, node: &Node, file: &str) -> String {
    let init = format!(
        "init --from-backup {file} --listen-addr {}:2377 --dns-addr off",
        node.ip
    );
    run(&s3.endpoint, node, &init).unwrap()
}

/// Starts the service and the backups. The volume changes after the backup of the cluster.
fn back_up(cluster: &Cluster, s3: &S3) -> String {
    let node = &cluster.nodes[0];
    let run = |command: &str| run(&s3.endpoint, node, command).unwrap();
    node.ok(&format!(
        "service create --name files -p {PORT}:{PORT} --mount source=data,target=/data {}",
        quote(guest("test-files"))
    ));
    run(&format!(
        "volume update --backup {URL} --backup-interval 1s data"
    ));
    run("backup schedule @yearly s3://backups/cloud");
    run("backup create s3://backups/cluster.backup");

    write(node, "new");
    wait_until_saved(node);
    node.kill();
    "s3://backups/cluster.backup".to_owned()
}

#[test]
fn the_services_return_with_their_data_and_the_buckets_are_only_read() {
    let mut cluster = cluster_with("old");
    let Some(s3) = S3::start(&cluster) else {
        return;
    };
    let node = &cluster.nodes[0];
    node.ok("volume clone data removed");
    let start = "volume update --backup s3://backups/removed removed";
    run(&s3.endpoint, node, start).unwrap();
    node.ok("volume rm removed");
    let file = back_up(&cluster, &s3);
    let before = curl(&s3, "", "");

    let node = cluster.add_node();
    let printed = restore_cluster(&s3, node, &file);
    assert!(
        printed.contains("Restored volume data from s3://backups/data")
            && !printed.contains("empty"),
        "{printed}"
    );
    assert!(!printed.contains("removed"), "{printed}");
    assert_eq!(ask(node, "get /data/text"), "new");

    write(node, "drill");
    says(
        node,
        "",
        &[
            "s3://backups/cloud has ended",
            "backup schedule --take-over",
        ],
    );
    says(
        node,
        "",
        &[
            "s3://backups/data has ended",
            "volume update --take-over data",
        ],
    );
    for command in [
        "volume update --backup s3://backups/data data",
        "backup schedule @daily s3://backups/cloud",
    ] {
        fails(run(&s3.endpoint, node, command), "add --take-over");
    }
    assert_eq!(curl(&s3, "", ""), before);

    node.ok("volume update --take-over data");
    node.ok("backup schedule --take-over");
    wait_until_saved(node);
    wait_until("no backup has a problem", || {
        !node.ok("why").contains("backup")
    });
    assert_eq!(objects(&s3, "cloud/").len(), 2);
    let verified = run(&s3.endpoint, node, "volume backup verify data").unwrap();
    assert!(verified.contains("it equals the volume"), "{verified}");
}

#[test]
fn a_task_waits_for_a_volume_that_cannot_be_restored() {
    let mut cluster = cluster_with("old");
    let Some(s3) = S3::start(&cluster) else {
        return;
    };
    let file = back_up(&cluster, &s3);
    let (piece, kept) = (
        objects(&s3, "/pieces-").pop().unwrap(),
        cluster.folder().join("piece"),
    );
    curl(&s3, &format!("-o {}", quote(&kept)), &piece);
    curl(&s3, "-X DELETE", &piece);

    let node = cluster.add_node();
    let printed = restore_cluster(&s3, node, &file);
    assert!(
        printed.contains("cannot restore volume 'data'"),
        "{printed}"
    );
    let restore = format!("volume restore --from {URL} data");
    says(node, "", &["Volume data has no data", &restore]);

    // A further failure does not leave an empty volume either.
    fails(run(&s3.endpoint, node, &restore), "is missing");
    says(node, "files", &["does not have all its data yet"]);
    assert!(node.running("files").is_empty());

    super::upload(&s3, &kept, &piece);
    run(&s3.endpoint, node, &restore).unwrap();
    assert_eq!(ask(node, "get /data/text"), "new");
    assert_eq!(read(node, "data"), "new");
    says(node, "data", &["has ended", "--take-over"]);
    assert_eq!(backup(node)["url"], URL);
}
