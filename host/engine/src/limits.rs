//! The limits and timeouts of the engine.
use std::time::Duration;

/// The length of an epoch of wasmtime. At its end, a running guest may have to yield.
pub const TICK: Duration = Duration::from_millis(1);
/// A guest does not have to yield if it got its thread less than this time ago.
pub const TURN_MIN: Duration = Duration::from_micros(300);
/// For each answer that a task sends on a connection or gets by `wasi:http`, this much CPU time does not count
/// towards being busy.
pub const CREDIT_PER_ANSWER: Duration = Duration::from_micros(250);
/// A task is busy if its long turns, files and traffic use more than one core divided by this number.
pub const BUSY_SHARE: u32 = 4;
/// The same for short turns, which delay other tasks less.
pub const BUSY_SHARE_SHORT_TURNS: u32 = 2;
/// The CPU time that a task can use above the first share before it is busy.
pub const BUSY_BURST: Duration = Duration::from_millis(2);
/// The longest time for which a task stays busy after it has stopped computing.
pub const BUSY_LINGER: Duration = Duration::from_millis(200);
/// A guest is saturated after this many turns that were full of short requests.
pub const SATURATED_TURNS: u32 = 16;
/// The longest time between two of these turns.
pub const SATURATED_GAP_MAX: Duration = Duration::from_millis(10);
/// The time for which a guest stays saturated after such a turn.
pub const SATURATED_LINGER: Duration = Duration::from_millis(100);
/// The time for which a saturated guest keeps a dedicated thread that another one wants.
pub const DEDICATED_LEASE: Duration = Duration::from_millis(250);
/// The pause after a dedicated thread could not be started.
pub const DEDICATED_RETRY_DELAY: Duration = Duration::from_secs(10);
/// The niceness of background threads, in addition to that of the node. If both want a core, another
/// thread gets nine times as much of it.
pub const BACKGROUND_NICENESS: i32 = 10;
/// The time slice of background threads. It must be longer than that of other threads, which is at most
/// 3 ms by default.
pub const BACKGROUND_TIME_SLICE: Duration = Duration::from_millis(5);
/// A background thread ends if it has no work for this long.
pub const BACKGROUND_IDLE_MAX: Duration = Duration::from_secs(10);
/// The maximum number of consecutive ticks without a running guest. After one more, the ticker
/// sleeps until a guest runs.
pub const TICKS_IDLE_MAX: u32 = 3;
/// A node is under load if guests have run in this many of the last 128 ticks. A compiler that starts
/// then leaves one core to them.
pub const LOADED_TICKS_MIN: u32 = 64;
/// The longest idle time that a task with a CPU limit can save up and use later.
pub const CPU_BURST: Duration = Duration::from_millis(20);
/// The maximum number of instructions that a guest runs after a call without a check of the epoch.
pub const UNCHECKED_INSTRUCTIONS_MAX: u32 = 1_000;
/// A turn is overdue after this many ticks without a check of the epoch. Ordinary code reaches one
/// long before.
pub const TURN_TICKS_MAX: u64 = 100;
/// A guest traps if it calls the host more often than this in an overdue turn.
pub const OVERDUE_HOST_CALLS_MAX: u32 = 256;
/// The maximum size of the message of a trap, and of its backtrace.
pub const TRAP_TEXT_BYTES_MAX: usize = 16 << 10;

/// How far the allocations of the host can take a task above its memory limit before an instance traps.
/// A guest whose memory cannot grow any more can then still write a log line or a response.
pub const MEMORY_HEADROOM_BYTES: u64 = 2 << 20;
/// The maximum size of the stack of a guest. The host uses more of the same stack for its own calls.
pub const GUEST_STACK_BYTES: usize = 512 << 10;
/// The part of an unused stack that stays in memory. The pool never releases this part, so each ended task would
/// leave it behind.
pub const STACK_RESIDENT_BYTES: usize = 0;
/// The same for an unused table.
pub const TABLE_RESIDENT_BYTES: usize = 0;
/// So many concurrent calls into an instance are not counted. Ordinary components have two: while the
/// first one waits for the host, the second one allocates memory for the result, usually on the same
/// stack.
pub const CALLS_PER_INSTANCE_FREE: u32 = 2;
/// A task gets no further instance if less than its memory limit divided by this number is free. The
/// requests that already run can then still grow.
pub const MEMORY_FOR_GROWTH_SHARE: u64 = 8;
/// The maximum number of elements in all tables of one store together. The host needs 8 bytes for
/// each.
pub const TABLE_ELEMENTS_MAX: usize = 100_000;
/// The maximum number of elements in one table. Go needs one for each function.
pub const TABLE_ELEMENTS_PER_TABLE_MAX: usize = 98_304;
/// The maximum number of resources (sockets, streams, requests, files) that the host keeps for one
/// store.
pub const HANDLES_MAX: usize = 65_536;
/// The maximum number of core instances in one component.
pub const CORE_INSTANCES_PER_COMPONENT_MAX: u32 = 40;
/// The maximum number of memories in one component. A composed component has one for each part.
pub const MEMORIES_PER_COMPONENT_MAX: u32 = 16;
/// The maximum number of tables in one component.
pub const TABLES_PER_COMPONENT_MAX: u32 = 48;
/// The maximum number of random bytes that a guest can request with one call.
pub const RANDOM_BYTES_MAX: u64 = 16 << 20;

