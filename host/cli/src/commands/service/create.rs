//! `service create`: creates a service, and waits until its tasks are running.
use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{CreateService, Mode};
use minicloud_core::spec::{Automation, EndpointMode, PlacementPreference};

use crate::flags::parse;
use crate::flags::service::{ServiceFlags, WaitFlags, endpoint_mode, misplaced_flags, mode};
use crate::flags::task::TaskFlags;
use crate::image::argument::ImageArgument;
use crate::image::data_paths;
use crate::rollout::progress;
use crate::terminal::output::{say, warn};

const EXAMPLES: &str = "\
Examples:
  minicloud service create --name redis redis
  minicloud service create --replicas 3 --network front -p 8000:80 ./web.wasm
  minicloud service create --route shop.example.com/api ./api.wasm
  minicloud service create --mount source=db,target=/data redis --appendonly yes
  minicloud service create --mode global --constraint node.role==worker ./a.wasm
  minicloud service create --mode replicated-job --replicas 9 ./convert.wasm
  minicloud service create --schedule '30 3 * * *' --time-limit 1h ./report.wasm
  minicloud service create --autoscale 1:20 --idle-timeout 5m ./api.wasm

IMAGE is a name from 'minicloud images', a name with a registry, or the path of a component file.
Put flags before IMAGE. Everything after it is passed to the tasks as arguments.";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Create {
    /// Service name [default: generated from the name of the image]
    #[arg(long)]
    name: Option<String>,
    /// Service mode: replicated runs a number of tasks, global runs one task on each node; the
    /// tasks of a job run once until they complete
    #[arg(long, value_parser = mode(), default_value = "replicated")]
    mode: Mode,
    /// Number of tasks; for a job, the number of tasks that must complete [default: 1]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    replicas: Option<u32>,
    /// Maximum number of tasks of a replicated job that run at the same time; 0 runs all [default:
    /// 0]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    max_concurrent: Option<u32>,
    /// Whether the service name resolves to one virtual IP (vip) or to the addresses of the tasks
    /// (dnsrr)
    #[arg(long, value_name = "MODE", value_parser = endpoint_mode(), default_value = "vip")]
    endpoint_mode: EndpointMode,
    /// Percentage of the requests that the service gets on routes that another service has too
    #[arg(long, value_name = "PERCENT", value_parser = parse::weight)]
    weight: Option<parse::Weight>,
    /// Arguments of the tasks in one string, instead of ARGS
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    args: Option<String>,
    /// Maximum number of tasks per node [default: unlimited]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    replicas_max_per_node: Option<u32>,
    /// Placement preference: spread=node.labels.NAME spreads the tasks evenly over the values of a
    /// node label; can be repeated, the most important one first
    #[arg(long, value_name = "PREF", value_parser = |text: &str| text.parse::<PlacementPreference>())]
    placement_pref: Vec<PlacementPreference>,
    #[command(flatten)]
    task: TaskFlags,
    #[command(flatten)]
    waiting: WaitFlags,
    #[command(flatten)]
    flags: ServiceFlags,
}

impl Create {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let waiting = self.waiting;
        let mut service = self.request()?;
        warn(&misplaced_flags::<Create>(&service.image, &service.args));

        let image = ImageArgument::new(&service.image).resolve(client).await?;
        service.image = image.image;
        service.image_name = image.name;
        warn(&data_paths::warnings(client, &service.image, &service.mounts, &service.args).await);

