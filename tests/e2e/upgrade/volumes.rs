//! Volumes that an earlier release has written.
use super::{V0_2, V0_3, old_node, old_program};
use crate::copies::ask;
use crate::copies::client::PORT;
use crate::support::programs::minicloud;
use crate::support::{guest, quote, wait_until};

#[test]
#[ignore = "needs the old versions; cargo xtask test --full builds them and runs this"]
fn a_volume_opens_unchanged_and_then_gains_a_copy_and_moves() {
    for version in [V0_2, V0_3] {
        let Some(old) = old_program(version) else {
            return;
        };
        let mut cluster = old_node(&old);
        let node = &mut cluster.nodes[0];
        node.ok(&format!(
            "service create --name files -p {PORT}:{PORT} --mount source=data,target=/data {}",
            quote(guest("test-files"))
        ));
        ask(node, "random 1 500");
        assert_eq!(ask(node, "write /data/large 5 2000000 1"), "ok");
        let before = ask(node, "list");
        node.ok("stop");

        node.program = minicloud().into();
        node.ok("start");
        assert_eq!(ask(node, "list"), before, "{version}");

        cluster.join("worker");
        let node = &cluster.nodes[0];
        wait_until("the cluster supports copies", || {
            node.cli("volume update --copies 2 data").status.success()
        });
        wait_until("both copies are in sync", || {
            node.ok("volume ls").contains("2/2")
        });
        node.ok("node update --availability drain self");
        assert_eq!(ask(node, "list"), before, "{version}");
    }
}
