//! An image holds nothing that its project knows to be private, and a server is not taken for a site.
use std::io::Write;

use super::Desk;
use crate::connect::routes::site::assert_contains;
use crate::support::programs::installed;
use crate::support::wait_for;

const KEY: &str = "-----BEGIN EC PRIVATE KEY-----\nnot a key\n-----END EC PRIVATE KEY-----\n";
const PAGE: (&str, &str) = ("index.html", "<h1>Shop</h1>");

impl Desk {
    /// The paths of the files in an image, without those that an adapter generates.
    fn files_of(&self, image: &str) -> Vec<String> {
        let detail = self.node().json(&format!("image inspect {image}")).unwrap();
        let digest = detail.get(0).unwrap_or(&detail)["digest"].as_str().unwrap();
        let stored = self.node().data_dir.join("images");
        let bytes = std::fs::read(stored.join(digest.replace(':', "/"))).unwrap();

        let sections = minicloud_core::image_sections::split(&bytes).unwrap();
        let sections = sections.unwrap();
        let paths = sections.files.or(sections.root).unwrap().into_keys();
        let mut names =
            Vec::from_iter(paths.map(|path| path.trim_start_matches("app/").to_owned()));
        names.retain(|name| !name.is_empty() && !name.contains("minicloud"));
        names
    }

    #[track_caller]
    fn build(&self) -> Vec<String> {
        self.ok("build -t built .");
        self.files_of("built")
    }
}

#[test]
fn a_site_has_nothing_that_a_compose_file_keeps_private() {
    let mut desk = Desk::new();
    let compose = "
services:
  site: {build: ., ports: ['8080:80'], env_file: settings}
  db: {image: redis, profiles: [db], volumes: ['./state:/data'], secrets: [token]}
secrets: {token: {file: token.txt}}";
    let production = "
include: [parts/mail.yml]
services: {site: {environment: {A: '${UNSET_IN_TESTS:?}'}}}
secrets: {live: {file: '${UNSET_IN_TESTS:-live}.txt'}}";
    let quoted = format!("<pre>\n{KEY}</pre>");
    desk.enter(
        "shop",
        &[
            PAGE,
            ("compose.yml", compose),
            ("compose.production.yml", production),
            ("parts/mail.yml", "secrets: {mail: {file: mail.txt}}"),
            ("parts/mail.txt", "m"),
            ("live.txt", "l"),
            ("settings", "A=1"),
            ("token.txt", "a long example token"),
            ("old/token.bak", "a long example token"),
            ("state/appendonly.aof", "*1"),
            ("tls/server", KEY),
            ("tls/guide.html", &quoted),
        ],
    );
    std::os::unix::fs::symlink("live.txt", desk.folder.join("link.txt")).unwrap();
    let public = ["index.html", "tls/guide.html"];

    let started = desk.ok("compose up -d");
    assert_contains(
        &started,
        "token.txt is left out of the image, because it is a secret (compose.yml:5)",
    );
    let get = |path| wait_for("the site answers", || desk.node().http(8080, path)).0;
    assert_eq!((get("/"), get("/token.txt")), (200, 404));
    assert_eq!(desk.files_of("shop-site"), public);
    assert_eq!(desk.build(), public);

    // Only the command knows these files.
    desk.write("staging.yml", "secrets: {own: {file: own.txt}}");
    desk.write("own.txt", "o");
    desk.write("values", "B=2");
    desk.ok("compose -f compose.yml -f staging.yml --env-file values build");
    assert_eq!(desk.files_of("shop-site"), public);

    desk.write(
        ".dockerignore",
        "staging.yml\nown.txt\nvalues\n!tls/server\n!token.txt",
    );
    assert_eq!(desk.build(), ["index.html", "tls/guide.html", "tls/server"]);

    desk.write("compose.production.yml", "secrets: {a: {file: a");
    assert_contains(&desk.refused("build -t built ."), "which files are private");

    let above = "services: {site: {build: www}}\nsecrets: {a: {file: www/a}}";
    desk.enter("above", &[("docker-compose.yml", above)]);
    desk.enter("above/www", &[PAGE, ("a", "a")]);
    assert_eq!(desk.build(), ["index.html"]);
}

