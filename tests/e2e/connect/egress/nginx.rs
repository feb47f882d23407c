//! nginx as the outside service, with a certificate for each of its names.
use std::path::{Path, PathBuf};

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, date_time_ymd};

use super::world::{PUBLIC, PUBLIC_V6};
use crate::support::namespace::Namespace;
use crate::support::programs::Background;
use crate::support::{wait_for, wait_until};

/// The start of a URL for each port, and the protocol of that port.
pub(super) const ORIGINS: [(&str, &str); 3] = [
    ("http://api.example.com", "HTTP/1.1"),
    ("https://api.example.com:8443", "HTTP/1.1"),
    ("https://api.example.com", "HTTP/2.0"),
];

/// The first labels of further names in `example.com`, whose certificates the system does not accept.
const OTHER_SITES: [&str; 4] = ["service", "cluster", "expired", "self-signed"];

pub(super) struct Nginx {
    _process: Background,
    folder: tempfile::TempDir,
}

/// A line of the access log.
#[derive(Debug)]
pub(super) struct Request {
    pub protocol: String,
    pub connection: u32,
    pub status: u16,
}

impl Nginx {
    pub(super) fn start(machine: &Namespace) -> Nginx {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        create_certificates(path);
        std::fs::create_dir(path.join("files")).unwrap();
        std::fs::write(path.join("nginx.conf"), include_str!("nginx.conf")).unwrap();
        std::fs::write(path.join("sites.conf"), OTHER_SITES.map(site).concat()).unwrap();

        let mut command = machine.command("nginx");
        command.args(["-c", "nginx.conf", "-p"]).arg(path);
        let process = Background::start(command);
        wait_until("nginx listens", || path.join("nginx.pid").exists());
        Nginx {
            _process: process,
            folder,
        }
    }

    /// A file of the server, such as `system-ca.pem` or `files/NAME`.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Waits until the log has at least `count` requests for this path, and returns all of them.
    #[track_caller]
    pub(super) fn requests(&self, path: &str, count: usize) -> Vec<Request> {
        wait_for("nginx logs the requests", || {
            let log = std::fs::read_to_string(self.file("access.log")).ok()?;
            let requests: Vec<_> = log.lines().filter_map(|line| parse(line, path)).collect();
            (requests.len() >= count).then_some(requests)
        })
    }
}

fn parse(line: &str, path: &str) -> Option<Request> {
    let mut words = line.strip_prefix(path)?.strip_prefix(' ')?.split(' ');
    Some(Request {
        protocol: words.next()?.to_owned(),
        connection: words.next()?.parse().ok()?,
        status: words.next()?.parse().ok()?,
    })
}

fn site(name: &str) -> String {
    format!(
        "server {{
            listen 443;
            server_name {name}.example.com;
            ssl_certificate {name}.pem;
            ssl_certificate_key key.pem;
            location = / {{ return 200 hello; }}
        }}"
    )
}

fn create_certificates(folder: &Path) {
    let write = |name: &str, pem| std::fs::write(folder.join(format!("{name}.pem")), pem).unwrap();
    let [system, service, cluster] = ["system-ca", "service-ca", "cluster-ca"].map(|name| {
        let (params, key) = (authority(name), KeyPair::generate().unwrap());
        write(name, params.self_signed(&key).unwrap().pem());
        Issuer::new(params, key)
    });

    let key = KeyPair::generate().unwrap();
    write("key", key.serialize_pem());

    let api = params(&["api.example.com", "v6.example.com", PUBLIC, PUBLIC_V6]);
    let mut expired = params(&["expired.example.com"]);
    expired.not_after = date_time_ymd(2020, 1, 1);
    for (name, params, issuer) in [
        ("api", api, &system),
        ("expired", expired, &system),
        ("service", params(&["service.example.com"]), &service),
        ("cluster", params(&["cluster.example.com"]), &cluster),
    ] {
        write(name, params.signed_by(&key, issuer).unwrap().pem());
    }

    // `openssl req -x509` also marks the certificate of a server as an authority.
    let own = authority("self-signed.example.com").self_signed(&key);
    write("self-signed", own.unwrap().pem());
}

fn authority(name: &str) -> CertificateParams {
    let mut params = params(&[name]);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

fn params(names: &[&str]) -> CertificateParams {
    let owned: Vec<String> = names.iter().map(|name| name.to_string()).collect();
    let mut params = CertificateParams::new(owned).unwrap();
    params.distinguished_name.push(DnType::CommonName, names[0]);
    params
}
