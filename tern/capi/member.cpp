// A cluster member that runs beside the host program's threads.

#include <string>
#include <vector>

#include "tern/capi/boundary.hpp"
#include "tern/capi/foreign_service.hpp"
#include "tern/capi/handles.hpp"
#include "tern/node/hosted_member.hpp"
#include "tern/platform/agent_runner.hpp"

namespace tern::capi {
namespace {

/// The whole life of the member is one duty cycle of this agent.
class Member final : public HandleObject, private Agent {
  public:
    static constexpr HandleType kType{.name = "member", .is_shared = true};

    Member(const tern_service* service, std::int32_t argc, const char* const* argv)
        : table_(checked_service(service)) {
        if (argc < 1) refuse_argument("argc", "must be at least 1, for the program's name");
        for (const char* word : std::span(&required(argv, "argv"), static_cast<std::size_t>(argc)))
            arguments_.emplace_back(&required(word, "a word of argv"));
        runner_.start();
    }
    ~Member() override { stop(); }

    void stop() { stop_.request_stop(); }

    std::int32_t wait(std::int64_t timeout_ns, std::int32_t& exit_code) {
        check_may_close();
        if (!ended_.wait(timeout_ns)) return TERN_AGAIN;
        exit_code = end_.exit_code;
        if (exit_code == 0) return TERN_OK;
        set_last_error(end_.failure);
        if (has_callback_failed_) return TERN_ERROR_CALLBACK;
        return exit_code == 2 ? TERN_ERROR_CONFIGURATION : TERN_ERROR_FAILED;
    }

    void check_may_close() const override {
        if (!is_inside_callback_of(this)) return;
        throw StatusError(TERN_ERROR_BUSY,
                          "a member's own callback cannot wait for it or close it, only stop it");
    }

    void close() override {
        stop();
        ended_.wait();
    }

  private:
    int do_work() override {
        if (guarded([&] { run(); }) != TERN_OK) end_ = {1, tern_last_error()};
        ended_.raise();
        throw AgentTermination("the member has ended", true);
    }
    [[nodiscard]] std::string_view role_name() const override { return "tern-member"; }

    void run() {
        std::vector<const char*> argv;
        argv.reserve(arguments_.size());
        for (const std::string& word : arguments_) argv.push_back(word.c_str());
        std::shared_ptr<ForeignService> service;
        end_ = node::run_hosted_member(
            [&] { return service = std::make_shared<ForeignService>(table_, this); },
            static_cast<int>(argv.size()), argv.data(), stop_);
        has_callback_failed_ = service && !service->failure().empty();
        if (has_callback_failed_) end_ = {1, service->failure()};
    }

    tern_service table_;
    std::vector<std::string> arguments_;
    node::StopFlag stop_;
    node::StopFlag ended_;
    // These two are read only once ended_ is raised.
    node::MemberEnd end_;
    bool has_callback_failed_ = false;
    // This is last, so that its thread is joined before the rest is destroyed.
    platform::AgentRunner runner_{*this, platform::make_idle_strategy("noop"),
                                  [](const std::exception&) {}};
};

}  // namespace
}  // namespace tern::capi

using namespace tern::capi;

std::int32_t tern_member_start(const tern_service* service, std::int32_t argc,
                               const char* const* argv, tern_member* member) {
    return guarded([&] { open_handle<Member>(required(member, "member"), service, argc, argv); });
}

std::int32_t tern_member_wait(tern_member member, std::int64_t timeout_ns,
                              std::int32_t* exit_code) {
    return guarded(
        [&] { return InUse<Member>(member)->wait(timeout_ns, required(exit_code, "exit_code")); });
}

std::int32_t tern_member_stop(tern_member member) {
    return guarded([&] { InUse<Member>(member)->stop(); });
}
