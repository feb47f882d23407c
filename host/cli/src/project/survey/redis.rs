//! Gives the bundled Redis server what the image that it replaces would do: its arguments, the settings in its
//! variables, and its folder for data.
use std::collections::BTreeMap;
use std::path::Path;

use minicloud_build::Findings;
use minicloud_compose::{MountSource, Service, Source, split_words};
use minicloud_keys::{SKIP_VARIABLE, Table};
use minicloud_node_base::text_file;

/// The server reads the same table when it starts, and has the last word on the values.
const SETTINGS: Table = Table::new(
    "redis",
    include_str!("../../../../../guests/redis/src/redis.keys"),
);
const VARIABLES: Table = Table::new("redis", include_str!("redis_images.keys"));
/// The server refuses some values of these.
const LIMITED: [&str; 5] = [
    "bind",
    "cluster-enabled",
    "dir",
    "notify-keyspace-events",
    "protected-mode",
];
pub(super) const DATA: &str = "/data";
/// Redis Stack reads this file if it exists.
const STACK_FILE: &str = "/redis-stack.conf";

struct Replacement<'a> {
    service: &'a mut Service,
    skip: &'a [String],
    findings: &'a mut Findings,
}

pub(super) fn replace(service: &mut Service, findings: &mut Findings) {
    let Source::Image(image) =
        std::mem::replace(&mut service.source, Source::Image("redis".to_owned()))
    else {
        return;
    };
    let entrypoint = service.settings.entrypoint.take().unwrap_or_default();
    service.args.splice(..0, entrypoint);

    let skip = &service.skip.clone();
    let mut replacement = Replacement {
        service,
        skip,
        findings,
    };
    replacement.remove_program();
    replacement.read_variables(&image);
    if image.contains("bitnami") {
        replacement.move_mounts();
    }
    replacement.check_settings();

    let names = Vec::from_iter(
        skip.iter()
            .filter(|it| it.starts_with("redis:"))
            .map(String::as_str),
    );
    if !names.is_empty() {
        service
            .env
            .insert(SKIP_VARIABLE.to_owned(), names.join(","));
    }
}

/// Docker's images have a volume for their data.
pub(super) fn saves_data(service: &Service) -> bool {
    let has = |pair: [&str; 2]| service.args.windows(2).any(|it| it == pair);
    (!has(["--save", ""]) || has(["--appendonly", "yes"])) && service.replicas() == Some(1)
}

