//! What all tests of certificates need: a service with routes, clients for it, and own certificates.
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::support::programs::{output, run_command};
use crate::support::{Cluster, Node, quote, wait_for, wait_until};

pub(super) const HTTP_PORT: u16 = 18080;
pub(super) const HTTPS_PORT: u16 = 18443;
pub(super) const SHOP: &str = "shop.example.com";
pub(super) const ECDSA: &str = "ec -pkeyopt ec_paramgen_curve:P-256";

/// Creates the service `site`. It needs no task, because the node ends the TLS connections.
pub(super) fn create_site(node: &Node, hosts: &[&str]) {
    node.ok(&format!(
        "update --http-port {HTTP_PORT} --https-port {HTTPS_PORT}"
    ));
    node.ok(&format!(
        "service create -d --name site --replicas 0 --route {} rng",
        hosts.join(" --route ")
    ));
}

/// Whether the node answers with a certificate that `curl` accepts with this root.
pub(super) fn serves(node: &Node, host: &str, root: &Path) -> bool {
    let command = format!(
        "curl -s --noproxy * --max-time 30 --cacert {} --resolve {host}:{HTTPS_PORT}:{} https://{host}:{HTTPS_PORT}/",
        quote(root),
        node.ip
    );
    run_command(&command).code == Some(0)
}

#[track_caller]
pub(super) fn wait_until_served(node: &Node, host: &str, root: &Path) {
    wait_until(&format!("{} serves {host}", node.ip), || {
        serves(node, host, root)
    });
}

/// Returns null if there is no such certificate.
pub(super) fn inspect(node: &Node, name: &str) -> Value {
    node.json(&format!("cert inspect {name}"))
        .unwrap_or_default()[0]
        .clone()
}

/// Waits until the line of this certificate in `cert ls` contains the text, and returns the line.
#[track_caller]
pub(super) fn wait_for_line(node: &Node, name: &str, text: &str) -> String {
    wait_for(&format!("'cert ls' shows '{text}' for {name}"), || {
        let table = String::from_utf8(node.cli("cert ls").stdout).unwrap();
        let mut lines = table.lines().map(str::to_owned);
        lines.find(|line| line.starts_with(name) && line.contains(text))
    })
}

/// Writes the root of the local authority to a file.
pub(super) fn local_root(cluster: &Cluster) -> PathBuf {
    let path = cluster.folder().join("local-root.pem");
    std::fs::write(&path, cluster.nodes[0].ok("cert ca")).unwrap();
    path
}

/// The files of a self-signed certificate.
pub(super) struct Pair {
    pub cert: PathBuf,
    pub key: PathBuf,
}

impl Pair {
    /// The certificate is valid for 30 days.
    pub(super) fn create(cluster: &Cluster, name: &str, algorithm: &str, names: &str) -> Pair {
        let pair = Pair::in_folder(cluster, name);
        output(&format!(
            "openssl req -x509 -newkey {algorithm} -nodes -days 30 -subj /O={name} -addext subjectAltName={names} -out {} -keyout {}",
            quote(&pair.cert),
            quote(&pair.key)
        ));
        pair
    }

    /// The certificate is valid from the start of one year to the start of the other.
    pub(super) fn for_years(cluster: &Cluster, host: &str, from: i32, until: i32) -> Pair {
        let mut params = rcgen::CertificateParams::new(vec![host.to_owned()]).unwrap();
        params.not_before = rcgen::date_time_ymd(from, 1, 1);
        params.not_after = rcgen::date_time_ymd(until, 1, 1);
        let key = rcgen::KeyPair::generate().unwrap();

        let pair = Pair::in_folder(cluster, &format!("{host}-{from}"));
        std::fs::write(&pair.cert, params.self_signed(&key).unwrap().pem()).unwrap();
        std::fs::write(&pair.key, key.serialize_pem()).unwrap();
        pair
    }

    fn in_folder(cluster: &Cluster, name: &str) -> Pair {
        Pair {
            cert: cluster.folder().join(format!("{name}.pem")),
            key: cluster.folder().join(format!("{name}.key")),
        }
    }

    pub(super) fn add_command(&self) -> String {
        format!(
            "cert add mine --cert {} --key {}",
            quote(&self.cert),
            quote(&self.key)
        )
    }
}
