//! Compose files and the projects that they become. Each file in `cases` is one test case.
//!
//! A case consists of files, each after a line `--- NAME`, and of the expected output after a line
//! `====`. The file `request` holds the command-line arguments and the file `env` the environment
//! of the user. All others are files of the project. With `MINICLOUD_GOLDEN=write`, the test
//! rewrites the expected output.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod limits;
mod render;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use minicloud_compose::{
    Files, Flavour, Project, Request, Wanted, discover, files_from_variable, json, load,
    start_order, translate, yaml,
};

const FOLDER: &str = "/work/shop";

/// Files in memory, all in `FOLDER`.
#[derive(Default)]
struct Memory(BTreeMap<PathBuf, String>);

impl Files for Memory {
    fn read(&self, path: &Path) -> io::Result<String> {
        self.0
            .get(path)
            .cloned()
            .ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "no such file"))
    }

    fn is_file(&self, path: &Path) -> bool {
        self.0.contains_key(path)
    }

    fn is_folder(&self, path: &Path) -> bool {
        self.0
            .keys()
            .any(|file| file != path && file.starts_with(path))
    }
}

/// What a case asks for.
struct Case {
    files: Memory,
    request: Request,
    wanted: Wanted,
    flavour: Flavour,
    /// Whether to print the merged file instead of the project.
    config: bool,
    json: bool,
}

/// Splits a case at its lines `--- NAME`, and returns the name and text of each file.
fn sections(text: &str) -> Vec<(String, String)> {
    let mut sections: Vec<(String, String)> = Vec::new();
    for line in text.split_inclusive('\n') {
        if let Some(name) = line.strip_prefix("--- ") {
            sections.push((name.trim().to_owned(), String::new()));
        } else if let Some((_, body)) = sections.last_mut() {
            body.push_str(line);
        }
    }
    sections
}

fn parse_case(text: &str) -> Case {
    let mut case = Case {
        files: Memory::default(),
        request: Request {
            folder: FOLDER.into(),
            home: Some("/home/me".into()),
            ..Request::default()
        },
        wanted: Wanted::default(),
        flavour: Flavour::Compose,
        config: false,
        json: false,
    };

    for (name, body) in sections(text) {
        match name.as_str() {
            "request" => parse_arguments(&body, &mut case),
            "env" => {
                for (name, value) in body.lines().filter_map(|line| line.split_once('=')) {
                    case.request.env.insert(name.to_owned(), value.to_owned());
                }
            }
            _ => {
                case.files.0.insert(Path::new(FOLDER).join(name), body);
            }
        }
    }
    case
}

fn parse_arguments(text: &str, case: &mut Case) {
    let mut words = text.split_whitespace();
    while let Some(word) = words.next() {
        let mut value = || words.next().unwrap().to_owned();
        match word {
            "-f" => case.request.files.push(Path::new(FOLDER).join(value())),
            "-p" => case.request.name = Some(value()),
            "--profile" => case.wanted.profiles.push(value()),
            "--stack" => case.flavour = Flavour::Stack,
            "--config" => case.config = true,
            "--json" => case.json = true,
            "--scale" => {
                let text = value();
                let (key, number) = text.split_once('=').unwrap();
                let number = number.parse().unwrap();
                case.wanted.scale.insert(key.to_owned(), number);
            }
            service => case.wanted.services.push(service.to_owned()),
        }
    }
}

/// The output for a case: the project or merged file, or the error.
fn output(case: Case) -> String {
    run(case).unwrap_or_else(|error| format!("error: {error}\n"))
}

fn run(mut case: Case) -> minicloud_compose::Result<String> {
    if case.request.files.is_empty() {
        case.request.files = files_from_variable(&case.request, &case.files)?;
    }
    if case.request.files.is_empty() {
        case.request.files = discover(&case.files, Path::new(FOLDER))?.files;
    }
    let loaded = load(&case.request, &case.files)?;
    let project = translate(&loaded, case.flavour, &case.wanted, &case.files)?;
    if case.json {
        return Ok(json(&loaded, &project));
    }
    if case.config {
        return Ok(yaml(&loaded.tree) + &warnings(&project));
    }

    let mut waves = Vec::new();
    for wave in start_order(&project.services)? {
        let keys: Vec<&str> = wave.iter().map(|service| service.key.as_str()).collect();
        waves.push(keys.join(" "));
    }
    Ok(format!(
        "{}order: {}\n{}",
        render::project(&project),
        waves.join(" | "),
        warnings(&project)
    ))
}

fn warnings(project: &Project) -> String {
    let mut text = String::new();
    for warning in &project.warnings {
        text += &format!("warning: {warning}\n");
    }
    for (key, obstacles) in &project.obstacles {
        text.extend(
            obstacles
                .iter()
                .map(|it| format!("obstacle of {key}: {it}\n")),
        );
    }
    text
}

fn paths_of_cases() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cases");
    let mut paths: Vec<PathBuf> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    paths.sort();
    assert!(paths.len() >= 30, "cases are missing");
    paths
}

#[test]
fn every_case_has_the_expected_output() {
    let write = std::env::var_os("MINICLOUD_GOLDEN").is_some_and(|value| value == "write");
    let mut differences = Vec::new();
    for path in paths_of_cases() {
        let text = std::fs::read_to_string(&path).unwrap();
        let (case, expected) = text.split_once("====\n").unwrap_or((&text, ""));
        let found = output(parse_case(case));
        if found == expected {
            continue;
        }

        if write {
            std::fs::write(&path, format!("{case}====\n{found}")).unwrap();
        } else {
            differences.push(format!(
                "{}:\n--- expected\n{expected}--- found\n{found}",
                path.display()
            ));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn marks_and_line_ends_change_no_case() {
    for path in paths_of_cases() {
        let text = std::fs::read_to_string(&path).unwrap();
        let (input, _) = text.split_once("====\n").unwrap();
        let expected = output(parse_case(input));

        for line_end in ["\n", "\r\n", "\r"] {
            let mut case = parse_case(input);
            for content in case.files.0.values_mut() {
                let lines = content.strip_suffix('\n').unwrap_or(content);
                *content = format!("\u{feff}{}", lines.replace('\n', line_end));
            }
            assert_eq!(
                output(case),
                expected,
                "{} with {line_end:?}",
                path.display()
            );
        }
    }
}
