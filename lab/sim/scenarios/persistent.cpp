#include "lab/sim/scenarios/persistent.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lab/sim/actors/archive_actor.hpp"
#include "lab/sim/actors/persistent_reader.hpp"
#include "lab/sim/scenarios/archive_bounds.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/testing/sim/driver_actor.hpp"
#include "tern/testing/sim/nemesis.hpp"

namespace tern::sim {
namespace {

/// For streams that died, and all that is tried again, one after the other.
constexpr std::int64_t kCatchUpNs = 240'000'000'000;

constexpr FaultSet kFaultsOfTheStage =
    kNetworkFaults | FaultSet{FaultKind::preemption, FaultKind::clock_drift, FaultKind::pause,
                              FaultKind::clock_jump, FaultKind::kill,        FaultKind::close};

class PersistentScenario {
  public:
    explicit PersistentScenario(Run& run);
    void play();

  private:
    void add_archive();
    void draw_channels();
    void add_publisher();
    void add_readers();
    template <typename Reader>
    void add_reader(std::string name, std::size_t host, std::string live_channel,
                    std::string replay_channel);
    [[nodiscard]] std::string live_channel_at(std::size_t host) const;
    void await(std::string_view what, std::int64_t timeout_ns, const std::function<bool()>& is_so);
    void await_all_to_have_everything();
    void check_left_overs();
    void end();
    [[nodiscard]] driver::MediaDriver* driver_of_the_archive();

