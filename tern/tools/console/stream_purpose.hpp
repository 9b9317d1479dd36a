#pragma once
// Names what a cluster or an archive uses a stream for, from its channel alias and its stream id.
//
// Thread safety: plain functions of values.

#include <cstdint>
#include <map>
#include <string_view>

#include "tern/memory/archive_mark_file.hpp"
#include "tern/memory/cluster_mark_file.hpp"

namespace tern::tools::console {

inline constexpr std::string_view kConsensusPurpose = "consensus";
inline constexpr std::string_view kLogPurpose = "log";

/// The streams of one media driver. Without an archive or a cluster member, none has a purpose.
class StreamPurposes {
  public:
    void add_archive(const memory::ArchiveMarkFields& archive);
    /// Mark files hold only some of the stream ids. The others are taken to be the defaults.
    void add_member(const memory::ClusterMarkFields& member);

    /// Returns an empty string for a stream of the application.
    [[nodiscard]] std::string_view of(std::int32_t stream_id, std::string_view channel) const;

  private:
    std::map<std::int32_t, std::string_view> by_stream_id_;
    bool has_member_ = false;
};

}  // namespace tern::tools::console
