//! After an edit, only the difference travels from the laptop to a manager, and on to the others.
use crate::support::laptop::Laptop;
use crate::support::namespace::isolated;
use crate::support::{Cluster, wait_until};

const FILE_BYTES: u64 = 8 << 20;

#[test]
fn an_edit_moves_a_small_part_of_the_image() {
    isolated(|| {
        let cluster = Cluster::with_managers(3);
        let laptop = Laptop::of_user(&cluster.nodes[0], "--role deployer --stack shop ci");
        laptop.ok(&format!(
            "mkdir site; head -c {FILE_BYTES} /dev/urandom > site/video.bin"
        ));

        let bytes_for = |text: &str| {
            let before = sent_bytes();
            let digest = laptop.ok(&format!(
                "echo {text} > site/index.html; minicloud build -q -t shop_site site"
            ));
            let file = format!("images/{}", digest.trim().replace(':', "/"));
            wait_until("all managers have the image", || {
                cluster
                    .nodes
                    .iter()
                    .all(|node| node.data_dir.join(&file).exists())
            });
            sent_bytes() - before
        };

        assert!(bytes_for("nine") > 3 * FILE_BYTES);
        let bytes = bytes_for("half past eight");
        assert!(bytes < FILE_BYTES / 4, "{bytes}");

        // A manager that lacks the earlier version gets everything.
        let images = cluster.nodes[2].data_dir.join("images/sha256");
        for file in std::fs::read_dir(images).unwrap() {
            std::fs::remove_file(file.unwrap().path()).unwrap();
        }
        assert!(bytes_for("ten") > FILE_BYTES);
    });
}

#[test]
fn a_manager_whose_disk_is_full_says_so_for_an_image_and_for_a_patch() {
    let cluster = Cluster::with_managers(2);
    let laptop = Laptop::of_user(&cluster.nodes[0], "--role deployer --stack shop ci");
    laptop.ok(&format!(
        "mkdir site; head -c {FILE_BYTES} /dev/urandom > site/video.bin"
    ));

    // Each write to the next unfinished files fails. A patch that is refused is followed by the whole image.
    let unfinished = cluster.nodes[1].data_dir.join("images/unfinished");
    for (text, numbers) in [("nine", 0..1), ("ten", 2..4)] {
        for number in numbers {
            std::os::unix::fs::symlink("/dev/full", unfinished.join(number.to_string())).unwrap();
        }

        let build = format!("echo {text} > site/index.html; minicloud build -q -t shop_site site");
        laptop.refused(&build, "the disk of this node is full");
        laptop.ok(&build);
    }
}

/// Everything that the loopback interface of this namespace has carried.
fn sent_bytes() -> u64 {
    let table = std::fs::read_to_string("/proc/thread-self/net/dev").unwrap();
    let (_, counts) = table.split_once("lo:").unwrap();
    counts.split_whitespace().next().unwrap().parse().unwrap()
}
