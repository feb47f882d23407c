//! Evaluates Dockerfiles in small projects. `providers::tests` has their plans.
use std::fs;

use minicloud_shell::{Outcome, Program};

use super::tools::{Place, Runner};
use super::*;
use crate::programs::tree::{Entry, Tree};

const FILES: [(&str, &str); 9] = [
    ("app.py", "code"),
    ("requirements.txt", "flask"),
    ("src/a.py", "a"),
    ("src/deep/b.txt", "b"),
    (".flaskenv", "public"),
    (".env", "PASSWORD=secret"),
    (".git/config", "token"),
    ("ignored.log", ""),
    (".dockerignore", "*.log"),
];

/// Each step creates the file that its last argument names.
struct Generator(Vec<String>);

impl Runner for Generator {
    fn run(
        &mut self,
        _: Place,
        program: &Program,
        _: usize,
        tree: &mut Tree,
    ) -> anyhow::Result<Outcome> {
        self.0
            .push(format!("{} in {}", program.args.join(" "), program.folder));
        tree.insert(
            &minicloud_shell::path::resolve(&program.folder, program.args.last().unwrap()),
            Entry::Memory((*b"generated").into()),
        )?;
        Ok(Outcome::default())
    }
}

/// Returns the recipe, and the content of each file that the last stage has below `/app`.
fn evaluate_with(
    text: &str,
    options: &Options,
    runner: Option<&mut dyn Runner>,
) -> (Recipe, String) {
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().canonicalize().unwrap().join("project");
    for (name, content) in FILES.into_iter().chain([("../outside", "private")]) {
        fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
        fs::write(folder.join(name), content).unwrap();
    }
    std::os::unix::fs::symlink(".env", folder.join("hidden")).unwrap();
    if text.contains("data.t") {
        let pack = "ln -s a.py src/link && tar czf data.tgz src && tar cf data.tar app.py && tar cf data.t .env .git hidden app.py && head -c 100 data.tgz > data.tar.gz";
        let mut shell = std::process::Command::new("sh");
        assert!(
            shell
                .args(["-c", pack])
                .current_dir(&folder)
                .status()
                .unwrap()
                .success()
        );
    }
    std::os::unix::fs::symlink("../outside", folder.join("leaves")).unwrap();

    let source = Source {
        name: "Dockerfile".to_owned(),
        text: text.to_owned(),
        context: Context::read(&folder).unwrap(),
    };
    let recipe = source.evaluate(options, runner);
    let files = recipe.stage.files.tree.files("/app").unwrap().into_iter();
    let files =
        files.map(|(name, content)| format!("{name}={}", String::from_utf8_lossy(&content).trim()));
    let files = Vec::from_iter(files).join(" ");
    (recipe, files)
}

fn evaluate(lines: &str) -> (Recipe, String) {
    evaluate_with(
        &format!("FROM python:3\nWORKDIR /app\n{lines}"),
        &Options::default(),
        None,
    )
}

#[test]
fn files_go_where_docker_puts_them() {
    for (lines, expected) in [
        ("COPY app.py .", "app.py=code"),
        ("COPY app.py main.py", "main.py=code"),
        ("COPY src lib", "lib/a.py=a lib/deep/b.txt=b"),
        ("COPY src/ app.py ./", "a.py=a app.py=code deep/b.txt=b"),
        ("COPY src/* new/", "new/a.py=a new/b.txt=b"),
        ("COPY *env nothing* ./", ".flaskenv=public"),
        (
            "WORKDIR a\nWORKDIR ../b\nADD [\"app.py\", \"/app/b\"]",
            "a/= b/app.py=code",
        ),
        ("COPY ../../app.py ../../../app/", "app.py=code"),
        (
            "ENV N=1\nCOPY <<EOF one\n$N\nEOF\nCOPY <<'EOF' two\n$N\nEOF",
            "one=1 two=$N",
        ),
        (
            "COPY . .\nRUN rm -r src .[df]* *.txt \\\n  # why\n  && mv app.py b && mkdir c",
            "b=code c/=",
        ),
        (
            "ADD https://astral.sh/uv/0.8.13/install.sh i.sh\nRUN ./i.sh && rm i.sh && npm config set fund false\n\
             RUN curl -sSL https://install.python-poetry.org | python3 - && seq 2 | xargs -I{} touch {}",
            "1= 2=",
        ),
        (
            "ADD data.tgz data.tar lib/",
            "lib/app.py=code lib/src/a.py=a lib/src/deep/b.txt=b lib/src/link=a",
        ),
        (
            "COPY data.t?? /\nRUN tar xf /data.tar && tar -xz -C /tmp < /data.tgz && cp /tmp/src/a.py .",
            "a.py=a app.py=code",
        ),
        ("RUN <<EOF\necho 1 > a\necho 2 >> a\nEOF", "a=1\n2"),
        (
            "RUN --mount=type=bind,source=src,target=/in cp /in/a.py . \nRUN test ! -e /in",
            "a.py=a",
        ),
    ] {
        let (recipe, files) = evaluate(lines);
        assert_eq!(recipe.findings.obstacles, [""; 0], "{lines}");
        assert_eq!(files, expected, "{lines}");
    }
}

