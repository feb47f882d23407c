//! The options and variables of the interpreter itself.
use minicloud_keys::Table;

use super::{COMMAND, Check, table_file};

const KEYS: &str = table_file!("python.keys");
const DEFAULTS: &str = table_file!("python.defaults");
const TABLE: Table = Table::new("python", KEYS);

pub fn check(check: &mut Check<'_>) {
    let program = check.program;
    for (name, value) in &program.env {
        let is_listed = name.starts_with("PYTHON") && KEYS.split_whitespace().any(|it| it == name);
        let setting = format!("{name}={value}");
        if is_listed && !value.is_empty() && !DEFAULTS.lines().any(|it| it == setting) {
            check.key(TABLE, name, name);
        }
    }

    let [name, args @ ..] = &program.args[..] else {
        return;
    };
    let has_path = program
        .env
        .get("PYTHONPATH")
        .is_some_and(|it| !it.is_empty());
    let words = args.iter().filter(|_| name.starts_with("python"));
    for flags in words.map_while(|word| word.strip_prefix('-')) {
        // The rest is the value of such a flag.
        let (flags, value) =
            flags.split_at(flags.find(['c', 'm', 'W', 'X', '-']).unwrap_or(flags.len()));
        for flag in flags.chars() {
            if "Oi".contains(flag) || has_path && "EI".contains(flag) {
                check.key(TABLE, COMMAND, &format!("-{flag}"));
            }
        }
        if value.starts_with(['c', 'm']) {
            break;
        }
    }
}
