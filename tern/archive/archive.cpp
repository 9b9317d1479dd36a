#include "tern/archive/archive.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <mutex>
#include <optional>

#include "tern/archive/archive_conductor.hpp"
#include "tern/archive/segment_migration.hpp"
#include "tern/archive/users.hpp"
#include "tern/base/timestamp.hpp"
#include "tern/client/waiter.hpp"
#include "tern/memory/component_files.hpp"
#include "tern/platform/borrowed_thread.hpp"
#include "tern/platform/scheduled_agents.hpp"

namespace tern::archive {
namespace {

ArchiveContext prepared(ArchiveContext context, platform::Platform platform) {
    context.validate();
    auto& storage = platform.storage;
    if (context.aeron) {
        context.aeron_directory = context.aeron->context().aeron_directory;
    } else if (context.aeron_directory.empty()) {
        const auto given = platform.system.environment("AERON_DIR");
        context.aeron_directory = given ? *given : client::default_aeron_directory(platform);
    }
    context.archive_directory = storage.absolute(context.archive_directory);
    context.mark_file_directory = context.mark_file_directory.empty()
                                      ? context.archive_directory
                                      : storage.absolute(context.mark_file_directory);
    if (!context.auth_file.empty()) {
        const auto users = std::make_shared<const Users>(Users::load(context.auth_file, storage));
        context.authenticator_supplier = [users] { return make_authenticator(users); };
        context.authorisation_service_supplier = [users] {
            return make_authorisation_service(users);
        };
    }
    return context;
}

std::string mark_file_path(const ArchiveContext& context) {
    return platform::join_path(context.mark_file_directory, memory::kArchiveMarkFileName);
}

memory::ArchiveMarkFile acquire_mark_file(const ArchiveContext& context,
                                          platform::Platform platform) {
    platform.storage.create_directories(context.archive_directory, platform::Visibility::shared);
    platform.storage.make_private(context.archive_directory);
    platform.storage.create_directories(context.mark_file_directory, platform::Visibility::shared);
    memory::MarkFileAcquisition acquisition;
    acquisition.path = mark_file_path(context);
    acquisition.error_log_length = context.error_buffer_length;
    acquisition.now_epoch_ms = platform.clock.epoch_ms();
    acquisition.pid = platform.system.process_id();
    acquisition.system = &platform.system;
    acquisition.clock = &platform.clock;
    memory::ArchiveMarkFields fields;
    fields.archive_id = context.archive_id;
    fields.control_stream_id = context.control_stream_id;
    fields.local_control_stream_id = context.local_control_stream_id;
    fields.events_stream_id = context.recording_events_stream_id;
    fields.control_channel = context.control_channel;
    fields.local_control_channel = context.local_control_channel;
    fields.events_channel = context.recording_events_channel;
    fields.aeron_directory = context.aeron_directory;
    return memory::ArchiveMarkFile::acquire(platform.storage, acquisition, fields);
}

/// After the mark file says that nobody is using the directory.
void delete_old_archive(const ArchiveContext& context, platform::Storage& storage) {
    if (!context.delete_archive_on_start) return;
    memory::empty_directory(storage, context.archive_directory, memory::Component::archive,
                            mark_file_path(context));
}

void save_previous_errors(const memory::ArchiveMarkFile& mark_file, const ArchiveContext& context,
                          platform::Platform platform, EventLog& events) {
    if (mark_file.previous_errors().empty()) return;
    const auto now_ms = platform.clock.epoch_ms();
    const auto path =
        platform::join_path(context.mark_file_directory,
                            fmt::format("archive-{}-error.log", format_file_timestamp(now_ms)));
    if (memory::write_text_file(platform.storage, path, mark_file.previous_errors())) {
        events.record(now_ms, "WARNING: existing errors saved to: " + path);
        return;
    }
    std::string errors = mark_file.previous_errors();
    std::ranges::replace(errors, '\n', ' ');  // an event is a line
    events.record(now_ms,
                  fmt::format("WARNING: not enough disk space to save previous errors to {}: {}",
                              path, errors));
}

void write_mark_link(const ArchiveContext& context, platform::Platform platform, EventLog& events) {
    platform::Storage& storage = platform.storage;
    const auto link = platform::join_path(context.archive_directory, memory::kArchiveMarkLinkName);
    if (context.mark_file_directory == context.archive_directory) {
        storage.remove(link);
    } else if (!memory::write_link_file(storage, link, context.mark_file_directory)) {
        events.record(platform.clock.epoch_ms(),
                      fmt::format("WARNING: not enough disk space to write {}: until the next "
                                  "start, tools can find the mark file only in {}",
                                  link, context.mark_file_directory));
    }
}

CatalogOptions catalog_options(const ArchiveContext& context, const ArchiveEvents& events,
                               std::function<void(std::string)> on_warning) {
    const bool frame_checksums = context.frame_checksums.value_or(false);
    // Aeron would refuse to replay frames that lack the configured replay checksum.
    const bool follows_replay = frame_checksums && context.record_checksum == Checksum::none;
    return {.archive_directory = context.archive_directory,
            .capacity = context.catalog_capacity,
            .file_sync_level = context.catalog_file_sync_level,
            .record_checksum = follows_replay ? context.replay_checksum : context.record_checksum,
            .io_buffer_length = context.file_io_max_length,
            .on_resize =
                [&events](std::int64_t before, std::int64_t after) {
                    events.tell(ArchiveEvent::catalog_resize,
                                [&] { return fmt::format("{} bytes => {} bytes", before, after); });
                },
            .frame_checksums = frame_checksums,
            .are_segments_synced = context.file_sync_level > 0,
            .on_warning = std::move(on_warning),
            .is_replicated = context.is_replicated};
}

}  // namespace

// Members in the order in which they are needed; each is gone before those above it.
class Archive::Impl {
  public:
    Impl(ArchiveContext context, platform::Platform platform)
        : context_(prepared(std::move(context), platform)),
          clock_(platform.clock),
          events_(context_.event_sink),
          archive_events_(context_.event_log),
          mark_file_(acquire_mark_file(context_, platform)),
          errors_(context_, platform, mark_file_.error_log(), events_) {
        delete_old_archive(context_, platform.storage);
        save_previous_errors(mark_file_, context_, platform, events_);
        write_mark_link(context_, platform, events_);
        const auto warn = [this, &clock = platform.clock](std::string text) {
            events_.record(clock.epoch_ms(), std::move(text));
        };
        catalog_.emplace(catalog_options(context_, archive_events_, warn), platform);
        for (const auto& note : catalog_->open_notes()) {
            events_.record(platform.clock.epoch_ms(), note);
        }
        SegmentMigrator migrator(*catalog_, platform.storage, context_.archive_directory,
                                 context_.catalog_file_sync_level > 0);
        if (auto note = migrator.finish()) {
            events_.record(platform.clock.epoch_ms(), std::move(*note));
        }
        recorder_.emplace(platform, error_handler());
        replayer_.emplace(platform, error_handler(), context_.file_io_max_length);
        if (context_.replayer_borrows_thread) {
            borrowing_replayer_.emplace(*replayer_, replayer_->read_time_ns(), platform.clock,
                                        "replayer", error_handler());
        }
        conductor_.emplace(ArchiveConductor::Dependencies{context_, platform, *catalog_, mark_file_,
                                                          events_, archive_events_, errors_,
                                                          *recorder_, *replayer_});
    }

