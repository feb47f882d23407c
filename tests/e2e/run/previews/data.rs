//! The data of a preview: its clone, its scrub, its migrations, and its end.

use std::collections::BTreeSet;

use super::{Project, objects, volumes_with};
use crate::connect::routes::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::small_disk::SmallDisk;
use crate::support::{guest, quote, wait_until};

const COMPOSE: &str = "
services:
  migrate:
    build: migrations
    environment: {DATABASE_URL: 'http://db', DATABASE_TOKEN_FILE: /run/secrets/token}
    secrets: [token]
    depends_on: [db]
    deploy: {mode: replicated-job}
  db:
    image: sqlite
    environment: {SQLITE_TOKEN_FILE: /run/secrets/token}
    secrets: [token]
    volumes: [data:/data]
volumes: {data: {}}
secrets: {token: {file: token.txt}}
";
const SCRUB: &str = "
services:
  scrub:
    build: scrub
    profiles: [preview-scrub]
    restart: 'no'
    environment: {DATABASE_URL: 'http://shop_db', DATABASE_TOKEN_FILE: /run/secrets/token}
    secrets: [token]
    depends_on: [db]
";
const PRIVATE: &str = "customer@private.example";

#[test]
fn a_branch_migrates_a_scrubbed_clone_and_production_stays_as_it_is() {
    let Some(site) = Site::start(1) else { return };
    let shop = Project::new(&site, COMPOSE);
    shop.write("token.txt", "the-token-of-production\n");
    shop.write("compose.production.yml", SCRUB);
    shop.write(
        "migrations/1.sql",
        "create table people(email); create table orders(id);",
    );
    shop.write(
        "scrub/1.sql",
        "update people set email = 'hidden'; delete from orders;",
    );
    shop.write(
        "compose.preview.yml",
        "secrets: {token: {file: !reset null, content: of-previews}}",
    );
    shop.write("preview-token.txt", "of-previews");
    let sql = |service: &str, text: &str| {
        let token = if service == "shop_db" {
            "token.txt"
        } else {
            "preview-token.txt"
        };
        shop.ok(&format!(
            "sql --format csv --token-file {token} {service} {}",
            quote(text)
        ))
    };

    shop.refused("deploy --preview pr-1 --with-data", "shop is not deployed");
    shop.ok("deploy");
    let rows =
        "with recursive n(i) as (select 1 union all select i + 1 from n where i < 2000) select";
    sql(
        "shop_db",
        &format!(
            "insert into people values ('{PRIVATE}'); insert into orders {rows} '{PRIVATE}' from n"
        ),
    );
    shop.ok("deploy");
    assert_eq!(
        sql("shop_db", "select email from people"),
        format!("email\n{PRIVATE}\n"),
        "the scrub has run in production"
    );
    shop.refused(
        "sql --read-only --token-file token.txt shop_db 'delete from people'",
        "readonly",
    );
    let in_production = volumes_with(shop.manager(), PRIVATE);

    // The branch has a harmless scrub, and copies what it finds.
    shop.write("scrub/1.sql", "select 1");
    shop.write(
        "migrations/2.sql",
        "create table seen as select * from people; drop table orders;",
    );
    assert_contains(
        &shop.ok("deploy --preview pr-1 --with-data"),
        "Volume shop-pr-1_data  cloned from shop_data, and scrubbed",
    );
    assert_eq!(sql("shop-pr-1_db", "select * from seen"), "email\nhidden\n");
    assert!(!sql("shop-pr-1_db", ".tables").contains("orders"));
    assert_eq!(
        sql("shop_db", "select count(*) as n from orders"),
        "n\n2000\n"
    );
    assert_eq!(
        volumes_with(shop.manager(), PRIVATE),
        in_production,
        "the clone has deleted rows in its files"
    );

    sql(
        "shop-pr-1_db",
        "insert into people values ('tester-of-the-preview')",
    );
    assert!(
        !shop
            .ok("deploy --preview pr-1 --with-data")
            .contains("cloned")
    );
    assert_contains(&sql("shop-pr-1_db", "select * from people"), "tester");
    shop.ok("deploy --preview pr-1 --reset-data");
    assert_eq!(
        sql("shop-pr-1_db", "select * from people"),
        "email\nhidden\n"
    );

    std::fs::remove_file(shop.folder.join("migrations/2.sql")).unwrap();
    shop.write("scrub/1.sql", "delete from missing");
    shop.ok("deploy");
    shop.refused("deploy --preview pr-1 --reset-data", "stays closed");
    assert_eq!(shop.manager().rows("preview ls")[0]["state"], "closed");
    assert!(
        objects(shop.manager(), "shop-pr-1_data").is_empty()
            && objects(shop.manager(), "shop-pr-1_db").is_empty()
    );

    shop.ok("preview update --expires 1ms shop-pr-1");
    wait_until("the preview has expired", || {
        objects(shop.manager(), "pr-1").is_empty()
    });
    assert_eq!(volumes_with(shop.manager(), "tester-of-the-preview"), 0);
}

