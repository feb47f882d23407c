//! Tests of the help, and of the messages about mistakes in a command line.
use super::*;

/// What `minicloud LINE` prints instead of running a command, or `valid` if it would run one.
pub(super) fn message(line: &str) -> String {
    let words: Vec<OsString> = std::iter::once("minicloud")
        .chain(line.split_whitespace())
        .map(OsString::from)
        .collect();

    match parse(&words) {
        Ok(_) => "valid".to_owned(),
        Err(Message::Help(text) | Message::Error(text)) => text,
    }
}

#[test]
fn every_command_and_argument_has_help() {
    fn check(command: &Command, path: &str) {
        assert!(
            command.get_about().is_some() || command.is_hide_set(),
            "{path} has no help"
        );
        for arg in command.get_arguments() {
            assert!(
                arg.get_help().is_some(),
                "{path}: {} has no help",
                arg.get_id()
            );
        }
        for sub in command.get_subcommands() {
            check(sub, &format!("{path} {}", sub.get_name()));
        }
    }

    check(&tree(), "minicloud");
}

#[test]
fn examples_and_overview_fit_in_80_columns() {
    const COLUMNS: usize = 80;

    fn check(command: &Command, path: &str) {
        let after = command
            .get_after_help()
            .map(ToString::to_string)
            .unwrap_or_default();
        // clap wraps sentences, but wrapping would break the layout of indented lines.
        for line in after.lines().filter(|line| line.starts_with(' ')) {
            assert!(line.chars().count() <= COLUMNS, "{path}: {line}");
        }
        for sub in command.get_subcommands() {
            check(sub, &format!("{path} {}", sub.get_name()));
        }
    }

    check(&tree(), "minicloud");
    let overview = tree().term_width(COLUMNS).render_help().to_string();
    for line in overview.lines() {
        assert!(line.chars().count() <= COLUMNS, "{line}");
    }
}

#[test]
fn the_overview_lists_every_command() {
    let overview = message("help");
    for command in tree().get_subcommands() {
        let name = command.get_name();
        assert!(
            command.is_hide_set() || overview.contains(&format!("\n  {name} ")),
            "{name} is missing"
        );
    }

    assert!(!overview.contains("daemon"));
    assert_eq!(message(""), overview);
    assert!(message("service").contains("Usage: minicloud service"));
    assert!(
        message("service create --help").contains("-d, --detach  "),
        "the help shows --detach without a value"
    );
}

#[test]
fn flags_accept_a_boolean_value() {
    for line in [
        "service rm -d x",
        "service rm --detach=true x",
        "service rm -d=false x",
        "service rm --detach=1 --detach=0 x",
        "service logs -ft x",
        "service rm -qd x",
        "service create --name=-x rng",
    ] {
        assert_eq!(message(line), "valid", "{line}");
    }
    assert_eq!(
        message("service rm --detach=perhaps x"),
        "error: --detach: invalid value 'perhaps': use true or false"
    );
}

#[test]
fn invalid_values_are_explained_in_one_line() {
    for (line, expected) in [
        (
            "service create --limit-memory 64q rng",
            "error: --limit-memory: invalid size '64q': use for example 64m, 1.5g or 1GiB",
        ),
        (
            "service create --mode replicated-jobs rng",
            "error: --mode: invalid value 'replicated-jobs': use one of replicated, global, replicated-job, global-job",
        ),
        (
            "service create --replicas many rng",
            "error: --replicas: invalid number 'many': use for example 3",
        ),
        (
            "service create --name -x rng",
            "error: --name: the value '-x' looks like a flag: use --name=-x",
        ),
        (
            "service scale worker",
            "error: <SERVICE=REPLICAS>...: invalid value 'worker': use SERVICE=REPLICAS, for example worker=10",
        ),
        (
            "new rails shop",
            "error: [TEMPLATE]: invalid value 'rails': use one of axum, hono, express, sveltekit, django, fastapi, flask, starlette, go, static, job",
        ),
        (
            "node update --availability away n1",
            "error: --availability: invalid value 'away': use one of active, pause, drain",
        ),
        (
            "node ls --format yaml",
            "error: --format: invalid value 'yaml': use table, json, or a template such as '{{json .}}'",
        ),
    ] {
        assert_eq!(message(line), expected);
    }
}

