//! Django's backend for the image `sqlite`, with the tests in `tests/e2e/frameworks/django`.
use super::Shop;
use crate::connect::routes::site::Site;
use crate::support::programs::installed;

const IN_FIXTURE: &str = "django==6.1.4";

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn newest() {
    check(IN_FIXTURE);
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn oldest() {
    check("django==4.2.30");
}

fn check(requirement: &str) {
    let Some(site) = Site::start(1).filter(|_| installed(&["python3"])) else {
        return;
    };
    let shop = Shop::copy_of(site, "tests/e2e/frameworks/django");
    shop.replace("requirements.txt", IN_FIXTURE, requirement);
    shop.ok("build -t app .");

    // The tests wait for both timeouts.
    shop.ok("network create --attachable back");
    shop.ok(
        "service create --name db --network back --mount source=db,target=/data \
         -e SQLITE_QUERY_TIMEOUT=2 -e SQLITE_TRANSACTION_TIMEOUT=1 sqlite",
    );
    shop.ok("run --rm --network back -e DATABASE_URL=http://db app python -m unittest");
}
