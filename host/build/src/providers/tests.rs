//! Compares the plans of example projects with `tests/plans.txt`, without building them.
use std::fmt::Write;
use std::fs;

use super::*;

const COMMAND: &str = "[build]\ncommand = \"make\"\noutput = \"a.wasm\"";
const DEFAULTS: &str = "[image]\nconcurrency = 2";
const CARGO_DEFAULTS: &str = "[package.metadata.minicloud]\nconcurrency = 1\nports = [80]";

const PYTHON_IMAGE: &str = r#"FROM python:3.12-slim
RUN apt-get install -y gcc && useradd web
WORKDIR /code
COPY . .
RUN pip install -r requirements.txt && python manage.py collectstatic && make
ENV MODE=production
EXPOSE 8000
VOLUME /data
HEALTHCHECK CMD curl -f localhost:8000
CMD ["gunicorn", "app:app"]"#;
const SITE_IMAGE: &str = "FROM node AS build
COPY . .
RUN npm ci && npm run build
FROM nginx:alpine
COPY --from=build /dist /usr/share/nginx/html";
const NODE_IMAGE: &str = "FROM node:22-alpine
WORKDIR /srv
RUN npm install -g pnpm@10 && pnpm install --frozen-lockfile
EXPOSE 3000
CMD node server.js";
const PROXY: &str =
    "upstream app { server web:8000; } server { location / { proxy_pass http://app; } }";

/// The files of each project, with their contents.
const PROJECTS: &[&[(&str, &str)]] = &[
    &[("Cargo.toml", ""), ("old.wasm", ""), ("index.html", "")],
    &[("Cargo.toml", CARGO_DEFAULTS)],
    &[("Cargo.toml", CARGO_DEFAULTS), (SETTINGS_FILE, DEFAULTS)],
    &[("Cargo.toml", ""), (SETTINGS_FILE, COMMAND)],
    &[("app.wat", ""), ("README", ""), (SETTINGS_FILE, DEFAULTS)],
    &[("package.json", ""), ("app.wasm", "")],
    &[("package.json", ""), ("requirements.txt", "")],
    &[
        ("package.json", r#"{"scripts": {"build": "vite build"}}"#),
        ("index.html", ""),
    ],
    &[("package.json", ""), ("a.wasm", ""), ("b.wasm", "")],
    &[("index.html", ""), ("a.sql", "")],
    &[("a.sql", "")],
    &[("Dockerfile", PYTHON_IMAGE), ("requirements.txt", "flask")],
    &[("Dockerfile", NODE_IMAGE)],
    &[("Dockerfile", SITE_IMAGE), ("package.json", "{}")],
    &[
        ("Dockerfile", "FROM nginx\nCOPY a.conf /etc/nginx/conf.d"),
        ("a.conf", PROXY),
    ],
    &[("Dockerfile", "FROM golang\nRUN go build")],
    &[("Dockerfile", "COPY a b")],
    &[("a.wasm", ""), ("b.wat", "")],
    &[("go.mod", "")],
    &[
        ("go.mod", "module a/b"),
        ("main.go", "package main"),
        ("package.json", "{}"),
    ],
    &[("go.mod", "module theme"), ("index.html", "")],
    &[("Gemfile", ""), ("config.ru", ""), ("package.json", "{}")],
    &[("Gemfile", ""), ("Procfile", "web: bundle exec ruby a.rb")],
    &[("Gemfile", "gem 'jekyll'"), ("index.html", "")],
    &[(
        "Dockerfile",
        "FROM ruby:2.7\nRUN gem install roda && rake assets\nCMD rackup",
    )],
];

fn shown(path: &Path) -> String {
    match plan(path, &Options::default()) {
        Ok(plan) => plan.to_string(),
        Err(error) => format!("error: {error:#}").replace(path.to_str().unwrap(), "FOLDER"),
    }
}

#[test]
fn the_plans_are_the_expected_ones() {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut text = String::new();
    for files in PROJECTS {
        let folder = tempfile::tempdir().unwrap();
        for (name, content) in *files {
            fs::write(folder.path().join(name), content).unwrap();
        }
        let names = Vec::from_iter(files.iter().map(|(name, _)| *name)).join(" ");
        writeln!(text, "# {names}\n{}\n", shown(folder.path())).unwrap();
    }

    let templates = fs::read_dir(package.join("../../templates")).unwrap();
    let mut templates = Vec::from_iter(templates.map(|entry| entry.unwrap().path()));
    templates.retain(|path| path.is_dir());
    templates.sort();
    for path in templates {
        let name = path.file_name().unwrap().display();
        let built = if path.ends_with("static") {
            path.join("public")
        } else {
            path.clone()
        };
        writeln!(text, "# the template {name}\n{}\n", shown(&built)).unwrap();
    }

    let golden = package.join("tests/plans.txt");
    if std::env::var("MINICLOUD_GOLDEN").is_ok_and(|value| value == "write") {
        fs::write(&golden, &text).unwrap();
    }
    assert_eq!(text, fs::read_to_string(golden).unwrap());
}

#[test]
fn a_file_with_settings_stands_for_its_folder_and_another_for_itself() {
    let folder = tempfile::tempdir().unwrap();
    for name in ["Cargo.toml", "app.wasm"] {
        fs::write(folder.path().join(name), "").unwrap();
    }

    let of = |name: &str| shown(&folder.path().join(name));
    assert_eq!(of("Cargo.toml"), shown(folder.path()));
    assert!(of("app.wasm").starts_with("project:   WebAssembly, because of app.wasm"));
    assert_eq!(of("missing"), "error: no such file or directory: FOLDER");
}
