// What Pillow needs of the C interface of CPython 3.14, whose headers are not on PyPI.
//
// Where CPython has a macro that looks into an object, this calls a function. A missing declaration fails the
// compilation, and a wrong type fails the link.
#pragma once

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "python_types.h"
#include "whole_writes.h"

// Pillow has a header with newer functions for older versions of Python. This skips it.
#define PYTHONCAPI_COMPAT

#pragma GCC visibility push(default)
extern PyObject _Py_NoneStruct, _Py_NotImplementedStruct, _Py_TrueStruct, _Py_FalseStruct;
extern PyTypeObject PyFloat_Type, PySlice_Type, PyUnicode_Type;
extern PyObject *PyExc_BufferError, *PyExc_DeprecationWarning, *PyExc_IndexError, *PyExc_MemoryError, *PyExc_OSError,
    *PyExc_OverflowError, *PyExc_RuntimeError, *PyExc_SystemError, *PyExc_TypeError, *PyExc_UserWarning,
    *PyExc_ValueError;

void Py_IncRef(PyObject *), Py_DecRef(PyObject *), PyObject_Free(void *), PyBuffer_Release(Py_buffer *);
PyObject *_PyObject_New(PyTypeObject *), *Py_BuildValue(const char *, ...), *PyObject_Str(PyObject *);
PyObject *PyObject_CallFunction(PyObject *, const char *, ...);
PyObject *PyObject_CallMethod(PyObject *, const char *, const char *, ...);
int PyArg_ParseTuple(PyObject *, const char *, ...), PyType_Ready(PyTypeObject *);
int PyType_IsSubtype(PyTypeObject *, PyTypeObject *), PyObject_IsTrue(PyObject *);
int PyObject_CheckBuffer(PyObject *), PyObject_GetBuffer(PyObject *, Py_buffer *, int);
int PyOS_snprintf(char *, size_t, const char *, ...), PyObject_Print(PyObject *, FILE *, int);
void PyObject_GC_UnTrack(void *);

PyObject *PyErr_Format(PyObject *, const char *, ...), *PyErr_NoMemory(void), *PyErr_Occurred(void);
PyObject *PyErr_SetFromErrno(PyObject *);
void PyErr_Clear(void), PyErr_SetString(PyObject *, const char *), PyErr_BadInternalCall(void);
int PyErr_ExceptionMatches(PyObject *), PyErr_WarnEx(PyObject *, const char *, Py_ssize_t);

PyObject *PyBool_FromLong(long), *PyLong_FromLong(long), *PyLong_FromSsize_t(Py_ssize_t), *PyFloat_FromDouble(double);
long PyLong_AsLong(PyObject *);
long long PyLong_AsLongLong(PyObject *);
double PyFloat_AsDouble(PyObject *), PyLong_AsDouble(PyObject *);
Py_ssize_t PyLong_AsSsize_t(PyObject *), PyNumber_AsSsize_t(PyObject *, PyObject *);
int PyNumber_Check(PyObject *), PyIndex_Check(PyObject *);

PyObject *PyBytes_FromStringAndSize(const char *, Py_ssize_t), *PyUnicode_FromString(const char *);
PyObject *PyUnicode_AsLatin1String(PyObject *);
char *PyBytes_AsString(PyObject *);
int PyBytes_AsStringAndSize(PyObject *, char **, Py_ssize_t *), _PyBytes_Resize(PyObject **, Py_ssize_t);

PyObject *PyList_New(Py_ssize_t), *PyList_GetItem(PyObject *, Py_ssize_t), *PyList_GetItemRef(PyObject *, Py_ssize_t);
PyObject *PyTuple_New(Py_ssize_t), *PyTuple_GetItem(PyObject *, Py_ssize_t);
PyObject *PySequence_Fast(PyObject *, const char *), *PySequence_GetItem(PyObject *, Py_ssize_t);
PyObject *PyDict_New(void), *PyDict_GetItem(PyObject *, PyObject *);
int PyList_Append(PyObject *, PyObject *), PyList_SetItem(PyObject *, Py_ssize_t, PyObject *);
int PyTuple_SetItem(PyObject *, Py_ssize_t, PyObject *), PySequence_Check(PyObject *);
int PyDict_GetItemRef(PyObject *, PyObject *, PyObject **), PyDict_SetItemString(PyObject *, const char *, PyObject *);
int PySlice_Unpack(PyObject *, Py_ssize_t *, Py_ssize_t *, Py_ssize_t *);
int PySlice_GetIndicesEx(PyObject *, Py_ssize_t, Py_ssize_t *, Py_ssize_t *, Py_ssize_t *, Py_ssize_t *);
Py_ssize_t PySlice_AdjustIndices(Py_ssize_t, Py_ssize_t *, Py_ssize_t *, Py_ssize_t);
Py_ssize_t PyBytes_Size(PyObject *), PyList_Size(PyObject *), PyTuple_Size(PyObject *);
Py_ssize_t PyObject_Length(PyObject *), PySequence_Length(PyObject *), PySequence_Size(PyObject *);

