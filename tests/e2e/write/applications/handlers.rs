//! Applications with a fetch handler: who gets their files, and what they do with locales and time zones.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::{wait_for, wait_until};

const MANIFEST: &str = r#"{"type": "module", "scripts": {"postinstall": "echo patched > public/note.txt"},
    "dependencies": {"hono": "4.13.28", "@hono/node-server": "2.1.13"}}"#;
const APPLICATION: &str = "import { Hono } from 'hono';
    import { basicAuth } from 'hono/basic-auth';
    const app = new Hono();
    app.use('/private/*', basicAuth({ username: 'a', password: 'b' }));
    app.use('/hidden/*', (c, next) => c.req.query('key') ? next() : c.notFound());
    app.get('/price', (c) => c.text((1234.5).toLocaleString(c.req.query('in'))));";

fn project(ending: &str) -> Option<Shop> {
    let shop = Shop::empty(Site::start(1)?);
    shop.write("package.json", MANIFEST);
    shop.write("index.js", format!("{APPLICATION}\n{ending}"));
    shop.write("public/private/report.csv", "secret");
    shop.write("public/hidden/plan.txt", "secret");
    shop.write(
        "compose.yml",
        "services: {web: {build: ., ports: ['8000:80']}}",
    );
    Some(shop)
}

fn get(shop: &Shop, path: &str) -> (u16, String) {
    wait_for("it answers", || shop.site.cluster.nodes[0].http(8000, path))
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_login_comes_before_the_public_files_and_other_locales_throw() {
    let Some(shop) = project("export default app;") else {
        return;
    };
    shop.ok("compose up -d");
    assert_eq!(get(&shop, "/private/report.csv").0, 401);
    assert_eq!(get(&shop, "/private%2Freport.csv").0, 404);
    assert_eq!(get(&shop, "/%70rivate/report.csv").0, 401);
    assert_eq!(get(&shop, "/note%2Etxt").0, 308);
    assert_eq!(get(&shop, "/hidden/plan.txt").0, 404);
    assert_eq!(get(&shop, "/hidden/plan.txt?key=1").1, "secret");
    assert_eq!(get(&shop, "/note.txt"), (200, "patched\n".to_owned()));
    assert_eq!(get(&shop, "/price"), (200, "1,234.5".to_owned()));
    assert_eq!(get(&shop, "/price?in=de").0, 500);

    shop.replace(
        "compose.yml",
        "ports",
        "environment: {TZ: Europe/Berlin}, ports",
    );
    assert_contains(&shop.refused("compose check"), "does not support TZ");
    shop.ok("build -t app .");
    assert_contains(
        &shop.refused("run --rm -e TZ=Asia/Tokyo app"),
        "does not support TZ",
    );

    shop.replace("index.js", "default app", "default { fetch: app.fetch }");
    shop.ok("build -t app .");
    assert_contains(&shop.refused("run --rm app"), "'fetch:public'");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn an_application_that_calls_serve_gets_all_requests_and_its_locales() {
    let ending = "import { serve } from '@hono/node-server';
        const server = serve({ fetch: app.fetch, port: 80 });
        process.on('SIGTERM', () => server.close(() => process.exit(3)));
        process.on('exit', (code) => console.log('saved with', code));";
    let Some(shop) = project(ending) else { return };
    shop.replace("index.js", "c.req.query('in')", "");
    shop.ok("compose up -d");
    assert_eq!(get(&shop, "/private/report.csv").0, 401);
    assert_eq!(get(&shop, "/note.txt").0, 404);
    shop.ok("service update --force shop_web");
    wait_until("it saves", || {
        shop.ok("service logs shop_web").contains("saved with 3")
    });

    shop.replace("index.js", "toLocaleString()", "toLocaleString('de-DE')");
    shop.ok("compose up -d --build");
    assert_eq!(get(&shop, "/price"), (200, "1.234,5".to_owned()));
}
