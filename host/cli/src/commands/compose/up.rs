//! `compose up`: creates and starts the services of a project.
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use anyhow::bail;
use clap::{Args, ValueEnum};
use futures::future::{join_all, try_join_all};
use minicloud_client::Client;
use minicloud_client::types::{Outcome, Progress, UpdateService};
use minicloud_compose::{Condition, Loaded, Mode, Project, Pull, Service, Wanted, start_order};
use minicloud_core::spec::Labels;

use super::logs::{Follow, LineFormat};
use super::node::ProjectNode;
use super::remaining::Remaining;
use super::{labels, lifecycle, urls};
use crate::flags::service::WaitFlags;
use crate::flags::{address, parse};
use crate::format::render::milliseconds_now;
use crate::local_node::data_dir::Choice;
use crate::project::declare::{self, Created};
use crate::project::files::{self, Names, title};
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::load::ProjectArgs;
use crate::project::{directories, wait};
use crate::rollout::progress;
use crate::runtime::block_on;
use crate::terminal::interrupt::interrupted;
use crate::terminal::output::warn;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud compose up
  minicloud compose up -d --build --scale worker=10
  minicloud compose up -f compose.yml -f production.yml -p shop web")]
pub struct Up {
    /// Detached mode: run the services in the background
    #[arg(short, long)]
    detach: bool,
    /// Build images before starting the services, even if they exist
    #[arg(long, conflicts_with = "no_build")]
    build: bool,
    /// Don't build images, even if they are missing
    #[arg(long)]
    no_build: bool,
    /// Pull policy; overrides the one in the file
    #[arg(long, value_name = "POLICY", value_enum)]
    pull: Option<PullPolicy>,
    /// Scale SVC to N tasks; overrides the number in the file
    #[arg(long, value_name = "SVC=N", value_parser = parse::scale)]
    scale: Vec<(String, u32)>,
    /// Recreate all tasks, even if nothing has changed
    #[arg(long)]
    force_recreate: bool,
    /// Remove services that are not in the file
    #[arg(long)]
    remove_orphans: bool,
    /// Wait until the services are running, then exit like --detach
    #[arg(long, hide = true)]
    wait: bool,
    /// Show timestamps
    #[arg(long)]
    timestamps: bool,
    /// Produce monochrome output
    #[arg(long)]
    no_color: bool,
    /// Don't print the names of the tasks in front of their output
    #[arg(long)]
    no_log_prefix: bool,
    /// IP address of the node that is started for the project, and of its published ports [default:
    /// 127.0.0.1]
    #[arg(long, value_name = "IP", value_parser = address::local_ip)]
    address: Option<IpAddr>,
    /// Services to start, with their dependencies [default: all]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Up {
    pub fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let scale: BTreeMap<String, u32> = self.scale.iter().cloned().collect();
        if scale.len() < self.scale.len() {
            bail!("a service is given twice with --scale: use each service only once");
        }
        let wanted = Wanted {
            services: self.services.clone(),
            scale,
            ..Wanted::default()
        };
        let (loaded, mut project) = self.project.within(outer).checked(wanted)?;
        if project.services.is_empty() {
            bail!("project {} has no services to start", project.name);
        }

        let was_running = ProjectNode::find(choice, &project.name)?.is_running();
        let (node, client) = ProjectNode::ensure(choice, &project.name, self.address)?;
        let is_new_node = node.is_own() && !was_running;
        if is_new_node {
            eprintln!(
                "Started a node for project {}; 'minicloud compose down' stops it.",
                project.name
            );
        }
        block_on(directories::constrain(&client, &mut project))?;

