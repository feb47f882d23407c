//! Bind mounts: folders and files of the machine that tasks use, from compose files and from the
//! command line. A task has no access to other files of the machine.
use super::{compose, project, up, up_refused};
use crate::support::{Cluster, guest, quote, wait_for, wait_until};

/// A service that runs the test guest once with these arguments and this mount.
fn service(name: &str, arguments: &str, mount: &str) -> String {
    format!(
        "  {name}: {{image: '{}', command: {arguments}, volumes: [{mount}]}}\n",
        guest("test-cli2").display()
    )
}

#[test]
fn tasks_write_and_read_a_folder_beside_the_compose_file() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let text = [
        "services:\n".to_owned(),
        service("writer", "[write, /data/note, kept]", "'./made/here:/data'"),
        service(
            "refused",
            "[write, /data/other, text]",
            "{type: bind, source: ./made/here, target: /data, read_only: true}",
        ),
        service("outside", "[cat, /data/link]", "'./made:/data:ro'"),
    ];
    std::fs::write(&file, text.concat()).unwrap();
    let folder = cluster.folder();
    std::fs::create_dir(folder.join("made")).unwrap();
    std::fs::write(folder.join("secret"), "secret").unwrap();
    std::os::unix::fs::symlink("../secret", folder.join("made/link")).unwrap();

    // Without a restart policy each task runs once, and `up` ends with the last one.
    let log = up(node, &file, "");
    assert_eq!(
        std::fs::read_to_string(folder.join("made/here/note")).unwrap(),
        "kept\n"
    );
    assert!(
        !folder.join("made/here/other").exists(),
        "nothing is written to a read-only mount"
    );
    assert!(
        log.contains("refused-1 ") && log.contains("outside-1 ") && !log.contains("secret"),
        "{log}"
    );

    compose(node, "down");
    assert!(!node.data_dir.exists());
    assert!(
        folder.join("made/here/note").exists(),
        "the folder belongs to the user and is kept"
    );
}

#[test]
fn a_mounted_file_gives_no_access_to_the_files_beside_it() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let newer = service("newer", "[cat, /app.conf]", "'./app.conf:/app.conf'");
    let text = [
        "services:\n".to_owned(),
        service(
            "reader",
            "[cat, /etc/app/app.conf]",
            "'./app.conf:/etc/app/app.conf:ro'",
        ),
        service(
            "writer",
            "[write, /note, kept]",
            "{type: bind, source: ./note, target: /note}",
        ),
        service(
            "refused",
            "[write, /etc/app.conf, text]",
            "'./app.conf:/etc/app.conf:ro'",
        ),
        service(
            "beside",
            "[cat, /etc/app/secret]",
            "'./app.conf:/etc/app/app.conf'",
        ),
        // The same guest for WASI 0.3.
        newer.replace("test-cli2", "test_cli3"),
    ];

    std::fs::write(&file, text.concat()).unwrap();
    for (name, content) in [
        ("app.conf", "colour = blue\n"),
        ("note", "old"),
        ("secret", "secret"),
    ] {
        std::fs::write(cluster.folder().join(name), content).unwrap();
    }

    // Each task runs once, and `up` ends with the last one.
    let log = up(node, &file, "");
    for (service, expected) in [
        ("reader-1", "colour = blue"),
        ("newer-1", "colour = blue"),
        ("refused-1", "error"),
        ("beside-1", "error"),
    ] {
        assert!(
            log.lines()
                .any(|line| line.starts_with(service) && line.contains(expected)),
            "{service}: {log}"
        );
    }
    assert!(!log.contains("| secret"), "{log}");

    let read = |name: &str| std::fs::read_to_string(cluster.folder().join(name)).unwrap();
    assert_eq!(read("note"), "kept\n");
    assert_eq!(read("app.conf"), "colour = blue\n");
    compose(node, "down");
}

#[test]
fn the_error_for_a_wrong_mount_names_its_line() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let error_of = |mount: &str| {
        let text = format!("services:\n  web:\n    image: rng\n    volumes:\n      - {mount}\n");
        std::fs::write(&file, text).unwrap();
        up_refused(node, &file)
    };

    let absent =
        error_of("{type: bind, source: ./absent, target: /data, bind: {create_host_path: false}}");
    assert!(
        absent.contains("compose.yml:5:")
            && absent.contains("no such file or directory")
            && absent.contains("/absent"),
        "{absent}"
    );
    let device = error_of("/dev/null:/etc/compose.yml");
    assert!(
        device.contains("compose.yml:5:")
            && device.contains("/dev/null is neither a directory nor a file"),
        "{device}"
    );

    assert!(!node.data_dir.exists(), "no node is started");
    assert!(
        !cluster.folder().join("absent").exists(),
        "no folder is created"
    );
}

#[test]
fn a_task_is_rejected_where_its_folder_is_missing_and_runs_once_it_exists() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("shared");
    let mount = format!(
        "type=bind,source={},target=/data,readonly",
        folder.display()
    );
    node.ok(&format!(
        "service create -d --name reader --mode global --restart-delay 100ms --mount {} \
         {} cat /data/note",
        quote(mount),
        quote(guest("test-cli2"))
    ));

    let rejected = wait_for("a task is rejected", || {
        node.rows("service ps reader")
            .into_iter()
            .find(|task| task["current_state"] == "rejected")
    });
    let error = rejected["error"].as_str().unwrap();
    assert!(
        error.contains(&format!(
            "no such file or directory on this node: {}",
            folder.display()
        )) && error.contains("--constraint"),
        "{error}"
    );

    // Both nodes run on this machine, so their tasks share the folder.
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("note"), "from the machine").unwrap();
    wait_until("a task reads the file", || {
        node.ok("service logs reader").contains("from the machine")
    });

    let shown = node.ok("service inspect --pretty reader");
    assert!(
        shown.contains(&format!("{} at /data (read-only)", folder.display())),
        "{shown}"
    );
    assert_eq!(node.ok("volume ls -q"), "", "a folder is not a volume");
}

#[test]
fn the_command_line_accepts_only_an_absolute_path_with_type_bind() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];

    let error = node.refused("service create --mount type=bind,source=shared,target=/data redis");
    assert!(error.contains("not an absolute path"), "{error}");
    let error = node.refused("service create --mount source=/srv/shared,target=/data redis");
    assert!(error.contains("type=bind,source="), "{error}");
}
