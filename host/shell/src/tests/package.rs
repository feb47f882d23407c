//! What `node`, `npm` and their relatives run in a JavaScript project.
use super::*;

fn pairs(items: &[(&str, &str)]) -> BTreeMap<String, String> {
    let owned = items.iter().map(|(a, b)| (a.to_string(), b.to_string()));
    owned.collect()
}

pub(super) fn package() -> Package {
    Package {
        folder: "/app".to_owned(),
        main: "/app/src/index.ts".to_owned(),
        scripts: pairs(&[
            ("build", "webpack"),
            (
                "prestart",
                "npm run -s build && npm run migrate -- --all 'a b'",
            ),
            (
                "start",
                "cross-env NODE_ENV=production node --enable-source-maps dist/index.js",
            ),
            ("dev", "nodemon -w src --exec 'tsx watch' src/index.ts"),
            ("migrate", "node -r dotenv/config migrate"),
            ("push", "drizzle-kit push"),
            ("again", "npm run again"),
        ]),
        modules: pairs(&[
            ("/app/src/index.ts", "/app/src/index.ts"),
            ("/app/dist/index", "/app/src/index.ts"),
            ("/app/migrate", "/app/migrate.js"),
            ("/app/seed", "/app/seed.js"),
        ]),
        problems: pairs(&[("/app/seed.js", "it needs sockets")]),
        has_sources: false,
    }
}

/// Returns the programs that have run, with a star for the last one, and then the refusals.
fn effect(script: &str) -> String {
    effect_in(package(), script)
}

pub(super) fn effect_in(package: Package, script: &str) -> String {
    let mut fake = Fake {
        package: Some(package),
        ..Fake::default()
    };
    for folder in ["/app", "/usr/src/app"] {
        fake.files.insert(folder.to_owned(), None);
    }
    fake.files
        .insert("/mounted/migrate.js".to_owned(), Some(Vec::new()));

    let (_, fake) = run_in(fake, &["sh", "-c", &format!("cd /app; {script}")]);
    let programs = fake.programs.iter().map(|program| {
        let mode = program.env.get("NODE_ENV").map_or("", String::as_str);
        let star = if program.is_last { "*" } else { "" };
        format!("{}{star}{mode}", program.args[1..].join(","))
    });
    Vec::from_iter(programs.chain(fake.refusals)).join(" ")
}

#[test]
fn commands_lead_to_the_modules_of_the_build() {
    let server = "/app/src/index.ts*";
    for (script, expected) in [
        ("node migrate.js up", "/app/migrate.js,up*"),
        (
            "npm start",
            "/app/migrate.js,--all,a b /app/src/index.ts*production",
        ),
        (
            "yarn migrate --down && pnpm dev",
            "/app/migrate.js,--down /app/src/index.ts*",
        ),
        ("npm ci && tsc && node dist", server),
        ("node .", server),
        ("npx -y tsx watch --env-file=.env src/index.ts", server),
        ("bun run --hot src/index.ts", server),
        ("wrangler dev --port 1", server),
        ("cd /usr/src/app; node dist/index.js", server),
        ("cd /usr/src/app; node .", server),
    ] {
        assert_eq!(effect(script), expected, "{script}");
    }
}

#[test]
fn what_cannot_run_never_starts_the_server_in_its_place() {
    for (script, part) in [
        ("node worker.js", "worker.js is not a program"),
        ("node tools/migrate.js", "is not a program"),
        ("node /mounted/migrate.js", "is not a program"),
        (
            "node seed.js; npm start",
            "seed.js cannot run: it needs sockets",
        ),
        ("npm run push && npm start", "'drizzle-kit' cannot run"),
        ("npm run absent", "has no script 'absent'"),
        ("npm run again", "nested"),
        ("npm run build", "does not support 'npm run build'"),
        ("npm install left-pad; npm start", "does not support"),
        ("npm start --workspace=api", "does not support"),
        ("node --import ./tracing.js dist", "does not support"),
        ("touch .env; node -r dotenv/config dist", "does not support"),
        ("node -e 1", "does not support"),
        ("node", "needs other arguments"),
    ] {
        let effect = effect(script);
        assert!(
            effect.contains(part) && !effect.contains("index.ts"),
            "{script}: {effect}"
        );
    }
}

#[test]
fn a_step_without_effect_says_so() {
    for (build, script, part) in [
        ("tsc && tsc-alias", "npm run build; node /app", None),
        (
            "tsc && node gen.js",
            "npm run build 2>/dev/null; node /app",
            Some("'build' does not run"),
        ),
        (
            "tsc",
            "node -r dotenv/config /app",
            Some(".env is not in the image"),
        ),
    ] {
        let mut package = package();
        package.scripts.insert("build".to_owned(), build.to_owned());
        let fake = Fake {
            package: Some(package),
            ..Fake::default()
        };

        let (_, fake) = run_in(fake, &["sh", "-c", script]);
        let errors = fake.errors;
        assert_eq!(fake.programs.len(), 1);
        assert!(
            part.map_or(errors.is_empty(), |it| errors.contains(it)),
            "{errors}"
        );
    }
}

#[test]
fn a_package_survives_its_image_and_options_go_to_its_main_module() {
    let process = Process {
        command: vec!["node".to_owned()],
        package: Some(package()),
        ..Process::default()
    };
    let text = String::from_utf8(process.encode()).unwrap();
    assert_eq!(Process::decode(&text), process);
    assert_eq!(process.args(None, &["-v".to_owned()]), ["node", "-v"]);
}

