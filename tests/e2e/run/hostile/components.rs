//! Components that attack the compiler of their node.
use std::fmt::Write;

use super::Target;
use crate::support::programs::{Background, children};
use crate::support::{quote, wait_until};

const HEADER: &[u8] = b"\0asm\x0d\x00\x01\x00";
const COMPONENT_SECTION: u8 = 4;
const TYPE_SECTION: u8 = 7;

#[test]
fn deeply_nested_types_do_not_overflow_the_stack_of_the_node() {
    // Each level is the type of a component that declares one type.
    let types = [&[1], &[0x41, 1, 1].repeat(20_000)[..], &[0x41, 0]].concat();
    let component = [HEADER, &section_start(TYPE_SECTION, types.len()), &types].concat();

    let target = Target::new();
    let error = target.node().refused(&create(&target, "types", &component));
    assert!(error.contains("nested too deeply"), "{error}");
    target.assert_unharmed();
}

#[test]
fn deeply_nested_components_do_not_exhaust_the_memory_of_the_node() {
    let mut component = HEADER.to_vec();
    for _ in 0..30_000 {
        let start = section_start(COMPONENT_SECTION, component.len());
        component = [HEADER, &start, &component].concat();
    }

    let target = Target::new();
    let error = target
        .node()
        .refused(&create(&target, "nested", &component));
    assert!(error.contains("MiB of memory"), "{error}");
    target.assert_unharmed();
}

#[test]
fn a_small_component_cannot_fill_the_cache_with_images_of_its_memories() {
    let module =
        r#"(core module (memory 256) (data (i32.const 0) "a") (data (i32.const 15000000) "b"))"#;
    let component = wat::parse_str(format!("(component {})", module.repeat(6))).unwrap();

    let target = Target::new();
    let error = target
        .node()
        .refused(&create(&target, "images", &component));
    assert!(
        error.contains("its compiled form needs more than 64 MiB"),
        "{error}"
    );
    target.assert_unharmed();
}

#[test]
fn components_that_compile_slowly_do_not_block_other_starts() {
    const SLOW: usize = 6;

    let target = Target::new();
    let mut uploads = Vec::new();
    for number in 0..SLOW {
        let name = format!("slow{number}");
        let command = create(&target, &name, &command(&target, &name, 50));
        uploads.push(Background::start(target.node().command(&command)));
    }
    wait_until("the node loads all of them", || loaders(&target) == SLOW);
    assert!(children(target.node().pid().unwrap()).len() <= 4);

    let fast = command(&target, "fast", 0);
    target.node().ok(&create(&target, "fast", &fast));
    target.assert_unharmed();
    assert_eq!(loaders(&target), SLOW);
}

/// Returns a command that is in no cache. Each level doubles the work of the compiler.
fn command(target: &Target, name: &str, levels: u32) -> Vec<u8> {
    let mut nested = "(component $c0)".to_owned();
    for level in 1..=levels {
        let instance = format!("(instance (instantiate $c{}))", level - 1);
        write!(nested, "(component $c{level} {instance} {instance})").unwrap();
    }

    let unique = target.cluster.folder().join(name);
    let text = format!(
        r#"(component
        {nested}
        (instance (instantiate $c{levels}))
        (core module $m (data {unique:?}) (func (export "run") (result i32) i32.const 0))
        (core instance $i (instantiate $m))
        (func $run (result (result)) (canon lift (core func $i "run")))
        (instance $r (export "run" (func $run)))
        (export "wasi:cli/run@0.2.0" (instance $r)))"#
    );
    wat::parse_str(text).unwrap()
}

/// Stores a component in a file, and returns the command that creates a service from it.
fn create(target: &Target, name: &str, component: &[u8]) -> String {
    let path = target.cluster.folder().join(format!("{name}.wasm"));
    std::fs::write(&path, component).unwrap();
    format!(
        "service create --mode replicated-job --name {name} {}",
        quote(path)
    )
}

/// Returns the id of a section, and its length as LEB128.
fn section_start(id: u8, mut length: usize) -> Vec<u8> {
    let mut start = vec![id];
    while length >= 0x80 {
        start.push(length as u8 | 0x80);
        length >>= 7;
    }
    start.push(length as u8);
    start
}

/// Returns the number of components that the node is compiling or that wait for the compiler. The node
/// keeps a lock file open for each.
fn loaders(target: &Target) -> usize {
    let mut count = 0;
    for descriptor in std::fs::read_dir(super::process(target.node()).join("fd")).unwrap() {
        let file = descriptor.unwrap().path().read_link().unwrap_or_default();
        let file = file.to_string_lossy();
        if file.contains("sha256-") && file.ends_with(".lock") {
            count += 1;
        }
    }
    count
}
