//! The flags that `service create` and `run` share: the image of the tasks, and what they can use.
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use minicloud_client::types::{CreateService, FileUse};
use minicloud_core::external::{self, External};
use minicloud_core::spec::{Constraint, HealthProbe, HttpRoute, ServiceChange};

use super::parse::{self, EnvArg, KeyValue, Ports};
use super::settings::CreateSettings;

#[derive(Args, Debug)]
pub(crate) struct TaskFlags {
    /// Attach the tasks to a network; can be repeated
    #[arg(long, value_name = "NETWORK")]
    network: Vec<String>,
    /// Publish a port on every node: [IP:]PUBLISHED:TARGET[/udp], or
    /// published=,target=,protocol=,mode=ingress|host
    #[arg(short, long, value_name = "PORT", value_parser = parse::publish)]
    publish: Vec<Ports>,
    /// Answer HTTPS requests for a name: HOST[/PATH][,port=PORT][,protocol=http|h2c][,strip=/PATH][,compress=gzip][,sticky=cookie]; can be repeated
    #[arg(long, value_name = "ROUTE", value_parser = |text: &str| text.parse::<HttpRoute>())]
    route: Vec<HttpRoute>,
    #[command(flatten)]
    settings: CreateSettings,
    /// Set an environment variable: KEY=VALUE, or KEY to copy it from the current environment
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = parse::env)]
    env: Vec<EnvArg>,
    /// Read environment variables from a file, one on each line
    #[arg(long, value_name = "FILE")]
    env_file: Vec<PathBuf>,
    /// Mount a volume, a directory or file of the node, or a temporary directory:
    /// type=volume|bind|tmpfs,source=NAME|PATH,target=PATH[,readonly][,size=SIZE][,copies=N]
    #[arg(long, value_name = "MOUNT", value_parser = parse::any_mount)]
    mount: Vec<parse::AnyMount>,
    /// Mount a secret in the tasks at /run/secrets/NAME: NAME, or source=NAME,target=PATH,mode=0400
    #[arg(long, value_name = "SECRET", value_parser = parse::file_use)]
    secret: Vec<FileUse>,
    /// Mount a config in the tasks at /NAME: NAME, or source=NAME,target=PATH,mode=0444
    #[arg(long, value_name = "CONFIG", value_parser = parse::file_use)]
    config: Vec<FileUse>,
    /// Store a bucket of wasi:keyvalue on a Redis server:
    /// NAME=redis[s]://[USER@]HOST[:PORT][/DB][,password-secret=SECRET][,prefix=TEXT]
    // The node parses the value. An error of clap would repeat a password in it.
    #[arg(long, value_name = "NAME=URL")]
    keyvalue: Vec<String>,
    /// Placement constraint, for example node.role==worker or node.labels.disk!=hdd
    #[arg(long, value_name = "CONSTRAINT", value_parser = |text: &str| text.parse::<Constraint>())]
    constraint: Vec<Constraint>,
    /// Add a label to the service
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = parse::key_value)]
    label: Vec<KeyValue>,
    /// Instead of an image: let the name of the service lead to this server outside the cluster
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "command", value_parser = |text: &str| text.parse::<External>())]
    external: Option<External>,
    /// Image, and the arguments of the tasks
    #[arg(required_unless_present = "external", trailing_var_arg = true, num_args = 1.., value_names = ["IMAGE", "ARGS"])]
    command: Vec<String>,
}

impl TaskFlags {
    /// The request for the API. It contains the image as the user typed it, and `change` for the
    /// other flags.
    pub(crate) fn request(mut self, mut change: ServiceChange) -> anyhow::Result<CreateService> {
        if let Some(server) = &self.external {
            let published = self.publish.iter().flat_map(|ports| &ports.0);
            self.command = [
                vec![external::IMAGE.to_owned()],
                server.args(published.map(|port| port.target)),
            ]
            .concat();
        }
        let (image, args) = self.command.split_first().context("the image is missing")?;

        let mut variables = Vec::new();
        for path in &self.env_file {
            variables.extend(parse::env_file(path)?);
        }
        variables.extend(self.env);
        self.settings.set(&mut change);
        if let Some(server) = &self.external {
            change.egress.rules.push(server.rule());
            change.health.probe.get_or_insert(HealthProbe::Tcp {
                port: external::STATUS_PORT,
            });
            change
                .health
                .interval_ms
                .get_or_insert(External::CHECK_INTERVAL_MS);
        }
        let mounts = parse::split_mounts(self.mount, &mut change);

        Ok(CreateService {
            image: image.clone(),
            args: args.to_vec(),
            networks: self.network,
            routes: self.route,
            ports: self.publish.into_iter().flat_map(|ports| ports.0).collect(),
            env: parse::resolve_env(variables, |key| std::env::var(key).ok()),
            mounts,
            secrets: self.secret,
            configs: self.config,
            keyvalue: self.keyvalue,
            constraints: self.constraint.iter().map(Constraint::to_string).collect(),
            labels: self
                .label
                .into_iter()
                .map(|label| (label.key, label.value))
                .collect(),
            change,
            ..CreateService::default()
        })
    }
}
