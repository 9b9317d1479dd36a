#include "tern/cluster/backup/cluster_backup.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "tern/archive/error_codes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/backup/backup_counters.hpp"
#include "tern/cluster/backup/backup_cycle.hpp"
#include "tern/cluster/backup/backup_files.hpp"
#include "tern/cluster/consensus/module_errors.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::cluster {

namespace {

constexpr std::int64_t kBackupMarkUpdateIntervalNs = 1'000'000'000;

/// How long closing waits for a member's archive to confirm the end of the session. One that has
/// just stopped never does, and its streams take 10 s to time out.
constexpr std::int64_t kMemberArchiveCloseTimeoutNs = 500 * kNanosPerMilli;

BackupContext validated(BackupContext context) {
    context.validate();
    return context;
}

[[noreturn]] void end_backup(const std::string& reason) {
    throw AgentTermination::curable("unexpected termination: " + reason);
}

}  // namespace

std::string_view to_string(BackupState state) noexcept {
    switch (state) {
        case BackupState::backup_query:
            return "BACKUP_QUERY";
        case BackupState::snapshot_retrieve:
            return "SNAPSHOT_RETRIEVE";
        case BackupState::live_log_record:
            return "LIVE_LOG_RECORD";
        case BackupState::live_log_replay:
            return "LIVE_LOG_REPLAY";
        case BackupState::update_recording_log:
            return "UPDATE_RECORDING_LOG";
        case BackupState::backing_up:
            return "BACKING_UP";
        case BackupState::reset_backup:
            return "RESET_BACKUP";
        case BackupState::closed:
            break;
    }
    return "CLOSED";
}

class ClusterBackup::Impl {
  public:
    Impl(BackupContext context, platform::Platform platform);

    int do_work();
    void close();
    [[nodiscard]] BackupStatus status() const;

  private:
    enum class Phase : std::uint8_t {
        connect_client,
        await_resources,
        connect_archive,
        find_copy,
        running,
    };
    using ArchiveClient = std::unique_ptr<archive::AsyncArchiveClient>;

    int step();
    int connect_client();
    int await_resources();
    int connect_archive();
    int find_copy();
    int run();
    int drive_clients();
    void on_error(const std::exception& error);

    [[nodiscard]] bool await_closed(const ArchiveClient& archive, std::int64_t deadline_ns);
    void close_step(const char* what, const std::function<void()>& step);

    BackupContext ctx_;
    platform::Platform platform_;
    ModuleErrors errors_;
    BackupFiles files_;
    std::optional<client::AsyncConnect> connecting_;
    std::shared_ptr<client::Aeron> aeron_;
    BackupCounters counters_;
    ArchiveClient local_;
    BackupCycle cycle_{ctx_, platform_, errors_, files_, counters_};

    Phase phase_ = Phase::connect_client;
    std::int64_t mark_file_deadline_ns_ = 0;
    bool is_closed_ = false;
};

// --- start

ClusterBackup::Impl::Impl(BackupContext context, platform::Platform platform)
    : ctx_(validated(std::move(context))), platform_(platform), files_(ctx_, platform) {
    errors_.set_handlers([this](const std::exception& error) { files_.record(error); },
                         ctx_.error_handler);
    client::Context client;
    client.aeron_directory = ctx_.aeron_directory;
    client.driver_timeout_ns = ctx_.driver_timeout_ns;
    client.client_name = "cluster-backup";
    client.use_conductor_invoker = true;
    client.error_handler = [this](const std::exception& error) { errors_.report(error); };
    connecting_.emplace(std::move(client), platform);
}

int ClusterBackup::Impl::connect_client() {
    aeron_ = connecting_->poll();
    if (aeron_ == nullptr) return 0;
    connecting_.reset();
    counters_.begin(*aeron_, ctx_.cluster_id);
    phase_ = Phase::await_resources;
    return 1;
}

int ClusterBackup::Impl::await_resources() {
    if (!counters_.poll()) return 0;
    errors_.set_counter([this] { counters_.at(BackupCounter::errors).increment(); });
    auto context = ctx_.archive;
    context.client_name = "cluster-backup";
    context.on_signal = [this](const archive::RecordingSignal& signal) {
        cycle_.on_signal(signal);
    };
    cycle_.connect(*aeron_);
    local_ = std::make_unique<archive::AsyncArchiveClient>(std::move(context), *aeron_, platform_);
    phase_ = Phase::connect_archive;
    return 1;
}

int ClusterBackup::Impl::connect_archive() {
    if (!local_->is_connected()) return 0;
    cycle_.look_for_copy(*local_);
    phase_ = Phase::find_copy;
    return 1;
}

int ClusterBackup::Impl::find_copy() {
    if (!cycle_.has_looked_for_copy()) return 0;
    phase_ = Phase::running;
    files_.signal_ready();
    cycle_.start();
    return 1;
}

// --- duty cycle

