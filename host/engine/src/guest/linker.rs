//! The interfaces that a component can import: WASI 0.2 and 0.3, `wasi:config`, `wasi:keyvalue`,
//! `wasi:logging`, `wasi:tls` and those of minicloud. Every task has all of them.
//!
//! `wasi:sockets` and `wasi:http` use the virtual network. Each interface is linked by name, and
//! wasmtime-wasi's own sockets, which belong to the operating system, are not linked at all. An
//! interface that is forgotten here therefore causes a link error, and never gives access to the
//! host's network.
mod unsupported;

use wasmtime::component::{Component, HasData, InstancePre, Linker, ResourceTable};
use wasmtime_wasi::WasiView;
use wasmtime_wasi::cli::{WasiCli, WasiCliView as _};
use wasmtime_wasi::clocks::{WasiClocks, WasiClocksView as _};

use super::capability::clocks::Clocks;
use super::capability::{
    config_store, files, http, keyvalue, logging, program_host, programs, random, sockets, task,
    tls,
};
use super::store::GuestState;
use crate::error::EngineError;

/// The linker of an engine, shared by all tasks.
pub struct GuestLinker {
    linker: Linker<GuestState>,
}

impl GuestLinker {
    pub fn new(engine: &wasmtime::Engine) -> Result<GuestLinker, EngineError> {
        let mut linker = Linker::new(engine);
        match add_all(&mut linker) {
            Ok(()) => Ok(GuestLinker { linker }),
            Err(error) => Err(EngineError::Setup {
                reason: format!("{error:#}"),
            }),
        }
    }

    /// Resolves the imports of a component. The error lists all imports that are not supported.
    pub fn link(&self, component: &Component) -> Result<InstancePre<GuestState>, EngineError> {
        let error = match self.linker.instantiate_pre(component) {
            Ok(linked) => return Ok(linked),
            Err(error) => error,
        };

        let names = unsupported::find(&self.linker, component);
        if names.is_empty() {
            Err(EngineError::Incompatible {
                reason: format!("{error:#}"),
            })
        } else {
            Err(EngineError::UnknownImports {
                names,
                imports: import_names(component),
            })
        }
    }
}

fn add_all(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    add_p2(linker)?;
    if linker.engine().get_concurrency_support() {
        add_p3(linker)?;
    }
    tls::add_to_linker(linker)?;
    random::add_to_linker(linker)?;
    task::add_to_linker(linker)?;
    programs::add_to_linker(linker)?;
    program_host::add_to_linker(linker)?;
    keyvalue::add_to_linker(linker)?;
    logging::add_to_linker(linker)?;
    config_store::add_to_linker(linker)
}

/// Marker for the linker: host functions that are linked with it receive the resource table.
struct Io;

impl HasData for Io {
    type Data<'a> = &'a mut ResourceTable;
}

fn add_p2(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    use wasmtime_wasi::p2::bindings::{cli, clocks};
    use wasmtime_wasi_io::bindings::wasi::io;
    type State = GuestState;

    // A short name keeps each interface on one line.
    let l = linker;
    io::error::add_to_linker::<State, Io>(l, |state| state.ctx().table)?;
    io::poll::add_to_linker::<State, Io>(l, |state| state.ctx().table)?;
    io::streams::add_to_linker::<State, Io>(l, |state| state.ctx().table)?;
    clocks::wall_clock::add_to_linker::<State, WasiClocks>(l, State::clocks)?;
    clocks::monotonic_clock::add_to_linker::<State, Clocks>(l, State::clock)?;
    cli::environment::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::exit::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::stdin::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::stdout::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::stderr::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::terminal_input::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::terminal_output::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::terminal_stdin::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::terminal_stdout::add_to_linker::<State, WasiCli>(l, State::cli)?;
    cli::terminal_stderr::add_to_linker::<State, WasiCli>(l, State::cli)?;
    files::add_p2_to_linker(l)?;
    sockets::p2::add_to_linker(l)?;
    wasmtime_wasi_http::p2::add_only_http_to_linker_async(l)
}

fn add_p3(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    use wasmtime_wasi::p3::bindings::clocks::{monotonic_clock, system_clock, types};

    types::add_to_linker::<GuestState, Clocks>(linker, GuestState::clock)?;
    monotonic_clock::add_to_linker::<GuestState, Clocks>(linker, GuestState::clock)?;
    system_clock::add_to_linker::<GuestState, WasiClocks>(linker, GuestState::clocks)?;
    wasmtime_wasi::p3::cli::add_to_linker(linker)?;
    files::add_p3_to_linker(linker)?;
    sockets::p3::add_to_linker(linker)?;
    http::add_p3_to_linker(linker)
}

/// Returns the names of all imports of a component.
pub(crate) fn import_names(component: &Component) -> Vec<String> {
    let component_type = component.component_type();
    let imports = component_type.imports(component.engine());
    imports.map(|(name, _)| name.to_owned()).collect()
}
