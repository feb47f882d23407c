//! A store of instances, and the calls between its functions and scripts.
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ffi::c_void;
use std::ptr;
use std::rc::Rc;

use rquickjs::convert::List;
use rquickjs::{Array, Ctx, Error, Function, Object, Result, Value};
use wasmi::{
    AsContextMut, Caller, Extern, ExternRef, Func, FuncType, Instance, StoreContextMut, TrapCode,
    Val,
};

use super::{failure, items, module, values};
use crate::values::{Functions, method};

/// How often modules and scripts may call each other in turn. The engine cannot see the stack that Wasmi takes.
const DEPTH_MAX: u32 = 64;
/// The garbage collector does not count the memories of instances, so it also runs after this many of their bytes.
const UNCOLLECTED_BYTES_MAX: usize = 16 << 20;
/// The dispatcher gets this in place of the number of an import.
const MEMORY_HAS_GROWN: i32 = -1;

#[derive(Default)]
pub struct State {
    pub items: Vec<Extern>,
    /// The handles of Wasmi can be compared only as text.
    ids: BTreeMap<String, usize>,
    pub references: Vec<ExternRef>,
    pub hides_references: bool,
    /// The memories of which a script has a buffer, each with the size of that buffer.
    pub viewed: BTreeMap<usize, (wasmi::Memory, usize)>,
}

pub struct Store {
    own: RefCell<wasmi::Store<State>>,
    /// The `Caller` that has borrowed the store, while an import runs.
    caller: Cell<*mut c_void>,
}

/// A call from a script into a module.
struct Call<'a, 'js> {
    store: &'a Store,
    dispatcher: &'a Function<'js>,
    depth: u32,
}

thread_local! {
    /// The innermost `Call`.
    static CALL: Cell<*const c_void> = const { Cell::new(ptr::null()) };
    static UNCOLLECTED_BYTES: Cell<usize> = const { Cell::new(0) };
}

