// service-N-running.dat: how far a member's service has got, for the next start. The file is mapped
// and never synced, so it outlives the process, but is valid only until a reboot. Spec: chapter 54
// ONC-17 and ONC-18.
//
// Errors: StorageError. Thread safety: none; the container's thread.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "tern/cluster/service/outcome_marks.hpp"
#include "tern/cluster/service/undone_commands.hpp"
#include "tern/platform/storage.hpp"

namespace tern::cluster {

class RunningRecord {
  public:
    /// A command that has ended the process this often in a row is undone. Once can be an accident.
    static constexpr std::int64_t kFatalDeaths = 2;

    /// The service's hashes after an entry.
    struct Outcome {
        CommandPoint entry;
        OutcomeDigest digest;
    };

    [[nodiscard]] static std::string path_of(const std::string& directory, std::int32_t service_id);
    /// Creates the file if it is missing. `started_ms` is the time at which this process began.
    RunningRecord(platform::Storage& storage, const std::string& directory, std::int32_t service_id,
                  std::int64_t started_ms);

    /// Whether this member may ever have finished the command, and so helped to confirm it.
    [[nodiscard]] bool may_have_finished(CommandPoint command) const noexcept {
        return page_->finished.covers(command);
    }
    [[nodiscard]] bool is_fatal(CommandPoint command) const noexcept {
        return page_->deaths >= kFatalDeaths && page_->last_death == command;
    }
    void begin(CommandPoint command) noexcept { page_->running = command; }
    void finish(CommandPoint command) noexcept {
        page_->finished.advance(command);
        abandon();
    }
    void abandon() noexcept { page_->running = {}; }

    /// The latest one that this member has had. Its position is 0 if there is none.
    [[nodiscard]] const Outcome& outcome() const noexcept { return page_->outcome; }
    /// A process that is killed in here leaves no outcome, and never half of one.
    void set_outcome(const Outcome& outcome) noexcept {
        page_->outcome.entry.position = 0;
        std::atomic_signal_fence(std::memory_order_seq_cst);
        page_->outcome.entry.time_ms = outcome.entry.time_ms;
        page_->outcome.digest = outcome.digest;
        std::atomic_signal_fence(std::memory_order_seq_cst);
        page_->outcome.entry.position = outcome.entry.position;
    }

    /// How far this member has ever known its outcomes to be confirmed.
    [[nodiscard]] std::int64_t confirmed() const noexcept { return page_->confirmed; }
    [[nodiscard]] const OutcomeMark& confirmed_mark() const noexcept {
        return page_->confirmed_marks[page_->newer_mark % 2];
    }
    /// A process that is killed in here leaves the previous mark.
    void raise_confirmed(std::int64_t position, const OutcomeMark& mark) noexcept {
        page_->confirmed = std::max(page_->confirmed, position);
        if (mark.position <= confirmed_mark().position) return;
        page_->confirmed_marks[(page_->newer_mark + 1) % 2] = mark;
        std::atomic_signal_fence(std::memory_order_seq_cst);
        ++page_->newer_mark;
    }

  private:
    struct Page {
        std::uint64_t boot = 0;  // a hash of the boot id and of this layout's version
        CommandPoint finished{};
        CommandPoint running{};
        CommandPoint last_death{};
        std::int64_t deaths = 0;
        Outcome outcome{};
        std::int64_t confirmed = 0;
        std::array<OutcomeMark, 2> confirmed_marks{};
        std::uint64_t newer_mark = 0;
    };

    std::unique_ptr<platform::Mapping> mapping_;
    Page* page_ = nullptr;
};

}  // namespace tern::cluster
