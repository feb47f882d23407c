//! What a preview does not get, whatever its files say, and who can visit it.

use super::{Project, objects};
use crate::connect::routes::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::laptop::Laptop;
use crate::support::{quote, wait_until};

const COMPOSE: &str = "
services:
  web:
    image: ./web.wasm
    x-routes: [shop.test, api.shop.test/headers, 'www.shop.test,redirect=shop.test']
    x-minicloud: {idle_timeout: 1s}
    ports: ['8000:80']
    env_file: production.env
    environment: {KEY: '${KEY:-none}', CACHE: 'redis://cache:6379/0'}
    secrets: [token]
    volumes: ['uploads:/uploads', './files:/files']
    networks: [default, backend]
  cache: {image: 'redis:7-alpine', deploy: {replicas: 2}}
  report: {image: ./web.wasm, deploy: {mode: replicated-job}, x-minicloud: {schedule: '0 3 1 1 *'}}
volumes: {uploads: {name: uploads}}
networks: {backend: {external: true}}
secrets: {token: {file: token.txt}}
";
const HOST: &str = "shop-pr-1.previews.localhost";

fn project(site: &Site) -> Project<'_> {
    let shop = Project::new(site, COMPOSE);
    shop.write("production.env", "PASSWORD=password-of-production\n");
    shop.write(".env", "KEY=the-key-of-production\n");
    shop.write("token.txt", "token-of-production\n");
    shop.write("files/a", "");
    site.ok("network create backend");
    shop.ok("deploy");
    shop
}

#[test]
fn a_preview_is_private_and_gets_nothing_of_production() {
    let Some(site) = Site::start(2) else { return };
    let shop = project(&site);
    shop.write(".env.preview", "DEBUG=0\n");
    let preview = shop.preview("pr-1");
    let left_out = preview["left_out"].to_string();
    for what in [
        "production.env",
        ".env;",
        "secret shop_token",
        "bind mount",
        "port 80",
        "network backend",
        "shop_report",
        "outgoing",
        "redirect at www.shop.test",
    ] {
        assert_contains(&left_out, what);
    }
    assert_eq!(
        preview["addresses"][0]["url"],
        format!("https://{HOST}:{HTTPS_PORT}")
    );
    let settings = site.ok("service inspect shop-pr-1_web");
    assert!(
        !settings.contains("of-production") && settings.contains("redis://cache"),
        "{settings}"
    );
    assert!(
        !site
            .ok("service inspect shop-pr-1_cache")
            .contains("idle_timeout")
    );
    assert_eq!(shop.manager().running("shop-pr-1_cache").len(), 1);

    assert_contains(&settings, "idle_timeout");

    let jar = shop.visit(&preview);
    for index in 0..2 {
        let visitor = site.visitor(index, HTTPS_PORT);
        visitor.wait_for(HOST, "401");
        assert_contains(&visitor.get(&format!("-i {HOST}")), "x-robots-tag: noindex");
        assert_contains(&visitor.get(&format!("{HOST}/robots.txt")), "Disallow: /");
        assert_eq!(
            visitor.status(&format!("{HOST}/.well-known/minicloud/link?key=guess")),
            "403"
        );
        let headers = visitor.get(&format!(
            "-i {jar} shop-pr-1--api.previews.localhost/headers"
        ));
        assert!(
            headers.contains("x-robots-tag")
                && headers.contains("x-forwarded-for")
                && !headers.contains("__Host"),
            "{headers}"
        );
    }

    let visitor = site.visitor(0, HTTPS_PORT);
    let calls = |url: &str| visitor.get(&format!("{jar} {HOST}/get?url={url}"));
    assert_contains(&calls("http://shop_web/headers"), "shop_web");
    let production = format!("https://shop.test:{HTTPS_PORT}/headers");
    assert!(!calls(&production).contains("x-forwarded-for"));
    assert_contains(
        &site.ok("service logs shop-pr-1_web"),
        "because this is a preview",
    );

    // Not even an administrator gets past the rules by accident.
    for flags in [
        "--mount-add source=uploads,target=/a",
        "--secret-add shop_token",
        "--network-add shop_default",
        "--publish-add 8001:80",
        "--egress public",
        "--route-add shop.test/a",
        "--replicas 2",
    ] {
        shop.refused(
            &format!("service update {flags} shop-pr-1_web"),
            "preview allow",
        );
    }
    shop.refused(
        &format!("service update --route-add {HOST}/a shop_web"),
        "only for previews",
    );
    shop.refused("stack rm shop-pr-1", "preview rm");

    // The branch names the private files of the machine as its own.
    shop.write(
        "compose.preview.yml",
        "{services: {web: {env_file: ./production.env}}, secrets: {token: {file: token.txt}}}",
    );
    shop.refused("preview allow --memory 512 shop", "1 MiB");
    shop.refused("preview allow --bind files shop", "absolute path");
    site.ok("preview allow --routes shop");
    let updated = shop.preview("pr-1");
    assert_contains(&updated["left_out"].to_string(), "the variable PASSWORD");
    assert_contains(&updated["left_out"].to_string(), "secret shop_token");
    assert_eq!(updated["link"], preview["link"]);
    assert_contains(&calls(&production), "x-forwarded-for");

    site.ok("preview update --new-link shop-pr-1");
    visitor.wait_for(&format!("{jar} {HOST}"), "401");
    site.ok("preview allow --public shop");
    visitor.wait_for(HOST, "200");
    let warnings = shop.preview("pr-1 --with-data")["warnings"].to_string();
    assert_contains(&warnings, "uploads is not scrubbed");
    visitor.wait_for(HOST, "401");

    site.ok("preview rm shop-pr-1");
    assert_eq!(objects(shop.manager(), "pr-1"), [""; 0]);
    assert_eq!(visitor.status("shop.test"), "200");
}

