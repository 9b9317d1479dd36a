// A cluster member that runs beside the host program's threads.

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "tern/capi/boundary.hpp"
#include "tern/capi/foreign_service.hpp"
#include "tern/capi/handles.hpp"
#include "tern/node/hosted_member.hpp"
#include "tern/node/runtime/self_restart.hpp"
#include "tern/platform/agent_runner.hpp"

namespace tern::capi {
namespace {

/// The whole life of the member is one duty cycle of this agent.
class Member final : public HandleObject, private Agent {
  public:
    static constexpr HandleType kType{.name = "member", .is_shared = true};

    Member(const tern_service* service, std::int32_t argc, const char* const* argv,
           std::optional<platform::posix::OwnProgram> program = std::nullopt)
        : table_(checked_service(service)), program_(std::move(program)) {
        if (argc < 1) refuse_argument("argc", "must be at least 1, for the program's name");
        for (const char* word : std::span(&required(argv, "argv"), static_cast<std::size_t>(argc)))
            arguments_.emplace_back(&required(word, "a word of argv"));
        runner_.start();
    }
    ~Member() override { stop(); }

    void stop() { stop_.request_stop(); }

    std::int32_t wait(std::int64_t timeout_ns, std::int32_t& exit_code) {
        check_may_close();
        if (!has_result_.wait(timeout_ns)) return TERN_AGAIN;
        if (!ended_.is_raised()) {
            exit_code = 1;
            set_last_error(blocked_stop_);
            return TERN_ERROR_TIMEOUT;
        }
        if (program_ && restart_note_ && !stop_.is_requested()) {
            // The host gets one more turn, in which it passes on a signal that it has handled.
            platform::posix::OwnProgram::release_stop_signals();
            if (!is_exec_announced_.exchange(true) && timeout_ns >= 0) return TERN_AGAIN;
            exit_code = 1;
            node::exec_or_log_failure(*program_, *restart_note_);
        }
        exit_code = end_.exit_code;
        if (exit_code == 0) return TERN_OK;
        set_last_error(end_.failure);
        if (!callback_failure_.empty()) return TERN_ERROR_CALLBACK;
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
        has_result_.raise();
        throw AgentTermination("the member has ended", true);
    }
    [[nodiscard]] std::string_view role_name() const override { return "tern-member"; }

    void run() {
        std::vector<const char*> argv;
        argv.reserve(arguments_.size());
        for (const std::string& word : arguments_) argv.push_back(word.c_str());
        const auto on_blocked_stop = [this](const std::string& failure) {
            if (has_result_.is_raised()) return;
            blocked_stop_ = failure;
            has_result_.raise();
        };
        std::function<void(const std::string&)> exec;
        if (program_) {
            exec = [this, &program = *program_](const std::string& note) {
                node::refuse_changed_program(program);
                restart_note_ = note;
            };
        }
        end_ = node::run_hosted_member([this] { return make_service(); },
                                       static_cast<int>(argv.size()), argv.data(), stop_,
                                       on_blocked_stop, exec);
        if (!callback_failure_.empty()) end_ = {1, callback_failure_};
    }

    /// Only the container keeps the service, so that it is destroyed on its own thread.
    std::shared_ptr<ForeignService> make_service() {
        std::shared_ptr<ForeignService> service(new ForeignService(table_, this),
                                                [this](ForeignService* ended) {
                                                    callback_failure_ = ended->failure();
                                                    delete ended;
                                                });
        service->create_and_configure();
        return service;
    }

    ServiceTable table_;
    std::optional<platform::posix::OwnProgram> program_;  // if the member owns the process
    std::atomic<bool> is_exec_announced_ = false;
    std::vector<std::string> arguments_;
    platform::StopFlag stop_;
    platform::StopFlag has_result_;  // The member has ended, or `blocked_stop_` says why it cannot.
    std::string blocked_stop_;
    platform::StopFlag ended_;
    // These three are read only once ended_ is raised.
    std::optional<std::string> restart_note_;
    node::MemberEnd end_;
    std::string callback_failure_;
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

std::int32_t tern_member_start_main(const tern_service* service, std::int32_t argc,
                                    const char* const* argv, const char* const* scripts,
                                    tern_member* member) {
    return guarded([&] {
        std::vector<std::string> files;
        for (; scripts != nullptr && *scripts != nullptr; ++scripts) files.emplace_back(*scripts);
        open_handle<Member>(required(member, "member"), service, argc, argv,
                            tern::node::find_own_program(std::move(files)));
    });
}

std::int32_t tern_member_wait(tern_member member, std::int64_t timeout_ns,
                              std::int32_t* exit_code) {
    return guarded(
        [&] { return InUse<Member>(member)->wait(timeout_ns, required(exit_code, "exit_code")); });
}

std::int32_t tern_member_stop(tern_member member) {
    return guarded([&] { InUse<Member>(member)->stop(); });
}
