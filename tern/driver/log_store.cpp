#include "tern/driver/log_store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/driver/error_recorder.hpp"
#include "tern/driver/error_report.hpp"

namespace tern::driver {

namespace {

/// Usable space is told in steps of this: what others write meanwhile would make each refusal of
/// the same stream another text, and fill the error log.
constexpr std::int64_t kToldStep = std::int64_t{64} << 10;

/// Up to this many lean logs get long windows, and pages ahead of their streams.
constexpr std::size_t kFewLogs = 20;

/// Filling or freeing a log of this length takes about a millisecond.
constexpr std::int64_t kLargeLogLength = std::int64_t{4} << 20;

std::int64_t told(std::int64_t usable) {
    return std::max<std::int64_t>(usable, 0) / kToldStep * kToldStep;
}

}  // namespace

LogStore::LogStore(const DriverContext& context, const platform::Platform& platform,
                   const platform::Mapping& cnc, const memory::SystemCounters& counters,
                   ErrorRecorder& errors)
    : context_(context),
      storage_(platform.storage),
      clock_(platform.clock),
      cnc_(cnc),
      bytes_mapped_(counters[memory::SystemCounter::bytes_currently_mapped]),
      free_fails_(counters[memory::SystemCounter::free_fails]),
      errors_(errors) {}

std::int32_t max_lean_logs(const DriverContext& context) noexcept {
    constexpr std::int32_t kMaxMappings = 16384;
    constexpr std::int32_t kCountersPerLog = 12;
    return std::min(kMaxMappings, context.counters_values_buffer_length /
                                      static_cast<std::int32_t>(memory::kCounterValueLength) /
                                      kCountersPerLog);
}

std::int32_t LogStore::lean_window(std::int32_t wanted) const noexcept {
    constexpr std::int32_t kShortWindow = 128 << 10;
    return lean_logs_.size() <= kFewLogs ? wanted : std::min(wanted, kShortWindow);
}

void LogStore::await_filling(std::int32_t term_length) {
    const std::int64_t length = logbuffer::log_file_length(term_length, context_.file_page_size);
    if (length < kLargeLogLength || planted(Fault::conductor_fills_logs)) return;
    if (!filler_) {
        check_owner();
        check_space(length);
        filler_ = std::make_unique<LogFiller>(storage_,
                                              context_.aeron_directory + "/next.logbuffer", length);
        promises_.emplace(filler_->path(), length);
        promised_ += length;
    }
    if (!is_filled_ || filler_->length() != length) throw LogNotYetFilled();
}

std::unique_ptr<platform::Mapping> LogStore::take_filled(const std::string& path,
                                                         std::int64_t length) {
    if (!is_filled_ || filler_->length() != length) return nullptr;
    return end_filling()->take(path);
}

std::unique_ptr<LogFiller> LogStore::end_filling() {
    forget_promise(filler_->path());
    is_filled_ = false;
    return std::move(filler_);
}

int LogStore::poll() {
    pages_.poll();
    if (!filler_ || filler_->is_busy()) return 0;
    if (std::exchange(is_filled_, true)) end_filling();  // The work no longer wants this log.
    return 1;
}

LogFile LogStore::create_publication(const logbuffer::LogParameters& parameters, LogPolicy policy) {
    return create("publications", parameters, policy, context_.lean_directory_length);
}

LogFile LogStore::create_image(const logbuffer::LogParameters& parameters, LogPolicy policy) {
    return create("images", parameters, policy, 0);
}

LogFile LogStore::create(std::string_view directory, const logbuffer::LogParameters& parameters,
                         LogPolicy policy, std::int64_t lean_allowance) {
    const bool is_lean = policy.is_lean;
    const std::int64_t length =
        logbuffer::log_file_length(parameters.term_length, parameters.page_size);
    check_owner();
    if (is_lean && std::ssize(lean_logs_) >= max_lean_logs(context_)) {
        throw control_error(wire::ErrorCode::storage_space,
                            fmt::format("the driver has its maximum of {} lean streams; raise "
                                        "aeron.counters.buffer.length to allow more",
                                        lean_logs_.size()));
    }
    const std::string path = fmt::format("{}/{}/{}.logbuffer", context_.aeron_directory, directory,
                                         parameters.correlation_id);
    const bool is_sparse = parameters.sparse || is_lean;
    auto mapping = is_lean && lean_length_ + length > lean_allowance
                       ? storage_.create_linked_memory(path, length)
                       : nullptr;
    const std::int64_t taken = mapping ? 0 : length;
    if (!is_sparse) mapping = take_filled(path, length);
    if (!mapping) {
        check_space(length);
        mapping =
            storage_.create_mapped(path, length, {.sparse = is_sparse, .pre_touch = !is_sparse});
    }
    bytes_mapped_.add(length);
    if (!is_lean) ordinary_length_ += length;
    if (is_lean) {
        lean_logs_.emplace(path, taken);
        lean_length_ += taken;
    } else if (is_sparse) {
        promises_.emplace(path, length);
        promised_ += length;
    }
    const auto log = logbuffer::LogBuffers::initialise(mapping->bytes(), parameters);
    LogFile file{std::move(mapping), log};
    const bool frees_pages = policy.frees_pages || (parameters.group && context_.frees_group_pages);
    if (is_lean || (is_sparse && frees_pages)) {
        std::shared_ptr<HugePages> huge;
        std::shared_ptr<ReusedPages> reused;
        if (!is_lean || lean_logs_.size() <= kFewLogs) {
            if (log.term_length() >= HugePages::kMinTermLength && !policy.frees_pages)
                huge =
                    std::make_shared<HugePages>(*file.mapping, log.term_length(), pages_, clock_);
            if (log.term_length() <= ReusedPages::kMaxTermLength && !policy.frees_pages)
                reused = std::make_shared<ReusedPages>(log.term_length(), clock_);
            file.pages = PagesAhead::endless(*file.mapping, log.term_length(), huge, reused);
        }
        file.lean = LeanPages(*file.mapping, log.term_length(), huge, reused);
    } else if (is_sparse) {
        file.pages = PagesAhead(*file.mapping, log.term_length());
    }
    if (context_.threading_mode != ThreadingMode::invoker) file.pages.set_polled();
    return file;
}

/// Ids of clients begin anew with each driver: a file made there could be in its way.
void LogStore::check_owner() const {
    if (cnc_.is_in_place() || !storage_.exists(cnc_.path())) return;
    throw Error(fmt::format(
        "another driver has taken over {}: connect to the new driver, and stop this one",
        context_.aeron_directory));
}

void LogStore::check_space(std::int64_t length) {
    if (!context_.perform_storage_checks) return;
    const std::string& directory = context_.aeron_directory;
    std::int64_t free = storage_.free_space(directory) - lean_length_;
    if (free - promised_ < length) {
        pages_.flush();
        review_promises();  // first, so that what is written in between is not taken for free
        free = storage_.free_space(directory) - lean_length_;
    }
    if (free - promised_ < length) {
        throw control_error(
            wire::ErrorCode::storage_space,
            fmt::format("insufficient usable storage for new log of length={} usable={} in {}, "
                        "after reserving space for the existing logs; use shorter terms "
                        "(term-length= in the publication's channel, aeron.term.buffer.length or "
                        "aeron.ipc.term.buffer.length), or give the driver a larger file system",
                        length, told(free - promised_), directory));
    }
    if (free <= context_.low_file_store_warning_threshold) {
        errors_.warn(fmt::format("WARNING: space is running low: threshold={} usable={} in {}",
                                 context_.low_file_store_warning_threshold, told(free), directory));
    }
}

void LogStore::check_crowded_out() {
    if (!context_.perform_storage_checks) return;
    const std::int64_t needed =
        std::int64_t{logbuffer::kPartitionCount} *
        std::max(context_.term_buffer_length, context_.ipc_term_buffer_length);
    const auto measure = [&] {
        return storage_.free_space(context_.aeron_directory) - lean_length_ - promised_;
    };
    std::int64_t usable = measure();
    if (usable <= needed) {
        pages_.flush();
        review_promises();
        usable = measure();
    }
    const std::int64_t room = usable + lean_length_ + ordinary_length_;
    largest_room_ = std::max(largest_room_, room);
    is_crowded_out_ = usable <= needed && largest_room_ - room > needed;
}

void LogStore::review_promises() {
    promised_ = 0;
    for (auto& [path, promise] : promises_) {
        if (storage_.exists(path)) {
            const std::int64_t open = storage_.file_size(path) - storage_.allocated_size(path);
            promise =
                std::max<std::int64_t>(open, 0);  // A log that frees pages may take them again.
        }
        promised_ += promise;
    }
}

void LogStore::free(std::unique_ptr<platform::Mapping> mapping) {
    if (!mapping) return;
    if (const auto lean = lean_logs_.extract(mapping->path())) {
        lean_length_ -= lean.mapped();
    } else {
        ordinary_length_ -= mapping->size();
        if (mapping->size() >= kLargeLogLength) pages_.retire(mapping->memory());
    }
    forget_promise(mapping->path());
    if (!try_delete(*mapping)) undeleted_.push_back(std::move(mapping));
}

void LogStore::forget_promise(const std::string& path) {
    if (const auto promise = promises_.extract(path)) promised_ -= promise.mapped();
}

void LogStore::retry_deletions() {
    pages_.free_unused();
    int tries = context_.resource_free_limit;
    std::erase_if(undeleted_,
                  [&](const auto& mapping) { return tries-- > 0 && try_delete(*mapping); });
}

/// True when it has gone; the file of another driver that has the same name stays.
bool LogStore::try_delete(platform::Mapping& mapping) {
    try {
        if (mapping.is_in_place()) storage_.remove(mapping.path());
        bytes_mapped_.add(-mapping.size());
        return true;
    } catch (const std::exception& error) {
        free_fails_.increment();
        errors_.record(error);
        return false;
    }
}

}  // namespace tern::driver
