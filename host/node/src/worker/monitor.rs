//! Collects what this node knows about itself into a report. `service` answers the managers.
mod disk;
mod service;

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use minicloud_client::types::NodeUsage;
use minicloud_core::id::{NodeId, ServiceId, TaskId, VolumeId};
use minicloud_core::task::TaskUsage;
use minicloud_core::time::Timestamp;
use minicloud_core::view::NodeView;
use minicloud_net::Switch;
use minicloud_node_monitor::otlp::{Exporter, LogSource};
use minicloud_node_monitor::report::{Report, ServiceReport, VolumeReport};
use minicloud_node_network::ingress::IngressHandle;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::agent::{LogSink, RunningTasks};
use super::executor::LogFn;
use super::logs::Logs;
use super::volumes::LocalVolumes;
use super::volumes::sizes::VolumeSizes;
pub(crate) use service::{MonitorService, Tapped, TaskStacks};

pub(crate) struct Reporter {
    pub node: NodeId,
    pub started_at: Timestamp,
    pub data_dir: PathBuf,
    pub has_space: fn(&File) -> bool,
    pub usage: Box<dyn Fn() -> NodeUsage + Send + Sync>,
    pub view: watch::Receiver<Arc<NodeView>>,
    pub switch: Switch,
    pub running: RunningTasks,
    pub ingress: IngressHandle,
    pub volumes: Arc<LocalVolumes>,
    pub volume_sizes: VolumeSizes,
    pub exporter: Arc<Exporter>,
    pub totals: Mutex<Totals>,
}

/// The counters of each service, and the usage of each task that they contain.
#[derive(Default)]
pub(crate) struct Totals {
    services: BTreeMap<ServiceId, ServiceReport>,
    tasks: BTreeMap<TaskId, TaskUsage>,
}

/// Passes the output of tasks to their logs, and to the collector.
pub(crate) struct ExportedLogs {
    pub logs: Logs,
    pub exporter: Arc<Exporter>,
    pub view: watch::Receiver<Arc<NodeView>>,
}

impl Reporter {
    pub(crate) async fn report(self: &Arc<Self>) -> Report {
        let reporter = self.clone();
        let measuring = tokio::task::spawn_blocking(move || reporter.measure());
        measuring.await.unwrap_or_default()
    }

    /// Returns the name of the service, the name of the task and its usage, for each running task.
    pub(crate) fn tasks(&self) -> Vec<(String, String, TaskUsage)> {
        let tasks = self.running.usages().into_iter().map(|(task, usage)| {
            let name = format!("{}.{}", task.service_name, task.slot);
            (task.service_name.clone(), name, usage)
        });
        tasks.collect()
    }

    fn measure(&self) -> Report {
        let (table, routes) = (self.switch.routes(), self.ingress.routes());
        let exists = |id: ServiceId| table.services.contains_key(&id);
        let mut services = self.services(exists);
        for port in self.ingress.unbound() {
            let problem = format!("{}: {}", port.listen, port.error);
            services
                .entry(port.service)
                .or_default()
                .port_problems
                .push(problem);
        }

        Report {
            started_at: self.started_at,
            usage: (self.usage)(),
            flows: self.switch.monitor().counts(exists).into_iter().collect(),
            disk: disk::measure(&self.data_dir, self.has_space),
            services,
            volumes: self.volumes(),
            refusals: self.switch.monitor().refusals(exists),
            volume_bytes: self.volume_bytes(),
            https_port: routes.https_port,
            route_problems: routes.errors,
            export_problem: self.exporter.problem(),
            export_rejection: self.exporter.rejection(),
            dropped: self.exporter.dropped.load(Ordering::Relaxed),
        }
    }

    fn services(&self, exists: impl Fn(ServiceId) -> bool) -> BTreeMap<ServiceId, ServiceReport> {
        let mut totals = self.totals.lock();
        totals.services.retain(|id, service| {
            *service = service.counters();
            exists(*id)
        });

        let usages = self.running.usages();
        for (task, usage) in &usages {
            let before = totals.tasks.get(&task.id).copied().unwrap_or_default();
            let service = totals.services.entry(task.service).or_default();
            service.add_task(usage, &before);
            service.add_lock(task.id, usage);
            if let Some(addresses) = self.running.listening(task.id) {
                service.add_listeners(usage, addresses);
            }
        }
        totals.tasks = BTreeMap::from_iter(usages.iter().map(|(task, usage)| (task.id, *usage)));
        totals.services.clone()
    }

    fn volume_bytes(&self) -> BTreeMap<VolumeId, u64> {
        let view = self.view.borrow().clone();
        let leads = |id| {
            view.volumes
                .get(&id)
                .is_none_or(|volume| volume.set.leader == self.node)
        };
        self.volume_sizes.of(&self.volumes, leads)
    }

    fn volumes(&self) -> BTreeMap<VolumeId, VolumeReport> {
        let (view, mut reports) = (self.view.borrow().clone(), BTreeMap::new());
        let Some(copies) = self.volumes.copies() else {
            return reports;
        };

        let led = view
            .volumes
            .values()
            .filter(|volume| volume.set.leader == self.node);
        for id in led
            .map(|volume| volume.id)
            .chain(copies.volumes_with_problems())
        {
            let (problem, backup) = (copies.problem(id), copies.backup_progress(id));
            if problem.is_some() || backup.is_some() {
                reports.insert(id, VolumeReport { problem, backup });
            }
        }
        reports
    }
}

impl LogSink for ExportedLogs {
    fn open(&self, task: TaskId) -> LogFn {
        let service = self
            .view
            .borrow()
            .tasks
            .get(&task)
            .map(|task| task.service_name.clone());
        let source = LogSource::new(service, task);
        let (log, exporter) = (self.logs.sink(task), self.exporter.clone());
        Arc::new(move |stream, bytes| {
            log(stream, bytes);
            exporter.logs.push(&source, stream, bytes);
        })
    }

    fn ended(&self, task: TaskId) {
        self.logs.ended(task);
    }

    fn mark_preview(&self, task: TaskId, service: ServiceId) {
        self.logs.mark_preview(task, service);
    }

    fn purge_previews(&self, is_over: &dyn Fn(TaskId, ServiceId) -> bool) {
        self.logs.purge_previews(is_over);
    }

    fn release(&self, task: TaskId) {
        self.logs.release(task);
    }
}
