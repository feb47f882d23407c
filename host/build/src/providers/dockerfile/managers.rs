//! Chooses the program of this machine for a step of npm, pnpm or Yarn, and turns its install scripts off.
//!
//! npm fetches the other two if the machine lacks the version that the project needs.
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

/// The images of Node.js have this version of Yarn.
const CLASSIC_YARN: &str = "1";
/// For a lock file of Yarn 2 or later, if the project names no version.
const MODERN_YARN: &str = "4";
/// It runs on all supported versions of Node.js.
const USUAL_PNPM: &str = "10";
const YARN_VARIABLES: [(&str, &str); 4] = [
    // A project must not choose the program.
    ("YARN_IGNORE_PATH", "1"),
    ("YARN_ENABLE_SCRIPTS", "false"),
    ("YARN_ENABLE_GLOBAL_CACHE", "true"),
    // The engine finds packages only in node_modules.
    ("YARN_NODE_LINKER", "node-modules"),
];

/// `folders` are that of the step, and those above it in its stage.
pub(super) fn command(tool: &str, args: &[String], folders: &[&Path]) -> Command {
    let read = |name: &str| {
        let texts = folders.iter().map(|it| fs::read_to_string(it.join(name)));
        Vec::from_iter(texts.flatten())
    };
    let wanted = wanted_version(tool, &read("package.json"), &read("yarn.lock"));
    let words = words(tool, args, wanted.as_deref(), || installed_version(tool));

    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).envs(YARN_VARIABLES);
    command
}

fn words(
    tool: &str,
    args: &[String],
    wanted: Option<&str>,
    installed: impl FnOnce() -> Option<String>,
) -> Vec<String> {
    let major = |version: &str| version.split('.').next().map(str::to_owned);
    let fits = |version: String| wanted.is_none_or(|it| major(it) == major(&version));
    let is_modern_yarn = tool == "yarn" && wanted.and_then(major).as_deref() != Some(CLASSIC_YARN);

    let name = match is_modern_yarn {
        true => "@yarnpkg/cli-dist",
        false => tool,
    };
    let package = format!("--package={name}@{}", wanted.unwrap_or(USUAL_PNPM));
    let mut words = match tool == "npm" || installed().is_some_and(fits) {
        true => vec![tool],
        false => vec!["npx", "--yes", &package, "--", tool],
    };

    words.extend((is_modern_yarn && args.is_empty()).then_some("install"));
    words.extend(args.iter().map(String::as_str));
    if !args.iter().any(|arg| arg == "run" || arg == "build") {
        words.extend(match tool {
            "pnpm" => &["--ignore-scripts", "--ignore-pnpmfile"][..],
            _ if is_modern_yarn => &["--mode=skip-build"],
            _ => &["--ignore-scripts"],
        });
    }
    words.into_iter().map(str::to_owned).collect()
}

/// Returns nothing if any version will do.
fn wanted_version(tool: &str, manifests: &[String], yarn_locks: &[String]) -> Option<String> {
    let named = manifests.iter().find_map(|text| {
        let manifest: serde_json::Value =
            serde_json::from_str(text.trim_start_matches('\u{feff}')).ok()?;
        let rest = manifest["packageManager"].as_str()?.strip_prefix(tool)?;
        let version = rest.strip_prefix('@')?.split('+').next()?;
        let is_plain = version.split('.').all(|it| it.parse::<u32>().is_ok());
        is_plain.then(|| version.to_owned())
    });

    let is_modern = yarn_locks.iter().any(|it| it.contains("\n__metadata:"));
    let of_yarn = if is_modern { MODERN_YARN } else { CLASSIC_YARN };
    named.or((tool == "yarn").then(|| of_yarn.to_owned()))
}

fn installed_version(tool: &str) -> Option<String> {
    let mut command = Command::new(tool);
    command.arg("--version").envs(YARN_VARIABLES);
    let output = command.current_dir("/").stdin(Stdio::null()).output();
    let output = output.ok().filter(|it| it.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_gets_the_version_of_its_project_and_no_scripts() {
        let (modern, none) = ("# yarn\r\n__metadata:\r\n", "");
        for (line, named, lock, installed, expected) in [
            (
                "npm ci",
                "yarn@3.6.1",
                none,
                None,
                "npm ci --ignore-scripts",
            ),
            ("yarn", none, none, Some("1.22.22"), "yarn --ignore-scripts"),
            (
                "yarn",
                none,
                modern,
                Some("4.1.0"),
                "yarn install --mode=skip-build",
            ),
            (
                "yarn run a",
                none,
                none,
                Some("4.1.0"),
                "npx --yes --package=yarn@1 -- yarn run a",
            ),
            (
                "yarn build",
                "yarn@3.6.1+sha1.ab",
                modern,
                Some("1.22.22"),
                "npx --yes --package=@yarnpkg/cli-dist@3.6.1 -- yarn build",
            ),
            (
                "pnpm i",
                none,
                none,
                Some("9.0.0"),
                "pnpm i --ignore-scripts --ignore-pnpmfile",
            ),
            (
                "pnpm run a",
                "pnpm@https://a",
                none,
                None,
                "npx --yes --package=pnpm@10 -- pnpm run a",
            ),
        ] {
            let line = Vec::from_iter(line.split(' ').map(str::to_owned));
            let manifest = serde_json::json!({ "packageManager": named }).to_string();
            let wanted = wanted_version(&line[0], &[manifest], &[lock.to_owned()]);
            let installed = || installed.map(str::to_owned);
            let words = words(&line[0], &line[1..], wanted.as_deref(), installed);
            assert_eq!(words.join(" "), expected);
        }
    }
}
