//! Moves the memory of a preview 1 program up, to make room for the adapter below it. Pure.
//!
//! The adapter has no memory of its own. It needs two pages in that of the program, and gets them
//! with `memory.grow` unless the program exports an allocator. The runtime of Go, like others, takes
//! everything from the end of its data to the end of the memory for its heap. It then overwrites the
//! pages of the adapter, and the adapter overwrites the heap.
//!
//! So the program is rewritten, such that it cannot see these pages:
//!
//! ```text
//! real address   0         64 KiB    128 KiB   192 KiB
//!                | scratch | adapter | adapter | the memory of the program ...
//! in the program                               0
//! ```
//!
//! Every access and every data segment gets the offset, and `memory.size` and `memory.grow` report
//! three pages less. Calls of WASI go through the functions in [`wrappers`], which translate the
//! pointers. No index of the module changes, because everything new is appended.

mod layout;
mod wrappers;

use wasm_encoder::reencode::{Error, Reencode, utils};
use wasm_encoder::{
    CodeSection, ConstExpr, CustomSection, DataSection, ExportKind, ExportSection, Function,
    FunctionSection, Instruction, MemArg, MemoryType, Module, TypeSection, ValType,
};
use wasmparser::{DataKind, Operator, Parser};

use layout::Layout;

const PAGE_BYTES: i32 = 1 << 16;
/// The pages below the memory of the program.
const SHIFT_PAGES: i32 = 3;
const SHIFT_BYTES: i32 = SHIFT_PAGES * PAGE_BYTES;
/// The maximum size of a memory with 32-bit addresses.
const PAGES_MAX: u64 = 1 << 16;
/// wit-component passes the function with this name to the adapter as its allocator.
const ALLOCATOR: &str = "cabi_realloc_adapter";

/// Returns the rewritten program, or `None` if [`Layout::read`] finds that it must stay as it is.
pub fn shifted(module: &[u8]) -> Result<Option<Vec<u8>>, String> {
    let Some(layout) = Layout::read(module).map_err(|error| error.to_string())? else {
        return Ok(None);
    };

    let mut shifted = Module::new();
    Shifter { layout }
        .parse_core_module(&mut shifted, Parser::new(0), module)
        .map_err(|error| error.to_string())?;
    Ok(Some(shifted.finish()))
}

/// Appends a wrapper for each import, and then the allocator.
struct Shifter {
    layout: Layout,
}

impl Reencode for Shifter {
    type Error = std::convert::Infallible;

    fn function_index(&mut self, function: u32) -> Result<u32, Error> {
        if (function as usize) < self.layout.imports.len() {
            return Ok(self.layout.function_count() + function);
        }
        Ok(function)
    }

    fn memory_type(&mut self, memory: wasmparser::MemoryType) -> Result<MemoryType, Error> {
        let shift = |pages: u64| pages.saturating_add(SHIFT_PAGES as u64).min(PAGES_MAX);
        Ok(MemoryType {
            minimum: shift(memory.initial),
            maximum: memory.maximum.map(shift),
            ..utils::memory_type(self, memory)
        })
    }

    fn mem_arg(&mut self, access: wasmparser::MemArg) -> Result<MemArg, Error> {
        let offset = access.offset.saturating_add(SHIFT_BYTES as u64);
        Ok(MemArg {
            offset: offset.min(u32::MAX.into()),
            ..utils::mem_arg(self, access)?
        })
    }

    fn parse_type_section(
        &mut self,
        types: &mut TypeSection,
        section: wasmparser::TypeSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_type_section(self, types, section)?;
        types.ty().function([ValType::I32; 4], [ValType::I32]);
        Ok(())
    }

    fn parse_function_section(
        &mut self,
        functions: &mut FunctionSection,
        section: wasmparser::FunctionSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_function_section(self, functions, section)?;
        for import in &self.layout.imports {
            functions.function(import.type_index);
        }
        functions.function(self.layout.type_count);
        Ok(())
    }

    fn parse_export_section(
        &mut self,
        exports: &mut ExportSection,
        section: wasmparser::ExportSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_export_section(self, exports, section)?;
        let allocator = self.layout.function_count() + self.layout.imports.len() as u32;
        exports.export(ALLOCATOR, ExportKind::Func, allocator);
        Ok(())
    }

    fn parse_code_section(
        &mut self,
        code: &mut CodeSection,
        section: wasmparser::CodeSectionReader<'_>,
    ) -> Result<(), Error> {
        for (number, body) in section.into_iter().enumerate() {
            let parameters = self.layout.parameter_counts.get(number).copied();
            let parameters = parameters.ok_or(Error::InvalidCodeSectionSize)?;
            code.function(&self.shift_function(&body?, parameters)?);
        }

        for (index, import) in (0..).zip(&self.layout.imports) {
            code.function(&wrappers::wrapper(index, import));
        }
        code.function(&wrappers::allocator());
        Ok(())
    }

