//! What a Dockerfile says about its tasks, and what stops its build.
use std::fs;
use std::path::Path;
use std::process::Command;

use minicloud_shell::{Outcome, Program};

use super::tools::{Place, Runner};
use crate::programs::tree::Tree;
use crate::{Dockerfile, Job, Options, Plan, Start, plan, survey};

fn project(files: &[(&str, &str)]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, content) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    folder
}

fn of_service(start: Start) -> Options {
    Options {
        start: Some(start),
        ..Options::default()
    }
}

fn planned(text: &str, options: &Options) -> Plan {
    let folder = project(&[("Dockerfile", text), ("page", "")]);
    plan(folder.path(), options).unwrap()
}

pub(super) fn obstacles(text: &str, options: &Options) -> String {
    planned(text, options).findings.obstacles.join("\n")
}

#[test]
fn home_follows_the_user() {
    for (lines, home) in [
        ("USER node", "/home/node"),
        ("USER 1000:1000", "/home/node"),
        ("USER 4711", "/"),
        ("RUN useradd -ms /bin/bash app\nUSER app", "/home/app"),
        (
            "RUN useradd -r -u 77 --home-dir=/srv app\nUSER 77:root",
            "/srv",
        ),
        (
            "RUN adduser -S -D -h /var/app -G staff app\nUSER app",
            "/var/app",
        ),
        (
            "RUN adduser --disabled-password --gecos '' app\nUSER app",
            "/home/app",
        ),
        ("RUN useradd app && usermod -d /opt app\nUSER app", "/opt"),
        (
            "RUN echo 'a:x:5:5::/a:' >> /etc/passwd\nARG U=a\nUSER $U",
            "/a",
        ),
        ("USER node\nENV HOME=/own", "/own"),
    ] {
        let plan = planned(&format!("FROM node:22\n{lines}"), &Options::default());
        assert_eq!(plan.findings.obstacles, [""; 0], "{lines}");
        assert_eq!(plan.following().unwrap().env["HOME"], home, "{lines}");
    }

    let text = "FROM node:22\nUSER node\nRUN touch ~/a && test -f /home/node/a\nUSER root";
    let start = Start {
        user: Some("node".to_owned()),
        ..Start::default()
    };
    let plan = planned(text, &of_service(start));
    assert_eq!(plan.findings.obstacles, [""; 0]);
    assert_eq!(plan.following().unwrap().home.unwrap(), "/home/node");
    assert!(obstacles("FROM node:22\nUSER app", &Options::default()).contains("'app' is unknown"));
}

#[test]
fn the_later_of_arg_and_env_decides() {
    let text = "FROM node AS base\nARG MODE=development\nENV MODE=$MODE\n\
                FROM base\nARG MODE=production\nENV MODE=$MODE";
    let plan = planned(text, &Options::default());
    assert_eq!(plan.following().unwrap().env["MODE"], "production");
}

#[test]
fn each_instruction_and_flag_is_honoured_harmless_or_an_obstacle() {
    let accepted = "LABEL a=b|MAINTAINER a|STOPSIGNAL SIGTERM|COPY --chown=1 --chmod=600 --link page /|\
        ADD --chown=1 --chmod=600 --link page /|RUN --network=host --mount=type=cache,target=/a true|\
        HEALTHCHECK --interval=1s --timeout=1s --start-period=1s --start-interval=1s --retries=1 CMD curl localhost";
    for line in accepted.split('|') {
        let text = format!("FROM --platform=linux/amd64 node\n{line}");
        assert_eq!(obstacles(&text, &Options::default()), "", "{line}");
    }

    for (line, name) in [
        ("ONBUILD RUN true", "ONBUILD"),
        ("STOPSIGNAL SIGINT", "STOPSIGNAL"),
        ("COPY --parents page /", "COPY.parents"),
        ("COPY --exclude=a page /", "COPY.exclude"),
        ("ADD --exclude=a page /", "ADD.exclude"),
        ("ADD --checksum=sha256:0 page /", "ADD.checksum"),
        ("ADD --keep-git-dir page /", "ADD.keep-git-dir"),
        ("ADD --unpack page /", "ADD.unpack"),
        ("RUN --network=none true", "RUN.network"),
        ("RUN --security=insecure true", "RUN.security"),
        ("RUN --device=gpu true", "RUN.device"),
        ("HEALTHCHECK --new=1 CMD curl localhost", "HEALTHCHECK.new"),
    ] {
        let (text, name) = (format!("FROM node\n{line}"), format!("dockerfile:{name}"));
        assert!(
            obstacles(&text, &Options::default()).contains(&format!("'{name}'")),
            "{line}"
        );
        let options = Options {
            skip: vec![name],
            ..Options::default()
        };
        assert_eq!(obstacles(&text, &options), "", "{line}");
    }

    for text in [
        "# syntax=example/other\nFROM node",
        "FROM node\nHEALTHCHECK --interval=often CMD curl localhost",
        "FROM node\nHEALTHCHECK CMD node health.js",
    ] {
        assert_ne!(obstacles(text, &Options::default()), "", "{text}");
    }
}

