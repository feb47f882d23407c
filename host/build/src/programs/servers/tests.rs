use minicloud_keys::{SKIP_VARIABLE, Verdict};
use minicloud_shell::Process;

use super::gunicorn;
use crate::Findings;
use crate::programs::rehearsal::rehearse;
use crate::programs::sandbox::Files;
use crate::programs::start::Start;
use crate::programs::tree::Entry;

/// The command can begin with variables. Its service publishes a port.
fn findings(command: &str, files: &[(&str, &[u8])]) -> Findings {
    let (mut image, mut process, mut start) =
        (Files::default(), Process::default(), Start::default());
    for (name, content) in files {
        let entry = Entry::Memory((*content).into());
        image.tree.insert(&format!("/app/{name}"), entry).unwrap();
    }
    process.command = Process::shell_form(command);
    let programs = "daphne fastapi flask gunicorn hypercorn python uvicorn uwsgi waitress-serve";
    process.programs = programs.split(' ').map(str::to_owned).collect();
    process.folder = "/app".to_owned();
    start.has_clients = true;
    rehearse(&process, image, Some(&start)).findings
}

/// Returns the place of each obstacle with the name that accepts it.
fn refused(command: &str, files: &[(&str, &[u8])]) -> Vec<String> {
    let shorten = |line: &String| {
        let name = line.rsplit('\'').nth(3).unwrap_or("-");
        format!("{} {name}", line.split_once(": ").unwrap().0)
    };
    findings(command, files)
        .obstacles
        .iter()
        .map(shorten)
        .collect()
}

#[test]
fn ordinary_commands_have_no_obstacles() {
    for command in [
        "gunicorn app",
        "gunicorn -b unix:/a -b :80 -w4 --threads=2 -t 300 --max-requests 9 --access-logfile - --preload app",
        "python -m gunicorn -k uvicorn.workers.UvicornWorker --worker-tmp /dev/shm --umask 0 app",
        "uvicorn app:app --host 0.0.0.0 --workers 4 --no-access-log --proxy-headers",
        "uwsgi --http :80 -w app -M --harakiri 30 --max-requests 9 --cheaper 2",
        "waitress-serve --listen=*:80 --threads 8 --no-ipv6 --call app:create",
        "flask --app app run --debug",
        "PYTHONHASHSEED=random PYTHON_VERSION=3 python -uI -Wignore app.py -O",
        "python manage.py runserver 0.0.0.0:8000",
    ] {
        assert_eq!(refused(command, &[]), [""; 0], "{command}");
    }
}

#[test]
fn a_setting_that_a_task_would_drop_is_an_obstacle_until_it_is_skipped() {
    for (command, name) in [
        ("gunicorn --statsd-host a:1 app", "gunicorn:statsd_host"),
        (
            "GUNICORN_CMD_ARGS='--certfile=a' gunicorn app",
            "gunicorn:certfile",
        ),
        (
            "gunicorn -k shop.UvicornWorker app",
            "gunicorn:worker_class",
        ),
        ("gunicorn -b :80 -b :81 app", "gunicorn:bind"),
        ("gunicorn -b127.0.0.1:80 app", "gunicorn:bind"),
        ("uwsgi --http :80 --chroot /jail", "uwsgi:chroot"),
        ("uwsgi --http localhost:80", "uwsgi:http"),
        ("uwsgi --http :80 --socket :81", "uwsgi:socket"),
        ("UVICORN_SSL_CERTFILE=a uvicorn app", "uvicorn:ssl_certfile"),
        ("uvicorn app --host ::1", "uvicorn:host"),
        ("fastapi run --host=localhost", "uvicorn:host"),
        ("waitress-serve --unix-socket=a app", "waitress:unix_socket"),
        ("flask run --cert adhoc", "werkzeug:ssl_context"),
        ("FLASK_RUN_HOST=127.0.0.1 flask run", "werkzeug:hostname"),
        (
            "python manage.py runserver 127.0.0.1:80",
            "runserver:address",
        ),
    ] {
        let found = refused(command, &[]);
        assert!(
            found.len() == 1 && found[0].ends_with(name),
            "{command}: {found:?}"
        );

        let skipping = format!("{SKIP_VARIABLE}=a:b,{name} {command}");
        assert_eq!(refused(&skipping, &[]), [""; 0], "{command}");
    }
}

