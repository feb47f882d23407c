//! Each template from `new` to a page in a browser, through the loss of a node and an update under load.
use fantoccini::Locator;

use super::Shop;
use crate::browser::Driver;
use crate::connect::routes::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::programs::{has_go, installed};
use crate::support::wait_until;

const NOTE: &str = "<b>tea</b> & crème";
const PYTHON_TEST: &str = "python3 -m venv .venv; .venv/bin/pip install -q -r requirements.txt httpx2; \
                           .venv/bin/python -m unittest discover tests";

#[test]
#[ignore = "compiles Rust for minutes; cargo xtask test --full runs it"]
fn axum() {
    check_application("axum", "src/page.rs", "cargo test");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn hono() {
    check_application("hono", "src/page.tsx", "npm test");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn express() {
    check_application("express", "views/index.ejs", "npm ci && npm test");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn sveltekit() {
    check_application("sveltekit", "src/routes/+page.svelte", "npm ci && npm test");
}

#[test]
#[ignore = "compiles net/http; cargo xtask test --full runs it"]
fn go() {
    if has_go() {
        check_application("go", "index.html", "go test ./...");
    }
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn django() {
    let test = "python3 -m venv .venv; .venv/bin/pip install -q -r requirements.txt; \
                DEBUG=1 .venv/bin/python manage.py test";
    check_application("django", "notes/templates/notes/index.html", test);
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn fastapi() {
    check_application("fastapi", "templates/index.html", PYTHON_TEST);
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn flask() {
    check_application("flask", "templates/index.html", PYTHON_TEST);
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn starlette() {
    check_application("starlette", "templates/index.html", PYTHON_TEST);
}

#[test]
#[ignore = "compiles Rust for minutes; cargo xtask test --full runs it"]
fn job() {
    let Some(site) = Site::start(3) else { return };
    site.ok("node update --availability drain node1");
    let shop = Shop::from_template(site, "job");
    shop.ok("deploy");
    assert_contains(&shop.ok("service logs --raw shop_job"), "0 kept");

    // The next run finds the note of the first one.
    kill_node_of_database(&shop);
    shop.replace("src/main.rs", "{kept} kept", "{kept} left");
    shop.ok("deploy");
    assert_contains(&shop.ok("service logs --raw shop_job"), "1 left");
    shop.shell("cargo test");
}

#[test]
fn a_static_site_survives_a_node() {
    let Some(shop) = deployed("static") else {
        return;
    };
    in_browser(&shop, None);
    shop.shell("node --test");
    shop.site.cluster.nodes[2].kill();
    shop.site
        .visitor(0, HTTPS_PORT)
        .wait_for("shop.localhost", "200");
}

fn check_application(template: &str, page: &str, test: &str) {
    let Some(shop) = deployed(template) else {
        return;
    };
    in_browser(&shop, Some(NOTE));

    let visitor = shop.site.visitor(0, HTTPS_PORT);
    let post =
        r#"-H 'Content-Type: application/json' -d '{"text": "by curl"}' shop.localhost/api/notes"#;
    assert_eq!(visitor.status(post), "201");

    let printed = shop.ok("deploy --preview pr-1 --with-data");
    let link = printed
        .lines()
        .find_map(|line| line.strip_prefix("Link to share  "));
    let follow = format!("-L -b /dev/null {}", link.unwrap());
    visitor.wait_for(&follow, "200");
    assert_contains(&visitor.get(&follow), "by curl");
    shop.ok("preview rm shop-pr-1");

    shop.replace(page, "Notes", "Memos");
    shop.under_load(|| drop(shop.ok("deploy")));
    assert_contains(&visitor.get("shop.localhost"), "Memos");

    kill_node_of_database(&shop);
    wait_until("the notes are back", || {
        let notes = visitor.get("shop.localhost/api/notes");
        notes.contains("by curl") && notes.contains("tea")
    });
    shop.shell(test);
}

fn kill_node_of_database(shop: &Shop) {
    let nodes = &shop.site.cluster.nodes;
    wait_until("two copies", || shop.ok("volume ls").contains("2/2"));
    let node = nodes[0].running("shop_db")[0]["node"].clone();
    nodes[if node == "node2" { 1 } else { 2 }].kill();
}

/// The tasks run on two workers.
fn deployed(template: &str) -> Option<Shop> {
    let site = Site::start(3).filter(|_| installed(&["chromedriver", "chromium"]))?;
    site.ok("node update --availability drain node1");

    let shop = Shop::from_template(site, template);
    if template == "django" {
        assert_contains(&shop.refused("deploy"), "SECRET_KEY");
        shop.write(".env", "SECRET_KEY=only-for-this-test");
    }
    assert_contains(&shop.ok("deploy"), "https://shop.localhost:7443");
    shop.site.serving(&["shop.localhost"]);
    Some(shop)
}

fn in_browser(shop: &Shop, note: Option<&str>) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().build().unwrap().block_on(async {
        let driver = Driver::start(shop.site.cluster.folder());
        let ip = shop.site.cluster.nodes[0].ip;
        let resolver = format!("--host-resolver-rules=MAP shop.localhost {ip}");
        let browser = driver
            .open_browser(&[&resolver, "--ignore-certificate-errors"])
            .await;

        browser.goto("https://shop.localhost:7443/").await.unwrap();
        browser.find(Locator::Css("h1")).await.unwrap();
        if let Some(note) = note {
            let field = browser.find(Locator::Css("[name=text]")).await.unwrap();
            field.send_keys(note).await.unwrap();
            browser
                .find(Locator::Css("button"))
                .await
                .unwrap()
                .click()
                .await
                .unwrap();

            let item = browser
                .wait()
                .for_element(Locator::Css("li"))
                .await
                .unwrap();
            assert_contains(&item.text().await.unwrap(), note);
        }
        browser.close().await.unwrap();
    });
}
