//! The stacks `shop` and `shop_api` can have the same names, and different deployers.
use crate::support::laptop::Laptop;
use crate::support::{Cluster, Node, quote};

const COMPOSE: &str = "services:
  api_db:
    image: hasher
    environment: {PASSWORD: hunter2}
    volumes: ['api_data:/data']
    secrets: [api_key]
volumes: {api_data: {}}
secrets: {api_key: {file: ./key}}
";
const FOREIGN: &str = "is not in your stacks: it belongs to stack 'shop'";

/// Logs in as `shop-ci`, and deploys the stacks `shop` and `shop_staging`.
pub(crate) fn deploy_shop(node: &Node, laptop: &Laptop) {
    laptop.log_in(node, "--role deployer --stack shop shop-ci");
    laptop.ok(&format!(
        "echo 1 > key; echo {} > compose.yml",
        quote(COMPOSE)
    ));
    laptop.ok("minicloud stack deploy -c compose.yml shop");
    laptop.ok("minicloud stack deploy -c compose.yml shop_staging");
}

/// `api` is logged in as a deployer of `shop_api`.
pub(crate) fn check_separated(node: &Node, shop: &Laptop, api: &Laptop) {
    let inspect = "minicloud service inspect shop_api_db";
    assert!(!api.ok(inspect).contains("hunter2"));
    assert!(shop.ok(inspect).contains("hunter2"));
    for command in [
        "service create --name shop_api_web --secret shop_api_key hasher",
        "service logs shop_api_db",
        "service rm shop_api_db",
        "volume rm shop_api_data",
    ] {
        api.refused(&format!("minicloud {command}"), FOREIGN);
    }

    // The first deployer continues, also with a new version of its secret.
    shop.ok("echo 2 > key; minicloud stack deploy -c compose.yml shop");
    shop.ok("minicloud stack deploy -c compose.yml shop_staging");
    assert!(node.ok("user ls").contains("shop (shop_staging)"));

    let conflicts = node.ok("user conflicts --format '{{.Kind}} {{.Name}} {{.Stack}} {{.Users}}'");
    for object in ["service shop_api_db", "volume shop_api_data"] {
        assert!(
            conflicts.contains(&format!("{object} shop api-ci\n")),
            "{conflicts}"
        );
    }
    let why = || String::from_utf8(node.cli("why").stdout).unwrap();
    assert!(why().contains("'minicloud user conflicts'"));
    assert_eq!(node.ok("user conflicts --accept -q"), "");
    assert!(!why().contains("'minicloud user conflicts'"));
}

#[test]
fn a_deployer_owns_its_stacks_and_no_others() {
    let cluster = Cluster::new();
    let (node, shop, api) = (&cluster.nodes[0], Laptop::new(None), Laptop::new(None));
    deploy_shop(node, &shop);

    let created = node.cli("user create -q --role deployer --stack shop_api api-ci");
    let token = String::from_utf8(created.stdout).unwrap();
    api.ok(&format!("minicloud login {} {}", token.trim(), node.ip));
    check_separated(node, &shop, &api);
    let warning = String::from_utf8(created.stderr).unwrap();
    assert!(
        warning.contains("see 'minicloud user conflicts'"),
        "{warning}"
    );

    // The other direction: `shop-ci` does not get a stack that somebody else has deployed.
    let file = quote(shop.home().join("compose.yml"));
    node.ok(&format!("stack deploy -c {file} shop_2"));
    let inspect = "minicloud service inspect shop_2_api_db";
    assert!(!shop.ok(inspect).contains("hunter2"));
    shop.refused("minicloud stack rm shop_2", "not in your stacks");
    node.ok("user assign shop stack shop_2");
    assert!(shop.ok(inspect).contains("hunter2"));
}
