//! Completion scripts in the shells that they are written for.
use std::process::Command;

use crate::support::programs::{installed, minicloud, output, run_command};
use crate::support::quote;

/// Writes the completion script for a shell into a temporary folder and returns its path.
fn script(shell: &str) -> (tempfile::TempDir, String) {
    let made = Command::new(minicloud())
        .args(["completion", shell])
        .output()
        .unwrap();
    assert!(made.status.success() && !made.stdout.is_empty(), "{made:?}");

    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("script");
    std::fs::write(&path, made.stdout).unwrap();
    (folder, path.display().to_string())
}

/// Returns the completions that bash offers for the last word of a command line. The last word may
/// be empty.
fn completions(script: &str, command: &str) -> Vec<String> {
    let words: Vec<&str> = command.split(' ').collect();
    let index = words.len() - 1;
    let (last, previous) = (words[index], words[index - 1]);
    let quoted: Vec<String> = words.iter().map(|word| format!("'{word}'")).collect();

    let program = format!(
        "source '{script}'; \
         COMP_WORDS=({}); \
         COMP_CWORD={index}; \
         _minicloud minicloud '{last}' '{previous}'; \
         printf '%s\\n' \"${{COMPREPLY[@]}}\"",
        quoted.join(" ")
    );
    output(&format!("bash -c {}", quote(program)))
        .lines()
        .map(str::to_owned)
        .collect()
}

#[test]
fn bash_completes_commands_and_flags() {
    let (_folder, script) = script("bash");
    output(&format!("bash -n {script}"));

    for (command, expected) in [
        ("minicloud serv", "service"),
        ("minicloud service sc", "scale"),
        ("minicloud service create --publ", "--publish"),
        ("minicloud node ls --format j", "json"),
        ("minicloud completion fi", "fish"),
    ] {
        assert_eq!(completions(&script, command), [expected], "{command}");
    }

    let offered = completions(&script, "minicloud node ");
    for command in ["ls", "ps", "inspect", "update", "promote", "demote", "rm"] {
        assert!(
            offered.iter().any(|word| word == command),
            "{command}: {offered:?}"
        );
    }
}

#[test]
fn zsh_and_fish_accept_their_scripts() {
    for (shell, check) in [("zsh", "-n"), ("fish", "--no-execute")] {
        let (_folder, script) = script(shell);
        if installed(&[shell]) {
            let checked = run_command(&format!("{shell} {check} {script}"));
            assert_eq!(
                (checked.code, checked.err.as_str()),
                (Some(0), ""),
                "{shell}"
            );
        }
    }

    let (_folder, script) = script("fish");
    if installed(&["fish"]) {
        let program = format!("source {script}; complete -C 'minicloud service sc'");
        let offered = output(&format!("fish -c {}", quote(program)));
        assert!(offered.starts_with("scale"), "{offered}");
    }
}

#[test]
fn the_error_for_an_unknown_shell_lists_the_known_ones() {
    let refused = run_command(&format!("{} completion tcsh", quote(minicloud())));
    assert!(
        refused.code == Some(2) && refused.err.contains("bash") && refused.err.contains("fish"),
        "{refused:?}"
    );
}
