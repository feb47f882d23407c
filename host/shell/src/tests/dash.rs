//! Compares scripts for `sh` with dash, and tests where Alpine differs.
use super::*;

const SCRIPTS: &[&str] = &[
    r#"P="a b"; printf '[%s]' ${P:+--password="$P"} ${no:-x "y z" $P} ${P+"$P"c d} ${no:-""} ${no:+""} "${no:-$P}" "${P:+"$@"}""#,
    r#"touch f; printf '[%s]' ${no:-"*"} ${no:-*} ${1+"$@"} ${no:-~/a} ${a:=x "y z"} ${no:-${no:-"p q"}}; b=${no:-1  "2"}; echo "$b""#,
    r#"export D=~/data E="~/e" F=a:~/f:~ G=a~/g; H=$D:~/h; f() { local I=~; echo $I; }; f; echo $D $E $F $G $H"#,
    "echo a; . ./missing; echo b",
    "[ 1 == 1 ]; echo $?; [[ a ]]; echo $?; echo A=1 > e; source ./e; echo -e $? $A; [ == = == ]; echo $?",
    r"/bin/echo -e 'a\nb'; /bin/echo 'c\nd'; /usr/bin/test a == a; echo $?",
    "mkdir -p app/bin; cd app; echo 'echo own $1; exit 3' > bin/test; chmod +x bin/test; ./bin/test unit; echo $?",
    "echo '[[ a ]] && echo yes' > s; chmod +x s; bash -c ./s",
    "echo a > f; cat missing f; echo $?",
    "touch f; readlink f; echo $?; readlink absent || echo none",
    r#"echo 'a\nb' "[$RANDOM]""#,
    r#"X=a; echo `echo \$X` "`echo \"b  c\" \`echo d\``" `echo '\\x'`; B=1 C=2 printenv B no C; echo $?"#,
    r#"mkdir -p d/s; touch d/a z; ls z d/s d; ls d; printf '\303%s\n' "" > f; printf '\303\251' | wc -l; shift 5; echo on"#,
    "umask 027; umask; (umask u=rwx,go=; umask; sh -c umask); umask g+w; umask",
];

#[test]
fn scripts_do_what_they_do_in_dash() {
    bash::compare_with("dash", SCRIPTS);
}

#[test]
fn the_shell_of_alpine_keeps_backslashes_and_has_random_numbers() {
    let mut fake = Fake::default();
    fake.write(ALPINE_FILE, b"3", Write::Replace).unwrap();
    let script = r#"echo 'a\nb'; echo -e 'c\nd'; [ "$RANDOM" ] && echo random"#;
    assert_eq!(
        run_in(fake, &["sh", "-c", script]).1.output,
        "a\\nb\nc\nd\nrandom\n"
    );
}

#[test]
fn only_wait_waits_for_a_sleep_in_the_background() {
    assert_eq!(run("sleep 2 & echo on").1.slept, Duration::ZERO);
    assert_eq!(
        run("sleep 2 & sleep 5 & sleep 1; wait $!").1.slept,
        Duration::from_secs(5)
    );
}

#[test]
fn only_a_log_of_a_program_in_the_background_can_go_elsewhere() {
    assert_eq!(run("python >> worker.log 2>&1 &").0, 0);
    assert_eq!(run("python > catalog.json & wait").0, 127);
}

#[test]
fn printf_writes_any_byte() {
    let (_, fake) = run(r"printf '\377%s' a > /f; echo -e '\0376' >> /f");
    assert_eq!(fake.read("/f").unwrap(), b"\xffa\xfe\n");
}

#[test]
fn a_loop_stops_if_nobody_knows_what_its_program_has_read() {
    let script = |more| format!("seq 2 | while read n; do python {more}; echo $n; done");
    assert_eq!(run(&script("< /dev/null")).1.output, "1\n2\n");
    let (code, fake) = run(&script(""));
    assert_eq!((code, fake.refusals.len()), (127, 1));
}

#[test]
fn date_refuses_a_zone_from_a_file() {
    let script = r"mkdir -p /etc; printf 'TZif\nJST-9\n' > /etc/localtime; date -u && date";
    let (code, fake) = run(script);
    assert_eq!((code, fake.output.lines().count()), (127, 1));
}
