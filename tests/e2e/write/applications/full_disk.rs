//! An installation of tools or dependencies that went wrong must not spoil later builds.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::small_disk::SmallDisk;

#[test]
#[ignore = "installs the tools for JavaScript several times; cargo xtask test --full runs it"]
fn builds_recover_from_a_full_disk() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    let Some(_disk) = SmallDisk::mount(&shop.folder, 512) else {
        return;
    };
    shop.write("package.json", r#"{"dependencies": {"hono": "4"}}"#);
    shop.write(
        "index.js",
        "import { Hono } from 'hono'; export default new Hono();",
    );

    let build = || {
        let mut command = shop.command("build -q -t app .");
        command.env("MINICLOUD_CACHE_DIR", shop.folder.join(".cache"));
        String::from_utf8(command.output().unwrap().stdout).unwrap()
    };

    // The space ends within the adapter, within its tools, and within the dependencies.
    for (removed, space, message) in [
        (".cache", "512K", "the disk is full"),
        (".cache", "8M", "the disk is full"),
        ("node_modules", "1M", "cannot write the dependencies"),
    ] {
        shop.shell(&format!(
            "rm -rf {removed}; cat /dev/zero > .filler || truncate -s -{space} .filler"
        ));
        assert_contains(&build(), message);

        shop.shell("rm .filler");
        assert_contains(&build(), "sha256:");
    }
}
