#include "tern/driver/security/sealed_network.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "tern/driver/security/sealed_socket.hpp"

namespace tern::driver {
namespace {

class SealedPoller final : public platform::SocketPoller, SocketScheduler {
  public:
    SealedPoller(std::unique_ptr<platform::SocketPoller> real, Security& security)
        : real_(std::move(real)), security_(security) {}
    ~SealedPoller() override {
        for (const Slot& slot : slots_) slot.socket->set_scheduler(nullptr, 0);
    }

    void add(platform::UdpSocket& socket, std::uint64_t token) override {
        auto& sealed = static_cast<SealedSocket&>(socket);
        real_->add(sealed.real(), token);
        slots_.push_back({.socket = &sealed});
        sealed.set_scheduler(this, slots_.size() - 1);
        sealed.service(security_.clock().nano_time(), false);
    }
    void remove(platform::UdpSocket& socket) override {
        auto& sealed = static_cast<SealedSocket&>(socket);
        real_->remove(sealed.real());
        sealed.leave_scheduler();
    }
    std::size_t poll(std::span<std::uint64_t> tokens) noexcept override {
        const std::int64_t now_ns = security_.clock().nano_time();
        const std::uint64_t generation = security_.generation();
        const bool has_new_policy = std::exchange(generation_, generation) != generation;
        const std::int64_t cycle_ns = now_ns - std::exchange(last_poll_ns_, now_ns);
        if (now_ns >= due_ns_ || has_new_policy) {
            service(now_ns, std::min(cycle_ns, kMaxStepBudgetNs), has_new_policy);
            last_poll_ns_ = security_.clock().nano_time();
        }
        security_.clock().wake_by(due_ns_);
        return real_->poll(tokens);
    }

  private:
    static constexpr int kMaxStepsPerPoll = 32;
    static constexpr std::int64_t kMaxStepBudgetNs = 20 * kNanosPerMilli;

    /// The due times are kept here, because reading them from many sockets would miss the cache.
    struct Slot {
        SealedSocket* socket = nullptr;
        std::int64_t due_ns = INT64_MAX;
    };

    void set_due(std::size_t slot, std::int64_t due_ns) noexcept override {
        slots_[slot].due_ns = due_ns;
        if (due_ns >= due_ns_) return;
        due_ns_ = due_ns;
        security_.clock().wake_by(due_ns);
    }
    void forget(std::size_t slot) noexcept override {
        slots_[slot] = slots_.back();
        slots_.pop_back();
        if (slot < slots_.size()) slots_[slot].socket->set_scheduler(this, slot);
    }

    /// The sockets take turns at handshake steps. They get one step, or as much time as the rest of
    /// the duty cycle has taken, so that neither handshakes nor established streams starve.
    void service(std::int64_t now_ns, std::int64_t budget_ns, bool is_due_for_all) {
        int steps = 0;
        bool may_step = true;
        for (int steps_before = -1; may_step && steps > steps_before; is_due_for_all = false) {
            steps_before = steps;
            due_ns_ = INT64_MAX;
            const std::size_t first = next_;
            for (std::size_t i = 0; i < slots_.size(); ++i) {
                const std::size_t index = (first + i) % slots_.size();
                const Slot& slot = slots_[index];
                if ((is_due_for_all || now_ns >= slot.due_ns) &&
                    slot.socket->service(now_ns, may_step)) {
                    next_ = index + 1;
                    may_step = ++steps < kMaxStepsPerPoll &&
                               security_.clock().nano_time() - now_ns < budget_ns;
                }
                due_ns_ = std::min(due_ns_, slot.due_ns);
            }
        }
    }

    std::unique_ptr<platform::SocketPoller> real_;
    Security& security_;
    std::vector<Slot> slots_;
    std::size_t next_ = 0;
    std::uint64_t generation_ = 0;
    std::int64_t last_poll_ns_ = security_.clock().nano_time();
    std::int64_t due_ns_ = INT64_MAX;
};

class SealedNetwork final : public platform::WrappedNetwork {
  public:
    SealedNetwork(platform::Network& real, Security& security)
        : WrappedNetwork(real), below_(real), security_(security) {}

    std::unique_ptr<platform::SocketPoller> make_poller() override {
        return std::make_unique<SealedPoller>(below_.make_poller(), security_);
    }

  protected:
    std::unique_ptr<platform::WrappedSocket> wrap(
        std::unique_ptr<platform::UdpSocket> socket,
        const platform::UdpSocketOptions& options) override {
        return std::make_unique<SealedSocket>(std::move(socket), !options.multicast_group.empty(),
                                              security_);
    }

  private:
    platform::Network& below_;
    Security& security_;
};

}  // namespace

std::unique_ptr<platform::Network> make_sealed_network(platform::Network& real,
                                                       Security& security) {
    return std::make_unique<SealedNetwork>(real, security);
}

}  // namespace tern::driver
