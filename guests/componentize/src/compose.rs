//! Makes one component of an interpreter for another host, the glue that stands for that host, and the component that
//! uses the interpreter. Pure.

use std::error::Error;

use wac_graph::types::Package;
use wac_graph::{CompositionGraph, EncodeOptions};
use wasi_preview1_component_adapter_provider::WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER;
use wasm_encoder::{EntityType, ImportSection, Module, RawSection};
use wasmparser::{Parser, Payload, TypeRef};
use wit_component::ComponentEncoder;

use crate::adapt::PREVIEW1;

const GLUE: &str = "glue";

type Outcome = Result<Vec<u8>, Box<dyn Error>>;

/// `glue` has a world. It exports that, and each function that `module` imports from elsewhere than WASI.
pub fn composed(module: &[u8], glue: &[u8], user: Vec<u8>) -> Outcome {
    let mut encoder = ComponentEncoder::default();
    let interpreter = encoder
        .validate(true)
        .module(&with_glue(module)?)?
        .adapter(PREVIEW1, WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER)?
        .adapter(GLUE, glue)?
        .encode()?;

    let mut graph = CompositionGraph::new();
    let plug = Package::from_bytes("interpreter", None, interpreter, graph.types_mut())?;
    let socket = Package::from_bytes("user", None, user, graph.types_mut())?;
    let (plug, socket) = (
        graph.register_package(plug)?,
        graph.register_package(socket)?,
    );
    wac_graph::plug(&mut graph, vec![plug], socket)?;
    Ok(graph.encode(EncodeOptions::default())?)
}

/// Directs the imports to the glue. A name such as `eval: func()` loses its signature.
fn with_glue(module: &[u8]) -> Outcome {
    let mut changed = Module::new();
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ImportSection(imports) => {
                let mut section = ImportSection::new();
                for import in imports.into_imports() {
                    let import = import?;
                    let TypeRef::Func(signature) = import.ty else {
                        return Err(format!("the import {} is no function", import.name).into());
                    };

                    let name = import.name.split(':').next().unwrap_or_default();
                    let origin = if import.module == PREVIEW1 {
                        PREVIEW1
                    } else {
                        GLUE
                    };
                    section.import(origin, name, EntityType::Function(signature));
                }
                changed.section(&section);
            }
            other => {
                if let Some((id, range)) = other.as_section() {
                    let data = &module[range.start as usize..range.end as usize];
                    changed.section(&RawSection { id, data });
                }
            }
        }
    }
    Ok(changed.finish())
}