#[test]
fn unsupported_flags_of_docker_are_explained() {
    for flag in [
        "--cap-add",
        "--sysctl",
        "--ulimit",
        "--privileged",
        "--user",
        "--gpus",
    ] {
        for command in ["create", "update"] {
            let text = message(&format!("service {command} {flag}=x web"));
            assert!(
                text.starts_with(&format!("error: {flag} is not supported: "))
                    && text.lines().count() == 1,
                "{text}"
            );
        }
    }
    assert!(message("service create -u root rng").contains("does not run as a user"));
}

#[test]
fn mistyped_words_get_a_suggestion() {
    assert!(message("servise ls").contains("'service'"));
    assert!(message("service create --replica 3 rng").contains("'--replicas'"));
    assert!(message("service crate").contains("'create'"));
    assert!(message("compose upp").contains("'up'"));
    assert!(message("volume run").contains("unrecognized subcommand"));
}

#[test]
fn each_mistake_gets_one_line_that_leads_to_the_help() {
    for (line, command, part) in [
        ("deploy --dry", "deploy", "found; a similar argument"),
        ("build", "build", "--tag <NAME[:TAG]> <PATH>"),
        ("sql db --export a --import b", "sql", "cannot be used with"),
        ("service create --name", "service create", "is required"),
        ("service crate", "service", "'create'"),
    ] {
        let text = message(line);
        let ending = format!("; see 'minicloud {command} --help'");
        assert!(text.contains(part) && text.ends_with(&ending), "{text}");
        assert!(!text.contains('\n') && !text.contains("Usage"), "{text}");
    }
}

#[test]
fn commands_of_docker_are_explained() {
    for name in [
        "rmi", "cp", "wait", "save", "load", "create", "pause", "ps", "exec", "logout",
    ] {
        let text = message(name);
        assert!(
            text.starts_with(&format!("error: unknown command 'minicloud {name}': "))
                && text.lines().count() == 1,
            "{text}"
        );
    }
    for line in [
        "system prune",
        "network prune",
        "image build",
        "image push",
        "image tag",
    ] {
        assert!(
            message(line).starts_with(&format!("error: unknown command 'minicloud {line}': ")),
            "{line}"
        );
    }

    assert_eq!(
        message("swarm init"),
        "error: unknown command 'minicloud swarm': use 'minicloud init', 'join', 'join-token' or 'leave'"
    );
    assert_eq!(
        message("image pull x"),
        "error: unknown command 'minicloud image pull': use 'minicloud pull IMAGE'"
    );
    assert!(message("exec web sh").contains("use 'minicloud compose exec SVC COMMAND'"));
    assert!(message("compose events").ends_with("use 'minicloud events'"));
}

#[test]
fn dash_t_is_a_timeout_for_compose_and_a_terminal_elsewhere() {
    for line in [
        "compose stop -t 1",
        "compose down -t 0",
        "compose -p x restart --timeout 3",
        "compose up -t 3",
    ] {
        let text = message(line);
        assert!(
            text.contains("is not supported") && text.contains("stop_grace_period"),
            "{line}: {text}"
        );
    }
    assert!(message("service create -t rng").contains("no terminal"));
}

#[test]
fn a_line_break_in_a_value_does_not_split_the_error() {
    for flag in ["--replicas", "--mode"] {
        let words = ["minicloud", "service", "create", flag, "a\nb", "rng"];
        let Err(Message::Error(text)) = parse(&words.map(OsString::from)) else {
            panic!("{flag} accepts a line break");
        };
        assert!(text.contains("'a b'") && !text.contains('\n'), "{text}");
    }
}
