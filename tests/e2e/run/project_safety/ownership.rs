//! A command removes or replaces only what its file owns.
use super::Desk;
use crate::connect::routes::site::assert_contains;

/// Services without tasks are enough here, and need no time to start.
const IDLE: &str = "image: rng, deploy: {replicas: 0}";

fn file_with_objects(declaration: fn(&str, &str) -> String) -> String {
    format!(
        "services:
  web: {{{IDLE}, volumes: ['data:/data', /cache], networks: [back], secrets: [key], configs: [page]}}
volumes: {{data: {}}}
networks: {{back: {}}}
secrets: {{key: {}}}
configs: {{page: {}}}",
        declaration("data", "{}"),
        declaration("back", "{}"),
        declaration("key", "{content: key}"),
        declaration("page", "{content: page}"),
    )
}

#[test]
fn what_has_become_external_stays() {
    let desk = Desk::new();
    let own = file_with_objects(|_, own| own.to_owned());
    let external = file_with_objects(|key, _| format!("{{external: true, name: shop_{key}}}"));

    for (create, again, remove) in [
        ("compose up -d", "compose config", "compose down -v"),
        ("compose up -d", "compose up -d", "compose -p shop down -v"),
        (
            "deploy",
            "stack deploy -c compose.yml shop",
            "stack rm shop",
        ),
    ] {
        desk.write("compose.yml", &own);
        desk.ok(create);
        desk.write("compose.yml", &external);
        desk.ok(again);
        if remove.contains(" shop") {
            std::fs::remove_file(desk.folder.join("compose.yml")).unwrap();
        }
        desk.ok(remove);

        assert!(desk.names("service").is_empty());
        if remove.ends_with("-v") {
            assert_eq!(desk.names("volume"), ["shop_data"], "{remove}");
        }
        for object in [
            "volume rm shop_data",
            "network rm shop_back",
            "secret rm shop_key",
            "config rm shop_page",
        ] {
            desk.ok(object);
        }
    }
}

#[test]
fn an_external_volume_stays_when_the_file_and_the_services_are_gone() {
    let mut desk = Desk::new();
    let own = file_with_objects(|_, own| own.to_owned());
    let external = own.replace("{data: {}}", "{data: {external: true, name: shop_data}}");

    for (file, commands, kept) in [
        (
            &external,
            ["compose up -d", "service rm shop_web"],
            &["shop_data"][..],
        ),
        (
            &external,
            ["compose config", "compose down"],
            &["shop_data"],
        ),
        (&own, ["compose config", "compose down"], &[]),
    ] {
        desk.enter("shop", &[("compose.yml", &own)]);
        desk.ok("compose up -d");
        desk.write("compose.yml", file);
        for command in commands {
            desk.ok(command);
        }

        std::fs::remove_file(desk.folder.join("compose.yml")).unwrap();
        desk.ok("compose -p shop down -v --purge");
        assert_eq!(desk.names("volume"), kept, "{commands:?}");
    }
}

#[test]
fn no_command_takes_over_the_services_of_another() {
    let desk = Desk::new();
    desk.write("compose.yml", format!("services: {{a_b: {{{IDLE}}}}}"));

    desk.ok("deploy");
    let error = desk.refused("compose up -d");
    assert_contains(&error, "shop is deployed on this cluster");
    assert_contains(&desk.refused("compose down"), "minicloud stack rm shop");
    assert_eq!(desk.names("service"), ["shop_a_b"]);

    desk.write("other.yml", format!("services: {{b: {{{IDLE}}}}}"));
    let error = desk.refused("stack deploy -c other.yml shop_a");
    assert_contains(&error, "shop_a_b exists, and belongs to the stack shop");
    desk.ok("stack rm shop");

    desk.ok("compose up -d");
    for command in ["deploy", "stack deploy -c compose.yml shop"] {
        assert_contains(&desk.refused(command), "as a compose project");
    }
    desk.ok("compose down");

    desk.ok("service create --name shop_a_b --replicas 0 rng");
    let error = desk.refused("compose up -d");
    assert_contains(&error, "was not created from a compose file");
}

#[test]
fn two_directories_with_one_name_do_not_share_a_project() {
    let mut desk = Desk::new();
    let file = format!("services: {{db: {{{IDLE}, volumes: ['v:/data']}}}}\nvolumes: {{v: {{}}}}");
    desk.enter("first/shop", &[("compose.yml", &file)]);
    desk.ok("compose up -d");

    desk.enter("second/shop", &[("compose.yml", &file)]);
    for command in ["compose up -d", "compose down -v"] {
        assert_contains(&desk.refused(command), "first/shop/compose.yml");
    }
    desk.enter("first/shop", &[]);
    desk.ok("compose down");
    desk.enter("second/shop", &[]);
    desk.refused("compose down -v");
    assert_eq!(desk.names("volume"), ["shop_v"]);

    desk.ok("compose -p shop up -d");
    desk.ok("compose down -v");
    assert!(desk.names("volume").is_empty());
}

#[test]
fn the_services_of_other_files_and_profiles_stay() {
    let desk = Desk::new();
    let main = format!("services: {{web: {{{IDLE}}}, Debug: {{{IDLE}, profiles: [debug]}}}}");
    desk.write("compose.yml", &main);
    desk.write("tools.yml", format!("services: {{tool: {{{IDLE}}}}}"));

    desk.ok("compose --profile debug up -d");
    desk.ok("compose -f tools.yml up -d");
    desk.write("compose.yml", main.replace("web", "renamed"));
    assert_contains(&desk.ok("compose down"), "Service tool  kept");
    assert_eq!(desk.names("service"), ["shop_tool"]);
    desk.ok("compose down --remove-orphans");
    assert!(desk.names("service").is_empty() && desk.names("network").is_empty());

    desk.ok("deploy --profile debug");
    desk.ok("deploy --prune");
    desk.ok("stack deploy -c compose.yml --prune shop");
    assert_eq!(desk.names("service"), ["shop_debug", "shop_renamed"]);
}
