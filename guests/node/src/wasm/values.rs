//! Converts values between scripts and modules. A reference is its number, or null.
use rquickjs::{BigInt, Coerced, Ctx, Error, FromJs, IntoJs, Result, Value};
use wasmi::{ExternRef, FuncType, Nullable, Ref, Val, ValType};

use super::store::Store;

const LETTERS: [(char, ValType); 6] = [
    ('i', ValType::I32),
    ('I', ValType::I64),
    ('f', ValType::F32),
    ('F', ValType::F64),
    ('r', ValType::FuncRef),
    ('x', ValType::ExternRef),
];

pub fn letter(of: ValType) -> char {
    let found = LETTERS.iter().find(|it| it.1 == of);
    found.map_or('?', |it| it.0)
}

/// The letters of the parameters, a colon, and those of the results.
pub fn signature(function: &FuncType) -> String {
    let letters = |types: &[ValType]| String::from_iter(types.iter().copied().map(letter));
    letters(function.params()) + ":" + &letters(function.results())
}

pub fn types(letters: &str) -> Vec<ValType> {
    let find = |letter| LETTERS.iter().find(|it| it.0 == letter).map(|it| it.1);
    letters.chars().filter_map(find).collect()
}

impl Store {
    /// This can run a script.
    pub fn import_value<'js>(&self, of: ValType, value: Value<'js>) -> Result<Val> {
        let ctx = &value.ctx().clone();
        Ok(match of {
            ValType::I32 => Coerced::<i32>::from_js(ctx, value)?.0.into(),
            ValType::I64 => BigInt::from_js(ctx, value)?.to_i64()?.into(),
            ValType::F32 => (Coerced::<f64>::from_js(ctx, value)?.0 as f32).into(),
            ValType::F64 => Coerced::<f64>::from_js(ctx, value)?.0.into(),
            _ => self.import_reference(of, value.get()?)?.into(),
        })
    }

    pub fn import_reference(&self, of: ValType, id: Option<usize>) -> Result<Ref> {
        Ok(match (of, id) {
            (ValType::FuncRef, None) => Ref::Func(Nullable::Null),
            (ValType::FuncRef, Some(id)) => Ref::Func(self.item(id, |it| it.into_func())?.into()),
            (_, None) => Ref::Extern(Nullable::Null),
            (_, Some(id)) => self.with(|mut store| {
                // Wasmi never frees a reference, so each number has one for all its values.
                while store.data().references.len() <= id {
                    let next = store.data().references.len();
                    let reference = ExternRef::new(&mut store, next);
                    store.data_mut().references.push(reference);
                }
                Ref::Extern(store.data().references[id].into())
            }),
        })
    }

    pub fn export_value<'js>(&self, ctx: &Ctx<'js>, value: &Val) -> Result<Value<'js>> {
        match value {
            Val::I32(it) => it.into_js(ctx),
            Val::I64(it) => BigInt::from_i64(ctx.clone(), *it).map(BigInt::into_value),
            Val::F32(it) => Ok(Value::new_float(ctx.clone(), it.to_float().into())),
            Val::F64(it) => Ok(Value::new_float(ctx.clone(), it.to_float())),
            Val::FuncRef(it) => it.val().map(|it| self.id_of((*it).into())).into_js(ctx),
            Val::ExternRef(_) => self.number_of(value).into_js(ctx),
            Val::V128(_) => Err(Error::Unknown),
        }
    }

    /// Returns nothing unless the value refers to one of JavaScript.
    pub fn number_of(&self, value: &Val) -> Option<usize> {
        let Val::ExternRef(Nullable::Val(reference)) = value else {
            return None;
        };
        self.with(|store| reference.data(&store).downcast_ref().copied())
    }
}
