//! The stored logins of a user: one file for each context, and one with the name of the current context.
use std::fs::{self, DirBuilder};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, bail};
use minicloud_core::id::ClusterId;
use minicloud_core::text;
use minicloud_node_transport::identity::Fingerprint;
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use crate::input::home;

/// The name that stands for the node on this machine, as in Docker.
pub(crate) const LOCAL: &str = "default";

const CURRENT: &str = "current-context";
const NAME_CHARS_MAX: usize = 100;
/// The disk space for the files of one login.
const LOGIN_BYTES: usize = 16 << 10;
pub(crate) const CONTEXT_BYTES_MAX: u64 = 64 << 10;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Context {
    pub cluster_id: ClusterId,
    pub user: String,
    /// As the user has typed it, with a port. It can be a name, or a public address in front of a manager.
    pub address: String,
    /// Further ones that the user has typed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_addresses: Vec<String>,
    /// The addresses at which users reach the managers, where these are not the advertised ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub public_addresses: Vec<String>,
    /// The addresses that the managers advertise.
    #[serde(default)]
    pub managers: Vec<SocketAddr>,
    /// Each manager has its own names of images, so commands stay with one while it works.
    #[serde(default)]
    pub last_used: Option<String>,
    /// Whether TCP was faster than UDP last time.
    #[serde(default)]
    pub uses_tcp: bool,
    /// The fingerprint of the authority of the cluster, in hex.
    pub authority: String,
    /// The private key and the certificate, in PEM format.
    pub identity: String,
}

/// The folder with the contexts.
pub(crate) struct Contexts(PathBuf);

impl Context {
    pub(crate) fn parse(text: &str) -> anyhow::Result<Context> {
        // The error of the parser can quote the key.
        let context: Context = serde_json::from_str(text)
            .map_err(|error| anyhow!("line {} is not part of a context", error.line().max(1)))?;
        context.fingerprint()?;
        Ok(context)
    }

    pub(crate) fn fingerprint(&self) -> anyhow::Result<Fingerprint> {
        hex::FromHex::from_hex(&self.authority).context("the fingerprint of the cluster is damaged")
    }

    /// All addresses to try, the most promising first.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let mut addresses = vec![self.address.clone()];
        let others = self.other_addresses.iter().chain(&self.public_addresses);
        let managers = self.managers.iter().map(ToString::to_string);
        for address in others.cloned().chain(managers) {
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        addresses.sort_by_key(|address| Some(address) != self.last_used.as_ref());
        addresses
    }
}

impl Contexts {
    pub(crate) fn of_user() -> anyhow::Result<Contexts> {
        Ok(Contexts(home::config_folder()?.join("minicloud")))
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.0
    }

    pub(crate) fn names(&self) -> Vec<String> {
        let entries = fs::read_dir(self.0.join("contexts"))
            .into_iter()
            .flatten()
            .flatten();
        let files = entries.filter_map(|entry| entry.file_name().into_string().ok());
        let mut names =
            Vec::from_iter(files.filter_map(|file| Some(file.strip_suffix(".json")?.to_owned())));
        names.retain(|name| check_name(name).is_ok());
        names.sort();
        names
    }

    pub(crate) fn exists(&self, name: &str) -> bool {
        self.path(name).is_ok_and(|path| path.exists())
    }

    pub(crate) fn load(&self, name: &str) -> anyhow::Result<Context> {
        let path = self.path(name)?;
        let text = fs::File::open(&path).and_then(|file| text::read(file, CONTEXT_BYTES_MAX));
        let parsed = match text {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(no_such(name)),
            text => text
                .map_err(Into::into)
                .and_then(|text| Context::parse(&text)),
        };
        parsed.map_err(|error| {
            let path = path.display();
            anyhow!("cannot read {path}: {error}; remove it with 'minicloud context rm -f {name}', and log in again")
        })
    }

    pub(crate) fn store(&self, name: &str, context: &Context) -> anyhow::Result<()> {
        write(&self.path(name)?, &serde_json::to_vec_pretty(context)?)
    }

    /// Fails if a context cannot be stored, before a login uses up its token.
    pub(crate) fn check_writable(&self) -> anyhow::Result<()> {
        let folder = self.0.join("contexts");
        let probe = stage(&folder, &[0; LOGIN_BYTES]).map(drop);
        probe.with_context(|| format!("cannot write to {}", folder.display()))
    }

    /// Makes other logins wait until the file is dropped. Returns `None` if the file system has no locks.
    pub(crate) fn lock(&self) -> Option<fs::File> {
        let folder = fs::File::open(&self.0).ok()?;
        folder.lock().ok().map(|()| folder)
    }

    pub(crate) fn remove(&self, name: &str) -> anyhow::Result<()> {
        if self.current().is_ok_and(|current| current == name) {
            self.set_current(LOCAL)?;
        }
        let path = self.path(name)?;
        match fs::remove_file(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Err(no_such(name)),
            removed => removed.with_context(|| format!("cannot remove {}", path.display())),
        }
    }

