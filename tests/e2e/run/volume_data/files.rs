//! Files in and out of a volume on another node, with GNU tar.
use super::{folder, read, shell};
use crate::run::copies::{ask, start_files, wait_for_copies, wait_for_successor};
use crate::support::{Cluster, quote, wait_until};

const TREE: &str = "mkdir -p in/empty 'in/é ü'; echo one > 'in/é ü/file'; ln 'in/é ü/file' in/again; \
    ln -s again in/link; truncate -s 3M in/sparse; head -c 700000 /dev/urandom >> in/sparse; \
    : > in/$(printf 'n%.0s' {1..200}); chmod +x in/sparse; chmod 700 in/empty";
const DESCRIBE: &str = "describe() { (cd $1; find . ! -type d -printf '%p %y %m %n %l\\n' | sort; \
    find . -mindepth 1 -type d -printf '%p %m\\n' | sort; find . -type f -printf '%p %Ts\\n' | sort); }";

#[test]
fn imported_files_reach_the_task_and_all_copies() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=2,size=20m");
    let leader = wait_for_copies(manager, 2);

    shell(
        manager,
        &format!("{TREE}; tar cSzf in.tgz -C in .; minicloud volume import data in.tgz"),
    );
    shell(
        manager,
        "tar c --format=pax -C in . | minicloud volume import data",
    );
    assert_eq!(ask(manager, "put /data/own text"), "ok");
    assert_eq!(ask(manager, "exists /data/link"), "true");
    assert_eq!(ask(manager, "sync /data/own"), "ok");

    // The size limit of the task counts what was imported.
    shell(
        manager,
        "head -c 12M /dev/urandom > large; minicloud volume cp large data:",
    );
    assert_ne!(ask(manager, "write /data/own 0 8000000 1"), "ok");
    let large = manager.refused(&format!(
        "volume cp {} data:second",
        quote(cluster.folder().join("large"))
    ));
    assert!(large.contains("size limit"), "{large}");

    cluster.nodes[leader].kill();
    wait_for_successor(manager, leader);
    shell(
        manager,
        &format!(
            "{DESCRIBE}; mkdir out; minicloud volume export -o out.tar.gz data; tar xzf out.tar.gz -C out; \
         cmp large out/large; rm out/own out/large; diff -r in out; diff <(describe in) <(describe out)"
        ),
    );
}

#[test]
fn an_import_ends_at_the_size_limit_although_the_task_has_grown_meanwhile() {
    for copies in [1, 2] {
        import_beside_a_growing_task(copies);
    }
}

fn import_beside_a_growing_task(copies: usize) {
    let cluster = Cluster::with_workers(copies);
    let manager = &cluster.nodes[0];
    start_files(manager, &format!(",copies={copies},size=20m"));
    let leader = wait_for_copies(manager, copies);
    let (own, pause) = (
        folder(manager, &cluster.nodes[leader], "data"),
        cluster.folder().join("pause"),
    );

    shell(
        manager,
        "head -c 12M /dev/urandom > large; tar cf in.tar large; touch pause",
    );
    let slowly = "head -c 2M in.tar; for _ in {1..600}; do [ -e pause ] && sleep 0.1; done; tail -c +2097153 in.tar";
    std::thread::scope(|scope| {
        let import = scope.spawn(|| {
            shell(
                manager,
                &format!("! ({slowly}) | minicloud volume import data 2>&1"),
            )
        });
        wait_until("the import has begun", || {
            own.read_dir().unwrap().next().is_some()
        });
        assert_eq!(ask(manager, "write /data/own 0 12000000 1"), "ok");
        std::fs::remove_file(pause).unwrap();

        let error = import.join().unwrap();
        assert!(error.contains("size limit"), "{error}");
    });

    assert_eq!(ask(manager, "sync"), "ok");
    let events = manager.ok("events --since 1h --until 0s --filter type=volume");
    assert!(!events.contains("copy_behind"), "{events}");
}

#[test]
fn cp_follows_the_rules_of_docker() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("volume create data");
    assert_eq!(node.ok("volume files -q data"), "");

    let copies = [
        "d/f data:",
        "d/f data:/named",
        "d/f data:new/",
        "d data:/",
        "d data:copy",
        "d data:copy",
        "d/. data:content",
        "./d/. data:new",
    ];
    let copies = copies
        .map(|paths| format!("minicloud volume cp {paths}"))
        .join("; ");
    shell(node, &format!("mkdir d; echo text > d/f; {copies}"));
    let expected = "content/f copy/d/f copy/f d/f f named new/f";
    assert_eq!(
        Vec::from_iter(node.ok("volume files -rq -f type=file data").lines()).join(" "),
        expected
    );
    assert_eq!(node.ok("volume files -q data copy"), "copy/d\ncopy/f\n");

    let copies = [
        "data:f .",
        "data:/f named",
        "data:d .",
        "data:d copy",
        "data:copy/. .",
    ];
    let copies = copies
        .map(|paths| format!("minicloud volume cp {paths}"))
        .join("; ");
    let found = shell(
        node,
        &format!("mkdir out; cd out; {copies}; find . -type f | sort | xargs"),
    );
    assert_eq!(found, "./copy/f ./d/f ./f ./named\n");
    let special = "mkfifo pipe; ln -s pipe to-pipe; : > target; ln -s target link; minicloud volume cp data:f link; \
        for name in pipe to-pipe; do minicloud volume cp data:f $name || echo refused; done; \
        stat -c %F pipe link; cat target";
    assert_eq!(
        shell(node, special),
        "refused\nrefused\nfifo\nsymbolic link\ntext\n"
    );
    assert_eq!(
        shell(node, "minicloud volume cp data:d - | tar t | xargs"),
        "d d/f\n"
    );
}

