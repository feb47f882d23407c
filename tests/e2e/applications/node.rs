//! Node.js applications, with the project in `tests/e2e/frameworks/node`.
use std::process::Command;

use super::Shop;
use crate::routes::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::programs::{Background, installed};
use crate::support::wait_until;

fn project() -> Option<Shop> {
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
            0,
            "lacks the locale ja",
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
    shop.ok("compose up -d");
    shop.site.serving(&["shop.localhost"]);
    let visitor = shop.site.visitor(0, HTTPS_PORT);
    assert_eq!(visitor.get("shop.localhost/a"), "/a of one");

    // The node repeats only the assets that are the same for all visitors.
    for (name, count) in [("a", 1), ("a", 1), ("mine", 2), ("mine", 3)] {
        let answer = visitor.get(&format!("shop.localhost/assets/{name}.js"));
        assert_eq!(answer, format!("asset {count}"));
    }

    shop.under_load(|| drop(shop.ok("service update --env-add VERSION=two shop_web")));
    shop.ok("service update --idle-timeout 1s shop_web");
    wait_until("the task sleeps", || {
        shop.ok("service ps shop_web").contains("Sleeping")
    });
    assert_eq!(visitor.get("shop.localhost/b"), "/b of two");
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

/// Starts the `server` of a script outside the cluster, with the certificate `authority.txt`. Also returns its address and port.
fn outside_with_tls(shop: &Shop, script: &str) -> (Background, String, String) {
    let ip = shop.site.cluster.address(200).to_string();
    shop.shell(&format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout ../key.pem -out authority.txt -subj /CN=outside \
         -addext subjectAltName=IP:{ip} -addext basicConstraints=CA:FALSE"
    ));
    shop.write(
        "outside.js",
        format!(
            "const [key, cert] = ['../key.pem', 'authority.txt'].map((it) => require('fs').readFileSync(it));
             {script}
             server.listen(0, process.argv[2], () => console.log(`${{server.address().port}}`));"
        ),
    );

    let mut command = Command::new("node");
    command.args(["outside.js", &ip]).current_dir(&shop.folder);
    let server = Background::start(command);
    let port = server.next_line().unwrap();
    (server, ip, port)
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_client_checks_a_tls_server_and_accepts_its_abrupt_end() {
    let Some(shop) = project().filter(|_| installed(&["openssl"])) else {
        return;
    };
    let (_server, ip, port) = outside_with_tls(
        &shop,
        "const greet = (socket) => socket.on('error', () => {}).write('hello', () => socket.destroy());
         const server = require('tls').createServer({ key, cert }, greet);",
    );
    shop.write(
        "client.js",
        "const [host, port, file] = process.argv.slice(2);
         const socket = require('tls').connect({ host, port, ca: file && require('fs').readFileSync(file) });
         socket.on('data', (data) => console.log(`${data}`)).on('end', () => console.log('the end'));",
    );
    shop.ok("build -t app .");

    let client = format!("run --rm --egress {ip} app node client.js {ip} {port}");
    let printed = shop.ok(&format!("{client} authority.txt"));
    assert_contains(&printed, "hello\nthe end");
    assert_contains(&shop.refused(&client), "UNABLE_TO_VERIFY_LEAF_SIGNATURE");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn fetch_checks_a_tls_server_and_keeps_its_connection() {
    let Some(shop) = project().filter(|_| installed(&["openssl"])) else {
        return;
    };
    let (_server, ip, port) = outside_with_tls(
        &shop,
        "let connections = 0;
         const server = require('https').createServer({ key, cert }, (request, response) => {
           response.setHeader('connections', connections);
           if (request.url === '/cut') response.write('half', () => response.destroy());
           else request.toArray().then((chunks) => response.end(Buffer.concat(chunks)));
         });
         server.on('secureConnection', () => connections++);",
    );
    shop.write(
        "client.mjs",
        "for (const bytes of [1, 3_000_000, 2]) {
           const response = await fetch(process.argv[2], { method: 'POST', body: 'x'.repeat(bytes) });
           console.log((await response.text()).length, 'on', response.headers.get('connections'));
         }
         const cut = await fetch(`${process.argv[2]}/cut`);
         console.log(await cut.text().catch((error) => error.message));",
    );
    shop.ok("build -t app .");

    let client = format!("--rm --egress {ip} app node client.mjs https://{ip}:{port}");
    let printed = shop.ok(&format!("run --egress-ca authority.txt {client}"));
    assert_contains(&printed, "1 on 1\n3000000 on 1\n2 on 1\nterminated");
    assert_contains(&shop.refused(&format!("run {client}")), "certificate");
}