#[test]
fn a_volume_does_not_keep_old_files_of_the_image_in_a_stack() {
    let text = "FROM node\nCOPY page /public/\nVOLUME /public /data";
    let mut start = Start::default();
    assert_eq!(obstacles(text, &of_service(start.clone())), "");

    start.is_in_stack = true;
    let found = obstacles(text, &of_service(start.clone()));
    assert!(
        found.starts_with("Dockerfile:3: 'VOLUME /public'") && !found.contains("/data"),
        "{found}"
    );

    start.unseen.push("/public/".to_owned());
    assert_eq!(obstacles(text, &of_service(start)), "");
}

#[test]
fn an_obstacle_is_an_error_although_another_build_would_work() {
    let text = "FROM golang\nRUN curl example\nCOPY . .\nRUN go build -o /app\nCMD [\"/app\"]";
    let folder = project(&[
        ("dockerfile", text),
        ("go.mod", "module a"),
        ("main.go", "package main"),
    ]);
    let plan = plan(folder.path(), &Options::default()).unwrap();

    let error = survey(plan, &Job::silent(&[]))
        .unwrap()
        .findings
        .check()
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("dockerfile:2:") && error.contains("'skip'"),
        "{error}"
    );
    assert!(error.contains("'dockerfile: false'"), "{error}");
}

#[test]
fn a_dockerfile_has_an_ignore_file_of_its_own() {
    let folder = project(&[
        ("prod.Dockerfile", "FROM node\nCOPY . /app"),
        ("prod.Dockerfile.dockerignore", "customers.csv"),
        ("customers.csv", ""),
    ]);
    let options = Options {
        dockerfile: Dockerfile::Path("prod.Dockerfile".into()),
        ..Options::default()
    };
    let (_, recipe) = *plan(folder.path(), &options).unwrap().dockerfile.unwrap();
    let names = recipe.stage.files.tree.names("/app");
    assert_eq!(names, ["prod.Dockerfile", "prod.Dockerfile.dockerignore"]);
}

/// Notes the files in `/app` that its step can read.
struct Reader(Vec<String>);

impl Runner for Reader {
    fn run(&mut self, _: Place, _: &Program, _: usize, tree: &mut Tree) -> anyhow::Result<Outcome> {
        self.0 = tree.names("/app");
        Ok(Outcome::default())
    }
}

#[test]
fn env_files_reach_the_task_as_secrets_and_a_step_only_if_git_tracks_them() {
    let text = "FROM node AS build\nWORKDIR /app\nCOPY . .\nRUN rm .env.test && npm run build\n\
                FROM node\nCOPY --from=build /app /srv\nRUN cp /srv/.env.local /copy";
    let folder = project(&[
        ("Dockerfile", text),
        (".env", "A=tracked"),
        (".env.local", "A=private"),
        (".env.test", "A=removed"),
        ("prod.env", "A=other"),
    ]);
    let git = Command::new("sh")
        .args(["-c", "git init -q && git add -f .env"])
        .current_dir(&folder)
        .status();
    assert!(git.unwrap().success());

    let options = of_service(Start::default());
    let (source, _) = *plan(folder.path(), &options).unwrap().dockerfile.unwrap();
    let mut reader = Reader(Vec::new());
    let stage = source.evaluate(&options, Some(&mut reader)).stage;
    assert_eq!(reader.0, [".env", "Dockerfile"]);

    let files = stage.files.tree.files("/").unwrap();
    assert!(
        files.values().all(|content| !content.starts_with(b"A=")),
        "{files:?}"
    );
    let secrets = stage.env_files(&Start::default());
    assert_eq!(
        Vec::from_iter(secrets.keys()),
        ["/copy", "/srv/.env", "/srv/.env.local", "/srv/prod.env"]
    );
    assert!(secrets["/copy"].ends_with(Path::new(".env.local")));

    let mut mounting = Start::default();
    mounting.unseen.push("/srv".to_owned());
    assert_eq!(stage.env_files(&mounting).len(), 1);
    let plain = plan(folder.path(), &Options::default())
        .unwrap()
        .findings
        .obstacles;
    assert!(
        plain
            .iter()
            .any(|it| it.contains("'dockerfile:.env.local'")),
        "{plain:?}"
    );
}

