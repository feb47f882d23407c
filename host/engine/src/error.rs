//! The errors of the engine.
use std::path::PathBuf;

use minicloud_core::spec::Digest;
use minicloud_net::NetError;

/// A rejection (the user has to change the component) or a failure (this node cannot run the task
/// now, or with this spec).
#[derive(Debug, thiserror::Error)]
pub enum EngineError {
    /// Rejection: the bytes are not a component.
    #[error(
        "not a WebAssembly component: {reason}; build with `cargo build --target wasm32-wasip2`"
    )]
    NotAComponent { reason: String },
    /// Rejection: the bytes are a core module.
    #[error(
        "this is a core WebAssembly module, not a component: convert it with 'minicloud build'"
    )]
    CoreModule,
    /// Rejection: the component imports interfaces or functions that no task has.
    #[error("the component has imports that minicloud does not support: {}", names.join(", "))]
    UnknownImports {
        names: Vec<String>,
        /// All imports of the component.
        imports: Vec<String>,
    },
    /// Rejection: linking failed, and the error names no import.
    #[error("cannot link the component: {reason}")]
    Incompatible { reason: String },
    /// Rejection: the component has no entry point.
    #[error(
        "nothing to run: the component exports neither wasi:cli/run (a command) nor wasi:http/handler or wasi:http/incoming-handler (an HTTP service)"
    )]
    NothingToRun,
    /// Rejection: the bytes do not match the digest.
    #[error("the component has digest {found}, expected {expected}")]
    WrongDigest { expected: Digest, found: Digest },
    /// Rejection: the component is too large to compile.
    #[error("the component is too large: it has {bytes} bytes, the limit is {limit}")]
    TooLarge { bytes: usize, limit: usize },
    /// Rejection: the component exceeds a limit other than its size.
    #[error(
        "the component is too complex: {reason}; simplify it, or split it into several services"
    )]
    TooComplex { reason: String },
    /// Failure: the process that compiles the component did not start, or ended for an unknown reason.
    #[error("the process that compiles the component failed: {reason}")]
    Compiler { reason: String },
    /// Failure: the file of the component cannot be read.
    #[error("cannot read the component {}: {reason}", path.display())]
    Unreadable { path: PathBuf, reason: String },
    /// Failure: a volume, or a folder or file of the host, cannot be mounted.
    #[error("cannot mount {} at {guest}: {reason}", host.display())]
    Volume {
        guest: String,
        host: PathBuf,
        reason: String,
    },
    /// Failure: the port of an HTTP task cannot be bound.
    #[error("cannot listen on port {port} of the task: {error}")]
    Listen { port: u16, error: NetError },
    /// Failure: the component trapped before it was ready.
    #[error("the component failed to start: {message}")]
    StartFailed { message: String, backtrace: String },
    /// Failure: the start took too long.
    #[error("the component did not start within {seconds} s")]
    StartTimeout { seconds: u64 },
    /// Failure: this node has no room for another instance.
    #[error("this node cannot run another instance: {reason}")]
    Full { reason: String },
    /// Failure: the folder of compiled components cannot be used.
    #[error("cannot use the cache folder {}: {reason}", path.display())]
    Cache { path: PathBuf, reason: String },
    /// Failure: the runtime itself cannot be set up.
    #[error("cannot set up the WebAssembly runtime: {reason}")]
    Setup { reason: String },
    /// Failure: the engine is shutting down.
    #[error("the engine is shutting down")]
    Closed,
}

impl EngineError {
    /// Reports whether the user has to change the component. If so, another attempt fails too, and
    /// so does another node.
    pub fn is_rejection(&self) -> bool {
        match self {
            EngineError::NotAComponent { .. }
            | EngineError::CoreModule
            | EngineError::UnknownImports { .. }
            | EngineError::Incompatible { .. }
            | EngineError::NothingToRun
            | EngineError::WrongDigest { .. }
            | EngineError::TooComplex { .. }
            | EngineError::TooLarge { .. } => true,
            EngineError::Unreadable { .. }
            | EngineError::Compiler { .. }
            | EngineError::Volume { .. }
            | EngineError::Listen { .. }
            | EngineError::StartFailed { .. }
            | EngineError::StartTimeout { .. }
            | EngineError::Full { .. }
            | EngineError::Cache { .. }
            | EngineError::Setup { .. }
            | EngineError::Closed => false,
        }
    }
}
