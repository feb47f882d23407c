//! The table of environment variables, and its page. A test compares the table with the source code.
use std::collections::BTreeSet;

use crate::page::{Page, root};
use crate::{TESTS, read, sources};

struct Topic {
    title: &'static str,
    introduction: &'static str,
    /// Names, separated by spaces, and their effect.
    variables: &'static [(&'static str, &'static str)],
}

const TOPICS: &[Topic] = &[
    Topic {
        title: "All commands",
        introduction: "",
        variables: &[
            ("MINICLOUD_DATA_DIR", "The default of `--data-dir`."),
            ("MINICLOUD_CONTEXT", "The default of `--context`."),
            (
                "MINICLOUD_SSH",
                "The command with which `init --ssh` and `node add` reach a server, with its options. The default is `ssh`.",
            ),
            (
                "USER",
                "The name of the administrator that `init --ssh` creates.",
            ),
            (
                "XDG_CONFIG_HOME",
                "The folder that contains the contexts, and the unit of `system install --user`. The default is `~/.config`.",
            ),
            (
                "XDG_DATA_HOME",
                "The folder that contains the default [data directory](../operate/files.md), except for root. The default is `~/.local/share`.",
            ),
            (
                "XDG_RUNTIME_DIR",
                "The folder in which minicloud records the nodes of the user, so that commands find them. The default is `TMPDIR`.",
            ),
            (
                "TMPDIR",
                "The folder for temporary files, and for the demo. The default is `/tmp`.",
            ),
            (
                "HOME",
                "The folder `~`, also in the paths of compose files and of AWS settings.",
            ),
            (
                "PATH",
                "Finds build tools and credential helpers. If it does not find minicloud itself, suggested commands have the path of the binary.",
            ),
            (
                "NO_COLOR",
                "Any value that is not empty turns off the colours of `service logs`, `compose logs`, `compose up`, `stats` and `top`.",
            ),
            (
                "GITHUB_SHA CI_COMMIT_SHA",
                "The commit for [the history of a stack](../run/deployments.md#the-history), if git does not know it.",
            ),
            (
                "DISPLAY WAYLAND_DISPLAY",
                "If one of them is set, `dashboard` opens its link with `xdg-open`.",
            ),
            (
                "DATABASE_TOKEN",
                "The token with which `sql` logs in. The job for [migrations](../write/sql.md#migrations) reads it too.",
            ),
            (
                "TZ",
                "The time zone of a time without one, as in `--since`.",
            ),
        ],
    },
    Topic {
        title: "A node",
        introduction: "A node keeps the environment of the command that starts it, such as `init`, `join` or `start`.",
        variables: &[
            (
                "WATCHDOG_PID",
                "Set by systemd, for the watchdog of the [service](../operate/servers.md).",
            ),
            (
                "MINICLOUD_LOG",
                "What the node writes to its log: `error`, `warn`, `info`, `debug` or `trace`, optionally followed by levels for modules, as in `info,openraft=debug`. The default is `info`, and less for libraries.",
            ),
            (
                "MINICLOUD_DISK_WARNING_MIB",
                "The free space in MiB below which `why` and [notifications](../watch/notifications.md) call the disk of this node nearly full.",
            ),
            (
                "MINICLOUD_CACHE_DIR",
                "The folder for compiled components, and for the tools of builds. The node does not start if it cannot use this folder.",
            ),
            (
                "XDG_CACHE_HOME",
                "The folder that contains the default one, except for root. The default is `~/.cache`.",
            ),
        ],
    },
    Topic {
        title: "Outside servers",
        introduction: "",
        variables: &[
            (
                "DOCKER_CONFIG",
                "The folder whose `config.json` has the [logins for registries](../run/registries.md#logins). The default is `~/.docker`.",
            ),
            (
                "SSL_CERT_FILE SSL_CERT_DIR",
                "Certificate authorities that replace those of the system. In the environment of a node, they also apply to its tasks.",
            ),
            (
                "HTTPS_PROXY HTTP_PROXY ALL_PROXY NO_PROXY",
                "The proxy with which a node reaches registries, the ACME server, the collector and the webhook, and with which a command reaches S3. Tasks use no proxy.",
            ),
            (
                "OTEL_EXPORTER_OTLP_HEADERS",
                "Headers that a node sends to the [collector](../watch/traces.md), as `NAME=VALUE` with commas between several. Values are percent-encoded.",
            ),
        ],
    },
    Topic {
        title: "Compose files",
        introduction: "`compose` reads these variables from its environment or from `.env`. A file can use every other variable as `${NAME}`.",
        variables: &[
            ("COMPOSE_FILE", "The default of `-f`: one or more paths."),
            (
                "COMPOSE_PATH_SEPARATOR",
                "The text between those paths. The default is `:`.",
            ),
            (
                "COMPOSE_PROFILES",
                "The default of `--profile`: names, separated by commas.",
            ),
            (
                "COMPOSE_PROJECT_NAME",
                "The default of `-p`. In a file, it always holds the name of the project.",
            ),
        ],
    },
    Topic {
        title: "Backups in S3",
        introduction: "These variables take precedence over the [AWS profile](../operate/backups.md#backups-in-s3). The S3 client, the crate `object_store`, also gets every other variable that begins with `AWS_` and names one of its settings.",
        variables: &[
            (
                "AWS_PROFILE AWS_DEFAULT_PROFILE",
                "The profile. The default is `default`.",
            ),
            ("AWS_CONFIG_FILE", "Replaces `~/.aws/config`."),
            (
                "AWS_SHARED_CREDENTIALS_FILE",
                "Replaces `~/.aws/credentials`.",
            ),
            (
                "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN",
                "The keys. Only temporary keys have a token.",
            ),
            (
                "AWS_WEB_IDENTITY_TOKEN_FILE AWS_ROLE_ARN AWS_ROLE_SESSION_NAME",
                "A web identity, and the role that it assumes.",
            ),
            (
                "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI AWS_CONTAINER_CREDENTIALS_FULL_URI AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
                "The role of a container. ECS and EKS set them.",
            ),
            (
                "AWS_EC2_METADATA_DISABLED",
                "`false` allows the role of an EC2 instance. Otherwise minicloud never asks the instance metadata service.",
            ),
            (
                "AWS_EC2_METADATA_SERVICE_ENDPOINT",
                "The URL of that service.",
            ),
            (
                "AWS_SKIP_SIGNATURE",
                "`true` sends requests without credentials.",
            ),
            ("AWS_REGION AWS_DEFAULT_REGION", "The region."),
            (
                "AWS_ENDPOINT_URL_S3 AWS_ENDPOINT_URL",
                "The URL of a server other than Amazon's.",
            ),
            (
                "AWS_CA_BUNDLE",
                "A PEM file with the authorities to trust instead of those of the system.",
            ),
            ("AWS_ALLOW_HTTP", "`false` refuses a server without TLS."),
            ("AWS_PROXY_URL", "The URL of a proxy."),
            (
                "AWS_CONNECT_TIMEOUT AWS_TIMEOUT",
                "The timeout for connecting, and that of a whole request, such as `30s`.",
            ),
            ("AWS_USER_AGENT", "The header `User-Agent`."),
        ],
    },
    Topic {
        title: "Build commands",
        introduction: "A build gets the environment of `minicloud build`, and the variables of `--build-arg`. A `RUN` line with npm, pnpm or Yarn gets those of its Dockerfile instead, and [what the tool needs](../write/node.md#build). The command in a `minicloud.toml` also gets this one:",
        variables: &[(
            "MINICLOUD_WIT",
            "A temporary folder, whose subfolder `deps` has the [definitions of the interfaces](../run/interfaces.md#definitions).",
        )],
    },
    Topic {
        title: "Python builds",
        introduction: "",
        variables: &[
            (
                "MINICLOUD_RUN_SETUP",
                "The [packages without a wheel](../write/python-packages.md#packages-without-a-wheel) whose build script may run on your machine.",
            ),
            (
                "MINICLOUD_OTHER_VERSIONS",
                "The packages that the build may take in [another version](../write/python-native.md#other-versions).",
            ),
        ],
    },
    Topic {
        title: "Go and Ruby builds",
        introduction: "",
        variables: &[
            (
                "CGO_ENABLED GOBIN GOEXPERIMENT GOFLAGS GOINSECURE GONOPROXY GONOSUMDB GOPATH GOPRIVATE GOPROXY GOSUMDB",
                "In a Dockerfile, they have their usual meaning for [`go build`](../write/go.md#build).",
            ),
            (
                "GEMRC BUNDLE_USER_CONFIG",
                "The files with the [sources and mirrors](../write/ruby.md#gems) of your machine. The defaults are `~/.gemrc` and `~/.bundle/config`.",
            ),
        ],
    },
    Topic {
        title: "Tasks",
        introduction: "A task gets the variables of its image and of its service, and none of its node.",
        variables: &[
            (
                "HOSTNAME",
                "Every task gets its hostname in this variable, unless the service sets the variable.",
            ),
            (
                "MINICLOUD_PREVIEW",
                "The tasks and the compose files of a [preview](../run/previews.md) get its name, such as `pr-42`.",
            ),
            (
                "MINICLOUD_PREVIEW_DOMAIN",
                "The compose files of a preview get the domain of its host names.",
            ),
            (
                "MINICLOUD_SCRUB",
                "A job gets it while it scrubs the data for a preview. The job for migrations then runs all its files.",
            ),
            (
                "MINICLOUD_TERMINAL",
                "`compose run` and `compose exec` set it if a person answers the prompts of the command.",
            ),
            (
                "FORWARDED_ALLOW_IPS",
                "An image with a Procfile sets it to `*`, so that Gunicorn and Uvicorn believe the headers of a route.",
            ),
            (
                "PGHOST PGPORT",
                "The server that `pg_isready` of the [shell](../run/commands.md#the-shell) asks.",
            ),
            (
                "REDIS_ARGS REDIS_AOF_ENABLED REDIS_EXTRA_FLAGS REDIS_PASSWORD REDIS_PORT_NUMBER REDIS_REPLICATION_MODE ALLOW_EMPTY_PASSWORD",
                "The settings of an image that the [bundled Redis server](../run/redis.md#other-images) replaces.",
            ),
            (
                "MINICLOUD_SKIP",
                "The [obstacles](../start/existing-project.md#obstacles) that the programs of a task accept, such as `gunicorn:certfile`, with commas between them. `skip` sets it.",
            ),
            (
                "DEBUG",
                "If it begins with `y` or `Y`, the bundled images `rng` and `worker` log each step of their work.",
            ),
            (
                "STATIC_ACCESS_LOG STATIC_FALLBACK STATIC_IMMUTABLE",
                "The settings of the image [`static`](../write/static.md).",
            ),
            (
                "SQLITE_TOKEN SQLITE_TOKEN_FILE SQLITE_PUBLIC SQLITE_MEMORY_MIB SQLITE_QUERY_TIMEOUT SQLITE_BUSY_TIMEOUT SQLITE_TRANSACTION_TIMEOUT",
                "The settings of the image [`sqlite`](../write/sql.md).",
            ),
            (
                "DATABASE_URL DATABASE_TOKEN_FILE DATABASE_WAIT",
                "The settings of the job for [migrations](../write/sql.md#migrations).",
            ),
        ],
    },
];

