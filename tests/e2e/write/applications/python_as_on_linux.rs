//! Python does in a task what it does on this machine, with the project in `tests/e2e/frameworks/linux`.
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::process::Command;
use std::thread;

use super::{Shop, in_repository};
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::programs::{Background, installed};
use crate::support::{http, quote, wait_for, wait_until};

const PARTS: &str = "thread_locals asgiref appending locks local_time formats annotations variables metrics tls sentry";

fn project() -> Option<Shop> {
    let site = Site::start(1).filter(|_| installed(&["openssl", "python3"]))?;
    Some(Shop::copy_of(site, "tests/e2e/frameworks/linux"))
}

fn built() -> Option<Shop> {
    let shop = project()?;
    shop.ok("build -t app .");
    Some(shop)
}

/// Returns the command for the Python of this machine, with the same packages.
fn native_python(shop: &Shop) -> &'static str {
    shop.shell(
        "python3 -m venv ../native; ../native/bin/python -m pip install -q -r requirements.txt",
    );
    "../native/bin/python -B"
}

/// Starts a service whose port 80 is published.
fn serve(shop: &Shop, port: u16, flags: &str, command: &str) -> SocketAddr {
    shop.ok(&format!(
        "service create --name web-{port} --publish {port}:80 {flags} app {command}"
    ));
    SocketAddr::new(shop.site.cluster.nodes[0].ip, port)
}

fn get(address: SocketAddr, path: &str) -> String {
    let (status, body) = wait_for(path, || http(address, path));
    assert_eq!(status, 200, "{path}: {body}");
    body
}

/// Sends ten requests at once. The path of each ends with its number.
fn get_ten(address: SocketAddr, path: &str) -> Vec<String> {
    thread::scope(|scope| {
        let start = |number| scope.spawn(move || get(address, &format!("{path}{number}")));
        let requests = Vec::from_iter((0..10).map(start));
        requests.into_iter().map(|it| it.join().unwrap()).collect()
    })
}

fn bind(shop: &Shop, folder: &str, target: &str) -> String {
    let source = shop.folder.join(folder);
    let mount = format!("type=bind,source={},target={target}", source.display());
    format!("--mount {}", quote(mount))
}

