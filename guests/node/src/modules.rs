//! Compiles scripts and modules under the names of their files. The scripts decide which file a name means.
use rquickjs::context::EvalOptions;
use rquickjs::loader::{ImportAttributes, Loader, Resolver};
use rquickjs::{Ctx, FromJs, Module, Object, Promise, Result, Value};

use crate::bytecode;
use crate::event_loop::call_hook;
use crate::values::{Bytes, Functions};

pub struct Scripts;

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("evaluate", evaluate_script)?;
    functions.add("evaluateModule", evaluate_module)
}

pub fn evaluate<'js, T: FromJs<'js>>(
    ctx: &Ctx<'js>,
    source: impl Into<Vec<u8>>,
    name: String,
) -> Result<T> {
    let mut options = EvalOptions::default();
    (options.strict, options.filename) = (false, Some(name));
    ctx.eval_with_options(source, options)
}

fn evaluate_script(ctx: Ctx<'_>, source: String, name: String) -> Result<Value<'_>> {
    evaluate(&ctx, source, name)
}

/// The promise is settled at once unless a module awaits something.
fn evaluate_module(ctx: Ctx<'_>, source: String, name: String) -> Result<Promise<'_>> {
    Module::evaluate(ctx, name, source)
}

impl Resolver for Scripts {
    fn resolve<'js>(
        &mut self,
        ctx: &Ctx<'js>,
        base: &str,
        name: &str,
        _: Option<ImportAttributes<'js>>,
    ) -> Result<String> {
        call_hook(ctx, "resolve", (name, base))
    }
}

impl Loader for Scripts {
    fn load<'js>(
        &mut self,
        ctx: &Ctx<'js>,
        name: &str,
        _: Option<ImportAttributes<'js>>,
    ) -> Result<Module<'js>> {
        let code: Value<'js> = call_hook(ctx, "load", (name,))?;
        let module = match code.as_string() {
            Some(source) => Module::declare(ctx.clone(), name, source.to_string()?)?,
            None => bytecode::module(ctx, &Bytes::from_js(ctx, code)?)?,
        };
        let meta: Object<'js> = module.meta()?;
        call_hook::<()>(ctx, "describe", (name, meta))?;
        Ok(module)
    }
}