/// The maximum size of a component in bytes. Larger ones are not compiled.
pub const COMPONENT_BYTES_MAX: usize = 256 << 20;
/// The maximum number of components that one process keeps in memory.
pub const COMPONENTS_LOADED_MAX: usize = 128;
/// The maximum number of them that have files and that no task uses.
pub const IMAGES_UNUSED_LOADED_MAX: usize = 8;
/// The maximum number of compiled components in the cache folder of one engine configuration.
pub const CACHE_FILES_MAX: usize = 512;
/// The maximum size of the compiled components that a node keeps in its cache.
pub const CACHE_BYTES_MAX: u64 = 4 << 30;
/// The size that the compiled form of any component can have. It includes images of its memories.
pub const CODE_BYTES_MIN: u64 = 64 << 20;
/// The additional size that it can have for each byte of the component.
pub const CODE_BYTES_PER_BYTE: u64 = 16;

/// The memory that a compiler process can use for any component.
pub const COMPILER_MEMORY_BYTES_MIN: u64 = 768 << 20;
/// The additional memory that it can use for each byte of the component.
pub const COMPILER_MEMORY_PER_BYTE: u64 = 80;
/// The additional memory is at most the memory of the machine divided by this number.
pub const COMPILER_MEMORY_SHARE: u64 = 8;
/// The maximum CPU time of a compiler process. The compiler of a development build is not optimised,
/// and needs much longer.
pub const COMPILER_CPU_TIME_MAX: Duration =
    Duration::from_secs(if cfg!(debug_assertions) { 3_000 } else { 300 });
/// The size of the stack of each thread of a compiler process.
pub const COMPILER_STACK_BYTES: usize = 2 << 20;
/// The size of the stack on which the node loads a component. A component that has passed the compiler
/// process cannot overflow it.
pub const LOADER_STACK_BYTES: usize = 8 * COMPILER_STACK_BYTES;
/// The maximum number of threads with which a process compiles. Each one needs memory.
pub const COMPILER_THREADS_MAX: usize = 8;
/// The maximum size of an error message of the compiler. Longer ones are truncated.
pub const COMPILER_MESSAGE_BYTES_MAX: u64 = 4 << 10;
/// A compilation counts as short for this long.
pub const COMPILATION_SHORT: Duration = Duration::from_secs(5);
/// The maximum number of short compilations at a time.
pub const COMPILATIONS_SHORT_MAX: usize = 2;
/// The maximum number of long compilations at a time.
pub const COMPILATIONS_LONG_MAX: usize = 2;

/// The maximum number of bytes that a guest gets with one read of a file. wasmtime-wasi has the
/// same limit.
pub const FILE_READ_BYTES: usize = 64 << 10;
/// The maximum number of bytes that are written to a file at a time.
pub const FILE_WRITE_BYTES: usize = 256 << 10;
/// Before a task starts, old locks of SQLite are removed in so many levels of the folders of its volumes.
pub const LOCK_SEARCH_DEPTH_MAX: usize = 4;
/// The maximum number of locks of SQLite that a task can hold, and that are removed if their instance ends.
pub const LOCKS_TRACKED_MAX: usize = 256;
/// The maximum number of files and folders that one task can have open.
pub const DESCRIPTORS_PER_TASK_MAX: usize = 4_096;
/// The number of files and folders that a task can open even if other tasks have opened many.
pub const DESCRIPTORS_PER_TASK_RESERVED: usize = 16;
/// The number of entries of a folder that are read at a time.
pub const LISTING_BATCH_ENTRIES: usize = 32;
/// The maximum number of parts in the target of a symbolic link. Linux follows 40 links in one call, and
/// cannot always be interrupted meanwhile. With this limit, they cost about as much as one long path.
pub const LINK_TARGET_PARTS_MAX: usize = 64;
/// The free space that guests leave on each disk, for the node and for other programs.
pub const DISK_RESERVED_BYTES_MAX: u64 = 256 << 20;
/// On small disks, guests leave the size of the disk divided by this number.
pub const DISK_RESERVED_SHARE: u64 = 8;

