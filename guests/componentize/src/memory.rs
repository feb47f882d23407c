//! Adds an exported memory to a module. Pure.
//!
//! The WASI adapter works in a memory that the module exports as `memory`. A program that calls no
//! function of WASI may not export one.

use std::ops::Range;

use wasm_encoder::{
    ExportKind, ExportSection, MemorySection, MemoryType, Module, RawSection, SectionId,
};
use wasmparser::{ExternalKind, Parser, Payload, TypeRef};

const MEMORY_NAME: &str = "memory";
/// The order that the format requires. Custom sections can be anywhere.
const SECTION_ORDER: [SectionId; 13] = [
    SectionId::Type,
    SectionId::Import,
    SectionId::Function,
    SectionId::Table,
    SectionId::Memory,
    SectionId::Tag,
    SectionId::Global,
    SectionId::Export,
    SectionId::Start,
    SectionId::Element,
    SectionId::DataCount,
    SectionId::Code,
    SectionId::Data,
];

/// Returns the module with its first memory exported as `memory`.
///
/// A module without a memory gets an empty one. Returns `None` if the module already has an export
/// with this name.
pub fn with_exported_memory(module: &[u8]) -> Result<Option<Vec<u8>>, String> {
    let mut sections = Vec::new();
    let mut exports = ExportSection::new();
    let mut has_memory = false;

    for payload in Parser::new(0).parse_all(module) {
        let payload = payload.map_err(|error| error.to_string())?;

        match &payload {
            Payload::MemorySection(memories) => has_memory = memories.count() > 0,
            Payload::ImportSection(imports) => {
                for import in imports.clone().into_imports() {
                    let import = import.map_err(|error| error.to_string())?;
                    has_memory |= matches!(import.ty, TypeRef::Memory(_));
                }
            }
            Payload::ExportSection(existing) => {
                for export in existing.clone() {
                    let export = export.map_err(|error| error.to_string())?;
                    if export.name == MEMORY_NAME {
                        return Ok(None);
                    }
                    exports.export(export.name, kind(export.kind), export.index);
                }
            }
            _ => {}
        }

        if let Some((id, range)) = payload.as_section()
            && id != SectionId::Export as u8
        {
            sections.push((id, range.start as usize..range.end as usize));
        }
    }

    exports.export(MEMORY_NAME, ExportKind::Memory, 0);
    Ok(Some(assemble(module, &sections, &exports, has_memory)))
}

/// Builds a module from the sections of `module`, given by id and byte range, and new exports.
fn assemble(
    module: &[u8],
    sections: &[(u8, Range<usize>)],
    exports: &ExportSection,
    has_memory: bool,
) -> Vec<u8> {
    let mut assembled = Module::new();

    for id in SECTION_ORDER {
        match id {
            SectionId::Export => {
                assembled.section(exports);
            }
            SectionId::Memory if !has_memory => {
                let empty = MemoryType {
                    minimum: 0,
                    maximum: None,
                    memory64: false,
                    shared: false,
                    page_size_log2: None,
                };
                assembled.section(MemorySection::new().memory(empty));
            }
            id => copy_sections(&mut assembled, module, sections, id),
        }
    }
    copy_sections(&mut assembled, module, sections, SectionId::Custom);

    assembled.finish()
}

/// Appends all sections of one kind to `assembled`.
fn copy_sections(
    assembled: &mut Module,
    module: &[u8],
    sections: &[(u8, Range<usize>)],
    wanted: SectionId,
) {
    for (id, range) in sections {
        if *id == wanted as u8 {
            assembled.section(&RawSection {
                id: *id,
                data: &module[range.clone()],
            });
        }
    }
}

fn kind(kind: ExternalKind) -> ExportKind {
    match kind {
        ExternalKind::Func | ExternalKind::FuncExact => ExportKind::Func,
        ExternalKind::Table => ExportKind::Table,
        ExternalKind::Memory => ExportKind::Memory,
        ExternalKind::Global => ExportKind::Global,
        ExternalKind::Tag => ExportKind::Tag,
    }
}
