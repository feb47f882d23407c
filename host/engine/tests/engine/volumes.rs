//! Tests of volumes: reading, writing, read-only volumes, and paths that try to leave a volume.
use std::path::Path;

use minicloud_core::task::Exit;
use minicloud_engine::{EngineError, HostMount, RunSpec};

use crate::support::{CLI2, CLI3, NETWORK, Node, Running, guest, load};

async fn run(node: &Node, folder: &Path, read_only: bool, args: &[&str]) -> Running {
    run_guest(CLI2, node, folder, read_only, args).await
}

async fn run_guest(
    guest: &str,
    node: &Node,
    folder: &Path,
    read_only: bool,
    args: &[&str],
) -> Running {
    let mount = HostMount {
        host: folder.to_owned(),
        guest: "/data".to_owned(),
        read_only,
        size_bytes: None,
    };
    let task = node
        .run_with("task", guest, args, |spec| spec.mounts = vec![mount])
        .await;
    task.wait().await;
    task
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_reads_what_a_previous_task_wrote() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let write = ["write", "/data/note", "kept"];
    let writer = run(&node, folder.path(), false, &write).await;
    assert_eq!(
        writer.wait().await,
        Exit::Completed,
        "{}",
        writer.log.text()
    );
    let content = std::fs::read_to_string(folder.path().join("note")).unwrap();
    assert_eq!(content, "kept\n");

    let reader = run(&node, folder.path(), true, &["cat", "/data/note"]).await;
    assert_eq!(reader.log.lines(), ["kept"]);
    let reader = run(&node, folder.path(), true, &["ls", "/data"]).await;
    assert_eq!(reader.log.lines(), ["note"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_of_wasi_0_3_copy_files_completely() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    for bytes in [0, 1, 65_536, 1_000_003] {
        let content: Vec<u8> = (0..bytes).map(|n| (n % 251) as u8).collect();
        std::fs::write(file("from"), &content).unwrap();
        std::fs::write(file("to"), "").unwrap();

        let copied = run_guest(CLI3, &node, folder.path(), false, &["copy", "from", "to"]).await;
        assert_eq!(copied.log.lines(), [format!("copied {bytes} bytes")]);
        assert!(
            std::fs::read(file("to")).unwrap() == content,
            "the copy of {bytes} bytes differs"
        );

        let appended =
            run_guest(CLI3, &node, folder.path(), false, &["append", "from", "to"]).await;
        assert_eq!(appended.log.lines(), ["appended"]);
        assert!(
            std::fs::read(file("to")).unwrap() == [&content[..], &content].concat(),
            "{bytes} bytes were not appended correctly"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_of_wasi_0_3_report_errors() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("folder")).unwrap();
    let directory = run_guest(CLI3, &node, folder.path(), false, &["copy", "folder", "to"]).await;
    assert_eq!(directory.wait().await, Exit::Failed { code: 1 });
    let log = directory.log.text();
    assert!(log.to_lowercase().contains("directory"), "{log}");

    // The kernel reports "no space left on device" for every write to /dev/full.
    std::fs::write(folder.path().join("from"), [7; 1000]).unwrap();
    let full = Path::new("/dev/full");
    if full.exists() {
        let mount = HostMount {
            host: "/dev".into(),
            guest: "/data".to_owned(),
            read_only: false,
            size_bytes: None,
        };
        let task = node
            .run_with("task", CLI3, &["append", "zero", "full"], |spec| {
                spec.mounts = vec![mount]
            })
            .await;
        assert_eq!(task.wait().await, Exit::Failed { code: 1 });
        let log = task.log.text();
        assert!(log.to_lowercase().contains("space"), "{log}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_only_volume_cannot_be_written_to() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let task = run(&node, folder.path(), true, &["write", "/data/note", "text"]).await;
    let exit = task.wait().await;
    assert_eq!(exit, Exit::Failed { code: 1 }, "{}", task.log.text());
    assert!(!folder.path().join("note").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_target_of_a_symbolic_link_has_a_limited_number_of_parts() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    for (parts, is_created) in [(64, true), (65, false)] {
        let (target, name) = (vec!["a"; parts].join("/"), parts.to_string());
        let task = run_guest(
            CLI3,
            &node,
            folder.path(),
            false,
            &["symlink", &target, &name],
        )
        .await;

        let link = folder.path().join(name);
        assert_eq!(link.is_symlink(), is_created, "{}", task.log.text());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_path_leads_out_of_a_volume() {
    let node = Node::new();
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("volume");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(parent.path().join("secret"), "secret").unwrap();
    std::os::unix::fs::symlink(parent.path().join("secret"), folder.join("absolute")).unwrap();
    std::os::unix::fs::symlink("../secret", folder.join("relative")).unwrap();

    for path in [
        "/data/../secret",
        "/data/absolute",
        "/data/relative",
        "/etc/hostname",
        "/proc/self/environ",
    ] {
        let task = run(&node, &folder, false, &["cat", path]).await;
        let exit = task.wait().await;
        let lines = task.log.lines();
        assert_eq!(exit, Exit::Failed { code: 1 }, "{path}: {lines:?}");
        assert!(!lines.contains(&"secret".to_owned()), "{path}: {lines:?}");
    }

    let task = run(&node, &folder, false, &["write", "/data/../new", "text"]).await;
    assert_eq!(task.wait().await, Exit::Failed { code: 1 });
    assert!(!parent.path().join("new").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_volume_fails_the_start() {
    let node = Node::new();
    let component = load(&node.engine, guest(CLI2)).await.unwrap();
    let mount = HostMount {
        host: "/nowhere/at/all".into(),
        guest: "/data".to_owned(),
        read_only: false,
        size_bytes: None,
    };
    let started = node
        .start("task", &component, NETWORK, &["hello"], |spec| {
            spec.mounts = vec![mount]
        })
        .await;
    assert!(matches!(started.err(), Some(EngineError::Volume { .. })));
}

fn limited(folder: &Path, target: &str) -> HostMount {
    HostMount {
        host: folder.to_owned(),
        guest: target.to_owned(),
        read_only: false,
        size_bytes: Some(1 << 20),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_can_truncate_a_file_of_a_full_volume_but_not_create_one() {
    let node = Node::new();
    for guest in [CLI2, CLI3] {
        let folder = tempfile::tempdir().unwrap();
        for number in 0..256 {
            std::fs::write(folder.path().join(number.to_string()), "old").unwrap();
        }
        let write = async |path| {
            let mount = |spec: &mut RunSpec| spec.mounts = vec![limited(folder.path(), "/data")];
            let task = node
                .run_with("task", guest, &["write", path, "x"], mount)
                .await;
            (task.wait().await, task.log.text())
        };

        let (exit, log) = write("/data/new").await;
        assert!(
            exit != Exit::Completed && log.contains("limit of 1 MiB"),
            "{log}"
        );
        assert!(!folder.path().join("new").exists());

        write("/data/0").await;
        assert_eq!(std::fs::read(folder.path().join("0")).unwrap(), b"");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_cannot_be_moved_from_one_volume_to_another() {
    let node = Node::new();
    let [first, second] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    std::fs::write(first.path().join("file"), "data").unwrap();
    let rename = async |to| {
        let mounts = vec![limited(first.path(), "/a"), limited(second.path(), "/b")];
        let args = ["rename", "/a/file", to];
        let task = node
            .run_with("task", CLI2, &args, |spec| spec.mounts = mounts)
            .await;
        task.wait().await
    };

    assert_ne!(rename("/b/file").await, Exit::Completed);
    assert_eq!(rename("/a/other").await, Exit::Completed);
}
