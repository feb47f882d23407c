//! The commands `compose build`, `config`, `logs` and `pull`.
use std::net::TcpListener;

use super::{compose, foreground, project, running, up, up_refused};
use crate::support::{guest, quote, wait_for, wait_until};

#[test]
fn an_image_is_built_when_it_is_missing_or_when_the_user_asks() {
    let (cluster, file) = project(
        "services:
  web:
    build: {context: ./web, args: {SOURCE: hasher}}
    ports: ['8000:80']
",
    );
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("web");
    std::fs::create_dir(&folder).unwrap();

    // The build copies a guest. `$SOURCE` is the argument from the compose file.
    let guests = guest("hasher").parent().unwrap().display().to_string();
    let build_from = |source: &str| {
        let settings = format!(
            "[build]\ncommand = \"cp {guests}/{source}.wasm out.wasm\"\noutput = \"out.wasm\"\n"
        );
        std::fs::write(folder.join("minicloud.toml"), settings).unwrap();
    };
    let wait_for_page = |start: &str| {
        wait_until(&format!("the page starts with '{start}'"), || {
            node.http(8000, "/")
                .is_some_and(|(_, body)| body.starts_with(start))
        });
    };

    build_from("$SOURCE");
    up(node, &file, "-d");
    wait_for_page("HASHER running");

    build_from("rng");
    up(node, &file, "-d");
    wait_for_page("HASHER running");
    up(node, &file, "-d --build");
    wait_for_page("RNG running");

    build_from("hasher");
    compose(node, &format!("-f {} build web", quote(&file)));
    wait_for_page("RNG running");
    up(node, &file, "-d --no-build");
    wait_for_page("HASHER running");

    build_from("no-such-file");
    let error = node.refused(&format!(
        "compose -p coins -f {} up -d --build",
        quote(&file)
    ));
    assert!(
        error.contains("compose.yml:3:")
            && error.contains("the build command")
            && error.contains("failed"),
        "{error}"
    );
    wait_for_page("HASHER running");
    assert_eq!(running(node), ["web-1"]);
    compose(node, "down");
}

#[test]
fn config_shows_the_file_with_variables_and_defaults_filled_in() {
    let (cluster, file) = project(
        "services:
  b: {image: 'rng:${TAG:-latest}', ports: [80]}
  a: {build: .}
volumes: {data: {}}
",
    );
    let node = &cluster.nodes[0];
    let config = |flags: &str| compose(node, &format!("-f {} config {flags}", quote(&file)));

    let shown = config("");
    assert!(
        shown.starts_with("name: coins\nservices:\n")
            && shown.contains("image: rng:latest")
            && shown.contains("target: \"80\""),
        "{shown}"
    );
    assert_eq!(config("--services"), "a\nb\n");
    assert_eq!(config("--volumes"), "data\n");
    assert_eq!(config("--images"), "coins-a\nrng:latest\n");
    assert_eq!(config("--quiet"), "");

    std::fs::write(&file, "services:\n  a: {image: rng\n").unwrap();
    let error = node.refused(&format!("compose -f {} config", quote(&file)));
    assert!(
        error.contains("compose.yml:2:6: unclosed bracket"),
        "{error}"
    );
    assert!(!node.data_dir.exists(), "config starts no node");
}

#[test]
fn images_are_pulled_as_the_policy_says() {
    // No program listens on the address of this registry.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let image = format!("{}/rng:v1", listener.local_addr().unwrap());
    drop(listener);
    let (cluster, file) = project(&format!(
        "services:
  rng: {{image: '{image}', ports: ['8001:80'], pull_policy: missing}}
  redis: {{image: redis}}
"
    ));
    let node = &cluster.nodes[0];
    let path = quote(&file);

    let error = up_refused(node, &file);
    assert!(
        error.contains("service rng: cannot reach the registry"),
        "{error}"
    );

    // No service has a `build` section, so this does nothing.
    compose(node, &format!("-f {path} build"));

    // With the policy `missing`, an image on the node is enough.
    up(node, &file, "-d redis");
    node.ok(&format!("tag rng {image}"));
    up(node, &file, "-d");

    // `pull` asks the registry under every policy.
    let error = node.refused(&format!("compose -p coins -f {path} pull"));
    assert!(
        error.contains("service rng: cannot reach the registry"),
        "{error}"
    );
    compose(node, &format!("-f {path} pull redis"));
    let error = node.refused(&format!("compose -p coins -f {path} up -d --pull always"));
    assert!(error.contains("cannot reach the registry"), "{error}");
    compose(node, "down");
}

#[test]
fn logs_can_be_followed() {
    let (cluster, file) = project("services: {rng: {image: rng, ports: ['8001:80']}}\n");
    let node = &cluster.nodes[0];
    up(node, &file, "-d");

    let follower = foreground(node, "compose -p coins logs -f --tail 0 rng");
    let line = wait_for("a new line is shown", || {
        node.http(8001, "/7")?;
        follower.pending_line()
    });
    assert!(
        line.starts_with("rng-1  | ") && line.contains("GET /7"),
        "{line}"
    );
    compose(node, "down");
}