    ~Impl() { close(); }
    Impl(const Impl&) = delete;
    Impl& operator=(const Impl&) = delete;

    void start() {
        const auto place = [this](std::string_view name, int cpu) {
            return context_.threads.place(name, cpu);
        };
        switch (context_.threading_mode) {
            case ArchiveThreadingMode::invoker:
                break;
            case ArchiveThreadingMode::shared:
                composite_.emplace("archive", agents(), error_handler());
                run_shared(place("aeron-ar-shd", context_.conductor_cpu_affinity));
                break;
            case ArchiveThreadingMode::dedicated:
                run(*conductor_, {}, place("aeron-ar-cnd", context_.conductor_cpu_affinity));
                run(*recorder_, context_.recorder_idle_strategy,
                    place("aeron-ar-rec", context_.recorder_cpu_affinity));
                run(*replayer_, context_.replayer_idle_strategy,
                    place("aeron-ar-rep", context_.replayer_cpu_affinity));
                break;
        }
    }

    std::vector<Agent*> agents() { return {&*conductor_, &*recorder_, &sharing_replayer()}; }

    [[nodiscard]] std::int64_t recorded_bytes() const { return recorder_->recorded_bytes(); }

    int invoke() {
        if (closed_) return 0;
        if (!invoker_) {
            composite_.emplace("archive", agents(), error_handler());
            invoker_.emplace(*composite_, error_handler());
            invoker_->start();
        }
        return invoker_->invoke();
    }

    /// The close sequence of the header, from top to bottom.
    void close() noexcept {
        if (closed_) return;
        closed_ = true;
        if (scheduled_) attempt([&] { scheduled_->close(); });
        while (!runners_.empty()) {  // replayer, recorder, conductor
            attempt([&] { runners_.back()->close(); });
            runners_.pop_back();
        }
        if (invoker_) attempt([&] { invoker_->close(); });
        attempt([&] { sharing_replayer().on_close(); });
        attempt([&] { recorder_->on_close(); });
        attempt([&] { conductor_->close(); });
        attempt([&] { catalog_->close(); });
        const auto aeron = conductor_->aeron();
        if (aeron && !context_.aeron) attempt([&] { aeron->close(); });
        attempt([&] { mark_file_.signal_terminated(); });
    }

