//! Registries that need TLS and a login: Debian's `docker-registry` with passwords, and with tokens
//! that this test issues. The logins come from docker's configuration file or from a credential
//! helper.
use std::io::{BufRead, BufReader, Write};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde_json::json;

use crate::support::laptop::Laptop;
use crate::support::programs::{Background, installed, output, skip};
use crate::support::{Cluster, DNS_PORT, Node, quote, wait_for};

const USER: &str = "friend";
const PASSWORD: &str = "open sesame";
/// The content of the `htpasswd` file: the user and the bcrypt hash of the password.
const HTPASSWD: &str = "friend:$2b$04$XcEUZGcPOXEZUuMVtOI5ueABU7yMt.dDZ0e5ZxYSExpMQ8IhDFh/S\n";

/// A running registry with TLS.
struct Registry {
    _process: Background,
    address: String,
    folder: PathBuf,
}

impl Registry {
    /// Starts a registry. `auth` returns the environment variables that configure its login, and
    /// may write files into the given folder. Returns `None` and skips the test if this machine
    /// cannot run a registry.
    fn start(
        cluster: &Cluster,
        auth: impl FnOnce(&Path) -> Vec<(&'static str, String)>,
    ) -> Option<Registry> {
        if !installed(&["docker-registry", "openssl"]) {
            return None;
        }
        // On loopback addresses minicloud uses no TLS.
        let Some(ip) = non_loopback_address() else {
            skip("this machine has only loopback addresses");
            return None;
        };

        let folder = cluster.folder().join("registry");
        std::fs::create_dir(&folder).unwrap();
        create_certificates(&folder, ip);
        std::fs::write(
            folder.join("config.yml"),
            "version: 0.1\nlog: {level: error}\nstorage: {filesystem: {}}\nhttp: {}\n",
        )
        .unwrap();

        let address = unused_address(ip);
        let mut command = Command::new("docker-registry");
        command
            .arg("serve")
            .arg(folder.join("config.yml"))
            .env(
                "REGISTRY_STORAGE_FILESYSTEM_ROOTDIRECTORY",
                folder.join("data"),
            )
            .env("REGISTRY_HTTP_ADDR", address.to_string())
            .env("REGISTRY_HTTP_TLS_CERTIFICATE", folder.join("server.crt"))
            .env("REGISTRY_HTTP_TLS_KEY", folder.join("server.key"))
            .envs(auth(&folder))
            .stderr(Stdio::null());
        let process = Background::start(command);
        wait_for("the registry listens", || TcpStream::connect(address).ok());

        Some(Registry {
            _process: process,
            address: address.to_string(),
            folder,
        })
    }
}

fn non_loopback_address() -> Option<IpAddr> {
    if_addrs::get_if_addrs()
        .unwrap()
        .iter()
        .map(if_addrs::Interface::ip)
        .find(|ip| ip.is_ipv4() && !ip.is_loopback())
}

fn unused_address(ip: IpAddr) -> SocketAddr {
    TcpListener::bind((ip, 0)).unwrap().local_addr().unwrap()
}

/// Creates a certificate authority and a certificate for this address.
fn create_certificates(folder: &Path, ip: IpAddr) {
    std::fs::write(folder.join("names"), format!("subjectAltName=IP:{ip}\n")).unwrap();
    let folder = quote(folder);
    output(&format!(
        "openssl req -newkey rsa:2048 -nodes -subj '/CN=an authority' -x509 -days 2 \
         -keyout {folder}/ca.key -out {folder}/ca.crt"
    ));
    output(&format!(
        "openssl req -newkey rsa:2048 -nodes -subj '/CN=a registry' \
         -keyout {folder}/server.key -out {folder}/server.csr"
    ));
    output(&format!(
        "openssl x509 -req -days 2 -CAcreateserial -CA {folder}/ca.crt -CAkey {folder}/ca.key \
         -in {folder}/server.csr -extfile {folder}/names -out {folder}/server.crt"
    ));
    output(&format!(
        "openssl x509 -in {folder}/ca.crt -outform DER -out {folder}/ca.der"
    ));
}

/// A user with a node and a folder for the configuration of docker.
struct User {
    docker_config: PathBuf,
    cluster: Cluster,
}

impl User {
    fn new() -> User {
        let mut cluster = Cluster::empty();
        cluster.add_node();
        let docker_config = cluster.folder().join("docker");
        std::fs::create_dir(&docker_config).unwrap();

        let user = User {
            docker_config,
            cluster,
        };
        user.ok(&format!(
            "init --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}",
            ip = user.node().ip
        ));
        user
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    /// Runs a command and returns whether it succeeded, and everything that it printed.
    fn run(&self, command: &str) -> (bool, String) {
        // The tests write credential helpers into the folder.
        let path = format!(
            "{}:{}",
            self.docker_config.display(),
            std::env::var("PATH").unwrap()
        );
        let output = self
            .node()
            .command(command)
            .env("DOCKER_CONFIG", &self.docker_config)
            .env("PATH", path)
            .output()
            .unwrap();
        let text = [output.stdout, output.stderr].concat();
        (
            output.status.success(),
            String::from_utf8_lossy(&text).into_owned(),
        )
    }

    #[track_caller]
    fn ok(&self, command: &str) -> String {
        let (succeeded, text) = self.run(command);
        assert!(succeeded, "{command}: {text}");
        text
    }

    #[track_caller]
    fn refused(&self, command: &str) -> String {
        let (succeeded, text) = self.run(command);
        assert!(!succeeded, "{command} was not refused: {text}");
        text
    }

    /// Adds the certificate authority of a registry to those that docker trusts.
    fn trust(&self, registry: &Registry) {
        let folder = self.docker_config.join("certs.d").join(&registry.address);
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::copy(registry.folder.join("ca.crt"), folder.join("ca.crt")).unwrap();
    }

    fn write_config(&self, text: &str) {
        std::fs::write(self.docker_config.join("config.json"), text).unwrap();
    }

    /// Stores a login as `docker login` does.
    fn log_in(&self, registry: &Registry, password: &str) {
        let auth = STANDARD.encode(format!("{USER}:{password}"));
        self.write_config(&format!(
            r#"{{"auths":{{"{}":{{"auth":"{auth}"}}}}}}"#,
            registry.address
        ));
    }

    /// Pushes an image, pulls it again, and runs a service of it.
    fn push_pull_and_run(&self, image: &str) {
        self.ok(&format!("push {image}"));
        self.ok(&format!("image rm {image}"));
        let pulled = self.ok(&format!("pull {image}"));
        assert!(pulled.contains("digest: sha256:"), "{pulled}");

        self.ok(&format!("service create --name rng -p 8001:80 {image}"));
        let (_, body) = self.node().http(8001, "/").unwrap();
        assert!(body.starts_with("RNG running"), "{body}");
        self.ok("service rm rng");
    }
}

#[test]
fn a_registry_with_passwords_needs_trust_and_a_login() {
    let user = User::new();
    let passwords = |folder: &Path| {
        let file = folder.join("htpasswd");
        std::fs::write(&file, HTPASSWD).unwrap();
        vec![
            ("REGISTRY_AUTH", "htpasswd".to_owned()),
            ("REGISTRY_AUTH_HTPASSWD_REALM", "here".to_owned()),
            ("REGISTRY_AUTH_HTPASSWD_PATH", file.display().to_string()),
        ]
    };
    let Some(registry) = Registry::start(&user.cluster, passwords) else {
        return;
    };
    let image = format!("{}/tools/rng:v1", registry.address);
    user.ok(&format!("tag rng {image}"));

    let error = user.refused(&format!("push {image}"));
    let certificate = format!("/etc/docker/certs.d/{}/ca.crt", registry.address);
    assert!(
        error.contains("is not trusted") && error.contains(&certificate),
        "{error}"
    );

    user.trust(&registry);
    let requires_login = format!("the registry {} requires a login", registry.address);
    let error = user.refused(&format!("push {image}"));
    assert!(error.contains(&requires_login), "without a login: {error}");
    user.log_in(&registry, "guessed");
    let error = user.refused(&format!("push {image}"));
    assert!(error.contains(&requires_login), "a wrong password: {error}");

    user.log_in(&registry, PASSWORD);
    user.push_pull_and_run(&image);
    check_deployer(&user, &registry, &image);
    check_credential_helpers(&user, &registry, &image);
}

/// The node has a login, which a deployer does not get.
fn check_deployer(user: &User, registry: &Registry, image: &str) {
    user.ok(&format!("update --egress {}", registry.address));
    user.ok(&format!("tag hasher {image}"));
    let laptop = Laptop::of_user(user.node(), "--role deployer --stack shop ci");
    let inspect = format!("image inspect {image}");
    let before = user
        .ok(&inspect)
        .lines()
        .find(|line| line.contains("sha256:"))
        .unwrap()
        .to_owned();

    let pull = format!("minicloud pull {image}");
    laptop.refused(&format!("DOCKER_CONFIG=none {pull}"), "requires a login");
    laptop.ok(&format!(
        "DOCKER_CONFIG={} {pull}",
        quote(&user.docker_config)
    ));
    laptop.ok(&format!("minicloud tag {image} shop_rng"));
    assert!(user.ok(&inspect).contains(&before));
    user.ok(&format!("tag rng {image}"));

    let inside = format!("{}:5000", user.node().ip);
    user.ok(&format!(
        "service create -q --name bank_registry -p {inside}:5000 registry"
    ));
    laptop.refused(
        &format!("minicloud pull {inside}/bank_api"),
        "closed address",
    );
}

fn check_credential_helpers(user: &User, registry: &Registry, image: &str) {
    let write_helper = |name: &str, script: &str| {
        let path = user.docker_config.join(format!("docker-credential-{name}"));
        std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    };
    write_helper(
        "own",
        &format!(
            r#"read server; echo "{{\"ServerURL\":\"$server\",\"Username\":\"{USER}\",\"Secret\":\"{PASSWORD}\"}}""#
        ),
    );
    write_helper(
        "all",
        "echo credentials not found in native keychain; exit 1",
    );

    user.write_config(&format!(
        r#"{{"credsStore":"all","credHelpers":{{"{}":"own"}}}}"#,
        registry.address
    ));
    user.push_pull_and_run(image);

    // A helper that knows no login for the registry is not an error.
    user.write_config(r#"{"credsStore":"all"}"#);
    let error = user.refused(&format!("pull {image}"));
    assert!(
        error.contains("requires a login") && !error.contains("warning"),
        "{error}"
    );
    user.write_config(r#"{"credsStore":"absent"}"#);
    let error = user.refused(&format!("pull {image}"));
    assert!(
        error.contains("docker-credential-absent, which is not installed")
            && error.contains("requires a login"),
        "{error}"
    );
}

#[test]
fn a_registry_with_tokens_needs_a_login_at_the_token_server() {
    let user = User::new();
    let listener = TcpListener::bind((user.node().ip, 0)).unwrap();
    let realm = format!("http://{}/token", listener.local_addr().unwrap());
    let tokens = |folder: &Path| {
        let authority = folder.join("ca.crt").display().to_string();
        vec![
            ("REGISTRY_AUTH", "token".to_owned()),
            ("REGISTRY_AUTH_TOKEN_REALM", realm),
            ("REGISTRY_AUTH_TOKEN_SERVICE", "images".to_owned()),
            ("REGISTRY_AUTH_TOKEN_ISSUER", "the test".to_owned()),
            ("REGISTRY_AUTH_TOKEN_ROOTCERTBUNDLE", authority),
        ]
    };
    let Some(registry) = Registry::start(&user.cluster, tokens) else {
        return;
    };

    let folder = registry.folder.clone();
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            answer_token_request(&folder, stream);
        }
    });

