//! Tests of secrets, configs and single files of the host. Guests of both versions of WASI read
//! them as files, and configs also through `wasi:config/store`.
use std::path::Path;

use bytes::Bytes;
use minicloud_core::task::Exit;
use minicloud_engine::{EngineError, GuestFile, GuestFileKind, HostMount};

use crate::support::{CLI2, CLI3, LIFECYCLE, NETWORK, Node, Running, guest, load};

fn file(kind: GuestFileKind, path: &str, content: &'static [u8]) -> GuestFile {
    GuestFile {
        kind,
        path: path.to_owned(),
        content: Bytes::from_static(content),
    }
}

fn files() -> Vec<GuestFile> {
    use GuestFileKind::{Config, Secret};
    vec![
        file(Secret, "/run/secrets/password", b"hunter2\n"),
        file(Config, "/settings", b"colour = blue\n"),
        file(Config, "/etc/app/deep.toml", b"deep = true\n"),
        file(Config, "/logo", b"\xff\xfe"),
    ]
}

/// Runs a guest with these files until it ends.
async fn run(node: &Node, guest: &str, args: &[&str], files: Vec<GuestFile>) -> Running {
    let task = node
        .run_with("task", guest, args, |spec| spec.files = files)
        .await;
    task.wait().await;
    task
}

/// Runs a guest with the usual files, and returns its log.
async fn lines(node: &Node, guest: &str, args: &[&str]) -> Vec<String> {
    run(node, guest, args, files()).await.log.lines()
}

