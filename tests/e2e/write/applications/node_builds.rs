//! What the build of a Node.js application runs, with which variables, and what it refuses.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};

fn project(manifest: &str) -> Option<Shop> {
    let mut shop = Shop::empty(Site::start(1)?);
    shop.variables.push(("OF_SHELL", "leaked".to_owned()));
    shop.write("package.json", manifest);
    shop.write("server.js", "console.log(process.env.NODE_ENV);");
    Some(shop)
}

/// The script `build` fails, so that no interpreter is compiled.
#[test]
fn a_step_runs_the_install_scripts_of_its_project_with_the_variables_of_its_build() {
    let manifest = r#"{"scripts": {"start": "node server.js", "postinstall": "echo patched > note",
        "build": "echo got $(cat note) $ENVIRONMENT $GIT_SHA [$OF_SHELL] [$BASH_ENV] $(npm config get registry); false"}}"#;
    let Some(shop) = project(manifest) else {
        return;
    };
    shop.write("server.js", "require('http').createServer();");

    let printed = shop.refused("build --build-arg GIT_SHA=1a -t app .");
    assert_contains(&printed, "got patched 1a [leaked] []");
    assert_contains(&printed, "'npm run build' has failed");
    assert!(!printed.contains("'skip'"), "{printed}");

    shop.write(
        "Dockerfile",
        "FROM node\nWORKDIR /app\nCOPY . .\nRUN npm install\nARG GIT_SHA\n\
         ENV ENVIRONMENT=live BASH_ENV=/x NPM_CONFIG_REGISTRY=http://own.invalid/\nRUN npm run build",
    );
    let printed = shop.refused("build --build-arg GIT_SHA=1a -t app .");
    assert_contains(&printed, "got patched live 1a [] [] http://own.invalid/");
    assert_contains(&printed, "does not receive BASH_ENV");

    shop.replace("Dockerfile", "npm install", "npm install --ignore-scripts");
    assert_contains(&shop.refused("build -t app ."), "got live []");

    shop.write(
        "lib/a/package.json",
        r#"{"name": "a", "scripts": {"postinstall": "echo member > ../../note"}}"#,
    );
    shop.replace("package.json", "echo patched > note", "true");
    shop.replace(
        "package.json",
        r#""scripts""#,
        r#""workspaces": ["lib/*"], "scripts""#,
    );
    shop.replace("Dockerfile", " --ignore-scripts", "");
    assert_contains(&shop.refused("build -t app ."), "got member live");
    shop.replace("Dockerfile", "npm install", "yarn install");
    assert_contains(
        &shop.refused("build -t app ."),
        "of lib/a would not run with Yarn",
    );
}

#[test]
fn the_check_names_what_a_build_or_a_task_would_refuse() {
    let manifest = r#"{"scripts": {"start": "node server.js"}}"#;
    let Some(shop) = project(manifest) else {
        return;
    };
    shop.write("compose.yml", "services: {web: {build: .}}");
    shop.ok("compose check");

    let lock = r#"{"packages": {"": {"dependencies": {"sharp": "1", "bcrypt": "1"}},
        "node_modules/bcrypt": {"dependencies": {"node-gyp-build": "1"}},
        "node_modules/sharp": {"optionalDependencies": {"@img/sharp-linux-x64": "1"}}}}"#;
    for (file, content, message) in [
        ("composer.json", "{}", "a project in PHP"),
        ("bun.lock", "{}", "cannot install the versions of bun.lock"),
        ("package-lock.json", lock, "add 'addon:sharp' to 'skip'"),
        (
            "Dockerfile",
            "FROM node\nCOPY . .\nCMD pm2-runtime server.js --cron '0 0 * * *'",
            "add 'pm2:--cron' to 'skip'",
        ),
    ] {
        shop.write(file, content);
        let printed = shop.refused("compose check");
        assert_contains(&printed, message);
        assert!(!printed.contains("bcrypt"), "{printed}");
        if file != "Dockerfile" {
            shop.shell(&format!("rm {file}"));
        }
    }
    shop.write(
        "compose.yml",
        "services: {web: {build: ., x-minicloud: {skip: ['pm2:--cron']}}}",
    );
    shop.ok("compose check");

    shop.shell("rm Dockerfile package.json");
    shop.write("go.mod", "module shop\ngo 1.26");
    shop.write(
        "main.go",
        "package main\nimport _ \"github.com/mattn/go-sqlite3\"\nfunc main() {}",
    );
    assert_contains(&shop.refused("compose check"), "needs cgo");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_server_behind_two_scripts_runs_in_production_and_an_addon_stops_its_build() {
    let manifest = r#"{"scripts": {"start": "npm run serve", "serve": "node server/server.js",
        "build": "mkdir -p dist && echo page > dist/index.html"}}"#;
    let Some(shop) = project(manifest) else {
        return;
    };
    shop.write(
        "server/server.js",
        "require('http').createServer(); console.log('in', process.env.NODE_ENV);",
    );
    shop.ok("build -t app .");
    assert_contains(&shop.ok("run --rm app"), "in production");

    shop.replace(
        "package.json",
        r#""scripts""#,
        r#""dependencies": {"sharp": "0.34.4"}, "scripts""#,
    );
    shop.replace("server/server.js", "console", "require('sharp'); console");
    assert_contains(
        &shop.refused("build -t app ."),
        "sharp needs a native addon",
    );
    shop.ok("build --skip addon:sharp -t app .");
}
