//! Python packages that the build converts, compiles or takes from a source archive.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::programs::installed;

#[test]
#[ignore = "compiles Pillow and an interpreter; cargo xtask test --full runs it"]
fn native_packages_and_those_without_a_wheel_work() {
    let Some(site) = Site::start(1).filter(|_| installed(&["curl", "python3"])) else {
        return;
    };
    let shop = Shop::copy_of(site, "tests/e2e/frameworks/python/packages");

    shop.replace("requirements.txt", "fastapi", "lxml\nfastapi");
    let obstacles = shop.refused("build -t app .");
    assert_contains(&obstacles, "lxml needs native code");
    assert_contains(&obstacles, "MINICLOUD_OTHER_VERSIONS=pydantic");

    shop.replace("requirements.txt", "lxml\n", "");
    shop.ok("build --build-arg MINICLOUD_OTHER_VERSIONS=pydantic -t app .");
    shop.ok("service create --name app --publish 8000:80 app");

    let app = format!("http://{}:8000", shop.site.cluster.nodes[0].ip);
    let curl = |rest: &str| shop.shell(&format!("curl -sS -m 120 --noproxy '*' {rest}"));
    let checked = curl(&format!("{app}/check"));
    assert_eq!(checked, r#""ok""#, "{}", shop.ok("service logs app"));

    let order = |count: &str| {
        let body = format!(r#"{{"buyer":"a@example.com","day":"2030-01-02","count":"{count}"}}"#);
        curl(&format!(
            "-H content-type:application/json -d '{body}' {app}/orders"
        ))
    };
    assert_contains(&order("3"), r#""count":3"#);
    assert_contains(&order("many"), "int_parsing");
}