    [[nodiscard]] State state() const noexcept {
        if (!failure().empty()) return State::failed;
        switch (conductor_->state()) {
            case ArchiveConductor::State::running:
                return State::running;
            case ArchiveConductor::State::closed:
                return State::closed;
            default:
                return State::starting;
        }
    }
    [[nodiscard]] std::string failure() const {
        const std::scoped_lock lock(failure_mutex_);
        return failure_;
    }
    [[nodiscard]] const ArchiveConductor& conductor() const noexcept { return *conductor_; }
    [[nodiscard]] const ArchiveContext& context() const noexcept { return context_; }
    [[nodiscard]] const EventLog& events() const noexcept { return events_; }

  private:
    Agent& sharing_replayer() {
        if (borrowing_replayer_) return *borrowing_replayer_;
        return *replayer_;
    }

    ErrorHandler error_handler() {
        return [this](const std::exception& error) {
            if (dynamic_cast<const AgentTermination*>(&error) != nullptr) {
                const std::scoped_lock lock(failure_mutex_);
                failure_ = error.what();
            }
            errors_.report(error);
        };
    }

    void run_shared(platform::ThreadPlace place) {
        if (context_.idle_strategy != "backoff" || context_.idle_factory || context_.aeron ||
            context_.serves_member)
            return run(*composite_, {}, std::move(place));
        const auto bell = [this]() -> platform::posix::SharedBell* {
            if (!waiter_ && conductor_->state() == ArchiveConductor::State::running)
                waiter_.emplace(*conductor_->aeron());
            return waiter_ ? waiter_->bell() : nullptr;
        };
        scheduled_.emplace(
            std::vector{platform::ScheduledAgents::Part{&*composite_, std::move(place)}},
            platform::Scheduler::Clients{bell, [this] { return conductor_->needs_polling(); }},
            clock_, error_handler());
    }

    void run(Agent& agent, const std::string& own_idle_strategy, platform::ThreadPlace place) {
        const auto& name = own_idle_strategy.empty() ? context_.idle_strategy : own_idle_strategy;
        runners_.push_back(std::make_unique<platform::AgentRunner>(
            agent,
            context_.idle_factory ? context_.idle_factory() : platform::make_idle_strategy(name),
            error_handler()));
        runners_.back()->start(std::move(place));
    }

    void attempt(const std::function<void()>& step) noexcept {
        try {
            step();
        } catch (const std::exception& error) {
            errors_.report(error);
        }
    }

    ArchiveContext context_;
    const platform::Clock& clock_;
    EventLog events_;
    ArchiveEvents archive_events_;
    memory::ArchiveMarkFile mark_file_;
    ErrorReporter errors_;
    mutable std::mutex failure_mutex_;
    std::string failure_;
    std::optional<Catalog> catalog_;
    std::optional<Recorder> recorder_;
    std::optional<Replayer> replayer_;
    std::optional<platform::BorrowedThread> borrowing_replayer_;
    std::optional<ArchiveConductor> conductor_;
    std::optional<platform::CompositeAgent> composite_;
    std::optional<platform::AgentInvoker> invoker_;
    std::vector<std::unique_ptr<platform::AgentRunner>> runners_;
    std::optional<client::Waiter> waiter_;
    std::optional<platform::ScheduledAgents> scheduled_;
    bool closed_ = false;
};

Archive::Archive(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Archive::~Archive() { close(); }

std::unique_ptr<Archive> Archive::launch(ArchiveContext context, platform::Platform platform) {
    auto impl = std::make_unique<Impl>(std::move(context), platform);
    if (impl->context().print_configuration) {
        std::fputs(describe(impl->context()).c_str(), stdout);
    }
    impl->start();
    return std::unique_ptr<Archive>(new Archive(std::move(impl)));
}

std::vector<Agent*> Archive::agents() { return impl_->agents(); }
int Archive::invoke() { return impl_->invoke(); }
std::int64_t Archive::recorded_bytes() const noexcept { return impl_->recorded_bytes(); }
void Archive::close() { impl_->close(); }
Archive::State Archive::state() const noexcept { return impl_->state(); }
std::string Archive::failure() const { return impl_->failure(); }
std::int64_t Archive::archive_id() const noexcept { return impl_->conductor().archive_id(); }
const ArchiveContext& Archive::context() const noexcept { return impl_->context(); }
const EventLog& Archive::event_log() const noexcept { return impl_->events(); }
const std::shared_ptr<client::Aeron>& Archive::aeron() const noexcept {
    return impl_->conductor().aeron();
}

}  // namespace tern::archive
