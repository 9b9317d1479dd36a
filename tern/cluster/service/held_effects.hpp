#pragma once
// What a log entry has sent or requested, while its transaction can still be undone (STO-1).
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <set>
#include <span>
#include <vector>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/service/clustered_service.hpp"

namespace tern::cluster {

class HeldEffects {
  public:
    static constexpr std::size_t kMaxLength = std::size_t{1} << 30;

    /// The values up to `event` are logged. From a `batch` on, the replies to its session may
    /// travel together.
    enum class Kind : std::uint8_t {
        reply,
        close,
        offer,
        schedule_timer,
        cancel_timer,
        event,
        batch
    };
    struct Effect {
        Kind kind;
        ClientSession* session = nullptr;
        std::int64_t timer = 0;
        std::int64_t deadline = 0;
        std::size_t length = 0;  ///< add() sets it
    };

    HeldEffects() = default;
    explicit HeldEffects(std::size_t max_length) : max_length_(max_length) {}

    /// Throws Error beyond the maximum length.
    void add(Effect effect, std::span<const ConstBytes> parts = {});
    [[nodiscard]] bool is_empty() const noexcept { return effects_.empty(); }
    void clear() noexcept;
    void for_each(FunctionRef<void(const Effect&, ConstBytes)> action) const;
    /// It does nothing for an event or a batch.
    static void carry_out(Cluster& cluster, const Effect& effect, ConstBytes bytes);
    /// Carries them out in their order. The cluster must no longer hold them.
    void release(Cluster& cluster, FunctionRef<void(ConstBytes)> emit) const;

    /// Without a store, a service must not notice that its effects are held (ONC-15). There is then
    /// no limit, and sessions report back pressure and closes as usual.
    void make_transparent() noexcept { is_transparent_ = true; }
    [[nodiscard]] bool is_transparent() const noexcept { return is_transparent_; }
    [[nodiscard]] bool shows_closing(const ClientSession* session) const {
        return closing_.contains(session);
    }

  private:
    bool is_transparent_ = false;
    std::set<const ClientSession*> closing_;
    std::size_t max_length_ = kMaxLength;
    std::vector<Effect> effects_;
    std::vector<std::byte> bytes_;
};

}  // namespace tern::cluster
