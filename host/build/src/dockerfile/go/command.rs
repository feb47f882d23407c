//! Reads the command line of `go`. Only what is known to be harmless reaches the Go of this machine.
use std::collections::BTreeMap;

use minicloud_keys::Obstacle;
use minicloud_shell::{Program, path};

use crate::dockerfile::tool_settings;

/// These change nothing that a task could notice.
const IGNORED_SWITCHES: [&str; 8] = [
    "a",
    "buildvcs",
    "modcacherw",
    "race",
    "trimpath",
    "v",
    "work",
    "x",
];
const IGNORED_OPTIONS: [&str; 6] = [
    "asmflags",
    "buildmode",
    "gcflags",
    "installsuffix",
    "p",
    "pgo",
];
/// The same for the linker. The names of functions stay, for `minicloud profile`.
const IGNORED_LINKER_SWITCHES: [&str; 4] = ["compressdwarf", "d", "s", "w"];
const IGNORED_LINKER_OPTIONS: [&str; 4] = ["buildid", "extld", "extldflags", "linkmode"];
const PASSED_VARIABLES: [&str; 7] = [
    "GOEXPERIMENT",
    "GOINSECURE",
    "GONOPROXY",
    "GONOSUMDB",
    "GOPRIVATE",
    "GOPROXY",
    "GOSUMDB",
];

pub(super) enum Command {
    Nothing,
    Check(&'static str),
    /// `go env -w`, which has no effect but these obstacles.
    Settings(Vec<Obstacle>),
    Print(String),
    Init(Option<String>),
    /// It changes `go.mod` or `vendor`, and runs no code of the project.
    Dependencies,
    Build(Build),
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Verb {
    #[default]
    Build,
    Test,
    Run,
}

#[derive(Clone, Default)]
pub(crate) struct Build {
    pub verb: Verb,
    pub folder: String,
    /// An absolute path. That of a folder can end with a slash.
    pub output: Option<String>,
    pub packages: Vec<String>,
    pub tags: Vec<String>,
    pub flags: Vec<String>,
    pub has_cgo: bool,
    /// The variables of its stage that Go receives.
    pub variables: BTreeMap<String, String>,
    /// The number of words of `go run` before those for its program.
    pub own_words: usize,
}

/// Returns the variables of a step that choose the experiments, the source of the modules, and how those are checked.
pub(crate) fn variables_of(program: &Program) -> BTreeMap<String, String> {
    let mut variables = program.env.clone();
    variables.retain(|name, _| PASSED_VARIABLES.contains(&name.as_str()));
    // This value relies on an earlier `go mod download`, which has not run.
    variables.retain(|name, value| name != "GOPROXY" || value != "off");
    variables
}

impl Command {
    /// Returns `None` for a command that is not supported.
    pub(super) fn parse(program: &Program) -> Option<Command> {
        let words = Vec::from_iter(program.args.iter().skip(1).map(String::as_str));
        let variable = |name: &str| program.env.get(name).filter(|it| !it.is_empty());
        let root = variable("GOPATH").and_then(|it| it.split(':').next());
        let root = root.unwrap_or("/go");

        Some(match words[..] {
            ["version" | "clean" | "telemetry", ..] | ["env"] | ["mod", "verify", ..] => {
                Command::Nothing
            }
            // A later build downloads the modules, unless this line has a source of its own.
            ["mod", "download", ..] if variables_of(program).is_empty() => Command::Nothing,
            ["env", "-w", ref rest @ ..] => {
                Command::Settings(tool_settings::of_command("go", rest)?)
            }
            ["env", "GOPATH"] => Command::Print(format!("{root}\n")),
            ["env", "GOOS"] => Command::Print("linux\n".to_owned()),
            ["env", "GOARCH"] => Command::Print("amd64\n".to_owned()),
            ["mod", "init"] => Command::Init(None),
            ["mod", "init", name] if is_package(name) => Command::Init(Some(name.to_owned())),
            ["mod", "download" | "tidy" | "vendor", ref rest @ ..] | ["get", ref rest @ ..] => {
                let is_harmless = |it: &&str| {
                    matches!(*it, "-d" | "-e" | "-t" | "-u" | "-v" | "-x") || is_package(it)
                };
                rest.iter()
                    .all(is_harmless)
                    .then_some(Command::Dependencies)?
            }
            ["vet", ..] => Command::Check("go vet"),
            ["fmt", ..] => Command::Check("go fmt"),
            ["test", ..] if !words.contains(&"-c") => Command::Check("go test"),
            ["test", ..] => Command::Build(Build::parse(Verb::Test, program)?),
            ["build", ..] => Command::Build(Build::parse(Verb::Build, program)?),
            ["run", ..] => Command::Build(Build::parse(Verb::Run, program)?),
            ["install", ..] => {
                let folder = variable("GOBIN").map_or(format!("{root}/bin"), String::clone);
                Command::Build(Build {
                    output: Some(path::resolve("/", &folder) + "/"),
                    ..Build::parse(Verb::Build, program)?
                })
            }
            _ => return None,
        })
    }
}

impl Build {
    pub(crate) fn is_test(&self) -> bool {
        self.verb == Verb::Test
    }

    pub(crate) fn has_pattern(&self) -> bool {
        self.packages.iter().any(|it| it.ends_with("..."))
    }

    fn parse(verb: Verb, program: &Program) -> Option<Build> {
        let variable = |name: &str| program.env.get(name).map(String::as_str);
        let mut build = Build {
            verb,
            folder: program.folder.clone(),
            has_cgo: variable("CGO_ENABLED") != Some("0"),
            variables: variables_of(program),
            ..Build::default()
        };

        let words = Vec::from_iter(program.args.iter().skip(2).map(String::as_str));
        let inherited = fields(variable("GOFLAGS").unwrap_or_default())?;
        build.read_flags(&inherited)?.is_empty().then_some(())?;
        let operands = build.read_flags(&words)?;

        let count = match verb {
            Verb::Run => operands
                .iter()
                .take_while(|it| it.ends_with(".go"))
                .count()
                .max(1),
            _ => operands.len(),
        };
        build.own_words = program.args.len() - 1 - operands.len() + count;
        for operand in operands.get(..count)? {
            let package = match operand.starts_with('/') {
                true => relative(&build.folder, &path::resolve("/", operand)),
                false => (*operand).to_owned(),
            };
            build
                .packages
                .push(is_package(&package).then_some(package)?);
        }
        if build.packages.is_empty() {
            build.packages.push(".".to_owned());
        }
        Some(build)
    }

    /// Returns the words after the flags.
    fn read_flags<'a, 'w>(&mut self, mut words: &'a [&'w str]) -> Option<&'a [&'w str]> {
        while words.first().is_some_and(|it| it.starts_with('-')) {
            let is_switch = |name: &str| name == "c" || IGNORED_SWITCHES.contains(&name);
            let (name, value) = next_flag(&mut words, is_switch)?;
            match name {
                _ if is_switch(name) => {}
                "buildmode" if !matches!(value, "default" | "exe" | "pie") => return None,
                _ if IGNORED_OPTIONS.contains(&name) => {}
                "C" => self.folder = path::resolve(&self.folder, value),
                "o" => {
                    let slash = if value.ends_with('/') { "/" } else { "" };
                    self.output = Some(path::resolve(&self.folder, value) + slash);
                }
                "tags" => {
                    let tags = value.split([',', ' ']).filter(|it| !it.is_empty());
                    self.tags = tags.map(str::to_owned).collect();
                }
                "mod" => self.flags.push(format!("-mod={value}")),
                "ldflags" => self.flags.push(format!("-ldflags={}", definitions(value)?)),
                _ => return None,
            }
        }
        Some(words)
    }
}

