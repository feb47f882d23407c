//! Goes through all keys of the compose specification, all labels of Traefik, and all options of curl and wget.
//! Each must be honoured, harmless for a stated reason, or an obstacle that `skip` accepts.
use std::io;
use std::path::Path;
use std::process::Command;

use crate::{Files, Flavour, Project, Request, Result, Wanted, load, translate};

/// Each section with the YAML around one of its keys, and its keys. Those that are obstacles begin with `!`.
const SPECIFICATION: [(&str, &str); 9] = [
    (
        "services: {a: {image: a, KEY}}",
        "annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command configs container_name \
         cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset !credential_spec \
         depends_on deploy develop !device_cgroup_rules !devices !dns dns_opt !dns_search domainname entrypoint env_file \
         environment expose extends !external_links extra_hosts !gpus group_add healthcheck hostname init !ipc isolation \
         label_file labels links logging mac_address mem_limit mem_reservation mem_swappiness memswap_limit !models \
         !network_mode networks oom_kill_disable oom_score_adj !pid pids_limit platform ports !post_start !pre_start \
         !pre_stop privileged profiles !provider pull_policy pull_refresh_after read_only restart runtime scale secrets \
         security_opt shm_size stdin_open stop_grace_period !stop_signal storage_opt sysctls tmpfs tty ulimits \
         !use_api_socket user userns_mode uts volumes !volumes_from working_dir",
    ),
    (
        "services: {a: {build: {KEY}}}",
        "!additional_contexts args cache_from cache_to context dockerfile dockerfile_inline entitlements !extra_hosts \
         isolation labels network no_cache no_cache_filter platforms privileged provenance pull sbom !secrets shm_size \
         !ssh tags target ulimits",
    ),
    (
        "services: {a: {image: a, networks: {default: {KEY}}}}",
        "aliases driver_opts gw_priority interface_name !ipv4_address !ipv6_address !link_local_ips mac_address priority",
    ),
    (
        "services: {a: {image: a, volumes: [{target: /a, KEY}]}}",
        "bind consistency !image read_only source tmpfs type volume",
    ),
    (
        "services: {a: {image: a, deploy: {resources: {reservations: {KEY}}}}}",
        "cpus !devices !generic_resources memory pids",
    ),
    (
        "services: {a: {image: a, healthcheck: {KEY}}}",
        "disable interval retries start_interval start_period test timeout",
    ),
    (
        "{services: {a: {image: a}}, networks: {default: {KEY}}}",
        "attachable !driver driver_opts enable_ipv4 enable_ipv6 external internal ipam labels name",
    ),
    (
        "{services: {a: {image: a, secrets: [s]}}, secrets: {s: {content: a, KEY}}}",
        "!driver !driver_opts environment external file labels name !template_driver",
    ),
    (
        "{services: {a: {image: a, secrets: [{source: s, KEY}]}}, secrets: {s: {content: a}}}",
        "gid mode target uid",
    ),
];

/// The labels of Traefik 3 after `traefik.http.`, and its middlewares. Those that are obstacles begin with `!`.
const LABELS: &str = "routers.r.priority routers.r.tls routers.r.tls.certresolver routers.r.tls.domains[0].main \
    !routers.r.tls.options !routers.r.entrypoints !routers.r.service !routers.r.rulesyntax routers.r.observability.metrics \
    services.s.loadbalancer.server.port !services.s.loadbalancer.server.scheme !services.s.loadbalancer.server.url \
    !services.s.loadbalancer.server.weight !services.s.loadbalancer.server.preservepath \
    !services.s.loadbalancer.passhostheader !services.s.loadbalancer.serverstransport services.s.loadbalancer.strategy \
    services.s.loadbalancer.healthcheck.path services.s.loadbalancer.responseforwarding.flushinterval \
    services.s.loadbalancer.sticky.cookie.maxage !services.s.loadbalancer.sticky.cookie.domain";
const MIDDLEWARES: &str = "!addprefix !basicauth !buffering circuitbreaker compress contenttype !digestauth !errors \
    !forwardauth !grpcweb !headers !inflightreq !ipallowlist !ipwhitelist !passtlsclientcert !plugin !ratelimit \
    !redirectregex !replacepath !replacepathregex retry !stripprefixregex";

struct One(String);