    /// The context that `context use` has chosen. A damaged file must not send a command to this machine.
    pub(crate) fn current(&self) -> anyhow::Result<String> {
        let path = self.0.join(CURRENT);
        // A user who may not enter the folder, for example after `su`, has chosen no context.
        if !path.exists() {
            return Ok(LOCAL.to_owned());
        }

        let text = fs::File::open(&path).and_then(|file| text::read(file, CONTEXT_BYTES_MAX));
        let name = text.map_err(Into::into).and_then(|text| match text.trim() {
            LOCAL => Ok(LOCAL.to_owned()),
            name => check_name(name).map(|()| name.to_owned()),
        });
        name.map_err(|error| {
            let cause = error.downcast_ref::<io::Error>().map(ToString::to_string);
            anyhow!(
                "cannot read {}: {}; choose a context with 'minicloud context use NAME'",
                path.display(),
                cause.as_deref().unwrap_or("it does not name a context")
            )
        })
    }

    pub(crate) fn set_current(&self, name: &str) -> anyhow::Result<()> {
        write(&self.0.join(CURRENT), format!("{name}\n").as_bytes())
    }

    fn path(&self, name: &str) -> anyhow::Result<PathBuf> {
        check_name(name)?;
        Ok(self.0.join(format!("contexts/{name}.json")))
    }
}

/// The context of a command without flags, or `None` for the node on this machine.
pub(crate) fn current() -> anyhow::Result<Option<String>> {
    let name = match (from_env(), Contexts::of_user()) {
        (None, Ok(contexts)) => Some(contexts.current()?),
        (name, _) => name,
    };
    Ok(name.filter(|name| name != LOCAL))
}

/// The context from the environment. An empty variable counts as unset.
pub(crate) fn from_env() -> Option<String> {
    let name = std::env::var_os("MINICLOUD_CONTEXT").filter(|name| !name.is_empty());
    name.map(|name| name.to_string_lossy().into_owned())
}

/// For a command that has changed the current context.
pub(crate) fn warn_if_overridden() {
    for variable in ["MINICLOUD_CONTEXT", "MINICLOUD_DATA_DIR"] {
        if std::env::var_os(variable).is_some_and(|value| !value.is_empty()) {
            eprintln!("warning: {variable} overrides the current context; unset it");
        }
    }
}

pub(crate) fn check_name(name: &str) -> anyhow::Result<()> {
    if name == LOCAL {
        bail!("the context '{LOCAL}' is the node on this machine; use another name");
    }

    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || b"-_.+".contains(&c);
    if !name.starts_with(|c: char| c.is_ascii_alphanumeric())
        || !name.bytes().all(is_allowed)
        || name.len() > NAME_CHARS_MAX
    {
        bail!(
            "invalid context name '{name:.100}': use letters, digits and -_.+, such as production"
        );
    }
    Ok(())
}

fn no_such(name: &str) -> anyhow::Error {
    anyhow!("no such context: {name}; see 'minicloud context ls'")
}

/// Replaces a file in one step. Only this user can read it.
fn write(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    let folder = path.parent().unwrap_or(path);
    let writing = || {
        stage(folder, content)?.persist(path)?;
        fs::File::open(folder)?.sync_all()
    };
    writing().with_context(|| format!("cannot write to {}", folder.display()))
}

/// Writes a temporary file in the folder, and creates the folder if it is missing.
fn stage(folder: &Path, content: &[u8]) -> io::Result<NamedTempFile> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)?;
    let file = NamedTempFile::new_in(folder)?;
    file.as_file().write_all(content)?;
    file.as_file().sync_all()?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;
    use minicloud_node_base::text_file::as_editors_save;

    #[test]
    fn a_context_can_come_from_any_editor_and_errors_do_not_quote_it() {
        let context = Context {
            authority: "ab".repeat(32),
            identity: "the key".to_owned(),
            ..Context::default()
        };
        let json = serde_json::to_string_pretty(&context).unwrap();
        for file in as_editors_save(&json) {
            assert!(Context::parse(&text::decode(&file).unwrap()).unwrap() == context);
        }

        let error = Context::parse(r#"{"managers": "the key"}"#).err().unwrap();
        assert_eq!(error.to_string(), "line 1 is not part of a context");
    }

    #[test]
    fn the_context_of_version_0_4_is_read() {
        let contexts = Contexts(Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/v0.4"));
        assert_eq!(contexts.names(), [contexts.current().unwrap()]);

        let context = contexts.load("office").unwrap();
        assert_eq!(context.user, "ops");
        assert_eq!(context.addresses(), ["127.0.77.1:24377"]);
        let stored = fs::read(contexts.path("office").unwrap()).unwrap();
        let stored: serde_json::Value = serde_json::from_slice(&stored).unwrap();
        let read = serde_json::to_value(&context).unwrap();
        for (field, value) in stored.as_object().unwrap() {
            assert_eq!(read[field], *value, "{field}");
        }
    }

    #[test]
    fn a_name_stays_in_the_folder() {
        for name in ["", "../x", ".x", "a/b", "default", "a\n"] {
            assert!(check_name(name).is_err(), "{name:?}");
        }
    }
}
