//! `service update`: changes a service.
use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{FileUse, Mode, UpdateService};
use minicloud_core::spec::{Constraint, EndpointMode, HttpRoute, PlacementPreference};

use super::rollback;
use crate::flags::parse::{self, EnvArg, KeyValue, Ports};
use crate::flags::service::{ServiceFlags, WaitFlags, endpoint_mode, mode};
use crate::flags::settings::UpdateSettings;
use crate::image::argument::ImageArgument;
use crate::image::data_paths;
use crate::rollout::progress;
use crate::terminal::output::{say, warn};

const EXAMPLES: &str = "\
Examples:
  minicloud service update --image ./web-2.wasm --update-delay 5s web
  minicloud service update --env-add LOG=debug --publish-add 9000:90 web
  minicloud service update --force web   replace all tasks without a change";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Update {
    /// Image of the tasks: a name or the path of a component file, see 'service create'
    #[arg(long)]
    image: Option<String>,
    /// Service mode, see 'service create'
    #[arg(long, value_parser = mode())]
    mode: Option<Mode>,
    /// Number of tasks
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    replicas: Option<u32>,
    /// Maximum number of tasks of a replicated job that run at the same time; 0 runs all
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    max_concurrent: Option<u32>,
    /// Arguments of the tasks, in one string
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true, value_parser = arguments)]
    args: Option<Arguments>,
    /// Replace all tasks, even if nothing else changes
    #[arg(long)]
    force: bool,
    /// Revert the last change, like 'service rollback'
    #[arg(long)]
    rollback: bool,
    /// Add or update an environment variable
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse::env)]
    env_add: Vec<EnvArg>,
    /// Remove an environment variable
    #[arg(long, value_name = "KEY")]
    env_rm: Vec<String>,
    /// Publish a port, see 'service create'
    #[arg(long, value_name = "PORT", value_parser = parse::publish)]
    publish_add: Vec<Ports>,
    /// Remove a published port by its target port
    #[arg(long, value_name = "TARGET", value_parser = parse::target_port)]
    publish_rm: Vec<u16>,
    /// Add or replace a route, see 'service create'
    #[arg(long, value_name = "ROUTE", value_parser = |text: &str| text.parse::<HttpRoute>())]
    route_add: Vec<HttpRoute>,
    /// Remove a route by its host and path
    #[arg(long, value_name = "ROUTE", value_parser = |text: &str| text.parse::<HttpRoute>())]
    route_rm: Vec<HttpRoute>,
    /// Percentage of the requests that the service gets on routes that another service has too; none
    /// removes the weight
    #[arg(long, value_name = "PERCENT", value_parser = parse::weight)]
    weight: Option<parse::Weight>,
    /// Attach the tasks to a network
    #[arg(long, value_name = "NETWORK")]
    network_add: Vec<String>,
    /// Detach the tasks from a network
    #[arg(long, value_name = "NETWORK")]
    network_rm: Vec<String>,
    #[command(flatten)]
    settings: UpdateSettings,
    /// Add or update a label of the service
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse::key_value)]
    label_add: Vec<KeyValue>,
    /// Remove a label of the service
    #[arg(long, value_name = "KEY")]
    label_rm: Vec<String>,
    /// Add a placement constraint
    #[arg(long, value_name = "CONSTRAINT", value_parser = |text: &str| text.parse::<Constraint>())]
    constraint_add: Vec<Constraint>,
    /// Remove a placement constraint
    #[arg(long, value_name = "CONSTRAINT", value_parser = |text: &str| text.parse::<Constraint>())]
    constraint_rm: Vec<Constraint>,
    /// Maximum number of tasks per node; 0 is unlimited
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    replicas_max_per_node: Option<u32>,
    /// Add a placement preference, see 'service create'
    #[arg(long, value_name = "PREF", value_parser = |text: &str| text.parse::<PlacementPreference>())]
    placement_pref_add: Vec<PlacementPreference>,
    /// Remove a placement preference
    #[arg(long, value_name = "PREF", value_parser = |text: &str| text.parse::<PlacementPreference>())]
    placement_pref_rm: Vec<PlacementPreference>,
    /// Add a mount, see 'service create'
    #[arg(long, value_name = "MOUNT", value_parser = parse::any_mount)]
    mount_add: Vec<parse::AnyMount>,
    /// Remove the mount with this target path
    #[arg(long, value_name = "TARGET")]
    mount_rm: Vec<String>,
    /// Add a secret, see 'service create'; it replaces a secret with the same target
    #[arg(long, value_name = "SECRET", value_parser = parse::file_use)]
    secret_add: Vec<FileUse>,
    /// Remove a secret
    #[arg(long, value_name = "NAME")]
    secret_rm: Vec<String>,
    /// Add a config, see 'service create'; it replaces a config with the same target
    #[arg(long, value_name = "CONFIG", value_parser = parse::file_use)]
    config_add: Vec<FileUse>,
    /// Remove a config
    #[arg(long, value_name = "NAME")]
    config_rm: Vec<String>,
    /// Add or update a bucket of wasi:keyvalue, see 'service create'
    #[arg(long, visible_alias = "keyvalue", value_name = "NAME=URL")]
    keyvalue_add: Vec<String>,
    /// Remove a bucket of wasi:keyvalue; its data stays on the server
    #[arg(long, value_name = "NAME")]
    keyvalue_rm: Vec<String>,
    /// Whether the service name resolves to one virtual IP (vip) or to the addresses of the tasks
    /// (dnsrr)
    #[arg(long, value_name = "MODE", value_parser = endpoint_mode())]
    endpoint_mode: Option<EndpointMode>,
    #[command(flatten)]
    waiting: WaitFlags,
    /// Name or ID
    service: String,
    #[command(flatten)]
    flags: ServiceFlags,
}

