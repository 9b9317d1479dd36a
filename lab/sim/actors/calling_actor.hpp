// A program with an ExactlyOnceClient, written as one function. The function runs again with a new
// client whenever it returns or its driver fails.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "tern/client/aeron.hpp"
#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/testing/sim/actor.hpp"
#include "tern/testing/sim/member_options.hpp"

namespace tern::sim {

class CallingActor final : public Actor {
  public:
    using Program = std::function<void(CallingActor& self, cluster::ExactlyOnceClient& client)>;
    static constexpr const char* kAeronDirectory = "/dev/shm/aeron-client";

    CallingActor(Run& run, virtual_world::Host& host, std::string name, std::string endpoints,
                 Program program, cluster::CallOptions options = {})
        : Actor(run, host, std::move(name)),
          endpoints_(std::move(endpoints)),
          program_(std::move(program)),
          options_(std::move(options)) {}
    ~CallingActor() override { kill(); }
    CallingActor(const CallingActor&) = delete;
    CallingActor& operator=(const CallingActor&) = delete;

    /// Lets the others run. Throws Error when the program has to end.
    void wait(int work) {
        idle(work);
        if (should_end() || aeron_->is_closed()) throw Error("stopped");
    }
    void poll_for(cluster::ExactlyOnceClient& client, std::int64_t longest_ns) {
        const auto end_ns = the_run().now_ns() + the_run().prng().between({0, longest_ns});
        while (the_run().now_ns() <= end_ns) wait(client.poll());
    }
    [[nodiscard]] client::Aeron& aeron() const { return *aeron_; }

    cluster::EgressListener listener;  ///< of each new client

  private:
    void live(platform::Platform platform) override {
        for (; !should_end(); idle(0)) {
            try {
                run_program(platform);
            } catch (const Error& error) {
                if (is_alive()) tell(error.what());
            }
        }
    }

    void run_program(platform::Platform platform) {
        client::Context own;
        own.aeron_directory = kAeronDirectory;
        own.use_conductor_invoker = true;
        own.driver_timeout_ns = 3 * kNanosPerSecond;
        own.await_idle = [this] { idle(0); };
        own.error_handler = [](const std::exception&) {};
        const auto aeron = client::Aeron::connect(std::move(own), platform);
        aeron_ = aeron.get();
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?term-length=64k";
        context.ingress_endpoints = endpoints_;
        context.listener = listener;
        context.egress_channel = "aeron:udp?term-length=64k|endpoint=" + ip_of(host()) + ":0";
        cluster::ExactlyOnceClient client(context, options_, *aeron, platform,
                                          [this](int work) { wait(work); });
        program_(*this, client);
    }

    std::string endpoints_;
    Program program_;
    cluster::CallOptions options_;
    client::Aeron* aeron_ = nullptr;
};

}  // namespace tern::sim
