#pragma once
// The steps of closing a module that wait for the archive or the services (CON-15). The module
// decides their order. They are the only code of the module that blocks.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <functional>
#include <memory>

#include "tern/cluster/consensus/module_core.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::cluster {

class CloseSteps {
  public:
    explicit CloseSteps(ModuleCore& core) : core_(core) {}

    /// All the steps that follow share one timeout, which starts now.
    void start_timeout() { deadline_ns_ = core_.now_ns() + core_.ctx.close_timeout_ns; }
    /// Reports a failure instead of throwing it, so that the later steps still run.
    void attempt(const char* what, const std::function<void()>& step);

    void stop_log_recording();
    void await_services(client::Subscription& control);
    void close_archive();
    /// One duty cycle of a module that only waits for other parts of the node to close.
    int keep_alive();

  private:
    void idle();
    void await(const char* what, const std::function<bool()>& is_done);

    ModuleCore& core_;
    std::int64_t deadline_ns_ = 0;
    std::unique_ptr<platform::IdleStrategy> close_idle_ = platform::make_idle_strategy("yield");
};

}  // namespace tern::cluster