#[test]
fn dockerignore_has_the_rules_of_docker_but_publishes_nothing_by_surprise() {
    let mut desk = Desk::new();
    let files = ["css/a.css", "css/a.map", "js/vendor/a.js", "vendor/a"];
    desk.enter(
        "shop",
        &[&files.map(|name| (name, ""))[..], &[PAGE]].concat(),
    );

    for (lines, expected) in [
        ("*\n!index.html\n!css", Ok("css/a.css css/a.map index.html")),
        (
            "/vendor\r\ncss\r\n!css/*.css",
            Ok("css/a.css index.html js/vendor/a.js"),
        ),
        ("**/vendor\n**/*.map", Ok("css/a.css index.html")),
        (
            "vendor",
            Err("'vendor' looks as if it leaves out js/vendor/a.js"),
        ),
        ("*\n!index.html\n!css\n*.map", Err("leaves out css/a.map")),
        ("a\n[", Err(".dockerignore:2: invalid pattern")),
    ] {
        desk.write(".dockerignore", lines);
        match expected {
            Ok(files) => assert_eq!(desk.build().join(" "), files, "{lines}"),
            Err(message) => assert_contains(&desk.refused("build -t built ."), message),
        }
    }
}

#[test]
fn a_server_beside_a_page_is_not_published() {
    let mut desk = Desk::new();
    for (file, code) in [
        ("server.js", "require('http').createServer(f).listen(80)"),
        ("app.py", "from flask import Flask"),
        ("admin/a/login.php", "<?php $password = 1;"),
    ] {
        desk.enter(&file.replace('/', "-"), &[PAGE, (file, code)]);
        let error = desk.refused("build -t built .");
        assert_contains(&error, &format!("{file} is the code of a server"));
        desk.write(".dockerignore", file);
        assert_eq!(desk.build(), ["index.html"]);
    }
}

#[test]
fn outdated_copies_and_decomposed_names_do_not_reach_visitors() {
    let mut desk = Desk::new();
    desk.enter("shop", &[PAGE, ("app.js", "new"), ("e\u{301}.txt", "")]);
    for (name, text) in [("app.js.gz", "old"), ("index.html.gz", PAGE.1)] {
        let mut copy = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        copy.write_all(text.as_bytes()).unwrap();
        desk.write(name, copy.finish().unwrap());
    }
    assert_eq!(
        desk.build().join(" "),
        "app.js e\u{301}.txt index.html index.html.gz \u{e9}.txt"
    );
}

#[test]
#[ignore = "installs the tools of the adapter; cargo xtask test --full runs it"]
fn javascript_leaves_out_the_same_files() {
    let mut desk = Desk::new();
    let compose = ("compose.yml", "secrets: {a: {file: public/token.txt}}");
    let files = [
        compose,
        ("public/index.html", "page"),
        ("public/token.txt", "t"),
        ("public/draft.txt", "d"),
        ("public/live.env", "A=1"),
        ("public/key.pem", KEY),
        (".dockerignore", "dist\n**/*.js\npublic/draft.txt"),
    ];

    for (folder, manifest) in [
        ("named", r#"{"minicloud": {"site": "public"}}"#),
        ("built", r#"{"scripts": {"build": "cp -R public dist"}}"#),
    ] {
        desk.enter(folder, &files);
        desk.write("package.json", manifest);
        assert_eq!(desk.build(), ["index.html"], "{folder}");
    }

    let server = "export default { fetch: () => new Response(token) };";
    desk.enter("server", &files);
    desk.write("package.json", "{}");
    desk.write("index.ts", server);
    let import = "import token from './public/token.txt';";
    desk.write("leak.ts", format!("{import} console.log(token);"));
    desk.write("ignored.js", "console.log(1);");
    desk.write("job.ts", "console.log(1);");
    assert_contains(&desk.ok("build -t built ."), "Adding the programs job.ts\n");
    assert_eq!(desk.build(), ["public/index.html"]);

    desk.write("index.ts", format!("{import} {server}"));
    let error = desk.refused("build -t built .");
    assert_contains(&error, "imports public/token.txt, which is a secret");
}

#[test]
#[ignore = "installs the tools of the adapter; cargo xtask test --full runs it"]
fn python_leaves_out_the_same_files() {
    if !installed(&["python3"]) {
        return;
    }
    let mut desk = Desk::new();
    desk.enter(
        "shop",
        &[
            ("compose.yml", "secrets: {a: {file: token.txt}}"),
            ("requirements.txt", ""),
            ("app.py", "def app(environ, start_response): pass"),
            ("token.txt", "t"),
            ("key.pem", KEY),
        ],
    );
    assert_eq!(desk.build(), ["app.py", "requirements.txt"]);
}