/// The maximum length of a log line in bytes. Longer lines are split.
pub const LOG_LINE_BYTES_MAX: usize = 16 << 10;
/// The maximum number of bytes that a guest writes to its log with one call. Each can be a line.
pub const LOG_WRITE_BYTES_MAX: usize = 64 << 10;

/// A task with a console waits if so many KiB of its output are queued for the client. Each write
/// counts as at least one.
pub const CONSOLE_QUEUE_KIB: usize = 512;
/// The maximum number of bytes that a task writes to its console at a time.
pub const CONSOLE_WRITE_BYTES_MAX: usize = 64 << 10;

/// The longest time that a call of `wasi:keyvalue` takes, including the wait for a connection.
pub const KEYVALUE_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of connections that a task has for one bucket. Further calls wait.
pub const KEYVALUE_CONNECTIONS_MAX: usize = 16;
/// A connection that was idle for this long is replaced, because a firewall may have dropped it.
pub const KEYVALUE_IDLE_MAX: Duration = Duration::from_secs(60);
/// The maximum number of keys in one call of `wasi:keyvalue/batch`.
pub const KEYVALUE_BATCH_KEYS_MAX: usize = 10_000;
/// The number of keys that the server examines for one call of `list-keys`.
pub const KEYVALUE_PAGE_KEYS: usize = 1_000;
/// The maximum size of the values in one reply of a Redis server. The memory limit of the task applies too.
pub const KEYVALUE_REPLY_BYTES_MAX: usize = 128 << 20;
/// The maximum number of elements in all arrays of such a reply.
pub const KEYVALUE_REPLY_ELEMENTS_MAX: usize = 100_000;
/// The maximum size of a line in such a reply, such as an error message.
pub const KEYVALUE_LINE_BYTES_MAX: u64 = 2 << 10;

/// The minimum number of instance slots in the pool, even if the host has little memory.
pub const POOL_SLOTS_MIN: u32 = 64;
/// The maximum number of instance slots in the pool.
pub const POOL_SLOTS_MAX: u32 = 16_000;
/// The pool has one instance slot for this much memory of the host. An idle task needs a tenth of
/// it.
pub const POOL_BYTES_PER_SLOT: u64 = 1 << 20;
/// The number of memory maps that the process needs for each instance slot (see
/// `vm.max_map_count`).
///
/// The pool has 1.5 memories and 1.25 stacks for each slot. A memory consists of four maps (zeros,
/// image, zeros, guard) and a stack of two (guard, stack), which makes 7.5 maps. The remaining half
/// is for everything else in the process.
pub const POOL_MAPS_PER_SLOT: u32 = 8;
/// The number of tables that the pool has for each instance slot.
pub const POOL_TABLES_PER_SLOT: u32 = 3;
/// The maximum number of unused slots that stay prepared for another instance of the same
/// component.
pub const POOL_WARM_SLOTS: u32 = 100;

/// The addresses that each instance slot needs: 1.25 memories of 4 GiB with their guards, and those of
/// recycled instances. A process with a lower limit has no pool. See `address_space`.
pub const POOL_ADDRESS_BYTES_PER_SLOT: u64 = 10 << 30;
/// The addresses that a node needs without any task. The allocator reserves 1 GiB of them.
pub const NODE_ADDRESS_BYTES: u64 = 1_536 << 20;
/// The addresses that guests leave free, for the threads and the allocations of the node.
pub const ADDRESS_BYTES_FREE_MIN: u64 = 384 << 20;
/// In a limited address space, a memory reserves this much at first.
pub const COMPACT_MEMORY_BYTES: u64 = 8 << 20;
/// If the memory outgrows its reservation, it is copied to one that has this much room to grow.
pub const COMPACT_GROWTH_BYTES: u64 = 64 << 20;
/// The size of the guards around such a memory.
pub const COMPACT_GUARD_BYTES: u64 = 64 << 10;
/// In a limited address space, there is one instance slot for this many addresses.
pub const COMPACT_ADDRESS_BYTES_PER_SLOT: u64 = 16 << 20;
/// The minimum number of instance slots in a limited address space.
pub const COMPACT_SLOTS_MIN: u32 = 16;

