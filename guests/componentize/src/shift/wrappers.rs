//! Writes the functions that a shifted program gets: a wrapper for each function of WASI, and an
//! allocator for the adapter. Pure.
//!
//! These functions work with real addresses, and keep their data in the scratch page.

use wasm_encoder::{BlockType, Function, InstructionSink, MemArg, ValType};

use super::layout::Import;
use super::{PAGE_BYTES, SHIFT_BYTES};

/// The address of the last page that the allocator has returned.
const LAST_PAGE_AT: i32 = 0;
/// The results of `args_sizes_get` and `environ_sizes_get`.
const STRING_COUNT_AT: i32 = 4;
const STRING_BYTES_AT: i32 = 8;
/// The translated list of buffers. Each entry has a pointer and a length.
const BUFFERS_AT: i32 = 16;
const BUFFER_ENTRY_BYTES: i32 = 8;
/// The `IOV_MAX` of Linux. Further buffers are not used, which is a short read or write.
const BUFFERS_MAX: i32 = 1024;
const POINTER_BYTES: i32 = 4;

/// Returns a letter for each parameter of a function of WASI preview 1: `p` for a pointer, `b` for a
/// list of buffers, which its length follows, and `-` for a number.
pub fn parameters(name: &str) -> Option<&'static str> {
    Some(match name {
        "sched_yield" => "",
        "fd_close" | "fd_datasync" | "fd_sync" | "proc_exit" | "proc_raise" => "-",
        "fd_fdstat_set_flags" | "fd_filestat_set_size" | "fd_renumber" | "sock_shutdown" => "--",
        "fd_allocate" | "fd_fdstat_set_rights" => "---",
        "fd_advise" | "fd_filestat_set_times" => "----",

        "args_get" | "args_sizes_get" | "environ_get" | "environ_sizes_get" => "pp",
        "clock_res_get" | "fd_fdstat_get" | "fd_filestat_get" | "fd_prestat_get" | "fd_tell" => {
            "-p"
        }
        "clock_time_get" | "sock_accept" => "--p",
        "fd_prestat_dir_name" => "-p-",
        "fd_readdir" => "-p--p",
        "fd_seek" => "---p",
        "poll_oneoff" => "pp-p",
        "random_get" => "p-",

        "fd_read" | "fd_write" => "-b-p",
        "fd_pread" | "fd_pwrite" | "sock_send" => "-b--p",
        "sock_recv" => "-b--pp",

        "path_create_directory" | "path_remove_directory" | "path_unlink_file" => "-p-",
        "path_filestat_get" => "--p-p",
        "path_filestat_set_times" => "--p----",
        "path_link" => "--p--p-",
        "path_open" => "--p-----p",
        "path_readlink" => "-p-p-p",
        "path_rename" => "-p--p-",
        "path_symlink" => "p--p-",
        _ => return None,
    })
}

/// Returns a function with the type of the import `index`, which calls it with real addresses.
pub fn wrapper(index: u32, import: &Import) -> Function {
    let mut function = Function::new([(1, ValType::I32)]);
    let mut code = function.instructions();
    let position = import.parameters.len() as u32;

    for (parameter, kind) in (0..).zip(import.parameters.chars()) {
        match kind {
            'p' => code.local_get(parameter).i32_const(SHIFT_BYTES).i32_add(),
            'b' => copy_buffers(&mut code, parameter, position).i32_const(BUFFERS_AT),
            _ => code.local_get(parameter),
        };
    }
    code.call(index);

    if let Some(counter) = import.counter {
        translate_strings(&mut code, counter, position);
    }
    code.end();
    function
}

/// Copies the list of buffers in the local `list` to the scratch page, with real addresses.
fn copy_buffers<'a, 'b>(
    code: &'a mut InstructionSink<'b>,
    list: u32,
    position: u32,
) -> &'a mut InstructionSink<'b> {
    let length = list + 1;
    code.local_get(length).i32_const(BUFFERS_MAX);
    code.local_get(length).i32_const(BUFFERS_MAX).i32_lt_u();
    code.select().local_tee(length);

    for_each_entry(code, position, BUFFER_ENTRY_BYTES, |code| {
        for (field, shift) in [(0, SHIFT_BYTES), (POINTER_BYTES, 0)] {
            code.local_get(position);
            code.local_get(list).local_get(position).i32_add();
            code.i32_load(at(SHIFT_BYTES + field));
            code.i32_const(shift).i32_add();
            code.i32_store(at(BUFFERS_AT + field));
        }
    });
    code
}

/// Turns the pointers that WASI has written to the list in the first parameter into addresses of the
/// program. The import `counter` returns their number.
fn translate_strings(code: &mut InstructionSink<'_>, counter: u32, position: u32) {
    code.i32_const(STRING_COUNT_AT).i32_const(STRING_BYTES_AT);
    code.call(counter).drop();
    code.i32_const(0).i32_load(at(STRING_COUNT_AT));

    for_each_entry(code, position, POINTER_BYTES, |code| {
        code.local_get(0).local_get(position).i32_add();
        code.local_get(0).local_get(position).i32_add();
        code.i32_load(at(SHIFT_BYTES));
        code.i32_const(SHIFT_BYTES).i32_sub();
        code.i32_store(at(SHIFT_BYTES));
    });
}

/// Takes the length of a list from the stack, and repeats `body` with the offset of each entry in
/// the local `position`.
fn for_each_entry(
    code: &mut InstructionSink<'_>,
    position: u32,
    entry_bytes: i32,
    body: impl FnOnce(&mut InstructionSink<'_>),
) {
    code.i32_const(entry_bytes).i32_mul().local_set(position);
    code.loop_(BlockType::Empty);
    code.local_get(position).if_(BlockType::Empty);
    code.local_get(position).i32_const(entry_bytes).i32_sub();
    code.local_set(position);
    body(code);
    code.br(1).end().end();
}

/// Returns a `cabi_realloc` that hands out the pages after the scratch page, one for each call. The
/// adapter asks for one as its stack and one as its state. Anything else traps.
pub fn allocator() -> Function {
    let (old_address, size, page) = (0, 3, 4);
    let mut function = Function::new([(1, ValType::I32)]);
    let mut code = function.instructions();

    code.i32_const(0).i32_load(at(LAST_PAGE_AT));
    code.i32_const(PAGE_BYTES).i32_add().local_tee(page);

    code.i32_const(SHIFT_BYTES).i32_ge_u();
    code.local_get(size).i32_const(PAGE_BYTES).i32_gt_u();
    code.i32_or().local_get(old_address).i32_or();
    code.if_(BlockType::Empty).unreachable().end();

    code.i32_const(0).local_get(page);
    code.i32_store(at(LAST_PAGE_AT));
    code.local_get(page).end();
    function
}

fn at(offset: i32) -> MemArg {
    MemArg {
        offset: offset.cast_unsigned().into(),
        align: 2,
        memory_index: 0,
    }
}
