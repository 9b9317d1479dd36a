#pragma once
// Asks a running member for a membership change, and repeats the request until it is done or
// refused (CON-24.3). A state machine; whoever waits polls it, and drives an Aeron client in
// invoker mode.
//
// As long as it exists, it consumes the module's stream to its services, so it has to be polled.
// Thread safety: none; the client's thread.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/consensus/membership/membership_messages.hpp"
#include "tern/memory/cluster_mark_file.hpp"

namespace tern::cluster {

class ChangeClient {
  public:
    /// `endpoints` are those of a member to add.
    ChangeClient(client::Aeron& aeron, const memory::ClusterMarkFields& node, Change change,
                 std::int32_t member_id, std::string_view endpoints);
    ChangeClient(const ChangeClient&) = delete;
    ChangeClient& operator=(const ChangeClient&) = delete;

    /// The latest answer, if there has been one.
    [[nodiscard]] const std::optional<ChangeAnswer>& poll(std::int64_t now_ns);

  private:
    void on_message(ConstBytes message);

    client::AsyncResource<client::Subscription> subscription_;
    client::AsyncResource<client::Publication> publication_;
    client::FragmentAssembler<> assembler_{
        [this](ConstBytes message, const client::Header&) { on_message(message); }};
    std::int64_t correlation_id_;
    std::vector<std::byte> request_;
    std::int64_t next_request_ns_ = INT64_MIN;
    std::optional<ChangeAnswer> answer_;
};

}  // namespace tern::cluster