/// The instances of a WASI 0.2 service are recycled if its memory starts with at most this size. Only this
/// part of a memory keeps its pages. Rust uses 1 MiB of it for a stack, most of which is never touched.
pub const RECYCLED_MEMORY_BYTES_MAX: usize = 1_536 << 10;
/// An unused memory loses its pages if it has more than this.
pub const RECYCLED_RESIDENT_BYTES_MAX: usize = 512 << 10;
/// The maximum size of the compiled form of a component whose instances are recycled.
pub const RECYCLED_CODE_BYTES_MAX: usize = 8 << 20;
/// The maximum number of unused memories that keep their pages, and of such stacks.
pub const RECYCLED_WARM_MAX: usize = 32;
/// The maximum number of unused memories that only keep their addresses, and of such stacks.
pub const RECYCLED_COLD_MAX: usize = 256;
/// A memory or a stack loses its pages after this many uses. Later instances may need fewer of them.
pub const RECYCLED_USES_MAX: u32 = 1_024;

/// The maximum number of threads for the file-system calls of guests.
pub const BLOCKING_THREADS_MAX: usize = 128;
/// The maximum number of file-system calls of one task that use these threads at a time.
pub const FILE_CALLS_MAX: usize = 8;
/// How long an `fsync` keeps its thread while it waits for the other copies of a volume.
pub const COPIES_BLOCKING_MAX: Duration = Duration::from_millis(2);
/// The longest time from the call of `Engine::start` until the task is ready.
pub const START_TIMEOUT: Duration = Duration::from_secs(30);
/// A task whose script still prepares it, for example with migrations, counts as running after this time.
pub const PREPARATION_TIME_MAX: Duration = Duration::from_secs(600);
/// A task counts as running if its last program has neither listened nor waited after this time.
pub const PROGRAM_READY_DELAY: Duration = Duration::from_secs(20);
/// The maximum number of programs that a task has started and not yet waited for.
pub const PROGRAMS_PER_TASK_MAX: usize = 32;
/// The pause before `supervisord` starts a program again.
pub const PROGRAM_RESTART_DELAY: Duration = Duration::from_secs(1);
/// A program of `supervisord` that ends within this time has ended early.
pub const PROGRAM_STABLE_TIME: Duration = Duration::from_secs(2);
/// A task fails if a program of `supervisord` ends early so many times in a row.
pub const PROGRAM_EARLY_ENDS_MAX: usize = 4;
/// The maximum number of compiled programs in one image.
pub const PROGRAMS_PER_IMAGE_MAX: usize = 16;
/// The maximum size of the output of a program that goes into a pipe or a variable.
pub const PROGRAM_OUTPUT_BYTES_MAX: usize = 16 << 20;
/// A program waits when so much of its output has not reached its file or pipe yet.
pub const PROGRAM_OUTPUT_PIECE_BYTES: usize = 256 << 10;
/// The output of a program reaches its file at most this much later.
pub const PROGRAM_OUTPUT_DELAY: Duration = Duration::from_millis(20);