/// The words of `--args`. This is a separate type, because clap would take a plain vector for a
/// flag that can be repeated.
#[derive(Clone, Debug)]
struct Arguments(Vec<String>);

fn arguments(text: &str) -> Result<Arguments, String> {
    parse::words(text).map(Arguments)
}

impl Update {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let service = self.service.clone();
        let waiting = self.waiting;
        let rollback = self.rollback;
        let mut change = self.request();

        if rollback {
            if change != UpdateService::default() {
                bail!(
                    "--rollback cannot be combined with other changes: it restores the previous version unchanged"
                );
            }
            return rollback::roll_back(client, &service, waiting).await;
        }

        if let Some(image) = &change.image {
            let image = ImageArgument::new(image).resolve(client).await?;
            change.image = Some(image.image);
            change.image_name = image.name;
        }

        let changed = client.update_service(&service, &change).await?;
        warn(&changed.warnings);
        let has_same_mounts = change.mounts_add.is_empty() && change.mounts_rm.is_empty();
        if (!has_same_mounts || change.image.is_some())
            && let Ok(updated) = client.service(&service).await
        {
            let task = updated.spec.task;
            let image = task.image.digest.to_string();
            warn(&data_paths::warnings(client, &image, &task.mounts, &task.args).await);
        }
        say!("{service}");
        progress::wait(client, &service, waiting).await
    }

    /// The request for the API. It contains the image as the user typed it.
    fn request(self) -> UpdateService {
        let mut change = self.flags.change();
        change.replicas_max_per_node = self.replicas_max_per_node;
        self.settings.set(&mut change);
        let mounts_add = parse::split_mounts(self.mount_add, &mut change);

        UpdateService {
            image: self.image,
            mode: self.mode,
            replicas: self.replicas,
            max_concurrent: self.max_concurrent,
            networks_add: self.network_add,
            networks_rm: self.network_rm,
            endpoint_mode: self.endpoint_mode,
            ports_add: self
                .publish_add
                .into_iter()
                .flat_map(|ports| ports.0)
                .collect(),
            ports_rm: self.publish_rm,
            routes_add: self.route_add,
            routes_rm: self.route_rm,
            weight: self.weight.and_then(|weight| weight.0),
            weight_rm: self.weight == Some(parse::Weight(None)),
            env_add: parse::resolve_env(self.env_add, |key| std::env::var(key).ok()),
            env_rm: self.env_rm,
            args: self.args.map(|arguments| arguments.0),
            mounts_add,
            mounts_rm: self.mount_rm,
            secrets_add: self.secret_add,
            secrets_rm: self.secret_rm,
            configs_add: self.config_add,
            configs_rm: self.config_rm,
            keyvalue_add: self.keyvalue_add,
            keyvalue_rm: self.keyvalue_rm,
            constraints_add: self
                .constraint_add
                .iter()
                .map(Constraint::to_string)
                .collect(),
            constraints_rm: self
                .constraint_rm
                .iter()
                .map(Constraint::to_string)
                .collect(),
            placement_preferences_add: self
                .placement_pref_add
                .iter()
                .map(PlacementPreference::to_string)
                .collect(),
            placement_preferences_rm: self
                .placement_pref_rm
                .iter()
                .map(PlacementPreference::to_string)
                .collect(),
            labels_add: self
                .label_add
                .into_iter()
                .map(|label| (label.key, label.value))
                .collect(),
            labels_rm: self.label_rm,
            force: self.force,
            change,
            ..UpdateService::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::spec::ServiceChange;

    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        update: Update,
    }

    fn read(words: &[&str]) -> UpdateService {
        Line::try_parse_from(std::iter::once(&"update").chain(words))
            .unwrap()
            .update
            .request()
    }

    #[test]
    fn without_flags_nothing_changes() {
        assert_eq!(read(&["web"]), UpdateService::default());
    }

    #[test]
    fn every_flag_reaches_the_request() {
        let update = read(&[
            "--image=b",
            "--mode=global",
            "--replicas=2",
            "--max-concurrent=4",
            "--args=--port '63 80'",
            "--force",
            "--env-add=A=1",
            "--env-rm=B",
            "--publish-add=8000:80",
            "--publish-rm=8001:81",
            "--network-add=a",
            "--network-rm=b",
            "--label-add=c=d",
            "--label-rm=e",
            "--constraint-add=node.role==worker",
            "--constraint-rm=node.role!=worker",
            "--mount-add=source=data,target=/data",
            "--mount-rm=/old",
            "--secret-add=source=new,target=password",
            "--secret-rm=old",
            "--config-add=settings",
            "--config-rm=past",
            "--hostname=h",
            "--endpoint-mode=dnsrr",
            "--limit-memory=0",
            "--concurrency=0",
            "--request-timeout=0",
            "--http-port=81",
            "--restart-condition=none",
            "--stop-grace-period=1s",
            "--update-order=start-first",
            "--rollback-parallelism=3",
            "--health-tcp=6379",
            "--replicas-max-per-node=1",
            "--placement-pref-add=spread=node.labels.zone",
            "--placement-pref-rm=spread=node.labels.rack",
            "web",
        ]);

        let mut expected = UpdateService {
            image: Some("b".into()),
            mode: Some(Mode::Global),
            replicas: Some(2),
            max_concurrent: Some(4),
            args: Some(vec!["--port".into(), "63 80".into()]),
            force: true,
            ports_add: parse::publish("8000:80").unwrap().0,
            ports_rm: vec![81],
            env_add: [("A".to_owned(), "1".to_owned())].into(),
            env_rm: vec!["B".into()],
            networks_add: vec!["a".into()],
            networks_rm: vec!["b".into()],
            labels_add: [("c".to_owned(), "d".to_owned())].into(),
            labels_rm: vec!["e".into()],
            constraints_add: vec!["node.role==worker".into()],
            constraints_rm: vec!["node.role!=worker".into()],
            mounts_add: vec![
                serde_json::from_str(r#"{"source": "data", "target": "/data"}"#).unwrap(),
            ],
            mounts_rm: vec!["/old".into()],
            secrets_add: vec![parse::file_use("source=new,target=password").unwrap()],
            secrets_rm: vec!["old".into()],
            configs_add: vec![parse::file_use("settings").unwrap()],
            configs_rm: vec!["past".into()],
            endpoint_mode: Some(EndpointMode::Dnsrr),
            change: ServiceChange {
                hostname: Some("h".into()),
                limit_memory_bytes: Some(0),
                concurrency: Some(0),
                request_timeout_ms: Some(0),
                http_port: Some(81),
                stop_grace_ms: Some(1_000),
                ..ServiceChange::default()
            },
            ..Default::default()
        };
        expected.change.restart.condition = Some(minicloud_core::spec::RestartCondition::None);
        expected.change.rollback.parallelism = Some(3);
        expected.change.health.probe = Some(minicloud_core::spec::HealthProbe::Tcp { port: 6379 });
        expected.change.replicas_max_per_node = Some(1);
        expected.placement_preferences_add = vec!["spread=node.labels.zone".into()];
        expected.placement_preferences_rm = vec!["spread=node.labels.rack".into()];
        expected.change.update.order = Some(minicloud_core::spec::UpdateOrder::StartFirst);
        assert_eq!(update, expected);
    }

    #[test]
    fn arguments_can_be_removed() {
        assert_eq!(read(&["--args", "", "web"]).args, Some(Vec::new()));
    }
}
