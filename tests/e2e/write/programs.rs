//! Images with programs: their shell, their files and their servers.
//!
//! The interpreter is `guests/test/programs`. `applications` has the same with Python and JavaScript.
mod compose;
mod modes;
mod volumes;

use std::collections::BTreeMap;

use minicloud_core::image_sections::{MODES_FILE, SHELL_FILE, append_root};
use minicloud_shell::Process;

use crate::connect::routes::site::assert_contains;
use crate::support::{Cluster, Node, guest, quote, wait_until};

const ENTRY: &str = "#!/bin/sh\nset -e\necho prepared > /app/state\nexec \"$@\"\n";

/// A cluster with the image `app`.
fn cluster() -> Cluster {
    with_image(Cluster::new())
}

fn with_image(cluster: Cluster) -> Cluster {
    let mut process = Process {
        programs: ["upper", "fail", "trap-now", "head", "serve"]
            .map(str::to_owned)
            .into(),
        entrypoint: vec!["/entry.sh".to_owned()],
        command: Process::shell_form("serve $PORT"),
        ..Process::default()
    };
    process.env.insert("PORT".to_owned(), "3000".to_owned());
    process.folder = "/app".to_owned();

    let files = BTreeMap::from([
        (
            SHELL_FILE.to_owned(),
            std::fs::read(guest("shell")).unwrap(),
        ),
        (Process::FILE.to_owned(), process.encode()),
        (MODES_FILE.to_owned(), "600 /app/page\0".into()),
        ("entry.sh".to_owned(), ENTRY.into()),
        ("app/page".to_owned(), "of the image".into()),
        ("app/empty/".to_owned(), Vec::new()),
        ("app/data/seed/one".to_owned(), "1\n".into()),
    ]);
    let mut image = std::fs::read(guest("test_programs")).unwrap();
    append_root(&mut image, &files).unwrap();

    let path = cluster.folder().join("app.wasm");
    std::fs::write(&path, image).unwrap();
    cluster.nodes[0].ok(&format!("build -t app {}", quote(path)));
    cluster
}

fn sh(node: &Node, flags: &str, script: &str) -> String {
    node.ok(&format!("run --rm {flags} app sh -c {}", quote(script)))
        .trim_end()
        .to_owned()
}

#[test]
fn commands_run_with_their_exit_codes() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    assert_eq!(
        sh(
            node,
            "",
            "cat state | upper; fail 3 2>/dev/null; echo $? $PWD"
        ),
        "PREPARED\n3 /app"
    );
    assert_eq!(sh(node, "", "test -f /.dockerenv && echo yes"), "yes");
    let looping =
        "seq 3 | while read n; do fail 0 2>/dev/null; echo $n; done; seq 2 | (upper; cat)";
    assert_eq!(sh(node, "", looping), "1\n2\n3\n1\n2");
    assert_eq!(
        sh(node, "--entrypoint '' --workdir /new", "pwd; ls /app"),
        "/new\ndata\nempty\npage"
    );

    for (command, code, message) in [
        ("fail 7", 7, "it has failed"),
        ("trap-now", 134, "trap-now failed"),
        ("psql", 127, "minicloud proxy"),
        ("sh", 127, "no interactive shell"),
    ] {
        let output = node.cli(&format!("run --rm app {command}"));
        assert_eq!(output.status.code(), Some(code), "{command}");
        assert_contains(&String::from_utf8_lossy(&output.stderr), message);
    }
}

#[test]
fn files_are_private_and_mounts_lie_over_them() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    assert_eq!(
        sh(node, "", "echo changed > page; cat page; rm -r data"),
        "changed"
    );
    assert_eq!(sh(node, "", "cat page; ls data"), "of the imageseed");
    assert_eq!(
        sh(
            node,
            "",
            "head /dev/null 1; head /dev/zero 2; cp page /dev/null"
        ),
        "[]\n[0, 0]"
    );
    assert_ne!(
        sh(node, "", "head /dev/urandom 16"),
        sh(node, "", "head /dev/urandom 16")
    );

    let file = cluster.folder().join("setting");
    std::fs::write(&file, "mounted\n").unwrap();
    node.ok(&format!("secret create token {}", quote(&file)));
    let flags = format!(
        "--secret token --mount {}",
        quote(format!(
            "type=bind,source={},target=/app/own",
            file.display()
        ))
    );
    assert_eq!(
        sh(node, &flags, "cat own /run/secrets/* page"),
        "mounted\nmounted\nof the image"
    );

    // A new volume starts with the files of the image, and only a new one.
    let volume = "--mount source=data,target=/app/data";
    assert_eq!(
        sh(
            node,
            volume,
            "ls -a data; cat data/seed/one; rm -r data/seed; echo 2 > data/two"
        ),
        "seed\n1"
    );
    assert_eq!(
        sh(
            node,
            volume,
            "ls data; head /app/empty/../data/two 1; head /app/data/../page 1"
        ),
        "two\n[50]\n[111]"
    );

    node.ok("service create --name lossy app sh -c 'mkdir media && touch media/a.png shop.sqlite3 && serve 3000'");
    wait_until("why names both", || {
        let why = node.ok("why lossy");
        why.contains("data in /app/shop.sqlite3") && why.contains("mount a volume at /app/media")
    });
    let loss = "/app/shop.sqlite3 is on no volume";
    assert_contains(&node.ok("service logs lossy"), loss);
    assert_contains(
        &String::from_utf8_lossy(&node.cli("service update --detach --force lossy").stderr),
        loss,
    );
}

#[test]
fn a_server_answers_on_its_own_port_and_on_port_80_and_a_broken_update_leaves_it() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    node.ok("service create --name web -p 8000:3000 -p 8001:80 --update-order start-first app");
    for port in [8000, 8001] {
        assert_eq!(
            node.http(port, "/app/state"),
            Some((200, "prepared\n".to_owned()))
        );
    }

    let old = node.running("web");
    let error = node.refused("service update --args \"sh -c 'fail 2 && serve 3000'\" web");
    assert_contains(&error, "it has failed (exit code 2)");
    assert_eq!(node.running("web")[0]["id"], old[0]["id"]);
    assert_eq!(node.http(8000, "/app/page").unwrap().1, "of the image");
}

#[test]
fn a_task_can_be_stopped_while_its_script_prepares_it() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let flags = "--mount source=data,target=/data";
    let retries = quote("until fail 1; do sleep 1; done; serve 80");
    for option in ["", "--idle-timeout 1s"] {
        node.ok(&format!(
            "service create --name web --detach {flags} {option} app sh -c {retries}"
        ));
        wait_until("the script runs", || {
            node.ok("service logs web").contains("it has failed")
        });

        // The next task gets the volume only when this one has ended.
        node.ok("service rm web");
        assert_eq!(sh(node, flags, "echo free"), "free");
    }
}
