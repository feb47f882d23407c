//! A loaded component: compiled, linked and of a known kind. It can be instantiated any number of
//! times.
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use minicloud_core::spec::Digest;
use wasmtime::component::InstancePre;
use wasmtime::component::types::ComponentItem;
use wasmtime_wasi_http::handler::ProxyPre;

use super::capability::files::Node;
use super::capability::programs::Invocation;
use super::capability::task;
use super::linker::{GuestLinker, import_names};
use super::store::GuestState;
use crate::error::EngineError;
use crate::memory::pool_share::Needs;

/// The WASI version of a component's entry point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum WasiVersion {
    P2,
    P3,
}

/// How a component is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ComponentKind {
    /// Handles HTTP requests, which the host accepts and passes to it.
    Http(WasiVersion),
    /// Runs like a process.
    Command(WasiVersion),
}

impl fmt::Display for ComponentKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ComponentKind::Http(WasiVersion::P2) => "HTTP service, WASI 0.2",
            ComponentKind::Http(WasiVersion::P3) => "HTTP service, WASI 0.3",
            ComponentKind::Command(WasiVersion::P2) => "command, WASI 0.2",
            ComponentKind::Command(WasiVersion::P3) => "command, WASI 0.3",
        })
    }
}

/// A handle to a loaded component. Cheap to clone.
#[derive(Clone)]
pub struct Component {
    digest: Digest,
    /// The images with the same code share this.
    inner: Arc<Inner>,
    additions: Option<Arc<Additions>>,
    /// Set for one program of an image that has several.
    invocation: Option<Arc<Invocation>>,
}

/// What an image has besides its code.
pub(crate) struct Additions {
    pub files: Option<Node>,
    pub is_reusable: bool,
    pub is_single: bool,
    /// An image with programs has one. Its files then are the root of a task.
    pub shell: Option<Component>,
    /// The programs that have their own code, by their names.
    pub programs: BTreeMap<String, Component>,
}

struct Inner {
    engine: wasmtime::Engine,
    entry: Entry,
    imports: Vec<String>,
    needs: Needs,
    reports_ready: bool,
}

/// The entry point of a component, ready to be instantiated.
pub(crate) enum Entry {
    Http(ProxyPre<GuestState>),
    CommandP3(wasmtime_wasi::p3::bindings::CommandPre<GuestState>),
    CommandP2(wasmtime_wasi::p2::bindings::CommandPre<GuestState>),
}

impl Component {
    /// Links a compiled component and determines its kind.
    pub fn link(
        digest: Digest,
        linker: &GuestLinker,
        component: &wasmtime::component::Component,
    ) -> Result<Component, EngineError> {
        let entry = entry_of(&linker.link(component)?).ok_or(EngineError::NothingToRun)?;
        Ok(Component {
            digest,
            additions: None,
            invocation: None,
            inner: Arc::new(Inner {
                engine: component.engine().clone(),
                entry,
                imports: import_names(component),
                needs: Needs::of(component)?,
                reports_ready: reports_ready(component),
            }),
        })
    }

    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// Returns the image that consists of this component and additions.
    pub(crate) fn extended(&self, digest: Digest, additions: Additions) -> Component {
        Component {
            digest,
            inner: self.inner.clone(),
            additions: Some(Arc::new(additions)),
            invocation: None,
        }
    }

    /// Returns a handle whose instances run this program.
    pub(crate) fn invoked(&self, invocation: Invocation) -> Component {
        Component {
            invocation: Some(Arc::new(invocation)),
            ..self.clone()
        }
    }

    pub(crate) fn invocation(&self) -> Option<&Invocation> {
        self.invocation.as_deref()
    }

    pub(crate) fn shell(&self) -> Option<&Component> {
        self.additions.as_ref()?.shell.as_ref()
    }

    /// Returns the code that runs a program of this image.
    pub(crate) fn code_for(&self, program: &str) -> &Component {
        let own = self.additions.as_ref();
        own.and_then(|it| it.programs.get(program)).unwrap_or(self)
    }

    /// Reports whether this is the last handle to an image with additions.
    pub(crate) fn has_unused_additions(&self) -> bool {
        let additions = self.additions.as_ref();
        additions.is_some_and(|additions| Arc::strong_count(additions) == 1)
    }

    pub(crate) fn files(&self) -> Option<Node> {
        self.additions.as_ref()?.files.clone()
    }

    /// Reports whether an instance of a WASI 0.2 service can handle one request after another.
    pub(crate) fn is_reusable(&self) -> bool {
        let additions = self.additions.as_ref();
        additions.is_some_and(|additions| additions.is_reusable)
    }

    /// Reports whether a WASI 0.3 service must have only one instance.
    pub(crate) fn is_single(&self) -> bool {
        let additions = self.additions.as_ref();
        additions.is_some_and(|additions| additions.is_single)
    }

    /// The names of everything that the component imports.
    pub fn imports(&self) -> &[String] {
        &self.inner.imports
    }

    pub fn kind(&self) -> ComponentKind {
        match &self.inner.entry {
            Entry::Http(ProxyPre::P3(_)) => ComponentKind::Http(WasiVersion::P3),
            Entry::Http(ProxyPre::P2(_)) => ComponentKind::Http(WasiVersion::P2),
            Entry::CommandP3(_) => ComponentKind::Command(WasiVersion::P3),
            Entry::CommandP2(_) => ComponentKind::Command(WasiVersion::P2),
        }
    }

    /// Reports whether the component imports `lifecycle.ready`, and so calls it when it is ready.
    /// Other commands are ready as soon as they run.
    pub(crate) fn reports_ready(&self) -> bool {
        self.inner.reports_ready
    }

    pub(crate) fn engine(&self) -> &wasmtime::Engine {
        &self.inner.engine
    }

    pub(crate) fn needs(&self) -> Needs {
        self.inner.needs
    }

    pub(crate) fn entry(&self) -> &Entry {
        &self.inner.entry
    }
}

impl fmt::Debug for Component {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Component({}, {})", self.digest(), self.kind())
    }
}

fn reports_ready(component: &wasmtime::component::Component) -> bool {
    let engine = component.engine();
    let lifecycle = without_version(task::LIFECYCLE);

    for (name, item) in component.component_type().imports(engine) {
        if without_version(name) != lifecycle {
            continue;
        }
        if let ComponentItem::ComponentInstance(instance) = item.ty {
            let mut functions = instance.exports(engine);
            if functions.any(|(name, _)| name == task::READY) {
                return true;
            }
        }
    }
    false
}

/// Removes the version from the name of an interface, such as `wasi:cli/run@0.2.0`.
fn without_version(interface: &str) -> &str {
    interface.split('@').next().unwrap_or(interface)
}

/// Returns the entry point of a component. An HTTP handler takes precedence over a command, and
/// WASI 0.3 over 0.2.
fn entry_of(pre: &InstancePre<GuestState>) -> Option<Entry> {
    if let Ok(service) = wasmtime_wasi_http::p3::bindings::ServicePre::new(pre.clone()) {
        return Some(Entry::Http(ProxyPre::P3(service)));
    }
    if let Ok(proxy) = wasmtime_wasi_http::p2::bindings::ProxyPre::new(pre.clone()) {
        return Some(Entry::Http(ProxyPre::P2(proxy)));
    }
    if let Ok(command) = wasmtime_wasi::p3::bindings::CommandPre::new(pre.clone()) {
        return Some(Entry::CommandP3(command));
    }
    wasmtime_wasi::p2::bindings::CommandPre::new(pre.clone())
        .ok()
        .map(Entry::CommandP2)
}
