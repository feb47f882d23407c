//! A connection of SQLite, with its cache of prepared statements and its restrictions for clients.
//!
//! This uses the C interface, because rusqlite panics if the name of a column is not UTF-8, and an
//! imported file can have such a name.
#![expect(unsafe_code, reason = "calls SQLite")]

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::ptr::{null, null_mut};
use std::rc::Rc;
use std::time::Duration;

use libsqlite3_sys as ffi;

use crate::error::{Error, Result};
use crate::keyword::{Keyword, skip_blank};
use crate::limits::{
    CACHED_SQL_BYTES_MAX, CACHED_STATEMENTS_MAX, INSTRUCTIONS_PER_CHECK, PATTERN_BYTES_MAX,
    WAL_BYTES_KEPT,
};
use crate::platform;
use crate::policy::{self, Verdict};
use crate::regexp::regexp;
use crate::statement::{Prepared, Statement};
use crate::vfs::{self, Vfs};

pub struct Connection {
    raw: *mut ffi::sqlite3,
    /// SQLite has its address.
    hooks: Rc<Hooks>,
    cache: RefCell<HashMap<Box<str>, Rc<Prepared>>>,
    /// Whether a client may have left something behind that the next one would see.
    has_state: Cell<bool>,
    /// It must outlive the connection.
    _vfs: Rc<Vfs>,
}

/// What the callbacks of SQLite need.
#[derive(Default)]
struct Hooks {
    deadline: Cell<Duration>,
    is_vacuum: Cell<bool>,
    /// Why the authorizer has denied the last statement.
    refusal: Cell<Option<String>>,
    /// The rows that earlier streams have changed.
    earlier_changes: Cell<i64>,
}

/// Limits the memory of all connections together. Caches give way at half of it.
pub fn limit_memory(bytes: i64) {
    // SAFETY: These functions have no preconditions.
    unsafe {
        ffi::sqlite3_hard_heap_limit64(bytes);
        ffi::sqlite3_soft_heap_limit64(bytes / 2);
    }
}

impl Connection {
    pub fn open(vfs: &Rc<Vfs>, memory_bytes: i64) -> Result<Self> {
        let mut raw = null_mut();
        let flags = ffi::SQLITE_OPEN_READWRITE | ffi::SQLITE_OPEN_EXRESCODE;
        // SAFETY: Both names end with NUL. The handle is closed on drop, also after a failure.
        let result =
            unsafe { ffi::sqlite3_open_v2(vfs::MAIN.as_ptr(), &mut raw, flags, vfs.name()) };

        let connection = Self {
            raw,
            hooks: Rc::default(),
            cache: RefCell::default(),
            has_state: Cell::new(false),
            _vfs: Rc::clone(vfs),
        };
        connection.check(result)?;

        // A connection to a database that an import has replaced must not write when it closes.
        connection.enable(ffi::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE)?;
        connection.enable(ffi::SQLITE_DBCONFIG_DEFENSIVE)?;

        // `vfs::files` explains the first two.
        connection.run("PRAGMA synchronous = FULL")?;
        connection.run("PRAGMA checkpoint_fullfsync = ON")?;
        connection.run("PRAGMA journal_mode = WAL")?;
        connection.run(&format!("PRAGMA journal_size_limit = {WAL_BYTES_KEPT}"))?;
        connection.run(&format!("PRAGMA cache_size = -{}", memory_bytes / 3 / 1024))?;

        connection.restrict()?;
        connection.has_state.set(false);
        Ok(connection)
    }

    fn enable(&self, option: c_int) -> Result<()> {
        // SAFETY: These options take an integer and an optional pointer.
        self.check(unsafe { ffi::sqlite3_db_config(self.raw, option, 1, null_mut::<c_int>()) })
    }

    fn restrict(&self) -> Result<()> {
        let hooks = Rc::as_ptr(&self.hooks).cast_mut().cast();
        let flags = ffi::SQLITE_UTF8 | ffi::SQLITE_INNOCUOUS;
        type Function = unsafe extern "C" fn(*mut ffi::sqlite3_context, c_int, Arguments);

        // SAFETY: The hooks live until the connection is closed, and are only read through `&`.
        unsafe {
            ffi::sqlite3_limit(
                self.raw,
                ffi::SQLITE_LIMIT_LIKE_PATTERN_LENGTH,
                PATTERN_BYTES_MAX,
            );
            ffi::sqlite3_progress_handler(self.raw, INSTRUCTIONS_PER_CHECK, Some(is_late), hooks);
            for (name, count, flags, call) in [
                (c"changes", 0, flags, changes as Function),
                (c"total_changes", 0, flags, total),
                (c"regexp", 2, flags | ffi::SQLITE_DETERMINISTIC, regexp),
            ] {
                let (raw, name, call) = (self.raw, name.as_ptr(), Some(call));
                self.check(ffi::sqlite3_create_function_v2(
                    raw, name, count, flags, hooks, call, None, None, None,
                ))?;
            }
            self.check(ffi::sqlite3_set_authorizer(
                self.raw,
                Some(authorize),
                hooks,
            ))
        }
    }

