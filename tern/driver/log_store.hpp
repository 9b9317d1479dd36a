#pragma once
// The log buffer files of a driver: created, mapped, and deleted again (DRV-12).
//
// Logs are sparse: a file takes space where it is written, and who writes where there is none left
// dies of a SIGBUS, the driver and its clients alike. So a log is made only when it fits together
// with all that the logs there are may still take. Not with aeron.perform.storage.checks=false, nor
// against what others than this driver write to the same file system.
//
// Thread safety: the conductor's thread only.

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "tern/driver/context.hpp"
#include "tern/driver/pages_ahead.hpp"
#include "tern/logbuffer/log_buffers.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/platform/storage.hpp"

namespace tern::driver {

class ErrorRecorder;

/// A mapped log file. Its owner gives it back to LogStore::free.
struct LogFile {
    std::unique_ptr<platform::Mapping> mapping;
    logbuffer::LogBuffers log;
    PagesAhead pages{};
};

class LogStore {
  public:
    /// `cnc` is the mapped CnC file, which says whose the directory is.
    LogStore(const DriverContext& context, platform::Storage& storage, const platform::Mapping& cnc,
             const memory::SystemCounters& counters, ErrorRecorder& errors);

    /// <directory>/publications/<registration_id>.logbuffer, initialised. Throws Error with code
    /// STORAGE_SPACE when there is no room, Error when another driver has taken over the directory;
    /// then no file is left behind.
    [[nodiscard]] LogFile create_publication(const logbuffer::LogParameters& parameters);
    /// <directory>/images/<correlation_id>.logbuffer.
    [[nodiscard]] LogFile create_image(const logbuffer::LogParameters& parameters);

    /// Unmaps and deletes. A file that cannot be deleted is tried again by retry_deletions().
    void free(std::unique_ptr<platform::Mapping> mapping);
    /// Once per timer tick.
    void retry_deletions();

  private:
    [[nodiscard]] LogFile create(std::string_view directory,
                                 const logbuffer::LogParameters& parameters);
    void check_owner() const;
    void check_space(std::int64_t length);
    void review_promises();
    [[nodiscard]] bool try_delete(platform::Mapping& mapping);

    const DriverContext& context_;
    platform::Storage& storage_;
    const platform::Mapping& cnc_;
    memory::Counter bytes_mapped_;
    memory::Counter free_fails_;
    ErrorRecorder& errors_;
    /// What each log may still take, when it was last looked at: since then it took more, if
    /// anything. And the sum.
    std::unordered_map<std::string, std::int64_t> promises_;
    std::int64_t promised_ = 0;
    std::vector<std::unique_ptr<platform::Mapping>> undeleted_;
};

}  // namespace tern::driver
