//! psycopg and psycopg2 in a task, against PostgreSQL with a self-signed certificate.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::postgres::Postgres;
use crate::support::programs::installed;

const PASSWORD: &str = "sesame";
const IN_FIXTURE: &str = "psycopg[binary]==3.3.11";

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn psycopg() {
    check("psycopg", IN_FIXTURE);
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn psycopg2() {
    check("psycopg2", "psycopg2==2.9.13");
}

fn check(driver: &str, requirement: &str) {
    let Some(site) = Site::start(1).filter(|_| installed(&["openssl", "python3"])) else {
        return;
    };
    let shop = Shop::copy_of(site, "tests/e2e/frameworks/python/postgres");
    let ip = shop.site.cluster.address(200);
    shop.shell(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout ../key.pem -out ../cert.pem -subj /CN=outside && cp ../cert.pem server.pem && \
         openssl req -x509 -newkey rsa:2048 -nodes -keyout /dev/null -out other.pem -subj /CN=outside"
    );
    let Some(_postgres) = Postgres::start(ip, &shop.folder.join(".."), PASSWORD) else {
        return;
    };

    shop.replace("requirements.txt", IN_FIXTURE, requirement);
    shop.ok("build -t app .");
    shop.ok(&format!(
        "service create --name app -p 8000:80 --egress {ip} \
         -e PGHOST={ip} -e PGUSER=postgres -e PGPASSWORD={PASSWORD} -e PGDATABASE=postgres app"
    ));
    let node = shop.site.cluster.nodes[0].ip;
    let get = |path: &str| {
        shop.shell(&format!(
            "curl -sS -m 120 --noproxy '*' 'http://{node}:8000/{path}'"
        ))
    };

    // The server accepts only TLS. Its certificate has a common name, as in the manual of PostgreSQL.
    let by_name = format!("host=outside&hostaddr={ip}");
    for options in [
        "sslmode=allow",
        "sslmode=prefer",
        "sslmode=require",
        "sslmode=verify-ca&sslrootcert=/app/server.pem",
        &format!("sslmode=verify-full&sslrootcert=/app/server.pem&{by_name}"),
    ] {
        assert_eq!(get(&format!("connect?{options}")), "encrypted", "{options}");
    }
    for (options, error) in [
        (
            "sslmode=verify-full&sslrootcert=/app/server.pem",
            "does not match host name",
        ),
        (
            "sslmode=verify-ca&sslrootcert=/app/other.pem",
            "certificate verify failed",
        ),
        (
            "sslmode=require&sslrootcert=/app/other.pem",
            "certificate verify failed",
        ),
        ("sslmode=verify-ca&sslrootcert=/app/app.py", "PEM format"),
        ("sslmode=verify-ca", "does not exist"),
        (&format!("sslrootcert=system&{by_name}"), "--egress-ca FILE"),
    ] {
        assert_contains(&get(&format!("connect?{options}")), error);
    }
    assert_contains(&get("connect?sslmode=disable"), "no encryption");
    assert_contains(&get("connect?password=wrong"), "authentication failed");

    assert_eq!(get("django"), format!("user 1 through {driver}"));
    assert_eq!(get("sqlalchemy"), "same values");
    assert_eq!(get("copy"), "100000 rows");
}
