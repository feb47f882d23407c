//! Node.js applications, with the project in `tests/e2e/frameworks/node`.
use super::Shop;
use crate::connect::routes::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::programs::installed;
use crate::support::wait_until;

pub(super) fn project() -> Option<Shop> {
    Some(Shop::copy_of(Site::start(1)?, "tests/e2e/frameworks/node"))
}

/// Returns the exit code and the output of a command in the image `app`.
fn run(shop: &Shop, command: &str) -> (Option<i32>, String) {
    let output = shop
        .command(&format!("run --rm app {command}"))
        .output()
        .unwrap();
    (
        output.status.code(),
        String::from_utf8_lossy(&output.stdout).into_owned(),
    )
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn scripts_print_what_node_prints() {
    let Some(shop) = project() else { return };
    let module = wat::parse_str(shop.shell("cat lib/calls.wat")).unwrap();
    shop.write("lib/calls.wasm", module);
    shop.ok("build -t app .");

    let scripts = shop.shell("ls same");
    assert!(scripts.lines().count() > 5, "{scripts}");
    for script in scripts.lines() {
        let (code, printed) = run(&shop, &format!("node same/{script}"));
        let own = printed.lines().filter(|line| !line.contains("--egress"));
        let expected = shop.shell(&format!("node same/{script}"));
        assert_eq!(
            Vec::from_iter(own).join("\n").trim(),
            expected.trim(),
            "{script}"
        );
        assert_eq!(code, Some(0), "{script}");
    }

    let thai = "run --rm app node -e 'new Date().toLocaleDateString(\"th-TH\")'";
    assert_contains(&shop.refused(thai), "lacks the calendar");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn programs_end_as_in_node_and_name_what_is_missing() {
    let Some(shop) = project() else { return };
    shop.write("stuck.mjs", "await new Promise(() => {});");
    shop.write("say.js", "console.log(process.env.MODE, process.argv[2]);");
    shop.write(
        "pm2.config.js",
        "exports.apps = [{ script: 'say.js', args: `'a b'`, env: { MODE: 1 }, env_live: { MODE: 'live' } }];",
    );
    shop.write(
        "computed.config.js",
        "exports.apps = [{ script: 'say.js', ['cron' + '_restart']: '0 0 * * *' }];",
    );
    shop.write(
        "pm2.json",
        "// A comment\n{ script: 'say.js', args: ['c'], }",
    );
    shop.ok("build -t app .");

    for (command, code, text) in [
        ("node -e 'process.exitCode = 3'", 3, ""),
        (
            "node -e '(async () => JSON.parse(`{`))()'",
            1,
            "SyntaxError",
        ),
        (
            "node -e 'const fs = require(`fs`), b = Buffer.alloc(72 << 20), fd = fs.openSync(`big`, `w+`); \
             fs.writeSync(fd, `x`, b.length); console.log(fs.readSync(fd, b, 0, b.length, 0))'",
            0,
            "75497472",
        ),
        ("node -r ./lib/names.cjs -e 0", 0, "names runs"),
        (
            "sh -c 'echo in | node -e \"process.stdin.pipe(process.stdout)\"'",
            0,
            "in\n",
        ),
        (
            "sh -c 'echo in | node -e \"fs = require(process.argv[1]); fs.appendFileSync(process.argv[3], fs.readFileSync(process.argv[2]))\" fs /dev/stdin /dev/stdout'",
            0,
            "in\n",
        ),
        ("tsx lib/typed.ts", 1, "/app/lib/typed.ts:9:"),
        ("node stuck.mjs", 13, "nothing can settle"),
        ("node absent.js", 1, "Cannot find module '/app/absent.js'"),
        (
            "node -e 'require(`child_process`).execSync(`ls`)'",
            1,
            "child_process.execSync is not available",
        ),
        (
            "node -e '(1000).toLocaleString(`ja`)'",
            1,
            "lacks the locale ja",
        ),
        (
            "env LANG=de_DE.UTF-8 node -e 'console.log((1e3).toLocaleString())'",
            0,
            "1.000",
        ),
        (
            "node -e '`ö`.localeCompare(`z`, `sv`)'",
            1,
            "in the order of 'sv'",
        ),
        (
            "node -e 'require(`fs`).statSync(`.`).birthtime'",
            1,
            "birthtime of a file",
        ),
        ("env TZ=Europe/Bonn node -e 0", 1, "unknown time zone"),
        (
            "env TZ=Europe/Berlin node -e 'const { DatabaseSync } = require(`node:sqlite`); \
             console.log(new DatabaseSync(`:memory:`).prepare(`SELECT datetime(0, ?, ?) AS t`).get(`unixepoch`, `localtime`).t)'",
            0,
            "1970-01-01 01:00:00",
        ),
        (
            "node --max-http-header-size=99 -e 'console.log(require(`http`).maxHeaderSize)'",
            0,
            "99",
        ),
        (
            "pm2-runtime computed.config.js",
            1,
            "add 'pm2:cron_restart' to 'skip'",
        ),
        (
            "env MINICLOUD_SKIP=pm2:cron_restart pm2-runtime computed.config.js",
            0,
            "undefined",
        ),
        ("pm2-runtime pm2.config.js --env live", 0, "live a b"),
        ("pm2-runtime pm2.config.js --env test", 0, "lack env_test"),
        ("pm2-runtime start pm2.json", 0, "undefined c"),
        ("pm2 start pm2.config.js", 127, "does not support"),
    ] {
        let (exit, printed) = run(&shop, command);
        assert_eq!(exit, Some(code), "{command}: {printed}");
        assert_contains(&printed, text);
    }
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn files_have_their_modes_and_a_full_disk_its_code() {
    let Some(shop) = project() else { return };
    shop.write(
        "modes.js",
        "const fs = require('fs');
         process.chdir(process.argv[2]);
         fs.writeFileSync('key', '', { mode: 0o600 });
         fs.writeFileSync('plain', '');
         fs.writeFileSync('plain', '', { mode: 0o600 });
         fs.mkdirSync('a/b', { recursive: true, mode: 0o700 });
         fs.appendFileSync('script', '');
         fs.chmodSync('script', '750');
         fs.copyFileSync('key', 'copy');
         fs.cpSync('a', 'again', { recursive: true });
         console.log(process.umask(), ['key', 'a', 'script'].map((it) => fs.statSync(it).mode));
         fs.createWriteStream('stream', { mode: 0o640 }).end(() => (process.umask(0o077), fs.writeFileSync('masked', '')));",
    );
    shop.ok("build -t app .");

    let native = shop.shell("umask 027; mkdir ../native ../task; node modes.js ../native");
    let mounted = crate::support::quote(format!(
        "type=bind,source={},target=/out",
        shop.folder.with_file_name("task").display()
    ));
    let own = shop.ok(&format!(
        "run --rm --mount {mounted} app sh -c 'umask 027; node modes.js /out'"
    ));
    assert_eq!(own.trim(), native.trim());
    let modes = |folder: &str| shop.shell(&format!("cd ../{folder}; stat -c '%n %a' * a/b"));
    assert_eq!(modes("task"), modes("native"));

    let small = "--mount type=tmpfs,target=/small,tmpfs-size=1m";
    let write = "require(`fs`).writeFileSync(`/small/a`, Buffer.alloc(2e6), { mode: 0o600 })";
    let printed = shop.refused(&format!("run --rm {small} app node -e '{write}'"));
    assert_contains(&printed, "ENOSPC");
}

/// This is the quick test of the subject. With an empty cache, it takes a minute to compile the interpreter.
#[test]
fn a_dockerfile_with_stages_and_packages_is_followed() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    let manifest = r#"{"scripts": {"build": "make-page"}, "dependencies": {"shout": "file:shout.tgz"},
        "devDependencies": {"tool": "file:tool.tgz"}}"#;
    shop.write("package.json", manifest);
    shop.write(
        "shout/package/package.json",
        r#"{"name": "shout", "version": "1.0.0"}"#,
    );
    shop.write(
        "shout/package/index.js",
        "module.exports = require('./' + 'up' + 'per');",
    );
    shop.write(
        "shout/package/upper.js",
        "module.exports = (text) => text.toUpperCase();",
    );
    shop.write(
        "tool/package/package.json",
        r#"{"name": "tool", "version": "1.0.0", "bin": {"make-page": "bin.js"}}"#,
    );
    shop.write(
        "tool/package/bin.js",
        "#!/usr/bin/env node\nrequire('fs').writeFileSync('page.txt', 'built');",
    );
    shop.shell("for name in shout tool; do tar -czf $name.tgz -C $name package; rm -r $name; done");
    shop.write(
        "main.js",
        "console.log(require('shout')(require('fs').readFileSync('page.txt', 'utf8')), __dirname);",
    );
    shop.write(
        "Dockerfile",
        "FROM node:22 AS packages\nWORKDIR /srv/app\nCOPY package.json *.tgz ./\nRUN npm install\n\
         FROM node:22\nWORKDIR /srv/app\nCOPY --from=packages /srv/app/node_modules node_modules\nCOPY . .\n\
         RUN npm run build\nCMD node main",
    );

    shop.write(".npmrc", "//registry.example.com/:_authToken=secret");
    shop.ok("build -t app .");
    assert_contains(&run(&shop, "").1, "BUILT /srv/app");
    assert_contains(&run(&shop, "cat .npmrc").1, "o such file");
    assert_contains(
        &run(&shop, "node -e 'require(`tool`)'").1,
        "move it to \"dependencies\"",
    );

    shop.write(
        "main.js",
        "require('./fast.node'); require('child_process');",
    );
    assert_contains(
        &shop.refused("build -t app ."),
        "/srv/app/main.js needs a native addon",
    );
    shop.replace("Dockerfile", "node main", "node dist/main");
    assert_contains(
        &shop.refused("build -t app ."),
        "/srv/app/dist/main, which is not in the image",
    );
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn typescript_has_the_paths_and_decorators_of_its_settings() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    shop.write(
        "package.json",
        r#"{"scripts": {"start": "node -r ts-node/register -r tsconfig-paths/register src/main.ts"},
            "devDependencies": {"typescript": "5.9.3"}}"#,
    );
    shop.write(
        "base.json",
        r#"{"compilerOptions": {"experimentalDecorators": true, "emitDecoratorMetadata": true, "target": "es2022"}}"#,
    );
    shop.write(
        "tsconfig.json",
        r#"{"extends": "./base.json", "compilerOptions": {"paths": {"@/*": ["./src/*"]}}, /* a comment */
            "ts-node": {"files": true, "require": ["tsconfig-paths/register", "./setup"]}}"#,
    );
    shop.write("src/parts/store.ts", "export class Store {}");
    shop.write(
        "src/main.ts",
        "import { Store } from '@/parts/store';
         Object.assign(Reflect, { metadata: (key: string, types: any) => () => console.log(key, types[0].name) });
         const Service = (_: unknown) => {};
         @Service
         class Shop { constructor(readonly store: Store) {} }",
    );

    assert_contains(&shop.ok("build -t app ."), "has no effect: require ./setup");
    assert_contains(&run(&shop, "").1, "design:paramtypes Store");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_server_is_updated_under_load_and_wakes() {
    let Some(shop) = project() else { return };
    shop.write(
        "compose.yml",
        "services: {web: {build: ., x-routes: [shop.localhost], environment: {VERSION: one}, \
         deploy: {update_config: {order: start-first}}}}",
    );
    for name in ["a", "key", "mine"] {
        shop.write(&format!(".output/public/_nuxt/{name}.js"), "");
    }
    shop.ok("compose up -d");
    shop.site.serving(&["shop.localhost"]);
    let visitor = shop.site.visitor(0, HTTPS_PORT);
    assert_eq!(visitor.get("shop.localhost/a"), "/a of one");

    // The node repeats only the assets that a framework has built, and that are the same for all visitors.
    for (request, count) in [
        ("a.js", 1),
        ("a.js", 1),
        ("mine.js", 2),
        ("mine.js", 3),
        ("upload.png", 4),
        ("upload.png", 5),
        ("key.js -H x-api-key:1", 6),
        ("key.js", 7),
    ] {
        let answer = visitor.get(&format!("shop.localhost/_nuxt/{request}"));
        assert_eq!(answer, format!("asset {count}"), "{request}");
    }

    shop.under_load(|| drop(shop.ok("service update --env-add VERSION=two shop_web")));
    shop.ok("service update --idle-timeout 1s shop_web");
    wait_until("the task sleeps", || {
        shop.ok("service ps shop_web").contains("Sleeping")
    });
    assert_eq!(visitor.get("shop.localhost/b"), "/b of two");

    assert!(!shop.ok("service logs shop_web").contains("asleep"));
    visitor.get("shop.localhost/later");
    wait_until("the report of the timer", || {
        let log = shop.ok("service logs shop_web");
        log.contains("falls asleep with timers left")
    });
    wait_until("the explanation", || {
        let why = shop.command("why shop_web").output().unwrap();
        String::from_utf8_lossy(&why.stdout).contains("fell asleep with timers left")
    });
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_saturated_server_closes_its_connections() {
    let Some(shop) = project().filter(|_| installed(&["wrk"])) else {
        return;
    };
    shop.write(
        "server.js",
        "let [open, most] = [0, 0];
         const server = require('http').createServer((_, response) => {
           for (let round = 0; round < 30000; round++);
           response.end(`${most}`);
         });
         server.on('connection', (socket) => (most = Math.max(most, ++open), socket.on('close', () => open--)));
         server.listen(80);",
    );
    shop.write(
        "compose.yml",
        "services: {web: {build: ., ports: ['8000:80']}}",
    );
    shop.ok("compose up -d");

    let node = &shop.site.cluster.nodes[0];
    shop.shell(&format!(
        "wrk -t1 -c64 -d5s -H 'Connection: close' http://{}:8000/",
        node.ip
    ));
    let most: u32 = node.http(8000, "/").unwrap().1.parse().unwrap();
    assert!((1..=128).contains(&most), "{most} open connections");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_redirection_gets_the_output_while_the_program_runs_and_at_its_stop() {
    let Some(shop) = project() else { return };
    shop.write(
        "writer.js",
        "process.on('SIGTERM', () => (console.error('last'), process.exit()));
         for (let count = 0; count < 20; count++) console.log('x'.repeat(2 ** 20 - 1));
         require('http').createServer().listen(80);",
    );
    shop.write(
        "compose.yml",
        "services: {web: {build: ., command: sh -c 'node writer.js >> /out/log 2>&1', volumes: ['./out:/out']}}",
    );
    shop.ok("compose up -d");
    let length = || {
        shop.folder
            .join("out/log")
            .metadata()
            .map_or(0, |it| it.len())
    };
    wait_until("the output", || length() == 20 << 20);
    shop.ok("compose stop");
    assert_eq!(shop.shell("tail -n 1 out/log").trim(), "last");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn after_down_a_volume_without_a_name_has_the_files_of_the_new_build() {
    let Some(shop) = project() else { return };
    shop.write(
        "Dockerfile",
        "FROM node:22\nWORKDIR /app\nCOPY . .\nCMD [\"node\", \"server.js\"]",
    );
    shop.write(
        "compose.yml",
        "services: {web: {build: ., volumes: [/app/pages, 'data:/data']}}\nvolumes: {data: {}}",
    );
    for (version, expected) in [("one", "one\none"), ("two", "two\none\ntwo")] {
        shop.write("pages/version", format!("{version}\n"));
        shop.ok("compose up -d --build");
        let volumes = shop.ok("volume ls -q");
        shop.ok("compose run --rm web rm pages/version");
        assert_eq!(shop.ok("volume ls -q"), volumes);

        let script = "cat pages/version >> /data/all; cat pages/version /data/all";
        assert_eq!(
            shop.ok(&format!("compose exec web sh -c '{script}'"))
                .trim(),
            expected
        );
        shop.ok("compose down");
    }
}
