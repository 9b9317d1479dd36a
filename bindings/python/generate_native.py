"""Writes the C source of the module tern_cluster._native: generate_native.py HEADER OUTPUT."""

import pathlib
import re
import sys

import cffi

# The functions that the library calls back. _callbacks.py and simulation.py define them.
CALLBACKS = """
extern "Python" {
    int32_t py_create(void*, void**);
    int32_t py_configure(void*, tern_service*);
    void py_destroy(void*);
    int32_t py_on_message(void*, tern_context, int64_t, const char*, size_t);
    int32_t py_save(void*, tern_context, int32_t);
    int32_t py_load(void*, tern_context, const char*, size_t);
    int32_t py_on_timer(void*, tern_context, int64_t);
    int32_t py_on_session_open(void*, tern_context, int64_t);
    int32_t py_on_session_close(void*, tern_context, int64_t, int32_t);
    int32_t py_on_new_term(void*, tern_context, int64_t, int32_t);
    int32_t py_on_version_change(void*, tern_context, int32_t);
    int32_t py_on_role_change(void*, tern_context, int32_t);
    int32_t py_on_query(void*, tern_context, const char*, size_t, const char*, size_t);
    int32_t py_on_handler(void*, tern_context, int32_t, const char*, size_t);
    int32_t py_command(void*, tern_context, int32_t, int64_t);
    int32_t py_query(void*, tern_context, int32_t, int64_t);
    void py_trace(void*, const char*, size_t);
}
"""


def declarations(header: str) -> str:
    """Removes the preprocessor directives, which cffi does not parse."""
    header = re.sub(r"(?ms)^#ifdef __cplusplus$.*?^#endif$", "", header)
    return re.sub(r"(?m)^#.*$", "", header)


if __name__ == "__main__":
    builder = cffi.FFI()
    builder.cdef(declarations(pathlib.Path(sys.argv[1]).read_text()) + CALLBACKS)
    builder.set_source("tern_cluster._native", '#include "tern/capi/tern.h"')
    builder.emit_c_code(sys.argv[2])
