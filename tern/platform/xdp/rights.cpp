#include "tern/platform/xdp/rights.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <system_error>
#include <vector>

namespace tern::platform::xdp {
namespace {

struct Capability {
    int number;
    std::string_view name;
};
constexpr std::array<Capability, 5> kSetupCapabilities{{{CAP_NET_ADMIN, "CAP_NET_ADMIN"},
                                                        {CAP_NET_RAW, "CAP_NET_RAW"},
                                                        {CAP_BPF, "CAP_BPF"},
                                                        {CAP_PERFMON, "CAP_PERFMON"},
                                                        {CAP_IPC_LOCK, "CAP_IPC_LOCK"}}};

using CapabilitySets = std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3>;

/// `call` is SYS_capget or SYS_capset, for the calling thread.
bool exchange_capabilities(long call, CapabilitySets& sets) noexcept {
    __user_cap_header_struct thread{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
    return ::syscall(call, &thread, sets.data()) == 0;
}

std::vector<std::string_view> missing_capabilities() {
    CapabilitySets sets{};
    exchange_capabilities(SYS_capget, sets);
    std::vector<std::string_view> missing;
    for (const auto& [number, name] : kSetupCapabilities) {
        const auto& word = sets.at(static_cast<std::size_t>(CAP_TO_INDEX(number)));
        if ((word.effective & 1U << number % 32) == 0) missing.push_back(name);
    }
    return missing;
}

}  // namespace

void give_up_rights() noexcept {
    CapabilitySets sets{};
    if (!exchange_capabilities(SYS_capget, sets)) return;
    for (const auto& [number, name] : kSetupCapabilities) {
        ::prctl(PR_CAPBSET_DROP, number, 0, 0, 0);  // root's programs would get it back
        auto& word = sets.at(static_cast<std::size_t>(CAP_TO_INDEX(number)));
        const std::uint32_t others = ~(1U << number % 32);
        word.effective &= others;
        word.permitted &= others;
        word.inheritable &= others;
    }
    exchange_capabilities(SYS_capset, sets);
}

std::unexpected<std::string> setup_failure(std::string_view what, int error) {
    std::string text = fmt::format("{}: {}", what, std::generic_category().message(error));
    if (error == EPERM || error == EACCES) {
        const auto missing = missing_capabilities();
        if (!missing.empty())
            text += fmt::format("; grant the process {}", fmt::join(missing, ", "));
    }
    return std::unexpected(text);
}

}  // namespace tern::platform::xdp