/// The store exists as long as a function of the object, or a buffer of one of its memories.
pub fn new<'js>(ctx: Ctx<'js>) -> Result<Object<'js>> {
    if UNCOLLECTED_BYTES.get() > UNCOLLECTED_BYTES_MAX {
        UNCOLLECTED_BYTES.set(0);
        ctx.run_gc();
    }

    let own = module::ENGINE.with(|engine| wasmi::Store::new(engine, State::default()));
    let it = Rc::new(Store {
        own: RefCell::new(own),
        caller: Cell::new(ptr::null_mut()),
    });
    let object = Functions(Object::new(ctx)?);
    method!(object, "newFunction", it.new_function(signature: String, number: i32));
    method!(object, "instantiate", it.instantiate(id: usize, imports: Vec<usize>, dispatcher: Function<'js>));
    method!(object, "call", it.call(id: usize, values: Array<'js>, dispatcher: Function<'js>));
    items::add(&object, &it)?;
    Ok(object.0)
}

impl Store {
    /// `run` must not run a script.
    #[expect(unsafe_code, reason = "a script gets no argument from Wasmi")]
    pub fn with<T>(&self, run: impl FnOnce(StoreContextMut<'_, State>) -> T) -> T {
        // SAFETY: `run_import` lends the caller for as long as the pointer is set, and does not use it meanwhile.
        match unsafe { self.caller.get().cast::<Caller<'_, State>>().as_mut() } {
            Some(caller) => run(caller.as_context_mut()),
            None => run(self.own.borrow_mut().as_context_mut()),
        }
    }

    pub fn id_of(&self, item: Extern) -> usize {
        self.with(|mut store| {
            let State { items, ids, .. } = store.data_mut();
            *ids.entry(format!("{item:?}")).or_insert_with(|| {
                items.push(item);
                items.len() - 1
            })
        })
    }

    pub fn item<T>(&self, id: usize, into: fn(Extern) -> Option<T>) -> Result<T> {
        let item = self.with(|store| store.data().items.get(id).copied());
        item.and_then(into).ok_or(Error::Unknown)
    }

    fn new_function(&self, _: &Ctx<'_>, signature: String, number: i32) -> Result<usize> {
        let (parameters, results) = signature.split_once(':').ok_or(Error::Unknown)?;
        let of = FuncType::new(values::types(parameters), values::types(results));
        let run = move |caller: Caller<'_, State>, values: &[Val], results: &mut [Val]| {
            run_import(caller, number, values, results)
        };
        Ok(self.id_of(self.with(|store| Func::new(store, of, run)).into()))
    }

    /// Returns the name and the number of each export.
    fn instantiate<'js>(
        &self,
        ctx: &Ctx<'js>,
        id: usize,
        imports: Vec<usize>,
        dispatcher: Function<'js>,
    ) -> Result<Vec<List<(String, usize)>>> {
        let compiled = module::get(id)?;
        let imports: Result<Vec<_>> = imports.iter().map(|id| self.item(*id, Some)).collect();
        let imports = imports?;
        self.with(|mut store| store.data_mut().hides_references |= compiled.hides_references);

        let instance = self.enter(&dispatcher, |store| {
            Instance::new(store, &compiled.module, &imports)
        })?;
        let instance = instance.map_err(|error| failure(ctx, "LinkError", error))?;

        let mut exports = Vec::new();
        for name in compiled.module.exports().map(|it| it.name()) {
            let item = self.with(|store| instance.get_export(&store, name));
            let item = item.ok_or(Error::Unknown)?;
            if let Extern::Memory(memory) = item {
                let bytes = self.with(|store| memory.data_size(&store));
                UNCOLLECTED_BYTES.set(UNCOLLECTED_BYTES.get().saturating_add(bytes));
            }
            exports.push(List((name.to_owned(), self.id_of(item))));
        }
        Ok(exports)
    }

    fn call<'js>(
        &self,
        ctx: &Ctx<'js>,
        id: usize,
        given: Array<'js>,
        dispatcher: Function<'js>,
    ) -> Result<Vec<Value<'js>>> {
        let function = self.item(id, Extern::into_func)?;
        let of = self.with(|store| function.ty(&store));
        let mut values = Vec::with_capacity(of.params().len());
        for (index, of) in of.params().iter().enumerate() {
            values.push(self.import_value(*of, given.get(index)?)?);
        }

        let mut results = Vec::from_iter(of.results().iter().copied().map(Val::default_for_ty));
        let ran = self.enter(&dispatcher, |store| {
            function.call(store, &values, &mut results)
        })?;
        ran.map_err(|error| failure(ctx, "RuntimeError", error))?;
        (results.iter().map(|it| self.export_value(ctx, it))).collect()
    }

    /// The imports that a module calls during `run` go to the dispatcher.
    fn enter<T>(
        &self,
        dispatcher: &Function<'_>,
        run: impl FnOnce(StoreContextMut<'_, State>) -> std::result::Result<T, wasmi::Error>,
    ) -> Result<std::result::Result<T, wasmi::Error>> {
        let depth = with_call(|outer| outer.map_or(0, |it| it.depth + 1));
        if depth > DEPTH_MAX {
            return Ok(Err(TrapCode::StackOverflow.into()));
        }

        let call = Call {
            store: self,
            dispatcher,
            depth,
        };
        let outer = CALL.replace(ptr::from_ref(&call).cast());
        let result = self.with(run);
        CALL.set(outer);

        // No module has run since an import threw.
        if !dispatcher.ctx().has_exception() {
            self.report_growth(dispatcher)?;
        }
        Ok(result)
    }

    /// A memory may move when it grows, so its buffer must be detached before any other script runs.
    fn report_growth(&self, dispatcher: &Function<'_>) -> Result<()> {
        let has_grown = self.with(|store| {
            let mut viewed = store.data().viewed.values();
            viewed.any(|(memory, size)| memory.data_size(&store) != *size)
        });
        match has_grown {
            true => dispatcher.call((MEMORY_HAS_GROWN,)),
            false => Ok(()),
        }
    }
}

#[expect(unsafe_code, reason = "Wasmi takes only functions that borrow nothing")]
fn with_call<T>(run: impl FnOnce(Option<&Call<'_, '_>>) -> T) -> T {
    // SAFETY: `enter` keeps the call for as long as the pointer is set.
    run(unsafe { CALL.get().cast::<Call<'_, '_>>().as_ref() })
}

/// An exception of the script stays pending, and ends the call of the module.
fn run_import(
    mut caller: Caller<'_, State>,
    number: i32,
    values: &[Val],
    results: &mut [Val],
) -> std::result::Result<(), wasmi::Error> {
    with_call(|call| {
        let call = call.ok_or(TrapCode::UnreachableCodeReached)?;
        let outer = (call.store.caller).replace(ptr::from_mut(&mut caller).cast());
        let result = ask(call.store, call.dispatcher, number, values, results);
        call.store.caller.set(outer);
        result.map_err(|error| wasmi::Error::new(error.to_string()))
    })
}

fn ask<'js>(
    store: &Store,
    dispatcher: &Function<'js>,
    number: i32,
    values: &[Val],
    results: &mut [Val],
) -> Result<()> {
    store.report_growth(dispatcher)?;
    let ctx = dispatcher.ctx();
    let values = values.iter().map(|it| store.export_value(ctx, it));
    let returned: Array<'js> = dispatcher.call((number, values.collect::<Result<Vec<_>>>()?))?;

    for (index, result) in results.iter_mut().enumerate() {
        *result = store.import_value(result.ty(), returned.get(index)?)?;
    }
    Ok(())
}