PyObject *PyCapsule_New(void *, const char *, destructor);
void *PyCapsule_GetContext(PyObject *), *PyCapsule_GetPointer(PyObject *, const char *);
int PyCapsule_IsValid(PyObject *, const char *), PyCapsule_SetContext(PyObject *, void *);

PyObject *PyModuleDef_Init(PyModuleDef *), *PyModule_Create2(PyModuleDef *, int), *PyModule_GetDict(PyObject *);
int PyModule_AddIntConstant(PyObject *, const char *, long), PyModule_AddObject(PyObject *, const char *, PyObject *);
int PyModule_AddObjectRef(PyObject *, const char *, PyObject *);

PyThreadState *PyEval_SaveThread(void);
void PyEval_RestoreThread(PyThreadState *);
#pragma GCC visibility pop

#define PyMODINIT_FUNC __attribute__((visibility("default"))) PyObject *
#define PyModule_Create(definition) PyModule_Create2(definition, 1013)
#define PyObject_New(structure, type) ((structure *)_PyObject_New(type))
#define PyObject_Del PyObject_Free

#define Py_None (&_Py_NoneStruct)
#define Py_True (&_Py_TrueStruct)
#define Py_False (&_Py_FalseStruct)
#define Py_RETURN_NONE return Py_None
#define Py_RETURN_NOTIMPLEMENTED return &_Py_NotImplementedStruct

#define Py_TYPE(object) (((PyObject *)(object))->ob_type)
#define Py_INCREF(object) Py_IncRef((PyObject *)(object))
#define Py_DECREF(object) Py_DecRef((PyObject *)(object))
#define Py_XINCREF Py_INCREF
#define Py_XDECREF Py_DECREF
static inline PyObject *Py_NewRef(void *object) { return Py_INCREF(object), object; }

#define HAS_TYPE_FLAG(object, bit) ((int)(Py_TYPE(object)->tp_flags >> (bit) & 1))
#define PyLong_Check(object) HAS_TYPE_FLAG(object, 24)
#define PyList_Check(object) HAS_TYPE_FLAG(object, 25)
#define PyTuple_Check(object) HAS_TYPE_FLAG(object, 26)
#define PyBytes_Check(object) HAS_TYPE_FLAG(object, 27)
#define PyDict_Check(object) HAS_TYPE_FLAG(object, 29)
#define PyFloat_Check(object) PyType_IsSubtype(Py_TYPE(object), &PyFloat_Type)
#define PySlice_Check(object) (Py_TYPE(object) == &PySlice_Type)
#define PyUnicode_CheckExact(object) (Py_TYPE(object) == &PyUnicode_Type)

#define PyBytes_AS_STRING PyBytes_AsString
#define PyBytes_GET_SIZE PyBytes_Size
#define PyFloat_AS_DOUBLE PyFloat_AsDouble
#define PyList_GET_ITEM PyList_GetItem
#define PyList_GET_SIZE PyList_Size
#define PyLong_AS_LONG PyLong_AsLong
#define PySequence_Fast_GET_ITEM(object, index) (PyList_Check(object) ? PyList_GetItem : PyTuple_GetItem)(object, index)
#define PySequence_Fast_GET_SIZE(object) (((PyVarObject *)(object))->ob_size)
#define PySequence_ITEM PySequence_GetItem
#define PyTuple_GET_ITEM PyTuple_GetItem
#define PyTuple_GET_SIZE PyTuple_Size
#define PyTuple_SET_ITEM PyTuple_SetItem

// There are no other threads.
#define Py_BEGIN_ALLOW_THREADS {
#define Py_END_ALLOW_THREADS }
#define Py_BEGIN_CRITICAL_SECTION(object) {
#define Py_END_CRITICAL_SECTION() }
#define Py_BEGIN_CRITICAL_SECTION2(first, second) {
#define Py_END_CRITICAL_SECTION2() }

// Python 3.15 has this writer. Here it is the object that it becomes.
typedef PyObject PyBytesWriter;
#define PyBytesWriter_Create(size) PyBytes_FromStringAndSize(NULL, size)
#define PyBytesWriter_Discard Py_DECREF
#define PyBytesWriter_Finish(writer) (writer)
#define PyBytesWriter_GetData(writer) ((void *)PyBytes_AsString(writer))
static inline PyObject *PyBytesWriter_FinishWithSize(PyBytesWriter *writer, Py_ssize_t size) {
    return _PyBytes_Resize(&writer, size) < 0 ? NULL : writer;
}
