#pragma once
// The keys with which the responder of a handshake starts one further link without TLS (SEC-3.5).
// Thread safety: any thread.

#include <openssl/crypto.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <iterator>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/driver/security/resumptions.hpp"

namespace tern::driver {

/// The initiator's key, and then the responder's.
using LinkKeys = std::array<unsigned char, 64>;

struct SpareKeys {
    SpareKeys() = default;
    SpareKeys(const SpareKeys&) = delete;
    SpareKeys& operator=(const SpareKeys&) = delete;
    ~SpareKeys() { OPENSSL_cleanse(keys.data(), keys.size()); }

    ResumptionId identity{};
    LinkKeys keys{};
    std::string peer_name;
    std::int64_t begin_s = 0;  ///< of their validity, in seconds since 1970
    std::int64_t end_s = 0;
};

/// It gives out each entry once, because a second link with the same keys would repeat nonces.
class SpareKeyStore {
  public:
    /// Beyond this, the oldest keys are forgotten, which only costs a handshake.
    static constexpr std::size_t kMaxEntries = 8'192;
    static constexpr std::int64_t kLifetimeS = 10;

    /// For an initiator, `id` is the responder's resumption id. For a responder, it is the
    /// identity.
    void add(bool is_initiator, const ResumptionId& id, std::shared_ptr<const SpareKeys> spare) {
        const std::scoped_lock lock(mutex_);
        while (!entries_.empty() &&
               (entries_.size() == kMaxEntries || !entries_.front().is_valid(spare->begin_s)))
            entries_.pop_front();
        entries_.push_back({is_initiator, id, std::move(spare)});
    }

    /// Removes the latest keys that match and are valid now. Returns null if there are none.
    [[nodiscard]] std::shared_ptr<const SpareKeys> take(bool is_initiator, const ResumptionId& id,
                                                        std::int64_t epoch_s) {
        const std::scoped_lock lock(mutex_);
        const auto found = std::find_if(entries_.rbegin(), entries_.rend(), [&](const Entry& each) {
            return each.id == id && each.is_initiator == is_initiator && each.is_valid(epoch_s);
        });
        if (found == entries_.rend()) return nullptr;
        auto spare = found->spare;
        if (is_initiator || !planted(Fault::spare_keys_reused))
            entries_.erase(std::next(found).base());
        return spare;
    }

  private:
    struct Entry {
        bool is_initiator;
        ResumptionId id;
        std::shared_ptr<const SpareKeys> spare;

        [[nodiscard]] bool is_valid(std::int64_t epoch_s) const noexcept {
            return epoch_s >= spare->begin_s && epoch_s < spare->end_s;
        }
    };

    std::mutex mutex_;
    std::deque<Entry> entries_;
};

}  // namespace tern::driver