fn wait_for_log(shop: &Shop, port: u16, text: &str) {
    wait_until(text, || {
        shop.ok(&format!("service logs web-{port}")).contains(text)
    });
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_script_prints_the_same() {
    let Some(shop) = built() else { return };
    let (ip, python) = (shop.site.cluster.nodes[0].ip, native_python(&shop));
    let address = format!("-addext subjectAltName=IP:{ip}");
    for (name, more) in [("server", &*address), ("other", &address), ("named", "")] {
        shop.shell(&format!(
            "openssl req -x509 -newkey rsa:2048 -nodes -keyout {name}.key -out {name}.pem -subj /CN={name} {more}"
        ));
    }
    let mut outside = Command::new("python3");
    outside
        .args(["outside.py", &ip.to_string()])
        .current_dir(&shop.folder);
    let _outside = Background::start(outside);
    wait_until("the servers listen", || {
        shop.folder.join("addresses").exists()
    });

    let project = bind(&shop, ".", "/app");
    let flags = format!("--env-file addresses --egress {ip} --egress-ca server.pem {project}");
    let native = shop.shell(&format!("env $(cat addresses) {python} same.py {PARTS}"));
    let own = shop.ok_without_notices(&format!("run --rm {flags} app python same.py {PARTS}"));
    assert_eq!(own.trim(), native.trim());

    let own = shop.ok("run --rm -e LOGURU_LEVEL=WARNING app python same.py variables");
    assert_eq!(own, "== variables\nWARNING\nERROR\n");

    let modes = "sh -c 'umask 027; python private.py /data'";
    let native = shop.shell(&format!(
        "mkdir native own; umask 027; {python} private.py native"
    ));
    let own = shop.ok(&format!(
        "run --rm {} app {modes}",
        bind(&shop, "own", "/data")
    ));
    assert_eq!(own.trim(), native.trim());
    let list = |folder: &str| shop.shell(&format!("cd {folder}; stat -c '%n %a' *"));
    assert_eq!(list("own"), list("native"));
    let read_only = bind(&shop, "own", "/data,readonly");
    let opening = "python -c 'import os; os.chmod(\"/data/key\", 0o666)'";
    assert_contains(
        &shop.refused(&format!("run --rm {read_only} app {opening}")),
        "Read-only",
    );

    let mixing =
        "python -uc 'import sys; print(1); print(2, file=sys.stderr); print(3)' 2>&1 | cat";
    let script = quote(format!("seq 2 | while read n; do {mixing}; done"));
    assert_eq!(
        shop.ok(&format!("run --rm app sh -c {script}")),
        "1\n2\n3\n".repeat(2)
    );

    let filling =
        "python -c 'import pathlib; pathlib.Path(\"/small/a\").write_bytes(bytes(3_000_000))'";
    let mount = "--mount type=tmpfs,target=/small,size=1m";
    let log = shop.refused(&format!("run --rm {mount} app {filling}"));
    assert_contains(&log, "No space left on device");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn tasks_share_their_locks_and_no_random_values() {
    let Some(shop) = built() else { return };
    let random_part = "run --rm app python -c 'import bson; print(str(bson.ObjectId())[8:18])'";
    assert_ne!(shop.ok(random_part), shop.ok(random_part));
    let process = "python -c 'import os; print(os.getpid())'";
    let twice = quote(format!("{process}; {process}"));
    let ids = shop.ok(&format!("run --rm app sh -c {twice}"));
    assert_eq!(BTreeSet::from_iter(ids.lines()).len(), 2, "{ids}");

    shop.write("data/count", "0000");
    let counting = format!(
        "run --rm {} app python count.py",
        bind(&shop, "data", "/data")
    );
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| shop.ok(&counting));
        }
    });
    assert_eq!(shop.shell("cat data/count"), "0080");

    // A program of the machine has the second byte.
    let holding = "import fcntl, time; file = open('data/count', 'r+'); fcntl.lockf(file, fcntl.LOCK_EX, 1, 1); \
        open('locked', 'w'); time.sleep(600)";
    let mut holder = Command::new("python3");
    holder.args(["-c", holding]).current_dir(&shop.folder);
    let _holder = Background::start(holder);
    wait_until("the lock", || shop.folder.join("locked").exists());
    let locking = |start: u32| {
        let code = format!("import fcntl; fcntl.lockf(open('/data/count', 'r+'), 6, 1, {start})");
        let data = bind(&shop, "data", "/data");
        format!("run --rm {data} app python -c {}", quote(code))
    };
    shop.ok(&locking(0));
    assert_contains(&shop.refused(&locking(1)), "BlockingIOError");
    assert_contains(&shop.refused("run --rm app python -O -c 0"), "'python:-O'");

    let custom =
        "mkdir /tmp/a; echo 'print(7)' > /tmp/a/sitecustomize.py; PYTHONPATH=/tmp/a python -c 0";
    assert_eq!(
        shop.ok(&format!("run --rm app sh -c {}", quote(custom))),
        "7\n"
    );

    let waiting = "import asyncio, threading\nwith (lock := threading.RLock()): asyncio.run(asyncio.to_thread(lock.acquire))";
    let log = shop.refused(&format!("run --rm app python -c {}", quote(waiting)));
    assert_contains(&log, "'python:RLock'");

    let hiding =
        "import threading\ntry: threading.Timer(1, print).start()\nexcept RuntimeError: pass";
    let log = shop.ok(&format!("run --rm app python -c {}", quote(hiding)));
    assert_contains(&log, "<string>:2 cannot start a thread");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn asgi_requests_share_the_memory_and_no_thread_local_values() {
    let Some(shop) = built() else { return };
    let django = serve(
        &shop,
        8000,
        "",
        "uvicorn --host 0.0.0.0 --port 80 users:app",
    );
    let expected = Vec::from_iter((0..10).map(|user| format!("{user} {user}")));
    assert_eq!(get_ten(django, "/?user="), expected);

    let found = serve(&shop, 8002, "", "");
    wait_for_log(&shop, 8002, "the task has run");
    assert_eq!(get_ten(found, "/?user=").concat(), "0123456789");
    assert_eq!(get(found, "/count"), "10");
    shop.ok("service update --force web-8002");
    wait_for_log(&shop, 8002, "the application has shut down");

    shop.ok("service update --idle-timeout 1s web-8002");
    assert!(!shop.ok("service logs web-8002").contains("asleep"));
    get(found, "/later");
    wait_for_log(&shop, 8002, "falls asleep with tasks of asyncio left");

    assert_contains(&shop.refused("run --rm --instances 2 app"), "'asgi:tasks'");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn an_instance_is_a_process_of_gunicorn() {
    let Some(shop) = built() else { return };
    let keys = |address| BTreeSet::from_iter(get_ten(address, "/?seconds=0.2")).len();
    for (port, (options, count)) in
        (8000..).zip([("--threads 4", 1), ("-w 2", 2), ("-w 2 --preload", 1)])
    {
        let address = serve(
            &shop,
            port,
            "",
            &format!("gunicorn -b :80 {options} worker:app"),
        );
        assert_eq!(keys(address), count, "{options}");
    }

    shop.write("data/journal", "");
    let flags = &format!("{} -e JOURNAL=/data/journal", bind(&shop, "data", "/data"));
    let address = serve(
        &shop,
        8003,
        flags,
        "gunicorn -b :80 -c hooks.py --max-requests 2 worker:app",
    );
    let [first, second, third] = [(); 3].map(|()| get(address, "/"));
    assert!(first == second && second != third);
    shop.ok("service update --force web-8003");
    wait_for_log(&shop, 8003, "answered / with 200");
    wait_for_log(&shop, 8003, "the master has ended");
    let expected = "request\nrequest\nexit\nrequest\nexit\n";
    wait_until(expected, || shop.shell("cat data/journal") == expected);
    assert_eq!(http(address, &"/a".repeat(50)).unwrap().0, 400);

    let hooked = serve(
        &shop,
        8008,
        "",
        "gunicorn -b :80 -w 2 -c rates.py worker:app",
    );
    assert_eq!(get_ten(hooked, "/?seconds=0.1"), ["loaded"; 10]);

    // The timeout of the service comes before that of its command.
    let hasty = "gunicorn -b :80 --timeout 1 worker:app";
    for (port, flags, status) in [(8004, "", 504), (8005, "--request-timeout 9s", 200)] {
        let address = serve(&shop, port, flags, hasty);
        get(address, "/");
        assert_eq!(http(address, "/?seconds=2").unwrap().0, status);
    }

    let local = "gunicorn -b 127.0.0.1:80 worker:app";
    let closed = serve(&shop, 8006, "", local);
    get(
        serve(&shop, 8007, "-e MINICLOUD_SKIP=gunicorn:bind", local),
        "/",
    );
    assert_eq!(http(closed, "/"), None);
    assert_contains(
        &shop.refused("run --rm app gunicorn --log-syslog worker:app"),
        "'gunicorn:syslog'",
    );
}

#[test]
#[ignore = "installs the tools of the adapter; cargo xtask test --full runs it"]
fn the_check_finds_what_would_fail_in_a_task() {
    let Some(site) = Site::start(1).filter(|_| installed(&["python3"])) else {
        return;
    };
    let shop = Shop::empty(site);
    shop.write("Dockerfile", "FROM python\nCOPY . .\n");
    let with_settings = |more: &str| {
        let services = [
            ("web", "gunicorn -b 127.0.0.1:80 app"),
            ("script", "uv run app.py"),
            ("worker", "python -m celery worker"),
        ];
        let lines = services.map(|(name, command)| {
            format!("  {name}: {{build: ., command: '{command}', ports: ['80'], {more}}}\n")
        });
        let text = format!(
            "services:\n  redis: {{image: 'redis:7'}}\n{}",
            lines.concat()
        );
        shop.write("compose.yml", text);
    };

    with_settings("");
    let (report, names) = (
        shop.refused("compose check"),
        ["gunicorn:bind", "uv:run", "redis:lua"],
    );
    for name in names {
        assert_contains(&report, &format!("add '{name}' to 'skip'"));
    }

    with_settings(&format!("x-minicloud: {{skip: {names:?}}}"));
    shop.ok("compose check");
}

#[test]
#[ignore = "installs the real servers; cargo xtask test --full runs it"]
fn the_tables_have_the_settings_of_the_real_servers() {
    let Some(shop) = project() else { return };
    let guest = quote(in_repository("adapters/python/guest"));
    let check = format!("{} tables.py {guest}", native_python(&shop));
    shop.shell(&format!("{check} pip"));
    if installed(&["uwsgi_python3"]) {
        shop.shell(&format!("{check} uwsgi"));
    }
}
