//! Tests of whole requests against a temporary folder.

use super::*;
use crate::folder::SMALL_FILE_BYTES_MAX;
use std::fs;
use std::os::unix::fs::symlink;
use std::time::{Duration, SystemTime};

const PAGE: (&str, &str) = ("accept", "text/html,*/*;q=0.8");
const MOUNT: Settings = Settings {
    immutable: false,
    fallback: None,
    access_log: false,
};
const IMAGE: Settings = Settings {
    immutable: true,
    ..MOUNT
};

struct Fixture {
    site: Site,
    root: PathBuf,
    _parent: tempfile::TempDir,
}

struct Received {
    answer: Answer,
    body: String,
    /// The number of calls that returned no answer.
    pauses: usize,
}

impl Fixture {
    /// Creates a site in which each file contains its own name.
    fn new(settings: Settings, names: &[&str]) -> Self {
        let parent = tempfile::tempdir().unwrap();
        let root = parent.path().canonicalize().unwrap().join("site");
        let fixture = Self {
            site: Site::new(root.clone(), settings),
            root,
            _parent: parent,
        };

        for name in names {
            fixture.write(name, name, 1000);
        }
        fixture
    }

    fn write(&self, name: &str, content: &str, age_seconds: u64) {
        let path = self.root.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();

        let modified = now() - Duration::from_secs(age_seconds);
        let file = fs::File::open(path).unwrap();
        file.set_modified(modified).unwrap();
    }

    fn get(&mut self, target: &str, headers: &[(&str, &str)]) -> Received {
        self.request("GET", target, headers)
    }

    fn request(&mut self, method: &str, target: &str, headers: &[(&str, &str)]) -> Received {
        let request = Request {
            method,
            target,
            headers: &|name| Some(headers.iter().find(|h| h.0 == name)?.1.to_owned()),
            now,
        };

        let mut pauses = 0;
        let mut answer = loop {
            match self.site.answer(&request).unwrap() {
                Some(answer) => break answer,
                None => pauses += 1,
            }
        };

        let (mut body, mut chunk) = (Vec::new(), Vec::new());
        while answer.body.remaining() > 0 {
            answer.body.read_chunk(&mut chunk).unwrap();
            body.extend(&chunk);
        }
        Received {
            answer,
            body: String::from_utf8(body).unwrap(),
            pauses,
        }
    }
}

impl Received {
    fn header(&self, name: &str) -> &str {
        let found = self.answer.headers.iter().find(|h| h.0 == name);
        found.map_or("", |(_, value)| value)
    }

    fn summary(&self) -> String {
        format!("{} {}", self.answer.status, self.body.trim_end())
    }
}

fn now() -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(1_700_000_000)
}

#[test]
fn paths_lead_to_files_pages_and_folders() {
    for settings in [MOUNT, IMAGE] {
        let names = ["index.html", "404.html", "about.html", "é b/index.html"];
        let mut site = Fixture::new(settings, &names);

        for (target, expected) in [
            ("/?a=/b", "200 index.html"),
            ("/about", "200 about.html"),
            ("/about.html/", "404 404.html"),
            ("/%C3%A9%20b/", "200 é b/index.html"),
            ("/missing", "404 404.html"),
            (&format!("/{}", "x".repeat(300)), "404 404.html"),
        ] {
            assert_eq!(site.get(target, &[PAGE]).summary(), expected, "{target}");
        }

        let moved = site.get("///%C3%A9%20b?a=1", &[]);
        assert_eq!(moved.answer.status, 301);
        assert_eq!(moved.header("location"), "/%C3%A9%20b/?a=1");

        let refused = site.request("POST", "/", &[]);
        assert_eq!(refused.answer.status, 405);
        assert_eq!(refused.header("allow"), "GET, HEAD");
    }
}

#[test]
fn hidden_files_and_links_to_the_outside_are_not_served() {
    let names = ["index.html", ".git/config", ".well-known/a", "../secret"];
    let mut site = Fixture::new(MOUNT, &names);
    for (link, target) in [
        ("out.txt", "../secret"),
        ("up", ".."),
        ("git", ".git"),
        ("home.html", "index.html"),
        ("index.html.br", "../secret"),
    ] {
        symlink(target, site.root.join(link)).unwrap();
    }

    let mut get = |target| {
        let headers = [("accept", "text/plain"), ("accept-encoding", "br")];
        site.get(target, &headers).summary()
    };
    for target in [
        "/.git/config",
        "/../secret",
        "/out.txt",
        "/up/secret",
        "/git/config",
    ] {
        assert_eq!(get(target), "404 not found", "{target}");
    }
    assert_eq!(get("/"), "200 index.html");
    assert_eq!(get("/home.html"), "200 index.html");
    assert_eq!(get("/.well-known/a"), "200 .well-known/a");
}

#[test]
fn only_navigations_get_the_fallback() {
    let mut site = Fixture::new(IMAGE, &["index.html"]);
    let any = ("accept", "*/*");

    for (target, headers, status) in [
        ("/users/a.b", &[PAGE][..], 200),
        ("/users/7", &[any], 200),
        ("/users/7", &[any, ("sec-fetch-mode", "cors")], 404),
        ("/users/7", &[("accept", "application/json")], 404),
        ("/assets/old.js", &[any], 404),
        ("/.env", &[PAGE], 404),
        ("/.well-known/a", &[PAGE], 404),
    ] {
        let received = site.get(target, headers);
        assert_eq!(received.answer.status, status, "{target} {headers:?}");
        assert_eq!(received.header("vary"), VARY_UNKNOWN);
    }
}

