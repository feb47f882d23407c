//! Runs the page about production against three empty servers.
//!
//! Pebble takes the place of Let's Encrypt, and moto that of S3. Each command has a shell of its own.
mod soak;

use std::process::Stdio;
use std::time::Instant;

use serde_json::json;

use super::sandbox::CommandResult;
use super::{EVENTUALLY_TIMEOUT, RETRY_INTERVAL, chapter, difference, read, transcript};
use crate::support::laptop::Laptop;
use crate::support::programs::{Background, finish, in_target, installed, minicloud};
use crate::support::servers::Servers;
use crate::support::{quote, wait_until};

pub(super) const PAGE: &str = "docs/start/production.md";
const LAPTOP: &str = "10.77.0.100";

#[test]
#[ignore = "boots servers; cargo xtask test --full runs it"]
fn from_three_empty_servers_to_a_deploy_from_ci() {
    let Some(world) =
        Servers::start(3, &minicloud()).filter(|_| installed(&["pebble", "openssl", "curl"]))
    else {
        return;
    };
    let _outside = start_outside_servers(&world.laptop);
    follow_page(&world.laptop);
}

fn follow_page(laptop: &Laptop) {
    for step in chapter::steps(&read(PAGE)).unwrap() {
        if step.command.contains("--acme-email") {
            laptop.ok(&format!(
                "minicloud update --acme-directory https://{LAPTOP}:14000/dir --acme-ca acme.pem"
            ));
        }

        let deadline = Instant::now() + EVENTUALLY_TIMEOUT;
        loop {
            let result = run(laptop, &step.command);
            let Some(difference) = difference(&step, &result) else {
                break;
            };
            let can_retry = step.matching.eventually && Instant::now() < deadline;
            assert!(
                can_retry,
                "{PAGE}:{}: {difference}\n{}",
                step.line,
                transcript(&step, &result)
            );
            std::thread::sleep(RETRY_INTERVAL);
        }
    }
}

fn run(laptop: &Laptop, line: &str) -> CommandResult {
    let mut command = laptop.command(&format!("exec 2>&1\n{line}"));
    let endpoint = format!("http://{LAPTOP}:5000");
    command
        .env("AWS_ENDPOINT_URL", &endpoint)
        .env("AWS_METADATA_ENDPOINT", &endpoint);
    command
        .env("AWS_ACCESS_KEY_ID", "key")
        .env("AWS_SECRET_ACCESS_KEY", "secret");
    command
        .env("CURL_CA_BUNDLE", "issuer.pem")
        .env("NO_PROXY", "*")
        .env("no_proxy", "*");

    let outcome = finish(command, b"");
    CommandResult {
        lines: outcome.out.lines().map(str::to_owned).collect(),
        code: outcome.code,
    }
}

fn start_outside_servers(laptop: &Laptop) -> [Background; 3] {
    laptop.ok(&format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout acme.key -out acme.pem -subj /CN=acme \
         -addext subjectAltName=IP:{LAPTOP} -addext basicConstraints=CA:FALSE"
    ));
    let config = json!({"pebble": {
        "listenAddress": format!("{LAPTOP}:14000"), "managementListenAddress": format!("{LAPTOP}:15000"),
        "certificate": "acme.pem", "privateKey": "acme.key", "httpPort": 80, "tlsPort": 443,
    }});
    std::fs::write(laptop.home().join("acme.json"), config.to_string()).unwrap();

    let servers = [
        format!(
            "pebble-challtestsrv -defaultIPv4 10.77.0.1 -defaultIPv6 '' -dns01 {LAPTOP}:8053 -http01 '' -https01 '' -tlsalpn01 ''"
        ),
        format!("env PEBBLE_VA_NOSLEEP=1 pebble -config acme.json -dnsserver {LAPTOP}:8053"),
        format!(
            "{} -H {LAPTOP} -p 5000",
            quote(in_target("moto/bin/moto_server"))
        ),
    ];
    let servers = servers.map(|line| {
        let mut command = laptop.command(&format!("exec {line}"));
        command.stderr(Stdio::null());
        Background::start(command)
    });

    let ready = format!(
        "curl -sfk --noproxy '*' -o issuer.pem https://{LAPTOP}:15000/roots/0; \
         curl -sf --noproxy '*' -X PUT http://{LAPTOP}:5000/backups"
    );
    wait_until("the servers answer", || laptop.run(&ready).code == Some(0));
    servers
}
