//! The imports and exports of a component, for the section `component` of an image's configuration.
use serde::Serialize;
use wasmparser::{ComponentExternalKind, Parser, Payload};

/// The names of interfaces and functions, in the order of the component.
#[derive(Debug, Default, Serialize)]
pub(crate) struct World {
    exports: Vec<String>,
    imports: Vec<String>,
}

impl World {
    /// Returns an empty world if `component` is invalid. A node has checked each one that it stores.
    pub(crate) fn of(component: &[u8]) -> World {
        World::parse(component).unwrap_or_default()
    }

    fn parse(component: &[u8]) -> wasmparser::Result<World> {
        let mut world = World::default();
        // The modules and components inside of the component have a depth above 1.
        let mut depth = 0;

        for payload in Parser::new(0).parse_all(component) {
            match payload? {
                Payload::Version { .. } => depth += 1,
                Payload::End(_) => depth -= 1,
                Payload::ComponentImportSection(imports) if depth == 1 => {
                    for import in imports {
                        let import = import?;
                        if import.ty.kind() != ComponentExternalKind::Type {
                            world.imports.push(import.name.name.to_owned());
                        }
                    }
                }
                Payload::ComponentExportSection(exports) if depth == 1 => {
                    for export in exports {
                        let export = export?;
                        if export.kind != ComponentExternalKind::Type {
                            world.exports.push(export.name.name.to_owned());
                        }
                    }
                }
                _ => {}
            }
        }
        Ok(world)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_interfaces_and_functions_of_the_outer_component_are_listed() {
        let component = wat::parse_str(
            r#"(component
                (import "wasi:cli/exit@0.2.0" (instance $exit))
                (import "handle" (type (sub resource)))
                (core module (import "env" "core" (func)))
                (component (import "inner" (func $inner)) (export "also-inner" (func $inner)))
                (import "log" (func $log))
                (export "wasi:cli/run@0.2.0" (instance $exit))
                (export "report" (func $log)))"#,
        );

        let world = World::of(&component.unwrap());
        assert_eq!(world.imports, ["wasi:cli/exit@0.2.0", "log"]);
        assert_eq!(world.exports, ["wasi:cli/run@0.2.0", "report"]);
    }
}
