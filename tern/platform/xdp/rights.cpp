#include "tern/platform/xdp/rights.hpp"

#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdint>

namespace tern::platform::xdp {

void give_up_rights() noexcept {
    __user_cap_header_struct thread{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
    std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> rights{};
    if (::syscall(SYS_capget, &thread, rights.data()) != 0) return;
    for (const int right : {CAP_NET_ADMIN, CAP_NET_RAW, CAP_BPF}) {
        ::prctl(PR_CAPBSET_DROP, right, 0, 0, 0);  // root's programs would get it back
        auto& word = rights.at(static_cast<std::size_t>(CAP_TO_INDEX(right)));
        const std::uint32_t others = ~CAP_TO_MASK(right);
        word.effective &= others;
        word.permitted &= others;
        word.inheritable &= others;
    }
    ::syscall(SYS_capset, &thread, rights.data());
}

}  // namespace tern::platform::xdp
