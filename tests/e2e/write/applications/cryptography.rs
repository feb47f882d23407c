//! The Python package cryptography, which the build compiles with Cargo.
use std::collections::HashSet;

use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::programs::installed;

/// The number of lines that `keys.py` prints.
const RANDOM_VALUES: usize = 7;

#[test]
#[ignore = "compiles OpenSSL, cryptography and an interpreter; cargo xtask test --full runs it"]
fn results_are_those_of_linux_and_keys_differ_between_instances() {
    let Some(site) = Site::start(1).filter(|_| installed(&["make", "perl", "python3"])) else {
        return;
    };
    let shop = Shop::copy_of(site, "tests/e2e/frameworks/python/cryptography");
    shop.shell("cd early; python3 -m zipfile -c ../early-1.0-py3-none-any.whl *");

    let obstacle = shop.refused("build -t app .");
    assert_contains(&obstacle, "instead of cryptography 46.0.7");

    shop.ok("build --build-arg MINICLOUD_OTHER_VERSIONS=cryptography -t app .");
    assert_contains(&shop.ok("run --rm app python -m unittest"), "Ran 7 tests");

    let printed = [(); 2].map(|()| shop.ok("run --rm app python keys.py"));
    let lines = printed.iter().flat_map(|text| text.lines());
    let values: HashSet<&str> = lines.filter(|line| line.starts_with("random ")).collect();
    assert_eq!(values.len(), 2 * RANDOM_VALUES, "{printed:?}");
}
