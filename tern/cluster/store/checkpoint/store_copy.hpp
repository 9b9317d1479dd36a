#pragma once
// Copies the checkpoints of a member's snapshot into another member's or a backup's directory
// (STO-7). It fetches only the pages that are not there yet, so it also resumes an earlier attempt.
//
// A state machine; failures are thrown as Error. Thread safety: none.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/store/checkpoint/page_fetch.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

class StoreCopy {
  public:
    struct Spec {
        std::string cluster_directory;
        std::int64_t position = 0;
        /// Also verify the pages that the latest checkpoint here shares with the new one.
        bool reads_all = false;
        /// The copy fails rather than leave less free space than this.
        std::int64_t reserve = 0;
    };

    StoreCopy(platform::Platform platform, const PageSource& source, Spec spec);

    /// Returns true when all checkpoints are durable.
    [[nodiscard]] bool poll();
    /// Says how much it has fetched, and how much was here already.
    [[nodiscard]] std::string describe() const;

  private:
    [[nodiscard]] bool await_notice();
    void begin_next();

    platform::Platform platform_;
    PageSource source_;
    Spec spec_;
    PageFetch fetch_;
    std::int64_t notice_deadline_ns_;
    std::int64_t next_request_ns_ = INT64_MIN;
    std::optional<std::vector<StoreNotice::Entry>> remaining_;
    std::optional<CheckpointCopy> copy_;
    bool is_reading_all_ = false;
    std::int64_t fetched_bytes_ = 0;  // by the copies that are complete, like the next
    std::int64_t read_bytes_ = 0;
};

}  // namespace tern::cluster
