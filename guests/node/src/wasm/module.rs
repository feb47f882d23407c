//! Validates and describes modules. Wasmi translates a function at its first call, and never frees the result.
use std::cell::RefCell;

use rquickjs::convert::List;
use rquickjs::{Ctx, Object, Result};
use sha2::{Digest, Sha256};
use wasmi::{Engine, ExternType, Module};
use wasmparser::{ExternalKind, Parser, Payload, TypeRef, ValType};

use super::{failure, values};
use crate::values::{Bytes, Owned};

#[derive(Clone)]
pub struct Compiled {
    pub module: Module,
    /// Whether it can keep a value of JavaScript in a table or global that it does not export.
    pub hides_references: bool,
    digest: [u8; 32],
}

thread_local! {
    pub static ENGINE: Engine = Engine::default();
    static MODULES: RefCell<Vec<Compiled>> = RefCell::default();
}

pub fn get(id: usize) -> Result<Compiled> {
    let found = MODULES.with_borrow(|all| all.get(id).cloned());
    found.ok_or(rquickjs::Error::Unknown)
}

pub fn compile<'js>(ctx: Ctx<'js>, bytes: Bytes<'js>) -> Result<Object<'js>> {
    let id = find_or_add(bytes.get()).map_err(|error| failure(&ctx, "CompileError", error))?;
    let module = get(id)?.module;

    let imports = module.imports().map(|it| {
        let (kind, signature) = describe(it.ty());
        List((it.module(), it.name(), kind, signature))
    });
    let exports = (module.exports()).map(|it| List((it.name(), describe(it.ty()).0)));

    let object = Object::new(ctx)?;
    object.set("id", id)?;
    object.set("imports", Vec::from_iter(imports))?;
    object.set("exports", Vec::from_iter(exports))?;
    Ok(object)
}

pub fn validate(bytes: Bytes<'_>) -> bool {
    ENGINE.with(|engine| Module::validate(engine, bytes.get()).is_ok())
}

pub fn sections(id: usize, name: String) -> Result<Vec<Owned>> {
    let module = get(id)?.module;
    let named = module.custom_sections().filter(|it| it.name() == name);
    Ok(named.map(|it| Owned(it.data().to_vec())).collect())
}

/// Returns the kind, and the letters of its types.
pub fn describe(item: &ExternType) -> (&'static str, String) {
    match item {
        ExternType::Func(it) => ("function", values::signature(it)),
        ExternType::Global(it) => ("global", values::letter(it.content()).into()),
        ExternType::Memory(_) => ("memory", String::new()),
        ExternType::Table(it) => ("table", values::letter(it.element().into()).into()),
    }
}

/// Some packages compile their module for each use.
fn find_or_add(bytes: &[u8]) -> std::result::Result<usize, wasmi::Error> {
    let digest = Sha256::digest(bytes).into();
    MODULES.with_borrow_mut(|all| {
        if let Some(id) = all.iter().position(|it| it.digest == digest) {
            return Ok(id);
        }

        all.push(Compiled {
            module: ENGINE.with(|engine| Module::new(engine, bytes))?,
            hides_references: hides_references(bytes).unwrap_or(true),
            digest,
        });
        Ok(all.len() - 1)
    })
}

fn hides_references(bytes: &[u8]) -> wasmparser::Result<bool> {
    let (mut tables, mut globals) = (Vec::new(), Vec::new());
    for payload in Parser::new(0).parse_all(bytes) {
        match payload? {
            Payload::ImportSection(section) => {
                for import in section {
                    match import?.ty {
                        TypeRef::Table(_) => tables.push(false),
                        TypeRef::Global(_) => globals.push(false),
                        _ => {}
                    }
                }
            }
            Payload::TableSection(section) => {
                for table in section {
                    tables.push(table?.ty.element_type.is_extern_ref());
                }
            }
            Payload::GlobalSection(section) => {
                for global in section {
                    globals.push(global?.ty.content_type == ValType::EXTERNREF);
                }
            }

            Payload::ExportSection(section) => {
                for export in section {
                    let export = export?;
                    let is_hidden = match export.kind {
                        ExternalKind::Table => tables.get_mut(export.index as usize),
                        ExternalKind::Global => globals.get_mut(export.index as usize),
                        _ => None,
                    };
                    is_hidden.into_iter().for_each(|it| *it = false);
                }
            }
            _ => {}
        }
    }
    Ok(tables.contains(&true) || globals.contains(&true))
}
