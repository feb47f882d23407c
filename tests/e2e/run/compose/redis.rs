//! The bundled Redis server in place of the images of Redis, Redis Stack and Bitnami.
use std::net::IpAddr;
use std::path::Path;
use std::process::Command;

use super::{compose, project, up, up_refused, write_file};
use crate::connect::routes::site::assert_contains;
use crate::support::programs::{Background, installed, run_command};
use crate::support::{quote, wait_until};

fn ask(ip: IpAddr, port: u16, command: &str) -> String {
    let outcome = run_command(&format!("redis-cli -h {ip} -p {port} {command}"));
    outcome.out.trim().to_owned()
}

fn real_server(ip: IpAddr, folder: &Path) -> Background {
    std::fs::create_dir_all(folder).unwrap();
    let mut command = Command::new("redis-server");
    command
        .args(["--protected-mode", "no", "--bind", &ip.to_string(), "--dir"])
        .arg(folder);
    let server = Background::start(command);
    wait_until("Redis answers", || ask(ip, 6379, "ping") == "PONG");
    server
}

#[test]
fn the_password_and_the_data_of_the_replaced_image_stay() {
    if !installed(&["redis-cli"]) {
        return;
    }
    let (cluster, file) = project(
        "services:
           plain: {image: 'redis:7-alpine', ports: ['6380:6379']}
           stack: {image: redis/redis-stack-server, ports: ['6381:6379'], environment: {REDIS_ARGS: --requirepass example}}
           valkey: {image: valkey/valkey, ports: ['6382:6379'], environment: {VALKEY_EXTRA_FLAGS: --requirepass example}}
           entry: {image: redis, ports: ['6383:6379'], entrypoint: redis-server --requirepass example}
           bitnami:
             image: bitnami/redis
             ports: ['6384:7000']
             environment: {REDIS_PASSWORD: example, REDIS_PORT_NUMBER: 7000}
             volumes: ['bitnami:/bitnami/redis/data']\nvolumes: {bitnami: }",
    );
    let node = &cluster.nodes[0];
    up(node, &file, "-d");
    for port in 6381..=6384 {
        assert_contains(&ask(node.ip, port, "set a 1"), "NOAUTH");
    }

    assert_eq!(ask(node.ip, 6380, "set a 1"), "OK");
    assert_eq!(ask(node.ip, 6384, "-a example set a 2"), "OK");
    compose(node, "restart plain bitnami");
    wait_until("the keys are back", || {
        ask(node.ip, 6380, "get a") == "1" && ask(node.ip, 6384, "-a example get a") == "2"
    });
}

#[test]
fn the_server_does_not_start_empty_beside_a_snapshot_or_open_despite_protected_mode() {
    if !installed(&["redis-cli", "redis-server"]) {
        return;
    }
    let (cluster, file) = project(
        "services:
           old: {image: 'redis:7', volumes: ['./old:/data']}
           protected: {image: 'redis:7', command: redis-server --protected-mode yes}",
    );
    let (node, ip) = (&cluster.nodes[0], cluster.address(200));
    let _server = real_server(ip, &cluster.folder().join("old"));
    assert_eq!(
        [ask(ip, 6379, "set a 1"), ask(ip, 6379, "save")],
        ["OK", "OK"]
    );

    node.cli(&super::up_command(node, &file, "-d"));
    wait_until("both servers say why they end", || {
        let logs = compose(node, "logs");
        logs.contains("'/data/dump.rdb' of redis") && logs.contains("refuses every client")
    });
    assert!(!compose(node, "logs").contains("Ready to accept"));
    assert!(!cluster.folder().join("old/appendonly.aof").exists());
}

#[test]
fn each_setting_of_redis_is_listed_or_an_obstacle() {
    if !installed(&["redis-cli", "redis-server"]) {
        return;
    }
    let (cluster, file) = project(
        "services:
           cache: {image: 'redis:7', command: redis-server /etc/redis/all.conf, volumes: ['./all.conf:/etc/redis/all.conf']}
           bitnami: {image: bitnami/redis, environment: {REDIS_DISABLE_COMMANDS: FLUSHALL, REDIS_URL: a}}
           shell: {image: redis, command: sh -c 'redis-server --requirepass $$PASSWORD'}",
    );
    let (node, ip) = (&cluster.nodes[0], cluster.address(200));
    let _server = real_server(ip, &cluster.folder().join("real"));
    let settings = ask(ip, 6379, "config get '*'");
    let mut names = Vec::from_iter(settings.lines().step_by(2));
    assert!(names.len() > 150, "{names:?}");
    // `CONFIG GET` leaves these out.
    names.extend(["include", "loadmodule", "rename-command", "user"]);
    write_file(
        &cluster,
        "all.conf",
        &String::from_iter(names.iter().map(|name| format!("{name} a\n"))),
    );

    let error = node.refused(&format!("compose -f {} check", quote(&file)));
    let table = minicloud_keys::Table::new(
        "redis",
        include_str!("../../../../guests/redis/src/redis.keys"),
    );
    for name in names {
        let is_obstacle = error.contains(&format!("'redis:{name}'"));
        assert_ne!(is_obstacle, table.check(name).is_ok(), "{name}");
        let guards = [
            "acl-", "aclfile", "enable-", "include", "rename-", "tls-", "user",
        ];
        assert!(
            is_obstacle || !guards.iter().any(|it| name.starts_with(it)),
            "{name}"
        );
    }
    for part in [
        "'redis:REDIS_DISABLE_COMMANDS'",
        "does not start without a password",
        "has no shell",
    ] {
        assert_contains(&error, part);
    }
    assert!(!error.contains("REDIS_URL"), "{error}");
    assert_contains(&up_refused(node, &file), "'redis:aclfile'");
}
