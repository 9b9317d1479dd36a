#include "tern/tools/console/status_route.hpp"

#include <memory>
#include <mutex>
#include <utility>

#include "tern/base/agent.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/tools/console/status_document.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools::console {
namespace {

class StatusRoute final : public Agent {
  public:
    StatusRoute(observe::HttpServer::Handler others, Sampling sampling,
                const platform::Platform& platform)
        : others_(std::move(others)),
          status_([this](const observe::HttpRequest& request) { return others_(request); }),
          platform_(platform) {
        if (sampling == Sampling::on_request) return;
        runner_ = std::make_unique<platform::AgentRunner>(
            *this, platform::make_idle_strategy("sleep-ms", "50ms"),
            [](const std::exception& error) { warn("{}", one_line(error.what())); });
    }

    void start() {
        if (runner_) runner_->start();
    }

    observe::HttpAnswer answer(const observe::HttpRequest& request) {
        const std::scoped_lock lock(mutex_);
        if (request.path != "/api/v1/status") return others_(request);
        return {200, "application/json", sample_.empty() ? make() : sample_};
    }

    int do_work() override {
        if (platform_.clock.nano_time() < next_sample_ns_) return 0;
        next_sample_ns_ = platform_.clock.nano_time() + kNanosPerSecond;
        try {
            const std::scoped_lock lock(mutex_);
            sample_.clear();
            sample_ = make();
        } catch (const Error&) {  // This leaves a gap in the history. A request reports the error.
        }
        return 0;
    }
    [[nodiscard]] std::string_view role_name() const override { return "console-status"; }

  private:
    std::string make() { return to_line(status_.make(platform_.clock.epoch_ms())) + "\n"; }

    std::mutex mutex_;  // guards others_, status_ and sample_
    observe::HttpServer::Handler others_;
    StatusDocument status_;
    std::string sample_;  // the latest document that the thread has made, if it succeeded
    platform::Platform platform_;
    std::int64_t next_sample_ns_ = INT64_MIN;
    std::unique_ptr<platform::AgentRunner> runner_;  // last, so that its thread stops first
};

}  // namespace

observe::HttpServer::Handler with_status(observe::HttpServer::Handler others, Sampling sampling,
                                         const platform::Platform& platform) {
    const auto route = std::make_shared<StatusRoute>(std::move(others), sampling, platform);
    route->start();
    return [route](const observe::HttpRequest& request) { return route->answer(request); };
}

}  // namespace tern::tools::console
