// The idempotency keys that a KeyTable has moved to the service's store, in the order of their last
// use. Spec: chapter 57 STO-8.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/store/store.hpp"

namespace tern::cluster {

class StoredKeys {
  public:
    struct Size {
        std::uint64_t bytes = 0;  ///< without the replies
        std::uint64_t reply_bytes = 0;
    };
    /// A snapshot has these.
    struct Totals {
        std::uint64_t count = 0;
        std::uint64_t bytes = 0;
        std::uint64_t reply_bytes = 0;
    };
    struct Key {
        std::int64_t used_ns = 0;
        std::string state{};
    };

    void use_store(SqlExecutor* store) noexcept { store_ = store; }
    [[nodiscard]] const Totals& totals() const noexcept { return totals_; }
    [[nodiscard]] bool is_empty() const noexcept { return totals_.count == 0; }
    /// Throws Error if the service has no store.
    void restore(const Totals& totals);

    void begin_adding();
    void add(std::string_view name, std::int64_t used_ns, Size size, std::string_view state);
    void end_adding() { store_->execute("COMMIT"); }

    /// Removes the key, and returns it.
    [[nodiscard]] std::optional<Key> take(std::string_view name);
    /// Whether the first key, which must exist, was last used at or before this time.
    [[nodiscard]] bool has_due(std::int64_t until_ns);
    /// Removes the first keys, as long as that holds and `wants_more` returns true.
    void expire(std::int64_t until_ns, FunctionRef<bool()> wants_more);
    void restart_clock();
    /// Lets `shorten` change the states of some keys that were last used at or before this time. It
    /// returns the new length of their replies. The result is the next row, if there is one.
    [[nodiscard]] std::optional<std::int64_t> rewrite(
        std::int64_t until_ns, std::int64_t first_row,
        FunctionRef<std::uint64_t(std::string& state)> shorten);

  private:
    void subtract(const SqlRow& row);
    [[nodiscard]] SqlResult read_first(std::int64_t count);

    SqlExecutor* store_ = nullptr;
    Totals totals_;
    std::int64_t first_used_ns_ = INT64_MIN;  // or earlier, if that is unknown
};

}  // namespace tern::cluster
