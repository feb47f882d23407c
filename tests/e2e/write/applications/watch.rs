//! `compose up --watch` and `compose watch`.
use rustix::process::Signal;

use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::{guest, quote, wait_until};

#[test]
fn each_save_of_a_site_is_served_without_a_failed_request() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::from_template(site, "static");
    let mut up = shop.start("compose up --watch");
    up.line_after_compiling("Watching for changes");
    let visitor = &shop.site.serving(&["shop.localhost"])[0];

    shop.under_load(|| {
        for text in ["one", "two", "three"] {
            // Editors write another file, and rename it.
            shop.write("public/new/.page.swp", text);
            let folder = shop.folder.join("public/new");
            std::fs::rename(folder.join(".page.swp"), folder.join("page.html")).unwrap();
            wait_until(text, || visitor.get("shop.localhost/new/page") == text);
        }
        std::fs::remove_dir_all(shop.folder.join("public/new")).unwrap();
        visitor.wait_for("shop.localhost/new/page", "404");
    });

    up.signal(Signal::INT);
    up.line_with("Stopping project shop");
    assert_eq!(up.code(), Some(0));
}

#[test]
fn a_save_while_the_node_is_down_is_served_when_it_is_back() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::from_template(site, "static");
    let watch = shop.start("compose watch");
    watch.line_after_compiling("Watching for changes");
    let node = &shop.site.cluster.nodes[0];

    node.kill();
    shop.write("public/index.html", "saved");
    watch.line_with("keeps its old version");
    node.ok("start");

    watch.line_with("Service site  updated");
    let visitor = &shop.site.serving(&["shop.localhost"])[0];
    wait_until("the new page", || visitor.get("shop.localhost") == "saved");
}

#[test]
fn no_service_passes_a_migration_that_has_failed() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::from_template(site, "flask");
    shop.replace("compose.yml", "build: .", "build: public");
    shop.write("public/index.html", "one");
    let watch = shop.start("compose watch");
    watch.line_after_compiling("Watching for changes");
    let visitor = &shop.site.serving(&["shop.localhost"])[0];

    shop.write("migrations/0002.sql", "SELEKT");
    watch.line_with("error: ");
    shop.write("public/index.html", "two");
    watch.line_with("error: ");
    assert_eq!(visitor.get("shop.localhost"), "one");

    shop.write("migrations/0002.sql", "SELECT 1");
    wait_until("the new page", || visitor.get("shop.localhost") == "two");
}

#[test]
fn a_failed_build_or_start_leaves_the_old_task() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    shop.write(
        "compose.yml",
        "services:
           web:
             build: .
             x-routes: [shop.localhost]
             develop:
               watch:
                 - {path: ., action: rebuild, include: '*.sh', ignore: [./notes/]}
                 - {path: settings, action: restart}",
    );
    shop.write("settings", "");
    shop.write(
        "minicloud.toml",
        "[build]\ncommand = 'sh build.sh'\noutput = 'out.wasm'",
    );
    let copy = |name| format!("cp {} out.wasm", quote(guest(name)));
    shop.write("build.sh", copy("test_http3"));

    let watch = shop.start("compose watch");
    watch.line_after_compiling("Watching for changes");
    let manager = &shop.site.cluster.nodes[0];
    let task = || manager.running("shop_web")[0]["id"].clone();
    let first = task();
    shop.site.serving(&["shop.localhost"]);

    shop.write("notes/ignored.sh", "");
    shop.write("ignored.txt", "");
    shop.write("build.sh", "echo 'main.c:3: expected a semicolon'; exit 1");
    assert_eq!(watch.next_line().unwrap(), "Service web  building");
    assert_contains(&watch.next_line().unwrap(), "expected a semicolon");
    assert_contains(&watch.next_line().unwrap(), "keeps its old version");

    let traps = r#"(module (memory (export "memory") 1) (func $trap unreachable) (start $trap) (func (export "_start")))"#;
    shop.write("build.sh", format!("echo '{traps}' > out.wasm"));
    watch.line_with("keeps its old version");
    assert_eq!(task(), first);

    shop.write("build.sh", copy("test_http2"));
    watch.line_with("Service web  updated");
    wait_until("the new task runs alone", || task() != first);

    let second = task();
    shop.write("settings", "changed");
    assert_contains(&watch.next_line().unwrap(), "Service web  updated");
    wait_until("the task is replaced", || task() != second);
}

#[test]
fn a_build_that_triggers_itself_is_explained() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    shop.write("compose.yml", "services: {web: {build: .}}");
    let output = guest("test_http3");
    shop.write(
        "minicloud.toml",
        format!("[build]\ncommand = 'echo built >> build.log'\noutput = {output:?}"),
    );

    let watch = shop.start("compose watch");
    watch.line_with("build.log changes during each build");
}