impl Replacement<'_> {
    fn refuse(&mut self, key: &str, written: &str, remedy: &str) {
        let (at, obstacle) = (
            self.service.at.to_string(),
            SETTINGS.refuse(key, written, remedy),
        );
        self.findings.refuse(&at, &obstacle, self.skip);
    }

    fn remove_program(&mut self) {
        let args = &mut self.service.args;
        let is_program = |word: &String| {
            let name = word.rsplit('/').next().unwrap_or_default();
            name.ends_with("-server")
                || ["docker-entrypoint.sh", "dragonfly", "run.sh"].contains(&name)
        };
        args.drain(..args.iter().take_while(|word| is_program(word)).count());

        if args.first().is_some_and(|word| word.ends_with("sh")) {
            self.findings.obstacle(format!(
                "{}: the Redis server has no shell: write its command as 'redis-server --NAME VALUE', with ${{NAME}} for a variable of the project",
                self.service.at
            ));
        }
    }

    fn read_variables(&mut self, image: &str) {
        let env = self.service.env.iter();
        let env = BTreeMap::from_iter(env.map(|(name, value)| {
            (
                name.replacen("VALKEY_", "REDIS_", 1)
                    .replacen("KEYDB_", "REDIS_", 1),
                value.clone(),
            )
        }));
        let is_bitnami = image.contains("bitnami");
        let is_read = |name: &str| match name {
            _ if is_bitnami => name.starts_with("REDIS_"),
            "REDIS_ARGS" => image.contains("redis-stack"),
            "REDIS_EXTRA_FLAGS" => image.contains("valkey"),
            _ => name.starts_with("DFLY_") && image.contains("dragonfly"),
        };

        let mut added = Vec::new();
        for (name, value) in env
            .iter()
            .filter(|(name, value)| is_read(name) && !value.is_empty())
        {
            let mut set = |setting: &str| added.extend([format!("--{setting}"), value.clone()]);
            match (name.as_str(), VARIABLES.check(name)) {
                (_, Err(obstacle)) => {
                    self.findings
                        .refuse(&self.service.at.to_string(), &obstacle, self.skip)
                }
                ("REDIS_PASSWORD", _) => set("requirepass"),
                ("REDIS_PORT_NUMBER", _) => set("port"),
                ("REDIS_AOF_ENABLED", _) => set("appendonly"),
                ("REDIS_REPLICATION_MODE", _)
                    if !["master", "primary"].contains(&value.as_str()) =>
                {
                    self.refuse(
                        name,
                        name,
                        "the server has no replicas, so give its volume copies",
                    );
                }
                ("REDIS_ARGS" | "REDIS_EXTRA_FLAGS", _) => match split_words(value) {
                    Some(words) => added.extend(words),
                    None => self.refuse(name, name, "close its quotes"),
                },
                _ => {}
            }
        }
        self.service.args.extend(added);

        let may_be_open = env
            .get("ALLOW_EMPTY_PASSWORD")
            .is_some_and(|it| ["1", "true", "yes"].contains(&&*it.to_lowercase()));
        if is_bitnami
            && !may_be_open
            && env
                .keys()
                .all(|name| !name.starts_with("REDIS_PASSWORD") || env[name].is_empty())
        {
            self.findings.obstacle(format!(
                "{}: {image} does not start without a password: set REDIS_PASSWORD, or ALLOW_EMPTY_PASSWORD=yes",
                self.service.at
            ));
        }
        if image.contains("redis-stack")
            && self.targets().any(|it| it == STACK_FILE)
            && self.file().is_none()
        {
            self.service.args.insert(0, STACK_FILE.to_owned());
        }
    }

    /// Bitnami's images have their own folders for data and settings.
    fn move_mounts(&mut self) {
        let has_data = self.service.mounts.iter().any(|mount| mount.target == DATA);
        for mount in self.service.mounts.iter_mut().filter(|_| !has_data) {
            if mount.target.starts_with("/bitnami") {
                DATA.clone_into(&mut mount.target);
            }
        }
        for target in Vec::from_iter(
            self.targets()
                .filter(|it| it.starts_with("/opt/bitnami"))
                .map(str::to_owned),
        ) {
            self.refuse(
                "mount",
                &format!("a mount at {target}"),
                "pass the path of the file as the first argument",
            );
        }
    }

    fn check_settings(&mut self) {
        let (at, mut names) = (self.service.at.to_string(), Vec::new());
        let mut words = self.service.args.iter();
        while let Some(word) = words.next() {
            let Some(setting) = word.strip_prefix("--") else {
                continue;
            };
            let name = setting.split(['=', ' ']).next().unwrap_or_default();
            names.push((at.clone(), name.to_owned()));
            // A password can begin with two dashes.
            if name == setting && name != "save" {
                words.next();
            }
        }

        if let Some(file) = self.file_of_machine() {
            match text_file::read(&file) {
                Ok(text) => names.extend(settings_in(&file, &text)),
                Err(error) => self
                    .findings
                    .obstacle(format!("cannot read {}: {error}", file.display())),
            }
        } else if let Some(file) = self.file() {
            self.findings.unchecked.push(format!(
                "the settings in {file}, which the Redis server checks when it starts"
            ));
        }
        for (at, name) in names {
            let name = name.to_lowercase();
            if let Err(obstacle) = SETTINGS.check(&name) {
                self.findings.refuse(&at, &obstacle, self.skip);
            } else if LIMITED.contains(&name.as_str()) {
                self.findings.unchecked.push(format!(
                    "the value of '{name}', which the Redis server checks when it starts"
                ));
            }
        }
    }

    fn targets(&self) -> impl Iterator<Item = &str> {
        let files = self.service.configs.iter().chain(&self.service.secrets);
        let mounts = self
            .service
            .mounts
            .iter()
            .map(|mount| mount.target.as_str());
        mounts.chain(files.map(|file| file.target.as_str()))
    }

    /// The configuration file, by its path in the task.
    fn file(&self) -> Option<&String> {
        self.service
            .args
            .first()
            .filter(|word| !word.starts_with("--"))
    }

    fn file_of_machine(&self) -> Option<std::path::PathBuf> {
        let file = Path::new(self.file()?);
        self.service.mounts.iter().find_map(|mount| {
            match (&mount.source, file.strip_prefix(&mount.target)) {
                (MountSource::Host { path, .. }, Ok(inside)) => {
                    Some(path.components().chain(inside.components()).collect())
                }
                _ => None,
            }
        })
    }
}

/// The place and the name of each setting. A line with one word is left to the server, because it could be a password.
fn settings_in(file: &Path, text: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for (line, number) in text.lines().map(str::trim).zip(1..) {
        if let Some((name, _)) = line
            .split_once([' ', '\t'])
            .filter(|_| !line.starts_with('#'))
        {
            found.push((format!("{}:{number}", file.display()), name.to_owned()));
        }
    }
    found
}