        match self.start_and_follow(&node, &client, &loaded, &project) {
            Ok(Started::Yes) if self.detaches() => Ok(()),
            Ok(Started::Interrupted) if self.detaches() => {
                bail!("interrupted; the started services keep running, see 'minicloud compose ps'")
            }
            Ok(_) => finish(&node, &client, &project),
            Err(error) => {
                // Don't leave a new node behind if none of the services was created.
                let has_no_services = || {
                    block_on(labels::services(&client, &project.name))
                        .is_ok_and(|services| services.is_empty())
                };
                if is_new_node && has_no_services() {
                    node.release(&block_on(Remaining::find(&client, &project.name))?)?;
                }
                Err(error)
            }
        }
    }

    /// Starts the services. In the foreground, it then shows their output until they have ended or
    /// the user presses Ctrl-C.
    fn start_and_follow(
        &self,
        node: &ProjectNode,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
    ) -> anyhow::Result<Started> {
        let format = LineFormat {
            timestamps: self.timestamps,
            no_prefix: self.no_log_prefix,
            no_colour: self.no_color,
            ..LineFormat::default()
        };

        block_on(async {
            let mut follow = Follow::since(milliseconds_now(), format, name_width(project));
            tokio::select! {
                started = self.start(node, client, loaded, project, &mut follow) => started?,
                () = interrupted() => return Ok(Started::Interrupted),
            }
            if !self.detaches() {
                self.follow(client, project, &mut follow).await?;
            }
            anyhow::Ok(Started::Yes)
        })
    }

    /// As in Docker, `--wait` implies `--detach`.
    fn detaches(&self) -> bool {
        self.detach || self.wait
    }

    /// Starts all services. In the foreground, `follow` shows the output of running services while
    /// this waits for others.
    async fn start(
        &self,
        node: &ProjectNode,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
        follow: &mut Follow,
    ) -> anyhow::Result<()> {
        let when = if self.build {
            BuildWhen::Always
        } else if self.no_build {
            BuildWhen::Never
        } else {
            BuildWhen::Missing
        };
        let images = image::resolve_all(client, project, when, self.pull.map(Pull::from)).await?;
        declare::check(client, loaded, project, &images).await?;

        directories::create(project)?;
        let (created, names) = declare::dependencies(client, project).await?;
        for object in created {
            match object {
                Created::Network(name) => eprintln!("Network {name}  created"),
                Created::Volume(name) => eprintln!("Volume {name}  created"),
                Created::File(file) => eprintln!("{} {}  created", title(file.kind), file.name),
            }
        }

        let conditions = conditions(project);
        let stopped = labels::stopped(client).await?;
        for group in start_order(&project.services)? {
            let declarations = group.iter().map(|service| {
                self.declare(
                    client,
                    loaded,
                    service,
                    &images[service.key.as_str()],
                    &names,
                    &stopped,
                )
            });
            try_join_all(declarations).await?;

            if !self.detaches() {
                let keys: Vec<String> = group
                    .iter()
                    .filter(|service| service.attach)
                    .map(|service| service.key.clone())
                    .collect();
                follow.add(client, &project.name, &keys).await?;
            }

            let mut waits = Vec::new();
            for service in &group {
                for condition in conditions.get(service.key.as_str()).into_iter().flatten() {
                    waits.push(wait::dependency(client, service, *condition));
                }
            }
            follow.while_waiting(try_join_all(waits)).await??;
        }

        self.handle_orphans(client, project).await?;
        let waits = project
            .services
            .iter()
            .map(|service| wait::serving(client, &service.name));
        let results = follow.while_waiting(join_all(waits)).await?;

        if self.services.is_empty() && results.iter().all(Result::is_ok) {
            let is_own = |labels: &Labels| labels::is_of(labels, &project.name);
            for file in files::prune(client, is_own, &names).await? {
                eprintln!("{} {}  removed", title(file.kind), file.name);
            }
        }

        urls::report(node, client, project).await;
        self.report_failures(results)
    }

    /// Returns the first failure and prints the others. In the foreground, failures are only
    /// warnings, because the output of the tasks follows.
    fn report_failures(&self, results: Vec<anyhow::Result<()>>) -> anyhow::Result<()> {
        let mut failures = results.into_iter().filter_map(Result::err);
        if !self.detaches() {
            for error in failures {
                eprintln!("warning: {error:#}");
            }
            return Ok(());
        }

        let Some(first) = failures.next() else {
            return Ok(());
        };
        for error in failures {
            eprintln!("error: {error:#}");
        }
        Err(first)
    }

    async fn declare(
        &self,
        client: &Client,
        loaded: &Loaded,
        service: &Service,
        image: &Resolved,
        names: &Names,
        stopped: &BTreeSet<String>,
    ) -> anyhow::Result<()> {
        let was_stopped = stopped.contains(&service.name);
        let declared = declare::service(client, loaded, service, image, names).await?;
        warn(&declared.warnings);

        let is_unchanged = declared.outcome == Outcome::Unchanged;
        let restart =
            is_unchanged && (self.force_recreate || has_ended(client, &service.name).await?);
        if restart {
            let update = UpdateService {
                force: true,
                ..UpdateService::default()
            };
            client.update_service(&service.name, &update).await?;
        }

        let action = match declared.outcome {
            Outcome::Created => "created",
            Outcome::Updated if was_stopped => "started",
            Outcome::Updated => "updated",
            Outcome::Unchanged if restart => "restarted",
            Outcome::Unchanged => "unchanged",
        };
        eprintln!("Service {}  {action}", service.key);
        Ok(())
    }

    /// Removes the services of the project that are not in the file, or warns about them.
    async fn handle_orphans(&self, client: &Client, project: &Project) -> anyhow::Result<()> {
        let enabled = project.services.iter().map(|service| &service.key);
        let known: BTreeSet<&str> = enabled
            .chain(&project.disabled)
            .map(String::as_str)
            .collect();
        let mut orphans = labels::services(client, &project.name).await?;
        orphans.retain(|service| !known.contains(labels::key(service)));

        if !self.remove_orphans {
            let names: Vec<&str> = orphans.iter().map(labels::key).collect();
            if !names.is_empty() {
                eprintln!(
                    "warning: the project has services that are not in the file: {}; use --remove-orphans to remove them",
                    names.join(", ")
                );
            }
            return Ok(());
        }

        for service in &orphans {
            client.remove_service(&service.name).await?;
            progress::wait_for_removal(client, &service.name, WaitFlags::QUIET).await?;
            eprintln!("Service {}  removed", labels::key(service));
        }
        Ok(())
    }

    /// Shows the output of all services until they have ended or the user presses Ctrl-C.
    async fn follow(
        &self,
        client: &Client,
        project: &Project,
        follow: &mut Follow,
    ) -> anyhow::Result<()> {
        tokio::select! {
            result = follow.run(), if !follow.is_empty() => result,
            () = interrupted() => Ok(()),
            ended = wait_until_all_have_ended(client, project) => {
                ended?;
                follow.drain().await
            }
        }
    }
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum PullPolicy {
    /// Pull images every time
    Always,
    /// Pull images that the node does not have
    Missing,
    /// Never pull images
    Never,
}

