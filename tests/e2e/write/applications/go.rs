//! Programs in Go, with the project in `tests/e2e/frameworks/go`.
use super::Shop;
use crate::connect::routes::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::programs::has_go;
use crate::support::wait_until;

fn project() -> Option<Shop> {
    let site = Site::start(1).filter(|_| has_go())?;
    Some(Shop::copy_of(site, "tests/e2e/frameworks/go"))
}

fn module() -> Option<Shop> {
    let shop = Shop::empty(Site::start(1).filter(|_| has_go())?);
    shop.write("go.mod", "module mine\ngo 1.22\n");
    Some(shop)
}

/// This is the quick test of the subject. With empty caches, it compiles for two minutes.
#[test]
fn a_program_prints_what_it_prints_on_linux() {
    let Some(shop) = project() else { return };
    shop.ok("build -t app --target small .");

    let on_linux = shop.shell("TZ=Asia/Tokyo go run ./cmd/same all");
    assert_contains(&on_linux, "echo true true");
    assert_eq!(shop.ok_without_notices("run --rm app all"), on_linux);

    assert_eq!(
        shop.ok("run --rm --entrypoint sh app -c 'echo in | renamed self'"),
        "version one /bin/renamed /work true\nin\n"
    );
    let exit = shop.command("run --rm app exit 7").output().unwrap();
    assert_eq!(exit.status.code(), Some(7));

    // Go's own code would write to /data/base.
    let write = "renamed write /database; ls /data; ls /database";
    assert_eq!(
        shop.ok(&format!(
            "run --rm --mount source=data,target=/data --entrypoint sh app -c '{write}'"
        )),
        "<nil>\n/database\n"
    );
}

#[test]
#[ignore = "compiles net/http; cargo xtask test --full runs it"]
fn a_server_trusts_the_cluster_is_updated_under_load_and_wakes() {
    let Some(shop) = project() else { return };
    shop.write(
        "compose.yml",
        "services: {web: {build: ., x-routes: [shop.localhost], environment: {VERSION: one}, \
         deploy: {update_config: {order: start-first}}}}",
    );
    assert_contains(&shop.ok("compose up -d"), "example.com/shop/v2/cmd/server");
    shop.site.serving(&["shop.localhost"]);
    let visitor = shop.site.visitor(0, HTTPS_PORT);
    let get = |path: &str| visitor.get(&format!("shop.localhost{path}"));
    assert_eq!(get("/a"), "/a of one");
    assert_eq!(get("/fetch?url=http://web:8080/b"), "/b of one");
    assert_eq!(get("/fetch?url=https://shop.localhost:7443/c"), "/c of one");
    assert_contains(&get("/start"), "cannot start other programs");

    shop.under_load(|| drop(shop.ok("service update --env-add VERSION=two shop_web")));
    assert_contains(&shop.ok("service logs shop_web"), "finished: <nil>");

    shop.ok("service update --idle-timeout 1s shop_web");
    wait_until("the task sleeps", || {
        shop.ok("service ps shop_web").contains("Sleeping")
    });
    assert_eq!(get("/d"), "/d of two");
}

#[test]
#[ignore = "compiles several programs; cargo xtask test --full runs it"]
fn files_for_linux_are_used_or_named() {
    let Some(shop) = module() else { return };
    shop.write(
        "go.mod",
        "module mine\ngo 1.22\nrequire old v0.0.0\nreplace old => ./old",
    );
    shop.write(
        "main.go",
        "package main\nimport \"old\"\nfunc main() { println(old.Name()) }",
    );
    shop.write(
        "hook_linux.go",
        "package main\nfunc init() { println(\"hook\") }",
    );
    shop.write("old/go.mod", "module old");
    shop.write(
        "old/old.go",
        "package old\nfunc Name() string { return name }",
    );
    shop.write(
        "old/name_linux.go",
        "package old\nimport \"syscall\"\nvar name, _ = \"linux\", syscall.Mount",
    );
    shop.write("old/name_js.go", "package old\nvar name = \"browser\"");
    shop.ok("build -t app .");
    assert_eq!(shop.ok("run --rm app"), "hook\nbrowser\n");

    shop.write(
        "hook_linux.go",
        "package main\nimport \"syscall\"\nvar _ = syscall.Mount",
    );
    assert_contains(
        &shop.ok("build -t app ."),
        "without these files for Linux: hook_linux.go",
    );

    shop.shell("rm old/name_js.go");
    assert_contains(
        &shop.refused("build -t app ."),
        "the package old, which mine imports, does not compile",
    );

    shop.write("old/name.go", "package old\nimport \"C\"\nvar name string");
    assert_contains(
        &shop.refused("build -t app ."),
        "the package old, which mine imports, needs cgo",
    );
}

#[test]
#[ignore = "compiles a program; cargo xtask test --full runs it"]
fn go_run_in_a_command_is_compiled_with_the_image() {
    let Some(shop) = module() else { return };
    shop.write(
        "main.go",
        "package main\nimport \"os\"\nfunc main() { println(os.Args[1]) }",
    );
    shop.write(
        "Dockerfile",
        "FROM golang\nWORKDIR /app\nCOPY . .\nCMD go mod download && go run -tags x main.go first",
    );
    shop.ok("build -t app .");

    assert_eq!(shop.ok("run --rm app"), "first\n");
    assert_eq!(
        shop.ok("run --rm app go run -tags x main.go 'a b'"),
        "a b\n"
    );
    assert_contains(
        &shop.refused("run --rm app go test"),
        "a task has no compiler",
    );
}

#[test]
#[ignore = "copies the standard library; cargo xtask test --full runs it"]
fn a_release_that_the_overlay_does_not_fit_is_refused() {
    let Some(shop) = module() else { return };
    shop.write("main.go", "package main\nfunc main() {}");
    shop.shell(
        "cp -RL \"$(go env GOROOT)\" ../changed; chmod -R u+w ../changed; \
         sed -i 's/schedtick%61/schedtick%67/' ../changed/src/runtime/proc.go",
    );

    let mut build = shop.command("build -t app .");
    let output = build
        .env("GOROOT", shop.folder.with_file_name("changed"))
        .output()
        .unwrap();
    assert!(!output.status.success());
    assert_contains(
        &String::from_utf8_lossy(&output.stdout),
        "because runtime/proc.go lacks",
    );
}
