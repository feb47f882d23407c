//! Further global objects, for `node:vm`. They share the heap and the event loop, and are no sandbox.
#![expect(
    unsafe_code,
    reason = "rquickjs cannot add a context while a script runs"
)]
use std::ffi::c_int;

use rquickjs::{Ctx, Error, Result, Value, qjs};

use crate::values::Functions;

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("newRealm", new_realm)
}

/// Returns a function like `evaluate`. The realm exists as long as one of its functions does.
fn new_realm(ctx: Ctx<'_>) -> Result<Value<'_>> {
    unsafe {
        let realm = qjs::JS_NewContext(qjs::JS_GetRuntime(ctx.as_raw().as_ptr()));
        if realm.is_null() {
            return Err(Error::Allocation);
        }

        let kind = qjs::JSCFunctionEnum_JS_CFUNC_generic;
        let function = qjs::JS_NewCFunction2(realm, Some(evaluate), c"".as_ptr(), 2, kind, 0);
        qjs::JS_FreeContext(realm);
        match qjs::JS_IsException(function) {
            true => Err(Error::Exception),
            false => Ok(Value::from_raw(ctx, function)),
        }
    }
}

/// The engine passes the realm of the function, and at least as many arguments as the function declares.
unsafe extern "C" fn evaluate(
    realm: *mut qjs::JSContext,
    _receiver: qjs::JSValue,
    _count: c_int,
    arguments: *mut qjs::JSValue,
) -> qjs::JSValue {
    unsafe {
        let mut length = 0;
        let source = qjs::JS_ToCStringLen(realm, &raw mut length, *arguments);
        let name = qjs::JS_ToCString(realm, *arguments.add(1));
        let result = match source.is_null() || name.is_null() {
            true => qjs::JS_EXCEPTION,
            false => qjs::JS_Eval(realm, source, length as _, name, 0),
        };
        qjs::JS_FreeCString(realm, source);
        qjs::JS_FreeCString(realm, name);
        result
    }
}
