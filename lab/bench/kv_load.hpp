#pragma once
// A benchmark's client of the kv service: it fills the state, or keeps up a steady rate of puts.
//
// Thread safety: one thread. Errors: as EchoClient, and Error if the service refuses a put.

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "lab/bench/client_driver.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/node/kv_state.hpp"

namespace tern::tools::bench {

class KvLoad {
  public:
    static constexpr std::int64_t kMaxStateBytes = 1'070'000'000;  ///< leaves room for the keys
    static_assert(kMaxStateBytes < node::KvState::kMaxTotalLength);

    KvLoad(ClusterProcesses& cluster, std::int64_t puts_per_second,
           const platform::Platform& platform)
        : clock_(platform.clock),
          interval_ns_(kNanosPerSecond / puts_per_second),
          driver_(cluster.member(0).directory() + "/client", platform),
          client_(checked(driver_.place(cluster)), platform),
          due_ns_(clock_.nano_time()) {}

    [[nodiscard]] std::int32_t leader() const { return client_.leader(); }

    /// Adds this many bytes of values to the state.
    void fill(std::int64_t bytes) {
        constexpr std::int64_t kValueLength = 32'000;
        constexpr std::int64_t kInFlight = 8;
        const std::string value(kValueLength, 'v');
        for (std::int64_t offset = 0; offset < bytes; offset += kValueLength) {
            const auto length = static_cast<std::size_t>(bytes - offset);
            client_.send(node::encode_kv_command(node::KvOperation::put, std::to_string(offset),
                                                 std::string_view(value).substr(0, length)));
            client_.await_replies(kInFlight);
        }
        client_.await_replies(0);
    }

    /// Sends the puts that are due, and waits for their replies.
    void step() {
        const std::int64_t begin_ns = clock_.nano_time();
        // After a pause, the backlog is dropped, so that it does not arrive as one large burst.
        due_ns_ = std::max(due_ns_, begin_ns - kMaxBurst * interval_ns_);
        for (; due_ns_ <= begin_ns; due_ns_ += interval_ns_) client_.send(put_);
        client_.poll();
        client_.await_replies(0);
        longest_wait_ns_ = std::max(longest_wait_ns_, clock_.nano_time() - begin_ns);
    }

    /// Returns the duration of the longest step since the last call.
    std::int64_t take_longest_wait_ns() { return std::exchange(longest_wait_ns_, 0); }

  private:
    static constexpr std::int64_t kMaxBurst = 256;

    static EchoClient::Place checked(EchoClient::Place place) {
        place.check_reply = [](ConstBytes reply) {
            if (reply.empty() || reply.front() != static_cast<std::byte>(node::KvStatus::ok)) {
                throw Error("the kv service refused a put");
            }
        };
        return place;
    }

    platform::Clock& clock_;
    std::int64_t interval_ns_;
    ClientDriver driver_;
    EchoClient client_;
    std::vector<std::byte> put_ =
        node::encode_kv_command(node::KvOperation::put, "load", std::string(32, 'v'));
    std::int64_t due_ns_;
    std::int64_t longest_wait_ns_ = 0;
};

}  // namespace tern::tools::bench
