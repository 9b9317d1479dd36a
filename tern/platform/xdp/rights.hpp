#pragma once
// The rights that it takes to open a network card's queues, and not to use them: CAP_NET_ADMIN,
// CAP_NET_RAW and CAP_BPF, or those of root.

namespace tern::platform::xdp {

/// The calling thread, and all that it starts from now on, do without them. Programs that they run,
/// too.
void give_up_rights() noexcept;

}  // namespace tern::platform::xdp
