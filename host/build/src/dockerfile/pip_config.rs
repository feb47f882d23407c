//! `pip config set`, which writes a file in its stage. The adapter reads that file when it follows `pip install`.
use minicloud_shell::{Program, path};

use crate::programs::tree::{Entry, Tree};

/// Returns false for a command that it does not understand.
pub(super) fn apply(program: &Program, tree: &mut Tree) -> bool {
    let words = program.args.iter().map(String::as_str);
    let (options, words): (Vec<_>, Vec<_>) = words
        .skip_while(|it| *it != "config")
        .partition(|it| it.starts_with('-'));
    let (key, value) = match words[..] {
        [_, "set", key, value] => (key, value),
        [_, "unset", key] => (key, ""),
        [_, "list" | "get" | "debug", ..] => return true,
        _ => return false,
    };
    let Some((section, name)) = key.split_once('.') else {
        return false;
    };

    let home = program.env.get("HOME").map_or("/root", String::as_str);
    let file = match program.env.get("PIP_CONFIG_FILE") {
        Some(file) => path::resolve(&program.folder, file),
        None if options.contains(&"--global") => "/etc/pip.conf".to_owned(),
        None => path::resolve(home, ".config/pip/pip.conf"),
    };
    let Ok(mut content) = tree.get(&file).map_or(Ok(Vec::new()), Entry::content) else {
        return false;
    };
    content.extend(format!("\n[{section}]\n{name} = {value}\n").bytes());
    tree.insert(&file, Entry::Memory(content.into())).is_ok()
}