#[test]
fn nothing_private_and_nothing_outside_is_copied() {
    let (recipe, files) = evaluate("COPY . .\nCOPY .env hidden leaves ./");
    assert!(
        !files.contains("secret") && !files.contains("private") && !files.contains("token"),
        "{files}"
    );
    assert!(!files.contains("ignored"), "{files}");
    assert!(recipe.findings.notes()[0].ends_with(": .env, .git, hidden, leaves"));

    for lines in [
        "COPY ../outside .",
        "RUN cat /etc/passwd > a",
        "RUN cp ../../../outside .",
    ] {
        let (recipe, files) = evaluate(lines);
        assert_eq!(recipe.findings.obstacles.len(), 1, "{lines}");
        assert!(matches!(files.as_str(), "" | "a="), "{files}");
    }
}

#[test]
fn variables_and_commands_follow_the_rules_of_docker() {
    let mut options = Options::default();
    options.args.insert("GIVEN".to_owned(), "given".to_owned());
    options.target = Some("Web".to_owned());
    let text = r#"ARG VERSION=3.12
        FROM python:${VERSION}-slim AS base
        ARG GIVEN=default UNSET
        ENV A=1 B="two words" C=$A
        ENV D $A $(b) ${UNSET:-$GIVEN}-$VERSION
        ENV E='$A' F=\$A
        CMD ["old"]
        FROM base AS web
        ENTRYPOINT run $A
        EXPOSE 80 8${A}/tcp 53/udp
        VOLUME ["/data"]
        HEALTHCHECK --interval=5s CMD curl -f localhost
        FROM unknown
        RUN unknown"#;

    let Recipe {
        stage, findings, ..
    } = evaluate_with(text, &options, None).0;
    assert_eq!(findings.obstacles, [""; 0]);
    let values = Vec::from_iter(stage.process.env.values().take(6).map(String::as_str));
    assert_eq!(values, ["1", "two words", "", "1 $(b) given-", "$A", "$A"]);
    assert_eq!(stage.process.args(None, &[]), ["/bin/sh", "-c", "run $A"]);
    assert_eq!(stage.python_version().unwrap(), "3.12");
    assert_eq!(
        (stage.ports, stage.volumes),
        ([80, 81].into(), [("/data".to_owned(), 11)].into())
    );
    assert_eq!(
        stage.health.unwrap().test,
        ["CMD-SHELL", "curl -f localhost"]
    );
    assert!(findings.notes()[0].contains("EXPOSE 53/udp is skipped"));
}

