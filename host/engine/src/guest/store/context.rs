//! What all instances of a task share. It creates the wasmtime store of each, with its memory limit and its
//! interruption at ticks.
mod wasi;

use std::sync::atomic::AtomicU32;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use minicloud_core::image_sections::FILES_FOLDER;
use minicloud_core::task::LogStream;
use minicloud_net::TaskNet;
use tokio::io::AsyncWriteExt;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio_util::sync::DropGuard;
use wasmtime::Store;
use wasmtime::component::ResourceTable;
use wasmtime_wasi_http::WasiHttpCtx;

use super::GuestState;
use super::boundary::Boundary;
use crate::cpu::alarm::Queue;
use crate::cpu::meter::CpuMeter;
use crate::cpu::profiler::Profiler;
use crate::cpu::scheduler::{CpuScheduler, DedicatedThreads, FileTurns, Load, Pool, Turn};
use crate::cpu::spawner::Spawner;
use crate::cpu::ticker::Pulse;
use crate::error::EngineError;
use crate::exit::ExitPublisher;
use crate::guest::capability::clocks::Clock;
use crate::guest::capability::config_store::{Settings, settings};
use crate::guest::capability::console::Attached;
use crate::guest::capability::files::{
    DescriptorPool, DescriptorShare, FileThreads, Modes, MountTags, MountedFolder, OpenFiles,
    QueriedFiles, Root, TaskLocks, Tree, VolumesInUse,
};
use crate::guest::capability::http::{Cancellations, HttpClient, HttpPool};
use crate::guest::capability::keyvalue::Buckets;
use crate::guest::capability::logs::{LogWriter, counting_refusals, reporting_lost_work};
use crate::guest::capability::programs::Orders;
use crate::guest::capability::task::Lifecycle;
use crate::guest::capability::tls::{TlsClient, WasiTls};
use crate::guest::capability::volumes::Mounts;
use crate::guest::component::Component;
use crate::limits::{COMPONENT_HANDLES_MAX, HANDLES_MAX};
use crate::memory::budget::{MemoryBudget, StoreMemory};
use crate::memory::capacity::Capacity;
use crate::memory::pool_share::{Surplus, TaskShare};
use crate::memory::stacks::Stacks;
use crate::spec::{HostMount, LogSink, RunSpec};

/// The part of a task that all of its instances share.
pub(crate) struct TaskContext {
    pub spec: RunSpec,
    pub net: TaskNet,
    pub cpu: Arc<CpuMeter>,
    pub profiler: Arc<Profiler>,
    pub memory: Arc<MemoryBudget>,
    pub capacity: Capacity,
    pub lifecycle: Arc<Lifecycle>,
    pub buckets: Buckets,
    /// How long the first instantiation took.
    pub instantiation: Arc<OnceLock<Duration>>,
    /// The number of instances of a WASI 0.3 service.
    pub instances: Arc<AtomicU32>,
    /// The number of cores that the task can keep busy.
    pub cores: usize,
    /// Set while the shell of an image with programs runs.
    pub orders: OnceLock<Orders>,
    /// Set if a server in the image has asked for this request timeout.
    pub timeout_of_program: OnceLock<Option<Duration>>,
    root: Option<Root>,
    console: Option<Attached>,
    /// The log, for what the guest prints.
    output: LogSink,
    pub tls: Arc<TlsClient>,
    http_pool: Arc<HttpPool>,
    /// Ends the work that runs beside the instances.
    _spawned: DropGuard,
    folders: Vec<HostMount>,
    quotas: Arc<[MountedFolder]>,
    descriptors: Arc<DescriptorShare>,
    file_threads: Arc<FileThreads>,
    files: Tree,
    pub(super) settings: Settings,
    pool: TaskShare,
    pulse: Arc<Pulse>,
    alarms: Arc<Queue>,
    /// These two are dropped last, because they can publish the end of the task.
    pub locks: Arc<TaskLocks>,
    pub scheduler: Arc<CpuScheduler>,
}

/// The part of an engine that all of its tasks share.
#[derive(Clone)]
pub(crate) struct Host {
    pub runtime: Handle,
    /// The number of threads of that runtime.
    pub threads: usize,
    pub capacity: Capacity,
    pub surplus: Surplus,
    pub descriptors: Arc<DescriptorPool>,
    pub volumes_in_use: Arc<VolumesInUse>,
    pub pulse: Arc<Pulse>,
    pub alarms: Arc<Queue>,
    pub dedicated: Arc<DedicatedThreads>,
    /// The threads for the guests of busy tasks.
    pub background: Arc<Pool>,
    /// The threads for the file-system calls of busy tasks.
    pub background_files: Arc<Pool>,
    /// The threads for guests that make file-system calls, and are not busy.
    pub file_guests: Arc<Pool>,
}

