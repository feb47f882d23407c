//! Runs scripts on files in memory.
mod bash;
mod dash;
mod package;
mod settings;

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use super::*;

/// Its only program is `python`, which exits with its first argument if that is a number, and prints its input.
#[derive(Default)]
struct Fake {
    /// `None` for a folder.
    files: BTreeMap<String, Option<Vec<u8>>>,
    output: String,
    errors: String,
    programs: Vec<Program>,
    refusals: Vec<String>,
    connections: Vec<String>,
    slept: Duration,
    steps: usize,
    package: Option<Package>,
}

impl System for Fake {
    fn kind(&self, path: &str) -> Option<FileKind> {
        match self.files.get(path).or((path == "/").then_some(&None))? {
            Some(_) => Some(FileKind::File),
            None => Some(FileKind::Folder),
        }
    }

    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        let content = self.files.get(path).cloned().flatten();
        content.ok_or(io::ErrorKind::NotFound.into())
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let inside = self.files.keys().filter(|it| path::parent(it) == folder);
        let names = Vec::from_iter(inside.map(|it| path::file_name(it).to_owned()));
        let exists = !names.is_empty() || self.kind(folder).is_some();
        exists
            .then_some(names)
            .ok_or(io::ErrorKind::NotFound.into())
    }

    fn write(&mut self, path: &str, data: &[u8], mode: Write) -> io::Result<()> {
        let old = self.read(path).ok().filter(|_| mode == Write::Append);
        self.files.insert(
            path.to_owned(),
            Some([&old.unwrap_or_default(), data].concat()),
        );
        Ok(())
    }

    fn create_folder(&mut self, path: &str) -> io::Result<()> {
        if self.kind(path).is_some() {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        self.files.insert(path.to_owned(), None);
        Ok(())
    }

    fn remove(&mut self, path: &str) -> io::Result<()> {
        if !self.list(path)?.is_empty() {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        self.files
            .remove(path)
            .map(drop)
            .ok_or(io::ErrorKind::NotFound.into())
    }

    fn copy(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.write(to, &self.read(from)?, Write::Replace)
    }

    fn print(&mut self, target: Target, data: &[u8]) {
        match target {
            Target::Output => self.output.push_str(&String::from_utf8_lossy(data)),
            _ => self.errors.push_str(&String::from_utf8_lossy(data)),
        }
    }

    fn read_line(&mut self) -> Vec<u8> {
        Vec::new()
    }

    /// The third attempt succeeds.
    fn connects(&mut self, host: &str, port: u16) -> bool {
        self.connections.push(format!("{host}:{port}"));
        self.connections.len() >= 3
    }

    fn sleep(&mut self, duration: Duration) {
        self.slept += duration;
    }

    fn now(&self) -> Duration {
        Duration::from_secs(1_709_210_096) + self.slept
    }

    fn has_program(&self, name: &str) -> bool {
        name == "python"
    }

    fn package(&self) -> Option<&Package> {
        self.package.as_ref()
    }

    fn start(&mut self, program: Program) -> u32 {
        self.programs.push(program);
        self.programs.len() as u32
    }

    fn wait(&mut self, program: u32) -> Outcome {
        let program = &self.programs[program as usize - 1];
        let is_captured = program.output == Target::Capture;
        Outcome {
            code: program
                .args
                .get(1)
                .and_then(|it| it.parse().ok())
                .unwrap_or(0),
            output: program
                .input
                .clone()
                .filter(|_| is_captured)
                .unwrap_or_default(),
            errors: Vec::new(),
        }
    }

    fn refuse(&mut self, refusal: Refusal) -> bool {
        self.refusals.push(refusal.to_string());
        false
    }

    fn step(&mut self) -> bool {
        self.steps += 1;
        self.steps < 2_000
    }
}

fn run_in(mut fake: Fake, args: &[&str]) -> (u8, Fake) {
    let args = Vec::from_iter(args.iter().map(|it| it.to_string()));
    let code = Shell::new(&mut fake, BTreeMap::new(), "/").run(&args);
    (code, fake)
}

fn run(script: &str) -> (u8, Fake) {
    run_in(
        Fake::default(),
        &["bash", "-c", script, "name", "one", "two words"],
    )
}

#[test]
fn an_entry_script_prepares_and_then_becomes_the_command() {
    let mut fake = Fake::default();
    let script = "\u{feff}#!/usr/bin/env bash\r\nset -eu\r\nsource venv/bin/activate\r\nA=1 ./manage.py migrate\r\nexec \"$@\"\r\n";
    fake.write("/entry.sh", script.as_bytes(), Write::Replace)
        .unwrap();
    fake.write("/manage.py", b"#!/usr/bin/env python\n", Write::Replace)
        .unwrap();

    let (code, fake) = run_in(
        fake,
        &[
            "tini",
            "--",
            "/entry.sh",
            "poetry",
            "run",
            "/venv/bin/python",
            "7",
        ],
    );
    let started = fake
        .programs
        .iter()
        .map(|it| (it.args.join(" "), it.env.contains_key("A"), it.is_last));
    let expected = [
        ("python ./manage.py migrate".to_owned(), true, false),
        ("python 7".to_owned(), false, true),
    ];
    assert_eq!((code, Vec::from_iter(started)), (7, expected.to_vec()));
}

#[test]
fn an_entry_script_that_starts_again_as_another_user_continues() {
    let script = r#"if [ "$(id -u)" = 0 ]; then usermod -o -u 911 app; exec gosu 911:7 sh "$0"; fi
        echo $(id -u) $(id -g); su - app -c 'whoami; id -u'; runuser -u root -- id -u"#;
    let mut fake = Fake::default();
    fake.write("/entry.sh", script.as_bytes(), Write::Replace)
        .unwrap();

    let (code, fake) = run_in(fake, &["sh", "/entry.sh"]);
    assert_eq!((code, fake.output.as_str()), (0, "911 7\napp\n1000\n0\n"));
}

#[test]
fn supervisord_starts_its_programs_in_the_background() {
    let file = "[supervisord]\n[program:a]\ncommand=python 'a b' ; one\n  %(ENV_N)s\nenvironment=A=\"1,2\",B=3\n\
        [program:b]\ncommand=python b\npriority=1\ndirectory=/app\n[program:c]\ncommand=cron\nautostart=false";
    let script =
        format!("cat > s.conf <<'END'\n{file}\nEND\nN=7 supervisord -c s.conf; exec python");

    let (_, fake) = run(&script);
    let describe = |it: &Program| format!("{:?} {} {:?}", it.args, it.folder, it.env.get("A"));
    let expected = [
        r#"["python", "b"] /app None"#,
        r#"["python", "a b", "7"] / Some("1,2")"#,
        r#"["python"] / None"#,
    ];
    assert_eq!(Vec::from_iter(fake.programs.iter().map(describe)), expected);

    let (_, fake) = run(&script.replace("false", "true"));
    assert_eq!(
        fake.refusals,
        ["the program 'cron' cannot run in WebAssembly"]
    );
}

#[test]
fn envsubst_replaces_exported_variables() {
    let script = "export a=1 b=2; c=3; t='$a ${b} [$c] ${a:-x} $1'; echo $t | envsubst; echo $t | envsubst '$b'";
    let expected = "1 2 [] ${a:-x} $1\n$a 2 [$c] ${a:-x} $1\n";
    assert_eq!(run(script).1.output, expected);
}

#[test]
fn programs_take_part_in_lists_and_pipes() {
    let (code, fake) =
        run("python 3 && python no; echo $?; echo $(echo a | python); python 4 & wait $!");
    assert_eq!(
        (code, fake.output.as_str(), fake.programs.len()),
        (4, "3\na\n", 3)
    );
}

#[test]
fn the_usual_waits_become_connections() {
    for (script, address) in [
        ("while ! nc -z -w 1 db 5432; do sleep 0.1; done", "db:5432"),
        ("until pg_isready -h db -U me; do sleep 1; done", "db:5432"),
        (
            "PGHOST=db PGPORT=6; until pg_isready -q; do sleep 1; done",
            "db:6",
        ),
        (
            r"until psql postgres://a:b@db:7/c -c '\q'; do sleep 1; done",
            "db:7",
        ),
        (
            "until mysqladmin ping -hdb -psecret --silent; do sleep 1; done",
            "db:3306",
        ),
        ("while !</dev/tcp/db/1; do sleep 1; done", "db:1"),
        (
            "until (echo > /dev/tcp/db/1) &>/dev/null; do sleep 1; done",
            "db:1",
        ),
        ("./wait-for-it.sh db:2 -t 0 -- true", "db:2"),
    ] {
        let (code, fake) = run(script);
        assert_eq!(
            (code, fake.connections),
            (0, vec![address.to_owned(); 3]),
            "{script}"
        );
        assert!(fake.slept > Duration::ZERO, "{script}");
    }
    assert_eq!(run("date +%FT%T").1.output, "2024-02-29T12:34:56\n");
}

#[test]
fn what_is_not_implemented_ends_the_script() {
    let deep = "(".repeat(10_000);
    for (script, expected) in [
        ("curl x", "the program 'curl' cannot run"),
        ("if nginx -t; then :; fi", "'nginx'"),
        ("x=$(git describe)", "'git'"),
        ("sed 1q f", "does not support 'sed 1q f'"),
        ("sed -E 's/a.*?b//' f", "does not support"),
        (r"grep '\d' f", "does not support"),
        ("echo {a..c}", "cannot expand the braces"),
        (r"read a <<< 'b\c'", "does not support"),
        ("printf %d 010", "does not support"),
        ("find . -newer f", "does not support"),
        ("psql -f schema.sql", "does not support"),
        ("a[1]=2", "array"),
        ("a=(1); unset 'a[0]'", "does not support"),
        ("true | false; echo ${PIPESTATUS[0]}", "lacks $PIPESTATUS"),
        ("f() { echo $FUNCNAME; }; f", "lacks $FUNCNAME"),
        ("TZ=Asia/Tokyo date +%F", "does not support TZ"),
        ("tail -f log", "does not support"),
        ("exec 3>f", "descriptor 3"),
        ("echo 'a", "not closed"),
        ("{ python; } &", "background"),
        ("sh", "no interactive shell"),
        ("f() { f; }; f", "nested"),
        ("a=x; while :; do a=$a$a; done", "longer than"),
        (&deep.replace('(', "( "), "nested"),
    ] {
        let (code, fake) = run(&format!("{script}\necho continued"));
        assert!(
            fake.refusals.concat().contains(expected),
            "{script:.40}: {:?}",
            fake.refusals
        );
        assert_eq!((code, fake.output.as_str()), (127, ""), "{script:.40}");
    }
}

#[test]
fn a_service_replaces_the_command_as_in_docker() {
    let words = |text: &str| Vec::from_iter(text.split_whitespace().map(str::to_owned));
    let process = Process {
        entrypoint: words("entry"),
        command: words("serve"),
        lines: [("work".to_owned(), "job".to_owned())].into(),
        ..Process::default()
    };
    assert_eq!(
        Process::decode(&String::from_utf8(process.encode()).unwrap()),
        process
    );

    for (entrypoint, args, expected) in [
        (None, "", "entry serve"),
        (None, "a", "entry a"),
        (Some("other"), "", "other"),
        (Some(""), "work", "/bin/sh -c job"),
    ] {
        let args = process.args(entrypoint.map(words).as_deref(), &words(args));
        assert_eq!(args, words(expected));
    }
}