/// Variables of the table that only libraries and adapters read, so that our source does not contain them.
const OF_LIBRARIES: &str = "\
    TMPDIR TZ SSL_CERT_FILE SSL_CERT_DIR HTTPS_PROXY HTTP_PROXY ALL_PROXY NO_PROXY \
    GOEXPERIMENT GOINSECURE GONOPROXY GONOSUMDB GOPRIVATE GOPROXY GOSUMDB \
    AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN AWS_WEB_IDENTITY_TOKEN_FILE AWS_ROLE_ARN \
    AWS_ROLE_SESSION_NAME AWS_CONTAINER_CREDENTIALS_RELATIVE_URI AWS_CONTAINER_CREDENTIALS_FULL_URI \
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE AWS_SKIP_SIGNATURE AWS_REGION AWS_DEFAULT_REGION \
    AWS_ENDPOINT_URL_S3 AWS_ENDPOINT_URL AWS_ALLOW_HTTP AWS_PROXY_URL AWS_CONNECT_TIMEOUT AWS_TIMEOUT \
    AWS_USER_AGENT MINICLOUD_RUN_SETUP MINICLOUD_OTHER_VERSIONS GEMRC BUNDLE_USER_CONFIG";

/// Names in the source that are not for users. The node sets those of the first line for its compiler
/// process, the defaults of an image and the programs of a task. The others belong to Cargo, npm, Yarn, Go, Python, Ruby, shells, Docker, tests, serde and the protocol Hrana.
const INTERNAL: &str = "\
    MINICLOUD_COMPILE_FOR MINICLOUD_COMPILE_LEAVE_CORE MINICLOUD_HEALTHCHECK MINICLOUD_INSTANCES MINICLOUD_PROGRAM \
    BASH_REMATCH BASH_SOURCE BASH_VERSION DOTENV_CONFIG_PATH END_OF_THE_DOCUMENT IFS \
    MINICLOUD_PASSED_ON MINICLOUD_RESTART_UNLESS MINICLOUD_STREAMS MINICLOUD_UMASK APP_ENV RACK_ENV GIT_CEILING_DIRECTORIES INIT_CWD NODE_APP_INSTANCE NODE_ENV \
    NODE_OPTIONS OLDPWD PYTHON_VERSION PYTHONPATH PWD \
    GUNICORN_CMD_ARGS PIP_CONFIG_FILE UV_NO_SYNC VIRTUAL_ENV \
    GO111MODULE GOTOOLCHAIN GOWORK GEM_HOME RUBY_FIBER_MACHINE_STACK_SIZE RUBY_FIBER_VM_STACK_SIZE \
    YARN_ENABLE_GLOBAL_CACHE YARN_ENABLE_SCRIPTS YARN_IGNORE_PATH YARN_NODE_LINKER YARN_VERSION \
    MIMALLOC_ARENA_EAGER_COMMIT RAYON_NUM_THREADS RUST_BACKTRACE RUST_MIN_STACK \
    CARGO_ENCODED_RUSTFLAGS GOLDEN SCREAMING_SNAKE_CASE STREAM_EXPIRED TAR_ENTRY_ERROR";

