//! Ruby, with the project in `tests/e2e/frameworks/ruby/app`.
use super::Shop;
use crate::connect::routes::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::gems::GemSource;
use crate::support::wait_until;

const COMPOSE: &str = "services: {redis: {image: redis}, web: {build: ., x-routes: [shop.localhost], \
    environment: {VERSION: one}, deploy: {update_config: {order: start-first}}}}";

fn project() -> Option<(Shop, GemSource)> {
    let mut shop = Shop::copy_of(Site::start(1)?, "tests/e2e/frameworks/ruby/app");
    let source = shop.use_gems()?;
    shop.write("compose.yml", COMPOSE);
    Some((shop, source))
}

/// This is the quick test of the subject. It runs the installer, but not the engine.
#[test]
fn the_check_follows_the_gemfile_and_names_what_cannot_run() {
    let Some((shop, source)) = project() else {
        return;
    };
    let notes = shop.ok("compose check");
    assert_contains(&notes, "the gem puma is left out");
    assert_contains(
        &notes,
        "nokogiri has native code, so it is left out of the group test",
    );
    assert_contains(&notes, "asks for Ruby 3.3, and runs on 4.0");

    shop.replace(
        "config/puma.rb",
        "threads 0, 5",
        "http_content_length_limit 9",
    );
    shop.replace("compose.yml", "VERSION: one", "TZ: CET");
    let obstacles = shop.refused("compose check");
    assert_contains(&obstacles, "add 'puma:http_content_length_limit' to 'skip'");
    assert_contains(&obstacles, "does not support TZ");
    shop.replace("config/puma.rb", "http_content_length_limit 9", "workers 2");
    shop.write("compose.yml", COMPOSE);

    // The real Bundler accepts the source, and the build accepts its lock file, also from Windows.
    shop.write(
        "Gemfile",
        format!("source '{}'\ngem 'sinatra'\n", source.url),
    );
    shop.shell("BUNDLE_USER_HOME=$PWD/../bundler BUNDLE_PATH=../bundle bundle install");
    shop.shell(r"sed -i '1s/^/\xef\xbb\xbf/; s/$/\r/' Gemfile Gemfile.lock");
    shop.ok("compose check");

    let locked = shop.shell("grep '^    tilt' Gemfile.lock");
    let checksums = format!(
        "CHECKSUMS\n  {} sha256={:064}\n\nPLATFORMS",
        locked.trim(),
        0
    );
    shop.replace("Gemfile.lock", "PLATFORMS", &checksums);
    assert_contains(
        &shop.refused("compose check"),
        "does not match its checksum",
    );

    shop.replace("Gemfile.lock", "\n    tilt (", "\n    tilt (9");
    assert_contains(&shop.refused("compose check"), "no version of the gem tilt");
    shop.shell("rm Gemfile.lock");

    for (line, message) in [
        (
            "gem 'nokogiri'",
            "the gem nokogiri has native code, which cannot run",
        ),
        ("gem 'rails'", "Rails cannot run in a task"),
        (
            "gem 'sinatra', '> 99'",
            "no version of the gem sinatra matches '> 99'",
        ),
        (
            "gem 'a', git: 'https://git.invalid/a'",
            "the gem a comes from git",
        ),
        ("gem 'missing'", "no such gem: missing"),
        ("gem File.read('/etc/passwd')", "No such file or directory"),
    ] {
        shop.write("Gemfile", format!("source 'https://gems.invalid'\n{line}"));
        assert_contains(&shop.refused("compose check"), message);
    }
}

#[test]
#[ignore = "compiles Ruby; cargo xtask test --full runs it"]
fn a_program_prints_what_it_prints_on_linux() {
    let Some((shop, _source)) = project() else {
        return;
    };
    shop.ok("build -t app .");
    assert_eq!(
        shop.ok_without_notices("run --rm app ruby same.rb a"),
        shop.shell("LANG=C.UTF-8 ruby same.rb a")
    );

    let writing =
        "File.write(\"/dev/stdout\", 1); File.open(\"/dev/stdout\", \"a\") { _1 << 2 }; puts 3";
    assert_eq!(
        shop.ok(&format!("run --rm app ruby -e '{writing}'")),
        "123\n"
    );

    let exit = shop
        .command("run --rm app ruby -e 'exit 7'")
        .output()
        .unwrap();
    assert_eq!(exit.status.code(), Some(7));
    assert_contains(
        &shop.refused("run --rm app ruby -e 'require \"pg\"'"),
        "LoadError",
    );
    assert_contains(
        &shop.refused("run --rm -e TZ=Asia/Tokyo app ruby -e 1"),
        "does not support TZ",
    );

    assert_contains(
        &shop.refused("run --rm app ruby -e 'ENV.update(\"TZ\" => \"Asia/Tokyo\")'"),
        "does not support TZ",
    );

    let trust = |settings: &str| {
        let context = "c = OpenSSL::SSL::SSLContext.new";
        format!("run --rm app ruby -ropenssl -e '{context}; c.set_params({settings}); p c.trust'")
    };
    assert_contains(
        &shop.ok(&trust("min_version: :TLS1_2, ciphers: \"HIGH:!MD5\"")),
        "node",
    );
    shop.ok(&trust(
        "ciphers: [*c.class::SUITES, \"AES128-SHA\"].join(\":\")",
    ));
    for (command, message) in [
        (
            trust("min_version: OpenSSL::SSL::TLS1_3_VERSION"),
            "TLS 1.3",
        ),
        (
            trust("ciphers: \"AES256-GCM-SHA384\""),
            "restrict the ciphers",
        ),
        (
            trust("cert_store: OpenSSL::X509::Store.new"),
            "no authority",
        ),
        (trust("ca_file: \"/etc/ssl/own.pem\""), "No such file"),
        (
            "run --rm app ruby -e 'ENV[\"TZ\"] = \"CET\"'".to_owned(),
            "does not support TZ",
        ),
        (
            "run --rm app puma -b tcp://127.0.0.1:80".to_owned(),
            "'puma:bind'",
        ),
        (
            "run --rm app sh -c 'echo plugin :queue > c; puma -C c'".to_owned(),
            "'puma:plugin'",
        ),
        (
            "run --rm app sh -c 'echo new_limit 1 > c; puma -C c'".to_owned(),
            "'puma:new_limit'",
        ),
    ] {
        assert_contains(&shop.refused(&command), message);
    }

    let unclosed = "run --rm app sh -c 'ruby -e \"File.open(%(f), %(w)).write(%(kept))\"; cat f'";
    assert_contains(&shop.ok(unclosed), "kept");
}