        let created = client.create_service(&service).await?;
        warn(&created.warnings);
        say!("{}", created.id);
        progress::wait(client, &created.name, waiting).await
    }

    /// The request for the API. It contains the image as the user typed it.
    fn request(mut self) -> anyhow::Result<CreateService> {
        let mut change = self.flags.change();
        change.replicas_max_per_node = self.replicas_max_per_node;
        if change.settings.automation.adds_schedule() {
            self.mode = if self.mode.is_per_node() {
                Mode::GlobalJob
            } else {
                Mode::ReplicatedJob
            };
        }

        // The manager explains other mistakes in these flags.
        let mut automation = Automation::default();
        change.settings.automation.apply(&mut automation).ok();
        if let (Some(replicas), Some(bounds)) = (self.replicas, automation.autoscale)
            && bounds.nearest(replicas) != replicas
        {
            let (min, max) = (bounds.min, bounds.max);
            bail!(
                "--replicas is outside the bounds of --autoscale: use a number from {min} to {max}"
            );
        }

        let mut service = self.task.request(change)?;
        if let Some(text) = &self.args {
            if !service.args.is_empty() {
                bail!("use either --args or arguments after the image, not both");
            }
            service.args = parse::words(text).map_err(anyhow::Error::msg)?;
        }

        if self.mode.is_per_node() && self.replicas.is_some() {
            bail!("--replicas is invalid for a global service, which runs one task on each node");
        }
        if self.mode != Mode::ReplicatedJob && self.max_concurrent.is_some() {
            bail!("--max-concurrent is invalid without --mode replicated-job");
        }

        Ok(CreateService {
            name: self.name,
            mode: self.mode,
            replicas: self.replicas,
            max_concurrent: self.max_concurrent,
            endpoint_mode: self.endpoint_mode,
            weight: self.weight.and_then(|weight| weight.0),
            placement_preferences: self
                .placement_pref
                .iter()
                .map(PlacementPreference::to_string)
                .collect(),
            ..service
        })
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        create: Create,
    }

    fn read(line: &str) -> anyhow::Result<CreateService> {
        Line::try_parse_from(std::iter::once("create").chain(line.split(' ')))?
            .create
            .request()
    }

    #[test]
    fn a_service_needs_only_an_image() {
        assert_eq!(
            read("rng").unwrap(),
            CreateService {
                image: "rng".into(),
                ..Default::default()
            }
        );
    }

    #[test]
    fn words_after_the_image_are_arguments_of_the_tasks() {
        let service = read("--name db redis --appendfsync always --name other").unwrap();
        assert_eq!(
            (service.name.as_deref(), service.image.as_str()),
            (Some("db"), "redis")
        );
        assert_eq!(service.args, ["--appendfsync", "always", "--name", "other"]);
        assert_eq!(read("--args=--port redis").unwrap().args, ["--port"]);
        assert!(
            read("--args=--port redis 6380")
                .unwrap_err()
                .to_string()
                .contains("not both")
        );
    }

    #[test]
    fn every_flag_reaches_the_request() {
        let service = read(
            "--name web --replicas 3 --network a --network b -p 8000:80 -p 9000-9001:90-91 -e A=1 -e A=2 --env B= --hostname h \
             --mount type=volume,source=data,target=/data --secret password --config source=settings,target=/etc/web,mode=0400 --limit-memory 64m --limit-cpu 0.5 --reserve-memory 32m --reserve-cpu 0.1 \
             --concurrency 1 --request-timeout 5s --http-port 8080 --restart-condition on-failure --restart-delay 5s --restart-max-attempts 3 --restart-window 1m \
             --stop-grace-period 2s --constraint node.role==worker -l x=y --label z --endpoint-mode dnsrr --update-parallelism 2 \
             --update-delay 1s --update-order stop-first --update-monitor 3s --update-failure-action rollback --update-max-failure-ratio 0.1 \
             --rollback-parallelism 0 --rollback-delay 2s --rollback-order start-first --rollback-monitor 1s --rollback-failure-action continue \
             --rollback-max-failure-ratio 1 --health-http :81/up --health-interval 2s --health-timeout 1s --health-retries 4 \
             --health-start-period 3s --replicas-max-per-node 2 --placement-pref spread=node.labels.zone -d web.wasm",
        )
        .unwrap();
        let json = serde_json::to_value(&service).unwrap();
        let expected = serde_json::json!({
            "name": "web", "image": "web.wasm", "image_name": null, "mode": "replicated", "replicas": 3, "max_concurrent": null, "networks": ["a", "b"], "foreground": false, "console": false, "aliases": {},
            "endpoint_mode": "dnsrr",
            "ports": [
                {"published": 8000, "target": 80, "protocol": "tcp", "mode": "ingress", "address": null},
                {"published": 9000, "target": 90, "protocol": "tcp", "mode": "ingress", "address": null},
                {"published": 9001, "target": 91, "protocol": "tcp", "mode": "ingress", "address": null},
            ],
            "env": {"A": "2", "B": ""}, "hostname": "h", "args": [],
            "mounts": [{"kind": "volume", "source": "data", "target": "/data", "read_only": false}],
            "secrets": [{"source": "password", "target": null, "mode": null}],
            "configs": [{"source": "settings", "target": "/etc/web", "mode": 256}],
            "limit_memory_bytes": 64 << 20, "limit_cpu_millis": 500, "reserve_memory_bytes": 32 << 20, "reserve_cpu_millis": 100,
            "concurrency": 1, "request_timeout_ms": 5000, "http_port": 8080, "constraints": ["node.role==worker"], "labels": {"x": "y", "z": ""},
            "replicas_max_per_node": 2, "placement_preferences": ["spread=node.labels.zone"],
            "health": {
                "probe": {"http": {"path": "/up", "port": 81}}, "interval_ms": 2000, "timeout_ms": 1000, "retries": 4,
                "start_period_ms": 3000, "off": false,
            },
            "stop_grace_ms": 2000,
            "restart": {"condition": "on-failure", "delay_ms": 5000, "max_attempts": 3, "window_ms": 60000},
            "update": {"parallelism": 2, "delay_ms": 1000, "order": "stop-first", "monitor_ms": 3000, "failure_action": "rollback", "max_failure_permille": 100},
            "rollback": {"parallelism": 0, "delay_ms": 2000, "order": "start-first", "monitor_ms": 1000, "failure_action": "continue", "max_failure_permille": 1000},
        });
        assert_eq!(json, expected);
    }

    #[test]
    fn the_first_replicas_are_within_the_bounds() {
        assert!(read("--autoscale 2:3 --replicas 3 rng").is_ok());
        let error = read("--autoscale 2:3 --replicas 9 rng").unwrap_err();
        assert!(error.to_string().ends_with("use a number from 2 to 3"));
    }

    #[test]
    fn a_global_service_has_no_replicas() {
        assert_eq!(read("--mode global rng").unwrap().mode, Mode::Global);
        assert!(
            read("--mode global --replicas 2 rng")
                .unwrap_err()
                .to_string()
                .contains("invalid for a global service")
        );
        assert!(
            read("--mode global-job --replicas 2 rng")
                .unwrap_err()
                .to_string()
                .contains("invalid for a global service")
        );
    }

    #[test]
    fn a_job_may_limit_its_concurrent_tasks() {
        let job = read("--mode replicated-job --replicas 10 --max-concurrent 2 rng").unwrap();
        assert_eq!(
            (job.mode, job.replicas, job.max_concurrent),
            (Mode::ReplicatedJob, Some(10), Some(2))
        );
        assert_eq!(read("--mode global-job rng").unwrap().mode, Mode::GlobalJob);
        assert!(
            read("--max-concurrent 2 rng")
                .unwrap_err()
                .to_string()
                .contains("without --mode replicated-job")
        );
    }

    #[test]
    fn a_flag_after_the_image_causes_a_warning() {
        let args = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(
            misplaced_flags::<Create>("redis", &args("--appendfsync always --port=1")),
            Vec::<String>::new()
        );
        assert!(
            misplaced_flags::<Create>("rng", &args("--replicas=3 -d"))[0]
                .starts_with("--replicas comes after the image")
        );
    }

    #[test]
    fn an_unknown_flag_is_not_the_image() {
        assert!(
            read("--replica 3 rng")
                .unwrap_err()
                .to_string()
                .contains("--replicas")
        );
        assert!(
            read("").is_ok_and(|service| service.image.is_empty()),
            "an empty name is rejected when the image is resolved"
        );
    }
}
