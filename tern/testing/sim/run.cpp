#include "tern/testing/sim/run.hpp"

#include <fmt/format.h>

#include <utility>

namespace tern::sim {
namespace {
constexpr std::int64_t kConditionLookNs = 100'000;  // between two looks at a condition
}

Run::Run(RunOptions options)
    : options_(std::move(options)), prng_(options_.seed ^ 0x7363656e6172696fULL) {}

Run::~Run() = default;

virtual_world::World& Run::make_world(FaultSet possible) {
    faults_ = FaultOptions::draw(options_.seed, possible);
    note_option(faults_.to_string());
    faults_.world.disk.has_direct_writes = options_.seed % 7 >= 5;
    if (faults_.world.disk.has_direct_writes) note_option("direct writes");
    world_ = std::make_unique<virtual_world::World>(options_.seed, faults_.world);
    if (options_.trace && options_.is_tracing_events) trace_timeline();
    on_world();
    return *world_;
}

void Run::trace_timeline() {
    world_->timeline().watch(
        [this](virtual_world::Event event, std::uint64_t a, std::uint64_t b, std::uint64_t c) {
            options_.trace(fmt::format("{:>12.6f} {} {:x} {:x} {:x}",
                                       static_cast<double>(now_ns()) / 1e6,
                                       virtual_world::to_string(event), a, b, c));
        });
}

void Run::note_option(std::string text) {
    if (!drawn_.empty()) drawn_ += "; ";
    drawn_ += text;
    tell("option: " + std::move(text));
}

std::int64_t Run::now_ns() const noexcept { return world_ ? world_->timeline().now_ns() : 0; }

void Run::tell(std::string text) {
    std::string line = fmt::format("{:>12.6f} {}", static_cast<double>(now_ns()) / 1e6, text);
    if (options_.trace) options_.trace(line);
    events_.push_back(std::move(line));
    if (events_.size() > kLastEvents) events_.pop_front();
}

void Run::violation(std::string text) {
    tell("VIOLATION: " + text);
    violations_.push_back(std::move(text));
}

/// Virtual time passes slowly when much is done in it.
void Run::check_bound() {
    const std::int64_t seconds = options_.duration_ns / 1'000'000'000 + kEndingSeconds;
    const auto most = static_cast<std::uint64_t>(seconds) * options_.max_events_per_second;
    if (world_->timeline().event_count() < most) return;
    violation(fmt::format("the run has not finished after {} events", most));
}

void Run::step() {
    if (is_violated()) throw RunEnded();
    world_->scheduler().run_round();
    check_bound();
    if (is_violated()) throw RunEnded();
}

void Run::pass(std::int64_t duration_ns) {
    const std::int64_t until_ns = now_ns() + duration_ns;
    while (now_ns() < until_ns) step();
}

void Run::await(std::string_view what, std::int64_t timeout_ns,
                const std::function<bool()>& is_so) {
    const std::int64_t deadline_ns = now_ns() + timeout_ns;
    while (!is_so()) {
        if (now_ns() >= deadline_ns) {
            violation(
                fmt::format("timed out after {} ms waiting for {}", timeout_ns / 1'000'000, what));
        }
        pass(kConditionLookNs);
    }
}

}  // namespace tern::sim