#[test]
#[ignore = "compiles Ruby; cargo xtask test --full runs it"]
fn a_server_answers_side_by_side_is_updated_under_load_and_wakes() {
    let Some((shop, _source)) = project() else {
        return;
    };
    shop.ok("compose up -d");
    shop.site.serving(&["shop.localhost"]);
    let visitor = shop.site.visitor(0, HTTPS_PORT);
    let get = |path: &str| visitor.get(&format!("shop.localhost{path}"));

    assert_eq!(get("/?name=%3Cb%3E"), "<h1>Grüße, &lt;b&gt;</h1>\n");
    assert_eq!(get("/file.txt"), "a file\n");
    assert_eq!([get("/count"), get("/count")], ["1", "2"]);
    assert_eq!(
        get("/fetch?url=http://web:3000/version"),
        "one in production"
    );
    assert_eq!(
        get("/fetch?url=https://shop.localhost:7443/version"),
        "one in production"
    );
    assert_eq!(get("/cookies -i").matches("set-cookie").count(), 2);
    assert_eq!(visitor.status("shop.localhost/fail"), "500");
    assert_eq!(get("/stream"), "one two");
    assert_contains(&get("/stream?broken=1"), "curl: (");

    let digest = shop.shell("head -c 3000000 /dev/urandom | tee ../body | sha256sum");
    let body = crate::support::quote(shop.folder.with_file_name("body"));
    let upload = format!("/digest -H content-type:a/b -X POST -T {body}");
    assert_eq!(get(&upload), digest[..64]);

    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| get("/wait"));
        wait_until("the other request ends", || {
            get("/meet");
            waiting.is_finished()
        });
        assert_eq!(waiting.join().unwrap(), "met");
    });

    shop.under_load(|| drop(shop.ok("service update --env-add VERSION=two shop_web")));
    shop.ok("service update --idle-timeout 1s shop_web");
    wait_until("the task sleeps", || {
        shop.ok("service ps shop_web").contains("Sleeping")
    });
    assert_eq!(get("/version"), "two in production");

    let has_lost_work = || shop.ok("service logs shop_web").contains("threads left");
    assert!(!has_lost_work());
    get("/later");
    wait_until("the log names the thread", has_lost_work);
}

#[test]
#[ignore = "compiles Ruby; cargo xtask test --full runs it"]
fn without_a_dockerfile_a_worker_gets_its_signal() {
    let Some((shop, _source)) = project() else {
        return;
    };
    shop.shell("rm Dockerfile");
    shop.write(
        "worker.rb",
        "trap('TERM') { exit }; at_exit { puts 'done' }; sleep",
    );
    shop.write(
        "Procfile",
        "worker: bundle exec ruby worker.rb\nweb: rackup -p $PORT",
    );
    shop.ok("build -t app .");

    shop.ok("service create --name worker app worker");
    shop.ok("service update --force worker");
    wait_until("the worker ends", || {
        shop.ok("service logs worker").contains("done")
    });

    shop.ok("service create --name web -e VERSION=three -p 8000:80 app");
    let answer = crate::support::wait_for("it answers", || {
        shop.site.cluster.nodes[0].http(8000, "/version")
    });
    assert_eq!(answer, (200, "three in production".to_owned()));

    // Each request reports how many have begun before it ends.
    shop.write(
        "config.ru",
        "n = 0; run proc { |env| n += 1; sleep 0.2; [200, {}, [env['HTTP_X_FORWARDED_FOR'][/^198.*/] || n.to_s]] }",
    );
    shop.ok("build -t app .");
    shop.ok("service create --name single -p 8001:80 app puma -t 1:1");
    let url = format!("http://{}:8001/", shop.site.cluster.nodes[0].ip);
    let at_once = format!("curl -s --noproxy '*' -Z --parallel-immediate {url} {url} {url}");
    assert_eq!(shop.shell(&at_once), "123");
    let forwarded = format!("curl -s --noproxy '*' -H 'X-Forwarded-For: 198.51.100.7' {url}");
    assert_eq!(shop.shell(&forwarded), "198.51.100.7");

    // A file that stays open has no buffer that a stop could lose.
    shop.write(
        "config.ru",
        "log = File.open('log', 'a'); at_exit { puts 'saved' }; run proc { log << 'x'; [200, {}, [File.read('log')]] }",
    );
    shop.ok("build -t app .");
    shop.ok("service create --name log -p 8002:80 app puma");
    assert_eq!(shop.site.cluster.nodes[0].http(8002, "/").unwrap().1, "x");
    shop.ok("service update --force log");
    wait_until("the server runs its exit handler", || {
        shop.ok("service logs log").contains("saved")
    });
}
