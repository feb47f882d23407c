//! Tokens in Docker's configuration file and from credential helpers, and mistakes in that file.
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;

use serde_json::{Value, json};

use super::stand_in::{Answer, Request, StandIn};
use super::{User, assert_contains, component};

const REFRESH: &str = "hush+refresh&1";
const ACCESS: &str = "hush-access";

/// A registry that works as Azure's does, and its token server.
struct Servers {
    user: User,
    registry: StandIn,
    tokens: StandIn,
}

impl Servers {
    fn start() -> Servers {
        let user = User::new();
        let (registry, tokens) = (StandIn::start(&user), StandIn::start(&user));
        registry.add_component("v1", &component("test_lifecycle"));
        tokens.rule(|request| Some(grant(request)));

        let servers = Servers {
            user,
            registry,
            tokens,
        };
        servers.with_token(|_| None);
        servers.log_in(json!({"auth": "MDAwMDo=", "identitytoken": REFRESH}));
        servers
    }

    /// Sets the rule of the registry for requests with the right token.
    fn with_token(&self, mut rule: impl FnMut(&Request) -> Option<Answer> + Send + 'static) {
        let realm = self.tokens.address;
        self.registry.rule(move |request| {
            if request.header("authorization") == format!("Bearer {ACCESS}") {
                return rule(request);
            }
            Some(challenge(realm))
        });
    }

    fn log_in(&self, entry: Value) {
        let config = json!({"auths": {self.registry.address.to_string(): entry}});
        self.user.write_config(config.to_string());
    }

    fn pull(&self) -> String {
        format!("pull {}", self.registry.image("v1"))
    }
}

