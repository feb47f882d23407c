//! A prepared statement, as an object with functions. It is finalized when they are freed, or its connection closes.
use std::cell::Cell as Variable;
use std::rc::Rc;

use libsqlite3_sys as ffi;
use rquickjs::{Array, Ctx, Function, Object, Result};

use super::cells::{self, Cell, Integers};
use super::connection::Connection;
use super::{check_stack, text};
use crate::values::{Functions, method, throw};

type Raw = *mut ffi::sqlite3_stmt;

struct Statement {
    connection: Rc<Connection>,
    raw: Raw,
    is_running: Variable<bool>,
}

pub fn object<'js>(ctx: &Ctx<'js>, connection: Rc<Connection>, raw: Raw) -> Result<Object<'js>> {
    connection.statements.borrow_mut().insert(raw);
    let it = Rc::new(Statement {
        connection,
        raw,
        is_running: Variable::new(false),
    });

    let object = Functions(Object::new(ctx.clone())?);
    unsafe {
        let positions = 1..=ffi::sqlite3_bind_parameter_count(raw);
        let names = positions.map(|at| text(ffi::sqlite3_bind_parameter_name(raw, at)));
        object.0.set("parameters", Vec::from_iter(names))?;
        object
            .0
            .set("isReadOnly", ffi::sqlite3_stmt_readonly(raw) != 0)?;
        object
            .0
            .set("returnsRows", ffi::sqlite3_column_count(raw) > 0)?;
    }

    method!(object, "bind", it.bind(values: Vec<Cell>));
    method!(object, "step", it.step(integers: Integers, dispatcher: Function<'js>));
    method!(object, "reset", it.reset());
    method!(object, "names", it.names());
    method!(object, "origins", it.origins());
    method!(object, "expanded", it.expanded());
    Ok(object.0)
}

impl Statement {
    fn raw(&self, ctx: &Ctx<'_>) -> Result<Raw> {
        self.connection.raw(ctx)?;
        if self.is_running.get() {
            return Err(throw(ctx, "ERR_INVALID_STATE", "statement is running"));
        }
        Ok(self.raw)
    }

    /// Resets the statement first.
    fn bind(&self, ctx: &Ctx<'_>, values: Vec<Cell>) -> Result<()> {
        let raw = self.raw(ctx)?;
        self.connection.run(None, || unsafe {
            ffi::sqlite3_reset(raw);
            ffi::sqlite3_clear_bindings(raw);
        });

        for (at, value) in (1..).zip(values) {
            self.connection.check(ctx, unsafe { value.bind(raw, at) })?;
        }
        Ok(())
    }

    /// Returns the next row. At the end and after an error, the statement is reset, which releases its lock.
    fn step<'js>(
        &self,
        ctx: &Ctx<'js>,
        integers: Integers,
        dispatcher: Function<'js>,
    ) -> Result<Option<Array<'js>>> {
        let raw = self.raw(ctx)?;
        self.is_running.set(true);
        let result = self.connection.run(Some(&dispatcher), || unsafe {
            check_stack(ctx)?;
            match ffi::sqlite3_step(raw) {
                ffi::SQLITE_ROW => row(ctx, raw, integers).map(Some),
                code => self.connection.check(ctx, code).map(|()| None),
            }
        });
        self.is_running.set(false);

        if !matches!(result, Ok(Some(_))) {
            self.connection
                .run(None, || unsafe { ffi::sqlite3_reset(raw) });
        }
        result
    }

    /// A statement with RETURNING commits here, which can fail.
    fn reset(&self, ctx: &Ctx<'_>) -> Result<()> {
        let raw = self.raw(ctx)?;
        let code = self
            .connection
            .run(None, || unsafe { ffi::sqlite3_reset(raw) });
        self.connection.check(ctx, code)
    }

    fn names(&self, ctx: &Ctx<'_>) -> Result<Vec<Option<String>>> {
        let raw = self.raw(ctx)?;
        let columns = 0..unsafe { ffi::sqlite3_column_count(raw) };
        Ok(Vec::from_iter(columns.map(|at| unsafe {
            text(ffi::sqlite3_column_name(raw, at))
        })))
    }

    fn origins(&self, ctx: &Ctx<'_>) -> Result<Vec<Vec<Option<String>>>> {
        let raw = self.raw(ctx)?;
        let getters = [
            ffi::sqlite3_column_origin_name,
            ffi::sqlite3_column_table_name,
            ffi::sqlite3_column_database_name,
            ffi::sqlite3_column_decltype,
        ];
        let columns = 0..unsafe { ffi::sqlite3_column_count(raw) };
        Ok(Vec::from_iter(columns.map(|at| {
            Vec::from(getters.map(|get| unsafe { text(get(raw, at)) }))
        })))
    }

    fn expanded(&self, ctx: &Ctx<'_>) -> Result<Option<String>> {
        unsafe {
            let raw = ffi::sqlite3_expanded_sql(self.raw(ctx)?);
            let sql = text(raw);
            ffi::sqlite3_free(raw.cast());
            Ok(sql)
        }
    }
}

impl Drop for Statement {
    fn drop(&mut self) {
        if self.connection.statements.borrow_mut().remove(&self.raw) {
            self.connection
                .run(None, || unsafe { ffi::sqlite3_finalize(self.raw) });
        }
    }
}

unsafe fn row<'js>(ctx: &Ctx<'js>, raw: Raw, integers: Integers) -> Result<Array<'js>> {
    let row = Array::new(ctx.clone())?;
    for at in 0..unsafe { ffi::sqlite3_column_count(raw) } {
        let value = unsafe { cells::to_js(ctx, ffi::sqlite3_column_value(raw, at), integers) }?;
        row.set(at as usize, value)?;
    }
    Ok(row)
}
