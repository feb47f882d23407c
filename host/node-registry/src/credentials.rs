//! Logins from Docker's configuration file. It contains them, or the name of a program that stores
//! them.
//!
//! The file is read as Docker reads it: the case of a key does not matter, and `null` is the same
//! as no value. No message quotes a value, because any of them can be a secret.
use std::collections::BTreeMap;
use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use minicloud_client::types::Login;
use minicloud_core::text;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::helper::Helper;
use crate::limits::DOCKER_CONFIG_BYTES_MAX;

/// The part of Docker's `config.json` that concerns logins.
#[derive(Default, Deserialize)]
#[serde(try_from = "Value")]
pub struct DockerConfig {
    /// The login of each registry, or the mistake in its entry.
    auths: BTreeMap<String, Result<Option<Login>, String>>,
    /// The program that stores all logins: `docker-credential-NAME`.
    creds_store: Option<String>,
    /// The programs that store the logins of certain registries.
    cred_helpers: BTreeMap<String, String>,
    path: PathBuf,
    /// Why the whole file is ignored.
    mistake: Option<String>,
}

type Object = Map<String, Value>;

/// The names of Docker Hub. The file contains its login under one of them.
const HUB: [&str; 3] = ["docker.io", "index.docker.io", "registry-1.docker.io"];
const HUB_SERVER: &str = "https://index.docker.io/v1/";

/// Returns the directory of the current user's Docker configuration.
pub(crate) fn folder() -> Option<PathBuf> {
    match std::env::var_os("DOCKER_CONFIG").filter(|folder| !folder.is_empty()) {
        Some(folder) => Some(PathBuf::from(folder)),
        None => Some(Path::new(&std::env::var_os("HOME")?).join(".docker")),
    }
}

impl DockerConfig {
    /// Reads the configuration of the current user. It is empty if there is no file, or if the file
    /// cannot be read. [`DockerConfig::warning`] then says why.
    pub fn own() -> DockerConfig {
        match folder() {
            Some(folder) => DockerConfig::open(&folder.join("config.json")),
            None => DockerConfig::default(),
        }
    }

    fn open(path: &Path) -> DockerConfig {
        let text = File::open(path).and_then(|file| text::read(file, DOCKER_CONFIG_BYTES_MAX));
        let parsed = match text {
            Ok(text) if text.trim().is_empty() => Ok(DockerConfig::default()),
            Ok(text) => serde_json::from_str(&text).map_err(|error| error.to_string()),
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                Ok(DockerConfig::default())
            }
            Err(error) => Err(error.to_string()),
        };

        let mut config = parsed.unwrap_or_else(|mistake| DockerConfig {
            mistake: Some(mistake),
            ..DockerConfig::default()
        });
        config.path = path.to_owned();
        config
    }

    /// Returns a message for the user if a mistake in the file can hide the login for the registry.
    pub fn warning(&self, registry: &str) -> Option<String> {
        let path = self.path.display();
        if let Some(mistake) = &self.mistake {
            return Some(format!("ignoring the logins in {path}: {mistake}"));
        }

        entries(&self.auths, registry).find_map(|(_, entry)| {
            let mistake = entry.as_ref().err()?;
            Some(format!(
                "ignoring the login for {registry} in {path}: {mistake}"
            ))
        })
    }

    /// Returns the login for the registry if the file itself contains it.
    pub fn login(&self, registry: &str) -> Option<Login> {
        entries(&self.auths, registry).find_map(|(_, entry)| entry.clone().ok()?)
    }

    /// Returns the program that stores the login for the registry.
    pub fn helper(&self, registry: &str) -> Option<Helper> {
        let own = entries(&self.cred_helpers, registry).next();
        let name = own
            .map(|(_, name)| name)
            .or(self.creds_store.as_ref())
            .filter(|name| !name.is_empty())?;

        let server = if let Some((key, _)) = entries(&self.auths, registry).next() {
            key.as_str()
        } else if HUB.contains(&registry) {
            HUB_SERVER
        } else {
            registry
        };
        Some(Helper {
            program: format!("docker-credential-{name}"),
            server: server.to_owned(),
        })
    }
}

impl TryFrom<Value> for DockerConfig {
    type Error = String;

    fn try_from(content: Value) -> Result<DockerConfig, String> {
        let file = content
            .as_object()
            .ok_or("the content must be a JSON object")?;
        let mut config = DockerConfig {
            creds_store: string(file, "credsStore")?,
            ..DockerConfig::default()
        };

        for (registry, entry) in object(file, "auths")?.into_iter().flatten() {
            config.auths.insert(registry.clone(), login(entry));
        }
        for (registry, name) in object(file, "credHelpers")?.into_iter().flatten() {
            if !name.is_string() && !name.is_null() {
                return Err("the values of 'credHelpers' must be strings".to_owned());
            }
            let name = name.as_str().unwrap_or_default().to_owned();
            config.cred_helpers.insert(registry.clone(), name);
        }
        Ok(config)
    }
}

