//! Routes with the option `strip`.
use super::site::{Site, VERSIONS, assert_contains};

#[test]
fn a_task_gets_the_path_without_its_prefix_and_a_client_cannot_forge_that() {
    let Some(site) = Site::start(1) else { return };
    let routes = "--route shop.localhost/api/v1,strip=/api/v1 --route shop.localhost";
    site.create("web", "test_http3", routes);
    let visitor = &site.serving(&["shop.localhost"])[0];

    for version in VERSIONS {
        let get = |path: &str| {
            visitor.get(&format!(
                "{version} -H x-forwarded-prefix:/evil shop.localhost{path}"
            ))
        };
        assert_eq!(get("/api/v1/bytes?n=3"), "xxx");
        assert_contains(&get("/api/v1/headers"), "x-forwarded-prefix: /api/v1");
        assert!(!get("/headers").contains("x-forwarded-prefix"));
    }
    assert_eq!(visitor.status("shop.localhost/api/v1"), "200");
    assert_eq!(
        visitor.status("--path-as-is shop.localhost/api/v1/../headers"),
        "400"
    );
}
