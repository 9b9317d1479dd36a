#include "lab/sim/scenarios/replication.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lab/sim/actors/archive_actor.hpp"
#include "lab/sim/actors/archive_worker.hpp"
#include "lab/sim/actors/replicator.hpp"
#include "lab/sim/scenarios/archive_bounds.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/testing/sim/driver_actor.hpp"
#include "tern/testing/sim/nemesis.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kCompletionNs = 900'000'000'000;
constexpr int kAuditorNumber = 100;

/// An archive on a driver of its host.
struct Side {
    virtual_world::Host* host = nullptr;
    ArchiveUse use;
    std::unique_ptr<DriverActor> driver;
    std::unique_ptr<ArchiveActor> archive;
    std::int64_t next_start_ns = 0;
};

class ReplicationScenario {
  public:
    explicit ReplicationScenario(Run& run);
    void play();

  private:
    void add_side(Side& side, const char* name);
    [[nodiscard]] ArchiveActorOptions draw_archive(Side& side);
    void add_programs();
    void await(std::string_view what, std::int64_t timeout_ns, const std::function<bool()>& is_so);
    void await_end(std::string_view what, const Actor& actor);
    void on_archive_error(Side& side, const std::exception& error);
    [[nodiscard]] bool is_explained(std::string_view error) const;
    void settle();
    void check_left_overs(Side& side);
    void end();

    Run& run_;
    virtual_world::World& world_;
    Nemesis nemesis_;
    Side source_;
    Side destination_;
    ReplicationUse replication_{source_.use};
    std::vector<std::unique_ptr<ArchiveUser>> programs_;
    std::unique_ptr<Replicator> completer_;
    std::unique_ptr<ArchiveWorker> auditor_;
    bool is_undisturbed_ = false;
    bool is_over_ = false;  // no more faults
};

ReplicationScenario::ReplicationScenario(Run& run)
    : run_(run),
      world_(run.make_world(FaultSet::all().without({FaultKind::bit_rot, FaultKind::older_files}))),
      nemesis_(run) {
    const FaultSet disturbing = kNetworkFaults.without({FaultKind::delay, FaultKind::short_sends})
                                    .with(FaultKind::disk_errors)
                                    .with(FaultKind::full_disk)
                                    .with(FaultKind::pause)
                                    .with(FaultKind::kill)
                                    .with(FaultKind::close)
                                    .with(FaultKind::host_crash);
    is_undisturbed_ = !run.faults().on.has_any(disturbing);
    add_side(source_, "alpha");
    add_side(destination_, "beta");
    add_programs();
}

void ReplicationScenario::add_side(Side& side, const char* name) {
    side.host = &world_.add_host(name);
    nemesis_.add_host(*side.host, true);
    side.use.archive_host = name;
    side.use.is_undisturbed = is_undisturbed_;
    side.driver = std::make_unique<DriverActor>(
        run_, *side.host, make_driver_context(kAeronDirectory, draw_threading(run_)));
    side.archive = std::make_unique<ArchiveActor>(run_, *side.host, draw_archive(side));
    side.use.archive = side.archive.get();
    nemesis_.add_actor(*side.driver, kProcessFaults);
    nemesis_.add_actor(*side.archive, kProcessFaults);
}