#[test]
fn a_file_that_a_task_or_a_bundler_would_miss_is_an_obstacle() {
    let key = ("tls/key.pem", "-----BEGIN PRIVATE KEY-----\n");
    let (packages, served) = (("node_modules/a/a.js", ""), ("public/node_modules/a", ""));
    let env = (".env", "SECRET=1\nexport VITE_API=/api");
    let manifest = r#"{"devDependencies": {"vite": "8"}}"#;
    let (copy, build) = ("COPY . .", "COPY . .\nRUN npm ci && npm run build");
    for (lines, file, expected) in [
        (copy, key, "'!tls/key.pem' in .dockerignore includes it"),
        ("COPY tls/key.pem /etc/", key, "'dockerfile:private'"),
        ("COPY tls/key.pem /mounted", key, ""),
        ("COPY tls/* /etc/", key, " /etc/key.pem"),
        ("COPY . .\nRUN mv tls /etc/tls", key, " /etc/tls/key.pem"),
        ("COPY . .\nRUN rm -r tls", key, ""),
        ("COPY . .\nRUN rm tls/key.pem", key, ""),
        ("COPY . .\nRUN rm -rf node_modules", packages, ""),
        ("FROM python\nCOPY . .", packages, ""),
        (build, (".env", "PUBLIC_KEY=1"), ""),
        (
            "COPY . .\nRUN echo env.SITE > vite.config.js && npm run build",
            (".env", "SITE=1"),
            "so set SITE with",
        ),
        ("RUN --mount=target=/app true", key, ""),
        ("COPY . .\nFROM node", key, ""),
        ("COPY . .\nFROM node\nCOPY --from=0 /app /a", key, " /a/tls"),
        (
            "COPY a.py /usr/lib/python3.12/site-packages/",
            ("a.py", ""),
            "'dockerfile:site-packages'",
        ),
        (
            "RUN find /usr/local/lib -name a.py -exec sed -E -i 1d {} +",
            ("a.py", ""),
            "'dockerfile:site-packages'",
        ),
        (
            "RUN for f in $(find /usr/local/lib -name a.py); do sed -i 1d $f; done",
            ("a.py", ""),
            "'dockerfile:site-packages'",
        ),
        (
            "COPY . .\nRUN find /usr/local/lib -delete && sed -i 1d a.py",
            ("a.py", ""),
            "",
        ),
        (
            "ENV PYTHONPATH=/v/lib/python3.12/site-packages\nCOPY a.py $PYTHONPATH/",
            ("a.py", ""),
            "",
        ),
        ("COPY venv /venv", ("venv/pyvenv.cfg", ""), "COPY venv"),
        (copy, ("venv/pyvenv.cfg", ""), ""),
        (copy, packages, "'dockerfile:node_modules'"),
        (build, packages, ""),
        (build, served, "COPY public/node_modules"),
        (build, env, "so set VITE_API with ARG"),
        ("ENV VITE_API=/\nCOPY . .\nRUN npm run build", env, ""),
        ("COPY . .\nRUN npm ci", env, ""),
    ] {
        let text = format!("FROM node\nWORKDIR /app\n{lines}");
        let folder = project(&[("Dockerfile", &text), ("package.json", manifest), file]);
        let mut start = Start::default();
        start.unseen.push("/mounted".to_owned());

        let plan = plan(folder.path(), &of_service(start)).unwrap();
        let found = plan.findings.obstacles.join("\n");
        assert!(found.contains(expected), "{lines}: {found}");
        assert_eq!(found.is_empty(), expected.is_empty(), "{lines}: {found}");
    }
}

