//! Converts WebAssembly text, a core module or a component to a component. Pure.

use std::borrow::Cow;

use wasi_preview1_component_adapter_provider as adapters;
use wasmparser::{Encoding, Parser, Payload};
use wit_component::ComponentEncoder;

use crate::{memory, shift};

/// The module name under which core modules import WASI preview 1.
pub const PREVIEW1: &str = adapters::WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME;

/// Converts `input` to a component. An input that is a component is returned unchanged.
pub fn component(input: &[u8]) -> Result<Vec<u8>, String> {
    let binary = wat::parse_bytes(input)
        .map_err(|error| format!("the file is neither WebAssembly nor its text format: {error}"))?;

    match encoding(&binary)? {
        Encoding::Component => Ok(binary.into_owned()),
        Encoding::Module => adapt(binary),
    }
}

fn encoding(binary: &[u8]) -> Result<Encoding, String> {
    match Parser::new(0).parse_all(binary).next() {
        Some(Ok(Payload::Version { encoding, .. })) => Ok(encoding),
        Some(Err(error)) => Err(format!("the file is not WebAssembly: {error}")),
        _ => Err("the file is not WebAssembly: it is empty".to_owned()),
    }
}

fn adapt(mut module: Cow<'_, [u8]>) -> Result<Vec<u8>, String> {
    let facts = ModuleFacts::read(&module)?;
    if !facts.unsupported.is_empty() {
        return Err(format!(
            "the core module has imports that minicloud does not support: {}; build it for WASI \
             preview 1 without extensions, or as a component",
            facts.unsupported.join(", ")
        ));
    }

    if !facts.is_program && !facts.has_world {
        return Err(
            "the core module is not a program: it does not export '_start'; build it as an \
             executable for WASI preview 1, or as a component"
                .to_owned(),
        );
    }

    if facts.is_preview1
        && let Some(with_memory) = memory::with_exported_memory(&module)?
    {
        module = with_memory.into();
    }

    // The functions of a world have pointers that `shift` does not know.
    if !facts.has_world
        && let Some(shifted) = shift::shifted(&module)?
    {
        // A mistake in the module is reported with its position in the original.
        return encode(&shifted, &facts).or_else(|error| encode(&module, &facts).and(Err(error)));
    }
    encode(&module, &facts)
}

fn encode(module: &[u8], facts: &ModuleFacts) -> Result<Vec<u8>, String> {
    let mut encoder = ComponentEncoder::default();
    encoder
        .validate(true)
        .module(module)
        .map_err(|error| explain(&error))?;

    if facts.is_preview1 {
        let adapter = if facts.is_program {
            adapters::WASI_SNAPSHOT_PREVIEW1_COMMAND_ADAPTER
        } else {
            adapters::WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER
        };
        encoder
            .adapter(PREVIEW1, adapter)
            .map_err(|error| explain(&error))?;
    }

    encoder.encode().map_err(|error| explain(&error))
}

/// The properties of a core module that decide how it is converted.
struct ModuleFacts {
    /// The module needs the adapter for WASI preview 1.
    is_preview1: bool,
    /// The module exports `_start`, so it is a program and not a library.
    is_program: bool,
    /// The module describes its imports and exports in WIT.
    has_world: bool,
    /// The imports that cannot be converted, as `module#name`.
    unsupported: Vec<String>,
}

impl ModuleFacts {
    fn read(module: &[u8]) -> Result<ModuleFacts, String> {
        let mut facts = ModuleFacts {
            is_preview1: false,
            is_program: false,
            has_world: false,
            unsupported: Vec::new(),
        };
        let mut all_imports = Vec::new();

        for payload in Parser::new(0).parse_all(module) {
            match payload.map_err(|error| error.to_string())? {
                Payload::ImportSection(imports) => {
                    for import in imports.into_imports() {
                        all_imports.push(import.map_err(|error| error.to_string())?);
                    }
                }
                Payload::ExportSection(exports) => {
                    for export in exports {
                        let export = export.map_err(|error| error.to_string())?;
                        facts.is_program |= export.name == "_start";
                    }
                }
                Payload::CustomSection(custom) => {
                    facts.has_world |= custom.name().starts_with("component-type");
                }
                _ => {}
            }
        }

        let offered = preview1_functions();
        for import in &all_imports {
            let is_supported = if import.module == PREVIEW1 {
                facts.is_preview1 = true;
                offered.contains(&import.name)
            } else {
                // The imports of a world become those of the component, which the node checks.
                facts.has_world
            };
            if !is_supported {
                facts
                    .unsupported
                    .push(format!("{}#{}", import.module, import.name));
            }
        }

        if !facts.has_world && facts.is_program && all_imports.is_empty() {
            // A program without imports needs the adapter too, because the adapter exports the
            // function that starts the program.
            facts.is_preview1 = true;
        }

        Ok(facts)
    }
}