    /// Prepares a text that must have exactly one statement.
    pub fn prepare(&self, sql: &str) -> Result<Statement<'_>> {
        if let Some(prepared) = self.cache.borrow().get(sql) {
            return Ok(Statement::new(self, Rc::clone(prepared)));
        }

        let statement = self.prepare_anew(sql)?;
        if statement.keyword().can_be_cached() && sql.len() <= CACHED_SQL_BYTES_MAX {
            let mut cache = self.cache.borrow_mut();
            if cache.len() >= CACHED_STATEMENTS_MAX {
                // The order of the map is random, so this removes a random one.
                cache.extract_if(|_, _| true).next();
            }
            cache.insert(sql.into(), statement.prepared());
        }
        Ok(statement)
    }

    /// Like [`Self::prepare`], without the cache.
    pub fn prepare_anew(&self, sql: &str) -> Result<Statement<'_>> {
        check_no_nul(sql)?;
        let Some((statement, rest)) = self.prepare_first(sql)? else {
            let message = "the SQL text has no statement";
            return Err(Error::new("SQL_NO_STATEMENT", message));
        };
        if !skip_blank(rest).is_empty() {
            let message = "the SQL text has more than one statement: use a batch or a sequence";
            return Err(Error::new("SQL_MANY_STATEMENTS", message));
        }

        Ok(statement)
    }

    /// Prepares the first statement of a text, if it has one. Also returns the rest of the text.
    ///
    /// A NUL ends the text. With one, SQLite need not copy the text.
    pub fn prepare_first<'s>(&self, sql: &'s str) -> Result<Option<(Statement<'_>, &'s str)>> {
        let sql = skip_blank(sql);
        if sql.is_empty() || sql.starts_with('\0') {
            return Ok(None);
        }

        // Some pragmas take effect when they are prepared.
        let keyword = Keyword::of(sql);
        self.has_state
            .update(|has| has || keyword.can_leave_state());
        self.allow(Duration::MAX, Keyword::Other);

        let (mut raw, mut tail) = (null_mut(), null());
        let (start, length) = (sql.as_ptr().cast(), c_int::try_from(sql.len()));
        let length = length.map_err(|_| Error::new("SQLITE_TOOBIG", "the SQL text is too long"))?;
        let flags = ffi::SQLITE_PREPARE_PERSISTENT;
        // SAFETY: The text has this length.
        let result =
            unsafe { ffi::sqlite3_prepare_v3(self.raw, start, length, flags, &mut raw, &mut tail) };
        if result != ffi::SQLITE_OK {
            return Err(self.prepare_error(result));
        }

        // SAFETY: The statement is new, and only the cache of this connection can outlive the guard.
        let prepared = unsafe { Prepared::new(raw, keyword) };
        let rest = sql.get(tail.addr().wrapping_sub(start.addr())..);
        let statement = prepared.map(|prepared| Statement::new(self, Rc::new(prepared)));
        Ok(statement.zip(rest))
    }

    /// Runs one of the server's own statements without a timeout.
    pub fn run(&self, sql: &str) -> Result<()> {
        let mut statement = self.prepare(sql)?;
        while statement.step(Duration::MAX)? {}
        Ok(())
    }

    /// Sets what the statement that runs next may do.
    pub fn allow(&self, deadline: Duration, keyword: Keyword) {
        self.hooks.deadline.set(deadline);
        self.hooks.is_vacuum.set(keyword == Keyword::Vacuum);
    }

    pub fn is_autocommit(&self) -> bool {
        // SAFETY: The connection is open. This holds for the following functions too.
        unsafe { ffi::sqlite3_get_autocommit(self.raw) != 0 }
    }

    pub fn has_write_lock(&self) -> bool {
        unsafe { ffi::sqlite3_txn_state(self.raw, c"main".as_ptr()) == ffi::SQLITE_TXN_WRITE }
    }

    pub fn changes(&self) -> i64 {
        unsafe { ffi::sqlite3_changes64(self.raw) }
    }

    pub fn last_insert_rowid(&self) -> i64 {
        unsafe { ffi::sqlite3_last_insert_rowid(self.raw) }
    }

    /// Makes the next step of the running statement fail and roll back.
    pub fn interrupt(&self) {
        unsafe { ffi::sqlite3_interrupt(self.raw) }
    }

    /// Rolls back, and hides what the last stream has done. Returns `None` if that is not possible.
    pub fn recycle(self) -> Option<Self> {
        if self.has_state.get() || (!self.is_autocommit() && self.run("ROLLBACK").is_err()) {
            return None;
        }
        self.enable(ffi::SQLITE_DBCONFIG_ENABLE_FKEY).ok()?;

        // SAFETY: The connection is open.
        unsafe {
            ffi::sqlite3_set_last_insert_rowid(self.raw, 0);
            let total = ffi::sqlite3_total_changes64(self.raw);
            self.hooks.earlier_changes.set(total);
        }
        Some(self)
    }

    pub fn check(&self, result: c_int) -> Result<()> {
        match result {
            ffi::SQLITE_OK => Ok(()),
            _ => Err(self.error(result)),
        }
    }

    /// The error of the last call, which has returned `result`.
    pub fn error(&self, result: c_int) -> Error {
        if let Some(refusal) = self.hooks.refusal.take() {
            return Error::new("SQLITE_AUTH", refusal);
        }

        // SAFETY: The message is copied before the next call. SQLite accepts a null handle here.
        let message = unsafe { text(ffi::sqlite3_errmsg(self.raw)) };
        Error::sqlite(result, message.unwrap_or_default().into_owned())
    }

    fn prepare_error(&self, result: c_int) -> Error {
        let mut error = self.error(result);
        if error.code != "SQLITE_UNKNOWN" {
            return error;
        }

        let of_parser = ["syntax error", "incomplete input", "unrecognized token"];
        if of_parser.iter().any(|words| error.message.contains(words)) {
            error.code = "SQL_PARSE_ERROR";
        // SAFETY: The connection is open.
        } else if unsafe { ffi::sqlite3_error_offset(self.raw) } >= 0 {
            error.code = "SQL_INPUT_ERROR";
        }
        error
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.cache.get_mut().clear();
        // SAFETY: All statements are finalized: the guards borrow the connection.
        unsafe { ffi::sqlite3_close(self.raw) };
    }
}

