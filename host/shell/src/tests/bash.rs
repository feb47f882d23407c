//! Compares scripts with Bash and the utilities of this machine.
use super::*;

const SCRIPTS: &[&str] = &[
    r#"for a in "$@" $2 "" "x$@y"; do echo "[$a]"; done; echo $# $0; shift; echo "$*" ${@:1}"#,
    r#"a=; echo ${a:-x} ${a-y} ${b+z} "${b:='q r'}" $b ${#b} ${1%e} ${2##* } ${1/n/N} ${1:1:1} ${1^^}"#,
    r#"a='1  2'; echo $a "$a" '$a' \$a "\$a \x" `echo b` "$(echo "c  d")" # comment"#,
    "false && echo a || echo b; ! true; echo $?; true | false; echo $?; set -o pipefail; false | true; echo $?",
    "set -e; false || true; if false; then :; fi; false && true; f() { false; echo in; }; f && echo out; (false); echo no",
    r#"build:js() { echo "$1"; }; set -- build:js a; time "${@:-help}""#,
    "set -e; a=$(false); echo no",
    "set -u; echo ${a:-x}; (echo $a) || echo unset",
    "i=0; while [ $i -lt 5 ]; do i=$((i + 1)); [ $i = 2 ] && continue; ((i > 3)) && break; echo $i; done; echo $((7 % 4 * (1 + 1)))",
    "for a in 1 2; do for b in {1..3}; do [ $b = 2 ] && continue 2; echo $a$b; done; done; until true; do echo no; done",
    r#"case "$2" in one|x) echo a;; *" "w[a-z]*) echo b ;; *) echo c; esac; case a in '*') echo no;; esac"#,
    "if [ -z $x ] && [ ! -f nothing -a 1 -ne 2 ]; then echo a; elif true; then echo b; else echo c; fi; [ $x = 1 ] || echo d",
    r#"[[ $1 == o* && ! $1 == "o*" ]] && echo a; [[ 12 =~ ^[0-9]+$ || -n $x ]] && echo b; [[ "$?" != 0 ]] || echo c"#,
    "cat <<EOF >f\n$1 \\$1 \"x\"\nEOF\ncat <<-'EOF' >>f\n\t$1\n\tEOF\ncat f; echo $(<f); read a b <<< '1 2 3'; echo $b",
    "f() { local a=in; b=$1; return 3; }; a=out; f x; echo $? $a $b; c=1 bash -c 'echo $c $a'; echo \"[$c]\"",
    "mkdir -p a/{b,c}; touch a/b/x a/.h; cp -r a d; mv d/b/x d/y; rm -r a/b; echo a/* d/* d/*.z; cd d; ls; basename ../a/c",
    r#"printf '%s=%s\n' a 1 b 2 > e; echo '# c' >> e; export $(grep -v '^#' e | xargs); echo $a$b; sed 's/\(.\)=/&\1 /' e"#,
    r#"printf 'a\r\nb\r\n' > s; sed -i 's/\r$//g' s; while read l; do echo "<$l>"; done < s; IFS=,; v=a,,b; printf '[%s]' $v"#,
    r#"trap 'echo bye $?' EXIT; set -- a "b c"; eval "echo \"\$2\""; { echo x; echo y >&2; } 2>/dev/null; exit 4"#,
    "echo 'echo $0 $1; exit 5' > s; bash s x; echo $?; echo 'a=1; return; a=2' > t; . ./t; echo $a; exec echo end; echo no",
    r#"a=(x "$2" $(echo 1 2)); a+=(''); i=1; printf '[%s]' "${a[@]}" ${#a[@]} $a "${a[$i]}" "${a[-2]}" "${a[*]}" "${a[@]:3}""#,
    r#"set -u; a=(1 2); e=(); f() { local a=(3); echo ${a[@]}; }; f; printf '[%s]' ${a[@]+"${a[@]}"} ${e[@]+"${e[@]}"} "${e[@]}""#,
    r#"printf '[%s]' "${@:-none}" "${@:2}"; set --; printf '[%s]' "${@:-a b}" ${@:-c d} "$@"; echo ${#@}"#,
    r#"seq 3 | xargs -I{} mkdir -p d{}/e; echo d*/*; echo 'a "b c" d' | xargs -n 2 printf '[%s]'; true | xargs -r false; echo x | xargs false"#,
    r#"seq 5 | head -3 | tail -n 2; seq 4 | wc -l; echo a=b=c | cut -d= -f2-; echo Ab-c | tr '[:upper:]' '[:lower:]' | tr -d 'c\n'; yes | head -n1"#,
    r#"seq 6 > f; sed -i '/5/,$d' f; sed -n '2p;$p' f; sed -e '1,2!d' -e 's/1/a;b/; /2/s/$/c/' f; sed '3,1d' f; sed '/[13]/,/./d' f; sed -n 's/4/x/p' f"#,
    r#"printf 'a\nb' > f; printf 'c\nd\n' > g; sed '$d' f g; sed -n 3p f g; sed p f; sed -i 1d f g; cat f g; echo a.b | sed 's|a\.|/|'"#,
    r#"mkdir -p a/.git/o a/c; touch a/.git/o/f a/x.pyc a/c/y.pyc a/c/z; find . -type d -name .git | xargs rm -rf; find a -name '*.pyc' -delete; find a/"#,
    r#"mkdir -p a/b/c; touch a/b/c/d; find a -mindepth 1 -maxdepth 1 -exec echo {}.x \; ; find a ! -type d -exec echo 1 {} +; find a -name b -delete; echo $?; find no"#,
    r#"mkdir -p a/b/c; touch a/b/c/d; find a -depth -path '*/b/*'; find a -name b -prune -o -print; find a \( -name x -o -iname D \) -type f"#,
    r#"echo 'p=$PORT ${HOST} a^b *x' | sed 's/$PORT/80/; s/${HOST}/h/; s/a^b/c/; s/*x$/y/'; echo 'a$b' | grep 'a$b'; echo 'a\s ]&' | sed 's/[]\s&]/_/g'"#,
    r#"echo a/b.c | sed -E 's/[\/.]/-/g; s/^(a|x)+\-/\1/'; printf 'a\nb\nc\n' | grep $'a\nc'; echo ab | grep -o 'b*'; echo aab | sed 's/a\{2\}\(b$\)/\1/'"#,
    r#"printf '\"\101\x42\u0043\303\251\q %d %d\n' -3; echo -e '\0101\"\\033'; printf 'a\r\n' | tr -d '\015'"#,
    r#"mkdir a; touch f a/g; e=; mv "$e" a; cp -r "$e" a; cp f "$e"; find "$e" -delete; echo $?; rm -f f/; cp f b/; ls a; rm -r */; ls"#,
    r#"mkdir -p a b/a; touch a/f b/a/g; mv a b; echo $?; ls b/a; mkdir a; echo $?; [ -f a/f/ ]; echo $?; mv a c/; ls c"#,
    r#"echo {a,b}{1,2} {} {3..1} x{,"y,*"}; IFS=,; a=(1 2); echo "$*" "${a[*]}" $* ${a[*]}; IFS=; echo "$*" $*; IFS=' ,'; p='a , b,,c'; printf '[%s]' $p"#,
    r#"[[ ab =~ ^(a)(x)?b ]] && echo ${BASH_REMATCH[@]}; n=2; [[ $no -eq 0 && n -gt 1 ]] && echo y; set -e; a=$(false; echo b); echo $a"#,
    r#"[[ $RANDOM$RANDOM$RANDOM != $RANDOM$RANDOM$RANDOM && $UID -ge 0 && $UID && $BASH_VERSION ]]; echo $? $((SECONDS < 99)); SECONDS=500; echo $((SECONDS / 100))"#,
    r#"echo 'echo $BASH_SOURCE $0' > s; . ./s; bash s; echo a | sed 's/a/1\n2/; s/1.2/b/'"#,
    r#"f() { local v="$1" file="$1_FILE"; [ "${!v:-}" ] || export "$v"="$(< "${!file}")"; }; echo s > p; A_FILE=p B=b; f A; f B; n=2; echo $A $B ${!n} ${!#}"#,
];

