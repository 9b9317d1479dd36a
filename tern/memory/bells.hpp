#pragma once
// The bells of a media driver and its clients, with which they end each other's sleep. Their states
// are in one mapped file, and each has a named pipe beside it. Spec: chapter 10 TRN-16.
//
// Thread safety: any thread, except that make_pipes() and ring_clients() are for one at a time.

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/memory/cnc_file.hpp"
#include "tern/memory/log_signal.hpp"
#include "tern/platform/posix/shared_bell.hpp"
#include "tern/platform/storage.hpp"

namespace tern::memory {

inline constexpr std::string_view kBellsDirectoryName = "tern-bells";
inline constexpr std::string_view kBellSuffix = ".bell";

class Bells {
  public:
    static constexpr int kDriver = 0;
    /// The bells below this number can listen to logs. The others are for clients' conductors.
    static constexpr int kListeners = LogListeners::kWords * LogListeners::kBitsPerWord;
    static constexpr int kCount = 1023;
    enum class Use : std::uint8_t { subscriber, conductor };

    /// For the driver, before its CnC file is ready. Returns null if the directory has no room for
    /// bells or cannot have pipes, and everybody then polls.
    [[nodiscard]] static std::shared_ptr<Bells> create(platform::Storage& storage,
                                                       const std::string& aeron_directory,
                                                       const CncFile& cnc);
    /// Returns null unless the driver of `cnc` has bells that this process can ring.
    [[nodiscard]] static std::shared_ptr<Bells> open(platform::Storage& storage,
                                                     const std::string& aeron_directory,
                                                     const CncFile& cnc);
    Bells(std::string directory, std::unique_ptr<platform::Mapping> mapping);
    ~Bells();
    Bells(const Bells&) = delete;
    Bells& operator=(const Bells&) = delete;

    void ring(int bell) noexcept {
        if (platform::posix::ring(slot(bell).state)) write_to(bell);
    }

    /// Returns nothing if all bells for that use are taken.
    [[nodiscard]] std::optional<int> claim(Use use, std::int64_t client_id) noexcept;
    /// Returns null until the driver has made the pipe, and if the process has no descriptor left.
    [[nodiscard]] std::unique_ptr<platform::posix::SharedBell> listen(int bell);
    void release(int bell, std::int64_t client_id) noexcept;

    // The rest is for the driver.

    [[nodiscard]] bool has_claimed(std::int64_t client_id) const noexcept;
    void release_all(std::int64_t client_id) noexcept;
    /// Makes the pipes of new bells. Returns whether any has been claimed since the last call.
    bool make_pipes();
    void ring_clients() noexcept;

  private:
    struct alignas(64) Slot {
        std::atomic<platform::posix::BellState> state;
        std::atomic<std::int64_t> client_id;  // 0 if the bell is free
    };
    struct Table {
        std::int64_t version;
        std::int64_t driver_pid;
        std::int64_t driver_start_ms;
        std::atomic<std::uint64_t> claims;
        std::array<Slot, kCount> slots;
    };

    [[nodiscard]] Slot& slot(int bell) const noexcept {
        return table_->slots[static_cast<std::size_t>(bell)];
    }
    [[nodiscard]] std::string path_of(int bell) const;
    int pipe_of(int bell) noexcept;
    void write_to(int bell) noexcept;

    const std::string directory_;
    const std::unique_ptr<platform::Mapping> mapping_;
    Table* const table_;
    std::array<std::atomic<int>, kCount> pipes_;  // -1 until the first ring that needs one
    std::vector<int> made_;                       // the clients' bells that have a pipe, in order
    std::uint64_t seen_claims_ = 0;
};

}  // namespace tern::memory
