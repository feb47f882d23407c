//! Which certificates `wasi:http` and `wasi:tls` accept. The node's system trusts only `system-ca.pem`.
use super::probe::Probe;
use super::world::World;
use crate::support::quote;

const UNTRUSTED: &str = "is not trusted; add its authority with --egress-ca FILE";

pub(super) fn check(world: &World) {
    let flag = |name| format!("--egress-ca {}", quote(world.nginx.file(name)));
    let flags = ["service-ca.pem", "self-signed.pem", "expired.pem"].map(flag);
    let trusting = world.probes("trusting", &flags.join(" "));
    for probe in &trusting {
        for site in ["api", "service", "self-signed"] {
            check_accepted(probe, site);
        }
        check_rejected(probe, "cluster", UNTRUSTED);
        check_rejected(probe, "expired", "has expired");
    }

    let plain = world.probes("plain", "");
    for probe in &plain {
        check_rejected(probe, "service", UNTRUSTED);
        check_rejected(probe, "self-signed", UNTRUSTED);
        check_rejected(probe, "expired", "has expired");
        check_rejected(probe, "other", "is for another name");
    }

    // The authorities of the cluster apply to tasks that already run.
    let get = "get https://cluster.example.com/";
    world
        .manager()
        .ok(&format!("update {}", flag("cluster-ca.pem")));
    for probe in plain.iter().chain(&trusting) {
        probe.wait_for(get, "200 hello");
        check_accepted(probe, "cluster");
    }

    // Neither a pooled connection nor a resumed session outlives the trust.
    world.manager().ok("update --egress-ca none");
    for probe in &plain {
        probe.wait_for(
            "tls cluster.example.com 443 10",
            "invalid peer certificate: UnknownIssuer",
        );
        check_rejected(probe, "cluster", UNTRUSTED);
    }

    trusting[0].update("--egress-ca none");
    check_rejected(&trusting[0], "service", UNTRUSTED);
}

#[track_caller]
fn check_accepted(probe: &Probe, site: &str) {
    probe.check(&format!("get https://{site}.example.com/"), "200 hello");
    probe.check(&format!("tls {site}.example.com 443 10"), "10 bytes");
}

#[track_caller]
fn check_rejected(probe: &Probe, site: &str, reason: &str) {
    let host = format!("{site}.example.com");
    probe.check(&format!("get https://{host}/"), "TlsCertificateError");
    probe.check_contains(&format!("tls {host} 443 10"), "invalid peer certificate");
    probe.log_with(&format!(
        "connection to {host} failed: its certificate {reason}"
    ));
}