int ClusterBackup::Impl::do_work() {
    if (is_closed_) return 0;
    try {
        return drive_clients() + step();
    } catch (const AgentTermination& termination) {
        errors_.record(termination);
        if (ctx_.termination_hook) ctx_.termination_hook();
        throw;
    } catch (const std::exception& error) {
        on_error(error);
        return 1;
    }
}

/// What cannot be started, or has no room, ends the backup; else it tries again.
void ClusterBackup::Impl::on_error(const std::exception& error) {
    errors_.report(error);
    if (ctx_.listener.on_possible_failure) ctx_.listener.on_possible_failure(error);
    const auto* known = dynamic_cast<const Error*>(&error);
    if (phase_ != Phase::running || (known != nullptr && known->severity() == Severity::fatal)) {
        const AgentTermination termination(fmt::format("unexpected termination: {}", error.what()),
                                           false);
        errors_.record(termination);
        if (ctx_.termination_hook) ctx_.termination_hook();
        throw termination;
    }
    cycle_.cool_down();
}

int ClusterBackup::Impl::drive_clients() {
    if (aeron_ == nullptr) return 0;
    int work = aeron_->do_work();
    if (aeron_->is_closed()) end_backup("unexpected Aeron close");
    if (local_ == nullptr) return work;
    work += local_->do_work();
    if (local_->is_failed()) end_backup("local archive is not connected: " + local_->error());
    if (const auto error = local_->take_error()) {
        const bool is_full = error->code == archive::error_code::kStorageSpace;
        throw Error("local archive: " + error->message, error->code,
                    is_full ? Severity::fatal : Severity::error);
    }
    return work + cycle_.drive_member_archives();
}

int ClusterBackup::Impl::step() {
    switch (phase_) {
        case Phase::connect_client:
            return connect_client();
        case Phase::await_resources:
            return await_resources();
        case Phase::connect_archive:
            return connect_archive();
        case Phase::find_copy:
            return find_copy();
        case Phase::running:
            return run();
    }
    return 0;
}

int ClusterBackup::Impl::run() {
    const auto now_ns = platform_.clock.nano_time();
    if (now_ns >= mark_file_deadline_ns_) {
        files_.update_activity();
        mark_file_deadline_ns_ = now_ns + kBackupMarkUpdateIntervalNs;
    }
    return cycle_.poll();
}

// --- close

void ClusterBackup::Impl::close_step(const char* what, const std::function<void()>& step) {
    try {
        step();
    } catch (const std::exception& error) {
        errors_.event(fmt::format("close, {}: {}", what, error.what()));
    }
}

bool ClusterBackup::Impl::await_closed(const ArchiveClient& archive, std::int64_t deadline_ns) {
    if (archive == nullptr) return true;
    archive->begin_close();
    const auto pause = platform::make_idle_strategy("backoff");
    while (!archive->is_closed() && !aeron_->is_closed()) {
        if (platform_.clock.nano_time() >= deadline_ns) return false;
        aeron_->do_work();
        archive->do_work();
        if (ctx_.close_idle) {
            ctx_.close_idle();
        } else {
            pause->idle(0);
        }
    }
    return true;
}

void ClusterBackup::Impl::close() {
    if (is_closed_) return;
    is_closed_ = true;
    const auto begin_ns = platform_.clock.nano_time();
    if (aeron_ != nullptr && !aeron_->is_closed()) {
        close_step("copying", [&] { cycle_.release(); });
        for (const auto& archive : cycle_.take_leaving()) {
            close_step("member's archive", [&] {
                (void)await_closed(archive, begin_ns + std::min(ctx_.close_timeout_ns,
                                                                kMemberArchiveCloseTimeoutNs));
            });
        }
        close_step("local archive", [&] {
            if (await_closed(local_, platform_.clock.nano_time() + ctx_.close_timeout_ns)) return;
            throw TimeoutError(
                fmt::format("the archive's control session did not close within {} ms",
                            ctx_.close_timeout_ns / kNanosPerMilli));
        });
        close_step("state", [&] { cycle_.publish_closed(); });
    }
    // What belongs to the client is given up in any case, and before the client.
    cycle_.close();
    local_.reset();
    errors_.set_counter({});
    counters_.close();
    connecting_.reset();
    if (aeron_ != nullptr) close_step("Aeron client", [&] { aeron_->close(); });
    files_.close();
    aeron_.reset();
}

BackupStatus ClusterBackup::Impl::status() const {
    BackupStatus status = cycle_.status();
    status.error_count = errors_.count();
    status.is_closed = is_closed_;
    return status;
}

// --- the agent

ClusterBackup::ClusterBackup(BackupContext context, platform::Platform platform)
    : impl_(std::make_unique<Impl>(std::move(context), platform)) {}

ClusterBackup::~ClusterBackup() { impl_->close(); }

int ClusterBackup::do_work() { return impl_->do_work(); }

void ClusterBackup::on_close() { impl_->close(); }

BackupStatus ClusterBackup::status() const { return impl_->status(); }

}  // namespace tern::cluster
