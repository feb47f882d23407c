//! The few parts of Python's stable interface for C that the module needs, and an allocator over it.
use core::alloc::{GlobalAlloc, Layout};
use core::ffi::{CStr, c_char, c_int, c_void};
use core::ptr::{dangling, null, null_mut};
use core::slice;

pub type Object = *mut c_void;
type Function = extern "C" fn(module: Object, arguments: Object) -> Object;

/// The result of a function that has set an exception.
pub const RAISED: Object = null_mut();
const METH_VARARGS: c_int = 1;
/// What `malloc` guarantees.
const ALIGNMENT_BYTES: usize = 16;
/// More than `malloc` needs for itself in a few allocations.
const OVERHEAD_BYTES: usize = 4096;

unsafe extern "C" {
    pub fn PyArg_ParseTuple(arguments: Object, format: *const c_char, ...) -> c_int;
    pub fn PyModuleDef_Init(definition: *mut Module) -> Object;
    fn PyBytes_AsString(bytes: Object) -> *mut u8;
    fn PyBytes_FromStringAndSize(content: *const u8, length: usize) -> Object;
    fn PyMem_RawFree(memory: *mut u8);
    safe fn PyMem_RawMalloc(size: usize) -> *mut u8;
    #[link_name = "PyErr_NoMemory"]
    pub safe fn memory_error() -> Object;
    safe fn Py_GetConstant(number: u32) -> Object;
}

/// `PyMethodDef`
#[repr(C)]
pub struct Method {
    name: *const c_char,
    function: Option<Function>,
    flags: c_int,
    doc: *const c_char,
}

/// `PyModuleDef`
#[repr(C)]
pub struct Module {
    base: [usize; 5],
    name: *const c_char,
    doc: *const c_char,
    size: isize,
    methods: *const Method,
    hooks: [usize; 4],
}

/// What the format `y#` gives.
pub struct Bytes {
    pub start: *const u8,
    pub length: usize,
}

impl Method {
    pub const END: Method = Method {
        name: null(),
        function: None,
        flags: 0,
        doc: null(),
    };

    pub const fn new(name: &'static CStr, function: Function) -> Method {
        Method {
            name: name.as_ptr(),
            function: Some(function),
            flags: METH_VARARGS,
            doc: null(),
        }
    }
}

impl Module {
    pub const fn new(name: &'static CStr, methods: *const Method) -> Module {
        Module {
            base: [0; 5],
            name: name.as_ptr(),
            doc: null(),
            size: 0,
            methods,
            hooks: [0; 4],
        }
    }
}

impl Bytes {
    pub const EMPTY: Bytes = Bytes {
        start: dangling(),
        length: 0,
    };

    /// # Safety
    /// The object must outlive the result.
    pub unsafe fn get<'a>(&self) -> &'a [u8] {
        // SAFETY: an object of the type `bytes` does not change.
        unsafe { slice::from_raw_parts(self.start, self.length) }
    }
}

pub fn none() -> Object {
    Py_GetConstant(0)
}

/// Returns new `bytes` with the content that `fill` writes.
pub fn bytes(length: usize, fill: impl FnOnce(&mut [u8])) -> Object {
    // SAFETY: the new object has this length, and nothing else refers to it.
    unsafe {
        let object = PyBytes_FromStringAndSize(null(), length);
        if object != RAISED {
            let start = PyBytes_AsString(object);
            start.write_bytes(0, length);
            fill(slice::from_raw_parts_mut(start, length));
        }
        object
    }
}

/// A failed allocation in Rust stops the instance, so a function tries a large one first.
pub fn has_memory(size: usize) -> bool {
    let memory = PyMem_RawMalloc(size.saturating_add(OVERHEAD_BYTES));
    // SAFETY: it comes from the same allocator, which accepts null.
    unsafe { PyMem_RawFree(memory) };
    !memory.is_null()
}

struct Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

// SAFETY: these functions are `malloc` and `free`.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        match layout.align() {
            ..=ALIGNMENT_BYTES => PyMem_RawMalloc(layout.size()),
            _ => null_mut(),
        }
    }

    unsafe fn dealloc(&self, memory: *mut u8, _: Layout) {
        // SAFETY: it comes from `alloc`.
        unsafe { PyMem_RawFree(memory) }
    }
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo) -> ! {
    core::arch::wasm32::unreachable()
}
