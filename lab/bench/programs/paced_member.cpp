// An echo member and its client, as a user of libtern.so writes them, for `./dev bench paced`.
//
//   paced_member member FLAG...               the flags of any member
//   paced_member client MEMBERS RATE SECONDS
//   paced_member timer MEMBERS                schedules a timer that is due in years

#include <climits>
#include <cstdint>
#include <stdexcept>
#include <string_view>

#include "lab/bench/programs/paced_load.hpp"
#include "tern/capi/tern.h"

namespace paced {
namespace {

constexpr std::string_view kCommand = "a command of thirty-two bytes...";
constexpr std::string_view kTimerCommand = "timer";
constexpr int kWarmUpCalls = 20;

void require(std::int32_t status) {
    if (status < 0) throw std::runtime_error(tern_last_error());
}

int run_echo_member(int argc, const char* const* argv) {
    tern_service service{};
    service.size = sizeof service;
    service.exactly_once = 1;
    service.create = [](void*, void**) -> std::int32_t { return TERN_OK; };
    service.save = [](void*, tern_context, std::int32_t) -> std::int32_t { return TERN_OK; };
    service.load = [](void*, tern_context, const char*, std::size_t) -> std::int32_t {
        return TERN_OK;
    };
    service.on_message = [](void*, tern_context context, std::int64_t session, const char* message,
                            std::size_t length) {
        if (std::string_view(message, length) == kTimerCommand) {
            const auto status = tern_schedule_timer(context, 1, INT64_MAX / 2);
            if (status != TERN_OK) return status;
        }
        return tern_answer(context, session, message, length);
    };
    tern_member member{};
    require(tern_member_start(&service, argc, argv, &member));
    std::int32_t exit_code = 1;
    tern_member_wait(member, -1, &exit_code);
    return exit_code;
}

class TernClient {
  public:
    explicit TernClient(const char* members) {
        tern_client_options options{};
        options.size = sizeof options;
        options.endpoints = members;
        options.exactly_once = 1;
        require(tern_client_open(&options, &client_));
    }
    TernClient(const TernClient&) = delete;
    TernClient& operator=(const TernClient&) = delete;
    ~TernClient() { tern_close(client_); }

    void call(std::string_view command) {
        require(tern_client_call(client_, command.data(), command.size(), &event_));
        require_reply();
    }
    [[nodiscard]] bool begin() const {
        std::uint64_t id = 0;
        const auto status =
            tern_client_begin_call(client_, kCommand.data(), kCommand.size(), 0, &id);
        require(status);
        return status == TERN_OK;
    }
    int poll(std::chrono::nanoseconds timeout) {
        const auto status = tern_client_poll(client_, timeout.count(), &event_);
        require(status);
        if (status != TERN_OK || event_.kind != TERN_EVENT_RESULT) return 0;
        require_reply();
        return 1;
    }

  private:
    void require_reply() const {
        if (event_.status != TERN_CALL_OK) throw std::runtime_error("a call failed");
    }

    tern_client client_{};
    tern_event event_{};
};

}  // namespace
}  // namespace paced

int main(int argc, char** argv) try {
    const std::string_view role = argc > 2 ? argv[1] : "";
    if (role == "member") return paced::run_echo_member(argc - 1, argv + 1);
    if (role != "timer" && (role != "client" || argc != 5)) return 2;
    paced::TernClient client(argv[2]);
    if (role == "timer") {
        client.call(paced::kTimerCommand);
        return 0;
    }
    for (int i = 0; i < paced::kWarmUpCalls; ++i) client.call(paced::kCommand);
    paced::measure(client, std::stod(argv[3]), std::stod(argv[4]));
    return 0;
} catch (const std::exception& error) {
    std::fprintf(stderr, "paced_member: %s\n", error.what());
    return 1;
}