impl From<PullPolicy> for Pull {
    fn from(policy: PullPolicy) -> Self {
        match policy {
            PullPolicy::Always => Pull::Always,
            PullPolicy::Missing => Pull::Missing,
            PullPolicy::Never => Pull::Never,
        }
    }
}

enum Started {
    Yes,
    Interrupted,
}

/// Ends `up` in the foreground: stops the services, and the node too if it was started for the
/// project and nothing else uses it.
fn finish(node: &ProjectNode, client: &Client, project: &Project) -> anyhow::Result<()> {
    eprintln!("Stopping project {}", project.name);
    block_on(async {
        tokio::select! {
            stopped = lifecycle::stop(client, &project.name, &[]) => stopped,
            () = interrupted() => bail!("interrupted; some services may still run, see 'minicloud compose ps'"),
        }
    })?;

    if node.is_own() {
        node.release(&block_on(Remaining::find(client, &project.name))?)?;
    }
    Ok(())
}

/// Length of the longest name of a task whose output is shown, in characters.
fn name_width(project: &Project) -> usize {
    let mut width = 0;
    for service in &project.services {
        if !service.attach {
            continue;
        }
        let name = match service.mode {
            Mode::Replicated { replicas } => format!("{}-{replicas}", service.key),
            Mode::ReplicatedJob { completions } => format!("{}-{completions}", service.key),
            Mode::Global | Mode::GlobalJob => service.key.clone(),
        };
        width = width.max(name.len());
    }
    width
}

/// The conditions that other services wait for, by the key of the service that must fulfil them.
fn conditions(project: &Project) -> BTreeMap<&str, Vec<Condition>> {
    let mut conditions: BTreeMap<&str, Vec<Condition>> = BTreeMap::new();
    for service in &project.services {
        for need in &service.needs {
            let known = conditions.entry(&need.key).or_default();
            if !known.contains(&need.condition) {
                known.push(need.condition);
            }
        }
    }
    conditions
}

/// Whether tasks of the service have ended and will not be restarted.
async fn has_ended(client: &Client, service: &str) -> anyhow::Result<bool> {
    let progress = current_progress(client, service).await?;
    Ok(progress.is_some_and(|progress| !progress.given_up.is_empty()))
}

/// Waits until no task of the project runs, and none will be started.
async fn wait_until_all_have_ended(client: &Client, project: &Project) -> anyhow::Result<()> {
    const POLL_INTERVAL: Duration = Duration::from_millis(500);

    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let mut is_active = false;
        for service in &project.services {
            if let Some(progress) = current_progress(client, &service.name).await? {
                let is_done = progress.cannot_converge() || progress.converged;
                is_active |= progress.running > 0 || !is_done;
            }
        }
        if !is_active {
            return Ok(());
        }
    }
}

async fn current_progress(client: &Client, service: &str) -> anyhow::Result<Option<Progress>> {
    let mut changes = client.watch_service(service).await?;
    Ok(changes.next().await.transpose()?)
}
