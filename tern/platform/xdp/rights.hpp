#pragma once
// The capabilities that setting up AF_XDP takes, and that using it does not: CAP_NET_ADMIN,
// CAP_NET_RAW, CAP_BPF, CAP_PERFMON (without which older kernels reject the filter's bounds checks)
// and CAP_IPC_LOCK (unless RLIMIT_MEMLOCK covers the packet memory).

#include <expected>
#include <string>
#include <string_view>

namespace tern::platform::xdp {

/// The calling thread, and all that it starts from now on, do without them. Programs that they run,
/// too.
void give_up_rights() noexcept;

/// Describes a failed step of the setup by its errno. If permission was denied, it also names the
/// capabilities that the calling thread lacks.
[[nodiscard]] std::unexpected<std::string> setup_failure(std::string_view what, int error);

}  // namespace tern::platform::xdp