/// The names of the functions that the adapter implements.
fn preview1_functions() -> Vec<&'static str> {
    let mut names = Vec::new();
    for payload in Parser::new(0).parse_all(adapters::WASI_SNAPSHOT_PREVIEW1_COMMAND_ADAPTER) {
        if let Ok(Payload::ExportSection(exports)) = payload {
            names.extend(exports.into_iter().flatten().map(|export| export.name));
        }
    }
    names
}

/// Formats an error with all its causes on one line.
fn explain(error: &impl std::fmt::Debug) -> String {
    let text = format!("{error:?}");
    let lines: Vec<&str> = text.lines().map(str::trim).collect();
    format!(
        "cannot convert the module to a component: {}",
        lines.join(" ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROGRAM: &str = r#"(module
        (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
        (memory (export "memory") 1)
        (func (export "_start") (call $exit (i32.const 3))))"#;

    #[test]
    fn a_preview_1_program_becomes_a_command() {
        let component = component(PROGRAM.as_bytes()).unwrap();
        let world = crate::world::read(&component).unwrap();

        assert!(
            world
                .exports
                .iter()
                .any(|name| name.starts_with("wasi:cli/run@0.2.")),
            "{world}"
        );
        assert!(
            world
                .imports
                .iter()
                .any(|name| name.starts_with("wasi:cli/exit@0.2.")),
            "{world}"
        );
        assert_eq!(
            super::component(&component).unwrap(),
            component,
            "a component must not change"
        );
    }

    #[test]
    fn a_program_without_imports_becomes_a_command() {
        for program in [
            r#"(module (func (export "_start")))"#,
            r#"(module (memory (export "memory") 1) (func (export "_start") (i32.store (i32.const 8) (i32.const 1))))"#,
            r#"(module (memory 1) (data (i32.const 0) "x") (func (export "_start") (i32.store (i32.const 8) (i32.const 1))))"#,
            r#"(module (table 1 funcref) (global i32 (i32.const 1)) (elem (i32.const 0) $f) (func $f (export "_start")))"#,
            r#"(module (import "wasi_snapshot_preview1" "proc_exit" (func (param i32))) (func (export "_start")))"#,
        ] {
            let component =
                component(program.as_bytes()).unwrap_or_else(|error| panic!("{program}: {error}"));
            let world = crate::world::read(&component).unwrap();
            assert!(
                world
                    .exports
                    .iter()
                    .any(|name| name.starts_with("wasi:cli/run@0.2.")),
                "{program}: {world}"
            );
        }
    }

    #[test]
    fn an_input_that_cannot_be_converted_returns_the_reason() {
        assert!(
            component(b"#!/bin/sh")
                .unwrap_err()
                .contains("neither WebAssembly nor its text format")
        );
        assert!(component(b"").is_err());

        let foreign = r#"(module (import "env" "f" (func)) (func (export "_start")))"#;
        assert!(
            component(foreign.as_bytes())
                .unwrap_err()
                .contains("does not support: env#f;")
        );

        let library = component(b"(module (func (export \"add\")))").unwrap_err();
        assert!(library.contains("does not export '_start'"), "{library}");

        let broken = wat::parse_str(PROGRAM).unwrap();
        assert!(component(&broken[..broken.len() - 3]).is_err());
    }

    #[test]
    fn a_program_can_import_every_function_of_preview_1() {
        let adapter = adapters::WASI_SNAPSHOT_PREVIEW1_COMMAND_ADAPTER;
        let types = wasmparser::Validator::new().validate_all(adapter).unwrap();
        let types = types.as_ref();

        let mut imports = Vec::new();
        for (name, entity) in types.core_exports().unwrap() {
            let groups = "args clock environ fd path poll proc random sched sock";
            let is_wasi = groups.split(' ').any(|group| name.starts_with(group));
            if let (true, wasmparser::types::EntityType::Func(id)) = (is_wasi, entity) {
                let signature = types[id].unwrap_func();
                imports.push(format!(r#"(import "{PREVIEW1}" "{name}" {signature})"#));
            }
        }
        assert_eq!(imports.len(), 46);

        let program = format!(
            r#"(module {} (memory (export "memory") 1) (func (export "_start")))"#,
            imports.concat()
        );
        let binary = wat::parse_str(program).unwrap();
        assert!(shift::shifted(&binary).unwrap().is_some());
        component(&binary).unwrap();
    }
}