#[test]
fn some_obstacles_cannot_be_skipped() {
    let first = |command| findings(command, &[]).obstacles.remove(0);
    assert!(first("gunicorn -b unix:/a --bind=unix:/b app").contains("Unix socket"));
    assert!(first("hypercorn app").contains("use uvicorn"));
    assert!(first("daphne app").contains("use uvicorn"));
    assert!(first("gunicorn --wokers 2 app").contains("no option --wokers"));
    assert!(first("gunicorn --work 2 app").contains("no option --work"));
}

#[test]
fn the_file_of_gunicorn_is_read_in_any_encoding() {
    let file = b"# J\xfcrgen\ndaemon = False\nprotocol = 'http'\nsyslog = True  # yes\nbind = ['127.0.0.1:80']\n\
                 certfile = os.getenv('A')\nother = 1";
    let files = [("web/gunicorn.conf.py", &file[..])];
    let expected = [
        "/app/web/gunicorn.conf.py:4 gunicorn:syslog",
        "/app/web/gunicorn.conf.py:5 gunicorn:bind",
    ];
    assert_eq!(refused("gunicorn --chdir web app", &files), expected);
    assert_eq!(
        refused("gunicorn -c web/gunicorn.conf.py -b :80 app", &files),
        expected[..1]
    );

    let unchecked = |command| findings(command, &files).unchecked.join("|");
    assert!(
        unchecked("gunicorn --chdir web app")
            .contains("'certfile', which /app/web/gunicorn.conf.py:6")
    );
    assert!(unchecked("gunicorn -c other.py app").contains("/app/other.py"));
}

#[test]
fn each_setting_of_gunicorn_has_a_verdict() {
    for known in gunicorn::known() {
        assert_ne!(
            gunicorn::TABLE.verdict(known.name),
            Verdict::Unknown,
            "{}",
            known.name
        );
    }
}

#[test]
fn each_active_setting_in_a_file_of_uwsgi_is_checked() {
    let ini = b"[uwsgi]\nhttp = :80\nhook-pre-app = exec:migrate\n; mule\nroute = ^/ addheader:A: b\n\
                if-env = UNSET\ncron = a\nendif =\nif-env = SET\nattach-daemon = b\nendif =\n\
                project = shop\nmodule = %(project).wsgi\nstats-http = false\nroute = ^/ break:403\n[other]\nmule";
    let expected = [
        "its command uwsgi:mule",
        "/app/a.ini:3 uwsgi:hook-pre-app",
        "/app/a.ini:10 uwsgi:attach-daemon",
        "/app/a.ini:15 uwsgi:route",
    ];
    assert_eq!(
        refused("SET=1 uwsgi --master a.ini --mule", &[("a.ini", ini)]),
        expected
    );
}

#[test]
fn the_protocol_of_uwsgi_is_an_obstacle_only_if_all_settings_are_known() {
    let found = |ini: &str| findings("uwsgi --ini a.ini", &[("a.ini", ini.as_bytes())]).obstacles;
    assert!(found("[uwsgi]\nsocket = :80")[0].contains("protocol"));
    assert!(found("[uwsgi]\nsocket = :80\nini = later.ini").is_empty());
    assert!(found("[uwsgi]\nini = a.ini").is_empty());
}

#[test]
fn a_setting_of_the_interpreter_that_changes_results_is_an_obstacle() {
    for (command, expected) in [
        ("python -X dev -uO app.py", "its command python:-O"),
        (
            "python -u -m uvicorn a:a --uds a",
            "its command uvicorn:uds",
        ),
        ("PYTHONPATH=/a python -E -m app", "its command python:-E"),
        (
            "PYTHONHASHSEED=0 gunicorn app",
            "PYTHONHASHSEED python:PYTHONHASHSEED",
        ),
    ] {
        assert_eq!(refused(command, &[]), [expected]);
    }
}

#[test]
fn a_server_cannot_write_into_a_pipe() {
    let obstacles = |command| findings(command, &[]).obstacles.concat();
    assert!(obstacles("gunicorn app | cat").contains("without a pipe"));
    assert!(obstacles("gunicorn app | python -m json.tool").contains("without a pipe"));
    assert_eq!(obstacles("A=$(python -V | cat); gunicorn app >> log"), "");
}
