//! `backup schedule`.
use std::fs;

use crate::support::programs::run_command;
use crate::support::s3::S3;
use crate::support::{Cluster, wait_for, wait_until};
use crate::watch::why::says;

fn objects(s3: &S3) -> Vec<String> {
    let listing = run_command(&format!("curl --silent {}/backups", s3.endpoint)).out;
    let keys = listing.split("<Key>").skip(1);
    keys.map(|rest| rest.split('<').next().unwrap().to_owned())
        .collect()
}

#[test]
fn backups_continue_with_a_new_leader_and_only_the_old_ones_of_the_cluster_are_removed() {
    let cluster = Cluster::with_managers(3);
    let Some(s3) = S3::start(&cluster) else {
        return;
    };
    let leader = wait_for("a leader", || cluster.leader(0));
    let node = &cluster.nodes[(leader + 1) % 3];
    let folder = tempfile::tempdir().unwrap();
    let passphrase = folder.path().join("passphrase");
    fs::write(&passphrase, "sésame\n").unwrap();

    let run = |command: &str, arguments: &str| {
        let output = s3.run(
            node,
            &format!(
                "backup {command} --passphrase-file {} {arguments}",
                passphrase.display()
            ),
        );
        (
            output.status.success(),
            String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
        )
    };
    for (arguments, message) in [
        ("", "backups have no schedule"),
        ("@daily", "give the times and the folder"),
        ("daily s3://backups/cloud", "invalid schedule 'daily'"),
        ("@daily /var/backups", "s3://BUCKET/PATH"),
        (
            "--retention 1s @daily s3://backups/cloud",
            "the retention is too short",
        ),
        ("--volume none @daily s3://backups/cloud", "no such volume"),
        (
            "@daily s3://missing/cloud",
            "its first backup has a problem",
        ),
    ] {
        let (is_ok, text) = run("schedule", arguments);
        assert!(
            !is_ok && text.contains(message) && text.lines().count() == 1,
            "{arguments}: {text}"
        );
    }
    says(node, "", &["The scheduled backup of the cluster fails."]);

    node.ok("network create kept");
    assert!(run("create", "s3://backups/cloud/by-hand.backup").0);
    let (is_ok, text) = run(
        "schedule",
        "--retention 10s '*/5 * * * * *' s3://backups/cloud",
    );
    assert!(is_ok && text.contains("s3://backups/cloud/"), "{text}");
    let first = objects(&s3)
        .into_iter()
        .find(|name| !name.contains("by-hand"))
        .unwrap();

    cluster.nodes[leader].kill();
    wait_until("the first backup is removed", || {
        !objects(&s3).contains(&first)
    });
    let status = node.json("backup schedule").unwrap();
    node.ok("backup schedule off");
    assert!(objects(&s3).contains(&"cloud/by-hand.backup".to_owned()));
    assert!(
        !status.to_string().contains("secret") && status["problem"].is_null(),
        "{status}"
    );

    let (is_ok, text) = run("inspect", status["last"]["url"].as_str().unwrap());
    assert!(is_ok && text.contains("kept"), "{text}");
}