/// The code before a string that makes it the name of a variable.
const READERS: &[&str] = &[
    "var(",
    "var_os(",
    "variable(",
    ".env(",
    "env.get(",
    "environment.get(",
    "env = ",
];

#[test]
fn the_page_is_up_to_date() {
    let mut page = Page::new("Environment variables", TESTS);
    page.paragraph(
        "The variables that minicloud reads, and those that it sets for builds and tasks.",
    );

    for topic in TOPICS {
        page.block(&format!("## {}", topic.title));
        page.paragraph(topic.introduction);

        let mut rows = Vec::new();
        for (names, effect) in topic.variables {
            let names = format!("`{}`", names.replace(' ', "`, `"));
            rows.push([names, (*effect).to_owned()]);
        }
        page.table(["variable", "meaning"], &rows);
    }
    page.check("environment.md");
}

#[test]
fn the_table_has_the_variables_of_the_source() {
    let mut known: BTreeSet<&str> = INTERNAL.split(' ').collect();
    for (names, _) in TOPICS.iter().flat_map(|topic| topic.variables) {
        known.extend(names.split(' '));
    }

    let mut used: BTreeSet<String> = OF_LIBRARIES.split(' ').map(str::to_owned).collect();
    // The other files of the database, and the interpreters, are full of error codes.
    let database = ["server", "migrate"]
        .map(|package| root().join(format!("guests/sqlite/{package}/src/settings.rs")));
    let mut guests = sources("guests");
    guests.retain(|file| {
        !["guests/io", "guests/node", "guests/sqlite"]
            .iter()
            .any(|it| file.starts_with(root().join(it)))
    });

    for file in [sources("host"), guests, database.to_vec()].concat() {
        used.extend(variables(&read(&file)).into_iter().map(str::to_owned));
    }

    let used = BTreeSet::from_iter(used.iter().map(String::as_str));
    let (missing, unused) = (&used - &known, &known - &used);
    assert!(
        missing.is_empty() && unused.is_empty(),
        "in {}, add {missing:?}, and remove {unused:?}",
        file!()
    );
}

/// The strings in the code that name variables: those after [`READERS`], and all of the form `A_B`,
/// because constants and helper functions hide their use. Those of `env!` belong to the build.
fn variables(code: &str) -> Vec<&str> {
    let pieces: Vec<&str> = code.split('"').collect();
    let mut names = Vec::new();
    for pair in pieces.windows(2) {
        let (before, text) = (pair[0], pair[1]);
        let is_name = text.starts_with(|c: char| c.is_ascii_uppercase())
            && !text.ends_with('_')
            && text
                .chars()
                .all(|c| matches!(c, 'A'..='Z' | '0'..='9' | '_'));
        let is_read = READERS.iter().any(|reader| before.ends_with(reader));

        if is_name && (is_read || text.contains('_')) && !before.ends_with("env!(") {
            names.push(text);
        }
    }
    names
}

#[test]
fn variables_are_found() {
    let code = r#"
        const NAME: &str = "A_B";
        let _ = (var_os("C"), '"', env!("D_E"), method == "GET", "set F_G");
        #[arg(env = "H")]
    "#;
    assert_eq!(variables(code), ["A_B", "C", "H"]);
}
