//! One JavaScript image as script, worker and server, with the project in `tests/e2e/frameworks/scripts`.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::wait_until;

fn project() -> Option<Shop> {
    Some(Shop::copy_of(
        Site::start(1)?,
        "tests/e2e/frameworks/scripts",
    ))
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn programs_end_as_in_node() {
    let Some(shop) = project() else { return };
    shop.write("node_modules/shout/package.json", "{}");
    shop.write(
        "node_modules/shout/index.js",
        "module.exports = (text) =>\n  text.toUpperCase();",
    );
    shop.write(
        "shout.js",
        "import shout from 'shout';\nconsole.log(shout(process.argv[2]));",
    );
    shop.write("node_modules/careless/package.json", "{}");
    shop.write(
        "node_modules/careless/index.js",
        "exports.parse = () => { (async () => JSON.parse('{'))(); };\nexports.send = () => { fetch('http://nowhere/'); };",
    );
    shop.write(
        "careless.js",
        "import careless from 'careless';\ncareless[process.argv[2]]();",
    );
    let built = shop.ok("build -t app .");
    assert_contains(
        &built,
        "Adding the programs src/migrate.ts, careless.js, shout.js, worker.js",
    );
    assert_contains(&built, "Adding the files entry.sh");
    assert_contains(&built, "scripts of package.json: build, migrate, start");

    for (command, code, text) in [
        ("npm run migrate -- a b", 0, "migrated a,b\n"),
        ("sh -c 'BROKEN=1 npm start'", 1, "src/migrate.ts:4"),
        ("node scripts/endings.cjs idle", 0, "late\nexit 0\n"),
        ("node scripts/endings.cjs code", 3, ""),
        ("node scripts/endings.cjs exit", 4, ""),
        (
            "node scripts/endings.cjs timer",
            1,
            "scripts/endings.cjs:10",
        ),
        ("node scripts/endings.cjs forgotten", 1, "endings.cjs:11"),
        ("node scripts/endings.cjs handled", 0, "true\n"),
        ("node scripts/endings.cjs listener", 1, "SyntaxError"),
        ("node scripts/endings.cjs caught", 0, "caught\n"),
        ("node careless.js parse", 1, "SyntaxError"),
        ("node careless.js send", 1, "TypeError"),
        ("node scripts/stuck.js", 13, "nothing can settle"),
        ("node scripts/socket.js", 127, "needs node:net"),
        ("node absent.js", 127, "absent.js is not a program"),
        ("sh -c 'echo $(node shout.js hi)!'", 0, "HI!\n"),
        ("node shout.js", 1, "node_modules/shout/index.js:1"),
        ("node shout.js", 1, "(shout.js:2"),
    ] {
        let output = shop
            .command(&format!("run --rm app {command}"))
            .output()
            .unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(code), "{command}: {printed}");
        assert_contains(&printed, text);
    }
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn one_image_is_server_worker_and_command() {
    let Some(shop) = project() else { return };
    let node = &shop.site.cluster.nodes[0];
    shop.ok("compose up -d");
    let logs = |service: &str| shop.ok(&format!("service logs shop_{service}"));
    let page = node.http(8000, "/").unwrap();
    assert_eq!(logs("web").matches("migrated").count(), 1);
    wait_until("a job", || logs("worker").contains("/job since"));
    assert_contains(&logs("worker"), "migrated first");

    assert_contains(
        &shop.ok("compose exec web npm run migrate beside"),
        "migrated beside",
    );
    shop.ok("service update --force shop_worker");
    wait_until("SIGTERM", || {
        logs("worker").contains("finished the last job")
    });

    let update = "service update --update-order start-first --env-add BROKEN=1 shop_web";
    assert_contains(
        &shop.refused(update),
        "src/migrate.ts failed: Error: no such table",
    );
    shop.replace("compose.yml", "npm start", "sh -c 'psql && npm start'");
    assert_contains(
        &shop.refused("compose up -d"),
        "'psql' needs other arguments",
    );
    assert_eq!(node.http(8000, "/"), Some(page));
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_command_that_cannot_run_is_an_obstacle() {
    let Some(shop) = project() else { return };
    let service = |keys: &str| {
        shop.write(
            "compose.yml",
            format!("services: {{web: {{build: ., {keys}}}}}"),
        );
    };

    service("command: node scripts/socket.js");
    assert_contains(
        &shop.refused("compose check"),
        "scripts/socket.js:1 needs node:net",
    );
    shop.write("tools/start.sh", "npm start");
    service("command: sh tools/start.sh");
    assert_contains(&shop.refused("compose check"), "needs /app/tools/start.sh");
    service("command: nest start, ports: ['8000:3000']");
    assert_contains(&shop.refused("compose check"), "'nest' cannot run");
    service("command: sh -c 'npx prisma migrate deploy && npm start'");
    assert_contains(&shop.refused("compose check"), "prisma");
    service("command: nest start, entrypoint: ./entry.sh, ports: ['8000:80']");
    assert_contains(&shop.refused("compose up -d"), "'nest' cannot run");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn clients_get_no_file_that_only_commands_need() {
    let Some(shop) = project() else { return };
    shop.write("static/page.txt", "page");
    shop.write("migrations/1.sql", "private");
    shop.write(
        "src/index.ts",
        "import { serveStatic } from 'hono/bun';
         const serve = serveStatic({ root: './' });
         const missing = async () => new Response('', { status: 404 });
         export default { fetch: (raw) => serve({ req: { raw, path: new URL(raw.url).pathname } }, missing) };",
    );
    shop.write(
        "compose.yml",
        "services: {web: {build: ., ports: ['8000:80']}}",
    );
    assert_contains(
        &shop.ok("compose up -d"),
        "Adding the files migrations, entry.sh",
    );

    let status = |path| shop.site.cluster.nodes[0].http(8000, path).unwrap().0;
    assert_eq!(
        ["/static/page.txt", "/migrations/1.sql", "/entry.sh"].map(status),
        [200, 404, 404]
    );
}

#[test]
#[ignore = "installs the tools of the adapter; cargo xtask test --full runs it"]
fn a_site_has_no_programs() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    shop.write("package.json", "{}");
    shop.write("index.html", "page");
    shop.write(
        "compose.yml",
        "services: {web: {build: ., working_dir: /app}}",
    );
    assert_contains(&shop.refused("compose up -d"), "'compose:working_dir'");
}
