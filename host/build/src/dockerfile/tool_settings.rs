//! The commands and variables that change the settings of npm, pnpm, Yarn, Go and Poetry.
//!
//! The build uses these tools with the settings of this machine, so it accepts only the keys that change no result.
use minicloud_keys::{Obstacle, Table, Verdict};

const GO: Table = Table::new("go", include_str!("go.keys"));
const POETRY: Table = Table::new("poetry", include_str!("poetry.keys"));
const NPM_KEYS: &str = include_str!("npm.keys");
const NPM_VARIABLE_PREFIX: &str = "npm_config_";

/// Returns the obstacles of `TOOL config WORDS`, or of `go env -w WORDS`. `None` if the command is not understood.
pub fn of_command(tool: &str, words: &[&str]) -> Option<Vec<Obstacle>> {
    let mut operands = words.to_vec();
    operands.retain(|word| !word.starts_with('-'));
    let is_assignment = |word: &&str| word.contains('=');
    let names = |words: &[&str]| Vec::from_iter(words.iter().map(|it| name_of(it).to_owned()));

    let keys = match (tool, &operands[..]) {
        ("go", pairs) if pairs.iter().all(is_assignment) => names(pairs),
        ("go", _) => return None,
        ("poetry", _) if words.contains(&"--list") || words.contains(&"--unset") => Vec::new(),
        ("poetry", [key, _, ..]) => names(&[key]),
        ("poetry", _) => return None,
        (_, ["list" | "ls" | "delete" | "rm" | "unset", ..]) => Vec::new(),
        (_, ["set", pairs @ ..]) if pairs.iter().all(is_assignment) => names(pairs),
        (_, ["set", key] | ["set", key, _]) => names(&[key]),
        _ => return None,
    };

    let check = |key: &String| match tool {
        "go" => GO.check(key).err(),
        "poetry" => POETRY.check(key).err(),
        _ => check_npm_key(tool, key, key),
    };
    Some(keys.iter().filter_map(check).collect())
}

/// Returns the obstacle for a variable that a step of `tool` does not receive, if that changes a setting.
pub fn of_dropped_variable(tool: &str, name: &str) -> Option<Obstacle> {
    let lowered = name.to_lowercase();
    let key = lowered.strip_prefix(NPM_VARIABLE_PREFIX)?;
    check_npm_key(tool, &key.replace('_', "-"), name)
}

/// The three tools spell the same keys in different ways.
fn check_npm_key(tool: &str, key: &str, written: &str) -> Option<Obstacle> {
    let name = ["pnpm", "yarn"].into_iter().find(|it| *it == tool);
    let table = Table::new(name.unwrap_or("npm"), NPM_KEYS);
    match table.verdict(&key.replace(['-', '_'], "").to_lowercase()) {
        Verdict::Refused(remedy) => Some(table.refuse(key, written, remedy)),
        Verdict::Unknown => table.check(key).err(),
        Verdict::Honoured | Verdict::Harmless(_) => None,
    }
}

fn name_of(assignment: &str) -> &str {
    assignment.split('=').next().unwrap_or(assignment)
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
            ("RUN go env -w GOPROXY=off GOFLAGS=-tags=a", "go:GOFLAGS"),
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

        let usual = "ENV NPM_CONFIG_PREFIX=/opt NPM_CONFIG_OMIT=dev\n\
            RUN npm config set fetch-retry-maxtimeout 600000 -g && yarn config set network-timeout 1 && npm install\n\
            RUN go env -w GOPROXY=https://own,direct && poetry config virtualenvs.create false --local";
        assert_eq!(of(usual, &Options::default()), "");
        let printing = of("RUN rm -r $(npm config get cache)/app", &Options::default());
        assert!(printing.contains("npm config get cache"), "{printing}");
    }
}
