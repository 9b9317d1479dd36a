#pragma once
// The secrets that let two drivers shorten their handshakes after a full one (SEC-3.4).
// Thread safety: any thread.

#include <openssl/crypto.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace tern::driver {

/// A random name for a driver or a secret.
using ResumptionId = std::array<std::byte, 16>;

/// A pre-shared key of TLS. Only one of the two drivers may use it as the initiator.
struct Resumption {
    Resumption() = default;
    Resumption(const Resumption&) = delete;
    Resumption& operator=(const Resumption&) = delete;
    ~Resumption() { OPENSSL_cleanse(key.data(), key.size()); }

    ResumptionId identity{};
    std::array<unsigned char, 48> key{};
    std::string peer_name;
    std::int64_t begin_s = 0;  ///< of its validity, in seconds since 1970
    std::int64_t end_s = 0;
};

class Resumptions {
  public:
    /// Beyond this, the oldest secret is forgotten, which only costs a full handshake.
    static constexpr std::size_t kMaxSecrets = 65'536;
    static constexpr std::int64_t kLifetimeS = std::int64_t{7} * 24 * 3'600;

    explicit Resumptions(const ResumptionId& own_id) : own_id_(own_id) {}

    [[nodiscard]] const ResumptionId& own_id() const noexcept { return own_id_; }

    /// For an initiator, `id` is the responder's own_id(). For a responder, it is the identity.
    void add(bool is_initiator, const ResumptionId& id, std::shared_ptr<const Resumption> secret) {
        const std::scoped_lock lock(mutex_);
        const auto [entry, is_new] =
            secrets_.insert_or_assign({is_initiator, id}, std::move(secret));
        if (is_new) order_.push_back(entry);
        if (order_.size() <= kMaxSecrets) return;
        secrets_.erase(order_.front());
        order_.pop_front();
    }

    /// Returns null unless there is a secret that is valid now.
    [[nodiscard]] std::shared_ptr<const Resumption> find(bool is_initiator, const ResumptionId& id,
                                                         std::int64_t epoch_s) const {
        const std::scoped_lock lock(mutex_);
        const auto found = secrets_.find({is_initiator, id});
        if (found == secrets_.end()) return nullptr;
        const Resumption& secret = *found->second;
        return epoch_s >= secret.begin_s && epoch_s < secret.end_s ? found->second : nullptr;
    }

  private:
    using Secrets = std::map<std::pair<bool, ResumptionId>, std::shared_ptr<const Resumption>>;

    const ResumptionId own_id_;
    mutable std::mutex mutex_;
    Secrets secrets_;
    std::deque<Secrets::iterator> order_;
};

}  // namespace tern::driver
