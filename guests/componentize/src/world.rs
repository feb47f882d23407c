//! Reads the imports and exports of a component. Pure.

use std::fmt;

use wasmparser::{BinaryReaderError, Parser, Payload};
use wit_component::{StringEncoding, embed_component_metadata};
use wit_parser::Resolve;

/// The names of everything that a component imports and exports.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct World {
    pub imports: Vec<String>,
    pub exports: Vec<String>,
}

/// Reads the imports and exports of a component. Those of nested components are ignored.
pub fn read(component: &[u8]) -> Result<World, String> {
    let invalid = |error: BinaryReaderError| format!("invalid component: {error}");

    let mut world = World::default();
    let mut depth = 0;

    for payload in Parser::new(0).parse_all(component) {
        match payload.map_err(invalid)? {
            Payload::Version { .. } => depth += 1,
            Payload::End(_) => depth -= 1,
            Payload::ComponentImportSection(imports) if depth == 1 => {
                for import in imports {
                    let name = import.map_err(invalid)?.name.name;
                    world.imports.push(name.to_owned());
                }
            }
            Payload::ComponentExportSection(exports) if depth == 1 => {
                for export in exports {
                    let name = export.map_err(invalid)?.name.name;
                    world.exports.push(name.to_owned());
                }
            }
            _ => {}
        }
    }

    Ok(world)
}

/// Adds the only world of a folder with WIT to a core module, which can then import its interfaces.
pub fn embed(module: &mut Vec<u8>, folder: &str) -> Result<(), String> {
    let mut resolve = Resolve::default();
    let embedded = resolve.push_dir(folder).and_then(|(package, _)| {
        let world = resolve.select_world(&[package], None)?;
        embed_component_metadata(module, &resolve, world, StringEncoding::UTF8)
    });
    embedded.map_err(|error| format!("invalid world: {error:#}"))
}

impl fmt::Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for name in &self.imports {
            writeln!(f, "import {name}")?;
        }
        for name in &self.exports {
            writeln!(f, "export {name}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_components_are_ignored() {
        let component = wat::parse_str(
            r#"(component
                (import "wasi:cli/stdout@0.2.0" (instance))
                (component (import "inner:thing/x" (instance)))
                (import "wasi:keyvalue/store@0.2.0" (instance $store))
                (export "wasi:cli/run@0.2.0" (instance $store)))"#,
        )
        .unwrap();
        let world = read(&component).unwrap();
        assert_eq!(
            world.to_string(),
            "import wasi:cli/stdout@0.2.0\nimport wasi:keyvalue/store@0.2.0\nexport wasi:cli/run@0.2.0\n"
        );
    }
}
