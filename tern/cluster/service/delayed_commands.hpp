#pragma once
// The commands that a service has scheduled for later. They are replicated state, which lies where
// the service's own does (HND-4).
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/store/store.hpp"

namespace tern::cluster {

class DelayedCommands {
  public:
    struct Command {
        std::string request;
        std::string caller;
        std::int64_t deadline_ns = 0;  ///< Only a store keeps it, because only a store is imported.
    };

    static constexpr std::int64_t kMaxId = (std::int64_t{1} << 40) - 1;
    /// The timer of a command has this id plus the command's. Every service sees every timer.
    [[nodiscard]] static constexpr std::int64_t first_timer(std::int32_t service_id) {
        return (std::int64_t{0x7E52} << 48) + (service_id * (kMaxId + 1));
    }

    [[nodiscard]] static std::unique_ptr<DelayedCommands> in_memory();
    [[nodiscard]] static std::unique_ptr<DelayedCommands> in_store(std::function<Store&()> store);
    virtual ~DelayedCommands() = default;

    /// Returns an id from 1 up, which no other command has had.
    virtual std::int64_t add(Command command) = 0;
    [[nodiscard]] virtual std::optional<Command> find(std::int64_t id) = 0;
    /// Returns whether it existed.
    virtual bool erase(std::int64_t id) = 0;

    // A store does the following by itself.
    /// Keeps or undoes the changes since the last call.
    virtual void settle(bool /*keeps_changes*/) {}
    virtual void save(FunctionRef<void(ConstBytes)> /*write*/) const {}
    /// Takes the records of a snapshot up to the first of the service's own, for which it returns
    /// false. Throws Error.
    virtual bool load(ConstBytes /*record*/) { return false; }
};

}  // namespace tern::cluster