impl TaskContext {
    /// `None` means no limit.
    pub(crate) fn request_timeout(&self) -> Option<Duration> {
        match self.timeout_of_program.get() {
            Some(timeout) if !self.spec.has_own_request_timeout => *timeout,
            _ => self.spec.request_timeout,
        }
    }

    /// `stopping` becomes true when the task is asked to stop. Fails if a mount is not possible.
    pub(crate) fn new(
        mut spec: RunSpec,
        image: &Component,
        net: TaskNet,
        host: &Host,
        stopping: watch::Receiver<bool>,
        exit: Arc<ExitPublisher>,
    ) -> Result<Arc<TaskContext>, EngineError> {
        let mounts = Mounts::new(&spec.mounts, &spec.files)?;
        let root = image
            .shell()
            .and(image.files())
            .map(|files| Root::new(files, &spec));
        let root = root.transpose()?;
        let net = net.with_memory_limit(spec.memory_limit_bytes());
        let refusals = net.refusals().clone();
        let memory = MemoryBudget::new(spec.memory_limit_bytes(), net.buffers().clone())
            .in_address_space(host.capacity.address_space)
            .counting_in(refusals.clone());
        let cpu = Arc::new(CpuMeter::new(spec.cpu_millis));

        let load = Arc::new(Load::default());
        let volumes = spec.recorders.values().cloned().collect();
        let file_turns = FileTurns::new(&host.file_guests, &host.background_files);
        let file_threads = FileThreads::new(net.task(), &cpu, &load, &file_turns, volumes);
        let volumes = host.volumes_in_use.join(&mounts.folders);
        let locks = TaskLocks::new(&file_threads, &exit, volumes);
        let scheduler = Arc::new(CpuScheduler {
            net: net.clone(),
            account: memory.host().clone(),
            cpu: cpu.clone(),
            load,
            pulse: host.pulse.clone(),
            background: host.background.clone(),
            file_turns,
            dedicated: host.dedicated.clone(),
            volumes: spec.recorders.values().cloned().collect(),
            _exit: exit,
        });

        let (spawner, spawned) = Spawner::new(host.runtime.clone(), &scheduler);
        let tls = Arc::new(TlsClient::new(net.clone(), spawner.clone()));

        let quotas = MountedFolder::all(&mounts.folders, root.as_ref(), &spec, &net);
        let files = match &root {
            Some(root) => Tree::of_programs(&spec.files, mounts.files, root.image()),
            None => {
                let files = image.files().filter(|_| !mounts.hide(FILES_FOLDER, &spec));
                Tree::new(&spec.files, mounts.files, files)
            }
        };

        let sleep = spec.settings.idle_timeout().map(|_| net.sleep());
        let output = reporting_lost_work(spec.log.clone(), refusals.clone(), sleep);
        let context = Arc::new(TaskContext {
            orders: OnceLock::new(),
            timeout_of_program: OnceLock::new(),
            root,
            http_pool: Arc::new(HttpPool::new(net.clone(), tls.clone(), spawner)),
            tls,
            _spawned: spawned,
            net,
            file_threads,
            locks,
            scheduler,
            cpu,
            profiler: Arc::default(),
            memory: Arc::new(memory),
            capacity: host.capacity,
            lifecycle: Arc::new(Lifecycle::new(&spec, stopping)),
            instantiation: Arc::default(),
            instances: Arc::default(),
            cores: match spec.cpu_millis {
                0 => host.threads,
                millis => host.threads.min(millis.div_ceil(1_000) as usize),
            },
            console: spec.console.take().map(Attached::new),
            quotas,
            folders: mounts.folders,
            descriptors: host.descriptors.share(spec.log.clone(), refusals.clone()),
            output: counting_refusals(output, refusals),
            files,
            settings: settings(&spec.files),
            buckets: Buckets::new(&spec.buckets),
            pool: host.surplus.for_task(),
            pulse: host.pulse.clone(),
            alarms: host.alarms.clone(),
            spec,
        });
        context.log_refusals();
        Ok(context)
    }

    /// Gives a task with programs its copy of the files of the image.
    pub(crate) async fn unpack_root(self: &Arc<Self>) -> Result<(), EngineError> {
        let context = self.clone();
        let unpack = move || context.root.as_ref().map_or(Ok(()), Root::unpack);
        self.file_threads.run(unpack).await
    }

    pub(crate) fn has_console(&self) -> bool {
        self.console.is_some()
    }

    /// Prepares the folders of a task that uses files.
    pub(crate) async fn prepare_folders(self: &Arc<Self>) {
        let context = self.clone();
        let prepare = move || {
            for folder in context.quotas.iter() {
                if let Err(line) = folder.prepare(&context.descriptors, &context.locks) {
                    context.log_error(&line);
                }
            }
        };
        if !self.quotas.is_empty() {
            self.file_threads.run(prepare).await;
        }
    }

