//! What the programs in the `RUN` lines of a Dockerfile mean for a build.
use std::collections::BTreeMap;
use std::fmt;

use minicloud_keys::Obstacle;
use minicloud_shell::{Outcome, Program, path};

use super::node_tools::{installs_only_tools, is_inside_project};
use super::tool_settings;
use crate::programs::tree::{Entry, Tree};

/// These manage system packages, users and locales, or change programs for Linux.
const SYSTEM: &str = "addgroup adduser apk apt apt-get apt-mark chpasswd dnf dpkg dpkg-reconfigure groupadd groupmod \
    ldconfig locale-gen localedef microdnf setcap strip upx update-alternatives update-ca-certificates update-locale useradd usermod yum";
const INSTALLERS: &str = "corepack pdm pip pipenv pipx poetry uv uvx virtualenv";
/// Dockerfiles run these to generate files.
const PYTHON_STEPS: &str = "alembic django-admin flask pybabel python";
const DOWNLOADERS: &str = "curl wget";
/// The scripts at these addresses only install one of `INSTALLERS`.
const INSTALLER_SCRIPTS: [&str; 4] = [
    "https://astral.sh/uv/",
    "https://bootstrap.pypa.io/get-pip.py",
    "https://install.python-poetry.org",
    "https://pdm-project.org/install-pdm.py",
];
const NODE_TOOLS: &str = "npm pnpm yarn";
/// The shell of a task does the work of these, so their files need not be copied.
const SUPPLIED: &str = "dumb-init gosu su-exec tini";
/// The endings of the files that can describe dependencies.
const MANIFESTS: [&str; 10] = [
    ".txt", ".in", ".pip", ".toml", ".lock", ".cfg", ".whl", "Pipfile", "setup.py", "pip.conf",
];
/// The variables with these beginnings can say where an installer finds its packages.
const INSTALLER_VARIABLES: [&str; 7] = [
    "HOME",
    "PDM_",
    "PIP_",
    "PIPENV_",
    "UV_",
    "VIRTUAL_ENV",
    "XDG_CONFIG_HOME",
];