impl Files for One {
    fn read(&self, _: &Path) -> io::Result<String> {
        Ok(self.0.clone())
    }

    fn is_file(&self, path: &Path) -> bool {
        path.ends_with("compose.yml")
    }

    fn is_folder(&self, _: &Path) -> bool {
        false
    }
}

fn project(text: String) -> Result<Project> {
    let request = Request {
        folder: "/shop".into(),
        files: vec!["/shop/compose.yml".into()],
        ..Request::default()
    };
    let files = One(text);
    translate(
        &load(&request, &files)?,
        Flavour::Compose,
        &Wanted::default(),
        &files,
    )
}

/// Each name, and whether it is marked as an obstacle.
fn marked(names: &str) -> impl Iterator<Item = (&str, bool)> {
    names
        .split_whitespace()
        .map(|name| (name.trim_start_matches('!'), name.starts_with('!')))
}

#[test]
fn all_keys_of_the_specification_are_known() {
    for (around, keys) in SPECIFICATION {
        for (key, is_obstacle) in marked(keys) {
            let with = |value: &str| project(around.replace("KEY", &format!("{key}: {value}")));
            // A key that is honoured can refuse these values, but only for their form.
            let results = ["word", "[word]", "{a: b}"].map(with);
            for error in results.iter().filter_map(|result| result.as_ref().err()) {
                assert!(
                    !error.to_string().contains(&format!("unknown key '{key}'")),
                    "{error}"
                );
            }

            let has_obstacle =
                |result: &Result<Project>| result.as_ref().is_ok_and(|it| !it.obstacles.is_empty());
            let found = results.iter().any(has_obstacle);
            let depends_on_value = ["driver_opts", "extra_hosts"].contains(&key) && !is_obstacle;
            assert!(
                found == is_obstacle || depends_on_value,
                "{key} in {around}"
            );
        }
    }
}

#[test]
fn all_labels_of_traefik_give_a_route_or_an_obstacle() {
    let middlewares = marked(MIDDLEWARES).map(|(kind, is_obstacle)| {
        (
            format!(
                "'traefik.http.middlewares.m.{kind}.a=2', traefik.http.routers.r.middlewares=m"
            ),
            is_obstacle,
        )
    });
    let labels = marked(LABELS)
        .map(|(label, is_obstacle)| (format!("'traefik.http.{label}=2'"), is_obstacle));

    for (labels, is_obstacle) in labels.chain(middlewares) {
        let rule = "'traefik.http.routers.r.rule=Host(`a.example`)'";
        let project = project(format!(
            "services: {{a: {{image: a, labels: [{rule}, {labels}]}}}}"
        ))
        .unwrap();
        assert_eq!(!project.obstacles.is_empty(), is_obstacle, "{labels}");
        assert!(
            is_obstacle || project.services[0].routes.len() == 1,
            "{labels}"
        );
    }
}

#[test]
fn all_options_of_curl_and_wget_are_listed_or_refused() {
    for (program, help, table) in [
        (
            "curl",
            &["--help", "all"][..],
            include_str!("health/curl.keys"),
        ),
        ("wget", &["--help"], include_str!("health/wget.keys")),
    ] {
        let Ok(help) = Command::new(program).args(help).output() else {
            let test = std::thread::current().name().unwrap().to_owned();
            let line = format!("test {test} skipped: {program} is not installed\n");
            return io::Write::write_all(&mut io::stderr(), line.as_bytes()).unwrap();
        };
        let (help, table) = (
            String::from_utf8_lossy(&help.stdout),
            minicloud_keys::Table::new(program, table),
        );
        let words = help.lines().filter_map(|line| {
            line.split_whitespace()
                .take(2)
                .find_map(|it| it.strip_prefix("--"))
        });
        let options = Vec::from_iter(words.filter_map(|word| word.split(['=', '[', ',']).next()));
        assert!(options.len() > 100, "{help}");

        for option in options
            .into_iter()
            .filter(|option| table.check(option).is_err())
        {
            let test = format!("{program} --{option}=a localhost");
            let refused = project(format!(
                "services: {{a: {{image: a, healthcheck: {{test: '{test}'}}}}}}"
            ));
            assert!(
                refused
                    .unwrap_err()
                    .to_string()
                    .contains(&format!("'{program}:{option}'")),
                "{test}"
            );
        }
    }
}