#[test]
fn scripts_do_what_they_do_in_bash() {
    compare_with("bash", SCRIPTS);
}

pub(super) fn compare_with(shell: &str, scripts: &[&str]) {
    for (number, script) in scripts.iter().enumerate() {
        let folder = std::env::temp_dir().join(format!("{shell}-{}-{number}", std::process::id()));
        std::fs::create_dir(&folder).unwrap();
        let mut bash = std::process::Command::new(shell);
        bash.args(["-c", script, "name", "one", "two words"])
            .current_dir(&folder);
        let expected = bash
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .env("HOME", "/root")
            .output()
            .unwrap();
        std::fs::remove_dir_all(folder).unwrap();

        let mut debian = Fake::default();
        debian.write(DEBIAN_FILE, b"", Write::Replace).unwrap();
        let (code, fake) = run_in(debian, &[shell, "-c", script, "name", "one", "two words"]);
        assert_eq!(fake.refusals, [""; 0], "{script}");
        assert_eq!(
            fake.output,
            String::from_utf8_lossy(&expected.stdout),
            "{script}"
        );
        assert_eq!(Some(code.into()), expected.status.code(), "{script}");
    }
}

#[test]
fn damaged_scripts_cause_no_panic() {
    for script in SCRIPTS {
        for (index, c) in script.char_indices() {
            let (before, after) = (&script[..index], &script[index + c.len_utf8()..]);
            for damaged in [
                before.to_owned(),
                format!("{before}{after}"),
                format!("{before}é{after}"),
            ] {
                let (_, fake) = run(&damaged);
                assert!(fake.steps > 0);
            }
        }
    }
}
