//! A database that strangers could reach.
use super::Desk;
use crate::connect::routes::site::assert_contains;

#[test]
fn a_database_without_a_token_gets_no_port_and_no_route() {
    let desk = Desk::new();
    desk.write(
        "compose.yml",
        "services: {db: {image: sqlite, ports: ['8000:80']}}",
    );
    desk.ok("tag sqlite renamed");
    desk.ok("service create -d --replicas 0 --name closed sqlite");
    desk.ok("service create -d --replicas 0 --name open -p 8001:80 -e SQLITE_TOKEN=sesame sqlite");

    for command in [
        "service create -d -p 8000:80 sqlite",
        "service create -d --route db.localhost renamed",
        "service update -d --publish-add 8000:80 closed",
        "service update -d --env-rm SQLITE_TOKEN open",
        "compose up -d",
        "deploy",
    ] {
        assert_contains(&desk.refused(command), "no token");
    }
    assert_eq!(desk.names("service"), ["closed", "open"]);
    assert!(desk.names("network").is_empty());

    desk.ok("service update -d --publish-add 8000:80 --env-add SQLITE_PUBLIC=1 closed");
}
