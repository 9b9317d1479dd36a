// The module tern_cluster._sql, which converts the arguments and the rows of a statement. In
// Python, that would take longer than SQLite needs for the statement.

#define Py_LIMITED_API 0x030B0000  // NOLINT(readability-identifier-naming)
#include <Python.h>

#include "tern/capi/tern.h"

/// Adds the bytes that `value` points to to the list `kept`. Returns -1 with an exception.
static int encode_bytes(PyObject* argument, tern_sql_value* value, PyObject* kept) {
    const int is_text = PyUnicode_Check(argument);
    if (!is_text && !PyBytes_Check(argument) && !PyByteArray_Check(argument) &&
        !PyMemoryView_Check(argument)) {
        PyObject* const name = PyType_GetName(Py_TYPE(argument));
        if (name == NULL) return -1;
        PyErr_Format(PyExc_TypeError,
                     "an SQL argument must be None, int, float, str or bytes, not %U", name);
        Py_DECREF(name);
        return -1;
    }
    PyObject* const bytes = is_text
                                ? PyUnicode_AsEncodedString(argument, "utf-8", "surrogateescape")
                                : PyBytes_FromObject(argument);
    if (bytes == NULL) return -1;
    value->type = is_text ? TERN_SQL_TEXT : TERN_SQL_BLOB;
    value->bytes = (tern_bytes){PyBytes_AsString(bytes), (size_t)PyBytes_Size(bytes)};
    const int status = PyList_Append(kept, bytes);
    Py_DECREF(bytes);
    return status;
}

static int encode(PyObject* argument, tern_sql_value* value, PyObject* kept) {
    if (PyLong_Check(argument)) {
        value->type = TERN_SQL_INTEGER;
        value->integer = PyLong_AsLongLong(argument);
        return value->integer == -1 && PyErr_Occurred() != NULL ? -1 : 0;
    }
    if (argument == Py_None) {
        value->type = TERN_SQL_NULL;
        return 0;
    }
    if (!PyFloat_Check(argument)) return encode_bytes(argument, value, kept);
    value->type = TERN_SQL_REAL;
    value->real = PyFloat_AsDouble(argument);
    return 0;
}

static PyObject* decode(const tern_sql_value* value) {
    const Py_ssize_t length = (Py_ssize_t)value->bytes.length;
    switch (value->type) {
        case TERN_SQL_INTEGER:
            return PyLong_FromLongLong(value->integer);
        case TERN_SQL_REAL:
            return PyFloat_FromDouble(value->real);
        case TERN_SQL_TEXT:
            return PyUnicode_DecodeUTF8(value->bytes.data, length, "surrogateescape");
        case TERN_SQL_BLOB:
            return PyBytes_FromStringAndSize(value->bytes.data, length);
        default:
            Py_RETURN_NONE;
    }
}

static int append_row(PyObject* rows, const tern_sql_value* values, size_t count) {
    PyObject* const row = PyTuple_New((Py_ssize_t)count);
    if (row == NULL) return -1;
    int status = 0;
    for (size_t i = 0; i < count && status == 0; ++i) {
        PyObject* const cell = decode(&values[i]);
        status = cell == NULL ? -1 : PyTuple_SetItem(row, (Py_ssize_t)i, cell);
    }
    if (status == 0) status = PyList_Append(rows, row);
    Py_DECREF(row);
    return status;
}

static int set_columns(PyObject* rows, const tern_sql_result* result) {
    PyObject* const columns = PyTuple_New((Py_ssize_t)result->column_count);
    if (columns == NULL) return -1;
    int status = 0;
    for (size_t i = 0; i < result->column_count && status == 0; ++i) {
        const tern_sql_value text = {.type = TERN_SQL_TEXT, .bytes = result->columns[i]};
        PyObject* const name = decode(&text);
        status = name == NULL ? -1 : PyTuple_SetItem(columns, (Py_ssize_t)i, name);
    }
    if (status == 0) status = PyObject_SetAttrString(rows, "columns", columns);
    Py_DECREF(columns);
    return status;
}

static PyObject* run(tern_context context, PyObject* sql, const tern_sql_value* values,
                     size_t count, PyObject* rows) {
    Py_ssize_t length = 0;
    const char* const text = PyUnicode_AsUTF8AndSize(sql, &length);
    if (text == NULL) return NULL;
    tern_sql_result result = {0};
    PyThreadState* const thread = PyEval_SaveThread();
    const int32_t status = tern_execute(context, text, (size_t)length, values, count, &result);
    PyEval_RestoreThread(thread);
    if (status != TERN_OK) return Py_BuildValue("ii", status, result.error_code);
    if (result.row_count > 0 && set_columns(rows, &result) != 0) return NULL;
    for (size_t row = 0; row < result.row_count; ++row) {
        if (append_row(rows, result.values + (row * result.column_count), result.column_count) != 0)
            return NULL;
    }
    return PyLong_FromLongLong(result.changes);
}

/// _sql.pyi describes it.
static PyObject* execute(PyObject* module, PyObject* const* given, Py_ssize_t given_count) {
    (void)module;
    if (given_count != 4 || !PyUnicode_Check(given[1]) || !PyTuple_Check(given[2]))
        return PyErr_Format(PyExc_TypeError, "an SQL statement must be a str");
    const tern_context context = PyLong_AsUnsignedLongLong(given[0]);
    if (PyErr_Occurred() != NULL) return NULL;
    const size_t count = (size_t)PyTuple_Size(given[2]);
    tern_sql_value* const values = PyMem_Calloc(count, sizeof *values);
    if (values == NULL) return PyErr_NoMemory();
    PyObject* const kept = PyList_New(0);
    int status = kept == NULL ? -1 : 0;
    for (size_t i = 0; i < count && status == 0; ++i)
        status = encode(PyTuple_GetItem(given[2], (Py_ssize_t)i), &values[i], kept);
    PyObject* const result = status == 0 ? run(context, given[1], values, count, given[3]) : NULL;
    Py_XDECREF(kept);
    PyMem_Free(values);
    return result;
}

PyMODINIT_FUNC PyInit__sql(void) {  // NOLINT(*-identifier*, cert-dcl*): Python prescribes it.
    static PyMethodDef methods[] = {
        {"execute", (PyCFunction)(void (*)(void))execute, METH_FASTCALL, NULL}, {0}};
    static PyModuleDef module = {PyModuleDef_HEAD_INIT, .m_name = "tern_cluster._sql",
                                 .m_methods = methods};
    return PyModuleDef_Init(&module);
}