fn challenge(realm: std::net::SocketAddr) -> Answer {
    let challenge = format!(r#"Bearer realm="http://{realm}/oauth2/token",service="images""#);
    Answer::new(401).header("www-authenticate", &challenge)
}

fn form(request: &Request) -> BTreeMap<String, String> {
    url::form_urlencoded::parse(&request.body)
        .into_owned()
        .collect()
}

fn grant(request: &Request) -> Answer {
    let form = form(request);
    let has = |key: &str, value: &str| form.get(key).is_some_and(|own| own == value);

    if has("grant_type", "refresh_token")
        && has("refresh_token", REFRESH)
        && has("service", "images")
    {
        Answer::new(200).body(json!({"access_token": ACCESS}).to_string())
    } else {
        Answer::new(401).body(&request.body)
    }
}

#[test]
fn an_identity_token_is_exchanged_at_the_token_server() {
    let servers = Servers::start();
    let Servers {
        user,
        registry,
        tokens,
    } = &servers;

    let mut failure = Some(Answer::new(503));
    tokens.rule(move |request| failure.take().or_else(|| Some(grant(request))));
    user.ok(&servers.pull());
    let requests = tokens.requests("POST /oauth2/token");
    assert_eq!(requests.len(), 2);
    assert_eq!(form(&requests[1])["scope"], "repository:app:pull");
    assert_eq!(form(&requests[1])["client_id"], "minicloud");

    // The access token expires during a push, whose login comes from a credential helper.
    let helper = user.docker_folder().join("docker-credential-azure");
    let answer = json!({"Username": "<token>", "Secret": REFRESH});
    std::fs::write(&helper, format!("#!/bin/sh\necho '{answer}'\n")).unwrap();
    std::fs::set_permissions(&helper, std::fs::Permissions::from_mode(0o755)).unwrap();
    user.write_config(r#"{"credsStore": "azure"}"#);
    let mut expired = Some(challenge(tokens.address));
    servers.with_token(move |request| expired.take_if(|_| request.line.starts_with("PUT")));
    tokens.rule(|request| Some(grant(request)));

    user.ok(&format!("push {}", registry.image("v1")));
    let requests = tokens.requests("");
    assert_eq!(requests.len(), 2);
    assert_eq!(form(&requests[1])["scope"], "repository:app:pull,push");

    servers.log_in(json!({"identitytoken": "hush-expired"}));
    let error = user.refused(&servers.pull());
    assert_contains(&error, &["rejects the identity token: log in again"]);
    assert!(!error.contains("hush"), "{error}");

    registry.rule(|_| Some(Answer::new(401).header("www-authenticate", "Basic realm=\"a\"")));
    let error = user.refused(&servers.pull());
    assert_contains(
        &error,
        &["asks for a password, but the login is an identity token"],
    );
}

#[test]
fn a_registry_token_needs_no_token_server() {
    let servers = Servers::start();
    servers.log_in(json!({"registrytoken": ACCESS}));
    servers.user.ok(&servers.pull());

    servers.log_in(json!({"registrytoken": "hush-expired"}));
    let error = servers.user.refused(&servers.pull());
    assert_contains(&error, &["rejects the registry token"]);
    assert!(servers.tokens.requests("").is_empty());
}

#[test]
fn tokens_reach_no_other_server_and_no_message() {
    let servers = Servers::start();
    let Servers {
        user,
        registry,
        tokens,
    } = &servers;
    let storage = StandIn::start(user);
    storage.add("application/wasm", &component("test_lifecycle"));
    let address = storage.address;
    let to_storage = move |status, request: &Request| {
        let (_, target) = request.line.split_once(' ').unwrap();
        Answer::new(status).header("location", &format!("http://{address}{target}"))
    };
    let mut seen = Vec::new();
    let mut printed = String::new();

    // The storage asks for a login, and names itself as the token server.
    servers.with_token(move |request| match request.line.as_str() {
        line if line.starts_with("GET /v2/app/blobs") => Some(to_storage(307, request)),
        line if line.starts_with("POST") => Some(to_storage(202, request)),
        _ => None,
    });
    storage.rule(move |_| Some(challenge(address)));
    printed += &user.refused(&servers.pull());
    seen.extend(storage.requests(""));

    storage.rule(|_| None);
    printed += &user.ok(&servers.pull());
    printed += &user.ok(&format!("push {}", registry.image("v1")));
    assert_eq!(storage.requests("PUT").len(), 1);

    servers.with_token(|request| Some(Answer::new(400).body(request.header("authorization"))));
    printed += &user.refused(&servers.pull());
    tokens.rule(move |request| Some(to_storage(307, request)));
    printed += &user.refused(&servers.pull());
    assert_contains(
        &printed,
        &["(Bearer ***)", "the login is not sent to other servers"],
    );

    seen.extend(storage.requests(""));
    assert_eq!(seen.len(), 3);
    for request in seen {
        assert_eq!(request.header("authorization"), "", "{}", request.line);
        assert!(!String::from_utf8_lossy(&request.body).contains("hush"));
    }
    printed += &std::fs::read_to_string(user.node().data_dir.join("minicloud.log")).unwrap();
    assert!(!printed.contains("hush"), "{printed}");
}

#[test]
fn a_broken_configuration_file_is_a_warning() {
    let servers = Servers::start();
    let user = &servers.user;
    let path = user.docker_folder().join("config.json");
    let good = std::fs::read_to_string(&path).unwrap();

    let utf16 = format!("\u{feff}{good}\r\n");
    user.write_config(
        utf16
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<u8>>(),
    );
    assert!(!user.ok(&servers.pull()).contains("warning"));

    user.write_config(good.replace("}}}", "},}}"));
    let warning = format!(
        "warning: ignoring the logins in {}: trailing comma at line 1",
        path.display()
    );
    assert_contains(
        &user.refused(&servers.pull()),
        &[&warning, "requires a login"],
    );

    servers.registry.rule(|_| None);
    assert_contains(&user.ok(&servers.pull()), &[&warning]);
    let created = user.ok("service create --replicas 0 rng");
    assert!(!created.contains("config.json"), "{created}");
}