    Run& run_;
    virtual_world::World& world_;
    Nemesis nemesis_;
    LiveStreamUse use_;
    bool is_multicast_ = false;
    std::vector<virtual_world::Host*> hosts_;
    std::vector<std::unique_ptr<DriverActor>> drivers_;
    std::unique_ptr<ArchiveActor> archive_;
    std::unique_ptr<LivePublisher> publisher_;
    std::vector<std::unique_ptr<RecordedStreamReader>> readers_;
    std::int64_t next_start_ns_ = 0;
};

PersistentScenario::PersistentScenario(Run& run)
    : run_(run), world_(run.make_world(kFaultsOfTheStage)), nemesis_(run) {
    for (const char* name : {"alpha", "beta", "gamma"}) {
        hosts_.push_back(&world_.add_host(name));
        nemesis_.add_host(*hosts_.back(), false);
    }
    use_.archive_host = hosts_[0]->name();
    add_archive();
    draw_channels();
    add_publisher();
    add_readers();
}

void PersistentScenario::add_archive() {
    ArchiveActorOptions options;
    options.archive = make_archive_context(*hosts_[0], kAeronDirectory, kArchiveDirectory);
    options.archive.error_handler = [this](const std::exception& error) {
        run_.tell(fmt::format("archive error: {}", error.what()));
    };
    options.is_on_one_thread = run_.prng().chance(300'000);
    if (run_.prng().chance(500'000)) {
        options.driver = make_driver_context(kAeronDirectory, draw_threading(run_));
    }
    archive_ = std::make_unique<ArchiveActor>(run_, *hosts_[0], std::move(options));
    use_.archive = archive_.get();
    for (auto* host : hosts_) {
        if (host == hosts_[0] && archive_->options().driver) continue;
        drivers_.push_back(std::make_unique<DriverActor>(
            run_, *host, make_driver_context(kAeronDirectory, draw_threading(run_))));
        nemesis_.add_actor(*drivers_.back(), kProcessFaults);
    }
    nemesis_.add_actor(*archive_, kProcessFaults);
}

/// All receivers are waited for: one that is overrun may never get what it has missed.
void PersistentScenario::draw_channels() {
    is_multicast_ = run_.prng().chance(300'000);
    use_.live_channel = is_multicast_
                            ? "aeron:udp?endpoint=224.20.30.41:21000|interface=10.0.0.2|fc=min"
                            : "aeron:udp?control=beta:21000|control-mode=dynamic|fc=min";
    use_.live_channel += "|term-length=64k|linger=1s";
    use_.recorded_channel = live_channel_at(0);
    run_.note_option(is_multicast_ ? "multicast" : "dynamic multi-destination");
}

std::string PersistentScenario::live_channel_at(std::size_t host) const {
    if (is_multicast_) {
        return fmt::format("aeron:udp?endpoint=224.20.30.41:21000|interface=10.0.0.{}", host + 1);
    }
    return fmt::format("aeron:udp?endpoint={}:0|control=beta:21000|control-mode=dynamic",
                       hosts_[host]->name());
}

void PersistentScenario::add_publisher() {
    publisher_ = std::make_unique<LivePublisher>(
        run_, *hosts_[1], use_,
        ArchiveUserOptions{.aeron_directory = kAeronDirectory, .is_local = false, .number = 0});
    nemesis_.add_actor(*publisher_, kProcessFaults);
}

template <typename Reader>
void PersistentScenario::add_reader(std::string name, std::size_t host, std::string live_channel,
                                    std::string replay_channel) {
    run_.note_option(name);
    readers_.push_back(
        std::make_unique<Reader>(run_, *hosts_[host], std::move(name), use_,
                                 StreamReaderOptions{.aeron_directory = kAeronDirectory,
                                                     .is_local = host == 0,
                                                     .live_channel = std::move(live_channel),
                                                     .replay_channel = std::move(replay_channel),
                                                     .number = static_cast<int>(readers_.size())}));
    nemesis_.add_actor(*readers_.back(), kProcessFaults);
}

void PersistentScenario::add_readers() {
    const auto maybe = [&](auto&& add_it) {
        if (run_.prng().chance(700'000)) add_it();
    };
    maybe([&] {
        add_reader<PersistentReader>("reader with any port", 2, live_channel_at(2),
                                     "aeron:udp?endpoint=gamma:0");
    });
    maybe([&] {
        add_reader<PersistentReader>("reader with its port", 2, live_channel_at(2),
                                     "aeron:udp?endpoint=gamma:22001");
    });
    maybe([&] {
        add_reader<PersistentReader>("reader of a response channel", 2, live_channel_at(2),
                                     "aeron:udp?control-mode=response|control=alpha:22003");
    });
    maybe([&] { add_reader<PersistentReader>("follower", 2, "", "aeron:udp?endpoint=gamma:0"); });
    maybe(
        [&] { add_reader<PersistentReader>("local reader", 0, live_channel_at(0), "aeron:ipc"); });
    maybe([&] {
        add_reader<MergeReader>("merger", 2, live_channel_at(2), "aeron:udp?endpoint=gamma:0");
    });
}

void PersistentScenario::play() {
    for (auto& driver : drivers_) driver->start();
    archive_->start();
    await("the archive", kServiceNs, [&] { return archive_->is_serving(); });
    publisher_->start();
    for (auto& reader : readers_) reader->start();
    while (run_.now_ns() < run_.duration_ns()) {
        nemesis_.step();
        run_.step();
    }
    nemesis_.stop();
    use_.is_final = true;
    await_all_to_have_everything();
    end();
}

void PersistentScenario::await_all_to_have_everything() {
    try {
        await("all readers to receive every message", kCatchUpNs, [&] {
            return use_.is_complete &&
                   std::ranges::all_of(readers_, &RecordedStreamReader::is_complete);
        });
    } catch (const RunEnded&) {
        if (!use_.is_complete) run_.tell("the publisher has not finished");
        for (const auto& reader : readers_) run_.tell(reader->progress());
        throw;
    }
}

/// Who ends by an error is started again: an archive that has found what a dead driver left.
void PersistentScenario::await(std::string_view what, std::int64_t timeout_ns,
                               const std::function<bool()>& is_so) {
    run_.await(what, timeout_ns, [&] {
        for (auto& driver : drivers_) {
            if (!driver->is_running()) driver->start();
        }
        if (!archive_->is_running() && run_.now_ns() >= next_start_ns_) {
            next_start_ns_ = run_.now_ns() + kStartIntervalNs;
            archive_->start();
        }
        return is_so();
    });
}

driver::MediaDriver* PersistentScenario::driver_of_the_archive() {
    return archive_->options().driver ? archive_->driver() : drivers_[0]->driver();
}

/// Everybody has left.
void PersistentScenario::check_left_overs() {
    await("replays and recordings to end", kServiceNs, [&] {
        auto* driver = driver_of_the_archive();
        if (driver == nullptr) return false;
        bool is_left = false;
        driver->counters().for_each([&](std::int32_t id) {
            const auto type = driver->counters().type_id(id);
            is_left = is_left || type == memory::counter_type::kRecordingPosition ||
                      type == memory::counter_type::kArchiveControlSession ||
                      type == memory::counter_type::kPersistentSubscriptionState ||
                      (type == memory::counter_type::kArchiveReplaySessions &&
                       driver->counters().value(id) > 0);
        });
        return !is_left;
    });
}

void PersistentScenario::end() {
    for (auto& reader : readers_) reader->ask_to_end();
    publisher_->ask_to_end();
    run_.await("the clients to exit", kEndNs, [&] {
        return !publisher_->is_running() &&
               std::ranges::none_of(readers_, [](const auto& r) { return r->is_running(); });
    });
    check_left_overs();
    archive_->ask_to_end();
    run_.await("the archive to exit", kEndNs, [&] { return !archive_->is_running(); });
    for (auto& driver : drivers_) driver->ask_to_end();
    for (auto& driver : drivers_) {
        run_.await("a driver to exit", kEndNs, [&] { return !driver->is_running(); });
    }
    run_.note_option(fmt::format(
        "done: {} publications, {} messages, live joined {} times and left {}, merged {}, cut off "
        "{}",
        use_.recordings, use_.messages, use_.joined, use_.left, use_.merged, use_.cut_off));
}

}  // namespace

void play_persistent(Run& run) { PersistentScenario(run).play(); }

}  // namespace tern::sim