    fn parse_data(
        &mut self,
        data: &mut DataSection,
        segment: wasmparser::Data<'_>,
    ) -> Result<(), Error> {
        let DataKind::Active {
            memory_index,
            offset_expr,
        } = segment.kind.clone()
        else {
            return utils::parse_data(self, data, segment);
        };

        // wasmtime maps the data into new instances only if all offsets are plain constants.
        let mut reader = offset_expr.get_operators_reader();
        let offset = match (reader.read()?, reader.read()?) {
            (Operator::I32Const { value }, Operator::End) => {
                let offset = value.cast_unsigned().saturating_add(SHIFT_BYTES as u32);
                ConstExpr::i32_const(offset.cast_signed())
            }
            _ => self
                .const_expr(offset_expr)?
                .with_i32_const(SHIFT_BYTES)
                .with_i32_add(),
        };
        data.active(memory_index, &offset, segment.data.iter().copied());
        Ok(())
    }

    /// Keeps the names for backtraces. Drops sections that refer to positions in the code.
    fn parse_custom_section(
        &mut self,
        module: &mut Module,
        section: wasmparser::CustomSectionReader<'_>,
    ) -> Result<(), Error> {
        let name = section.name();
        if !name.starts_with(".debug_") && !name.starts_with("metadata.code.") {
            module.section(&CustomSection {
                name: name.into(),
                data: section.data().into(),
            });
        }
        Ok(())
    }
}

impl Shifter {
    fn shift_function(
        &mut self,
        body: &wasmparser::FunctionBody<'_>,
        parameters: u32,
    ) -> Result<Function, Error> {
        let mut locals = Vec::new();
        let mut local_count = parameters;
        for group in body.get_locals_reader()? {
            let (count, kind) = group?;
            locals.push((count, self.val_type(kind)?));
            local_count = local_count.saturating_add(count);
        }
        locals.push((2, ValType::I32));
        let spare = [local_count, local_count.saturating_add(1)];

        let mut function = Function::new(locals);
        let mut reader = body.get_operators_reader()?;
        while !reader.eof() {
            shift_instruction(&mut function, &self.parse_instruction(&mut reader)?, spare);
        }
        Ok(function)
    }
}

/// Appends the instruction. Loads and stores already have their offset, but the instructions for
/// whole ranges have none. `top` and `second` are spare locals for the operands above an address.
fn shift_instruction(function: &mut Function, instruction: &Instruction, [top, second]: [u32; 2]) {
    let mut code = function.instructions();
    match *instruction {
        Instruction::MemorySize(memory) => {
            code.memory_size(memory).i32_const(SHIFT_PAGES).i32_sub();
        }
        Instruction::MemoryGrow(memory) => {
            // The result for a failure is -1, and must stay so.
            code.memory_grow(memory).local_tee(top);
            code.i32_const(SHIFT_PAGES).i32_sub().i32_const(-1);
            code.local_get(top).i32_const(-1).i32_ne().select();
        }
        Instruction::MemoryFill(_)
        | Instruction::MemoryInit { .. }
        | Instruction::MemoryCopy { .. } => {
            code.local_set(top).local_set(second);
            code.i32_const(SHIFT_BYTES).i32_add().local_get(second);
            if matches!(instruction, Instruction::MemoryCopy { .. }) {
                code.i32_const(SHIFT_BYTES).i32_add();
            }
            code.local_get(top);
            function.instruction(instruction);
        }
        _ => {
            function.instruction(instruction);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shift(items: &str) -> Option<Vec<u8>> {
        let text = format!(r#"(module {items} (func (export "_start")))"#);
        shifted(&wat::parse_str(text).unwrap()).unwrap()
    }

    #[test]
    fn a_module_with_pointers_that_cannot_be_translated_stays_as_it_is() {
        assert!(shift("(memory 1)").is_some());

        for items in [
            "(memory i64 1)",
            "(memory 1) (memory 1)",
            r#"(import "acme:queue/sender" "send" (func (param i32 i32))) (memory 1)"#,
            r#"(import "wasi_snapshot_preview1" "args_get" (func (param i32 i32) (result i32))) (memory 1)"#,
            r#"(memory 1) (func (export "cabi_realloc") (param i32 i32 i32 i32) (result i32) unreachable)"#,
        ] {
            assert!(shift(items).is_none(), "{items}");
        }
    }
}