#[test]
fn the_fallback_can_be_forced_on_or_off() {
    let forced = |fallback| Settings { fallback, ..IMAGE };

    let mut on = Fixture::new(forced(Some(true)), &["index.html", "404.html"]);
    assert_eq!(on.get("/a", &[PAGE]).summary(), "200 index.html");
    assert_eq!(on.get("/a.js", &[]).summary(), "404 404.html");

    let mut off = Fixture::new(forced(Some(false)), &["index.html"]);
    assert_eq!(off.get("/a", &[PAGE]).summary(), "404 not found");
}

#[test]
fn conditions_and_ranges_use_the_tag() {
    let mut site = Fixture::new(IMAGE, &["abcdef", "404.html"]);
    let first = site.get("/abcdef", &[]);
    let tag = first.header("etag");
    let weak = format!("W/{tag}");
    let list = format!("\"other\", {weak}");
    let range = ("range", "bytes=1-2");

    for (headers, expected) in [
        (&[("if-none-match", &*list), range][..], "304 "),
        (&[("if-none-match", "\"other\"")], "200 abcdef"),
        (&[("if-match", tag), range], "206 bc"),
        (&[("if-match", "*")], "200 abcdef"),
        (&[("if-match", &weak)], "412 the file has changed"),
        (&[("if-range", tag), range], "206 bc"),
        (&[("if-range", &weak), range], "200 abcdef"),
    ] {
        let received = site.get("/abcdef", headers);
        assert_eq!(received.summary(), expected, "{headers:?}");
    }

    let part = site.get("/abcdef", &[range]);
    assert_eq!(part.header("content-range"), "bytes 1-2/6");
    assert_eq!(part.header("content-length"), "2");

    let beyond = site.get("/abcdef", &[("range", "bytes=6-")]);
    assert_eq!(beyond.answer.status, 416);
    assert_eq!(beyond.header("content-range"), "bytes */6");

    assert_eq!(site.request("HEAD", "/abcdef", &[range]).answer.status, 200);
    let missing = site.get("/a", &[("if-none-match", "*"), range]);
    assert_eq!(missing.summary(), "404 404.html");
}

#[test]
fn compressed_copies_have_the_type_of_the_file_and_their_own_tag() {
    let mut site = Fixture::new(MOUNT, &["a.css", "a.css.br", "a.css.gz"]);
    let plain = site.get("/a.css", &[]);
    let both = [("accept-encoding", "gzip, br")];

    let brotli = site.get("/a.css", &both);
    assert_eq!(brotli.body, "a.css.br");
    assert_eq!(brotli.header("content-encoding"), "br");
    assert_eq!(brotli.header("content-type"), "text/css; charset=utf-8");
    assert_eq!(plain.header("vary"), "accept-encoding");
    assert_ne!(brotli.header("etag"), plain.header("etag"));

    fs::remove_file(site.root.join("a.css.br")).unwrap();
    assert_eq!(site.get("/a.css", &both).body, "a.css.gz");

    site.write("a.css", "edited", 10);
    assert_eq!(site.get("/a.css", &both).body, "edited");
}

#[test]
fn the_tag_depends_only_on_the_content() {
    for size in [1, SMALL_FILE_BYTES_MAX as usize + 1] {
        let (mut mount, mut image) = (Fixture::new(MOUNT, &[]), Fixture::new(IMAGE, &[]));
        mount.write("a", &"x".repeat(size), 100);
        image.write("a", &"x".repeat(size), 0);

        let before = mount.get("/a", &[]);
        assert_eq!(before.header("etag").len(), 34);
        assert_eq!(before.header("etag"), image.get("/a", &[]).header("etag"));

        mount.write("a", &"y".repeat(size), 50);
        let after = mount.get("/a", &[("if-none-match", before.header("etag"))]);
        assert_eq!(after.body, "y".repeat(size));
    }
}

#[test]
fn a_large_file_is_hashed_once_in_steps_when_it_has_settled() {
    let content = "0123456789".repeat(300_000);
    let mut site = Fixture::new(MOUNT, &[]);

    site.write("a", &content, 0);
    let fresh = site.get("/a", &[]);
    assert_eq!((fresh.header("etag"), fresh.pauses), ("", 0));

    site.write("a", &content, 10);
    let first = site.get("/a", &[]);
    assert!(first.body == content);
    assert_eq!(first.pauses, 2);

    let tail = site.get("/a", &[("range", "bytes=-3")]);
    assert_eq!((tail.body.as_str(), tail.pauses), ("789", 0));
    assert_eq!(tail.header("etag"), first.header("etag"));
}

#[test]
fn only_a_file_that_cannot_change_and_is_not_logged_is_constant() {
    let logged = Settings {
        access_log: true,
        ..IMAGE
    };
    for (settings, target, mark) in [
        (IMAGE, "/", "true"),
        (IMAGE, "/fallback", ""),
        (MOUNT, "/", ""),
        (logged, "/", ""),
    ] {
        let received = Fixture::new(settings, &["index.html"]).get(target, &[PAGE]);
        assert_eq!(received.header("minicloud-constant"), mark, "{settings:?}");
    }
}