    /// A task that sleeps has a new context after each wake, but keeps its log.
    fn log_refusals(self: &Arc<Self>) {
        // Even a weak reference keeps the memory of the context, and only a console needs it.
        let context = match self.console {
            Some(_) => Arc::downgrade(self),
            None => Weak::new(),
        };
        let log = self.spec.log.clone();
        self.net.log_refusals(move |line| match context.upgrade() {
            Some(context) => context.log_error(line),
            None => log(LogStream::Stderr, line.as_bytes()),
        });
    }

    /// Creates the store of a new instance. The CPU scheduler must run the instance with the same `turn`.
    pub(crate) fn store(
        self: &Arc<Self>,
        component: &Component,
        turn: &Arc<Turn>,
    ) -> Result<Store<GuestState>, EngineError> {
        let Some(open_files) = OpenFiles::new(&self.descriptors, self.folders.len()) else {
            let reason = "too many files are open; see the log of the task".to_owned();
            return Err(EngineError::Full { reason });
        };

        // The stack of the first instance belongs to the fixed costs of a task.
        let pool_share = self.pool.take(component.needs())?;
        let mut memory = StoreMemory::new(self.memory.clone());
        if pool_share.is_additional()
            && !(self.memory.has_room_for_instance() && memory.take_stack())
        {
            let reason =
                "other requests use the memory of the task: raise --limit-memory".to_owned();
            return Err(EngineError::Full { reason });
        }

        let mut table = ResourceTable::new();
        table.set_max_capacity(HANDLES_MAX);

        let state = GuestState {
            wasi: self.wasi(component.invocation())?,
            table,
            clock: Clock::new(self.alarms.clone()),
            http: WasiHttpCtx::new(),
            http_client: HttpClient::new(self.http_pool.clone()),
            tls: WasiTls::new(self.tls.clone()),
            cancellations: Cancellations::default(),
            net: self.net.clone(),
            files: self.files.clone(),
            queried_files: QueriedFiles::default(),
            modes: Modes::default(),
            open_files,
            mount_tags: MountTags::new(self.quotas.clone()),
            file_threads: self.file_threads.clone(),
            locks: self.locks.for_instance(),
            lifecycle: self.lifecycle.clone(),
            memory,
            pool_share,
            stacks: Stacks::default(),
            task: self.clone(),
        };
        Ok(self.limited(Store::new(component.engine(), state), turn))
    }

    fn limited(&self, mut store: Store<GuestState>, turn: &Arc<Turn>) -> Store<GuestState> {
        store.limiter(|state| &mut state.memory);
        store.set_max_component_handles(COMPONENT_HANDLES_MAX);

        // The arguments of a call can refer to the same memory many times, and the host copies each.
        let limit_bytes = usize::try_from(self.memory.limit_bytes()).unwrap_or(usize::MAX);
        store.set_hostcall_fuel(store.hostcall_fuel().min(limit_bytes));

        Boundary::guard(&mut store, turn, &self.scheduler);

        let (turn, pulse) = (turn.clone(), self.pulse.clone());
        store.epoch_deadline_callback(move |store| {
            let (tick, profiler) = (pulse.ticks(), &store.data().task.profiler);
            if profiler.is_recording() && turn.has_run_into(tick) {
                profiler.sample(&store);
            }
            Ok(turn.at_tick(tick))
        });
        store.set_epoch_deadline(1);
        store
    }

    /// Makes each file-system call wait for another thread, so that a slow disk does not look like a busy guest.
    pub(crate) fn never_block_threads(&self) {
        self.scheduler.file_turns.forbid();
    }

    /// Records the duration of an instantiation that has just ended. Only the first one counts.
    pub(crate) fn instantiated(&self, began: Instant) {
        self.instantiation.get_or_init(|| began.elapsed());
    }

    /// Writes a message of the host to the task's log, and to its console.
    pub(crate) fn log_error(&self, text: &str) {
        for line in text.lines() {
            (self.spec.log)(LogStream::Stderr, line.as_bytes());
            if let Some(console) = &self.console {
                console.report(line);
            }
        }
    }

    /// Writes complete lines of the guest to its standard error. Waits while the console is full.
    pub(crate) async fn write_stderr(&self, lines: &[u8]) -> std::io::Result<()> {
        let mut log = LogWriter::new(LogStream::Stderr, self.output.clone());
        match &self.console {
            Some(console) => {
                console
                    .output(LogStream::Stderr, log)
                    .write_all(lines)
                    .await
            }
            None => log.write_all(lines).await,
        }
    }
}