    let image = format!("{}/tools/rng:v1", registry.address);
    user.ok(&format!("tag rng {image}"));
    user.trust(&registry);
    user.log_in(&registry, "guessed");
    let error = user.refused(&format!("push {image}"));
    assert!(error.contains("requires a login"), "{error}");

    user.log_in(&registry, PASSWORD);
    user.push_pull_and_run(&image);
}

/// Issues a token for the requested scopes if the request has the right password.
fn answer_token_request(folder: &Path, mut stream: TcpStream) {
    let head: Vec<String> = BufReader::new(&stream)
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty())
        .collect();
    let target = head
        .first()
        .and_then(|line| line.split(' ').nth(1))
        .unwrap_or_default();
    let url = url::Url::parse("http://test")
        .unwrap()
        .join(target)
        .unwrap();
    let scopes: Vec<String> = url
        .query_pairs()
        .filter(|(key, _)| key == "scope")
        .map(|(_, scope)| scope.into_owned())
        .collect();

    let login = STANDARD.encode(format!("{USER}:{PASSWORD}"));
    let expected = format!("authorization: basic {login}").to_lowercase();
    let (status, body) = if head.iter().any(|line| line.to_lowercase() == expected) {
        ("200 OK", json!({"token": token(folder, &scopes)}))
    } else {
        (
            "401 Unauthorized",
            json!({"errors": [{"code": "UNAUTHORIZED", "message": "who are you"}]}),
        )
    };

