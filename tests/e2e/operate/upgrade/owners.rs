//! Version 0.4 has no record of the stack to which an object belongs.
use super::{V0_4, old_node, old_program};
use crate::connect::routes::site::assert_contains;
use crate::run::overlapping_stacks::{check_separated, deploy_shop};
use crate::support::laptop::Laptop;
use crate::support::programs::minicloud;
use crate::support::wait_until;

#[test]
#[ignore = "needs version 0.4.0; cargo xtask test --part upgrade builds it and runs this"]
fn the_upgrade_separates_stacks_whose_names_overlap() {
    let Some(old) = old_program(V0_4) else { return };
    let mut cluster = old_node(&old);
    let [shop, api] = [(); 2].map(|()| Laptop::with_program(&old, None));
    deploy_shop(&cluster.nodes[0], &shop);
    api.log_in(&cluster.nodes[0], "--role deployer --stack shop_api api-ci");
    assert!(
        api.ok("minicloud service inspect shop_api_db")
            .contains("hunter2")
    );

    let node = &mut cluster.nodes[0];
    node.ok("stop");
    node.program = minicloud().into();
    node.ok("start");
    for laptop in [&shop, &api] {
        laptop.install(&node.program);
    }

    assert_contains(&node.ok("user conflicts"), "shop_api_data");
    wait_until("the version of the cluster is raised", || {
        node.ok("user ls").contains("shop_staging")
    });
    check_separated(node, &shop, &api);
}
