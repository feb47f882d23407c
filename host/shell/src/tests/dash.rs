//! Compares scripts for `sh` with dash, and tests where Alpine differs.
use super::*;

const SCRIPTS: &[&str] = &[
    r#"P="a b"; printf '[%s]' ${P:+--password="$P"} ${no:-x "y z" $P} ${P+"$P"c d} ${no:-""} ${no:+""} "${no:-$P}" "${P:+"$@"}""#,
    r#"touch f; printf '[%s]' ${no:-"*"} ${no:-*} ${1+"$@"} ${no:-~/a} ${a:=x "y z"} ${no:-${no:-"p q"}}; b=${no:-1  "2"}; echo "$b""#,
    r#"export D=~/data E="~/e" F=a:~/f:~ G=a~/g; H=$D:~/h; f() { local I=~; echo $I; }; f; echo $D $E $F $G $H"#,
    "echo a; . ./missing; echo b",
    "touch f; readlink f; echo $?; readlink absent || echo none",
    r#"echo 'a\nb' "[$RANDOM]""#,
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
