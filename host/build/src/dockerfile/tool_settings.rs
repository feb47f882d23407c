//! The commands and variables that change the settings of npm, pnpm, Yarn, Go and Poetry.
//!
//! The build uses these tools with the settings of this machine, so it accepts only the keys that change no result.
use minicloud_keys::{Obstacle, Table, Verdict};

const GO: Table = Table::new("go", include_str!("go.keys"));
const POETRY: Table = Table::new("poetry", include_str!("poetry.keys"));
const NPM_KEYS: &str = include_str!("npm.keys");
/// The prefixes of the variables from which each tool reads its settings, in lower case.
const VARIABLE_PREFIXES: [(&str, &str); 3] = [
    ("npm", "npm_config_"),
    ("pnpm", "pnpm_config_"),
    ("yarn", "yarn_"),
];
/// Dockerfiles use it to name a release. Yarn does not read it.
const YARN_VERSION: &str = "YARN_VERSION";

/// Returns the obstacles of `TOOL config WORDS`, or of `go env -w WORDS`. `None` if the command is not understood.
pub(super) fn of_command(tool: &str, words: &[&str]) -> Option<Vec<Obstacle>> {
    let mut operands = words.to_vec();
    operands.retain(|word| !word.starts_with('-'));

    let settings = match (tool, &operands[..]) {
        ("go", words) => assignments(words)?,
        ("poetry", _) if words.contains(&"--list") || words.contains(&"--unset") => Vec::new(),
        ("poetry", [key, value, ..]) => vec![(*key, *value)],
        ("poetry", _) => return None,
        (_, ["list" | "ls" | "delete" | "rm" | "unset", ..]) => Vec::new(),
        (_, ["set", key]) if !key.contains('=') => vec![(*key, "true")],
        (_, ["set", key, value]) if !key.contains('=') => vec![(*key, *value)],
        (_, ["set", words @ ..]) => assignments(words)?,
        _ => return None,
    };

    let check = |(key, value): (&str, &str)| match tool {
        "go" => GO.check(key).err(),
        "poetry" => POETRY.check(key).err(),
        _ => check_npm_key(tool, key, value, key),
    };
    Some(settings.into_iter().filter_map(check).collect())
}

/// Returns the obstacle for a variable that a step does not receive, if that changes a setting.
pub(super) fn of_dropped_variable(name: &str, value: &str) -> Option<Obstacle> {
    if name == YARN_VERSION {
        return None;
    }

    let lowered = name.to_lowercase();
    let (tool, key) = VARIABLE_PREFIXES
        .into_iter()
        .find_map(|(tool, prefix)| Some((tool, lowered.strip_prefix(prefix)?)))?;
    check_npm_key(tool, &key.replace('_', "-"), value, name)
}

/// The three tools spell the same keys in different ways.
fn check_npm_key(tool: &str, key: &str, value: &str, written: &str) -> Option<Obstacle> {
    let name = ["pnpm", "yarn"].into_iter().find(|it| *it == tool);
    let table = Table::new(name.unwrap_or("npm"), NPM_KEYS);
    let plain = key.replace(['-', '_'], "").to_lowercase();
    if let Verdict::Harmless(_) = table.verdict(&format!("{plain}={value}")) {
        return None;
    }

    match table.verdict(&plain) {
        Verdict::Refused(remedy) => Some(table.refuse(key, written, remedy)),
        Verdict::Unknown => table.check(key).err(),
        Verdict::Honoured | Verdict::Harmless(_) => None,
    }
}

fn assignments<'a>(words: &[&'a str]) -> Option<Vec<(&'a str, &'a str)>> {
    words.iter().map(|word| word.split_once('=')).collect()
}

#[cfg(test)]
mod tests {
    use crate::Options;
    use crate::dockerfile::tasks_tests::obstacles;

    #[test]
    fn a_setting_of_a_tool_that_the_build_would_drop_is_an_obstacle() {
        let of = |lines: &str, options: &Options| {
            obstacles(&format!("FROM node:22\nWORKDIR /app\n{lines}"), options)
        };
        for (lines, name) in [
            (
                "RUN npm config set ignore-scripts true",
                "npm:ignore-scripts",
            ),
            ("RUN npm config set -g fund=false omit=dev", "npm:omit"),
            ("RUN npm config set registry https://own", "npm:registry"),
            ("RUN yarn config set nodeLinker pnp", "yarn:nodeLinker"),
            (
                "RUN pnpm config set node-linker hoisted",
                "pnpm:node-linker",
            ),
            ("ENV NPM_CONFIG_BEFORE=2020\nRUN npm install", "npm:before"),
            ("RUN npm config set strict-ssl true", "npm:strict-ssl"),
            (
                "ENV YARN_NODE_LINKER=pnp\nRUN yarn install",
                "yarn:node-linker",
            ),
            (
                "ENV PNPM_CONFIG_SHAMEFULLY_HOIST=true\nRUN pnpm install",
                "pnpm:shamefully-hoist",
            ),
            ("RUN go env -w GOCACHE=/a GOFLAGS=-tags=a", "go:GOFLAGS"),
            ("RUN go env -w GOPROXY=https://own,direct", "go:GOPROXY"),
            ("RUN go env -w GOPRIVATE=own.example", "go:GOPRIVATE"),
            (
                "RUN poetry config http-basic.own a b",
                "poetry:http-basic.own",
            ),
        ] {
            let mut options = Options::default();
            let found = of(lines, &options);
            assert!(found.contains(&format!("add '{name}' to")), "{found}");

            options.skip.push(name.to_owned());
            assert_eq!(of(lines, &options), "", "{lines}");
        }

        let usual = "ENV NPM_CONFIG_PREFIX=/opt NPM_CONFIG_OMIT=dev PNPM_HOME=/pnpm YARN_VERSION=4 YARN_CACHE_FOLDER=/a\n\
            ENV YARN_NODE_LINKER=node-modules YARN_ENABLE_SCRIPTS=false\n\
            RUN npm config set fetch-retry-maxtimeout 600000 -g && yarn config set network-timeout 1 && npm install\n\
            RUN npm config set strict-ssl false && go env -w GO111MODULE=on && poetry config virtualenvs.create false --local";
        assert_eq!(of(usual, &Options::default()), "");
        let printing = of("RUN rm -r $(npm config get cache)/app", &Options::default());
        assert!(printing.contains("npm config get cache"), "{printing}");
    }
}
