//! `packaging/install.sh`, with a release on a local server.
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use crate::connect::routes::site::assert_contains;
use crate::support::programs::{Background, Outcome, installed, output, run};
use crate::support::small_disk::SmallDisk;
use crate::support::{quote, wait_until};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../packaging/install.sh");

/// Writes an archive whose binary is this script. Another machine has an archive too.
fn publish(release: &Path, script: &str) {
    let binary = release.join("script");
    fs::write(&binary, format!("#!/bin/sh\n{script}\n")).unwrap();
    fs::write(release.join("minicloud-9.0.0-linux-other.tar.gz"), "").unwrap();
    super::publish(release, std::env::consts::ARCH, &binary);
}

pub(super) fn serve(folder: &Path) -> (Background, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    drop(listener);

    let mut python = Command::new("python3");
    python.args(["-m", "http.server", "--bind", "127.0.0.1"]);
    python.arg(address.port().to_string()).current_dir(folder);
    let server = Background::start(python);
    wait_until("the server listens", || TcpStream::connect(address).is_ok());
    (server, format!("http://{address}/"))
}

#[test]
fn only_a_binary_that_is_whole_and_starts_replaces_the_old_one() {
    if !installed(&["curl", "python3"]) {
        return;
    }
    let [release, home] = [(); 2].map(|()| TempDir::new().unwrap());
    let (release, bin) = (release.path(), home.path().join("my $(bin)"));
    let (_server, url) = serve(release);
    let install = |from: &str| run("sh", &[SCRIPT, from, bin.to_str().unwrap()]);
    let version = || output(&quote(bin.join("minicloud")));

    publish(release, "echo minicloud 8");
    assert_contains(&install(&url).out, "Installed minicloud 8");
    publish(release, "echo minicloud 9");
    assert_contains(&install(release.to_str().unwrap()).out, "Installed");

    let assert_refused = |outcome: Outcome, cause: &str| {
        assert_contains(&outcome.err, cause);
        assert_eq!((outcome.code, outcome.err.lines().count()), (Some(1), 1));
        assert_eq!(version().trim(), "minicloud 9");
        assert_eq!(fs::read_dir(&bin).unwrap().count(), 1, "files remain");
    };
    assert_refused(install(&format!("{url}missing")), "404");

    let sums = release.join("SHA256SUMS");
    let earlier = fs::read_to_string(&sums).unwrap();
    publish(release, "exit 1");
    assert_refused(install(&url), "does not start here");
    for (text, cause) in [
        (earlier.replace('\n', "\r\n"), "the checksum of"),
        (earlier.repeat(2), "several versions"),
        ("<html>Log in</html>".to_owned(), "lists no archive"),
    ] {
        fs::write(&sums, text).unwrap();
        assert_refused(install(&url), cause);
    }
}

#[test]
fn a_full_disk_is_not_blamed_on_the_release() {
    if !installed(&["curl", "python3"]) {
        return;
    }
    let [release, bin] = [(); 2].map(|()| TempDir::new().unwrap());
    let (release, bin) = (release.path(), bin.path());
    let Some(_disk) = SmallDisk::mount(bin, 1) else {
        return;
    };
    assert!(fs::write(bin.join("filler"), vec![0; 2 << 20]).is_err());
    publish(release, "echo minicloud 9");
    let (_server, url) = serve(release);

    for from in [release.to_str().unwrap(), &url] {
        let outcome = run("sh", &[SCRIPT, from, bin.to_str().unwrap()]);
        assert_contains(&outcome.err, "check the free space");
        assert_eq!((outcome.code, outcome.err.lines().count()), (Some(1), 1));
    }
}
