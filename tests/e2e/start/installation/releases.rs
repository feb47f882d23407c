//! `minicloud upgrade` with the folder or the URL of a release.
use std::env::consts::ARCH;
use std::fs;

use super::script::serve;
use super::{VERSION, publish};
use crate::connect::routes::site::assert_contains;
use crate::support::programs::installed;
use crate::support::{Cluster, quote};

#[test]
fn an_upgrade_takes_the_binary_for_the_machine_from_a_release_with_the_right_checksum() {
    if !installed(&["curl", "python3"]) {
        return;
    }
    let cluster = Cluster::new();
    let (node, release) = (&cluster.nodes[0], cluster.folder().join("my $(release)"));
    let refusal = |place: &str| node.refused(&format!("upgrade {}", quote(place)));
    let (program, folder) = (cluster.folder().join("program"), release.to_str().unwrap());

    fs::create_dir(&release).unwrap();
    let (_server, url) = serve(&release);
    assert_contains(&refusal(folder), "SHA256SUMS is missing");
    assert_contains(&refusal(&url), "404");

    let other = if ARCH == "aarch64" { 0x3e } else { 0xb7 };
    fs::write(&program, [&b"\x7fELF"[..], &[0; 14], &[other, 0]].concat()).unwrap();
    publish(&release, "riscv64", &program);
    assert_contains(&refusal(&url), "no archive for node1");
    assert_contains(
        &refusal(program.to_str().unwrap()),
        &format!("node1 has {ARCH}"),
    );

    // The node refuses this version only after it has run the script.
    fs::write(&program, format!("#!/bin/sh\necho minicloud {VERSION}\n")).unwrap();
    publish(&release, ARCH, &program);
    assert_contains(&refusal(&url), "use a newer version");

    let sums = release.join("SHA256SUMS");
    let lines = fs::read_to_string(&sums).unwrap();
    fs::write(
        &sums,
        format!(
            "\u{feff}{}",
            lines.replace("  ", " *").replace('\n', "\r\n")
        ),
    )
    .unwrap();
    assert_contains(&refusal(folder), "use a newer version");

    fs::write(&sums, lines.clone() + &lines.replace("9.0.0", "9.1.0")).unwrap();
    assert_contains(&refusal(folder), "several versions");

    fs::write(&program, "#!/bin/sh\necho minicloud 9.0.0\n").unwrap();
    publish(&release, ARCH, &program);
    fs::write(&sums, lines).unwrap();
    for place in [folder, &url] {
        assert_contains(&refusal(place), "the checksum of");
    }
}
