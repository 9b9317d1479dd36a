#pragma once
// A host's address, asked for on a thread of its own: name servers that do not answer keep the
// system's resolver for many seconds. That thread takes no CPU of an agent that is bound to it.
//
// Thread safety: one thread asks for the answer.

#include <chrono>
#include <future>
#include <optional>
#include <utility>

#include "tern/platform/network.hpp"

namespace tern::platform::posix {

class PosixLookUp final : public LookUp {
  public:
    /// So long the constructor waits: what is answered promptly need not be asked for again.
    static constexpr std::chrono::microseconds kPrompt{500};

    explicit PosixLookUp(std::string_view host);
    [[nodiscard]] const Answer* answer() noexcept override;

    [[nodiscard]] std::vector<SocketAddress> addresses() const override { return addresses_; }

  private:
    using Addresses = std::pair<std::vector<SocketAddress>, std::string>;  // or why there are none

    std::future<Addresses> pending_;
    std::vector<SocketAddress> addresses_;
    std::optional<Answer> answer_;
};

}  // namespace tern::platform::posix