#[test]
fn a_user_for_previews_has_nothing_else() {
    let Some(site) = Site::start(1) else { return };
    let shop = project(&site);
    let in_project = |line: &str| format!("cd {} && minicloud {line}", quote(&shop.folder));
    let forks = Laptop::of_user(shop.manager(), "--stack shop:previews forks");
    let team = Laptop::of_user(shop.manager(), "--stack shop:previews+data team");

    forks.ok(&in_project("deploy --preview fork-1"));
    forks.ok("minicloud service logs shop-fork-1_web");
    forks.refused(
        &in_project("deploy --preview fork-1 --with-data"),
        "shop:previews+data",
    );
    assert_contains(
        &team.ok(&in_project("deploy --preview pr-1 --with-data")),
        "cloned from uploads",
    );

    forks.refused(&in_project("deploy --preview pr-1"), "shop:previews+data");
    forks.refused("minicloud preview rm shop-pr-1", "shop:previews+data");
    forks.refused("minicloud service logs shop-pr-1_web", "not in your stacks");
    assert_eq!(
        forks
            .ok("minicloud preview ls --format json")
            .matches("link?key=")
            .count(),
        1
    );
    for user in [&forks, &team] {
        user.refused("minicloud service logs shop_web", "not in your stacks");
        user.refused(
            "minicloud volume clone uploads shop-fork-1_stolen",
            "not in your stacks",
        );
        user.refused(
            &in_project("deploy -p bank --preview pr-1"),
            "not in your stacks",
        );
        user.refused("minicloud preview allow --routes shop", "administrator");
        assert_ne!(user.run(&in_project("deploy")).code, Some(0));
    }
    team.refused(
        "minicloud volume clone shop-pr-1_uploads shop-fork-1_stolen",
        "--with-data",
    );

    forks.ok("minicloud preview rm shop-fork-1 && minicloud preview rm -f shop-fork-1");
    wait_until("the preview sleeps", || {
        site.ok("service ps shop-pr-1_web").contains("Sleeping")
    });
}