/// Returns the entries of a registry: first the one under Docker's key for it, then those under its
/// other names and URLs.
fn entries<'a, T>(
    map: &'a BTreeMap<String, T>,
    registry: &'a str,
) -> impl Iterator<Item = (&'a String, &'a T)> {
    let is_hub = HUB.contains(&registry);
    let exact = if is_hub { HUB_SERVER } else { registry };

    let others = map.iter().filter(move |(key, _)| {
        let bare = key
            .strip_prefix("https://")
            .or_else(|| key.strip_prefix("http://"))
            .unwrap_or(key);
        let host = bare.split('/').next().unwrap_or(bare);
        *key != exact && (host.eq_ignore_ascii_case(registry) || (is_hub && HUB.contains(&host)))
    });
    map.get_key_value(exact).into_iter().chain(others)
}

/// Returns the login in an entry of `auths`. As in Docker, a token takes precedence over a password.
fn login(entry: &Value) -> Result<Option<Login>, String> {
    let entry = match entry {
        Value::Object(entry) => entry,
        Value::Null => return Ok(None),
        _ => return Err("the entry must be a JSON object".to_owned()),
    };

    for (key, username) in [
        ("registrytoken", Login::REGISTRY_TOKEN),
        ("identitytoken", Login::IDENTITY_TOKEN),
    ] {
        if let Some(token) = string(entry, key)? {
            return Ok(Some(Login {
                username: username.to_owned(),
                password: token.trim().to_owned(),
            }));
        }
    }

    if let Some(auth) = string(entry, "auth")? {
        let login = decode(&auth).ok_or("'auth' must be USER:PASSWORD in Base64")?;
        return Ok(Some(login));
    }
    let has_username = field(entry, "username").is_some();
    match string(entry, "password")? {
        Some(password) if has_username => Ok(Some(Login {
            username: string(entry, "username")?.unwrap_or_default(),
            password,
        })),
        Some(_) => Err("'password' needs a 'username'".to_owned()),
        None => Ok(None),
    }
}

fn decode(auth: &str) -> Option<Login> {
    let auth: String = auth.split_whitespace().collect();
    let plain = String::from_utf8(STANDARD.decode(auth).ok()?).ok()?;
    let (username, password) = plain.split_once(':')?;
    Some(Login {
        username: username.to_owned(),
        password: password.trim_end_matches(['\0', '\r', '\n']).to_owned(),
    })
}

/// Returns the value of a key unless it is missing or empty.
fn string(parent: &Object, key: &str) -> Result<Option<String>, String> {
    match field(parent, key) {
        None => Ok(None),
        Some(Value::String(text)) => Ok((!text.is_empty()).then(|| text.clone())),
        Some(_) => Err(format!("'{key}' must be a string")),
    }
}

fn object<'a>(parent: &'a Object, key: &str) -> Result<Option<&'a Object>, String> {
    match field(parent, key) {
        None => Ok(None),
        Some(Value::Object(object)) => Ok(Some(object)),
        Some(_) => Err(format!("'{key}' must be a JSON object")),
    }
}