#[test]
fn all_obstacles_are_listed_and_each_can_be_skipped() {
    let text = "FROM python\nRUN apt-get update && curl x | make\nRUN false\nADD https://example.com/a /\n\
                COPY --from=other /a /a\nONBUILD RUN a\nRUN pip download a";
    let obstacles = evaluate_with(text, &Options::default(), None)
        .0
        .findings
        .obstacles;
    let lines = Vec::from_iter(obstacles.iter().map(|it| it.split(':').nth(1).unwrap()));
    assert_eq!(lines, ["2", "2", "4", "5", "6", "7"], "{obstacles:#?}");
    assert!(evaluate("RUN false").0.findings.obstacles[0].contains("RUN fails"));
    let private = evaluate("COPY . .\nRUN cp .env copy").0.findings;
    assert!(private.obstacles[0].contains("'!.env' in .dockerignore"));

    let options = Options {
        skip: ["curl", "make", "3", "4", "5", "dockerfile:ONBUILD", "pip"]
            .map(str::to_owned)
            .into(),
        ..Options::default()
    };
    let findings = evaluate_with(text, &options, None).0.findings;
    assert_eq!(findings.obstacles, [""; 0]);
    assert_eq!(findings.notes().len(), 2);
}

#[test]
fn packages_come_from_all_stages_and_steps_run_only_in_the_build() {
    let text = "FROM python AS wheels
        COPY requirements.txt .
        RUN python3.12 -m pip wheel --wheel-dir /wheels -r requirements.txt
        RUN python generate.py /out/page
        FROM python
        WORKDIR /app
        COPY --from=wheels /wheels /wheels
        RUN /venv/bin/pip install --no-cache /wheels/* gunicorn
        COPY --from=wheels /out .
        RUN cp page copy";

    let (planned, _) = evaluate_with(text, &Options::default(), None);
    assert_eq!(planned.findings.obstacles, [""; 0]);
    let installs = Vec::from_iter(planned.installs.iter().map(|it| it.args.join(" ")));
    assert_eq!(installs, ["-r requirements.txt", "--no-cache gunicorn"]);
    assert_eq!(
        planned.steps[1],
        "run 'python generate.py /out/page' inside WebAssembly (Dockerfile:4)"
    );

    let mut generator = Generator(Vec::new());
    let (_, files) = evaluate_with(text, &Options::default(), Some(&mut generator));
    assert_eq!(generator.0, ["python generate.py /out/page in /"]);
    assert_eq!(files, "copy=generated page=generated");
}

#[test]
fn an_installation_receives_the_settings_of_its_installer() {
    let text = "FROM python\nENV PIP_FIND_LINKS=/wheels SECRET=a\n\
                RUN pip config set global.index-url https://own && python -m uv pip install six\n\
                RUN poetry export --with prod -o a && poetry export --only=docs -o b";
    let (planned, _) = evaluate_with(text, &Options::default(), None);
    assert_eq!(planned.findings.obstacles, [""; 0]);

    let first = &planned.installs[0];
    let file = first.manifests.text("/root/.config/pip/pip.conf");
    assert_eq!(file.unwrap(), "\n[global]\nindex-url = https://own\n");
    assert!(first.env.contains_key("PIP_FIND_LINKS") && !first.env.contains_key("SECRET"));
    assert_eq!((first.tool, first.program), ("pip", "uv"));

    let exports = Vec::from_iter(planned.installs[1..].iter().map(|it| it.args.join(" ")));
    assert_eq!(
        exports,
        ["--no-root --only main --only prod", "--no-root --only=docs"]
    );
}

#[test]
fn only_the_commands_of_a_project_run_on_this_machine() {
    for command in [
        "npm ci",
        "npm run build",
        "yarn",
        "pnpm install --frozen-lockfile",
        "npm install redis@5",
        "yarn install --network-timeout 1000 --non-interactive",
        r#"echo '{"scripts": {"generate": "a"}}' > package.json && yarn generate"#,
    ] {
        assert!(
            evaluate(&format!("RUN {command}")).0.steps[0].contains("on this machine"),
            "{command}"
        );
    }

    for command in [
        "npm exec a",
        "npx a",
        "yarn publish",
        "npm i -g a",
        "npm ci --prefix=/home",
        "npm i ../a",
        "npm i git:a",
        "node a.js",
    ] {
        let (recipe, _) = evaluate(&format!("RUN {command}"));
        assert_eq!(
            (recipe.steps.len(), recipe.findings.obstacles.len()),
            (0, 1),
            "{command}"
        );
    }
}

#[test]
fn a_program_of_another_image_is_not_dropped_in_silence() {
    let text = "FROM vendor/tool AS tool\nFROM python:3\nRUN pip install flask\n\
                COPY --from=tool /usr/local/bin/learn /usr/local/bin/";
    let (recipe, _) = evaluate_with(text, &Options::default(), None);
    let notes = recipe.findings.notes().join("\n");
    assert!(notes.contains("images: /usr/local/bin/learn"), "{notes}");
}

#[test]
fn endless_and_damaged_files_end_with_a_message() {
    assert!(evaluate("RUN while true; do :; done").0.findings.obstacles[0].contains("more than"));

    let text = "ARG A=1\nFROM python:3 AS a\nENV B=\"$A é\"\nCOPY --from=0 [\"a\", \"b\"]\nRUN <<E\nls\nE\nFROM a\nCMD x";
    for (index, c) in text.char_indices() {
        let damaged = format!("{}{}", &text[..index], &text[index + c.len_utf8()..]);
        let (recipe, _) = evaluate_with(&damaged, &Options::default(), None);
        assert!(
            recipe.stage.image.1 > 0 || !recipe.findings.obstacles.is_empty(),
            "{damaged}"
        );
    }
}

#[test]
fn the_settings_of_npm_and_yarn_cannot_lead_out_of_the_stage() {
    for (file, line, is_harmful) in [
        (".yarnrc", "--modules-folder /node_modules", true),
        ("/.npmrc", "cache = ../../elsewhere", true),
        (".npmrc", "git=./program", true),
        (".yarnrc.yml", "plugins:", true),
        (".yarnrc.yml", "yarnPath: .yarn/own.cjs", false),
        (".npmrc", "//example.com/:_authToken=${TOKEN}", false),
        (".npmrc", "legacy-peer-deps=true", false),
    ] {
        let (recipe, _) = evaluate(&format!("RUN echo '{line}' > {file} && npm ci"));
        assert_eq!(
            recipe.findings.obstacles.len(),
            usize::from(is_harmful),
            "{line}"
        );
    }

    let mut generator = Generator(Vec::new());
    let text = "FROM python:3\nWORKDIR /app/web\nRUN npm --prefix ../../../app i -P";
    evaluate_with(text, &Options::default(), Some(&mut generator));
    assert_eq!(generator.0, ["npm i -P in /app"]);
}

#[test]
fn an_archive_that_is_cut_or_missing_is_an_obstacle() {
    for lines in [
        "COPY data.tar.gz .\nRUN tar xf data.tar.gz",
        "RUN tar xf data.tar",
        "RUN tar cf data.tar .",
    ] {
        let obstacles = evaluate(lines).0.findings.obstacles;
        assert!(
            obstacles.len() == 1 && obstacles[0].contains("tar"),
            "{obstacles:?}"
        );
    }
}

#[test]
fn an_archive_loses_its_secrets_as_the_project_does() {
    for lines in ["ADD data.t .", "COPY data.t /\nRUN tar xf /data.t"] {
        let text = format!("FROM python:3\nWORKDIR /app\n{lines}");
        let (recipe, files) = evaluate_with(&text, &Options::default(), None);
        assert_eq!(files, ".git/= app.py=code", "{:?}", recipe.findings);
        assert!(recipe.findings.notes()[0].ends_with(": .env, .git/config, hidden"));
    }
}

#[test]
fn the_copy_of_a_whole_container_image_gets_a_note() {
    let notes = evaluate("COPY --from=some/tools / /").0.findings.notes();
    assert!(
        notes[0].ends_with("container images: some/tools"),
        "{notes:?}"
    );
}

#[test]
fn a_plan_shows_whether_the_image_keeps_the_packages_of_npm() {
    let doubt = |lines: &str| {
        let text = format!("FROM python\nWORKDIR /app\nRUN npm ci\n{lines}");
        let (recipe, _) = evaluate_with(&text, &Options::default(), None);
        crate::programs::size::doubt(&recipe.stage.files.tree)
    };

    assert!(doubt("").unwrap().contains("keeps /app/node_modules"));
    assert_eq!(doubt("RUN rm -rf node_modules"), None);
    assert_eq!(doubt("FROM python"), None);
}
