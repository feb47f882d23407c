//! What the manuals of the frameworks promise, with the applications and checkers in `tests/e2e/frameworks`.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::programs::installed;
use crate::support::quote;

const FLAGS: &str = "--env 'GREETING=grüß dich' --network back --publish 8000:80";

fn with_database(folder: &str) -> Option<Shop> {
    let site = Site::start(1).filter(|_| installed(&["openssl", "python3"]))?;
    site.ok("network create back");
    site.ok("service create --name db --network back sqlite");
    Some(Shop::copy_of(site, folder))
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn hono() {
    let Some(shop) = with_database("tests/e2e/frameworks/javascript") else {
        return;
    };
    shop.ok("build -t app .");
    shop.write("token", "s3cret");
    shop.ok("secret create token token");
    shop.ok(&format!(
        "service create --name app {FLAGS} --secret token --env SELF_URL=http://app --env DATABASE_URL=http://db app"
    ));

    shop.shell(&format!(
        "node check.mjs http://{}:8000",
        shop.site.cluster.nodes[0].ip
    ));
    assert_contains(&shop.ok("service logs app"), "src/errors.ts:9");

    // The application asks for port 3000, and port 80 has led there.
    shop.ok("service create --name own -p 8001:3000 --secret token --env DATABASE_URL=http://db app node dist/index.js");
    assert!(shop.site.cluster.nodes[0].http(8001, "/").is_some());
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn wsgi() {
    check_python("wsgi", "--database sqlite+hrana://db");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn asgi() {
    check_python("asgi", "");
}

fn check_python(kind: &str, options: &str) {
    let Some(shop) = with_database("tests/e2e/frameworks/python") else {
        return;
    };
    let node = &shop.site.cluster.nodes[0];
    let ip = node.ip;
    shop.shell(&format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=outside -addext subjectAltName=IP:{ip} -addext basicConstraints=CA:FALSE"
    ));
    shop.ok(&format!("build -t app {kind}"));
    shop.ok(&format!(
        "service create --name app {FLAGS} --egress {ip} --egress-ca cert.pem --instances auto app"
    ));

    let log = format!(
        "{} --data-dir {} service logs --raw app",
        quote(&node.program),
        quote(&node.data_dir)
    );
    shop.shell(&format!(
        "python3 -B check.py {kind} http://{ip}:8000 --host {ip} --cert cert.pem --key key.pem --log {} {options}",
        quote(log)
    ));
}

/// A build command gets the definitions of WASI, which these tests need.
#[test]
#[ignore = "installs the tools of both adapters; cargo xtask test --full runs it"]
fn the_tests_of_the_adapters_pass() {
    let Some(site) = Site::start(1).filter(|_| installed(&["python3"])) else {
        return;
    };
    let shop = Shop::copy_of(site, "adapters");
    shop.write(
        "minicloud.toml",
        format!(
            "[build]
             output = {:?}
             command = '''
                set -e
                (cd javascript; npm ci --ignore-scripts; npm test)
                cd python
                python3 -m pip install -q --only-binary :all: --target ../tools -r tools.txt
                MINICLOUD_PYTHON_TOOLS=../tools python3 -m unittest'''",
            crate::support::guest("test-cli2")
        ),
    );
    shop.ok("build -t tested .");
}

#[test]
#[ignore = "compiles SQLite for minutes; cargo xtask test --full runs it"]
fn a_crate_with_c_code_needs_no_settings() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    shop.write(
        "Cargo.toml",
        "[package]
         name = 'own-sqlite'
         edition = '2024'
         [dependencies]
         rusqlite = { version = '0.44', default-features = false, features = ['bundled'] }
         [profile.release]
         opt-level = 0",
    );
    shop.write(
        "src/main.rs",
        r#"fn main() -> rusqlite::Result<()> {
            let database = rusqlite::Connection::open("/data/own.db")?;
            database.execute_batch("CREATE TABLE IF NOT EXISTS t (n); INSERT INTO t VALUES (1)")?;
            println!("{}", database.query_row("SELECT count(*) FROM t", [], |row| row.get::<_, i32>(0))?);
            Ok(())
        }"#,
    );

    shop.ok("build -t own .");
    for count in ["1\n", "2\n"] {
        assert_eq!(
            shop.ok("run --rm --mount source=own,target=/data own"),
            count
        );
    }
}
