//! `wasi:keyvalue` from the command line and from compose files, with real Redis servers.
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::support::programs::{Background, installed, output};
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until, words};

const PORT: u16 = 8002;
const REDIS_PORT: u16 = 16379;
const REDIS_TLS_PORT: u16 = 16380;

/// Debian's redis-server is a link to this program of redis-tools, which acts according to its name.
const REDIS: &str = "redis-check-rdb";

fn ask(node: &Node, path: &str) -> String {
    wait_for("the port answers", || node.http(PORT, path)).1
}

fn redis_address(cluster: &Cluster, port: u16) -> SocketAddr {
    SocketAddr::new(cluster.address(200), port)
}

/// Starts redis-server outside the cluster. The user `shop` has a password of its own.
fn start_redis(cluster: &Cluster) -> Background {
    let ip = redis_address(cluster, REDIS_PORT).ip();
    let mut command = Command::new(REDIS);
    command.arg0("redis-server").current_dir(cluster.folder());
    command.args(words(&format!(
        "--bind {ip} --port {REDIS_PORT} --requirepass sesame --user shop on >other ~shop:* +@all \
         --tls-port {REDIS_TLS_PORT} --tls-cert-file redis.crt --tls-key-file redis.key --tls-auth-clients no"
)));

    let server = Background::start(command);
    server.line_with("Ready to accept connections");
    server
}

/// Returns a cluster whose folder has the certificate and the passwords for `start_redis`.
fn cluster_with_credentials() -> Cluster {
    let cluster = Cluster::new();
    let ip = redis_address(&cluster, REDIS_PORT).ip();
    let folder = quote(cluster.folder());
    output(&format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=redis -keyout {folder}/redis.key -out {folder}/redis.crt \
         -addext subjectAltName=IP:{ip} -addext basicConstraints=CA:FALSE"
    ));

    std::fs::write(cluster.folder().join("main"), "sesame\n").unwrap();
    std::fs::write(cluster.folder().join("shop"), "other").unwrap();
    cluster
}

#[test]
fn a_server_outside_needs_a_rule_a_password_and_a_trusted_certificate() {
    if !installed(&[REDIS, "redis-cli", "openssl"]) {
        return;
    }
    let cluster = cluster_with_credentials();
    let (node, folder) = (&cluster.nodes[0], quote(cluster.folder()));
    let [plain, tls] = [REDIS_PORT, REDIS_TLS_PORT].map(|port| redis_address(&cluster, port));
    let redis = start_redis(&cluster);

    node.ok(&format!("secret create main {folder}/main"));
    node.ok(&format!("secret create shop {folder}/shop"));
    node.ok(&format!(
        "service create --name web -p {PORT}:80 --egress {tls} --secret shop \
         --keyvalue plain=redis://{plain},password-secret=main \
         --keyvalue wrong=redis://{plain},password-secret=shop \
         --keyvalue tls=rediss://shop@{tls}/2,password-secret=shop,prefix=shop: {}",
        quote(guest("test_keyvalue"))
    ));
    assert!(ask(node, "/count/tls").contains("certificate"));
    assert!(ask(node, "/count/plain").contains("cannot connect"));
    wait_until("the log names the flag", || {
        node.ok("service logs web")
            .contains(&format!("--egress {plain}"))
    });

    node.ok(&format!(
        "service update --egress {plain} --egress {tls} --egress-ca {folder}/redis.crt web"
    ));
    assert_eq!(ask(node, "/count/wrong"), "Error::AccessDenied");
    for bucket in ["plain", "tls"] {
        assert_eq!(ask(node, &format!("/check/{bucket}")), "ok");
        assert_eq!(ask(node, &format!("/count/{bucket}")), "1");
    }
    let stored = output(&format!(
        "redis-cli -u redis://default:sesame@{plain}/2 get shop:count"
    ));
    assert_eq!(stored.trim(), "1");

    // The task can read only the secret that it mounts.
    assert_eq!(ask(node, "/read/run/secrets/shop"), "other");
    assert!(ask(node, "/read/run/secrets/main").contains("No such file"));
    assert!(node.refused("secret rm main").contains("used by service"));

    drop(redis);
    let _redis = start_redis(&cluster);
    assert_eq!(ask(node, "/count/plain"), "1");
    assert_eq!(ask(node, "/count/tls"), "1");
}

#[test]
fn a_compose_file_takes_the_password_from_a_secret_of_the_project() {
    let cluster = Cluster::new();
    let (node, folder) = (&cluster.nodes[0], cluster.folder());
    let file = format!(
        "name: shop
services:
  redis: {{image: redis, command: --requirepass sesame}}
  web:
    image: counter
    ports: ['{PORT}:80']
    x-minicloud:
      keyvalue: {{default: 'redis://redis,password-secret=db', anonymous: 'redis://redis'}}
secrets:
  db: {{file: password}}
"
    );
    std::fs::write(folder.join("compose.yml"), file).unwrap();
    std::fs::write(folder.join("password"), "sesame\n").unwrap();

    node.ok(&format!(
        "build -t counter {}",
        quote(guest("test_keyvalue"))
    ));
    node.ok(&format!(
        "compose -f {}/compose.yml up --wait",
        quote(folder)
    ));
    assert_eq!(ask(node, "/count"), "1");
    assert_eq!(ask(node, "/count/anonymous"), "Error::AccessDenied");
}

#[test]
fn buckets_on_a_service_of_the_cluster_are_added_and_removed() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let image = quote(guest("test_keyvalue"));
    node.ok("network create back");
    node.ok("service create --name redis --network back redis");
    node.ok(&format!(
        "service create --name web --network back -p {PORT}:80 --keyvalue default=redis://redis {image}"
    ));
    assert_eq!(ask(node, "/count"), "1");
    ask(node, "/log");
    wait_until("the message is in the log", || {
        node.ok("service logs web").contains("INFO plain")
    });

    node.ok("service update --keyvalue-rm default --keyvalue a=redis://redis web");
    assert_eq!(ask(node, "/count"), "Error::NoSuchStore");
    assert_eq!(ask(node, "/count/a"), "2");
    for command in ["service inspect web", "service inspect --format json web"] {
        assert!(node.ok(command).contains("a=redis://redis:6379"));
    }

    for (bucket, expected) in [
        ("a=redis://:sesame@redis", "store the password in a secret"),
        ("a=redis://redis,password-secret=x", "no such secret: x"),
        (
            "a=redis://b --keyvalue a=redis://c",
            "two key-value buckets",
        ),
    ] {
        let error = node.refused(&format!("run --keyvalue {bucket} {image}"));
        assert!(
            error.contains(expected) && !error.contains("sesame"),
            "{error}"
        );
    }
}