/// Keeps the options of the linker that set variables.
fn definitions(flags: &str) -> Option<String> {
    let (fields, mut kept) = (
        fields(flags.strip_prefix("all=").unwrap_or(flags))?,
        Vec::new(),
    );
    let mut words = &fields[..];
    while !words.is_empty() {
        let is_switch = |name: &str| IGNORED_LINKER_SWITCHES.contains(&name);
        match next_flag(&mut words, is_switch)? {
            ("X", value) => {
                let quote = ['\'', '"'].into_iter().find(|it| !value.contains(*it))?;
                kept.push(format!("-X {quote}{value}{quote}"));
            }
            (name, _) if is_switch(name) || IGNORED_LINKER_OPTIONS.contains(&name) => {}
            _ => return None,
        }
    }
    Some(kept.join(" "))
}

/// Takes the name and the value of a flag.
fn next_flag<'w>(
    words: &mut &[&'w str],
    is_switch: impl Fn(&str) -> bool,
) -> Option<(&'w str, &'w str)> {
    let flag = words.split_off_first()?.strip_prefix('-')?;
    let flag = flag.strip_prefix('-').unwrap_or(flag);
    match flag.split_once('=') {
        Some(pair) => Some(pair),
        None if is_switch(flag) => Some((flag, "")),
        None => Some((flag, words.split_off_first()?)),
    }
}

/// Splits as Go does: a quote counts only at the start of a field.
fn fields(mut text: &str) -> Option<Vec<&str>> {
    let mut fields = Vec::new();
    loop {
        text = text.trim_start();
        let (field, rest) = match text.chars().next() {
            None => return Some(fields),
            Some(quote @ ('\'' | '"')) => text[1..].split_once(quote)?,
            Some(_) => text.split_once(char::is_whitespace).unwrap_or((text, "")),
        };
        fields.push(field);
        text = rest;
    }
}

fn is_package(word: &str) -> bool {
    let is_usual = |c: char| c.is_alphanumeric() || "+-./@_~".contains(c);
    !word.is_empty() && !word.starts_with(['-', '/']) && word.chars().all(is_usual)
}

/// The stage is not at the root of this machine, so Go gets no absolute path.
fn relative(folder: &str, target: &str) -> String {
    match path::below(target, folder) {
        Some(inside) => format!("./{inside}"),
        None => "../".repeat(folder.matches('/').count()) + &target[1..],
    }
}