ArchiveActorOptions ReplicationScenario::draw_archive(Side& side) {
    auto& prng = run_.prng();
    ArchiveActorOptions options;
    options.archive = make_archive_context(*side.host, kAeronDirectory, kArchiveDirectory);
    auto& archive = options.archive;
    archive.file_sync_level = static_cast<int>(prng.between({1, 2}));
    archive.catalog_file_sync_level = static_cast<int>(prng.between({archive.file_sync_level, 2}));
    archive.record_checksum = static_cast<archive::Checksum>(prng.between({0, 2}));
    archive.replay_checksum = archive.record_checksum;
    if (archive.record_checksum == archive::Checksum::none) {
        side.host->disk().options().crash.tear_page_ppm = 0;
    }
    archive.segment_file_length = static_cast<std::int32_t>(64 * 1024 << prng.between({0, 2}));
    archive.max_concurrent_recordings = 50;
    archive.max_concurrent_replays = 50;
    archive.error_handler = [this, &side](const std::exception& error) {
        on_archive_error(side, error);
    };
    options.is_on_one_thread = prng.chance(300'000);
    run_.note_option(fmt::format("archive of {}: sync levels {} and {}, checksum {}, {}",
                                 side.host->name(), archive.file_sync_level,
                                 archive.catalog_file_sync_level,
                                 static_cast<int>(archive.record_checksum),
                                 options.is_on_one_thread ? "one thread" : "three threads"));
    return options;
}

void ReplicationScenario::add_programs() {
    int number = 0;
    const auto next = [&] {
        return ArchiveUserOptions{
            .aeron_directory = kAeronDirectory, .is_local = true, .number = number++};
    };
    for (int i = 0; i < 2; ++i) {
        programs_.push_back(std::make_unique<ArchiveWorker>(run_, *source_.host, source_.use,
                                                            ArchiveWorker::Task::records, next()));
        programs_.push_back(std::make_unique<Replicator>(run_, *destination_.host, destination_.use,
                                                         replication_, Replicator::Task::replicates,
                                                         next()));
    }
    programs_.push_back(std::make_unique<LiveStreamer>(run_, *source_.host, source_.use,
                                                       replication_.live, next()));
    for (auto& program : programs_) {
        nemesis_.add_actor(*program, kProcessFaults);
    }
    completer_ = std::make_unique<Replicator>(run_, *destination_.host, destination_.use,
                                              replication_, Replicator::Task::completes, next());
    auto options = next();
    options.number = kAuditorNumber;
    auditor_ = std::make_unique<ArchiveWorker>(run_, *destination_.host, destination_.use,
                                               ArchiveWorker::Task::audits, options);
}

void ReplicationScenario::play() {
    source_.driver->start();
    destination_.driver->start();
    source_.archive->start();
    destination_.archive->start();
    await("the archives", kServiceNs,
          [&] { return source_.archive->is_serving() && destination_.archive->is_serving(); });
    for (auto& program : programs_) program->start();
    while (run_.now_ns() < run_.duration_ns()) {
        nemesis_.step();
        run_.step();
    }
    is_over_ = true;
    nemesis_.stop();
    for (auto& program : programs_) program->ask_to_end();
    for (auto& program : programs_) await_end("a program to exit", *program);
    await("the archives to serve", kServiceNs,
          [&] { return source_.archive->is_serving() && destination_.archive->is_serving(); });
    settle();
    completer_->start();
    await("all recordings to be replicated", kCompletionNs, [&] { return completer_->is_done(); });
    completer_->ask_to_end();
    await_end("the completer to exit", *completer_);
    auditor_->start();
    await("the audit", kCompletionNs, [&] { return auditor_->is_done(); });
    auditor_->ask_to_end();
    await_end("the auditor to exit", *auditor_);
    end();
}

/// Who ends by an error is started again: an archive that has found what a dead driver left.
void ReplicationScenario::await(std::string_view what, std::int64_t timeout_ns,
                                const std::function<bool()>& is_so) {
    run_.await(what, timeout_ns, [&] {
        for (Side* side : {&source_, &destination_}) {
            if (!side->driver->is_running()) side->driver->start();
            if (side->archive->is_running() || run_.now_ns() < side->next_start_ns) continue;
            side->next_start_ns = run_.now_ns() + kStartIntervalNs;
            side->archive->start();
        }
        return is_so();
    });
}

void ReplicationScenario::await_end(std::string_view what, const Actor& actor) {
    run_.await(what, kEndNs, [&] { return !actor.is_running(); });
}

/// What was live has ended, and replications of programs that died have: what nobody knew of a
/// replica can be asked for.
void ReplicationScenario::settle() {
    await("recordings to end", kServiceNs, [&] {
        bool is_any = false;
        for (Side* side : {&source_, &destination_}) {
            auto* const driver = side->driver->driver();
            if (driver == nullptr) return false;
            driver->counters().for_each([&](std::int32_t id) {
                const auto type = driver->counters().type_id(id);
                is_any = is_any || type == memory::counter_type::kRecordingPosition ||
                         type == memory::counter_type::kArchiveControlSession;
            });
        }
        return !is_any;
    });
    destination_.use.book.adopt_streams(source_.use.book);
    for (const auto& [id, entry] : destination_.use.book.all()) {
        entry->is_unsettled = false;
        entry->stop.reset();
        entry->owner.reset();
        ++entry->version;
    }
}

bool ReplicationScenario::is_explained(std::string_view error) const {
    const auto says = [&](std::string_view text) { return error.contains(text); };
    // What users try, and what comes of replicating a stream that ends meanwhile.
    for (const auto* text : {"cannot extend", "CLOSING state, please retry",
                             "cannot live merge without active source recording",
                             "replication image closed unexpectedly"}) {
        if (says(text)) return true;
    }
    if (is_over_ && says("no connection established")) return true;
    if (is_undisturbed_) return false;
    const FaultSet on = run_.faults().on;
    if (on.has_any({FaultKind::disk_errors, FaultKind::full_disk}) &&
        (says("Input/output error") || says("No space left") || says("segment file not created"))) {
        return true;
    }
    for (const auto* text :
         {"MediaDriver", "unexpected Aeron close", "unknown session", "no connection established",
          "controlSessionId=", "replication ", "open /dev/shm/aeron/", "CnC file not created"}) {
        if (says(text)) return true;
    }
    return false;
}

void ReplicationScenario::on_archive_error(Side& side, const std::exception& error) {
    if (!side.archive->is_running()) return;
    run_.tell(fmt::format("archive of {}: error: {}", side.host->name(), error.what()));
    if (!is_undisturbed_) side.use.book.forget_undone(error.what());
    if (!is_explained(error.what())) {
        run_.violation(
            fmt::format("error log of the archive of {}: {}", side.host->name(), error.what()));
    }
}

void ReplicationScenario::check_left_overs(Side& side) {
    const auto is_left = [&](const memory::CountersReader& counters) {
        bool is_any = false;
        counters.for_each([&](std::int32_t id) {
            const auto type = counters.type_id(id);
            is_any =
                is_any || type == memory::counter_type::kRecordingPosition ||
                type == memory::counter_type::kArchiveControlSession ||
                (type == memory::counter_type::kArchiveReplaySessions && counters.value(id) != 0);
        });
        return is_any;
    };
    await("sessions, recordings and replays to be released", kServiceNs, [&] {
        auto* const driver = side.driver->driver();
        return driver != nullptr && !is_left(driver->counters());
    });
    if (!is_undisturbed_ || side.archive->archive() == nullptr) return;
    for (const auto& end : side.archive->archive()->event_log().session_ends()) {
        if (archive::is_abnormal(end.cause)) {
            run_.violation(fmt::format("control session {} of {} ended: {}", end.control_session_id,
                                       end.client_info, end.reason));
        }
    }
}

void ReplicationScenario::end() {
    for (Side* side : {&source_, &destination_}) check_left_overs(*side);
    for (Side* side : {&source_, &destination_}) {
        side->archive->ask_to_end();
        await_end("an archive to exit", *side->archive);
        side->driver->ask_to_end();
        await_end("a driver to exit", *side->driver);
    }
    run_.note_option(fmt::format(
        "done: {} recordings, {} live streams, {} replications, {} in sync, {} merged, {} stopped, "
        "{} messages",
        source_.use.recordings, replication_.live.size(), replication_.replications,
        replication_.in_sync, replication_.merged, replication_.stopped, source_.use.messages));
}

}  // namespace

void play_replication(Run& run) { ReplicationScenario(run).play(); }

}  // namespace tern::sim