#[tokio::test(flavor = "multi_thread")]
async fn guests_of_both_versions_read_secrets_and_configs() {
    let node = Node::new();
    for guest in [CLI2, CLI3] {
        for (path, content) in [
            ("/run/secrets/password", "hunter2"),
            ("/settings", "colour = blue"),
            ("/etc/app/deep.toml", "deep = true"),
            ("/run/../settings", "colour = blue"),
        ] {
            assert_eq!(
                lines(&node, guest, &["cat", path]).await,
                [content],
                "{guest} {path}"
            );
        }

        let secrets = lines(&node, guest, &["ls", "/run/secrets"]).await;
        assert_eq!(secrets, ["password"], "{guest}");
        let mut root = lines(&node, guest, &["ls", "/"]).await;
        root.sort();
        assert_eq!(root, ["etc", "logo", "run", "settings"], "{guest}");

        let missing = lines(&node, guest, &["cat", "/run/secrets/other"]).await;
        assert!(missing[0].starts_with("error"), "{guest}: {missing:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_config_is_read_completely() {
    let node = Node::new();
    let text: String = (0..1000).map(|number| format!("{number:0999}\n")).collect();

    for guest in [CLI2, CLI3] {
        let large = GuestFile {
            kind: GuestFileKind::Config,
            path: "/large".to_owned(),
            content: Bytes::from(text.clone()),
        };
        let task = run(&node, guest, &["cat", "/large"], vec![large]).await;
        let lines = task.log.lines();
        assert!(lines.iter().eq(text.lines()), "{guest}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_and_configs_cannot_be_written_to() {
    let node = Node::new();
    for path in [
        "/run/secrets/password",
        "/settings",
        "/new",
        "/run/secrets/new",
    ] {
        let task = run(&node, CLI2, &["write", path, "text"], files()).await;
        let exit = task.wait().await;
        let log = task.log.text();
        assert_eq!(exit, Exit::Failed { code: 1 }, "{path}: {log}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn volumes_do_not_hide_secrets_and_configs() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("note"), "kept\n").unwrap();

    for at in ["/data", "/run", "/etc"] {
        let mounts = [bind(folder.path(), at, false)];
        for (guest, path, content) in [
            (CLI2, format!("{at}/note"), "kept"),
            (CLI3, format!("{at}/note"), "kept"),
            (CLI2, "/run/secrets/password".to_owned(), "hunter2"),
            (CLI3, "/run/secrets/password".to_owned(), "hunter2"),
            (CLI2, "/settings".to_owned(), "colour = blue"),
            (CLI2, "/etc/app/deep.toml".to_owned(), "deep = true"),
        ] {
            let (exit, log) = run_with_mounts(&node, guest, &mounts, &["cat", &path]).await;
            assert_eq!(exit, Exit::Completed, "{at} {path}: {log}");
            assert_eq!(log, format!("{content}\n"), "{at} {path}");
        }

        let write = ["write", &format!("{at}/new"), "text"];
        let (exit, log) = run_with_mounts(&node, CLI2, &mounts, &write).await;
        assert_eq!(exit, Exit::Completed, "{log}");
        std::fs::remove_file(folder.path().join("new")).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn wasi_config_has_the_configs_but_no_secrets() {
    let node = Node::new();
    for (key, value) in [
        ("settings", "colour = blue"),
        ("etc/app/deep.toml", "deep = true"),
        ("nothing", "none"),
        ("run/secrets/password", "none"),
    ] {
        let found = lines(&node, LIFECYCLE, &["config", key]).await;
        assert_eq!(found, [value], "{key}");
    }

    let error = lines(&node, LIFECYCLE, &["config", "logo"]).await;
    assert!(error[0].contains("is not text"), "{error:?}");

    let keys = lines(&node, LIFECYCLE, &["configs"]).await;
    assert_eq!(keys, ["etc/app/deep.toml", "settings"]);
}

fn bind(host: &Path, guest: &str, read_only: bool) -> HostMount {
    HostMount {
        host: host.to_owned(),
        guest: guest.to_owned(),
        read_only,
        size_bytes: None,
    }
}

/// Runs a guest with mounts and the usual secrets and configs. Returns its exit and its log.
async fn run_with_mounts(
    node: &Node,
    guest: &str,
    mounts: &[HostMount],
    args: &[&str],
) -> (Exit, String) {
    let task = node
        .run_with("task", guest, args, |spec| {
            spec.mounts = mounts.to_vec();
            spec.files = files();
        })
        .await;
    (task.wait().await, task.log.text() + "\n")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_reads_and_writes_a_single_host_file_but_no_other_in_its_folder() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("nginx.conf");
    std::fs::write(folder.path().join("beside"), "secret").unwrap();

    for guest in [CLI2, CLI3] {
        std::fs::write(&path, "from the host\n").unwrap();
        for at in [
            "/etc/nginx/app.conf",
            "/app.conf",
            "/run/secrets/app.conf",
            "/etc//./app.conf",
        ] {
            let mounts = [bind(&path, at, false)];
            let guest_path = at.replace("//./", "/");
            let (exit, log) = run_with_mounts(&node, guest, &mounts, &["cat", &guest_path]).await;
            assert_eq!(exit, Exit::Completed, "{guest} {at}: {log}");
            assert_eq!(log, "from the host\n", "{guest} {at}");
        }

        let mounts = [bind(&path, "/etc/app.conf", false)];
        let run = async |args: &[&str]| run_with_mounts(&node, guest, &mounts, args).await;
        for (args, output) in [
            (["size", "/etc/app.conf"], "14 bytes\n"),
            (["ls", "/etc"], "app\napp.conf\n"),
            (["cat", "/etc/app/deep.toml"], "deep = true\n"),
        ] {
            assert_eq!(run(&args).await.1, output, "{guest} {args:?}");
        }

        let (exit, log) = run(&["write", "/etc/app.conf", "short"]).await;
        assert_eq!(exit, Exit::Completed, "{guest}: {log}");
        let content = std::fs::read_to_string(&path).unwrap();
        assert_eq!(content, "short\n", "{guest}");

        for args in [
            &["cat", "/etc/beside"][..],
            &["cat", "/etc/app.conf/x"],
            &["ls", "/etc/app.conf"],
            &["write", "/etc/new", "x"],
        ] {
            let (exit, log) = run(args).await;
            assert_eq!(exit, Exit::Failed { code: 1 }, "{guest} {args:?}: {log}");
            assert!(!log.contains("secret"), "{guest} {args:?}: {log}");
        }
    }

    // The name of the file belongs to the mount.
    let mounts = [bind(&path, "/etc/app.conf", false)];
    let rename = ["rename", "/etc/app.conf", "/etc/moved"];
    let (exit, log) = run_with_mounts(&node, CLI2, &mounts, &rename).await;
    assert_eq!(exit, Exit::Failed { code: 1 }, "{log}");
    assert!(path.exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_only_host_file_cannot_be_written_to() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("app.conf");
    std::fs::write(&path, "original\n").unwrap();

    let mounts = [bind(&path, "/etc/app.conf", true)];
    for guest in [CLI2, CLI3] {
        let (_, log) = run_with_mounts(&node, guest, &mounts, &["cat", "/etc/app.conf"]).await;
        assert_eq!(log, "original\n", "{guest}");

        let write = ["write", "/etc/app.conf", "text"];
        let (exit, log) = run_with_mounts(&node, guest, &mounts, &write).await;
        assert_eq!(exit, Exit::Failed { code: 1 }, "{guest}: {log}");
        assert!(log.to_lowercase().contains("read"), "{guest}: {log}");
        let content = std::fs::read_to_string(&path).unwrap();
        assert_eq!(content, "original\n", "{guest}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_keeps_its_host_file_when_a_symbolic_link_replaces_it() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("app.conf");
    let secret = folder.path().join("secret");
    std::fs::write(&path, "original\n").unwrap();
    std::fs::write(&secret, "secret\n").unwrap();

    let mounts = vec![bind(&path, "/etc/app.conf", false)];
    let waiting = node
        .run_with(
            "task",
            CLI2,
            &["sleep-cat", "700", "/etc/app.conf"],
            |spec| spec.mounts = mounts,
        )
        .await;
    std::fs::remove_file(&path).unwrap();
    std::os::unix::fs::symlink(&secret, &path).unwrap();

    waiting.wait().await;
    assert_eq!(waiting.log.text(), "original");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_file_that_cannot_be_mounted_fails_the_start() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("app.conf");
    std::fs::write(&path, "text").unwrap();
    let pipe = folder.path().join("pipe");
    rustix::fs::mknodat(
        rustix::fs::CWD,
        &pipe,
        rustix::fs::FileType::Fifo,
        rustix::fs::Mode::from_raw_mode(0o600),
        0,
    )
    .unwrap();

    let component = load(&node.engine, guest(CLI2)).await.unwrap();
    let file = |at: &str| bind(&path, at, false);
    for (mounts, reason) in [
        (vec![file("/")], "a file cannot replace the root folder"),
        (
            vec![file("/data/x"), bind(folder.path(), "/data/", false)],
            "the file would hide the volume or folder /data/",
        ),
        (
            vec![file("/data"), bind(folder.path(), "/data/x", false)],
            "the file would hide /data/x",
        ),
        (vec![file("/settings")], "the file would hide /settings"),
        (
            vec![file("/etc/app")],
            "the file would hide /etc/app/deep.toml",
        ),
        (
            vec![bind(&pipe, "/etc/pipe", false)],
            "neither a folder nor a regular file",
        ),
    ] {
        let change = |spec: &mut minicloud_engine::RunSpec| {
            spec.mounts = mounts.clone();
            spec.files = files();
        };
        let started = node
            .start("task", &component, NETWORK, &["hello"], change)
            .await;

        match started.err() {
            Some(error @ EngineError::Volume { .. }) => {
                let error = error.to_string();
                assert!(error.contains(reason), "{mounts:?}: {error}");
            }
            other => panic!("{mounts:?}: {other:?}"),
        }
    }
}
