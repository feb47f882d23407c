//! Turns scripts and modules into bytecode during a build, so that a task need not parse them.
//!
//! The engine does not verify bytecode. It comes from the same engine in the same image, and a wrong one can only harm
//! the task that loads it.
#![expect(unsafe_code, reason = "rquickjs has bytecode only for modules")]
use std::ffi::CString;

use rquickjs::{Ctx, Error, Module, Result, Value, qjs};

use crate::values::{Bytes, Functions, Owned};

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("scriptBytecode", |ctx, source, name| {
        compile(ctx, source, name, qjs::JS_EVAL_TYPE_GLOBAL)
    })?;
    functions.add("moduleBytecode", |ctx, source, name| {
        compile(ctx, source, name, qjs::JS_EVAL_TYPE_MODULE)
    })?;
    functions.add("runBytecode", run_bytes)
}

pub fn run<'js>(ctx: Ctx<'js>, bytecode: &[u8]) -> Result<Value<'js>> {
    let (raw, flags) = (ctx.as_raw().as_ptr(), qjs::JS_READ_OBJ_BYTECODE as _);
    unsafe {
        let script = qjs::JS_ReadObject(raw, bytecode.as_ptr(), bytecode.len() as _, flags);
        if qjs::JS_IsException(script) {
            return Err(Error::Exception);
        }
        checked(ctx, qjs::JS_EvalFunction(raw, script))
    }
}

/// The engine may call the loader meanwhile, whose scripts do not have these bytes.
pub fn module<'js>(ctx: &Ctx<'js>, bytecode: &Bytes<'js>) -> Result<Module<'js>> {
    unsafe { Module::load(ctx.clone(), bytecode.get()) }
}

fn run_bytes<'js>(ctx: Ctx<'js>, bytecode: Bytes<'js>) -> Result<Value<'js>> {
    run(ctx, bytecode.get())
}

/// The bytecode keeps the text of each function, which `toString` returns.
fn compile(ctx: Ctx<'_>, source: String, name: String, kind: u32) -> Result<Owned> {
    let (source, name) = (CString::new(source)?, CString::new(name)?);
    let (raw, flags) = (ctx.as_raw().as_ptr(), kind | qjs::JS_EVAL_FLAG_COMPILE_ONLY);
    unsafe {
        let length = source.count_bytes() as _;
        let compiled = qjs::JS_Eval(raw, source.as_ptr(), length, name.as_ptr(), flags as _);
        let compiled = checked(ctx, compiled)?;

        let (mut length, flags) = (0, qjs::JS_WRITE_OBJ_BYTECODE as _);
        let written = qjs::JS_WriteObject(raw, &raw mut length, compiled.as_raw(), flags);
        if written.is_null() {
            return Err(Error::Exception);
        }
        let bytecode = std::slice::from_raw_parts(written, length as _).to_vec();
        qjs::js_free(raw, written.cast());
        Ok(Owned(bytecode))
    }
}

/// The caller must own the value.
unsafe fn checked(ctx: Ctx<'_>, value: qjs::JSValue) -> Result<Value<'_>> {
    match unsafe { qjs::JS_IsException(value) } {
        true => Err(Error::Exception),
        false => Ok(unsafe { Value::from_raw(ctx, value) }),
    }
}