#[test]
fn packages_that_the_user_asks_for_keep_their_own_dependencies() {
    let inner = "node_modules/a/node_modules/b/b.js";
    let folder = project(&[
        ("Dockerfile", "FROM node\nCOPY . /"),
        (".dockerignore", "!node_modules"),
        (inner, ""),
    ]);

    let options = Options::default();
    let (source, _) = *plan(folder.path(), &options).unwrap().dockerfile.unwrap();
    let stage = source.evaluate(&options, None).stage;
    assert!(stage.files.tree.get(&format!("/{inner}")).is_some());
}

#[test]
fn the_image_keeps_the_modes_that_close_a_file() {
    let text = "FROM python:3.14 AS keys\nCOPY --chmod=600 page /keys/one\nCOPY --chmod=755 page /keys/open\n\
        FROM python:3.14\nCOPY --from=keys /keys /app\nRUN cp /app/one /two && touch /three && chmod o-r /three";
    let text = format!("{text}\nCMD python");
    let folder = project(&[("Dockerfile", &text), ("page", "")]);
    let (source, _) = *plan(folder.path(), &Options::default())
        .unwrap()
        .dockerfile
        .unwrap();
    let modes = source
        .evaluate(&Options::default(), None)
        .stage
        .process
        .modes;
    let expected = [("/app/one", 0o600), ("/three", 0o640), ("/two", 0o600)];
    assert_eq!(
        modes,
        expected.map(|(path, mode)| (path.to_owned(), mode)).into()
    );
}

#[test]
fn a_link_into_a_mount_and_a_variable_without_a_value_are_obstacles() {
    let text = "FROM python:3.14\nENV A=1\nWORKDIR /app\nCOPY . .\nCMD python";
    let folder = project(&[("Dockerfile", text), ("page", "")]);
    for (link, target) in [("uploads", "/data/up"), ("other", "page")] {
        std::os::unix::fs::symlink(target, folder.path().join(link)).unwrap();
    }
    let found = |unseen: &[&str], unset: &str| {
        let start = Start {
            unseen: unseen.iter().map(|it| (*it).to_owned()).collect(),
            unset: vec![unset.to_owned()],
            ..Start::default()
        };
        let planned = plan(folder.path(), &of_service(start)).unwrap();
        planned.findings.obstacles.join("\n")
    };

    assert_eq!(found(&["/data", "/app/uploads"], "B"), "");
    assert!(found(&["/data"], "B").contains("the link /app/uploads"));
    assert!(found(&[], "A").contains("dockerfile:unset"));
}

#[test]
fn the_usual_lines_for_a_time_zone_need_its_variable() {
    let found = |lines: &str| {
        let text = format!("FROM python:3.14\n{lines}\nCMD python");
        obstacles(&text, &Options::default())
    };
    let linking = "RUN ln -snf /usr/share/zoneinfo/CET /etc/localtime && echo CET > /etc/timezone";
    assert_eq!(found(&format!("ENV TZ=CET\n{linking}")), "");
    for line in [linking, "RUN cp /usr/share/zoneinfo/CET /etc/localtime"] {
        assert!(found(line).contains("ENV TZ=NAME"), "{line}");
    }
}

#[test]
fn a_base_that_only_has_the_name_of_an_official_image_is_an_obstacle() {
    let is_refused = |image: &str| {
        let text = format!("FROM {image}\nCMD true");
        obstacles(&text, &Options::default()).contains("'dockerfile:base'")
    };
    for image in [
        "python:3.12-slim@sha256:0",
        "docker.io/node:22",
        "public.ecr.aws/docker/library/ruby:3",
        "ghcr.io/astral-sh/uv:python3.12-bookworm-slim",
        "nginxinc/nginx-unprivileged",
    ] {
        assert!(!is_refused(image), "{image}");
    }
    for image in [
        "python-base",
        "bitnami/node:22",
        "registry.example:5000/team/nginx:1",
    ] {
        assert!(is_refused(image), "{image}");
    }
}
