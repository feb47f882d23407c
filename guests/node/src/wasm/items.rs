//! The memories, tables and globals of a store.
use std::rc::Rc;

use rquickjs::convert::List;
use rquickjs::{ArrayBuffer, ArrayBufferSource, Ctx, Error, Result, Value};
use wasmi::{
    Extern, Global, Memory, MemoryType, Mutability, Ref, RefType, Table, TableType, Val, ValType,
};

use super::store::Store;
use super::{failure, module, values};
use crate::values::{Functions, method, throw};

/// The bytes of a memory, until it grows.
struct View {
    _store: Rc<Store>,
    start: *mut u8,
    length: usize,
}

pub fn add<'js>(object: &Functions<'js>, it: &Rc<Store>) -> Result<()> {
    method!(object, "describe", it.describe(id: usize));
    method!(object, "newMemory", it.new_memory(pages: u64, pages_max: Option<u64>));
    method!(object, "newTable", it.new_table(of: String, size: u32, size_max: Option<u32>));
    method!(object, "newGlobal", it.new_global(of: String, is_mutable: bool, value: Value<'js>));
    method!(object, "size", it.size(id: usize));
    method!(object, "grow", it.grow(id: usize, count: u64, value: Option<usize>));
    method!(object, "get", it.get(id: usize, index: u64));
    method!(object, "set", it.set(id: usize, index: u64, value: Value<'js>));
    method!(object, "view", it.view(id: usize));
    method!(object, "detach", it.detach(id: usize, buffer: ArrayBuffer<'js>));
    method!(object, "keptReferences", it.kept_references());
    Ok(())
}

impl Store {
    fn describe(&self, _: &Ctx<'_>, id: usize) -> Result<List<(&'static str, String)>> {
        let item = self.item(id, Some)?;
        Ok(List(module::describe(&self.with(|store| item.ty(&store)))))
    }

    fn new_memory(&self, ctx: &Ctx<'_>, pages: u64, pages_max: Option<u64>) -> Result<usize> {
        let mut builder = MemoryType::builder();
        builder.min(pages).max(pages_max);
        let of = (builder.build()).map_err(|error| failure(ctx, "RangeError", error))?;
        let memory = self.with(|store| Memory::new(store, of));
        let memory = memory.map_err(|error| failure(ctx, "RangeError", error))?;
        Ok(self.id_of(memory.into()))
    }

    fn new_table(&self, ctx: &Ctx<'_>, of: String, size: u32, max: Option<u32>) -> Result<usize> {
        if max.is_some_and(|max| max < size) {
            return Err(throw(ctx, "WASM_RangeError", "the maximum is too small"));
        }

        let element = match &of[..] {
            "r" => RefType::Func,
            _ => RefType::Extern,
        };
        let of = TableType::new(element, size, max);
        let table = self.with(|store| Table::new(store, of, Ref::null(element)));
        let table = table.map_err(|error| failure(ctx, "RangeError", error))?;
        Ok(self.id_of(table.into()))
    }

    fn new_global(
        &self,
        _: &Ctx<'_>,
        of: String,
        is_mutable: bool,
        value: Value<'_>,
    ) -> Result<usize> {
        let of = values::types(&of).pop().ok_or(Error::Unknown)?;
        let value = self.import_value(of, value)?;
        let mutability = match is_mutable {
            true => Mutability::Var,
            false => Mutability::Const,
        };
        Ok(self.id_of(
            self.with(|store| Global::new(store, value, mutability))
                .into(),
        ))
    }

    /// In pages or elements.
    fn size(&self, _: &Ctx<'_>, id: usize) -> Result<u64> {
        match self.item(id, Some)? {
            Extern::Memory(memory) => Ok(self.with(|store| memory.size(&store))),
            Extern::Table(table) => Ok(self.with(|store| table.size(&store))),
            _ => Err(Error::Unknown),
        }
    }

    /// Returns the old size. The caller detaches the buffer of a memory.
    fn grow(&self, ctx: &Ctx<'_>, id: usize, count: u64, value: Option<usize>) -> Result<u64> {
        let grown = match self.item(id, Some)? {
            Extern::Memory(memory) => self.with(|store| Ok(memory.grow(store, count)?)),
            Extern::Table(table) => {
                let value = self.import_reference(self.element_of(table), value)?;
                self.with(|store| Ok(table.grow(store, count, value)?))
            }
            _ => return Err(Error::Unknown),
        };
        grown.map_err(|error: wasmi::Error| failure(ctx, "RangeError", error))
    }

    fn get<'js>(&self, ctx: &Ctx<'js>, id: usize, index: u64) -> Result<Value<'js>> {
        let value = self.read(self.item(id, Some)?, index);
        let value = value.ok_or_else(|| throw(ctx, "WASM_RangeError", "invalid index"))?;
        self.export_value(ctx, &value)
    }

    fn set(&self, ctx: &Ctx<'_>, id: usize, index: u64, value: Value<'_>) -> Result<()> {
        match self.item(id, Some)? {
            Extern::Table(table) => {
                let value = self.import_reference(self.element_of(table), value.get()?)?;
                let changed = self.with(|store| table.set(store, index, value));
                changed.map_err(|_| throw(ctx, "WASM_RangeError", "invalid index"))
            }
            Extern::Global(global) => {
                let of = self.with(|store| global.ty(&store).content());
                let value = self.import_value(of, value)?;
                let changed = self.with(|store| global.set(store, value));
                changed.map_err(|error| failure(ctx, "TypeError", error))
            }
            _ => Err(Error::Unknown),
        }
    }

    fn view<'js>(self: &Rc<Self>, ctx: &Ctx<'js>, id: usize) -> Result<ArrayBuffer<'js>> {
        let memory = self.item(id, Extern::into_memory)?;
        let view = self.with(|mut store| {
            let (start, length) = (memory.data_ptr(&store), memory.data_size(&store));
            store.data_mut().viewed.insert(id, (memory, length));
            View {
                _store: self.clone(),
                start,
                length,
            }
        });
        ArrayBuffer::from_source(ctx.clone(), view)
    }

    fn detach(&self, _: &Ctx<'_>, id: usize, mut buffer: ArrayBuffer<'_>) -> Result<()> {
        self.with(|mut store| store.data_mut().viewed.remove(&id));
        buffer.detach();
        Ok(())
    }

    /// Returns the numbers of the values of JavaScript in all tables and globals, unless a module can hide one.
    fn kept_references(&self, _: &Ctx<'_>) -> Result<Option<Vec<usize>>> {
        if self.with(|store| store.data().hides_references) {
            return Ok(None);
        }

        let mut kept = Vec::new();
        for item in self.with(|store| store.data().items.clone()) {
            let count = match item {
                Extern::Table(table) if self.element_of(table) == ValType::ExternRef => {
                    self.with(|store| table.size(&store))
                }
                Extern::Global(_) => 1,
                _ => 0,
            };
            kept.extend((0..count).filter_map(|index| self.number_of(&self.read(item, index)?)));
        }
        Ok(Some(kept))
    }

    fn read(&self, item: Extern, index: u64) -> Option<Val> {
        self.with(|store| match item {
            Extern::Table(table) => table.get(&store, index).map(Val::from),
            Extern::Global(global) => Some(global.get(&store)),
            _ => None,
        })
    }

    fn element_of(&self, table: Table) -> ValType {
        self.with(|store| table.ty(&store).element().into())
    }
}

// SAFETY: the view keeps the store, and the scripts detach the buffer when the memory grows.
#[expect(unsafe_code, reason = "scripts and modules share these bytes")]
unsafe impl ArrayBufferSource for View {
    fn as_ptr(&self) -> *mut u8 {
        self.start
    }

    fn len(&self) -> usize {
        self.length
    }
}
