//! Decides whether npm or one of its relatives may run on this machine. Its paths must stay in the copy of the stage.
use minicloud_shell::{Program, path};

use crate::programs::tree::Tree;

const SETTINGS_FILES: [&str; 4] = [".npmrc", ".yarnrc", ".yarnrc.yml", "pnpm-workspace.yaml"];
/// These make the tool start another program, or install into the system.
const HARMFUL_KEYS: &str =
    "configdependencies git global globalpnpmfile location nodeoptions plugins scriptshell";

/// Whether a command of npm or its relatives only installs the packages of a project, or runs one of its scripts.
pub(super) fn is_inside_project(tool: &str, words: &[&str]) -> bool {
    const OPTIONS: &str = "-P --force --frozen-lockfile --ignore-scripts --immutable --include=dev --legacy-peer-deps \
        --no-audit --no-cache --no-fund --no-optional --no-progress --no-update-notifier --non-interactive --omit=dev \
        --omit=optional --only=development --only=prod --only=production --save --prefer-offline --prod \
        --production --production=false --pure-lockfile --quiet --silent";
    let is_name = |word: &str| {
        word.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '@')
            && word
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "@/.:^_-".contains(c))
            && !word.contains("..")
    };

    let (options, operands): (Vec<&str>, Vec<&str>) =
        words.iter().partition(|word| word.starts_with('-'));
    let is_known = match &operands[..] {
        [] | ["build"] => tool != "npm",
        ["ci" | "prune"] => true,
        ["install" | "i" | "add", packages @ ..] => {
            packages.iter().all(|it| is_name(it) && !it.contains(':'))
        }
        ["run", script] => is_name(script),
        _ => false,
    };
    let is_timeout = |option: &str| {
        let value = option.strip_prefix("--network-timeout=");
        value.is_some_and(|it| it.parse::<u64>().is_ok())
    };
    let is_listed = |option: &str| OPTIONS.split_whitespace().any(|known| known == option);
    is_known && options.iter().all(|it| is_listed(it) || is_timeout(it))
}

/// Whether the arguments of `npm install` only ask for tools that this machine, the project or a task has.
pub(super) fn installs_only_tools(words: &[&str]) -> bool {
    const TOOLS: &str =
        "@nestjs/cli corepack cross-env nodemon npm pm2 pnpm ts-node tsx typescript yarn";
    let (options, packages): (Vec<&str>, Vec<&str>) =
        words.iter().partition(|word| word.starts_with('-'));
    let is_tool = |package: &&str| {
        let mut rests = TOOLS.split(' ').filter_map(|it| package.strip_prefix(it));
        rests.any(|rest| rest.is_empty() || rest.starts_with('@'))
    };
    options.iter().any(|it| matches!(*it, "-g" | "--global"))
        && !packages.is_empty()
        && packages.iter().all(is_tool)
}

/// Gives a command of Yarn or pnpm the form that [`is_inside_project`] knows.
pub(super) fn spell_out(program: &mut Program, tree: &Tree) {
    let args = &mut program.args;
    if args[0] != "yarn" && args[0] != "pnpm" {
        return;
    }

    let position = args.iter().position(|arg| arg == "--network-timeout");
    if let Some(index) = position.filter(|index| index + 1 < args.len()) {
        let value = args.remove(index + 1);
        args[index] += &format!("={value}");
    }

    // These tools need no `run` before the name of a script.
    if let [tool, name] = &args[..]
        && !is_inside_project(tool, &[name])
        && let Some(text) = tree.text(&path::resolve(&program.folder, "package.json"))
        && let Ok(package) = serde_json::from_str::<serde_json::Value>(&text)
        && package["scripts"][name].is_string()
    {
        args.insert(1, "run".to_owned());
    }
}

/// Turns `npm --prefix FOLDER` into a command in that folder of the stage.
pub(super) fn resolve_prefix(program: &mut Program) {
    let position = program.args.iter().position(|arg| arg == "--prefix");
    if let Some(index) =
        position.filter(|index| program.args[0] == "npm" && index + 1 < program.args.len())
    {
        program.folder = path::resolve(&program.folder, &program.args[index + 1]);
        program.args.drain(index..index + 2);
    }
}

/// Returns the file and the key of a setting with which a tool in `folder` would leave the stage.
pub(super) fn harmful_setting(tree: &Tree, mut folder: &str) -> Option<(String, String)> {
    loop {
        for file in SETTINGS_FILES.map(|name| path::resolve(folder, name)) {
            let text = tree.text(&file).unwrap_or_default();
            if let Some(key) = text.lines().find_map(harmful_key) {
                return Some((file, key.to_owned()));
            }
        }
        if folder == "/" || folder.is_empty() {
            return None;
        }
        folder = path::parent(folder);
    }
}

/// The files have `KEY=VALUE`, `KEY VALUE` or `KEY: VALUE`.
fn harmful_key(line: &str) -> Option<&str> {
    let mut words = line
        .split(['=', ' ', '\t', '"', '\'', '\u{feff}'])
        .filter(|word| !word.is_empty());
    // A key that starts with two slashes has the credentials for a registry.
    let key = words
        .next()
        .filter(|key| !key.starts_with(['#', ';', '/']))?;
    let plain = key
        .rsplit('.')
        .next()?
        .replace(['-', '_', ':'], "")
        .to_lowercase();

    let leaves = |value: &str| {
        value.starts_with(['/', '~', '$']) || value.split('/').any(|part| part == "..")
    };
    let is_harmful = HARMFUL_KEYS.split(' ').any(|it| it == plain)
        || !plain.contains("auth") && !plain.contains("registry") && words.any(leaves);
    is_harmful.then_some(key)
}
