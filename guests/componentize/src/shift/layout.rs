//! Reads what must be known about a module before it is rewritten. Pure.

use wasmparser::{BinaryReaderError, CompositeInnerType, Parser, Payload, TypeRef};

use super::{ALLOCATOR, wrappers};
use crate::adapt::PREVIEW1;

/// With one of these exports, the adapter gets its memory from the program itself.
const ALLOCATORS: [&str; 4] = [
    ALLOCATOR,
    "cabi_realloc",
    "canonical_abi_realloc",
    "cm32p2_realloc",
];

#[derive(Default)]
pub struct Layout {
    pub type_count: u32,
    pub imports: Vec<Import>,
    /// The number of parameters of each function that the module defines.
    pub parameter_counts: Vec<u32>,
}

/// A function of WASI that the module imports.
pub struct Import {
    pub type_index: u32,
    /// One letter for each parameter, as in [`wrappers::parameters`].
    pub parameters: &'static str,
    /// For `args_get` and `environ_get`, the index of the import that counts the strings.
    pub counter: Option<u32>,
}

impl Layout {
    /// Returns `None` if the module exports an allocator, or if not all of its pointers are known.
    /// The latter needs one ordinary memory, and no other imports than those of preview 1.
    pub fn read(module: &[u8]) -> Result<Option<Layout>, BinaryReaderError> {
        let mut layout = Layout::default();
        let mut parameters_of_types = Vec::new();
        let mut imports = Vec::new();
        let mut memories = Vec::new();

        for payload in Parser::new(0).parse_all(module) {
            match payload? {
                Payload::TypeSection(groups) => {
                    for group in groups {
                        parameters_of_types.extend(group?.types().map(parameter_count));
                    }
                }
                Payload::ImportSection(section) => {
                    imports = section.into_imports().collect::<Result<_, _>>()?;
                }
                Payload::FunctionSection(types) => {
                    for index in types {
                        let count = parameters_of_types.get(index? as usize).copied();
                        layout.parameter_counts.push(count.unwrap_or_default());
                    }
                }
                Payload::MemorySection(section) => {
                    memories = section.into_iter().collect::<Result<_, _>>()?;
                }
                Payload::ExportSection(exports) => {
                    for export in exports {
                        if ALLOCATORS.contains(&export?.name) {
                            return Ok(None);
                        }
                    }
                }
                _ => {}
            }
        }
        layout.type_count = parameters_of_types.len() as u32;

        let has_ordinary_memory = matches!(
            memories[..],
            [memory] if !memory.memory64 && !memory.shared && memory.page_size_log2.is_none()
        );
        match describe(&imports) {
            Some(imports) if has_ordinary_memory => Ok(Some(Layout { imports, ..layout })),
            _ => Ok(None),
        }
    }

    pub fn function_count(&self) -> u32 {
        (self.imports.len() + self.parameter_counts.len()) as u32
    }
}

fn parameter_count(kind: &wasmparser::SubType) -> u32 {
    match &kind.composite_type.inner {
        CompositeInnerType::Func(function) => function.params().len() as u32,
        _ => 0,
    }
}

/// Returns `None` if one of the imports cannot be wrapped.
fn describe(imports: &[wasmparser::Import<'_>]) -> Option<Vec<Import>> {
    let index_of = |name| (0..).zip(imports).find(|(_, import)| import.name == name);
    let args_counter = index_of("args_sizes_get");
    let environ_counter = index_of("environ_sizes_get");

    let mut described = Vec::new();
    for import in imports {
        let (PREVIEW1, TypeRef::Func(type_index)) = (import.module, import.ty) else {
            return None;
        };
        described.push(Import {
            type_index,
            parameters: wrappers::parameters(import.name)?,
            counter: match import.name {
                "args_get" => Some(args_counter?.0),
                "environ_get" => Some(environ_counter?.0),
                _ => None,
            },
        });
    }
    Some(described)
}
