//! Finds all imports of a component that the linker cannot resolve.
//!
//! wasmtime reports only the first one, and cannot list what a linker has. So a copy of the linker
//! gets a stub for each reported import, until the component links. The stubs never run.
use wasmtime::component::types::ComponentItem;
use wasmtime::component::{Component, Linker, LinkerInstance, ResourceType};

use crate::guest::store::GuestState;

/// Largest number of stubs for one component. Each one costs a check of all its imports.
const STUBS_MAX: usize = 1_024;
/// Highest patch version that an interface in the linker can have.
const PATCH_VERSION_MAX: u32 = 63;

/// Returns the names of the unsupported imports.
///
/// An interface that the linker does not have is named once. In other interfaces, each function or
/// resource that is missing or has another type is named, as `interface#function`. The last name is
/// `...` if the search ended early.
pub(super) fn find(linker: &Linker<GuestState>, component: &Component) -> Vec<String> {
    let mut search = Search {
        original: linker,
        stubbed: linker.clone(),
        component,
        names: Vec::new(),
    };
    search.stubbed.allow_shadowing(true);

    for _ in 0..STUBS_MAX {
        let Err(error) = search.stubbed.substituted_component_type(component) else {
            return search.names;
        };
        if search.resolve(&error).is_none() {
            break;
        }
    }

    if !search.names.is_empty() {
        search.names.push("...".to_owned());
    }
    search.names
}

struct Search<'a> {
    original: &'a Linker<GuestState>,
    stubbed: Linker<GuestState>,
    component: &'a Component,
    names: Vec<String>,
}

impl Search<'_> {
    /// Records the import that `error` reports, and adds its stub. Returns `None` if it has no stub.
    fn resolve(&mut self, error: &wasmtime::Error) -> Option<()> {
        let engine = self.component.engine();

        // The first cause quotes the import, and the second one the member of an interface.
        let mut causes = error.chain().map(|cause| cause.to_string());
        let mut next_name = || Some(causes.next()?.split('`').nth(1)?.to_owned());

        let import = next_name()?;
        let item = self
            .component
            .component_type()
            .get_import(engine, &import)?
            .ty;
        let ComponentItem::ComponentInstance(interface) = item else {
            self.record(&import);
            return add_stub(self.stubbed.root(), &import, &item);
        };

        let member = next_name()?;
        let linked = linked_name(self.original, &import);
        if linked.is_none() {
            self.record(&import);
        } else if error.root_cause().to_string().ends_with("is missing") {
            self.record(&format!("{import}#{member}"));
        } else {
            self.record(&format!("{import}#{member} (different type)"));
        }

        let instance = self.stubbed.instance(&linked.unwrap_or(import)).ok()?;
        add_stub(
            instance,
            &member,
            &interface.get_export(engine, &member)?.ty,
        )
    }

    fn record(&mut self, name: &str) {
        if self.names.last().is_none_or(|last| last != name) {
            self.names.push(name.to_owned());
        }
    }
}

/// Returns the name under which the linker has an interface. The patch version can differ.
fn linked_name(linker: &Linker<GuestState>, import: &str) -> Option<String> {
    let mut candidates = vec![import.to_owned()];
    if let Some((_, version)) = import.split_once('@')
        && !version.contains('-')
        && let Some((series, _)) = import.rsplit_once('.')
    {
        let versions = (0..=PATCH_VERSION_MAX)
            .rev()
            .map(|patch| format!("{series}.{patch}"));
        candidates.extend(versions.filter(|name| name != import));
    }

    // Defining a name fails if the linker already has it.
    let mut probe = linker.clone();
    probe.allow_shadowing(false);
    candidates
        .into_iter()
        .find(|name| probe.root().func_new(name, |_, _, _, _| Ok(())).is_err())
}

/// Returns `None` for modules, components and nested instances, which WIT cannot describe.
fn add_stub(
    mut instance: LinkerInstance<'_, GuestState>,
    name: &str,
    item: &ComponentItem,
) -> Option<()> {
    let added = match item {
        ComponentItem::ComponentFunc(function) if function.async_() => {
            instance.func_new_concurrent(name, |_, _, _, _| Box::pin(async { Ok(()) }))
        }
        ComponentItem::ComponentFunc(_) => instance.func_new(name, |_, _, _, _| Ok(())),
        ComponentItem::Resource(_) => {
            instance.resource(name, ResourceType::host::<()>(), |_, _| Ok(()))
        }
        _ => return None,
    };
    added.ok()
}
