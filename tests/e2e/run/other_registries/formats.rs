//! The images of other tools, and what other tools expect of ours.
use serde_json::{Value, json};

use super::stand_in::StandIn;
use super::{User, assert_contains, component};
use crate::run::corrupt_registry::digest;

fn index(entries: &[(&str, &Value)]) -> Value {
    let mut manifests = Vec::new();
    for (platform, descriptor) in entries {
        let mut entry = (*descriptor).clone();
        if let Some((os, architecture)) = platform.split_once('/') {
            entry["platform"] = json!({"os": os, "architecture": architecture});
        }
        manifests.push(entry);
    }
    json!({
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.index.v1+json",
        "manifests": manifests,
    })
}

#[test]
fn the_component_in_an_index_is_found() {
    let user = User::new();
    let registry = StandIn::start(&user);
    let rng = component("rng");
    let wasm = registry.add_component("wasm", &rng);
    let files = registry.add("application/vnd.oci.image.layer.v1.tar+gzip", b"files");
    let container = registry.add_image("container", &[files]);
    let inner = registry.tag("inner", &index(&[("wasip2/wasm", &wasm)]));
    let image = registry.image("v1");

    for entries in [
        [("linux/amd64", &container), ("wasip2/wasm", &wasm)],
        [("unknown/unknown", &container), ("wasi/wasm32", &wasm)],
        [("wasi/wasm", &container), ("wasip1/wasm", &wasm)],
        [("linux/arm64", &container), ("no platform", &inner)],
    ] {
        let outer = registry.tag("v1", &index(&entries));
        let pulled = user.ok(&format!("pull {image}"));
        assert_contains(&pulled, &[outer["digest"].as_str().unwrap(), &digest(&rng)]);
    }

    // The node recognises the index, so a registry that counts downloads counts none.
    registry.rule(|_| None);
    user.ok(&format!("service create --replicas 0 {image}"));
    assert!(registry.requests("GET").is_empty());

    registry.tag(
        "v1",
        &index(&[("linux/amd64", &container), ("linux/arm64", &container)]),
    );
    let error = user.refused(&format!("pull {image}"));
    assert_contains(&error, &["it is for linux/amd64, linux/arm64, but"]);
}

#[test]
fn an_application_of_spin_runs_without_its_files() {
    let user = User::new();
    let registry = StandIn::start(&user);
    let wasm = registry.add(
        "application/vnd.wasm.content.layer.v1+wasm",
        &component("rng"),
    );
    let data = registry.add(
        "application/vnd.wasm.content.layer.v1+data",
        b"<p>hello</p>",
    );
    let description = json!({
        "spin_lock_version": 0,
        "triggers": [{"id": "web", "trigger_type": "http", "trigger_config": {"component": "web", "route": "/..."}}],
        "components": [{
            "id": "web",
            "source": {"content_type": "application/wasm", "digest": wasm["digest"]},
            "env": {"GREETING": "hello"},
            "files": [{"digest": data["digest"], "path": "static/index.html"}],
        }],
    });
    let description = registry.add(
        "application/vnd.fermyon.spin.application.v1+config",
        description.to_string().as_bytes(),
    );
    registry.add_image("v1", &[wasm, data, description]);

    let image = registry.image("v1");
    let created = user.ok(&format!("service create --name web -p 8001:80 {image}"));
    assert_contains(
        &created,
        &["warning: tasks do not get the files", "/static/index.html"],
    );
    let (_, body) = user.node().http(8001, "/").unwrap();
    assert!(body.starts_with("RNG running"), "{body}");
    let service = &user.node().rows("service inspect web")[0];
    assert_eq!(service["spec"]["task"]["env"]["GREETING"], "hello");
}

#[test]
fn the_pushed_configuration_lists_the_imports_and_exports() {
    let user = User::new();
    let registry = StandIn::start(&user);
    let image = registry.image("v1");
    user.ok(&format!("tag rng {image}"));
    user.ok(&format!("push {image}"));

    let manifest = registry.json("v1");
    let config = registry.json(manifest["config"]["digest"].as_str().unwrap());
    assert_eq!(
        (&config["os"], &config["architecture"]),
        (&json!("wasip2"), &json!("wasm"))
    );
    assert_eq!(
        config["layerDigests"],
        json!([manifest["layers"][0]["digest"]])
    );
    assert_contains(
        &config["component"]["exports"].to_string(),
        &["[\"wasi:http/"],
    );
    assert_contains(
        &config["component"]["imports"].to_string(),
        &["\"wasi:random/"],
    );
}