#[test]
fn a_bad_archive_gets_one_line_and_touches_nothing_outside_the_volume() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("volume create data");
    shell(
        node,
        "mkdir d; cd d; echo old > file; tar cf ../good file; minicloud volume import data ../good; \
        head -c 900000 /dev/urandom > file; tar cf ../whole file; head -c 500000 ../whole > ../cut; \
        gzip < ../whole | head -c 500000 > ../cut.gz || true; cp file ../noise; : > ../empty; \
        head -c 1024 ../good > ../no-end; tar cPf ../parent --transform s,^,../, file; \
        ln -s ../.. up; tar cf ../through up; tar rf ../through --transform s,^,up/, file; \
        mkfifo pipe; tar cf ../special pipe",
    );

    for (archive, expected) in [
        ("cut", "not a complete tar archive"),
        ("cut.gz", "cannot read the archive"),
        ("noise", "not a complete tar archive"),
        ("empty", "not a complete tar archive"),
        ("no-end", "the archive ends too early"),
        ("parent", "invalid path '../file'"),
        ("through", "up is not a folder"),
        ("absent", "cannot open"),
    ] {
        let error = node.refused(&format!(
            "volume import data {}",
            quote(cluster.folder().join(archive))
        ));
        assert!(
            error.contains(expected) && error.lines().count() == 1,
            "{archive}: {error}"
        );
    }
    assert!(shell(node, "minicloud volume import data special 2>&1").contains("skipped pipe"));

    assert_eq!(node.ok("volume files -q data"), "file\nup\n");
    assert_eq!(read(node, "data:file"), "old\n");
    assert!(!folder(node, node, "data").join("../../file").exists());
    for command in [
        "files data up/volumes",
        "cp data:up/minicloud.pid -",
        "cp data:../x -",
    ] {
        let error = node.refused(&format!("volume {command}"));
        assert!(
            error.contains("no such file") || error.contains("invalid path"),
            "{error}"
        );
    }
}

#[test]
fn a_worker_reaches_the_files_of_the_volumes_that_it_holds() {
    let cluster = Cluster::with_workers(1);
    let [manager, worker] = &cluster.nodes[..] else {
        unreachable!()
    };
    manager.ok("volume create --copies 2 data");
    manager.ok("volume create private");
    shell(
        manager,
        "echo one > f; minicloud volume cp f data:f; minicloud volume cp f private:f",
    );
    wait_for_copies(manager, 2);

    shell(
        worker,
        "head -c 3000000 /dev/urandom > g; minicloud volume cp g data:g; tar c f | minicloud volume import data -",
    );
    shell(worker, "minicloud volume export data | tar xO g | cmp g");
    assert_eq!(worker.ok("volume files -q data"), "f\ng\n");
    assert_eq!(read(worker, "data:f"), "one\n");

    for command in [
        "volume files private",
        "volume export -o /dev/null private",
        "volume cp private:f /dev/null",
    ] {
        let error = worker.refused(command);
        assert!(
            error.contains("holds no copy of 'private'"),
            "{command}: {error}"
        );
    }
    let error = shell(worker, "! tar c g | minicloud volume import private - 2>&1");
    assert!(error.contains("holds no copy"), "{error}");
    assert!(
        worker
            .refused("volume rm data")
            .contains("run this on a manager")
    );
}

#[test]
fn a_database_stays_with_its_log() {
    let cluster = Cluster::with_workers(1);
    let manager = &cluster.nodes[0];
    start_files(manager, "");
    shell(
        manager,
        "mkdir old new; printf 'SQLite format 3\\0' | tee old/a.db > new/a.db; echo log > old/a.db-wal; \
         minicloud volume cp old data:; minicloud volume cp new data:",
    );

    let local = |name: &str| quote(cluster.folder().join(name));
    for paths in [
        format!("data:old/a.db {}", local("")),
        "data:old/a.db -".to_owned(),
        format!("{} data:", local("old/a.db")),
    ] {
        let refusal = manager.refused(&format!("volume cp {paths}"));
        assert!(
            refusal.contains("old/a.db-wal: copy its folder"),
            "{refusal}"
        );
    }

    let replacing = format!("volume cp {} data:old", local("new/a.db"));
    let refusal = manager.refused(&replacing);
    assert!(refusal.contains("stop that service first"), "{refusal}");
    manager.ok("service scale files=0");

    // The log of a database that is replaced goes with it.
    for (source, target) in [("new/a.db", "old/a.db"), ("new/.", "old")] {
        let script = format!(
            "minicloud volume cp old data:; minicloud volume cp {source} data:{target}; minicloud volume cp data:old/a.db ."
        );
        shell(manager, &script);
        let script =
            format!("minicloud volume cp data:{source} {target}; ls old; echo log > old/a.db-wal");
        assert_eq!(shell(manager, &script).trim(), "a.db");
    }
}