#[test]
fn scripts_run_in_turn_and_with_the_variables_of_a_file() {
    let file = |text: &str| format!("printf '{text}' > .env;");
    let saved = file(r#"\357\273\277# A comment\r\nexport NODE_ENV = "a #b" # c\r\n\r\nB=\r\n"#);
    for (script, expected) in [
        ("run-s migrate dev", "/app/migrate.js /app/src/index.ts*"),
        ("dotenv -e .env.local -- node migrate", "/app/migrate.js*"),
        (
            &format!("{saved} env-cmd node migrate"),
            "/app/migrate.js*a #b",
        ),
        (
            &format!("{saved} NODE_ENV=own env-cmd node migrate"),
            "/app/migrate.js*a #b",
        ),
        (
            &format!("{saved} NODE_ENV=own dotenv node migrate"),
            "/app/migrate.js*own",
        ),
    ] {
        assert_eq!(effect(script), expected, "{script}");
    }

    for line in ["A=$B", "A=b#c", "A=\"b", "A", "A=b\\\\n"] {
        let refusal = effect(&format!("{} dotenv node migrate", file(line)));
        assert!(refusal.contains("line 1 of .env"), "{line}: {refusal}");
    }
    for script in [
        "npm-run-all -p dev migrate",
        "run-s 'db:*'",
        "env-cmd -e a node migrate",
    ] {
        assert!(!effect(script).contains("/app/"), "{script}");
    }
}

#[test]
fn an_image_with_sources_passes_options_and_any_module_on() {
    let package = Package {
        modules: pairs(&[
            ("knex", "/app/node_modules/knex/cli.js"),
            ("nodemon", "/app/node_modules/nodemon/bin.js"),
            ("nuxt", "/app/node_modules/nuxt/bin.js"),
            ("nuxt start", "/app/server.mjs"),
        ]),
        problems: pairs(&[("nuxt", "it needs other processes")]),
        has_sources: true,
        ..package()
    };
    for (script, expected) in [
        ("node any/file -r x", "/app/any/file,-r,x*"),
        ("npm run migrate", "--require,dotenv/config,/app/migrate*"),
        (
            "node --import=tsx --env-file /mounted/migrate.js a",
            "--env-file,/mounted/migrate.js,/app/a*",
        ),
        ("node -e code argument", "--eval,code,argument*"),
        (
            "npx knex migrate:latest",
            "/app/node_modules/knex/cli.js,migrate:latest*",
        ),
        (
            "./node_modules/.bin/knex seed:run",
            "/app/node_modules/knex/cli.js,seed:run*",
        ),
        ("pm2 start a.json --no-daemon", "--pm2,env,/app/a.json*"),
        (
            "pm2-runtime a.config.js --env b",
            "--pm2,env_b,/app/a.config.js*",
        ),
        ("nuxt start x", "/app/server.mjs,x*"),
        ("nodemon", "/app/src/index.ts*"),
    ] {
        assert_eq!(effect_in(package.clone(), script), expected, "{script}");
    }

    for script in [
        "vite",
        "nuxt dev",
        "node --loader own.js a",
        "pm2 start ecosystem.config.js",
    ] {
        assert!(
            !effect_in(package.clone(), script).contains('*'),
            "{script}"
        );
    }
}

#[test]
fn nodemon_follows_its_settings() {
    let package = Package {
        has_sources: true,
        ..package()
    };
    let effect = |file: &str, json: &str, command: &str| {
        effect_in(
            package.clone(),
            &format!("printf '{json}' > {file}; {command}"),
        )
    };

    for (json, command, expected) in [
        (
            r#"\357\273\277{"watch": ["src"]}\r\n"#,
            "nodemon a",
            "/app/a*",
        ),
        ("", "nodemon a", "/app/a*"),
        (
            r#"{"exec": "node a && tsx b"}"#,
            "nodemon",
            "/app/a /app/b*",
        ),
        (
            r#"{"exec": "node a"}"#,
            "nodemon -x node 'b c'",
            "/app/b c*",
        ),
        (
            r#"{"script": "a", "args": [1], "nodeArgs": ["-r", "b"]}"#,
            "nodemon",
            "--require,b,/app/a,1*",
        ),
        (
            r#"{"execMap": {"ts": "node -r b"}}"#,
            "nodemon a.ts",
            "--require,b,/app/a.ts*",
        ),
        (
            r#"{"env": {"NODE_ENV": "dev"}}"#,
            "nodemon --inspect",
            "/app/src/index.ts*dev",
        ),
        (
            r#"{"env": {"NODE_ENV": "dev"}}"#,
            "NODE_ENV=own nodemon a",
            "/app/a*own",
        ),
    ] {
        assert_eq!(effect("nodemon.json", json, command), expected, "{json}");
    }

    let json = r#"{"exec": "node a", "nodemonConfig": {"exec": "node b"}}"#;
    assert_eq!(effect("own", json, "nodemon --config own"), "/app/a*");
    assert_eq!(effect("package.json", json, "nodemon"), "/app/b*");
    let json = r#"{"events": {"restart": "clear"}}"#;
    assert_eq!(effect("nodemon.json", json, "nodemon a"), "/app/a*");

    for (json, command, problem) in [
        ("{", "nodemon a", "cannot read nodemon.json: EOF"),
        ("[]", "nodemon --config absent a", "cannot read absent"),
        (r#"{"cwd": "b"}"#, "nodemon a", "'cwd' of nodemon"),
        (r#"{"events": {"start": "b"}}"#, "nodemon a", "'events' of"),
    ] {
        let refusal = effect("nodemon.json", json, command);
        assert!(refusal.contains(problem), "{refusal}");
    }
}