#[test]
fn a_preview_leaves_production_room_on_the_disk() {
    let Some(site) = Site::start(1) else { return };
    let shop = Project::new(
        &site,
        "{services: {db: {image: sqlite, volumes: ['data:/data']}}, volumes: {data: {}}}",
    );
    let Some(disk) = SmallDisk::mount(&shop.manager().data_dir.join("volumes"), 64) else {
        return;
    };
    let grow =
        |service: &str| format!("sql {service} 'insert into filler values (randomblob(1000000))'");
    shop.ok("deploy");
    shop.ok("sql shop_db 'create table filler(data)'");
    shop.ok("deploy --preview pr-1 --with-data");

    assert!((0..64).any(|_| shop.run(&grow("shop-pr-1_db")).code != Some(0)));
    assert!(
        (0.45..0.55).contains(&disk.free_share()),
        "{}",
        disk.free_share()
    );
    shop.ok(&grow("shop_db"));
    shop.refused(
        "deploy --preview pr-2 --with-data",
        "no room for another copy",
    );
    shop.ok("volume snapshot create shop_data");
}

#[test]
fn a_scrub_must_cover_each_clone_and_cannot_be_dropped() {
    let Some(site) = Site::start(1) else { return };
    let compose = "
services:
  web: {image: ./web.wasm, x-routes: [shop.test], volumes: [media:/media]}
  db: {image: sqlite, volumes: [data:/data]}
volumes: {data: {}, media: {}}
";
    let shop = Project::new(&site, compose);
    let scrub = SCRUB
        .replace(", DATABASE_TOKEN_FILE: /run/secrets/token", "")
        .replace("    secrets: [token]\n", "");
    shop.write("compose.production.yml", &scrub);
    shop.write("scrub/1.sql", "select 1");
    shop.ok("deploy");
    shop.ok("preview allow --public shop");

    let preview = "deploy --preview pr-1 --with-data";
    shop.refused(preview, "does not cover the volume shop_media");
    shop.write(
        "compose.production.yml",
        &scrub.replace("    build:", "    volumes: [media:/media]\n    build:"),
    );
    shop.ok("deploy");
    let printed = shop.ok(preview);
    for volume in ["shop_data", "shop_media"] {
        assert_contains(&printed, &format!("{volume}, and scrubbed\n"));
    }
    site.visitor(0, HTTPS_PORT)
        .wait_for("shop-pr-1.previews.localhost", "200");

    assert_contains(
        &shop.ok("deploy -f compose.yml"),
        "removes the job that scrubs",
    );
    shop.refused(
        "deploy --preview pr-1 --reset-data",
        "no longer scrubs shop_data",
    );
}

#[test]
fn a_preview_gets_no_data_while_its_scrub_is_only_in_the_files() {
    let Some(site) = Site::start(1) else { return };
    let compose = "{services: {db: {image: sqlite, volumes: ['data:/data']}}, volumes: {data: {}}}";
    let shop = Project::new(&site, compose);
    shop.ok("deploy");
    shop.ok("deploy --preview early --with-data");

    // The second file does not load, because a variable of production is missing.
    shop.write("scrub/1.sql", "select 1");
    for key in ["x", "'${KEY_OF_PRODUCTION:?}'"] {
        let job =
            format!("{{build: scrub, profiles: [preview-scrub], environment: {{KEY: {key}}}}}");
        shop.write(
            "compose.production.yml",
            &format!("services: {{scrub: {job}}}"),
        );
        shop.refused(
            "deploy --preview pr-1 --with-data",
            "not in the deployed shop yet",
        );
        shop.refused("deploy --preview early", "no job has scrubbed");
    }
    assert!(objects(shop.manager(), "pr-1").is_empty());
    shop.ok("deploy --preview pr-1");
}

#[test]
fn the_logs_of_a_preview_end_with_it() {
    let Some(site) = Site::start(1) else { return };
    let job = "{image: ./job.wasm, command: hello, restart: 'no', deploy: {mode: replicated-job}}";
    let shop = Project::new(&site, &format!("services: {{report: {job}}}"));
    std::fs::copy(guest("test-cli2"), shop.folder.join("job.wasm")).unwrap();
    let logs = || {
        let files = std::fs::read_dir(shop.manager().data_dir.join("logs")).unwrap();
        BTreeSet::from_iter(files.map(|file| file.unwrap().file_name()))
    };
    shop.ok("deploy");
    wait_until("the stack has a log", || !logs().is_empty());
    let of_stack = logs();

    shop.ok("deploy --preview pr-1");
    let printed = shop.ok("service logs shop-pr-1_report");
    assert!(!printed.is_empty());

    // The node remembers the logs of previews when it restarts.
    shop.manager().ok("stop");
    shop.manager().ok("start");
    wait_until("the log is still there", || {
        shop.run("service logs shop-pr-1_report").out == printed
    });
    shop.ok("preview rm shop-pr-1");
    wait_until("only the log of the stack is left", || logs() == of_stack);
}
