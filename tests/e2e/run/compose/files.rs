//! Features of compose files: merged files, included files, variables, profiles, conditions of
//! dependencies, and keys that are ignored.
use super::{compose, project, running, up, up_command, up_refused, write_file};
use crate::support::{guest, quote, wait_until};

/// Returns the keys of a service that prints these arguments and ends.
fn prints(arguments: &str) -> String {
    format!(
        "image: '{}', command: [args, {arguments}]",
        guest("test-cli2").display()
    )
}

#[test]
fn files_are_merged_and_can_include_others() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let text = format!(
        "include: [other/included.yml]
services:
  base: {{{}, environment: {{LEVEL: low}}}}
  heir:
    extends: base
    command: [env]
  extra: {{{}, profiles: [debug]}}
  never: {{image: rng, profiles: [never]}}
",
        prints("'${WORD:?set it in .env}'"),
        prints("debugging")
    );
    std::fs::write(&file, text).unwrap();
    write_file(&cluster, ".env", "WORD=from .env\nCOMPOSE_PROFILES=debug\n");

    std::fs::create_dir(cluster.folder().join("other")).unwrap();
    write_file(
        &cluster,
        "other/included.yml",
        &format!(
            "services:\n  included: {{{}}}\n",
            prints("'${FOLDER_WORD}'")
        ),
    );
    write_file(
        &cluster,
        "other/.env",
        "FOLDER_WORD=from the folder of the included file\n",
    );

    let second_file = write_file(
        &cluster,
        "over.yml",
        "services:\n  heir: {environment: {LEVEL: high}}\n",
    );
    let log = up(node, &file, &format!("-f {}", quote(second_file)));
    for line in [
        r#"base-1      | ["from .env"]"#,
        r#"included-1  | ["from the folder of the included file"]"#,
        "heir-1      | LEVEL=high",
        r#"extra-1     | ["debugging"]"#,
    ] {
        assert!(log.contains(line), "{line}: {log}");
    }
    assert!(!log.contains("never"), "{log}");
    compose(node, "down");
}

#[test]
fn a_service_waits_until_its_dependency_is_healthy() {
    let (cluster, file) = project("");
    let node = &cluster.nodes[0];
    let write = |health_path: &str| {
        let text = format!(
            "services:
  rng:
    image: rng
    healthcheck:
      test: [CMD, curl, -f, 'http://localhost{health_path}']
      interval: 200ms
      retries: 2
  after: {{{}, depends_on: {{rng: {{condition: service_healthy}}}}}}
",
            prints("healthy")
        );
        std::fs::write(&file, text).unwrap();
    };

    write("/no/such/page");
    let error = up_refused(node, &file);
    assert!(error.contains("rng") && error.contains("404"), "{error}");
    assert!(
        !compose(node, "ps -a").contains("after-1"),
        "the service that waits is not started"
    );

    write("/");
    up(node, &file, "-d");
    wait_until("the service that waited has run", || {
        compose(node, "logs after").contains("[\"healthy\"]")
    });
    wait_until("only rng runs", || running(node) == ["rng-1"]);
    compose(node, "down");
}

#[test]
fn a_harmless_key_causes_no_warning() {
    let (cluster, file) = project(
        "services:
  a:
    image: rng
    privileged: true
    tty: true
  b:
    image: hasher
    privileged: true
",
    );
    let node = &cluster.nodes[0];

    let started = node.cli(&up_command(node, &file, "-d"));
    let report = String::from_utf8_lossy(&started.stderr);
    assert!(started.status.success(), "{report}");
    assert!(!report.contains("warning"), "{report}");
    compose(node, "down");
}
