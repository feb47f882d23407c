//! Bundled images across an upgrade, which changes their components.
use super::{CURRENT, V0_2, V0_3, old_node, old_program};
use crate::support::wait_for;

#[test]
#[ignore = "needs the old versions; cargo xtask test --full builds them and runs this"]
fn a_service_that_never_ran_starts_after_the_upgrade() {
    for version in [V0_2, V0_3] {
        let Some(old) = old_program(version) else {
            return;
        };
        let mut cluster = old_node(&old);
        let node = &mut cluster.nodes[0];
        node.ok("service create --name rng --replicas 0 -p 8001:80 rng");
        node.ok("stop");

        node.program = CURRENT.into();
        node.ok("start");
        node.ok("service scale -d rng=1");
        let (status, _) = wait_for("the service answers", || node.http(8001, "/"));
        assert_eq!(status, 200, "{version}");
    }
}