/// The maximum number of requests that wait for one HTTP task. Further ones get the status 503.
pub const REQUESTS_QUEUED_MAX: usize = 1_024;
/// The maximum number of concurrent requests in a WASI 0.3 HTTP task whose service sets no
/// concurrency.
pub const REQUESTS_ACTIVE_MAX: u32 = 4_096;
/// An outgoing request is cancelled with its handler if at most this many components have called each other.
pub const CALL_DEPTH_MAX: usize = 64;
/// The maximum number of new requests that a WASI 0.3 instance gets before it is idle again.
pub const REQUESTS_BATCH_MAX: usize = 16;
/// An instance that is never idle gets more requests after this many steps of its event loop.
pub const REQUESTS_BATCH_STEPS_MAX: usize = 16 * REQUESTS_BATCH_MAX;
/// A WASI 0.3 instance is replaced if it is needed and blocked for its request timeout divided by this number.
/// Requests that have not entered it yet can then still be answered in time.
pub const BLOCKED_SHARE: u32 = 4;
/// How long the connections of a WASI 0.3 task wait until its instance is idle. The guest can then finish its turn.
pub const CONNECTIONS_DELAY_MAX: Duration = Duration::from_millis(1);
/// The maximum number of connections with a request that a WASI 0.3 task runs before it does other work.
pub const CONNECTIONS_PER_STEP_MAX: usize = 32;
/// The maximum number of handles that the guest in one store can hold: 64 for each request.
pub const COMPONENT_HANDLES_MAX: usize = 64 * REQUESTS_ACTIVE_MAX as usize;
/// The maximum number of concurrent requests in a WASI 0.2 HTTP task whose service sets no
/// concurrency. Each request has its own instance.
pub const INSTANCES_PER_TASK_MAX: u32 = 256;
/// How long a WASI 0.2 request waits if the node has no room for its instance.
pub const INSTANCE_WAIT_MAX: Duration = Duration::from_secs(10);
/// The delay before such a request tries again.
pub const INSTANCE_RETRY_DELAY: Duration = Duration::from_millis(20);
/// A task gets another instance when requests have waited beside a free core for as long as an instance takes to
/// create, but at most this long.
pub const INSTANCE_GROWTH_DELAY: Duration = Duration::from_millis(20);
/// The delay before the next attempt, if a further instance could not be created.
pub const INSTANCE_FAILURE_DELAY: Duration = Duration::from_secs(1);
/// How long the exit handlers of a server may run when the node drops one of its instances.
pub const INSTANCE_END_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a reusable or a WASI 0.3 instance stays without requests, unless it is the last one of its task.
pub const INSTANCE_IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// They must wait at least this long.
pub const INSTANCE_QUEUE_DELAY: Duration = Duration::from_micros(500);
/// The task gets another one even without a free core if its instances take no request for this long.
pub const INSTANCE_STALL_DELAY: Duration = Duration::from_millis(50);
/// The interval at which the task checks both while requests wait.
pub const INSTANCE_QUEUE_CHECK_INTERVAL: Duration = Duration::from_millis(1);
/// For this long after a handler has blocked, each request gets a WASI 0.3 instance of its own if possible.
pub const INSTANCE_EXCLUSIVE_TIME: Duration = Duration::from_secs(10);
/// A task gets no further WASI 0.3 instance that would take it above its memory limit divided by this number.
/// The rest is for the growth of the instances.
pub const INSTANCES_MEMORY_SHARE: u64 = 2;
/// The maximum number of open connections of one HTTP task. It has fewer if their buffers need more than
/// their share of its memory. If all of them handle requests, further ones wait in its accept queue.
pub const CONNECTIONS_PER_TASK_MAX: usize = 8_192;
/// The number of connections that an HTTP task accepts however large its buffers are.
pub const CONNECTIONS_PER_TASK_MIN: usize = 64;
/// The number of connections that a task closes at this limit. One search for the oldest ones then
/// makes room for many new ones.
pub const CONNECTIONS_CLOSED_AT_ONCE: usize = 64;
/// A connection is closed to make room only if it has waited for its client for this long.
pub const HTTP_WAIT_MIN: Duration = Duration::from_millis(100);
/// The interval at which an HTTP task without room for connections looks for some that it can close.
pub const HTTP_FULL_CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// How long an HTTP task discards the data of a client before it closes the socket.
pub const HTTP_CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The time from the end of a client's data until the server first tests whether it has left. The delay doubles
/// with each test.
pub const HALF_CLOSE_PROBE_DELAY: Duration = Duration::from_millis(50);
/// After the end of a client's data, a response that pauses for this long is cancelled.
pub const HALF_CLOSE_PAUSE_MAX: Duration = Duration::from_secs(10);
/// The maximum number of connections in the accept queue of an HTTP task.
pub const HTTP_BACKLOG: usize = 1_024;
/// An HTTP connection is closed if it has no request for this long.
pub const HTTP_IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// A shorter idle timeout of the task shortens that time, but not below this. A client other than a route also gets
/// the time for which tasks keep their connections.
pub const HTTP_IDLE_TIMEOUT_MIN: Duration = Duration::from_secs(5);
/// The longest time from the first byte of a request to the end of its head.
pub const HTTP_HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// A client lags if it sends a body or reads a response with fewer bytes per second than this.
pub const HTTP_BYTES_PER_SECOND_MIN: u32 = 1 << 10;
/// The node receives so much of the body of a request before the request takes a reusable instance.
pub const UPLOAD_BUFFER_BYTES_MAX: usize = 8 << 20;
/// The same for all requests to one task together.
pub const UPLOAD_BUFFERS_BYTES_MAX: usize = 64 << 20;
/// If requests have waited for an instance for this long, and the memory limit allows no other, `why` says so.
pub const INSTANCE_SHORTAGE_PATIENCE: Duration = Duration::from_secs(1);
/// A client that lags by this long loses its connection, but only if other clients wait for the task.
pub const HTTP_LAG_MAX: Duration = Duration::from_secs(3);
/// The interval at which an HTTP task with open connections looks for such clients.
pub const HTTP_LAG_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The size of the buffer of an HTTP connection. A request whose head does not fit gets the status 431,
/// and such a response is an error.
pub const HTTP_BUFFER_BYTES_MAX: usize = 64 << 10;
/// The maximum size of an incomplete head while the network buffers of the task are under pressure.
pub const HTTP_HEAD_BYTES_UNDER_PRESSURE: usize = 8 << 10;
/// How long a stopping HTTP task keeps its idle connections open. It still answers requests that
/// are already on their way.
pub const DRAIN_LINGER: Duration = Duration::from_millis(250);
/// The default and the maximum of each timeout of an outgoing HTTP request.
pub const HTTP_CLIENT_TIMEOUT: Duration = Duration::from_secs(600);
/// How often the allocator returns unused memory to the system.
pub const HEAP_TRIM_INTERVAL: Duration = Duration::from_secs(10);