    let body = body.to_string();
    let _ = write!(
        stream,
        "HTTP/1.1 {status}\r\n\
         content-type: application/json\r\n\
         content-length: {}\r\n\
         connection: close\r\n\r\n\
         {body}",
        body.len()
    );
}

/// Creates a token as described in <https://distribution.github.io/distribution/spec/auth/jwt/>.
fn token(folder: &Path, scopes: &[String]) -> String {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_secs();
    let mut access = Vec::new();
    for scope in scopes {
        // For example `repository:tools/rng:pull,push`.
        if let Some((kind, rest)) = scope.split_once(':')
            && let Some((name, actions)) = rest.rsplit_once(':')
        {
            let actions: Vec<&str> = actions.split(',').collect();
            access.push(json!({"type": kind, "name": name, "actions": actions}));
        }
    }

    let certificate = STANDARD.encode(std::fs::read(folder.join("ca.der")).unwrap());
    let header = json!({"typ": "JWT", "alg": "RS256", "x5c": [certificate]});
    let claims = json!({
        "iss": "the test",
        "sub": USER,
        "aud": "images",
        "jti": now.to_string(),
        "iat": now - 5,
        "nbf": now - 5,
        "exp": now + 300,
        "access": access,
    });
    let signed = format!(
        "{}.{}",
        URL_SAFE_NO_PAD.encode(header.to_string()),
        URL_SAFE_NO_PAD.encode(claims.to_string())
    );

    std::fs::write(folder.join("signed"), &signed).unwrap();
    let path = quote(folder);
    output(&format!(
        "openssl dgst -sha256 -sign {path}/ca.key -out {path}/signature {path}/signed"
    ));
    let signature = std::fs::read(folder.join("signature")).unwrap();
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}
