//! `compose up`: creates and starts the services of a project.
mod ended;
mod flags;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::bail;
use futures::future::{join_all, try_join_all};
use minicloud_client::Client;
use minicloud_client::types::Outcome;
use minicloud_compose::{Flavour, Loaded, Mode, Project, Pull, Service, Wanted, start_order};
use minicloud_core::spec::Labels;

use super::logs::{Follow, LineFormat};
use super::node::ProjectNode;
use super::remaining::Remaining;
use super::watch::Watcher;
use super::{labels, lifecycle, urls};
use crate::flags::service::WaitFlags;
use crate::format::render::milliseconds_now;
use crate::local_node::data_dir::Choice;
use crate::project::declare;
use crate::project::files::{self, Names, title};
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::load::ProjectArgs;
use crate::project::ownership::Owner;
use crate::project::{data, directories, survey, wait};
use crate::rollout::progress;
use crate::runtime::block_on;
use crate::terminal::interrupt::interrupted;
use crate::terminal::output::{print_error, warn};
use ended::{has_ended, wait_until_all_have_ended};
pub(super) use flags::Up;

impl Up {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let scale: BTreeMap<String, u32> = self.scale.iter().cloned().collect();
        if scale.len() < self.scale.len() {
            bail!("a service is given twice with --scale: use each service only once");
        }
        let wanted = Wanted {
            services: self.services.clone(),
            scale,
            ..Wanted::default()
        };
        let args = self.project.within(outer);
        let (loaded, mut project) = args.checked(wanted)?;
        if project.services.is_empty() {
            bail!("project {} has no services to start", project.name);
        }

        // A file that is saved during the first build must not be missed.
        let watcher = self.watch.then(|| Watcher::new(&loaded, &mut project));
        let watcher = watcher.transpose()?;

        let was_running = ProjectNode::find(choice, &project.name)?.is_running();
        let (node, client) = ProjectNode::ensure(choice, &project.name, self.address)?;
        let is_new_node = node.is_own() && !was_running;
        if is_new_node {
            eprintln!(
                "Started a node for project {}; 'minicloud compose down' stops it.",
                project.name
            );
        }

        let owner = Owner::new(&args, &loaded, Flavour::Compose);
        if let Err(error) = block_on(prepare(&node, &client, &owner, &loaded, &mut project)) {
            if is_new_node {
                node.release(&block_on(Remaining::find(&client, &project.name))?)?;
            }
            return Err(error);
        }

        match self.start_and_follow(&node, &client, &loaded, &project, watcher) {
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
        watcher: Option<Watcher>,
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
            if let Some(watcher) = watcher {
                let watching = watcher.run(client, loaded, project);
                tokio::select! {
                    result = follow.while_waiting(watching) => result??,
                    () = interrupted() => {}
                }
            } else if !self.detaches() {
                self.follow(client, project, &mut follow).await?;
            }
            anyhow::Ok(Started::Yes)
        })
    }

    /// Does what `up --detach` does on a node that runs.
    pub(super) async fn start_detached(
        node: &ProjectNode,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
        when: BuildWhen,
    ) -> anyhow::Result<()> {
        let up = Up {
            detach: true,
            build: when == BuildWhen::Always,
            no_build: when == BuildWhen::Never,
            // Files that other services use must stay.
            services: Vec::from_iter(project.services.iter().map(|service| service.key.clone())),
            ..Up::default()
        };
        let mut follow = Follow::since(milliseconds_now(), LineFormat::default(), 0);
        up.start(node, client, loaded, project, &mut follow).await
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
        let when = if self.build || self.watch {
            BuildWhen::Always
        } else if self.no_build {
            BuildWhen::Never
        } else {
            BuildWhen::Missing
        };
        let images =
            image::resolve_all(client, loaded, project, when, self.pull.map(Pull::from)).await?;
        declare::check(client, loaded, project, &images).await?;

        directories::create(project)?;
        let (created, names) = declare::dependencies(client, project).await?;
        for object in created {
            eprintln!("{object}  created");
        }

        let conditions = wait::conditions(project);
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
            .map(|service| wait::serving(client, service));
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
            print_error(&error);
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
        if restart && self.force_recreate {
            declare::restart(client, &service.name).await?;
        } else if restart {
            lifecycle::start_again(client, &service.name).await?;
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

/// Makes sure that the project replaces only its own services, and fits it to the node.
pub(super) async fn prepare(
    node: &ProjectNode,
    client: &Client,
    owner: &Owner,
    loaded: &Loaded,
    project: &mut Project,
) -> anyhow::Result<()> {
    survey::for_cluster(client, loaded, project).await?;
    owner.claim(client, project).await?;
    warn(&data::warnings(client, owner, project).await?);
    if let Some(file) = owner.file.as_ref().filter(|_| !project.volumes.is_empty()) {
        warn(&node.note_file(file));
    }

    owner.release_external_files(client).await?;
    super::external::label_volumes(client, owner, &owner.external(&[])).await?;
    directories::constrain(client, project).await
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