/// A task keeps an unused connection to an HTTP server for this long.
pub const HTTP_POOL_IDLE_MAX: Duration = Duration::from_secs(30);
/// Maximum number of unused connections that a task keeps for one HTTP server.
pub const HTTP_POOL_IDLE_PER_HOST_MAX: usize = 32;
/// Maximum number of unread bytes of one HTTP/2 response.
pub const HTTP2_STREAM_WINDOW_BYTES: u32 = 512 << 10;
/// The same for all responses on one connection.
pub const HTTP2_CONNECTION_WINDOW_BYTES: u32 = 16 << 20;
/// While a request waits, an HTTP/2 connection that is silent for this long is tested with a ping.
pub const HTTP2_PING_INTERVAL: Duration = Duration::from_secs(60);
/// How often a request is sent if servers close its connections before they process it. A request of a
/// large burst can be too late for many connections in a row.
pub const HTTP_ATTEMPTS_MAX: usize = 128;
/// How often an idempotent request is repeated although the server may have processed it.
pub const HTTP_REPEATS_MAX: usize = 2;
/// If a request needs longer than this to open a connection, the next waiting request tries it too.
pub const HTTP_GATE_WAIT_MAX: Duration = Duration::from_secs(2);
/// A request can be repeated until this many bytes of its body are sent. This is well above the
/// default window of HTTP/2.
pub const HTTP_REPEATED_BODY_BYTES_MAX: usize = 256 << 10;
/// Until then, the body is sent in pieces of at most this many bytes.
pub const HTTP_UPLOAD_PIECE_BYTES: usize = 16 << 10;
/// A TLS or HTTP client lets other work run after it has read this many bytes.
pub const PACED_TURN_BYTES: usize = 32 << 10;
/// Maximum number of bytes in a row that a server can send to `wasi:tls` without any data for the guest.
pub const TLS_OVERHEAD_BYTES_MAX: usize = 256 << 10;
/// The buffers that wasmtime allocates for one stream of `wasi:tls`, in bytes.
pub const TLS_STREAM_BUFFERS_BYTES: usize = 128 << 10;
/// Timeout of a TLS handshake.
pub const TLS_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(30);
/// Number of TLS sessions that a task can resume.
pub const TLS_SESSIONS_MAX: usize = 32;
/// The size of the authorities that a guest can choose for a handshake, as with `sslrootcert`.
pub const TLS_AUTHORITIES_BYTES_MAX: usize = 1 << 20;

/// The maximum number of open streams on an HTTP/2 connection from a node. The task answers one at a time.
pub const HTTP2_ROUTE_STREAMS_MAX: u32 = 4;
/// The maximum number of unread bytes of a request on such a connection.
pub const HTTP2_ROUTE_WINDOW_BYTES: u32 = 64 << 10;

/// The number of calls that a sample of `minicloud profile` contains, from the innermost one on.
pub const PROFILE_FRAMES_MAX: usize = 128;
/// The maximum size of the distinct stacks in the profile of one task. Further ones are counted together.
pub const PROFILE_BYTES_MAX: usize = 4 << 20;
/// The part of the name of a function that a profile contains, in bytes.
pub const PROFILE_NAME_BYTES_MAX: usize = 512;
/// The number of calls that the backtrace of a trap shows.
pub const TRAP_FRAMES_MAX: usize = 20;
