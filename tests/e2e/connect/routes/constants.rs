//! Responses that a task declares constant.
use super::site::{Site, VERSIONS, assert_contains};
use crate::support::wait_until;

const URL: &str = "shop.localhost/constant";

#[test]
fn a_node_repeats_a_constant_response_until_its_task_stops() {
    let Some(site) = Site::start(1) else { return };
    let (friend, stranger) = (site.cluster.address(50), site.cluster.address(51));
    let routes = format!("--route shop.localhost --route team.localhost,allow={friend}");
    site.create("web", "test_http3", &routes);
    let visitor = &site.serving(&["shop.localhost"])[0];

    let first = visitor.get(URL);
    for version in VERSIONS {
        let again = visitor.get(&format!("{version} -i {URL}"));
        assert!(again.ends_with(&first), "{again}");
        assert_contains(&again, "date: ");
        assert!(!again.contains("minicloud-constant"), "{again}");
    }

    for other in ["-H accept-encoding:br", "-H if-none-match:a", "-G -d a"] {
        assert_ne!(visitor.get(&format!("{other} {URL}")), first, "{other}");
    }
    for not_kept in [
        "shop.localhost/".to_owned(),
        format!("--range 0-99 {URL}"),
        format!("-X POST {URL}"),
        format!("-X GET -d body {URL}"),
        format!("{URL}?is=cookie"),
        format!("{URL}?is=vary"),
        format!("{URL}?is=large"),
    ] {
        assert!(
            visitor.get(&not_kept) != visitor.get(&not_kept),
            "{not_kept}"
        );
    }

    let from = |address| visitor.status(&format!("--interface {address} team.localhost/constant"));
    assert_eq!([from(friend), from(stranger)], ["200", "403"]);

    // The second response is the one that the node repeats.
    for _ in 0..2 {
        let private = visitor.get(&format!(
            "-i --interface {friend} team.localhost/constant?a"
        ));
        assert_contains(&private, "cache-control: private");
    }
    assert!(!visitor.get(&format!("-i {URL}")).contains("private"));

    site.ok("service update --hostname next web");
    wait_until("the new task answers", || {
        visitor.get(URL).starts_with("next")
    });
    site.ok("service scale web=0");
    visitor.wait_for(URL, "503");
}