/// SQLite takes NUL for the end of the text, so it could run half a statement.
pub fn check_no_nul(sql: &str) -> Result<()> {
    if sql.contains('\0') {
        let message = "the SQL text has a NUL character: pass such values as arguments";
        return Err(Error::new("SQL_PARSE_ERROR", message));
    }
    Ok(())
}

/// # Safety
///
/// The pointer is null, or points to a string that ends with NUL and lives for `'a`.
pub unsafe fn text<'a>(pointer: *const c_char) -> Option<Cow<'a, str>> {
    (!pointer.is_null()).then(|| unsafe { CStr::from_ptr(pointer) }.to_string_lossy())
}

// SAFETY: SQLite calls the following functions with the pointer that `restrict` has given it.

unsafe extern "C" fn is_late(hooks: *mut c_void) -> c_int {
    let hooks = unsafe { &*hooks.cast::<Hooks>() };
    c_int::from(platform::now() > hooks.deadline.get())
}

unsafe extern "C" fn authorize(
    hooks: *mut c_void,
    action: c_int,
    first: *const c_char,
    second: *const c_char,
    _database: *const c_char,
    _trigger: *const c_char,
) -> c_int {
    if action != ffi::SQLITE_ATTACH && action != ffi::SQLITE_PRAGMA {
        return ffi::SQLITE_OK;
    }
    let (hooks, first, second) = unsafe { (&*hooks.cast::<Hooks>(), text(first), text(second)) };

    let refusal = match (action, first.as_deref(), second.as_deref()) {
        (ffi::SQLITE_PRAGMA, Some(name), Some(value)) => match policy::pragma(name, value) {
            Verdict::Allow => return ffi::SQLITE_OK,
            Verdict::Ignore => return ffi::SQLITE_IGNORE,
            Verdict::Deny => format!("clients cannot set PRAGMA {name}: remove this statement"),
        },
        (ffi::SQLITE_PRAGMA, ..) => return ffi::SQLITE_OK,
        // A plain VACUUM attaches a temporary database.
        (_, Some(""), _) if hooks.is_vacuum.get() => return ffi::SQLITE_OK,
        _ => "ATTACH and VACUUM INTO are not supported: export the database to get a copy".into(),
    };
    hooks.refusal.set(Some(refusal));
    ffi::SQLITE_DENY
}

type Arguments = *mut *mut ffi::sqlite3_value;

/// The SQL function `total_changes()`, without the changes of earlier streams.
unsafe extern "C" fn total(context: *mut ffi::sqlite3_context, _: c_int, _: Arguments) {
    unsafe { ffi::sqlite3_result_int64(context, own_changes(context)) }
}

/// The SQL function `changes()`, likewise.
unsafe extern "C" fn changes(context: *mut ffi::sqlite3_context, _: c_int, _: Arguments) {
    unsafe {
        let last = ffi::sqlite3_changes64(ffi::sqlite3_context_db_handle(context));
        ffi::sqlite3_result_int64(context, last.min(own_changes(context)));
    }
}

unsafe fn own_changes(context: *mut ffi::sqlite3_context) -> i64 {
    unsafe {
        let hooks = &*ffi::sqlite3_user_data(context).cast::<Hooks>();
        let total = ffi::sqlite3_total_changes64(ffi::sqlite3_context_db_handle(context));
        total - hooks.earlier_changes.get()
    }
}
