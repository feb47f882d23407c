// The structures and constants of CPython 3.14 with 32-bit addresses. See `Python.h`.
#pragma once

typedef ssize_t Py_ssize_t;
typedef struct PyTypeObject PyTypeObject;
typedef struct PyThreadState PyThreadState;
typedef struct { Py_ssize_t ob_refcnt; PyTypeObject *ob_type; } PyObject;
typedef struct { PyObject ob_base; Py_ssize_t ob_size; } PyVarObject;

// The calls through these must match the types of the functions exactly.
typedef PyObject *(*PyCFunction)(PyObject *, PyObject *), *(*binaryfunc)(PyObject *, PyObject *);
typedef PyObject *(*getter)(PyObject *, void *), *(*richcmpfunc)(PyObject *, PyObject *, int);
typedef PyObject *(*ssizeargfunc)(PyObject *, Py_ssize_t), *(*ssizessizeargfunc)(PyObject *, Py_ssize_t, Py_ssize_t);
typedef int (*setter)(PyObject *, PyObject *, void *), (*objobjargproc)(PyObject *, PyObject *, PyObject *);
typedef int (*ssizeobjargproc)(PyObject *, Py_ssize_t, PyObject *);
typedef int (*ssizessizeobjargproc)(PyObject *, Py_ssize_t, Py_ssize_t, PyObject *);
typedef Py_ssize_t (*lenfunc)(PyObject *);
typedef void (*destructor)(PyObject *);

typedef struct PyMethodDef { const char *ml_name; PyCFunction ml_meth; int ml_flags; const char *ml_doc; } PyMethodDef;
typedef struct PyGetSetDef { const char *name; getter get; setter set; const char *doc; void *closure; } PyGetSetDef;
typedef struct { lenfunc mp_length; binaryfunc mp_subscript; objobjargproc mp_ass_subscript; } PyMappingMethods;

typedef struct {
    lenfunc sq_length;
    binaryfunc sq_concat;
    ssizeargfunc sq_repeat, sq_item;
    void *was_sq_slice;
    ssizeobjargproc sq_ass_item;
    void *was_sq_ass_slice, *others[3];
} PySequenceMethods;

struct PyTypeObject {
    PyVarObject ob_base;
    const char *tp_name;
    Py_ssize_t tp_basicsize, tp_itemsize;
    destructor tp_dealloc;
    Py_ssize_t tp_vectorcall_offset;
    void *tp_getattr, *tp_setattr, *tp_as_async, *tp_repr, *tp_as_number;
    PySequenceMethods *tp_as_sequence;
    PyMappingMethods *tp_as_mapping;
    void *tp_hash, *tp_call, *tp_str, *tp_getattro, *tp_setattro, *tp_as_buffer;
    unsigned long tp_flags;
    const char *tp_doc;
    void *tp_traverse, *tp_clear;
    richcmpfunc tp_richcompare;
    Py_ssize_t tp_weaklistoffset;
    void *tp_iter, *tp_iternext;
    PyMethodDef *tp_methods;
    void *tp_members;
    PyGetSetDef *tp_getset;
    // More than the interpreter fills in.
    void *others[32];
};

typedef struct { int slot; void *value; } PyModuleDef_Slot;
typedef struct PyModuleDef {
    struct { PyObject ob_base; void *others[3]; } m_base;
    const char *m_name, *m_doc;
    Py_ssize_t m_size;
    PyMethodDef *m_methods;
    PyModuleDef_Slot *m_slots;
    void *others[3];
} PyModuleDef;

typedef struct {
    void *buf;
    PyObject *obj;
    Py_ssize_t len, itemsize;
    int readonly, ndim;
    char *format;
    Py_ssize_t *shape, *strides, *suboffsets;
    void *internal;
} Py_buffer;

// This count of references marks an object as static and immortal.
#define PyObject_HEAD_INIT(type) {7 << 28, type},
#define PyVarObject_HEAD_INIT(type, size) {PyObject_HEAD_INIT(type) size},
#define PyModuleDef_HEAD_INIT {PyObject_HEAD_INIT(NULL)}
#define PyObject_HEAD PyObject ob_base;

enum { METH_VARARGS = 1, METH_NOARGS = 4, Py_TPFLAGS_DEFAULT = 0, Py_EQ = 2, Py_NE = 3, Py_mod_exec = 2 };
enum { PyBUF_SIMPLE = 0, PyBUF_FORMAT = 4, PyBUF_CONTIG_RO = 8 };

#define HAVE_PROTOTYPES 1
#define STDC_HEADERS 1
#define PY_LONG_LONG long long
#define PY_SSIZE_T_MAX INT32_MAX
#define SIZEOF_SHORT 2
#define SIZEOF_INT 4
#define SIZEOF_LONG 4
#define SIZEOF_LONG_LONG 8
#define SIZEOF_VOID_P 4
