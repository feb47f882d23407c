//! The options and settings of `node`, npm, pm2 and supervisord.
use super::package::{effect_in, package};
use super::*;

fn with_sources() -> Package {
    Package {
        has_sources: true,
        ..package()
    }
}

fn programs(script: &str) -> Vec<Program> {
    let fake = Fake {
        package: Some(with_sources()),
        ..Fake::default()
    };
    let (_, fake) = run_in(
        fake,
        &["sh", "-c", &format!("mkdir /app; cd /app; {script}")],
    );
    assert_eq!(fake.refusals, [""; 0], "{script}");
    fake.programs
}

#[test]
fn an_option_is_passed_on_or_refused_by_its_name() {
    for (script, expected) in [
        (
            "NODE_OPTIONS='-r ./b --max_old_space_size=9' node a",
            "--require,./b,/app/a*",
        ),
        (
            "node --max-http-header-size=99 a",
            "--max-http-header-size,99,/app/a*",
        ),
        (
            "pm2-runtime start a -i max --name b --node-args '-r c' -- d",
            "--require,c,/app/a,d*",
        ),
        (
            "MINICLOUD_SKIP=pm2:--cron pm2-runtime a --cron '* * * * *'",
            "/app/a*",
        ),
    ] {
        assert_eq!(effect_in(with_sources(), script), expected, "{script}");
    }

    let file = |keys: &str| {
        format!(
            "echo 'exports.apps = [{{ /* port: 1, */ script: `a`, env: {{ A: 1 }}, {keys} }}]' > a.config.js; pm2-runtime a.config.js"
        )
    };
    assert_eq!(
        effect_in(with_sources(), &file("instances: 1, cron: false")),
        "--pm2,env,/app/a.config.js*"
    );
    for (script, name) in [
        (
            "node --experimental-permission a",
            "node:--experimental-permission",
        ),
        (
            "NODE_OPTIONS=--tls-min-v1.3 npm start",
            "node:--tls-min-v1.3",
        ),
        ("pm2-runtime a -i 4", "pm2:instances"),
        ("pm2 start a --no-daemon --new", "pm2:--new"),
        (&file(r#""cron_restart": "0 0 * * *""#), "pm2:cron_restart"),
    ] {
        let effect = effect_in(with_sources(), script);
        assert!(
            effect.ends_with(&format!("add '{name}' to 'skip'")),
            "{script}: {effect}"
        );
    }
}

#[test]
fn a_program_of_pm2_is_its_first_instance() {
    let [program, later] = &programs("pm2-runtime a --name shop; node b")[..] else {
        panic!("two programs must run");
    };
    assert_eq!(
        [&program.env["NODE_APP_INSTANCE"], &program.env["name"]],
        ["0", "shop"]
    );
    assert!(!later.env.contains_key("pm_id"));
}

#[test]
fn npm_runs_the_script_of_the_nearest_package() {
    let manifest =
        r#"{"name": "inner", "config": {"port": 1}, "scripts": {"migrate": "node own"}}"#;
    let started = programs(&format!(
        "mkdir -p server/db; echo '{manifest}' > server/package.json; cd server/db; npm run migrate"
    ));
    let variables = ["npm_package_name", "npm_package_config_port", "INIT_CWD"];
    assert_eq!(started[0].args, ["node", "/app/server/own"]);
    assert_eq!(
        variables.map(|it| &started[0].env[it]),
        ["inner", "1", "/app/server/db"]
    );

    let script = "mkdir a; cd a; echo { > package.json; npm start";
    assert!(effect_in(with_sources(), script).starts_with("cannot read /app/a/package.json"));
}

#[test]
fn supervisord_asks_for_restarts_and_refuses_what_it_lacks() {
    let script = |lines: &str| {
        format!(
            "printf '[supervisord]\\n[program:a]\\ncommand=node a\\n{lines}' > s; supervisord -c s"
        )
    };
    for (lines, expected) in [
        ("", Some("0")),
        ("exitcodes=0,2", Some("0,2")),
        ("autorestart=true", Some("")),
        ("autorestart=false", None),
    ] {
        let codes = programs(&script(lines))[0]
            .env
            .get("MINICLOUD_RESTART_UNLESS")
            .cloned();
        assert_eq!(codes.as_deref(), expected, "{lines}");
    }

    for (lines, key) in [
        ("stopsignal=QUIT", "stopsignal"),
        ("numprocs=2", "numprocs"),
        ("new=1", "new"),
        ("[eventlistener:b]", "eventlistener"),
    ] {
        let name = format!("supervisord:{key}");
        assert!(
            effect_in(with_sources(), &script(lines)).contains(&name),
            "{lines}"
        );
        assert_eq!(
            programs(&format!("MINICLOUD_SKIP={name}; {}", script(lines))).len(),
            1
        );
    }
}