pub(crate) enum Use {
    /// It concerns the system of a container.
    System,
    /// It would change the settings of a tool, which are those of this machine. It has no effect but these obstacles.
    Settings(Vec<Obstacle>),
    /// `pip config`
    PipSettings,
    /// It has no effect on an image, except that it creates these folders.
    Nothing(Vec<String>),
    /// A tool with its arguments, and the folders that it creates.
    Install(&'static str, Vec<String>, Vec<String>),
    /// Like `Install`, for a command that writes the dependencies to a file or to its output.
    Export(&'static str, Vec<String>, Option<String>),
    /// It downloads the script that installs a tool, to this file or to its output. An empty script takes its place.
    Installer(Option<String>),
    Step(Place),
    /// A program that no image has.
    Missing,
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    WebAssembly,
    Machine,
}

/// Runs the steps of a build, and changes the files of their stage.
pub(crate) trait Runner {
    fn run(
        &mut self,
        place: Place,
        program: &Program,
        stage: usize,
        tree: &mut Tree,
    ) -> anyhow::Result<Outcome>;
}

/// A command that installs packages of Python.
#[derive(Clone)]
pub(crate) struct Install {
    pub tool: &'static str,
    /// The program whose settings apply. It differs from the tool for `uv pip install`.
    pub program: &'static str,
    pub env: BTreeMap<String, String>,
    pub args: Vec<String>,
    pub folder: String,
    /// The files of its stage that it may read.
    pub manifests: Tree,
}

impl Install {
    pub(crate) fn new(
        tool: &'static str,
        args: Vec<String>,
        program: &Program,
        tree: &Tree,
    ) -> Install {
        let (folder, mut env) = (&program.folder, program.env.clone());
        env.retain(|name, _| INSTALLER_VARIABLES.iter().any(|it| name.starts_with(it)));
        let settings = env
            .get("PIP_CONFIG_FILE")
            .map(|it| path::resolve(folder, it));

        let mut manifests = Tree::default();
        manifests.insert(folder, Entry::Folder).ok();
        for (name, entry) in tree.below("/") {
            let is_manifest =
                MANIFESTS.iter().any(|it| name.ends_with(it)) && *entry != Entry::Folder;
            let is_settings = settings.as_ref().is_some_and(|it| it[1..] == *name);
            if (is_manifest || is_settings) && !name.contains("node_modules/") {
                manifests
                    .insert(&path::resolve("/", name), entry.clone())
                    .ok();
            }
        }
        Install {
            tool,
            program: match program.args.iter().take(3).position(|it| it == "uv") {
                Some(0) => "uv",
                Some(2) if program.args[1] == "-m" => "uv",
                _ => tool,
            },
            env,
            args,
            folder: folder.to_owned(),
            manifests,
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Place::WebAssembly => "inside WebAssembly",
            Place::Machine => "on this machine, without the scripts of packages",
        })
    }
}

pub(crate) fn is_known(name: &str) -> bool {
    [SYSTEM, INSTALLERS, PYTHON_STEPS, NODE_TOOLS, DOWNLOADERS]
        .iter()
        .any(|list| has(list, name))
}

/// Whether an image can do without the file of a program.
pub(crate) fn is_supplied(name: &str) -> bool {
    has(INSTALLERS, name) || has(SUPPLIED, name)
}

pub(crate) fn is_installer_script(url: &str) -> bool {
    INSTALLER_SCRIPTS.iter().any(|start| {
        let rest = url.strip_prefix(start);
        rest.is_some_and(|rest| {
            matches!(rest, "" | "/") || start.ends_with('/') && rest.ends_with("install.sh")
        })
    })
}

fn has(list: &str, name: &str) -> bool {
    list.split_whitespace()
        .any(|known| known == without_version(name))
}

fn without_version(name: &str) -> &str {
    name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.')
}

pub(crate) fn classify(args: &[String]) -> Use {
    let mut words = Vec::from_iter(args.iter().map(String::as_str));
    words[0] = without_version(words[0]);
    let owned = |words: &[&str]| Vec::from_iter(words.iter().map(|word| (*word).to_owned()));
    let operands = |words: &[&str]| {
        owned(&Vec::from_iter(
            words.iter().copied().filter(|it| !it.starts_with('-')),
        ))
    };

    match &words[..] {
        [name, ..] if has(SYSTEM, name) => Use::System,
        [_, "--version" | "-V" | "-v"] | ["corepack", ..] => Use::Nothing(Vec::new()),
        [
            "python",
            "-m",
            "pip" | "uv" | "poetry" | "pipenv" | "virtualenv",
            ..,
        ] => classify(&args[2..]),
        ["python", "-m", "venv", rest @ ..]
        | ["virtualenv", rest @ ..]
        | ["uv", "venv", rest @ ..] => Use::Nothing(
            operands(rest)
                .last()
                .map_or(owned(&[".venv"]), |last| vec![last.clone()]),
        ),
        ["python", "-m", "compileall" | "ensurepip", ..] => Use::Nothing(Vec::new()),
        ["python", "setup.py", "install" | "develop"] => {
            Use::Install("pip", owned(&["."]), Vec::new())
        }

        ["pip", option, ..] if option.starts_with('-') => {
            classify(&[&args[..1], &args[2..]].concat())
        }
        ["pip", "install" | "wheel", rest @ ..] | ["uv", "pip", "install", rest @ ..] => {
            pip_install(rest)
        }
        ["uv", "pip", "sync", file] => pip_install(&["-r", file]),
        ["uv", "sync", rest @ ..] => Use::Install("uv", owned(rest), owned(&[".venv"])),
        ["poetry", "install" | "sync", rest @ ..] => {
            Use::Install("poetry", owned(rest), Vec::new())
        }
        ["pipenv", "install" | "sync", rest @ ..] => {
            Use::Install("pipenv", owned(rest), Vec::new())
        }
        ["pdm", "install" | "sync", rest @ ..] => Use::Install("pdm", owned(rest), Vec::new()),
        ["poetry", "export", rest @ ..] => poetry_export(rest),
        ["uv", "export", rest @ ..] => export("uv", rest, &["--no-install-project"]),
        [
            "pip",
            "cache" | "check" | "debug" | "list" | "freeze" | "show",
            ..,
        ]
        | ["uv", "cache" | "lock", ..]
        | ["uv", "python", "install", ..]
        | ["poetry", "cache" | "check" | "lock", ..]
        | ["npm" | "pnpm" | "yarn", "cache", ..] => Use::Nothing(Vec::new()),
        ["pip", "config", ..] => Use::PipSettings,
        [
            tool @ ("npm" | "pnpm" | "yarn" | "poetry"),
            "config",
            rest @ ..,
        ] => tool_settings::of_command(tool, rest).map_or(Use::Unknown, Use::Settings),
        ["npm", "install" | "i", rest @ ..] if installs_only_tools(rest) => {
            Use::Nothing(Vec::new())
        }
        [name, rest @ ..] if has(DOWNLOADERS, name) => download(name, rest),
        ["pipx", "install", tool]
            if has(
                INSTALLERS,
                tool.split(['=', '<', '>']).next().unwrap_or(tool),
            ) =>
        {
            Use::Nothing(Vec::new())
        }

        [name, ..] if has(PYTHON_STEPS, name) => Use::Step(Place::WebAssembly),
        [name, rest @ ..] if has(NODE_TOOLS, name) && is_inside_project(name, rest) => {
            Use::Step(Place::Machine)
        }
        _ => Use::Unknown,
    }
}

fn download(tool: &str, words: &[&str]) -> Use {
    let urls = Vec::from_iter(words.iter().filter(|word| word.contains("://")));
    let [url] = urls[..] else {
        return Use::Missing;
    };
    if !is_installer_script(url) {
        return Use::Missing;
    }

    let is_short = |word: &str, letter| {
        word.starts_with('-') && !word.starts_with("--") && word.ends_with(letter)
    };
    let letter = if tool == "curl" { 'o' } else { 'O' };
    let named = words
        .windows(2)
        .find(|pair| is_short(pair[0], letter) || pair[0] == "--output");
    let keeps_name = match tool {
        "curl" => words.iter().any(|word| is_short(word, 'O')),
        _ => !words.iter().any(|word| word.ends_with("O-")),
    };
    let file = named
        .map(|pair| pair[1])
        .or(keeps_name.then(|| path::file_name(url)));
    Use::Installer(file.filter(|file| *file != "-").map(str::to_owned))
}

/// Takes out the options that say where the packages go.
fn pip_install(words: &[&str]) -> Use {
    let (mut args, mut folders) = (Vec::new(), Vec::new());
    let mut words = words.iter().copied();
    while let Some(word) = words.next() {
        let (name, value) = word
            .split_once('=')
            .map_or((word, None), |it| (it.0, Some(it.1)));
        match name {
            "--prefix" | "--target" | "-t" | "--wheel-dir" | "-w" => {
                folders.extend(value.or_else(|| words.next()).map(str::to_owned));
            }
            // These wheels would come from 'pip wheel', whose packages are installed already.
            _ if word.ends_with("/*") || word.ends_with("*.whl") => {}
            _ => args.push(word.to_owned()),
        }
    }
    Use::Install("pip", args, folders)
}

/// Unlike `poetry install`, it takes only the group `main`, and those that its options add.
fn poetry_export(words: &[&str]) -> Use {
    let has = |option: &str| words.iter().any(|it| it.split('=').next() == Some(option));
    if has("--only") || has("--all-groups") {
        return export("poetry", words, &["--no-root"]);
    }

    let only = Vec::from_iter(words.iter().map(|word| match word.strip_prefix("--with") {
        Some(rest) if rest.is_empty() || rest.starts_with('=') => format!("--only{rest}"),
        _ if *word == "--dev" => "--only=dev".to_owned(),
        _ => (*word).to_owned(),
    }));
    let only = Vec::from_iter(only.iter().map(String::as_str));
    export("poetry", &only, &["--no-root", "--only", "main"])
}

fn export(tool: &'static str, words: &[&str], defaults: &[&str]) -> Use {
    let (mut args, mut file) = (
        Vec::from_iter(defaults.iter().map(|it| (*it).to_owned())),
        None,
    );
    let mut words = words.iter().copied();
    while let Some(word) = words.next() {
        let (name, value) = word
            .split_once('=')
            .map_or((word, None), |it| (it.0, Some(it.1)));
        match name {
            "-o" | "--output" | "--output-file" => {
                file = value.or_else(|| words.next()).map(str::to_owned)
            }
            "-f" | "--format" => drop(value.or_else(|| words.next())),
            "--without-hashes" | "--no-hashes" | "--no-emit-project" | "--no-header" => {}
            _ => args.push(word.to_owned()),
        }
    }
    Use::Export(tool, args, file)
}
