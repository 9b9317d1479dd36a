#pragma once
// How a service says no to a command or a query (docs/services.md):
//
//     if (balance < amount) throw Refusal("insufficient funds");

#include <string>
#include <string_view>

#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"

namespace tern::cluster {

/// Throw it from StateMachine::on_message() or on_query(), and the caller gets the reply as an
/// error. It undoes the command's rows, events, timers, offers, closes and answers, but not changes
/// to the service's memory. No other callback has a caller, so there it is an ordinary exception.
class Refusal : public Error {
  public:
    explicit Refusal(std::string_view reply) : Error(std::string(reply)), reply_(reply) {}
    explicit Refusal(ConstBytes reply) : Refusal(as_text(reply)) {}

    /// Unlike what(), it may contain zero bytes.
    [[nodiscard]] std::string_view reply() const noexcept { return reply_; }

  private:
    std::string reply_;
};

/// The refusal of a handler, with an HTTP status from 400 to 499 and a code such as "no_account"
/// (docs/handlers.md). `detail` is a JSON object.
class Problem : public Refusal {
  public:
    Problem(int http_status, std::string_view code, std::string_view message = {},
            std::string_view detail = {});
};

}  // namespace tern::cluster
