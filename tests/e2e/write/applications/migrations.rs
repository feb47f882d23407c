//! What `build` gives to the job for migrations. `guests/sqlite/migrate` tests the rules of each tool.
use super::{Shop, in_repository};
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::quote;

const GOLDEN: &str = "guests/sqlite/migrate/golden/v0.4";

fn with_database() -> Option<Shop> {
    let shop = Shop::empty(Site::start(1)?);
    shop.ok("network create --attachable back");
    shop.ok("service create --name db --network back sqlite");
    Some(shop)
}

/// Builds a folder, and returns the command that runs its job.
fn job(shop: &Shop, folder: &str) -> &'static str {
    shop.ok(&format!("build -q -t job {folder}"));
    "run --rm --network back --env DATABASE_URL=http://db job"
}

#[test]
fn the_layouts_of_other_tools_run() {
    let Some(shop) = with_database() else { return };
    let create = |path: &str, table: &str| shop.write(path, format!("CREATE TABLE {table} (a);"));

    create("diesel/2026-01-31-140000_trays/up.sql", "trays");
    shop.write(
        "diesel/2026-01-31-140000_trays/down.sql",
        "DROP TABLE trays;",
    );
    shop.ok(job(&shop, "diesel"));

    create("flyway/2026/spring/V1__pots.SQL", "pots");
    create("flyway/old/dump.sql", "dumped");
    assert_contains(
        &shop.ok(job(&shop, "flyway")),
        "warning: old/dump.sql does not run",
    );
    create("flyway/V2__fill.java", "filled");
    assert_contains(
        &shop.refused(job(&shop, "flyway")),
        "V2__fill.java is a program",
    );

    create("drizzle/0000_cups.sql", "cups");
    create("drizzle/0001_abandoned.sql", "abandoned");
    shop.write(
        "drizzle/meta/_journal.json",
        r#"{"entries": [{"tag": "0000_cups", "when": 1}]}"#,
    );
    shop.ok(job(&shop, "drizzle"));

    let rows = String::from_iter((0..60_000).map(|n| format!("INSERT INTO cups VALUES ({n});\n")));
    shop.write("large/1_rows.sql", rows);
    shop.ok(job(&shop, "large"));
    assert_eq!(
        shop.ok("sql db 'SELECT count(*) AS n FROM cups'"),
        "n\n60000\n"
    );
    assert_eq!(
        shop.ok("sql db .tables"),
        "name\ncups\nminicloud_migrations\npots\ntrays\n"
    );

    create("project/db/1_lids.sql", "lids");
    assert_contains(&shop.refused("build -t job project"), "NAME/up.sql");
    shop.write("alembic/env.py", "");
    shop.write("alembic/versions/1a_lids.py", "");
    assert_contains(
        &shop.refused("build -t job alembic"),
        "alembic upgrade head --sql",
    );
}

#[test]
fn a_database_that_0_4_has_migrated_goes_on() {
    let Some(shop) = with_database() else { return };
    let golden = quote(in_repository(GOLDEN));
    shop.shell(&format!("cp -R {golden}/plain ."));
    shop.ok(&format!("sql db --import {golden}/plain.db"));

    shop.write("plain/11_more.sql", "INSERT INTO runs VALUES ('11');");
    let output = shop.ok(job(&shop, "plain"));
    assert_contains(&output, "1 applied, 5 already applied");
    assert_eq!(
        shop.ok("sql db 'SELECT group_concat(file) AS files FROM runs'"),
        "files\n1,2,3,3 down,4,4 down,10,11\n"
    );
}
