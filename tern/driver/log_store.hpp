#pragma once
// The log buffer files of a driver: created, mapped, and deleted again (DRV-12).
//
// Logs are sparse: a file takes space where it is written, and who writes where there is none left
// dies of a SIGBUS, the driver and its clients alike. So a log is made only when it fits together
// with all that the logs there are may still take. Not with aeron.perform.storage.checks=false, nor
// against what others than this driver write to the same file system.
//
// A lean log is for a unicast stream of which there may be thousands. Its pages are freed behind
// the stream, and it is kept outside the file system, so that it cannot displace another log.
//
// Thread safety: the conductor's thread only.

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "tern/driver/context.hpp"
#include "tern/driver/lean_pages.hpp"
#include "tern/driver/log_filler.hpp"
#include "tern/driver/pages_ahead.hpp"
#include "tern/logbuffer/log_buffers.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/platform/platform.hpp"
#include "tern/platform/storage.hpp"

namespace tern::driver {

class ErrorRecorder;

/// A mapped log file. Its owner gives it back to LogStore::free.
struct LogFile {
    std::unique_ptr<platform::Mapping> mapping;
    logbuffer::LogBuffers log;
    PagesAhead pages{};
    LeanPages lean{};
};

struct LogPolicy {
    bool is_lean = false;
    /// A sparse log then frees its pages as a lean one does, but uses no huge pages and reuses
    /// none.
    bool frees_pages = false;
};

/// This leaves counters and mappings for the other streams.
[[nodiscard]] std::int32_t max_lean_logs(const DriverContext& context) noexcept;

class LogStore {
  public:
    /// `cnc` is the mapped CnC file, which says whose the directory is.
    LogStore(const DriverContext& context, const platform::Platform& platform,
             const platform::Mapping& cnc, const memory::SystemCounters& counters,
             ErrorRecorder& errors);

    /// Call it before any other step of creating a log that is neither sparse nor lean. For a large
    /// one, it throws LogNotYetFilled until another thread has allocated the memory.
    void await_filling(std::int32_t term_length);
    [[nodiscard]] bool is_filling() const noexcept { return filler_ && !is_filled_; }
    /// Waits for that thread, and deletes its file.
    void cancel_filling() {
        if (filler_) end_filling();
    }

    /// <directory>/publications/<registration_id>.logbuffer, initialised. Throws Error with code
    /// STORAGE_SPACE when there is no room, Error when another driver has taken over the directory;
    /// then no file is left behind.
    [[nodiscard]] LogFile create_publication(const logbuffer::LogParameters& parameters,
                                             LogPolicy policy = {});
    /// <directory>/images/<correlation_id>.logbuffer.
    [[nodiscard]] LogFile create_image(const logbuffer::LogParameters& parameters,
                                       LogPolicy policy = {});
    /// The window of a new lean publication. Only the first few get a long one, because a receiver
    /// that stops reading keeps a whole window in memory.
    [[nodiscard]] std::int32_t lean_window(std::int32_t wanted) const noexcept;

    /// Unmaps and deletes. A file that cannot be deleted is tried again by retry_deletions().
    void free(std::unique_ptr<platform::Mapping> mapping);
    /// Once per timer tick.
    void retry_deletions();
    /// Once per duty cycle, after the work that waits for a log has had its turn. Returns work
    /// done.
    int poll();
    /// Once per timer tick. This driver's own logs do not count, so that no client can cause it.
    void check_crowded_out();
    /// Any thread.
    [[nodiscard]] bool is_crowded_out() const noexcept { return is_crowded_out_; }

  private:
    [[nodiscard]] LogFile create(std::string_view directory,
                                 const logbuffer::LogParameters& parameters, LogPolicy policy,
                                 std::int64_t lean_allowance);
    [[nodiscard]] std::unique_ptr<platform::Mapping> take_filled(const std::string& path,
                                                                 std::int64_t length);
    std::unique_ptr<LogFiller> end_filling();
    void forget_promise(const std::string& path);
    void check_owner() const;
    void check_space(std::int64_t length);
    void review_promises();
    [[nodiscard]] bool try_delete(platform::Mapping& mapping);

    const DriverContext& context_;
    platform::Storage& storage_;
    const platform::Clock& clock_;
    PageWorker pages_{storage_};
    std::unique_ptr<LogFiller> filler_;
    bool is_filled_ = false;
    const platform::Mapping& cnc_;
    memory::Counter bytes_mapped_;
    memory::Counter free_fails_;
    ErrorRecorder& errors_;
    /// What each log may still take, when it was last looked at: since then it took more, if
    /// anything. And the sum.
    std::unordered_map<std::string, std::int64_t> promises_;
    std::int64_t promised_ = 0;
    /// The length that each lean log takes in the directory, and the sum.
    std::unordered_map<std::string, std::int64_t> lean_logs_;
    std::int64_t lean_length_ = 0;
    std::int64_t ordinary_length_ = 0;  // of the other logs
    std::int64_t largest_room_ = 0;     // that the file system has had for this driver
    std::atomic<bool> is_crowded_out_ = false;
    std::vector<std::unique_ptr<platform::Mapping>> undeleted_;
};

}  // namespace tern::driver
