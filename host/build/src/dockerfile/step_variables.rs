//! Chooses the variables for a step of npm, pnpm or Yarn.
//!
//! A bundler writes variables into its output, so a step must have those of its Dockerfile and no others. But it runs
//! on this machine, whose tools need some of their own, and where a Dockerfile must not choose what runs.
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::{env, fs};

/// What the tools need of this machine. In these lists, a `*` matches any rest, and case does not matter.
const FOR_TOOLS: &str = "PATH HOME USER LOGNAME SHELL TMPDIR TERM NO_COLOR LD_LIBRARY_PATH NIX_* XDG_* \
    HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY SSL_CERT_* NODE_EXTRA_CA_CERTS NODE_USE_SYSTEM_CA \
    NPM_CONFIG_* NPM_TOKEN NODE_AUTH_TOKEN PNPM_* YARN_* COREPACK_* SSH_AUTH_SOCK GIT_SSH* GIT_SSL_* GIT_ASKPASS \
    ASDF_* FNM_* MISE_* NODENV_* NVM_* VOLTA_*";
/// Each stage has these, and the values of this machine take their place.
const OF_STAGE: &str = "PATH HOME PWD OLDPWD";
/// With these, a Dockerfile would choose what runs on this machine, or where it writes.
const HARMFUL: &str = "BASH_ENV BASH_FUNC_* BASHOPTS SHELL SHELLOPTS DYLD_* LD_* NODE_OPTIONS NODE_PATH TMPDIR XDG_* \
    NPM_CONFIG_* PNPM_* YARN_* COREPACK_* GIT_ALLOW_PROTOCOL GIT_ALTERNATE_* GIT_ASKPASS GIT_COMMON_DIR GIT_CONFIG* \
    GIT_DIR GIT_EDITOR GIT_EXEC_PATH GIT_EXTERNAL_DIFF GIT_INDEX_FILE GIT_OBJECT_DIRECTORY GIT_PAGER GIT_PROXY_COMMAND \
    GIT_SEQUENCE_EDITOR GIT_SSH* GIT_SSL_* GIT_TEMPLATE_DIR GIT_TRACE* GIT_WORK_TREE";
/// The exceptions: they only choose the packages, where those come from, or the output.
const HARMLESS: &str = "NPM_CONFIG_REGISTRY NPM_CONFIG_@* NPM_CONFIG_//* NPM_CONFIG_PRODUCTION NPM_CONFIG_OMIT \
    NPM_CONFIG_INCLUDE NPM_CONFIG_LEGACY_PEER_DEPS NPM_CONFIG_IGNORE_SCRIPTS NPM_CONFIG_LOGLEVEL NPM_CONFIG_FUND \
    NPM_CONFIG_AUDIT NPM_CONFIG_UPDATE_NOTIFIER PNPM_CONFIG_REGISTRY YARN_REGISTRY YARN_NPM_* YARN_PRODUCTION";

/// Which variables of this machine a step receives.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Inheritance {
    ForTools,
    /// Also each argument of the build, for a project without a Dockerfile.
    All,
}

/// Returns the variables, and the names of those of the stage that are left out.
pub(crate) fn of_step(
    of_stage: &BTreeMap<String, String>,
    inheritance: Inheritance,
    args: &BTreeMap<String, String>,
) -> (BTreeMap<OsString, OsString>, Vec<String>) {
    let (mut chosen, mut own) = (BTreeMap::from_iter(env::vars_os()), of_stage.clone());
    match inheritance {
        Inheritance::All => own.extend(args.clone()),
        Inheritance::ForTools => {
            let settings = settings_of_user();
            chosen.retain(|name, _| {
                let name = name.to_string_lossy();
                has(FOR_TOOLS, &name) || settings.contains(&format!("${{{name}}}"))
            });
        }
    }

    let mut dropped = Vec::new();
    for (name, value) in own.into_iter().filter(|(name, _)| !has(OF_STAGE, name)) {
        if is_harmful(&name, &value) {
            dropped.push(name);
            continue;
        }
        // npm reads its variables in any case.
        if has(HARMLESS, &name) {
            chosen.retain(|other, _| !other.eq_ignore_ascii_case(&name));
        }
        chosen.insert(name.into(), value.into());
    }
    (chosen, dropped)
}

pub(super) fn is_harmful(name: &str, value: &str) -> bool {
    let only_sizes_memory =
        name == "NODE_OPTIONS" && value.split_whitespace().all(|it| it.starts_with("--max"));
    has(HARMFUL, name) && !has(HARMLESS, name) && !only_sizes_memory
}

/// These files can refer to a variable with a password.
fn settings_of_user() -> String {
    let home = env::home_dir().unwrap_or_default();
    let files = [".npmrc", ".yarnrc.yml"].map(|name| fs::read(home.join(name)).unwrap_or_default());
    String::from_utf8_lossy(&files.concat()).into_owned()
}

fn has(list: &str, name: &str) -> bool {
    let name = name.to_uppercase();
    list.split_whitespace()
        .any(|it| match it.strip_suffix('*') {
            Some(prefix) => name.starts_with(prefix),
            None => name == it,
        })
}
