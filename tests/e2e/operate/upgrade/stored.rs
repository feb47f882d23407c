//! The data directories that the releases have written with `stored/write.sh`. They never change.
use crate::operate::backups::redis_at;
use crate::support::programs::output;
use crate::support::{Cluster, DNS_PORT, in_repository, quote, wait_until};

#[test]
fn the_data_directory_of_each_release_opens_with_its_volume_and_image() {
    for version in ["0.1", "0.2", "0.3", "0.4", "0.5"] {
        let mut cluster = Cluster::empty();
        let node = cluster.add_node();
        let archive = in_repository(&format!(
            "tests/e2e/operate/upgrade/stored/v{version}.tar.gz"
        ));
        std::fs::create_dir(&node.data_dir).unwrap();
        output(&format!(
            "tar --no-same-owner -xzf {} -C {}",
            quote(archive),
            quote(&node.data_dir)
        ));

        let ip = node.ip;
        node.ok(&format!(
            "start --listen-addr {ip}:2377 --advertise-addr {ip}:2377 --ingress-addr {ip} --dns-addr {ip}:{DNS_PORT}"
        ));
        let service = &node.rows("service inspect kept")[0];
        assert_eq!(service["spec"]["task"]["env"]["RELEASE"], version);
        node.ok("service scale --detach kept=1");
        wait_until("the image runs", || {
            let tasks = node.rows("service ps kept");
            tasks.iter().any(|task| task["current_state"] == "complete")
        });
        node.ok("service rm kept");
        // Images have names from 0.2 on.
        if version != "0.1" {
            node.ok("run --rm success");
        }

        node.ok("service create --name db -p 6379:6379 --mount source=data,target=/data redis --appendonly yes");
        let value = redis::cmd("GET")
            .arg("release")
            .query::<String>(&mut redis_at(node, 6379));
        assert_eq!(value.unwrap(), version);
    }
}
