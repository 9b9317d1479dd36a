#pragma once
// The functions of libxdp and libbpf. A program that does not link them loads them when it first
// asks for kernel bypass, so that no other program depends on them.

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <xdp/libxdp.h>
#include <xdp/xsk.h>

#include "tern/platform/posix/shared_library.hpp"

// clang-format off
#define TERN_XDP_FUNCTIONS(X) \
    X(bpf_link_create) \
    X(bpf_map_create) \
    X(bpf_map_delete_elem) \
    X(bpf_map_update_elem) \
    X(bpf_prog_load) \
    X(libbpf_set_print) \
    X(libxdp_set_print) \
    X(xsk_socket__create) \
    X(xsk_socket__delete) \
    X(xsk_socket__fd) \
    X(xsk_umem__create) \
    X(xsk_umem__delete)
// clang-format on

// NOLINTBEGIN(bugprone-macro-parentheses, readability-redundant-declaration, *-reserved-identifier)
#define TERN_DECLARE_WEAK(name) extern "C" [[gnu::weak]] decltype(name) name;
TERN_XDP_FUNCTIONS(TERN_DECLARE_WEAK)

namespace tern::platform::xdp {

struct Libraries {
    bool are_complete = true;

    /// dlsym also searches libbpf, on which libxdp depends.
    template <typename Function>
    Function* find(Function* linked, const char* name) noexcept {
        Function* const found = linked != nullptr
                                    ? linked
                                    : posix::find_library_function<Function>("libxdp.so.1", name);
        are_complete = are_complete && found != nullptr;
        return found;
    }

#define TERN_FIND_FUNCTION(name) decltype(&::name) name = find(&::name, #name);
    TERN_XDP_FUNCTIONS(TERN_FIND_FUNCTION)
};
// NOLINTEND(bugprone-macro-parentheses, readability-redundant-declaration, *-reserved-identifier)

[[nodiscard]] inline const Libraries& libraries() noexcept {
    static const Libraries found;
    return found;
}

}  // namespace tern::platform::xdp