fn field<'a>(parent: &'a Object, key: &str) -> Option<&'a Value> {
    let mut fields = parent.iter();
    let found = fields.find(|(name, value)| name.eq_ignore_ascii_case(key) && !value.is_null());
    found.map(|(_, value)| value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> DockerConfig {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.json");
        std::fs::write(&path, bytes).unwrap();
        DockerConfig::open(&path)
    }

    /// Returns the login of `r.io` as `USER PASSWORD`.
    fn login_in(bytes: &[u8]) -> String {
        let config = read(bytes);
        assert_eq!(config.warning("r.io"), None);
        let login = config.login("r.io").unwrap();
        format!("{} {}", login.username, login.password)
    }

    #[test]
    fn a_login_is_found_by_its_registry() {
        let text = br#"{"auths":{"https://index.docker.io/v1/":{"auth":"dTpw"},"r.io:5000":{"username":"a","password":"b:c"},"empty.io":{}},"credsStore":"x"}"#;
        let login = |username: &str, password: &str| {
            Some(Login {
                username: username.into(),
                password: password.into(),
            })
        };

        let config = read(text);
        assert_eq!(config.login("index.docker.io"), login("u", "p"));
        assert_eq!(config.login("docker.io"), login("u", "p"));
        assert_eq!(config.login("r.io:5000"), login("a", "b:c"));
        assert_eq!(config.login("r.io"), None);
        assert_eq!(config.login("empty.io"), None);
        assert_eq!(read(b"{").login("r.io"), None);
        assert!(!format!("{:?}", login("a", "secret")).contains("secret"));
    }

    #[test]
    fn the_program_for_a_registry_takes_precedence() {
        let config = read(br#"{"auths":{"https://r.io":{}},"credsStore":"all","credHelpers":{"gcr.io":"gcloud"}}"#);
        let helper = |registry| {
            config
                .helper(registry)
                .map(|helper| (helper.program, helper.server))
        };
        let expected = |name: &str, server: &str| {
            Some((format!("docker-credential-{name}"), server.to_owned()))
        };

        assert_eq!(helper("gcr.io"), expected("gcloud", "gcr.io"));
        assert_eq!(helper("r.io"), expected("all", "https://r.io"));
        assert_eq!(helper("docker.io"), expected("all", HUB_SERVER));
        assert_eq!(helper("other.io:5000"), expected("all", "other.io:5000"));
        assert!(read(br#"{"credsStore":""}"#).helper("r.io").is_none());
    }

    #[test]
    fn an_entry_has_a_password_or_a_token() {
        for (entry, expected) in [
            (r#"{"identitytoken":"t"}"#, "<token> t"),
            // As `az acr login` writes it: a user name without a password.
            (r#"{"auth":"MDAwMDo=","identitytoken":"t"}"#, "<token> t"),
            (r#"{"IdentityToken":"t"}"#, "<token> t"),
            (
                r#"{"identitytoken":"t","registrytoken":"r"}"#,
                "<registry-token> r",
            ),
            (
                r#"{"auth":"dTpw","identitytoken":"","registrytoken":null}"#,
                "u p",
            ),
            // `echo u:p | base64` adds a line break, and wraps long lines.
            (r#"{"auth":"dTpw\nCg==\n"}"#, "u p"),
        ] {
            let text = format!(r#"{{"auths":{{"r.io":{entry}}},"credHelpers":null}}"#);
            assert_eq!(login_in(text.as_bytes()), expected, "{entry}");
        }
    }

    #[test]
    fn the_exact_name_of_a_registry_is_preferred_to_its_url() {
        let both = br#"{"auths":{"https://r.io":{"auth":"YTpi"},"r.io":{"auth":"dTpw"}}}"#;
        assert_eq!(login_in(both), "u p");
        let one_empty = br#"{"auths":{"https://r.io":{"auth":"YTpi"},"r.io":{}}}"#;
        assert_eq!(login_in(one_empty), "a b");
    }

    #[test]
    fn the_file_can_be_saved_by_any_editor() {
        let text = "\u{feff}{\r\n\"auths\": {\"r.io\": {\"auth\": \"dTpw\"}}\r\n}";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(login_in(text.as_bytes()), "u p");
        assert_eq!(login_in(&utf16), "u p");
    }

    #[test]
    fn a_warning_names_the_file_and_the_mistake_but_no_secret() {
        for (text, mistake) in [
            (
                &b"{\n\"auths\": {},}"[..],
                "trailing comma at line 2 column 13",
            ),
            (b"{}\n{}", "trailing characters at line 2"),
            (b"{\"a\":\"\xe9\"}", "line 1 is not text in UTF-8"),
            (br#""hush""#, "the content must be a JSON object"),
            (br#"{"auths":"hush"}"#, "'auths' must be a JSON object"),
            (br#"{"credsStore":7}"#, "'credsStore' must be a string"),
            (
                br#"{"auths":{"r.io":"hush"}}"#,
                "the entry must be a JSON object",
            ),
            (
                br#"{"auths":{"r.io":{"auth":"u:hush"}}}"#,
                "'auth' must be USER:PASSWORD in Base64",
            ),
            (
                br#"{"auths":{"r.io":{"password":"hush"}}}"#,
                "'password' needs a 'username'",
            ),
        ] {
            let warning = read(text).warning("r.io").unwrap();
            assert!(
                warning.contains("config.json")
                    && warning.contains(mistake)
                    && !warning.contains("hush"),
                "{warning}"
            );
        }
    }

    #[test]
    fn there_is_no_warning_without_a_mistake_that_concerns_the_registry() {
        assert_eq!(
            login_in(br#"{"auths":{"a.io":7,"r.io":{"auth":"dTpw"}}}"#),
            "u p"
        );
        assert_eq!(read(b" \n").warning("r.io"), None);

        let missing = DockerConfig::open(Path::new("/no/such/config.json"));
        assert_eq!(missing.warning("r.io"), None);
    }
}
