//! A connection to a database, as an object with functions. It closes when its last function or statement is freed.
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ffi::{CString, c_int};
use std::ptr;
use std::rc::Rc;

use libsqlite3_sys as ffi;
use rquickjs::convert::List;
use rquickjs::{Ctx, Error, Function, Object, Result, String as Text, Value};

use super::cells::{self, Integers};
use super::{check_stack, functions, statement, text};
use crate::text::append_utf8;
use crate::values::{Bytes, Functions, Owned, method, new_error, throw};

/// The options of `sqlite3_db_config` that scripts can set. Each takes an integer and a pointer.
const SWITCHES: [c_int; 4] = [
    ffi::SQLITE_DBCONFIG_ENABLE_FKEY,
    ffi::SQLITE_DBCONFIG_DEFENSIVE,
    ffi::SQLITE_DBCONFIG_DQS_DDL,
    ffi::SQLITE_DBCONFIG_DQS_DML,
];

pub struct Connection {
    /// Null after closing.
    raw: Cell<*mut ffi::sqlite3>,
    pub statements: RefCell<BTreeSet<*mut ffi::sqlite3_stmt>>,
    /// The number of calls that are running SQL.
    depth: Cell<u32>,
}

pub fn open<'js>(ctx: Ctx<'js>, path: String, flags: c_int) -> Result<Object<'js>> {
    let it = Rc::new(Connection::open(&ctx, path, flags)?);
    let object = Functions(Object::new(ctx)?);

    method!(object, "close", it.close());
    method!(object, "configure", it.configure(switch: c_int, is_on: bool));
    method!(object, "execute", it.execute(sql: Text<'js>, dispatcher: Function<'js>));
    method!(object, "prepare", it.prepare(sql: Text<'js>));
    method!(object, "isInTransaction", it.is_in_transaction());
    method!(object, "changes", it.changes(integers: Integers));
    method!(object, "location", it.location(schema: String));
    method!(object, "define", it.define(name: String, kind: String, id: c_int, count: c_int, flags: c_int));
    method!(object, "serialize", it.serialize(schema: String));
    method!(object, "deserialize", it.deserialize(bytes: Bytes<'js>));
    method!(object, "backUp", it.back_up(schema: String, path: String, target: String));
    Ok(object.0)
}

impl Connection {
    fn open(ctx: &Ctx<'_>, path: String, flags: c_int) -> Result<Self> {
        let access =
            ffi::SQLITE_OPEN_READONLY | ffi::SQLITE_OPEN_READWRITE | ffi::SQLITE_OPEN_CREATE;
        let flags = flags & access | ffi::SQLITE_OPEN_EXRESCODE;
        let (path, mut raw) = (CString::new(path)?, ptr::null_mut());
        let code = unsafe { ffi::sqlite3_open_v2(path.as_ptr(), &mut raw, flags, ptr::null()) };

        let connection = Self {
            raw: Cell::new(raw),
            statements: RefCell::default(),
            depth: Cell::new(0),
        };
        connection.check(ctx, code).map(|()| connection)
    }

    pub fn raw(&self, ctx: &Ctx<'_>) -> Result<*mut ffi::sqlite3> {
        let raw = Some(self.raw.get()).filter(|raw| !raw.is_null());
        raw.ok_or_else(|| throw(ctx, "ERR_INVALID_STATE", "database is not open"))
    }

    /// Makes a call that can run functions of scripts.
    pub fn run<T>(&self, dispatcher: Option<&Function<'_>>, call: impl FnOnce() -> T) -> T {
        self.depth.update(|depth| depth + 1);
        let result = functions::with_dispatcher(dispatcher, call);
        self.depth.update(|depth| depth - 1);
        result
    }

    /// Throws an error as `node:sqlite` does, unless the code means success.
    pub fn check(&self, ctx: &Ctx<'_>, code: c_int) -> Result<()> {
        if matches!(code, ffi::SQLITE_OK | ffi::SQLITE_ROW | ffi::SQLITE_DONE) {
            return Ok(());
        }

        let raw = self.raw.get();
        let general = unsafe { text(ffi::sqlite3_errstr(code)) }.unwrap_or_default();
        let is_described = unsafe { ffi::sqlite3_extended_errcode(raw) } == code;
        let message = unsafe { text(ffi::sqlite3_errmsg(raw)) }.filter(|_| is_described);

        let error = new_error(
            ctx,
            "ERR_SQLITE_ERROR",
            message.as_ref().unwrap_or(&general),
        )?;
        error.set("errcode", code)?;
        error.set("errstr", general)?;
        Err(ctx.throw(error.into_value()))
    }

    fn idle(&self, ctx: &Ctx<'_>) -> Result<*mut ffi::sqlite3> {
        match self.depth.get() {
            0 => self.raw(ctx),
            _ => Err(throw(
                ctx,
                "ERR_INVALID_STATE",
                "database is running a query",
            )),
        }
    }

    fn close(&self, ctx: &Ctx<'_>) -> Result<()> {
        self.idle(ctx).map(|_| self.release())
    }

    fn release(&self) {
        self.run(None, || unsafe {
            for statement in self.statements.take() {
                ffi::sqlite3_finalize(statement);
            }
            ffi::sqlite3_close(self.raw.replace(ptr::null_mut()));
        });
    }

    fn configure(&self, ctx: &Ctx<'_>, switch: c_int, is_on: bool) -> Result<()> {
        if !SWITCHES.contains(&switch) {
            return self.check(ctx, ffi::SQLITE_MISUSE);
        }
        let (value, no_result) = (c_int::from(is_on), ptr::null_mut::<c_int>());
        let code = unsafe { ffi::sqlite3_db_config(self.raw(ctx)?, switch, value, no_result) };
        self.check(ctx, code)
    }

    fn execute(&self, ctx: &Ctx<'_>, sql: Text<'_>, dispatcher: Function<'_>) -> Result<()> {
        check_stack(ctx)?;
        let (sql, raw) = (terminated(&sql)?, self.raw(ctx)?);
        let code = self.run(Some(&dispatcher), || unsafe {
            ffi::sqlite3_exec(
                raw,
                sql.as_ptr().cast(),
                None,
                ptr::null_mut(),
                ptr::null_mut(),
            )
        });
        self.check(ctx, code)
    }

    /// Returns the first statement, if there is one, and the rest of the text.
    fn prepare<'js>(
        self: &Rc<Self>,
        ctx: &Ctx<'js>,
        sql: Text<'js>,
    ) -> Result<List<(Option<Object<'js>>, Option<String>)>> {
        check_stack(ctx)?;
        let (sql, raw) = (terminated(&sql)?, self.raw(ctx)?);
        let (mut first, mut rest) = (ptr::null_mut(), ptr::null());
        let code = self.run(None, || unsafe {
            ffi::sqlite3_prepare_v2(raw, sql.as_ptr().cast(), -1, &mut first, &mut rest)
        });
        self.check(ctx, code)?;

        let first = (!first.is_null()).then(|| statement::object(ctx, self.clone(), first));
        Ok(List((first.transpose()?, unsafe { text(rest) })))
    }

    fn is_in_transaction(&self, ctx: &Ctx<'_>) -> Result<bool> {
        Ok(unsafe { ffi::sqlite3_get_autocommit(self.raw(ctx)?) } == 0)
    }

    fn changes<'js>(&self, ctx: &Ctx<'js>, integers: Integers) -> Result<Vec<Value<'js>>> {
        let raw = self.raw(ctx)?;
        let getters = [
            ffi::sqlite3_changes64,
            ffi::sqlite3_total_changes64,
            ffi::sqlite3_last_insert_rowid,
        ];
        let values = getters.map(|get| cells::integer(ctx, unsafe { get(raw) }, integers));
        values.into_iter().collect()
    }

    fn location(&self, ctx: &Ctx<'_>, schema: String) -> Result<Option<String>> {
        let schema = CString::new(schema)?;
        Ok(unsafe { text(ffi::sqlite3_db_filename(self.raw(ctx)?, schema.as_ptr())) })
    }

    fn define(
        &self,
        ctx: &Ctx<'_>,
        name: String,
        kind: String,
        id: c_int,
        count: c_int,
        flags: c_int,
    ) -> Result<()> {
        let (raw, name) = (self.raw(ctx)?, CString::new(name)?);
        self.check(ctx, unsafe {
            functions::define(raw, &name, &kind, [id, count, flags])
        })
    }

    fn serialize(&self, ctx: &Ctx<'_>, schema: String) -> Result<Owned> {
        let (schema, mut length) = (CString::new(schema)?, 0);
        unsafe {
            let start = ffi::sqlite3_serialize(self.idle(ctx)?, schema.as_ptr(), &mut length, 0);
            if start.is_null() {
                let code = match ffi::sqlite3_extended_errcode(self.raw.get()) {
                    _ if length == 0 => ffi::SQLITE_OK,
                    ffi::SQLITE_OK if length > 0 => ffi::SQLITE_NOMEM,
                    ffi::SQLITE_OK => ffi::SQLITE_ERROR,
                    code => code,
                };
                return self.check(ctx, code).map(|()| Owned(Vec::new()));
            }

            let bytes = std::slice::from_raw_parts(start, length as usize).to_vec();
            ffi::sqlite3_free(start.cast());
            Ok(Owned(bytes))
        }
    }

    fn deserialize(&self, ctx: &Ctx<'_>, bytes: Bytes<'_>) -> Result<()> {
        let (raw, bytes) = (self.idle(ctx)?, bytes.get());
        let copy = unsafe { ffi::sqlite3_malloc64(bytes.len().max(1) as u64) }.cast::<u8>();
        if copy.is_null() {
            return Err(Error::Allocation);
        }

        let (main, length) = (c"main".as_ptr(), bytes.len() as i64);
        let flags = ffi::SQLITE_DESERIALIZE_FREEONCLOSE | ffi::SQLITE_DESERIALIZE_RESIZEABLE;
        self.check(ctx, unsafe {
            copy.copy_from(bytes.as_ptr(), bytes.len());
            ffi::sqlite3_deserialize(raw, main, copy, length, length, flags)
        })
    }

    /// Copies a database to a file, and returns the number of its pages.
    fn back_up(
        &self,
        ctx: &Ctx<'_>,
        schema: String,
        path: String,
        target: String,
    ) -> Result<c_int> {
        let (source, schema, target) = (
            self.idle(ctx)?,
            CString::new(schema)?,
            CString::new(target)?,
        );
        let copy = Self::open(
            ctx,
            path,
            ffi::SQLITE_OPEN_READWRITE | ffi::SQLITE_OPEN_CREATE,
        )?;
        let raw = copy.raw(ctx)?;
        unsafe {
            let backup = ffi::sqlite3_backup_init(raw, target.as_ptr(), source, schema.as_ptr());
            if backup.is_null() {
                return copy
                    .check(ctx, ffi::sqlite3_extended_errcode(raw))
                    .map(|()| 0);
            }

            let code = ffi::sqlite3_backup_step(backup, -1);
            let pages = ffi::sqlite3_backup_pagecount(backup);
            ffi::sqlite3_backup_finish(backup);
            copy.check(ctx, code).map(|()| pages)
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.release();
    }
}

fn terminated(sql: &Text<'_>) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    append_utf8(sql, &mut bytes)?;
    bytes.push(0);
    Ok(bytes)
}
