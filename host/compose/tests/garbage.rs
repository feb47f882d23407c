//! Feeds random text to the parsers: every file is either loaded or rejected with an error. Nothing
//! panics or allocates without limit.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use minicloud_compose::{
    Files, Flavour, Request, Wanted, json, load, parse_env_file, translate, yaml,
};
use proptest::prelude::*;

/// Every path is a file with the same text, except `.env`.
struct Everywhere(String);

impl Files for Everywhere {
    fn read(&self, _: &Path) -> io::Result<String> {
        Ok(self.0.clone())
    }

    fn is_file(&self, path: &Path) -> bool {
        path.file_name().is_some_and(|name| name != ".env")
    }

    fn is_folder(&self, _: &Path) -> bool {
        true
    }
}

/// Loads a compose file, and returns it as `config` prints it. `None`: the file is rejected.
fn load_text(text: &str) -> Option<String> {
    let files = Everywhere(text.to_owned());
    let env = BTreeMap::from([
        ("A".to_owned(), "1".to_owned()),
        ("B".to_owned(), "- a: b # c".to_owned()),
    ]);
    let request = Request {
        folder: "/w/p".into(),
        files: vec![PathBuf::from("/w/p/compose.yml")],
        env,
        ..Request::default()
    };

    let loaded = load(&request, &files).ok()?;
    for flavour in [Flavour::Compose, Flavour::Stack] {
        if let Ok(project) = translate(&loaded, flavour, &Wanted::default(), &files) {
            json(&loaded, &project);
        }
    }
    Some(yaml(&loaded.tree))
}

/// Values of compose files, valid and invalid ones.
fn scalar() -> impl Strategy<Value = String> {
    prop_oneof![
        Just("null".to_owned()),
        Just("web".to_owned()),
        Just("8000:80".to_owned()),
        Just("127.0.0.1::1-5/udp".to_owned()),
        Just("./a:/b:ro".to_owned()),
        Just("${A:-x}".to_owned()),
        Just("$B".to_owned()),
        Just("\"${A\"".to_owned()),
        Just("A$$=$$A".to_owned()),
        Just("{A$: $$$$A}".to_owned()),
        Just("1m30s".to_owned()),
        Just("!reset null".to_owned()),
        Just("compose.yml".to_owned()),
        Just("[a=1, b]".to_owned()),
        Just("{a: 1, path: x}".to_owned()),
        Just("{source: a, target: /b, type: bind}".to_owned()),
        "[ -~]{0,12}",
        "\\PC{0,8}",
    ]
}

const KEYS: &[&str] = &[
    "image",
    "build",
    "command",
    "environment",
    "env_file",
    "ports",
    "networks",
    "volumes",
    "depends_on",
    "healthcheck",
    "deploy",
    "labels",
    "restart",
    "hostname",
    "secrets",
    "configs",
    "scale",
    "profiles",
    "extends",
    "links",
    "x-own",
    "stop_grace_period",
    "mem_limit",
    "nonsense",
];

/// A compose file with up to three services.
fn file() -> impl Strategy<Value = String> {
    let entry = (
        0..KEYS.len(),
        prop::collection::vec(scalar(), 1..3),
        any::<bool>(),
    );
    let service = prop::collection::vec(entry, 0..6);
    (
        prop::collection::vec(service, 1..4),
        prop::option::of(scalar()),
    )
        .prop_map(|(services, include)| {
            let mut text =
                include.map_or_else(String::new, |include| format!("include: [{include}]\n"));

            text.push_str("services:\n");
            for (number, entries) in services.into_iter().enumerate() {
                text.push_str(&format!("  s{number}:\n"));
                for (key, values, is_list) in entries {
                    let key = KEYS[key];
                    if !is_list {
                        text.push_str(&format!("    {key}: {}\n", values[0]));
                        continue;
                    }

                    text.push_str(&format!("    {key}:\n"));
                    for value in values {
                        text.push_str(&format!("      - {value}\n"));
                    }
                }
            }
            text
        })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, ..ProptestConfig::default() })]

    #[test]
    fn any_text_is_loaded_or_rejected(text in "\\PC{0,200}") {
        load_text(&text);
    }

    #[test]
    fn any_lines_are_loaded_or_rejected(lines in prop::collection::vec("[ -]{0,4}[a-z<&*!${}:\\[\\]\"']{0,10}:? ?[ -~]{0,10}", 0..12)) {
        load_text(&lines.join("\n"));
    }

    #[test]
    fn any_compose_file_is_loaded_or_rejected(text in file()) {
        load_text(&text);
    }

    #[test]
    fn the_output_of_config_loads_as_the_same_file(text in file()) {
        if let Some(printed) = load_text(&text) {
            let again = load_text(&printed);
            prop_assert_eq!(again.as_deref(), Some(printed.as_str()));
        }
    }

    #[test]
    fn any_env_file_is_parsed_or_rejected(text in "[ -~\\n\"'#=$\\{\\}\\\\]{0,120}") {
        let _ = parse_env_file(".env", &text, &|_| None);
    }
}

#[test]
fn a_file_that_includes_itself_is_rejected() {
    assert_eq!(load_text("include: [compose.yml]\n"), None);
    assert!(
        load_text("services: {a: {image: x}}\n")
            .unwrap()
            .contains("image: x")
    );
}
