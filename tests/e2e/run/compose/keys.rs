//! Each key of a compose file is honoured, or stops the command before any change.
use std::path::Path;

use super::{compose, project, up, up_refused, write_file};
use crate::connect::routes::site::assert_contains;
use crate::support::programs::run;
use crate::support::{Cluster, guest, quote, wait_until};

#[test]
fn an_obstacle_appears_once_and_stops_up_until_it_is_skipped() {
    let text = "services:
      a: &shared {image: rng, network_mode: 'service:vpn', logging: {driver: syslog}}
      b: *shared
      vpn: {image: rng, volumes: ['nfs:/data'], entrypoint: other}
      unused: {image: rng, pid: host, profiles: [other]}\nvolumes:
      nfs: {driver_opts: {type: nfs, o: addr=192.0.2.1, device: ':/data'}}";
    let (cluster, file) = project(text);
    let node = &cluster.nodes[0];

    let error = up_refused(node, &file);
    for part in [
        "4 obstacles",
        "services a, b: ",
        "'compose:network_mode'",
        "'compose:logging'",
        "'compose:volume.driver_opts'",
        "'compose:entrypoint'",
    ] {
        assert_contains(&error, part);
    }
    assert!(!node.is_running() || node.ok("service ls -q").is_empty());

    let skip = "x-minicloud: {skip: ['compose:network_mode', 'compose:logging', 'compose:volume.driver_opts', 'compose:entrypoint']}";
    write_file(
        &cluster,
        "compose.yml",
        &text.replace("{image: rng,", &format!("{{{skip}, image: rng,")),
    );
    up(node, &file, "-d");
}

#[test]
fn a_task_sees_only_the_folder_that_its_mount_names() {
    let cluster = Cluster::new();
    let (node, data) = (&cluster.nodes[0], cluster.folder().join("data"));
    std::fs::create_dir_all(data.join("public")).unwrap();
    std::fs::write(data.join("orders.txt"), "private").unwrap();
    std::fs::write(data.join("public/page.txt"), "public").unwrap();
    std::os::unix::fs::symlink(".", data.join("link")).unwrap();
    node.ok("volume create files");
    let archive = cluster.folder().join("data.tar");
    run(
        "tar",
        &[
            "-cf",
            archive.to_str().unwrap(),
            "-C",
            data.to_str().unwrap(),
            ".",
        ],
    );
    node.ok(&format!("volume import files {}", quote(archive)));

    let text = "services:
      part: {image: static, ports: ['8001:80'], volumes: [{type: volume, source: files, target: /app, volume: {subpath: public}}]}
      bound: {image: static, ports: ['8002:80'], volumes: ['bound:/app']}\nvolumes:
      files: {external: true}
      bound: {driver_opts: {type: none, o: bind, device: ./data/public}}";
    let file = write_file(&cluster, "compose.yml", text);
    node.ok(&format!("compose -p coins -f {} up -d", quote(&file)));
    for port in [8001, 8002] {
        assert_eq!(
            node.http(port, "/page.txt"),
            Some((200, "public".to_owned()))
        );
        for path in ["/orders.txt", "/../orders.txt", "/public/page.txt"] {
            assert_eq!(node.http(port, path).unwrap().0, 404, "{port}{path}");
        }
    }

    write_file(
        &cluster,
        "compose.yml",
        &text.replace("subpath: public", "subpath: ../other"),
    );
    assert_contains(
        &node.refused(&format!("compose -p coins -f {} check", quote(&file))),
        "invalid subpath",
    );
    write_file(
        &cluster,
        "compose.yml",
        &text.replace("subpath: public", "subpath: link"),
    );
    compose(node, "down");
    node.cli(&format!("compose -p coins -f {} up -d", quote(&file)));
    assert_ne!(
        node.http(8001, "/orders.txt").map(|answer| answer.0),
        Some(200)
    );
}

fn contains(folder: &Path, text: &str) -> bool {
    run("grep", &["-rqF", text, folder.to_str().unwrap()]).code == Some(0)
}

#[test]
fn the_driver_none_stores_no_output() {
    let (cluster, file) = project(
        "services:
           quiet: {image: redis, command: --port 7001, logging: {driver: none}}
           usual: {image: redis, command: --port 7002, depends_on: {quiet: {condition: service_healthy}}}",
    );
    let text = std::fs::read_to_string(&file).unwrap();
    let health = "healthcheck: {test: redis-cli -p 7001 ping}, logging";
    write_file(&cluster, "compose.yml", &text.replace("logging", health));
    let node = &cluster.nodes[0];
    up(node, &file, "-d");

    wait_until("the other log is stored", || {
        contains(&node.data_dir, "0.0.0.0:7002")
    });
    assert!(!contains(&node.data_dir, "0.0.0.0:7001"));
    assert_eq!(compose(node, "logs quiet"), "");
}

#[test]
fn up_fails_if_a_server_listens_on_none_of_its_ports() {
    let (cluster, file) =
        project("services: {web: {image: hasher, ports: ['8001:80', '8002:5678']}}");
    let node = &cluster.nodes[0];
    let started = node.cli(&super::up_command(node, &file, "-d"));
    assert!(started.status.success());
    assert_contains(
        &String::from_utf8_lossy(&started.stderr),
        "publishes port 5678, but does not listen there",
    );

    write_file(
        &cluster,
        "compose.yml",
        "services: {other: {image: redis, ports: ['8003:5173']}}",
    );
    let error = up_refused(node, &file);
    assert_contains(
        &error,
        "service other publishes port 5173, but has not listened there",
    );
    assert_contains(&error, "such as 6379");
}

#[test]
fn check_says_what_it_has_not_checked_and_names_a_file_that_is_read() {
    let (cluster, file) = project(&format!(
        "services: {{web: {{image: 'registry.example/acme/app:1'}}, own: {{image: {:?}}}}}",
        guest("test_http2")
    ));
    let node = &cluster.nodes[0];
    let text = node.ok(&format!("compose -f {} check", quote(&file)));
    assert_contains(
        &text,
        "has not checked:\n  service web: the image registry.example/acme/app:1",
    );
    assert!(!text.contains("Nothing stands"), "{text}");

    let local = write_file(&cluster, "local.yml", "services: {db: {image: postgres}}");
    assert_contains(
        &node.refused(&format!("compose -f {} check", quote(&local))),
        "local.yml -f FILE'",
    );
    let both = format!("compose -f {} -f {} check", quote(&file), quote(&local));
    assert_contains(&node.refused(&both), "to the override file");
}
